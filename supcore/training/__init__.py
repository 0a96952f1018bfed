"""Train stereo networks from scratch, from other weights, or against perturbations.

Begin with ``stereo``, the loop, which takes its ``options`` and ``batches``, and is ``supervised`` by ground truth.
A ``finetuning/`` extends it by perturbations, and may learn from the network's own ``labels``. In a ``distillation/``,
the labels are those of another network.
"""

from supcore.training.finetuning import UniversalFinetuning
from supcore.training.finetuning.stripe_finetuning import StripeFinetuning
from supcore.training.finetuning.sup_finetuning import AdversarialFinetuning
from supcore.training.options import Piecewise, TrainingOptions
from supcore.training.stereo import train_stereo
from supcore.training.validation import validate

__all__ = [
    "AdversarialFinetuning",
    "Piecewise",
    "StripeFinetuning",
    "TrainingOptions",
    "UniversalFinetuning",
    "train_stereo",
    "validate",
]
