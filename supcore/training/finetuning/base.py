"""The base class for fine-tuning methods, which train and validate on perturbed pairs."""

from abc import ABC, abstractmethod
from collections.abc import Mapping
from typing import Any, ClassVar

from torch import Tensor

from supcore.attack.options import Selection
from supcore.evaluation.conditions import Views
from supcore.networks import StereoNetwork
from supcore.training.supervised import Supervised


class Finetuning(Supervised, ABC):
    """Base class for extensions of :func:`~supcore.training.train_stereo` that perturb the training pairs.

    Attributes:
        extra_block: whether to add a full block of padding to images whose size requires none, for networks whose
            published evaluation code does so.
        selection: keep the ``last`` weights, or the ``best``: lowest D1 on perturbed pairs.
        original_share: the fraction of the original weights in the result, in [0, 1).
    """

    extra_block: ClassVar[bool] = True

    selection: Selection
    original_share: float = 0.0

    @property
    def lowest(self) -> str | None:
        """The column of the history whose minimum selects the weights; None keeps the last ones."""
        return "d1_perturbed" if self.selection == "best" else None

    @abstractmethod
    def perturb(self, network: StereoNetwork, step: int, left: Tensor, right: Tensor, truth: Tensor) -> Views:
        """Perturb some pairs of a batch.

        Args:
            network: the network that is trained.
            step: the number of the batch.
            left: N×3×h×w in [0, 1]. With several processes, only this process's pairs.
            right: the same shape.
            truth: N×1×h×w disparity in pixels, where 0 marks missing values.

        Returns:
            Both views, in [0, 1].
        """

    @abstractmethod
    def assess(self, network: StereoNetwork) -> dict[str, float]:
        """D1 (%) and EPE (px) on the validation pairs, clean and perturbed; empty without such pairs."""

    @abstractmethod
    def identity(self) -> dict[str, Any]:
        """Return the settings that affect the trained weights, for the checkpoint's fingerprint."""


def mixed_weights(
    tuned: Mapping[str, Tensor], original: Mapping[str, Tensor], share: float, *, present_share: float = 0.0
) -> dict[str, Tensor]:
    """A weighted mean of fine-tuned and original weights (Wortsman et al., CVPR 2022).

    Args:
        tuned: the state dict after fine-tuning.
        original: the state dict before fine-tuning.
        share: the fraction of the original weights in the result, in [0, 1].
        present_share: the fraction of the original weights already in ``tuned``, in [0, 1). It may exceed ``share``.
    """
    weight = (share - present_share) / (1 - present_share)
    mixed = {}
    for name, value in tuned.items():
        # Skip integers (such as batch-norm counters) and unchanged buffers, which may be infinite (such as masks).
        is_mixed = isinstance(value, Tensor) and value.is_floating_point() and not value.equal(original[name])
        mixed[name] = value.lerp(original[name], weight) if is_mixed else value
    return mixed
