"""The base class of fine-tunings: trainings with perturbed pairs, which also validate under perturbations."""

from abc import ABC, abstractmethod
from collections.abc import Mapping
from typing import Any, ClassVar

from torch import Tensor

from supcore.attack.options import Selection
from supcore.evaluation.conditions import Views
from supcore.networks import StereoNetwork
from supcore.training.supervised import Supervised


class Finetuning(Supervised, ABC):
    """Changes how :func:`~supcore.training.train_stereo` trains. Each subclass perturbs pairs in its own way.

    Attributes:
        extra_block: whether images whose size needs no padding get a whole block of it, if the network's published
            evaluation does that.
        selection: keep the ``last`` weights, or the ``best``: lowest D1 on perturbed pairs.
        original_share: share of the original weights in the result, in [0, 1).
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
            left: N×3×h×w in [0, 1]; with several processes, the pairs of this one.
            right: the same shape.
            truth: N×1×h×w disparity in pixels; 0 does not count.

        Returns:
            Both views, in [0, 1].
        """

    @abstractmethod
    def assess(self, network: StereoNetwork) -> dict[str, float]:
        """D1 (%) and EPE (px) on the validation pairs, clean and perturbed; empty without such pairs."""

    @abstractmethod
    def identity(self) -> dict[str, Any]:
        """Everything that the result depends on."""


def mixed_weights(
    tuned: Mapping[str, Tensor], original: Mapping[str, Tensor], share: float, *, present_share: float = 0.0
) -> dict[str, Tensor]:
    """A weighted mean of fine-tuned and original weights (Wortsman et al., CVPR 2022).

    Args:
        tuned: the state dict after a fine-tuning.
        original: the state dict before it.
        share: of the original weights in the result, in [0, 1].
        present_share: which they have in ``tuned`` already, in [0, 1). It may be larger than ``share``.
    """
    weight = (share - present_share) / (1 - present_share)
    mixed = {}
    for name, value in tuned.items():
        # Integers are counters, such as those of batch norm. An unchanged buffer may be infinite, as a mask is.
        is_mixed = isinstance(value, Tensor) and value.is_floating_point() and not value.equal(original[name])
        mixed[name] = value.lerp(original[name], weight) if is_mixed else value
    return mixed
