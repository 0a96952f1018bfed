"""Train stereo networks from scratch, from other weights, or against perturbations.

Start reading at ``trainer``, the training loop. It uses ``options`` and ``batches``, and by default trains on ground
truth (``supervised``). ``finetuning/`` adds perturbations, and can use the network's own predictions as
``pseudo_labels``. ``distillation/`` uses the predictions of another network as labels. ``distributed`` trains in
several processes.

``defense`` implements :func:`supcore.defend`. It trains the ``callers_network`` with the ``defaults``, and compares the
errors ``before_after`` the training under new ``attacks``, which gives a ``defense_result``. ``removed_methods``
protects checkpoints that cannot be resumed.
"""

from typing import TYPE_CHECKING

from supcore.utils.imports import lazy_names

if TYPE_CHECKING:
    from supcore.training.defense import defend
    from supcore.training.finetuning import AlternatingFinetuning
    from supcore.training.finetuning.sup_finetuning import AdversarialFinetuning
    from supcore.training.options import Piecewise, TrainingOptions
    from supcore.training.trainer import train_stereo
    from supcore.training.validation import validate

__all__ = [
    "AdversarialFinetuning",
    "AlternatingFinetuning",
    "Piecewise",
    "TrainingOptions",
    "defend",
    "train_stereo",
    "validate",
]

__getattr__ = lazy_names(__name__)
