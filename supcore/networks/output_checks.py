"""Check that a network's predictions for clean pairs are disparities in pixels, before metrics are computed."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np
import torch
from torch import Tensor

from supcore.errors import SupError
from supcore.networks.invalid_pixels import find_marker
from supcore.networks.registry import NETWORKS, ZOO_NETWORKS, is_onnx_file
from supcore.utils.validation.correspondence import Image, Map, factor_text, fit_of, number_text
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

if TYPE_CHECKING:
    from supcore.networks.base import StereoNetwork

FITTED_PREDICTIONS = 3  # maximum number of a third-party network's predictions that are checked against the images
_AHEAD_OF_PLANE = 0.9
# On single pairs with small disparities, a pretrained network has been off by a factor of 3. One pair therefore
# indicates a wrong unit only at a factor of 4 or more. For two pairs that agree, a factor of 2 suffices if the error
# also exceeds the D1 threshold. The limits are slightly lower because the measured factors are imprecise.
_WRONG_UNIT = 3.8
_LARGE_FACTOR = 1.9
_FORGIVEN = 3  # the D1 threshold, in pixels
_REMEDY = (
    "return disparity in pixels (x in the left view minus x in the right view); for an external program, set the "
    "options disparity_scale and sign"
)


def is_of_library(network: StereoNetwork) -> bool:
    """Return whether supcore provides the network, so that its output is in pixels and has no "no match" markers."""
    return network.architecture in (*NETWORKS, *ZOO_NETWORKS)


def network_name(network: StereoNetwork) -> str:
    """Return the name of a network for use in messages, such as ``network psmnet``."""
    return f"network {network.architecture or type(network).__name__}"


def _filling(name: str) -> str:
    """Return advice on handling pixels without a match, depending on the kind of network."""
    if is_onnx_file(name):
        return "set the option no_match to their value"
    return "fill them with supcore.networks.fill_from_background; for an external program, set the option no_match"


def check_finite(name: str, disparity: Tensor) -> None:
    """Raise an error if a network's prediction for clean pairs contains NaN or infinite values."""
    if not disparity.isfinite().all():
        refuse_not_finite(name, disparity.shape)


def refuse_not_finite(name: str, shape: torch.Size) -> None:
    """Raise the error of :func:`check_finite` for a prediction of this shape."""
    raise SupError(
        f"{name}: predicts disparities that are not finite (NaN or infinite); check its weights. If they mark "
        f"pixels with no match, {_filling(name)}. Images of {shape[-2]}x{shape[-1]} may also be too small"
    )


