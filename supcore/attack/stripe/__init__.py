"""Gradient-free search for universal stripe patterns, which can also attack non-differentiable stereo methods.

``stripes`` draws the patterns, ``stripe_patterns`` proposes the next pattern, ``stripe_search`` keeps the strongest,
and ``resumable_search`` runs the search on a dataset. ``plain_stripes`` provides single-wave patterns, including
horizontal stripes, as a baseline and as an initialization for gradient-based attacks.

``screening_search`` searches stripes of any period with :mod:`supcore.attack.screening`. The benchmark and the search
for stripes that follow the scene (``scene_search``) share this module.
"""
