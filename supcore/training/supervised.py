"""The steps of supervised training that fine-tuning or distillation can override."""

from collections.abc import Sequence
from contextlib import AbstractContextManager, nullcontext
from typing import Any, ClassVar

from torch import Tensor

from supcore.data.dataset import StereoDataset
from supcore.networks import StereoNetwork, StereoOutput
from supcore.training.batches import draw_batch
from supcore.training.distributed import Shard
from supcore.training.options import TrainingOptions


class Supervised:
    """Hooks that provide :func:`~supcore.training.train_stereo` with its pairs, batches, loss and learning rates."""

    _needs_truth: ClassVar[bool] = True

    def _training_pairs(self, network: StereoNetwork, pairs: StereoDataset) -> AbstractContextManager[StereoDataset]:
        """Return a context that provides the training pairs. It is called while the network has its initial weights."""
        return nullcontext(pairs)

    def _adapting(self, network: StereoNetwork) -> AbstractContextManager[None]:
        """Return a context that adapts this process's copy of the network during the training steps."""
        return nullcontext()

    def _rate_factor(self, name: str, weight: Tensor) -> float:
        """Return a parameter's learning rate as a fraction of the scheduled learning rate."""
        return 1.0

    def _before_step(self, network: StereoNetwork, step: int, details: Sequence[Tensor]) -> None:
        """Prepare a step. ``details`` contains the tensors that :meth:`_batch` returned after the disparity."""

    def _before_forward(self, network: StereoNetwork, target: Tensor) -> None:
        """Prepare for a forward pass with the N×1×h×w ``target``. The network is in training mode."""

    def _batch(self, pairs: StereoDataset, options: TrainingOptions, step: int, shard: Shard) -> Sequence[Tensor]:
        """See :func:`~supcore.training.batches.draw_batch`. A method may append tensors for :meth:`_before_step`."""
        return draw_batch(pairs, options, step, shard)

    def _loss_of(self, network: StereoNetwork, output: StereoOutput, target: Tensor) -> Tensor:
        """Compute the mean loss over the pixels where the N×1×h×w target is positive."""
        # The loss of a user's subclass must run in the context for user code.
        with network._foreign.surrounded(network):
            return network.loss(output, target)

    def _begin(self, options: TrainingOptions, state: dict[str, Any] | None) -> None:
        """Initialize the method's state, or restore it from the :meth:`_state` saved in a checkpoint."""

    def _state(self) -> dict[str, Any] | None:
        """Return the method's state to save in a checkpoint, or None if it has no state."""
        return None
