"""Connect Snakemake to the result cache in ``supcore.utils.cache``, so that results always match the configuration.

A job's *fingerprint* consists of its settings and the content hashes of its inputs. A result is *stale*, and is
recomputed, if its recorded fingerprint differs from the current one.

- ``kinds`` lists the result types that rules can declare.
- ``stamps`` provides the input function of each rule, which tells Snakemake whether a job must run.
- ``planner`` finds that out. It evaluates each upstream rule as a ``planned_job``, and passes these to the cache.
- ``job`` runs inside a job. It reuses a current result, or records the fingerprint of the new one.
"""
