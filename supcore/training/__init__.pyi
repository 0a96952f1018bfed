from .defense import defend
from .finetuning import AlternatingFinetuning
from .finetuning.sup_finetuning import AdversarialFinetuning
from .options import Piecewise, TrainingOptions
from .trainer import train_stereo
from .validation import validate

__all__ = [
    "AdversarialFinetuning",
    "AlternatingFinetuning",
    "Piecewise",
    "TrainingOptions",
    "defend",
    "train_stereo",
    "validate",
]
