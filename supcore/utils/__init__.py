"""General utilities, which contain no stereo attack, network or dataset. This module must import nothing.

Each entry imports only from the entries after it:

- ``validation/`` checks options and tensors, and reports implausible inputs.
- ``runtime/`` handles the devices, seeds, progress, checkpoints and provenance of long computations.
- ``imports/`` imports optional packages and users' code, and ``cache/`` detects stale workflow results.
- ``files/`` reads and writes files safely, ``process/`` isolates a process from its environment, and ``plain_numbers``
  converts NumPy's numbers.
"""
