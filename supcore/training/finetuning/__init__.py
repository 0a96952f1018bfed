"""Fine-tune a network on perturbed pairs.

``_base`` contains the base class. ``sup_finetuning`` implements the paper's method, and ``stripe_finetuning`` trains
against random ``stripes``. Two methods need no ground truth (``_self_labeled``), and train on crops with a shifted
right view (``_shifted_crops``):

- ``_alternating``, the default of ``supcore defend``, pauses to attack the network, and collects the results in a
  ``_pool``.
- ``_universal`` optimizes perturbations (``_adversaries``) together with the network.
"""

from supcore.training.finetuning._alternating import AlternatingFinetuning
from supcore.training.finetuning._base import Finetuning, mixed_weights
from supcore.training.finetuning._universal import UniversalFinetuning

__all__ = ["AlternatingFinetuning", "Finetuning", "UniversalFinetuning", "mixed_weights"]
