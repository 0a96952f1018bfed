"""Everything that happens between planning a run and starting its first job, and the progress output.

Start with ``preparation``, which the Snakefile calls.

- ``required_inputs`` determines which external files the jobs need, and ``downloads`` downloads them.
- ``skip_unavailable`` restarts ``supcore run`` without the entries whose files cannot be obtained.
- ``device_choice`` resolves ``device: auto``.
- ``job_order`` schedules clean evaluations before SUPs.
- ``timing`` measures a network's speed for the run-time estimate.
- ``console`` prints the progress of running jobs.
- ``command_line`` inspects Snakemake's arguments, and ``plan_tables`` builds the tables of ``supcore plan``.
- ``own_files`` and ``released_run`` implement targets of the Makefile.
"""