class OutputCheck:
    """Plausibility checks for one network's predictions on clean pairs.

    Attributes:
        attempts_left: the number of predictions that may still be checked against their input images.
    """

    def __init__(self) -> None:
        self.attempts_left = FITTED_PREDICTIONS
        self._has_marker = False
        self._factors: list[float] = []  # scale factors that earlier predictions needed to fit their images

    def __call__(self, name: str, left: Tensor, right: Tensor, disparity: Tensor, *, is_foreign: bool) -> None:
        """Check the prediction for a batch, and report a wrong unit or "no match" markers.

        Args:
            name: the name of the network in messages.
            left: N×3×H×W in [0, 1].
            right: the right images, in the same shape and range.
            disparity: N×1×H×W.
            is_foreign: whether the network comes from outside supcore.

        Raises:
            SupError: the prediction is not finite, or a plausibility check fails severely.
        """
        check_finite(name, disparity)
        if not is_foreign:
            return
        is_first = self.attempts_left == FITTED_PREDICTIONS
        marker = find_marker(disparity)
        failed_checks = []
        if self.attempts_left:
            known = disparity if marker is None else torch.where(disparity == marker, 0, disparity)
            failed_checks = self._doubts_about_unit(name, left[0], right[0], known[0, 0])

        # If the unit is wrong, the upper end of the search range, such as 31 · 16, can be mistaken for a marker.
        if marker is not None and not self._has_marker and not (failed_checks and marker > 0):
            self._has_marker = True
            text = f"{name}: predicts {marker:g} for pixels with no disparity, and these pixels count as wrong; "
            text += _filling(name)
            failed_checks.append(FailedCheck(text, is_strong=marker > 0 and is_first))  # large markers distort the EPE
        report_failed_checks(*failed_checks)

    def _doubts_about_unit(self, name: str, left: Tensor, right: Tensor, disparity: Tensor) -> list[FailedCheck]:
        """Return failed checks if an H×W map fits its images only after rescaling, as depth, or for the right view."""
        self.attempts_left -= 1
        views = _as_image(left), _as_image(right)
        values = disparity.float().cpu().numpy()
        fit = fit_of(*views, values)
        if fit is None:
            return []

        if fit.better_factor is not None and _beats_a_plane(*views, np.float32(fit.better_factor) * values):
            return self._doubts_about_factor(name, fit.better_factor, float(np.median(np.abs(values[values != 0]))))

        failed_checks = []
        if fit.depth_product is not None:
            text = f"{name}: its output seems to be a depth, since {number_text(fit.depth_product)} divided by it fits"
            with np.errstate(over="ignore"):  # an infinite disparity counts as unknown
                inverse = np.divide(np.float32(fit.depth_product), values, out=np.zeros_like(values), where=values != 0)
            if _beats_a_plane(*views, inverse):
                failed_checks.append(
                    FailedCheck(
                        f"{text} the images; return that quotient, which is the disparity in pixels", is_strong=True
                    )
                )
        # Mirrored, the right view becomes the left one.
        if fit.is_of_right_view and _beats_a_plane(np.fliplr(views[1]), np.fliplr(views[0]), np.fliplr(values).copy()):
            failed_checks.append(
                FailedCheck(
                    f"{name}: its output fits the right view better than the left; return the left view's disparity",
                    is_strong=True,
                )
            )
        if failed_checks or fit.fits:
            self.attempts_left = 0
        return failed_checks

    def _doubts_about_factor(self, name: str, factor: float, median: float) -> list[FailedCheck]:
        """Return a failed check if the scale factor that a map needs is negative, large, or seen on an earlier pair."""
        size = max(abs(factor), 1 / abs(factor))
        is_confirmed = any(abs(factor / earlier - 1) < 0.15 for earlier in self._factors)
        self._factors.append(factor)
        is_large = size > _LARGE_FACTOR and abs(factor - 1) * median > _FORGIVEN
        is_strong = factor < 0 or size > _WRONG_UNIT or (is_large and is_confirmed)
        if is_strong or is_confirmed:
            self.attempts_left = 0
        elif not is_large:
            return []
        return [
            FailedCheck(f"{name}: its output fits the images only if it is {factor_text(factor)}; {_REMEDY}", is_strong)
        ]


def _beats_a_plane(left: Image, right: Image, disparity: Map) -> bool:
    """Return whether an H×W map fits the images better than its constant median, which suffices for a flat scene."""
    # Judge both on the same pixels. Otherwise, a map would win by moving its worst matches out of the right view.
    matches = np.arange(disparity.shape[1]) - disparity
    is_judged = (disparity != 0) & (matches >= 0) & (matches <= disparity.shape[1] - 1)
    plane = np.where(is_judged, np.nanmedian(disparity[disparity != 0]), np.float32(0))
    of_map = fit_of(left, right, disparity)
    of_plane = fit_of(left, right, plane)
    return of_map is not None and of_plane is not None and of_map.mismatch < _AHEAD_OF_PLANE * of_plane.mismatch


def check_any_positive(name: str, any_positive: bool) -> None:
    """Report a failed check if no clean prediction has a positive disparity, since metrics would be meaningless."""
    if not any_positive:
        text = (
            f"{name}: predicts no positive disparity; check its weights, and return x in the left view minus x in the "
            "right one, in pixels; for an external program, set the option sign"
        )
        report_failed_checks(FailedCheck(text, is_strong=True))


def _as_image(view: Tensor) -> Image:
    """Convert a 3×H×W image in [0, 1] to an H×W×3 uint8 array."""
    levels = (255 * view.detach().float()).round().clamp(0, 255)
    return np.ascontiguousarray(levels.to(torch.uint8).permute(1, 2, 0).cpu().numpy())
