"""Benchmark a stereo network or a defense: measure its error under attack, and check that the result is reliable.

Start reading at ``verdict``, which combines all parts. ``pairs`` and ``open_data`` provide the images, and ``folds``
splits them. In each fold, a ``contest`` runs the searches in ``races/`` and evaluates the ``pool`` of known
perturbations. ``universal`` does this for all folds, and ``outcome`` aggregates the results. ``attacks`` and ``errors``
implement the per-image attacks. ``checks`` detects gradient masking and other causes of false robustness. ``run``
checkpoints finished attacks, and ``progress`` estimates the remaining time.
``_whole_scenes`` evaluates the strongest perturbations again at the scenes' original resolution.

The package and its main function have the same name, so ``from supcore import benchmark`` imports the package. Import
the function with ``from supcore.benchmark import benchmark``.
"""

from typing import TYPE_CHECKING

from supcore.utils.imports import lazy_names

if TYPE_CHECKING:
    from supcore.benchmark.runner import benchmark

__all__ = ["benchmark"]

__getattr__ = lazy_names(__name__)
