"""The settings of ``supcore defend --method universal`` that suit a network."""

from typing import Any

import torch

from supcore.networks import StereoNetwork
from supcore.networks.base import stated

SMALL = 200_000  # parameters; below this, robustness costs much on clean images
CROP_SIZES = ((128, 320), (256, 320))  # px; pyramids such as PSMNet's need the second


def default_settings(network: StereoNetwork, is_thorough: bool = False) -> dict[str, Any]:
    """Values of the command's options, and the shares of gray and of striped crops."""
    count = max(1, sum(parameter.numel() for parameter in network.parameters()))
    # Adam moves every weight alike, so the same rate changes a larger network more.
    learning_rate = float(f"{min(1e-3, 0.17 / count**0.5):.1g}")
    settings: dict[str, Any] = {"batch": 2, "learning_rate": learning_rate, "stripe_share": 0.0, "original_share": 0.0}
    if count < SMALL:
        settings |= {"steps": 2100, "epsilons": (0.015, 0.02, 0.025), "clean_share": 0.5, "gray_share": 0.0}
    else:
        settings |= {"steps": 1200, "epsilons": (0.02, 0.025, 0.03), "clean_share": 0.25, "gray_share": 0.5}
    if is_thorough:
        settings |= {"steps": 4 * settings["steps"], "stripe_share": 0.5}
    return settings


def default_crop_size(network: StereoNetwork, image_size: tuple[int, int]) -> tuple[int, int]:
    """The smallest usual (h, w) that the network takes, within images of this size."""
    if stated(network, "fixed_image_size") is not None:  # it would stretch a crop
        return image_size
    for height, width in CROP_SIZES:
        size = (min(height, image_size[0]), min(width, image_size[1]))
        gray = torch.full((1, 3, *size), 0.5, device=network.device)
        try:
            network.predict(gray, gray)
        except Exception:  # of any class, in a user's code
            continue
        return size
    return image_size
