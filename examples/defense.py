"""A defense in front of a network: rounding to 4 bits, with a gradient that attacks can follow.

``supcore benchmark --network examples.defense:Rounded`` tests it. Put your defense in place of the rounding, and your
network in place of PSMNet.
"""

from typing import Any

from torch import Tensor

from supcore.networks import StereoNetwork, StereoOutput, load_pretrained


class Rounded(StereoNetwork):
    """PSMNet that sees 16 gray levels."""

    image_mean = (0.0, 0.0, 0.0)  # estimate() then gets images in [0, 1]
    image_std = (1.0, 1.0, 1.0)

    def __init__(self) -> None:
        super().__init__()
        self.network = load_pretrained("psmnet", "demo")

    def defend(self, image: Tensor) -> Tensor:
        """Round the image. Its gradient passes as if it had not been rounded: a straight-through gradient."""
        rounded = (image * 15).round() / 15
        return image + (rounded - image).detach()

    def estimate(self, left: Tensor, right: Tensor, *, finest_only: bool, **options: Any) -> list[Tensor]:
        """All disparity maps of the network, for the images behind the defense."""
        output = self.network(self.defend(left), self.defend(right), **options)
        return [output.disparity, *output.auxiliary]

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """The training loss. Only targeted attacks and the paper's optimizer use it; the default raises D1."""
        return self.network.loss(output, target)
