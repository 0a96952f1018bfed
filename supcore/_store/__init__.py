"""Decide which results are current, and keep finished work. This package knows neither Snakemake nor stereo.

A ``result`` is the outputs of one job, and its ``kind`` says how it is hashed and kept. The ``record`` beside it
has its fingerprint, whose hashes come from ``contents``. The ``judge`` finds the ``changes`` since then, for each of
the ``steps`` of a ``run``, and looks for current ``copies``: on the ``shelf``, and in stored runs, unless the
user's records show ``contradictions``. ``making`` is the side of a job, which gets an ``order``.
``kept`` holds values that jobs compute for each other.
"""
