"""The workflow's result cache: detect stale results, archive replaced ones, and restore matching copies.

This package imports neither Snakemake nor any stereo code. ``supcore.workflow.fingerprints`` connects it to Snakemake.

Terms:

- A *result* is the set of output files of one job.
- Its *fingerprint* consists of the job's settings and the content hashes of its inputs.
- Its *provenance record* is a JSON file next to the outputs. It contains the fingerprint and the output hashes.
- A result is *stale* if its recorded fingerprint differs from the current one, or if an output was modified. Otherwise
  it is *current*. Deleting an input does not make a result stale: the hash recorded for its path is used instead.
- A *stored run* is a read-only copy of a finished run, from which current results can be copied.
- A *listing* is a result that lists a user's files and represents their contents, such as a dataset manifest.

Modules, in reading order:

- ``result``, ``kind`` and ``record`` describe a result, its type, and its provenance record.
- ``hashing`` hashes files, and ``stale_reasons`` describes how two fingerprints differ.
- ``graph`` holds the dependency graph, with one ``JobNode`` per job.
- ``staleness`` checks each node for staleness, and restores a current copy if there is one.
- ``archive`` stores the previous versions of a result, and ``restore`` finds a matching copy among them.
- ``conflicts`` rejects stored results that conflict with the user's own provenance records.
- ``scheduler`` is the entry point for the scheduler, and ``job`` is the entry point for a job. ``messages`` passes
  messages between the two.
- ``compute_once`` is independent of the rest. It uses a file lock to compute a shared cached value only once.
"""
