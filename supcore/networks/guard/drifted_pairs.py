"""Let the plausibility checks accept the pairs of a drifted rig, if the guard realigns them."""

from collections.abc import Iterable
from contextlib import AbstractContextManager, nullcontext
from functools import partial

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.data.dataset import resize_image
from supcore.data.plausibility import checking_realigned
from supcore.networks.base import StereoNetwork
from supcore.networks.guard.alignment import misalignment, raised
from supcore.networks.guard.network import GuardedNetwork
from supcore.utils.validation.correspondence import Image


def accepting_drift(image_size: tuple[int, int] | None = None) -> AbstractContextManager[None]:
    """Within the block, check pairs as a guard realigns them at this (H, W); None stands for their own size."""
    return checking_realigned(partial(_realigned, image_size))


def checking_pairs_for(
    networks: Iterable[StereoNetwork], image_size: tuple[int, int] | None = None
) -> AbstractContextManager[None]:
    """Return :func:`accepting_drift` if all these networks are guarded, and otherwise a block without an effect."""
    if all(isinstance(network, GuardedNetwork) for network in networks):
        return accepting_drift(image_size)
    return nullcontext()


def _realigned(image_size: tuple[int, int] | None, left: Image, right: Image) -> Image:
    """Return the H×W×3 right view without the offset that a guard finds at ``image_size``."""
    height, width = right.shape[:2]
    size = image_size or (height, width)
    rows = misalignment(*(_batch(resize_image(view, size)) for view in (left, right)))
    rows = F.interpolate(rows, (1, width), mode="bilinear") * height / size[0]
    moved = raised(_batch(right), rows)[0].permute(1, 2, 0)
    return (255 * moved).round().byte().contiguous().numpy()


def _batch(view: Image) -> Tensor:
    """Convert an H×W×3 uint8 image to 1×3×H×W in [0, 1]."""
    return torch.from_numpy(view.copy()).permute(2, 0, 1)[None].float() / 255
