"""Input and output conventions: convert a stereo pair to a network's inputs, and its outputs to disparity."""

from collections.abc import Sequence
from dataclasses import dataclass

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.errors import SupError
from supcore.networks.autodetect.inputs import Input, Probed
from supcore.networks.base import IMAGENET_STD
from supcore.networks.options import OnnxPacking, OnnxValues
from supcore.networks.semi_global import fill_from_background
from supcore.utils.validation.inputs import IMAGENET_MEAN

# For each input range, the mean and divisor that normalize RGB images in [0, 1]. The most common ranges come first.
RANGES: dict[OnnxValues, tuple[Sequence[float], Sequence[float]]] = {
    "imagenet": (IMAGENET_MEAN, IMAGENET_STD),
    "0..255": ((0, 0, 0), (1 / 255,) * 3),
    "0..1": ((0, 0, 0), (1, 1, 1)),
    "-1..1": ((0.5, 0.5, 0.5), (0.5, 0.5, 0.5)),
    "0..255-mean": (IMAGENET_MEAN, (1 / 255,) * 3),
}
_LUMA = (0.299, 0.587, 0.114)
_MOST_MAPS = 8  # an output with more channels is a cost volume or a feature map, not disparity


@dataclass(frozen=True)
class InputConvention:
    """The input conventions of a network. See :class:`~supcore.networks.options.OnnxNetworkOptions`."""

    packing: OnnxPacking
    values: OnnxValues
    right_first: bool = False
    bgr: bool = False

    def tensors(self, inputs: Sequence[Input], left: Tensor, right: Tensor) -> list[Tensor]:
        """Convert two 1×3×H×W RGB views in [0, 1] to one tensor per network input. This is differentiable."""
        views = [self._view(image, is_gray(inputs)) for image in ((right, left) if self.right_first else (left, right))]
        axes = {"batch": 0, "channels": 1, "above": 2, "beside": 3}
        if self.packing in axes:
            views = [torch.cat(views, axes[self.packing])]
        if len(inputs) == 4:  # as in CREStereo, the first two inputs are the pair at half resolution
            views = [F.avg_pool2d(view, 2) for view in views] + views
        return [given.tensor(view) for given, view in zip(inputs, views, strict=True)]

    def _view(self, image: Tensor, gray: bool) -> Tensor:
        if self.values == "per_image":
            image = (image - image.mean(dim=(2, 3), keepdim=True)) / (image.std(dim=(2, 3), keepdim=True) + 1e-6)
        else:
            mean, deviation = (image.new_tensor(numbers).view(1, 3, 1, 1) for numbers in RANGES[self.values])
            image = (image - mean) / deviation
        if gray:
            return (image * image.new_tensor(_LUMA).view(1, 3, 1, 1)).sum(dim=1, keepdim=True)
        return image.flip(1) if self.bgr else image


def is_gray(inputs: Sequence[Input]) -> bool:
    """Return whether a network expects grayscale images."""
    return inputs[-1].channels < 3


def packings(file: Probed) -> list[OnnxPacking]:
    """Return the ways of packing the two views that are compatible with a network's input signature."""
    last = file.inputs[-1]
    if len(file.inputs) > 1:
        if {given.channels for given in file.inputs} not in ({1}, {3}):
            raise SupError(
                f"{file.path}: its inputs are not the two views of a stereo pair, which must both be gray or both be "
                "in color"
            )
        return ["inputs"]
    if last.channels in (2, 6):
        return ["channels"]
    if last.batch == 2:
        return ["batch"]
    return ["beside", "above", "batch"] if last.has_open_batch else ["beside", "above"]


def view_size(inputs: Sequence[Input], packing: OnnxPacking) -> tuple[int | None, int | None]:
    """Return the height and width of one view in pixels; None for a dynamic dimension."""
    height, width = inputs[-1].sides
    if packing == "above" and height:
        height //= 2
    if packing == "beside" and width:
        width //= 2
    return height, width


@dataclass(frozen=True)
class OutputConvention:
    """The output conventions of a network. See :class:`~supcore.networks.options.OnnxNetworkOptions`."""

    output: int
    channel: int
    transposed: bool
    is_depth: bool = False
    factor: float = 1.0
    no_match: float | None = None
    reference_width: int | None = None

    def disparity(self, outputs: Sequence[Tensor], size: Sequence[int]) -> Tensor:
        """Convert a network's outputs to a 1×1×H×W disparity map in pixels, at ``size``. This is differentiable."""
        values = maps_in(outputs[self.output])[self.channel].float()
        values = (values.t() if self.transposed else values)[None, None]
        is_unknown = None if self.no_match is None else (values == self.no_match) | ~values.isfinite()
        if self.is_depth:  # a depth of 0 means unknown, and is treated as infinitely far
            values = torch.where(values > 0, 1 / values.clamp(min=1e-6), 0)
        if is_unknown is not None:  # fill before resizing, which would blur the "no match" markers
            sign = 1 if self.factor > 0 else -1
            values = sign * fill_from_background(torch.where(is_unknown, torch.nan, sign * values))
        if values.shape[2:] != tuple(size):
            values = F.interpolate(values, tuple(size), mode="bilinear")
        stretch = 1 if self.reference_width is None else size[1] / self.reference_width
        return self.factor * stretch * values


def maps_in(output: Tensor) -> list[Tensor]:
    """Split an output along its batch and channel axes into H×W maps; return an empty list if it is not an image."""
    values = output.squeeze()
    large_axes = [axis for axis, side in enumerate(values.shape) if side > _MOST_MAPS]
    if len(large_axes) != 2:
        return []
    maps = values.movedim(large_axes, [-2, -1])
    return list(maps.reshape(-1, *maps.shape[-2:]))
