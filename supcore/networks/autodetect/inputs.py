"""The interface that auto-detection needs from an ONNX file or PyTorch code. The package onnx is not required."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol

from torch import Tensor

FREE_SIZE = (256, 384)  # px; (H, W) of the test images for a network with a dynamic input size


@dataclass(frozen=True)
class Input:
    """The signature of one network input, which is a batch of images.

    Attributes:
        name: the name of the input in the graph.
        kind: the NumPy name of the dtype.
        batch: the batch size; 1 if it is dynamic, and None if the input has no batch axis.
        channels: the number of channels.
        sides: height and width in pixels; None for a dynamic dimension.
        channels_last: whether the layout is NHWC instead of NCHW.
        has_open_batch: whether the batch size is dynamic.
    """

    name: str
    kind: str
    batch: int | None
    channels: int
    sides: tuple[int | None, int | None]
    channels_last: bool
    has_open_batch: bool = False

    def shape(self, sides: tuple[int, int]) -> list[int]:
        """Return the shape of the input, using ``sides`` for a dynamic height or width."""
        height, width = (own or given for own, given in zip(self.sides, sides, strict=True))
        shape = [height, width, self.channels] if self.channels_last else [self.channels, height, width]
        return shape if self.batch is None else [self.batch, *shape]

    def tensor(self, images: Tensor) -> Tensor:
        """Convert N×C×H×W images to the layout of this input. A single image is repeated to fill a fixed batch."""
        if self.channels_last:
            images = images.permute(0, 2, 3, 1)
        if self.has_open_batch:
            return images
        return images[0] if self.batch is None else images.expand(self.batch, -1, -1, -1)


class Probed(Protocol):
    """A network that auto-detection can run, such as :class:`~supcore.networks.onnx.onnx_file.OnnxFile`."""

    inputs: list[Input]
    _remedy: str  # advice to show if the network does not appear to perform stereo matching

    @property
    def path(self) -> object:
        """The network's name in messages."""

    @property
    def output_work(self) -> Sequence[int]:
        """For each output, the number of graph operations that it depends on."""

    def run(self, tensors: Sequence[Tensor]) -> list[Tensor]:
        """Run the network with one tensor per input, and return all outputs in float32."""
