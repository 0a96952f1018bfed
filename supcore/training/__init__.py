"""Train stereo networks from scratch, from other weights, or against perturbations.

Begin with ``stereo``, the loop, which takes its ``options`` and ``batches``. A ``finetuning`` extends it by
perturbations: the paper's ``sup_finetuning``, ``stripe_finetuning``, or the universal one of ``supcore defend``, whose
``labels`` need no ground truth. In a ``distillation``, they are those of another network.
"""

from supcore.training._universal_finetuning import UniversalFinetuning
from supcore.training.options import Piecewise, TrainingOptions
from supcore.training.stereo import train_stereo
from supcore.training.stripe_finetuning import StripeFinetuning
from supcore.training.sup_finetuning import AdversarialFinetuning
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
