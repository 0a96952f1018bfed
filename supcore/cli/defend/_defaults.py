"""Network-dependent default settings for ``supcore defend --method universal``."""

from typing import Any

import torch

from supcore.networks import StereoNetwork
from supcore.networks.base import stated

SMALL = 200_000  # parameter count below which robustness costs much accuracy on clean images
CROP_SIZES = ((128, 320), (256, 320))  # px; networks with pyramid pooling, such as PSMNet, need the larger size


def default_settings(network: StereoNetwork, is_thorough: bool = False) -> dict[str, Any]:
    """Return defaults for the command options, and for the fractions of grayscale crops and of striped crops."""
    count = max(1, sum(parameter.numel() for parameter in network.parameters()))
    # Adam updates every weight by a similar amount, so the same learning rate changes a larger network more.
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
    """Return the smallest (h, w) in ``CROP_SIZES`` that the network accepts, limited to ``image_size``."""
    if stated(network, "fixed_image_size") is not None:  # the network would stretch a crop to its fixed size
        return image_size
    for height, width in CROP_SIZES:
        size = (min(height, image_size[0]), min(width, image_size[1]))
        gray = torch.full((1, 3, *size), 0.5, device=network.device)
        try:
            network.predict(gray, gray)
        except Exception:  # a user's code can raise any exception type
            continue
        return size
    return image_size
