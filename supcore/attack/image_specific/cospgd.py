"""The pixel weights of CosPGD (Agnihotri et al., ICML 2024), which emphasize pixels that are still correct."""

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.metrics import valid_pixels
from supcore.networks.base import StereoOutput


def cosine_similarity(disparity: Tensor, target: Tensor) -> Tensor:
    """Compute the per-pixel similarity of prediction and target, in (0, 1]: (1 + e) exp(-e) for an error of e pixels.

    CosPGD (Agnihotri et al., ICML 2024) takes the cosine between softmaxes over channels, which is 1 everywhere for the
    one channel of a disparity map. Here the softmax is over all candidate disparities k, with the scores -abs(k - d),
    which gives this closed form.

    Args:
        disparity: N×1×H×W, pixels.
        target: N×1×H×W, pixels.

    Examples:
        >>> cosine_similarity(torch.tensor([10.0, 11.0, 13.0]), torch.tensor(10.0)).round(decimals=2).tolist()
        [1.0, 0.7400000095367432, 0.20000000298023224]
    """
    error = (disparity - target).abs()
    return (1 + error) * torch.exp(-error)


def weighted(output: StereoOutput, target: Tensor, *, towards: bool = False) -> StereoOutput:
    """Return the network's output with the gradient of each pixel scaled by its :func:`cosine_similarity`.

    A targeted attack scales by one minus the similarity, which emphasizes pixels that are still far from the target.

    The similarity is computed between the finest map and the target, and is area-averaged for lower-resolution maps.
    For a loss that is a sum over pixels, this is equivalent to CosPGD's scaling of each pixel's loss.

    Args:
        output: the output of a network.
        target: N×1×H×W, pixels; invalid pixels keep their gradient.
        towards: whether the attack moves the prediction toward the target instead of away from it.
    """
    weight = cosine_similarity(output.disparity.detach(), target)
    if towards:
        weight = 1 - weight
    weight = torch.where(valid_pixels(target), weight, 1)
    return output.with_maps(lambda disparity: _scale_gradient(disparity, weight))


def _scale_gradient(disparity: Tensor, weight: Tensor) -> Tensor:
    """Return ``disparity`` with unchanged values, but with its gradient multiplied by ``weight``."""
    if weight.shape[-2:] != disparity.shape[-2:]:
        weight = F.interpolate(weight, disparity.shape[-2:], mode="area")
    fixed = disparity.detach()
    return fixed + weight * (disparity - fixed)
