"""Rank networks by their worst error, from the results of the benchmark or of a run.

Begin with ``row``. ``ranking`` makes and orders the rows of a run, and ``merging`` joins those of several files,
and ``trainings`` those of one recipe. ``whole_scenes`` compares a defense with its original.
``printing`` and ``picture`` show them, and ``verdict_table`` is what ``supcore benchmark`` prints.
"""
