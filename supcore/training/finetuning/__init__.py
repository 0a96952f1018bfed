"""Fine-tune a network on perturbed pairs.

``_base`` has what all methods share. ``sup_finetuning`` is the paper's method. ``stripe_finetuning`` adds random
``stripes``, and ``result_check`` tells whether that did harm. ``_universal`` is the default of ``supcore defend``: its
``_adversaries`` learn with the network, on ``_moved_crops``.
"""

from supcore.training.finetuning._base import Finetuning, mixed_weights
from supcore.training.finetuning._universal import UniversalFinetuning

__all__ = ["Finetuning", "UniversalFinetuning", "mixed_weights"]
