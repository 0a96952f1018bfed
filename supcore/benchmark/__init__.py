"""A verdict on a stereo network or a defense: how wrong perturbations make it, and whether that can be trusted.

Begin with ``verdict``, which joins all parts. ``pairs`` and ``open_data`` have the images, and ``folds`` divides them.
In each fold, a ``contest`` runs the ``races/`` and tries the ``pool``; ``universal`` does so for all folds, and
``outcome`` sums them up. ``attacks`` and ``errors`` have the per-image attacks. ``checks`` finds what makes a network
only look robust. ``run`` keeps finished attacks, ``batches`` fits them to the device, and ``progress`` says how long
they take. ``_whole_scenes`` measures the winners once more, at the scenes' own size.

The package has the name of its function: ``from supcore import benchmark`` is the package. So import the function by
``from supcore.benchmark import benchmark``.
"""

from typing import TYPE_CHECKING

from supcore.imports import lazy_names

if TYPE_CHECKING:
    from supcore.benchmark.verdict import benchmark

__all__ = ["benchmark"]

__getattr__ = lazy_names(__name__)
