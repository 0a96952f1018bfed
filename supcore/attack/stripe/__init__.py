"""Gradient-free searches for universal stripe patterns, which can also attack non-differentiable stereo methods.

``screening_search`` races single waves, ``texture_search`` sums of waves, and ``scene_search`` stripes that follow the
scene. ``plain_stripes`` provides fixed patterns, and ``resumable_search`` runs a search on a dataset.
"""
