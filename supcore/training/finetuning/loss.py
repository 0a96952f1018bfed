"""How far the predictions for a batch are from their labels: the loss of ``alternating``, and each crop's error."""

import torch
import torch.distributed as dist
import torch.nn.functional as F
from torch import Tensor

from supcore.metrics import wrong_pixels
from supcore.networks import StereoNetwork, StereoOutput
from supcore.training.distributed import Shard

WEIGHT_OF_OTHER_MAPS = 0.6  # total loss weight of the auxiliary disparity maps, relative to the final map
UNIT = 3.0  # errors in the loss are divided by this value, the D1 threshold in pixels


def logarithmic_loss(network: StereoNetwork, output: StereoOutput, target: Tensor) -> Tensor:
    """Compute a loss that damps large errors, because D1 counts all wrong pixels equally.

    Args:
        network: the network that is trained.
        output: its predictions.
        target: the N×1×h×w labels in pixels, where 0 marks missing values.
    """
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
