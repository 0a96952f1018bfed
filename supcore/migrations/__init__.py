"""Convert what earlier releases stored to the current format, in memory.

Each module handles one kind of file, and is called by the one function that reads such files. The files themselves are
never rewritten, because users share them, record their hashes, and keep them in read-only folders.

- ``provenance``: metadata files
- ``checkpoints``: the description of the job in a checkpoint, and the result of an unfinished attack
- ``weights``: the name and the options of the network in a weights file
- ``tables``: the result tables of studies

``supcore.workflow.upgrade`` handles results folders, whose records can be completed only from the planned jobs.
``CONTRIBUTING.md`` lists the storage formats.
"""
