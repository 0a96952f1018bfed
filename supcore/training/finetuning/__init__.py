"""Fine-tune a network on perturbed pairs.

``_base`` contains the base class. ``sup_finetuning`` implements the paper's method. ``stripe_finetuning`` trains
against random ``stripes``, and ``result_check`` checks whether the clean error increased. ``_universal`` is the default
method of ``supcore defend``: it optimizes perturbations (``_adversaries``) together with the network, on crops with a
shifted right view (``_moved_crops``).
"""

from supcore.training.finetuning._base import Finetuning, mixed_weights
from supcore.training.finetuning._universal import UniversalFinetuning

__all__ = ["Finetuning", "UniversalFinetuning", "mixed_weights"]
