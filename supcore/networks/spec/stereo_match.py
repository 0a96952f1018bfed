"""Test whether a network matches a bundled stereo pair at all, which tells trained weights from arbitrary ones."""

import torch
import torch.nn.functional as F

from supcore.data.dataset import load_pair
from supcore.data.manifest import StereoSample
from supcore.errors import SupError
from supcore.networks.base import StereoNetwork
from supcore.utils.files.package_files import shipped_file

# The sizes (H, W) at which the pair is tried. The second one is for networks that need larger images.
SIZES = ((128, 256), (256, 512))
# The least percentage of matched pixels. It is far below that of any trained network, because rejecting correct
# weights would leave their user without a remedy.
LEAST_MATCHED = 15.0

_TOLERANCE = 4  # in pixels
_SHIFT = 12  # in pixels; above twice the tolerance, so that no value is right both before and after the shift


def check_match(network: StereoNetwork, problem: str) -> None:
    """Raise a SupError that begins with ``problem`` if a network clearly does not match the bundled pair."""
    findings = []
    for size in SIZES:
        try:
            percentage = matched_percentage(network, size)
        except SupError as error:  # such as images that are too small, or a prediction that is not finite
            findings.append(f"fails on a bundled stereo pair ({error})")
            continue
        if percentage >= LEAST_MATCHED:
            return
        findings.append(f"matches only {percentage:.0f} % of the pixels of a bundled stereo pair")
    raise SupError(f"{problem}: with them, the network {findings[-1]}")


def matched_percentage(network: StereoNetwork, size: tuple[int, int]) -> float:
    """Return the percentage of a street's pixels whose disparity is right, both as it is and with a shifted view.

    A network that ignores the right view, or predicts a constant, reaches 0.

    Args:
        network: the network, in evaluation mode.
        size: (H, W) to which the pair is resized.
    """
    files = [str(shipped_file(f"resources/streets/{part}/street_0.png")) for part in ("left", "right", "disparity")]
    pair = load_pair(StereoSample(*files), size)
    left, right = pair.views(network.device)
    truth = pair.disparity[None]

    is_matched = truth > 0
    for shift in (0, _SHIFT):
        shifted_right = F.pad(right[..., shift:], (0, shift, 0, 0), "replicate")
        with torch.no_grad():
            error = network.predict(left, shifted_right).cpu() - (truth + shift)
        is_matched &= error.abs() <= _TOLERANCE
    return 100 * float(is_matched.sum() / (truth > 0).sum())
