"""The paper's attack: one pair of tiles for all stereo pairs, optimized with the gradients of networks.

Read the modules in this order:

1. ``universal`` takes one step with an optimizer from ``step_rules``, and ``run`` repeats it on a dataset.
2. ``multistart``, the default optimizer, advances many ``starts`` by ``error_ascent``: first in ``short_rounds``, and
   then in ``long_rounds`` on a ``schedule``. Both build on ``rounds``, and update one ``ascent_state``.
3. ``optimization`` runs either, with ``validation`` and checkpoints (``optimization_state``).
4. ``make_sup`` does all of this in one call.

``snapshots`` stores intermediate SUPs, and ``seen_pairs`` records the pairs that a SUP was optimized on.
"""
