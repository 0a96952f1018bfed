"""The parts of a training on ground truth that a fine-tuning or a distillation may replace."""

from contextlib import AbstractContextManager, nullcontext
from typing import Any, ClassVar

from torch import Tensor

from supcore.data.dataset import StereoDataset
from supcore.networks import StereoNetwork, StereoOutput
from supcore.training.batches import Batch, draw_batch
from supcore.training.options import TrainingOptions
from supcore.training.processes import Shard


class Supervised:
    """What :func:`~supcore.training.train_stereo` asks for its pairs, batches, loss and learning rates."""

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
        with network._foreign.surrounded(network):  # the loss of a subclass is a user's code, too
            return network.loss(output, target)

    def _begin(self, options: TrainingOptions, state: dict[str, Any] | None) -> None:
        """Start anew, or from the :meth:`_state` in a checkpoint."""

    def _after_backward(self) -> None:
        """Use the gradients of a step."""

    def _state(self) -> dict[str, Any] | None:
        """What a checkpoint must keep, if anything."""
        return None
