"""The paper's attack: one pair of tiles for all stereo pairs, optimized by the gradients of networks.

``universal`` takes one step by one of the ``step_rules``, and ``two_stages`` begins with stripes. ``optimization``
runs the steps over a data set, with its ``optimization_state``, ``validation`` and ``snapshots``. ``seen_pairs`` notes
which pairs it has used. ``_second_start`` chooses the plain stripes from which a SUP may start, too.
"""
