"""General utilities, which contain no stereo attack, network or dataset. This module must import nothing.

Each entry imports only from the entries after it:

- ``validation/`` checks options and tensors, and reports implausible inputs.
- ``runtime/`` handles the devices, seeds, progress, checkpoints and provenance of long computations.
- ``imports/`` imports optional packages and users' code, and ``_cache/`` detects stale workflow results.
- ``files/`` reads and writes files safely, ``_process/`` isolates a process from its environment, and ``_numbers``
  converts NumPy's numbers.
"""
