"""The base class of fine-tunings: trainings with perturbed pairs, which also validate under perturbations."""

from abc import ABC, abstractmethod
from contextlib import AbstractContextManager, nullcontext
from typing import Any, ClassVar

from torch import Tensor

from supcore.attack.options import Selection
from supcore.data.dataset import StereoDataset
from supcore.evaluation.conditions import Views
from supcore.networks import StereoNetwork, StereoOutput
from supcore.training.batches import Batch, draw_batch
from supcore.training.options import TrainingOptions
from supcore.training.processes import Shard


class _Supervised:
    """The parts of a training that a fine-tuning or a distillation may replace; here those of one on ground truth."""

    _needs_truth: ClassVar[bool] = True

    def _training_pairs(self, network: StereoNetwork, pairs: StereoDataset) -> AbstractContextManager[StereoDataset]:
        """The pairs to train on, for the time of the training. The network has its initial weights."""
        return nullcontext(pairs)

    def _adapting(self, network: StereoNetwork) -> AbstractContextManager[None]:
        """Adapt the network of one process, for the time of its steps."""
        return nullcontext()

    def _rate_factor(self, name: str, weight: Tensor) -> float:
        """The learning rate of a parameter, as a share of the schedule's."""
        return 1.0

    def _before_forward(self, network: StereoNetwork, target: Tensor) -> None:
        """Get ready for a step with this N×1×h×w target. The network is in training mode."""

    def _batch(self, pairs: StereoDataset, options: TrainingOptions, step: int, shard: Shard) -> Batch:
        """See :func:`~supcore.training.batches.draw_batch`."""
        return draw_batch(pairs, options, step, shard)

    def _loss_of(self, network: StereoNetwork, output: StereoOutput, target: Tensor) -> Tensor:
        """A mean over the pixels of the N×1×h×w target that are above 0."""
        return network.loss(output, target)

    def _begin(self, options: TrainingOptions, state: dict[str, Any] | None) -> None:
        """Start anew, or from the :meth:`_state` in a checkpoint."""

    def _after_backward(self) -> None:
        """Use the gradients of a step."""

    def _state(self) -> dict[str, Any] | None:
        """What a checkpoint must keep, if anything."""
        return None


class Finetuning(_Supervised, ABC):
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
