"""The paper's attack: one pair of tiles for all stereo pairs, optimized with the gradients of networks.

Read the modules in this order:

1. ``universal`` takes one step with an optimizer from ``step_rules``. ``two_stages`` combines two optimizers.
2. ``run`` takes steps on a dataset, with ``validation`` and checkpoints (``optimization_state``).
3. ``optimization`` produces candidates (optionally with ``multistart``), and selects the result.
4. ``make_sup`` does all of this in one call.

``snapshots`` stores intermediate SUPs, and ``seen_pairs`` records the pairs that a SUP was optimized on.
"""
