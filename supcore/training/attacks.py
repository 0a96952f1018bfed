"""The attacks that a defense runs on the weights that it trains, during the training and in its closing check."""

from collections.abc import Sequence
from copy import deepcopy

import torch
from torch import Tensor

from supcore.attack.options import SupOptions
from supcore.attack.sup.optimization import optimize_sup
from supcore.data.dataset import StereoPair
from supcore.data.given_pairs import given_pairs
from supcore.errors import NoGradientError, NotFiniteError
from supcore.networks import StereoNetwork
from supcore.networks.acceleration import accelerate
from supcore.networks.output_checks import network_name
from supcore.networks.registry import NETWORKS
from supcore.perturbation import StereoPerturbation
from supcore.utils.files.scratch import scratch_folder
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

TILE_WIDTH = 64  # px


def attack_target(network: StereoNetwork) -> StereoNetwork:
    """Return an accelerated copy of a built-in network. Other networks are returned: attacks accelerate them."""
    if network.architecture not in NETWORKS:
        return network
    return accelerate(deepcopy(network).eval().requires_grad_(False))


def tall_sup(
    network: StereoNetwork,
    training: Sequence[StereoPair],
    validation: Sequence[StereoPair],
    epsilon: float,
    options: SupOptions,
    start: Tensor | None = None,
) -> Tensor | None:
    """Optimize a SUP whose tiles are as tall as the images.

    Args:
        network: the network to attack.
        training: the pairs to optimize on. All pairs must have the same size.
        validation: the pairs on which the strongest initialization is selected.
        epsilon: the bound of the SUP, in intensity units.
        options: the options of the optimization.
        start: 2×3×H×w tiles to use as one of the initializations. By default, all initializations are zero, and the
            tiles are ``TILE_WIDTH`` pixels wide.

    Returns:
        The tiles, 2×3×H×w on the CPU, or None, after a warning, if the network has no usable image gradients.
    """
    height, width = training[0].left.shape[1:]
    if start is None:
        start = torch.zeros(2, 3, height, min(TILE_WIDTH, width))
    sup = StereoPerturbation.from_tiles(start[0], start[1], (height, width), epsilon)
    with scratch_folder() as folder:
        try:
            optimize_sup(
                network, sup, given_pairs(training), given_pairs(validation), options, checkpoint=folder / "sup.pt"
            )
        except NoGradientError, NotFiniteError:
            text = (
                f"{network_name(network)}: has no usable gradient with respect to its images, so it is attacked only "
                "with stripes and may be less robust than it appears; make its preprocessing differentiable"
            )
            report_failed_checks(FailedCheck(text))
            return None
    return torch.stack((sup.left, sup.right)).detach().cpu()


def window(pair: StereoPair, size: tuple[int, int], first_column: int) -> StereoPair:
    """Crop a pair to (h, w), from its top row and ``first_column``. Labels without a match in the crop become 0."""
    height, width = size
    left, right, disparity, classes = (
        part[:, :height, first_column : first_column + width].contiguous() for part in vars(pair).values()
    )
    return StereoPair(left, right, torch.where(disparity <= torch.arange(width), disparity, 0), classes)
