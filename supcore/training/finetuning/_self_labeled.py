"""The base class of the fine-tuning methods that need no ground truth: their labels, loss and validation."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import ClassVar

import torch
import torch.distributed as dist
import torch.nn.functional as F
from torch import Tensor

from supcore.data.dataset import StereoDataset
from supcore.errors import SupError
from supcore.metrics import wrong_pixels
from supcore.networks import StereoNetwork, StereoOutput
from supcore.training.distributed import Shard
from supcore.training.finetuning._base import Finetuning
from supcore.training.pseudo_labels import LabeledPairs
from supcore.training.validation import validate
from supcore.utils.files.scratch import scratch_folder

WEIGHT_OF_OTHER_MAPS = 0.6  # total loss weight of the auxiliary disparity maps, relative to the final map
UNIT = 3.0  # errors in the loss are divided by this value, the D1 threshold in pixels


class SelfLabeledFinetuning(Finetuning):
    """Fine-tuning on the predictions that the network makes for the clean pairs before its training.

    The subclasses document the attributes.
    """

    extra_block: ClassVar[bool] = False
    _needs_truth: ClassVar[bool] = False

    epsilons: Sequence[float]
    ground_truth: bool
    validation: StereoDataset | None
    log: Callable[[str], object] | None

    def assess(self, network: StereoNetwork) -> dict[str, float]:
        """D1 (%) and EPE (px) on the clean validation pairs."""
        if self.validation is None or not any(sample.disparity for sample in self.validation.samples):
            return {}
        errors = validate(network, self.validation)
        return {"d1_clean": errors["d1"], "epe_clean": errors["epe"]}

    def _check_settings(self, *fractions: str) -> None:
        """Validate the epsilons, ``original_share``, and the named attributes, which must be in [0, 1]."""
        if not self.epsilons or not all(0 < epsilon <= 1 for epsilon in self.epsilons):
            raise SupError(f"SUPs need epsilons above 0 and up to 1, got {list(self.epsilons)}")
        for name in fractions:
            if not 0 <= getattr(self, name) <= 1:
                raise SupError(f"{name} must be from 0 to 1, got {getattr(self, name)}")
        if not 0 <= self.original_share < 1:
            raise SupError(f"original_share must be at least 0 and below 1, got {self.original_share}")

    @contextmanager
    def _training_pairs(self, network: StereoNetwork, pairs: StereoDataset) -> Iterator[StereoDataset]:
        with scratch_folder() as folder:
            yield LabeledPairs(network, pairs, folder, uses_truth=self.ground_truth, log=self.log)

    def _loss_of(self, network: StereoNetwork, output: StereoOutput, target: Tensor) -> Tensor:
        """Compute a logarithmic loss, which damps large errors, because D1 counts all wrong pixels equally."""
        others = [disparity for disparity in output.auxiliary if disparity.shape == target.shape]
        # Skip the auxiliary maps of PatchMatch networks, because some are search-range bounds, not disparities.
        if network.family == "PatchMatch":
            others = []
        is_labeled = target > 0

        def mean_error(disparity: Tensor) -> Tensor:
            errors = torch.log1p(F.smooth_l1_loss(disparity, target, reduction="none") / UNIT)
            return (errors * is_labeled).sum() / is_labeled.sum().clamp(min=1)

        return mean_error(output.disparity) + WEIGHT_OF_OTHER_MAPS * sum(map(mean_error, others)) / max(1, len(others))


def wrong_shares(output: StereoOutput, target: Tensor, batch: int) -> Tensor:
    """Return the fraction of wrong pixels in each of the ``batch`` crops of all processes.

    Args:
        output: the predictions for this process's crops.
        target: their N×1×h×w labels in pixels, where 0 marks missing values.
        batch: the number of crops in all processes together.
    """
    is_labeled = target > 0
    is_wrong = wrong_pixels(output.disparity.detach(), target) & is_labeled
    shares = target.new_zeros(batch)
    shares[Shard.current().part] = is_wrong.sum((1, 2, 3)) / is_labeled.sum((1, 2, 3)).clamp(min=1)
    if dist.is_initialized():
        dist.all_reduce(shares)
    return shares
