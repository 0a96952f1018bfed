"""Train stereo networks from scratch, from other weights, or against perturbations.

Start reading at ``stereo``, the training loop. It uses ``options`` and ``batches``, and by default trains on ground
truth (``supervised``). ``finetuning/`` adds perturbations, and can use the network's own predictions as ``labels``.
``distillation/`` uses the predictions of another network as labels.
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
