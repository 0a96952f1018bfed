"""Derive from a configuration which files a run generates. The rules query this package for inputs and params.

Start with ``plan``. It obtains the list of SUPs from ``sup_sources``, and the training settings from ``recipes``.

- ``planned_studies``, ``paper``, ``benchmark``, ``pictures`` and ``overlap`` each plan one type of result.
- ``candidates`` selects the SUPs that an attack takes from other sources.
- ``students`` and ``stand_ins`` identify the distilled networks.
- ``configured_files`` locates and hashes the files that a configuration refers to.
- ``cost`` estimates GPU hours, ``duration`` estimates the run time on a CPU, and ``priorities`` orders the jobs.
- ``gpu_memory`` estimates how much of a GPU a job needs.
"""
