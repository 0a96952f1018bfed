"""What a configuration asks for: its datasets, networks, training recipes and sources of SUPs.

Start with ``plan``. It obtains the list of SUPs from ``sup_sources`` and ``own_attacks``, and the training settings
from ``recipes``.

- ``students`` and ``stand_ins`` identify the distilled networks.
- ``configured_files`` locates and hashes the files that a configuration refers to.

The workflow and the studies use this package while Snakemake plans, so it must not import PyTorch.
"""
