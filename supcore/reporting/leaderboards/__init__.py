"""Rank networks by their worst error, using results of the benchmark or of a workflow run.

``row`` handles a single leaderboard row. ``ranking`` computes and ranks the rows of a workflow run. ``merging``
combines the rows of several files, and ``trainings`` merges the training runs of one recipe. ``whole_scenes`` compares
a defended network with its original. ``printing``, ``picture`` and ``verdict_table`` format the results.
"""
