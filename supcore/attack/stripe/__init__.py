"""Gradient-free search for universal stripe patterns, which can also attack non-differentiable stereo methods.

``stripes`` draws the patterns, ``stripe_patterns`` proposes the next pattern, ``stripe_search`` keeps the strongest,
and ``stripe_run`` runs the search on a dataset. ``plain_stripes`` provides single-wave patterns, including horizontal
stripes, as a baseline and as an initialization for gradient-based attacks.

``race`` screens many perturbations on a few pairs, and ``stripe_race`` uses it to search stripes of any period. The
benchmark and the search for stripes that follow the scene (``_scene_search``) share both modules.
"""
