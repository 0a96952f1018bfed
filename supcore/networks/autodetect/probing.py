"""Auto-detect the conventions of an ONNX file or of PyTorch code by running it on pairs with known disparity.

The order of the views and the output's index, sign and scale determine whether the disparities are correct at all, so
they can be detected reliably. A network may be slightly more accurate with a wrong input range or color order, so the
user must state these unless one candidate is clearly best.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cache
from importlib.util import find_spec
from itertools import product
from typing import Any

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.data.dataset import load_pair
from supcore.data.image_io import read_image
from supcore.data.manifest import StereoSample
from supcore.data.synthetic import render_scene
from supcore.data.synthetic.surfaces import photograph_file
from supcore.errors import SupError
from supcore.networks.autodetect.conventions import (
    RANGES,
    InputConvention,
    OutputConvention,
    is_gray,
    maps_in,
    packings,
    view_size,
)
from supcore.networks.autodetect.inputs import FREE_SIZE, Probed
from supcore.networks.options import OnnxNetworkOptions, OnnxPacking, OnnxValues
from supcore.networks.spec.advice import setting_advice
from supcore.utils.files.package_files import shipped_file
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

# A convention's error is the mean of min(|error|, CAP), in pixels, or in units of width / 400 for wider images.
CAP = 3.0
MOST_ERROR = 1.3  # largest error accepted without a warning; small networks exceed it on small images
UNRELATED_ERROR = 2.0  # above this error, about two thirds of a disparity map are wrong
SAME_OUTPUT = 1.15  # the errors of a network's stages or iterations lie within this ratio
MOST_BIAS = 1.2  # a scale error below this ratio is treated as the network's bias and is not corrected
CLEAR_ERROR = 1.0  # the search for the view order and the output stops at an error below this value
TIE = 1.07  # among conventions whose errors are within this ratio, the most common one is selected
MOST_DIFFERENCE_OF_TIES = 0.25  # mean difference in px below which a wrong color order barely affects metrics
RIVAL = 1.25  # conventions within this ratio of the best error cannot be ruled out
SAME_PREDICTION = 0.02  # mean difference in px below which two input ranges are equivalent for a network
SHIFT = 4  # px; the right view is shifted by this amount to test whether the disparities change accordingly


@dataclass(frozen=True)
class KnownPair:
    """Two views, 1×3×H×W in [0, 1], and their disparities, 1×1×H×W in pixels and NaN where unknown."""

    left: Tensor
    right: Tensor
    truth: Tensor

    def error(self, disparity: Tensor) -> float:
        """Return the mean absolute error of a disparity map, capped and scaled as described at :data:`CAP`."""
        unit = max(1, self.truth.shape[3] / 400)
        errors = ((disparity - self.truth).abs() / unit).nan_to_num(CAP).clamp(max=CAP)
        return float(errors[self.truth.isfinite()].mean())


@dataclass(frozen=True)
class Conventions:
    """The result of auto-detection.

    Attributes:
        feeding: the input conventions.
        reading: the output conventions.
        error: the mean error on the pairs with known disparity, see :data:`CAP`.
        pair: a pair with known disparity, at a size that the network accepts.
    """

    feeding: InputConvention
    reading: OutputConvention
    error: float
    pair: KnownPair


def probe(file: Probed, options: OnnxNetworkOptions, *, has_open_width: bool = False) -> Conventions:
    """Detect the input and output conventions that minimize a network's error on pairs with known disparity.

    Args:
        file: the ONNX file or the PyTorch code.
        options: conventions that are set here are kept; only the others are detected.
        has_open_width: whether the network will receive images of other widths. If so, a second width is tested.

    Raises:
        SupError: the inputs are incompatible with the given packing, no output is an image-shaped map, or several
            input ranges fit.
        DoubtError: no convention yields the known disparities, the output ignores a shift of the right view, or the
            color order is uncertain.
    """
    if options.packing not in (None, *packings(file)):
        possible = " or ".join(packings(file))
        raise SupError(f"{file.path}: its inputs cannot have the packing {options.packing}; give {possible}")
    prober = _Prober(file, options)
    input_convention, output_convention = prober.geometry()
    prober.check_stereo(input_convention, output_convention)
    prober.check_error(input_convention, output_convention)

    # Select the input range on a real image pair and a rendered scene, and then select the color order.
    candidates = [replace(input_convention, values=values) for values in prober.values]
    on_photograph = {candidate: prober.error(candidate, output_convention, 0) for candidate in candidates}
    least = min(on_photograph.values())
    close = [candidate for candidate, error in on_photograph.items() if error <= RIVAL * least]
    errors = {candidate: prober.mean_error(candidate, output_convention) for candidate in close}
    best = _most_common_of_best(errors)
    prober.check_range(best, close, output_convention)
    if options.bgr is None and not is_gray(file.inputs):
        other_colors = replace(best, bgr=True)
        errors[other_colors] = prober.mean_error(other_colors, output_convention)
        best = _most_common_of_best({candidate: errors[candidate] for candidate in (best, other_colors)})

    output_convention = prober.last_of_equal_outputs(best, output_convention)
    pair = prober.pairs(best.packing)[0]
    # A given factor is used as is, unless it equals the test width: earlier releases printed that value for outputs
    # that are a fraction of the image width.
    may_grow = options.factor is None or abs(options.factor) == pair.truth.shape[3]
    has_open_reference = has_open_width and may_grow and options.reference_width is None
    is_of_width = has_open_reference and is_relative(file, best, output_convention, pair)
    prober.may_be_share = is_of_width or not has_open_width
    _, output_convention = prober.best_reading(best, only=output_convention)
    if options.factor is None:
        output_convention = prober.with_exact_factor(best, output_convention)
    if is_of_width:
        output_convention = replace(output_convention, reference_width=pair.truth.shape[3])

    # A weak network may do better with a wrong color order, so the best fit can be wrong.
    if best.bgr and options.bgr is None:
        prober.check_colors(best, output_convention)
    return Conventions(best, output_convention, errors[best], pair)


def is_relative(file: Probed, feeding: InputConvention, reading: OutputConvention, pair: KnownPair) -> bool:
    """Return whether the output is relative to the image width: whether it halves when padding doubles the width.

    Disparities in pixels would not change. A fraction of the width halves, as does the output of a network that resizes
    its inputs.
    """
    height, width = pair.truth.shape[2:]
    maps = []
    for border in (0, width):
        views = [F.pad(view, (0, border, 0, 0), "replicate") for view in (pair.left, pair.right)]
        try:
            outputs = file.run(feeding.tensors(file.inputs, *views))
        except SupError:  # the network accepts only one width
            return False
        maps.append(reading.disparity(outputs, (height, width + border))[..., :width])
    return float((maps[1] / maps[0]).nanmedian()) < 0.5**0.5


def _most_common_of_best(errors: dict[InputConvention, float]) -> InputConvention:
    """Return the first, and thus most common, convention whose error is within :data:`TIE` of the lowest."""
    return next(input_convention for input_convention, error in errors.items() if error <= TIE * min(errors.values()))


class _Prober:
    """Evaluates candidate conventions on a network. Outputs are cached, so that no prediction is repeated."""

    def __init__(self, file: Probed, options: OnnxNetworkOptions) -> None:
        self.file = file
        self.options = options
        self.may_be_share = True  # whether the output may be a fraction of the image width
        self._outputs: dict[tuple[InputConvention, int], list[Tensor]] = {}

        # The candidate input ranges, the most common first.
        self.values: list[OnnxValues] = [*RANGES, "per_image"]
        if is_gray(file.inputs):
            self.values = ["0..1", "0..255", "-1..1", "per_image"]
        if file.inputs[-1].kind == "uint8":
            self.values = ["0..255"]
        if options.values is not None:
            self.values = [options.values]

    def pairs(self, packing: OnnxPacking) -> Sequence[KnownPair]:
        """Return the pairs with known disparity, at the network's input size."""
        sides = zip(view_size(self.file.inputs, packing), self.options.image_size or FREE_SIZE, strict=True)
        height, width = (own or given for own, given in sides)
        return known_pairs((height, width))

    def outputs(self, input_convention: InputConvention, number: int) -> list[Tensor]:
        """Return the network's outputs for the test pair with index ``number``."""
        if (input_convention, number) not in self._outputs:
            pair = self.pairs(input_convention.packing)[number]
            self._outputs[input_convention, number] = self.file.run(
                input_convention.tensors(self.file.inputs, pair.left, pair.right)
            )
        return self._outputs[input_convention, number]

    def error(self, input_convention: InputConvention, output_convention: OutputConvention, number: int) -> float:
        """Return the error on the test pair with index ``number``."""
        pair = self.pairs(input_convention.packing)[number]
        return pair.error(output_convention.disparity(self.outputs(input_convention, number), pair.truth.shape[2:]))

    def mean_error(self, input_convention: InputConvention, output_convention: OutputConvention) -> float:
        """Return the mean error on both test pairs."""
        return (
            self.error(input_convention, output_convention, 0) + self.error(input_convention, output_convention, 1)
        ) / 2

    def geometry(self) -> tuple[InputConvention, OutputConvention]:
        """Find input and output conventions that reproduce the known disparities of the real image pair."""
        options = self.options
        orders = _allowed(options.right_first, [False, True])
        ways = product(self.values, orders, _allowed(options.packing, packings(self.file)))
        tried = []
        for values, right_first, packing in ways:
            input_convention = InputConvention(packing, values, right_first, bgr=bool(options.bgr))
            error, output_convention = self.best_reading(input_convention)
            tried.append((error, input_convention, output_convention))
            if error < CLEAR_ERROR:
                break
        tried.sort(key=lambda attempt: attempt[0])
        least, best, best_reading = tried[0]
        for error, input_convention, output_convention in tried:
            # An optical flow network fits either view order, but right-first yields the right view's map.
            if best.right_first and not input_convention.right_first and error <= RIVAL * least:
                text = "right_first=true fits about as well as false, which is used; set the option right_first"
                report_failed_checks(FailedCheck(f"{self.file.path}: {text}"))
                return input_convention, output_convention
        return best, best_reading

    def best_reading(
        self, input_convention: InputConvention, only: OutputConvention | None = None
    ) -> tuple[float, OutputConvention]:
        """Return the lowest error on the real pair and its output convention. With ``only``, fit just the factor."""
        pair = self.pairs(input_convention.packing)[0]
        outputs = self.outputs(input_convention, 0)
        size = pair.truth.shape[2:]
        attempts = []
        for output_convention in [replace(only, factor=1.0)] if only else self._readings(outputs, size):
            values = output_convention.disparity(outputs, size)
            factor = self.options.factor or _factor(
                values, pair.truth, self._exact_factors(input_convention, output_convention)
            )
            attempts.append((pair.error(factor * values), replace(output_convention, factor=factor)))
        if not attempts:
            shapes = ", ".join(str(tuple(output.shape)) for output in outputs)
            raise SupError(
                f"{self.file.path}: does not perform stereo matching: none of its outputs ({shapes[:200]}) is a map of "
                "its views; check the file, and its options output and channel"
            )
        return min(attempts, key=lambda attempt: attempt[0])

    def _exact_factors(self, input_convention: InputConvention, output_convention: OutputConvention) -> list[float]:
        """Return the usual scale factors: for pixels of the input or the map, width fractions, and fixed point."""
        if output_convention.is_depth:  # for depth, the factor is focal length × baseline, which can be any number
            return []
        width = self.pairs(input_convention.packing)[0].truth.shape[3]
        output = self.outputs(input_convention, 0)[output_convention.output]
        map_width = maps_in(output)[output_convention.channel].shape[0 if output_convention.transposed else 1]
        shares = [width] if self.may_be_share else []
        return [1, width / map_width, *shares, *(2.0**power for power in range(-8, 5))]

    def with_exact_factor(
        self, input_convention: InputConvention, output_convention: OutputConvention
    ) -> OutputConvention:
        """Round the fitted scale factor to a nearby usual factor, so that the fit does not hide a network's bias."""
        exact = _near(output_convention.factor, self._exact_factors(input_convention, output_convention), MOST_BIAS)
        if exact is not None:
            return replace(output_convention, factor=exact)
        text = (
            f"its factor, {output_convention.factor:g}, is fitted to a real image, which may hide a bias of the network"
        )
        report_failed_checks(FailedCheck(f"{self.file.path}: {text}; set the option factor"))
        return output_convention

    def last_of_equal_outputs(
        self, input_convention: InputConvention, output_convention: OutputConvention
    ) -> OutputConvention:
        """Among outputs of similar accuracy, select the output that is computed last, which is the final prediction."""
        if self.options.output is not None:
            return output_convention
        outputs = self.outputs(input_convention, 0)
        most_error = SAME_OUTPUT * self.error(input_convention, output_convention, 0)
        equal = [output_convention]
        for number, output in enumerate(outputs):
            other = replace(output_convention, output=number)
            if (
                output.shape == outputs[output_convention.output].shape
                and self.error(input_convention, other, 0) <= most_error
            ):
                equal.append(other)
        if len(set(equal)) == 1:
            return output_convention
        return max(equal, key=lambda each: (self.file.output_work[each.output], each.output))

    def difference(self, first: InputConvention, second: InputConvention, output_convention: OutputConvention) -> float:
        """Return the mean difference in pixels between the disparities of the real pair under two input conventions."""
        size = self.pairs(first.packing)[0].truth.shape[2:]
        of_first, of_second = (output_convention.disparity(self.outputs(each, 0), size) for each in (first, second))
        return float((of_first - of_second).abs().nanmean())

    def check_range(
        self, best: InputConvention, close: Sequence[InputConvention], output_convention: OutputConvention
    ) -> None:
        """Raise an error if another input range among ``close`` yields other disparities than the best guess."""
        rivals = [each.values for each in close if self.difference(best, each, output_convention) > SAME_PREDICTION]
        if rivals:
            raise SupError(
                f"{self.file.path}: its input range cannot be detected: {best.values} is the best guess, but images do "
                f"not rule out {' or '.join(rivals)}; look up the range in the network's preprocessing code, and "
                f"{setting_advice('values', best.values)}"
            )

    def check_colors(self, best: InputConvention, output_convention: OutputConvention) -> None:
        """Report a failed check if the BGR color order was guessed and RGB yields noticeably different disparities."""
        difference = self.difference(best, replace(best, bgr=False), output_convention)
        if difference > MOST_DIFFERENCE_OF_TIES:
            text = (
                f"{self.file.path}: bgr=true fits better than false, which may be chance, and moves disparities by "
                f"{difference:.1f} px; look up the color order in the network's preprocessing code, and "
                f"{setting_advice('bgr', True)} or false"
            )
            report_failed_checks(FailedCheck(text, is_strong=True))

    def check_error(self, input_convention: InputConvention, output_convention: OutputConvention) -> None:
        """Report a failed check if even the best convention has a large error on the real image pair."""
        error = self.error(input_convention, output_convention, 0)
        if error <= MOST_ERROR or self.options.are_complete:
            return
        is_unrelated = error > UNRELATED_ERROR
        finding = (
            "does not perform stereo matching under any known convention"
            if is_unrelated
            else "may have other conventions"
        )
        text = (
            f"{self.file.path}: {finding}: at best, disparities of a real image are {error:.2f} px off, where up to "
            f"{MOST_ERROR:g} is usual; {self.file._remedy}"
        )
        report_failed_checks(FailedCheck(text, is_strong=is_unrelated))

    def _readings(self, outputs: Sequence[Tensor], size: Sequence[int]) -> Iterator[OutputConvention]:
        """Yield an output convention for each map with the views' aspect ratio: transposed or not, depth or not."""
        options = self.options
        for number in _allowed(options.output, range(len(outputs))):
            maps = maps_in(outputs[number]) if number < len(outputs) else []
            for channel, transposed, is_depth in product(
                _allowed(options.channel, range(len(maps))),
                _allowed(options.transposed, [False, True]),
                _allowed(options.is_depth, [False, True]),
            ):
                if channel >= len(maps):
                    continue
                height, width = maps[channel].shape[::-1] if transposed else maps[channel].shape
                if abs(width / height * size[0] / size[1] - 1) < 0.1:
                    yield OutputConvention(
                        number, channel, transposed, is_depth, 1.0, options.no_match, options.reference_width
                    )

    def check_stereo(self, input_convention: InputConvention, output_convention: OutputConvention) -> None:
        """Report a failed check if shifting the right view does not increase the disparity, as in monocular depth."""
        pair = self.pairs(input_convention.packing)[0]
        size = pair.truth.shape[2:]
        moved_right = F.pad(pair.right[..., SHIFT:], (0, SHIFT, 0, 0), "replicate")
        moved = output_convention.disparity(
            self.file.run(input_convention.tensors(self.file.inputs, pair.left, moved_right)), size
        )
        growth = float((moved - output_convention.disparity(self.outputs(input_convention, 0), size)).nanmedian())
        if not growth > SHIFT / 4 and not self.options.are_complete:
            text = (
                f"{self.file.path}: does not perform stereo matching: if the right view moves by {SHIFT} px, its "
                f"disparities change by {growth:.1f} px; {self.file._remedy}"
            )
            report_failed_checks(FailedCheck(text, is_strong=True))


