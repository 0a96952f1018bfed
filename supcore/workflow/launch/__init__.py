"""What happens between the plan of a run and its first job.

``command_line`` reads what is asked for, and ``listing`` prints it. ``needed_files`` fetches released files, and
``going_on`` does without the files that cannot be had. ``own_files`` and ``released_run`` serve the Makefile.
``_clean_first`` orders clean evaluations before SUPs, and ``_console`` reports on running jobs.
"""
