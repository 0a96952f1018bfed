"""Gradient-free search for universal stripe patterns, which can also attack non-differentiable stereo methods.

``stripes`` draws the patterns, ``stripe_patterns`` proposes the next pattern, ``stripe_search`` keeps the strongest,
and ``stripe_run`` runs the search on a dataset. ``plain_stripes`` provides single-wave patterns, including horizontal
stripes, as a baseline and as an initialization for gradient-based attacks.
"""
