"""Connect Snakemake to the result cache in ``supcore.utils.cache``, so that results always match the configuration.

A job's *fingerprint* consists of its settings and the content hashes of its inputs. A result is *stale*, and is
recomputed, if its recorded fingerprint differs from the current one.

- ``kinds`` lists the result types that rules can declare.
- ``planner`` runs in Snakemake's main process. It passes the jobs to the cache, and makes Snakemake run only those that
  the cache selects.
- ``job`` runs inside a job. It reuses a current result, or records the fingerprint of the new one.
"""