def _allowed(option: Any, values: Sequence[Any]) -> Sequence[Any]:
    """Return a list with the value of an option if it is set, or else all candidate values."""
    return values if option is None else [option]


def _factor(values: Tensor, truth: Tensor, usual: Sequence[float]) -> float:
    """Fit the factor that converts a map to disparity in pixels, and round it to a usual factor if one is close.

    Args:
        values: the map, or the inverse of a depth, 1×1×H×W.
        truth: the ground-truth disparity in pixels, in the same shape.
        usual: the absolute values of the usual factors.
    """
    fitted = float((truth / values).nan_to_num(torch.nan, torch.nan, torch.nan).nanmedian())
    if not np.isfinite(fitted) or fitted == 0:
        return 1.0
    return _near(fitted, usual, 1.1) or float(f"{fitted:.4g}")


def _near(factor: float, sizes: Sequence[float], ratio: float) -> float | None:
    """Return the first of ``sizes`` within ``ratio`` of ``abs(factor)``, with the sign of ``factor``; else None."""
    for size in sizes:
        if 1 / ratio < abs(factor) / size < ratio:
            return float(np.copysign(size, factor))
    return None


@cache
@torch.inference_mode(False)  # the cached tensors are later used with autograd
def known_pairs(size: tuple[int, int]) -> tuple[KnownPair, KnownPair]:
    """Return two test pairs with known disparity at this (H, W): Middlebury's motorcycle and a rendered street.

    Without scikit-image, two bundled street scenes are used instead.
    """
    if find_spec("skimage") is None:
        return _bundled_street(0, size), _bundled_street(1, size)
    views = []
    for view in ("left", "right"):
        photograph = _as_view(read_image(photograph_file(f"motorcycle_{view}.png")))
        views.append(F.interpolate(photograph, size, mode="bilinear", antialias=True))
    with np.load(photograph_file("motorcycle_disp.npz")) as stored:
        truth = torch.from_numpy(stored["arr_0"].astype(np.float32))[None, None]
    truth = F.interpolate(truth, size, mode="nearest-exact") * size[1] / truth.shape[3]
    motorcycle = KnownPair(views[0], views[1], torch.where(truth.isfinite(), truth, torch.nan))

    scene = render_scene("driving", image_size=size, seed=71, index=0, max_disparity=min(size[1] / 12, 48))
    visible_truth = torch.from_numpy(np.where(scene.visible, scene.disparity, np.nan).astype(np.float32))
    return motorcycle, KnownPair(_as_view(scene.left), _as_view(scene.right), visible_truth[None, None])


def _bundled_street(number: int, size: tuple[int, int]) -> KnownPair:
    files = [shipped_file(f"resources/streets/{part}/street_{number}.png") for part in ("left", "right", "disparity")]
    pair = load_pair(StereoSample(*map(str, files)), size)
    return KnownPair(*pair.views(), torch.where(pair.disparity > 0, pair.disparity, torch.nan)[None])


def _as_view(image: np.ndarray) -> Tensor:
    """Convert an H×W×3 uint8 image to a 1×3×H×W tensor in [0, 1]."""
    return torch.from_numpy(image.copy()).permute(2, 0, 1)[None] / 255
