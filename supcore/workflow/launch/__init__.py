"""Everything that happens between planning a run and starting its first job.

Start with ``preparation``, which the planner calls.

- ``required_inputs`` finds the user's files that are missing, and ``changes`` describes what a run will replace.
- ``device_choice`` resolves ``device: auto``.
- ``timing`` measures a network's speed for the run-time estimate.
- ``targets`` writes the command for a result, and ``plan_tables`` builds the tables of ``supcore plan``.
- ``own_files`` and ``released_run`` implement targets of the Makefile.
"""
