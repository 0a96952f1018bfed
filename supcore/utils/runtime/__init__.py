"""Utilities shared by all long computations: attacks, training and evaluation.

``device`` and ``seeding`` make a job reproducible, ``progress`` reports its progress, ``resume`` lets it continue after
an interruption, and ``provenance`` records how its result was produced. ``fingerprint`` and
``stage_versions`` determine whether a checkpoint still belongs to its job.
"""
