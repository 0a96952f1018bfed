"""Fine-tune a network on perturbed pairs.

``base`` contains the base class, and ``sup_finetuning`` implements the paper's method. ``alternating``, the method of
``supcore defend``, needs no ground truth. It pauses to attack the network, collects the results in a ``pool``, and
trains on crops with a shifted right view (``shifted_crops``) with its own ``loss``.
"""

from supcore.training.finetuning.alternating import AlternatingFinetuning
from supcore.training.finetuning.base import Finetuning, mixed_weights

__all__ = ["AlternatingFinetuning", "Finetuning", "mixed_weights"]
