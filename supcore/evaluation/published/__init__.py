"""Access to published datasets and SUPs for evaluations.

``paper_datasets`` and ``paper_frames`` provide the paper's stereo pairs, and ``released_sups`` loads its SUPs.
"""
