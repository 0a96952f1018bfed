"""Benchmark a stereo network or a defense: measure its error under attack, and check that the result is reliable.

Start reading at ``runner``, which combines all parts, and returns a ``result``. ``pairs`` and ``open_data`` provide the
images, and ``folds`` splits them. ``fold_attacks`` runs the searches in ``screening/`` on one fold, lets a
``continued_attack`` converge, and evaluates the ``pool`` of known perturbations and the ``stored_proofs``.
``universal`` does this for all folds, and ``aggregation`` combines the results.
``attacks`` and ``measurements`` implement the baselines and the per-image attacks. ``checks`` detects gradient masking
and other causes of false robustness. ``run_state`` checkpoints finished attacks, and ``progress`` estimates the
remaining time. ``full_resolution`` evaluates the strongest perturbations again at the scenes' original resolution.

The package and its main function have the same name, so ``from supcore import benchmark`` imports the package. Import
the function with ``from supcore.benchmark import benchmark``.
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
