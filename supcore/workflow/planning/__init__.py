"""Derive from a plan which files a run generates. The rules query this package for inputs and params.

- ``planned_studies``, ``paper``, ``benchmark``, ``pictures`` and ``overlap`` each plan one type of result.
- ``candidates`` selects the SUPs that an attack takes from other sources.
- ``cost`` estimates GPU hours, ``duration`` estimates the run time on a CPU, and ``priorities`` orders the jobs.
- ``gpu_memory`` estimates how much of a GPU a job needs.
"""
