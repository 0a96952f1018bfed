"""Fine-tune a network on perturbed pairs.

``_base`` contains the base class, and ``sup_finetuning`` implements the paper's method. ``_alternating``, the method of
``supcore defend``, needs no ground truth. It pauses to attack the network, collects the results in a ``_pool``, and
trains on crops with a shifted right view (``_shifted_crops``) with its own ``_loss``.
"""

from supcore.training.finetuning._alternating import AlternatingFinetuning
from supcore.training.finetuning._base import Finetuning, mixed_weights

__all__ = ["AlternatingFinetuning", "Finetuning", "mixed_weights"]
