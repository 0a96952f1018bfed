"""Rank networks by their worst error, using results of the benchmark or of a workflow run.

``row`` handles a single leaderboard row. ``ranking`` computes and ranks the rows of a workflow run, and
``reservations`` marks those with weak attacks. ``merging`` combines the rows of several files, and ``training_runs``
merges the training runs of one recipe. ``full_resolution`` compares a defended network with its original. ``printing``,
``picture`` and ``benchmark_table`` format the results.
"""
