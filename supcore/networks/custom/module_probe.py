"""Adapt PyTorch code to auto-detection: find the input sizes of a plain module, and check a subclass's conventions."""

import logging
import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import is_dataclass, replace
from functools import cached_property
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.errors import SupError, lack_of_memory, sanitized
from supcore.networks.autodetect.conventions import RANGES, InputConvention, OutputConvention
from supcore.networks.autodetect.inputs import FREE_SIZE, Input
from supcore.networks.autodetect.probing import MOST_ERROR, RIVAL, SAME_OUTPUT, UNRELATED_ERROR, KnownPair, known_pairs
from supcore.networks.backward import operations
from supcore.networks.base import StereoNetwork
from supcore.networks.custom.environment import place_of
from supcore.networks.eval_mode import evaluation_mode
from supcore.networks.output_checks import network_name
from supcore.networks.third_party import ThirdPartyState
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

logger = logging.getLogger(__name__)

INPUTS = [Input(view, "float32", 1, 3, (None, None), channels_last=False, has_open_batch=True) for view in "lr"]
# Image sizes to try, each with the padding units that it covers. Some networks work at a third of the resolution, and
# transformers use patches of 14 px.
UNITS = {
    FREE_SIZE: (128, 64, 32, 16, 8, 4, 2, 1),
    (288, 480): (96, 48, 24, 12, 6, 3),
    (224, 448): (224, 112, 56, 28, 14, 7),
    (256, 512): (256,),
}
SMALLEST_JUDGED_SIDE = 128  # px; a smaller crop of the test image cannot reveal a wrong scale
MOST_SCALE = 1.25  # largest tolerated scale error of the disparities at a new image size
# A smaller padding unit is rejected if it changes the predictions by this multiple of the change under any larger unit.
_MOST_CHANGE_BY_PADDING = 1.5
_NEGLIGIBLE_CHANGE = 0.01  # the mean change in px that is always tolerated
_WRONG_RANGE = 1.5  # a declared input range is wrong if its error is this multiple of the error with another range
Size = tuple[int, int]


class CallError(SupError):
    """A user's module raised an exception or predicted NaN for the given images."""


class ProbedCode:
    """Adapts a function of two images to the interface that auto-detection uses for ONNX files.

    Args:
        name: the network's name in messages.
        function: accepts two batches of images, already in the format that the network expects.
        device: the device that the images are moved to.
        unit: the number that the height and width must be multiples of, if known.
    """

    inputs = INPUTS
    _remedy = (
        "auto-detection requires trained weights, so check the weights, or set the options values, output and factor"
    )

    def __init__(self, name: str, function: Callable[..., Any], device: torch.device, unit: int | None = None) -> None:
        self._unit = unit
        self.path = name
        self._function = function
        self._device = device

    @torch.no_grad()
    def run(self, tensors: Sequence[Tensor]) -> list[Tensor]:
        """Call the function, and return all its output tensors as float32 on the CPU."""
        return [output.float().cpu() for output in self._call(tensors)]

    def _call(self, tensors: Sequence[Tensor]) -> list[Tensor]:
        try:
            with ThirdPartyState._trial(self._device, seed=0):
                return list(tensors_in(self._function(*(view.to(self._device).clone() for view in tensors))))
        except Exception as error:  # a user's code may raise any exception
            if type(error) is SupError or lack_of_memory(error):
                raise
            raise CallError(
                f"{self.path}: {place_of(error)} fails on two images of {tuple(tensors[0].shape)} "
                f"({sanitized(error, 200)}); {_advice(error)}"
            ) from error

    @cached_property
    def size(self) -> tuple[int, int]:
        """The first (H, W) in :data:`UNITS` that works, or the default size rounded up to the known padding unit."""
        if self._unit is not None:
            return FREE_SIZE[0] + -FREE_SIZE[0] % self._unit, FREE_SIZE[1] + -FREE_SIZE[1] % self._unit
        errors = []
        for size in UNITS:
            pair, _ = known_pairs(size)
            try:
                self.run([pair.left, pair.right])
            except CallError as error:
                errors.append(error)
            else:
                return size
        raise errors[0]

    @cached_property
    def output_work(self) -> list[int]:
        """For each output, the number of autograd operations that it depends on; 0 if it has no gradient."""
        pair, _ = known_pairs(self.size)
        nothing_saved = torch.autograd.graph.saved_tensors_hooks(lambda _: None, lambda _: torch.empty(0))
        with torch.inference_mode(False), torch.enable_grad(), nothing_saved, suppress(CallError):
            return [len(operations(each)) for each in self._call([pair.left.clone().requires_grad_(), pair.right])]
        return [0] * len(self.run([pair.left, pair.right]))

    def padding_unit(self, feeding: InputConvention, reading: OutputConvention) -> int:
        """Find the smallest padding unit with which the module runs and keeps its output scale and its predictions.

        A narrower border changes the predictions less than a wider one, as long as the module supports its size. A
        module that accepts any size, but misaligns or stretches its feature maps, reveals this by a larger change.
        """
        pair, _ = known_pairs(self.size)
        unpadded, share = self._padded_by(0, pair, feeding, reading)
        unit = UNITS[self.size][0]
        least_change = math.inf
        for pixels in UNITS[self.size]:
            try:
                padded, padded_share = self._padded_by(pixels, pair, feeding, reading)
            except CallError:
                break
            change = float((padded - unpadded).abs().nan_to_num(0, 0, 0).mean())
            is_less_accurate = pair.error(padded) > SAME_OUTPUT * pair.error(unpadded)
            is_misaligned = change > _MOST_CHANGE_BY_PADDING * least_change + _NEGLIGIBLE_CHANGE
            # The largest unit is the fallback, and only provides the first change to compare with.
            if pixels < unit and (padded_share != share or is_less_accurate or is_misaligned):
                break
            unit = pixels
            least_change = min(least_change, change)
        return unit

    def size_for(self, size: Size, feeding: InputConvention, reading: OutputConvention) -> Size:
        """Test the module at this (H, W). Return the size, or a larger size to pad to if the images are too small.

        Raises:
            CallError: the module fails at both sizes.
        """
        larger = (max(size[0], self.size[0]), max(size[1], self.size[1]))
        try:
            is_finite = self._check_scale(size, feeding, reading)
            # On tiny maps, dividing coordinates by (side - 1) yields NaN instead of raising an error.
            if not is_finite and larger != size and self._check_scale(larger, feeding, reading):
                raise CallError(f"{self.path}: predicts NaN on images of {size[0]}x{size[1]}")
        except CallError as error:
            if larger == size:
                raise
            try:
                self._check_scale(larger, feeding, reading)
            except CallError:
                raise error from None
            logger.warning("%s: fails on images of %dx%d, so they are padded to %dx%d", self.path, *size, *larger)
            return larger
        return size

    def _check_scale(self, size: Size, input_convention: InputConvention, output_convention: OutputConvention) -> bool:
        """Report if the disparities for the test image, cropped or padded to ``size``, are correct only up to a scale.

        Returns:
            Whether all disparities are finite.
        """
        pair = _fitted(known_pairs(FREE_SIZE)[0], size)
        outputs = self.run(input_convention.tensors(INPUTS, pair.left, pair.right))
        try:
            disparity = output_convention.disparity(outputs, size)
        except IndexError:
            raise SupError(
                f"{self.path}: output {output_convention.output} is not a map; check the options output and channel"
            ) from None
        scale = float((pair.truth / disparity).nanmedian())
        is_judged = min(size) >= SMALLEST_JUDGED_SIDE and scale > 0 and pair.error(scale * disparity) < MOST_ERROR
        if is_judged and max(scale, 1 / scale) > MOST_SCALE:
            text = f"on images of {size[0]}x{size[1]}, its disparities are {1 / scale:.2f} times the true ones"
            text = f"{self.path}: {text}; check the options factor and reference_width"
            report_failed_checks(FailedCheck(text, is_strong=True, topic=self.path))
        return bool(disparity.isfinite().all())

    def takes_batches(self, size: Size, feeding: InputConvention, reading: OutputConvention) -> bool:
        """Return whether the code runs on a batch of two pairs of this (H, W), and returns an output for each."""
        pair = _fitted(known_pairs(FREE_SIZE)[0], size)
        views = feeding.tensors(INPUTS, pair.left, pair.right)
        alone = self.run(views)[reading.output]
        try:
            together = self.run([torch.cat((view, view)) for view in views])[reading.output]
        except CallError, IndexError:
            return False
        parts = [part.squeeze().shape for part in together.chunk(2)]
        return parts == [alone.squeeze().shape] * 2

    def _padded_by(
        self, pixels: int, pair: KnownPair, input_convention: InputConvention, output_convention: OutputConvention
    ) -> tuple[Tensor, float]:
        """Pad a pair by ``pixels`` rows and columns; return the cropped disparities and the output values per pixel."""
        left, right = (F.pad(view, (0, pixels, 0, pixels), "replicate") for view in (pair.left, pair.right))
        outputs = self.run(input_convention.tensors(INPUTS, left, right))
        disparity = output_convention.disparity(outputs, left.shape[2:])[..., : self.size[0], : self.size[1]]
        return disparity, outputs[output_convention.output].numel() / left[0, 0].numel()


def _advice(error: Exception) -> str:
    """Return advice for an exception that a module raised when it was called with two images."""
    if "to have 1 channels" in str(error):
        return "it expects gray images, so wrap it in a module that converts the two views"
    if isinstance(error, TypeError | AttributeError | IndexError):
        return "build a module that accepts the left and the right view, and pass additional arguments as options"
    return "if its sides must be multiples of a number, set the option padding_unit to that number"


def tensors_in(result: Any) -> Iterator[Tensor]:
    """Yield the tensors in a module's return value in order, including those in containers and dataclasses."""
    if isinstance(result, Tensor):
        yield result
    elif isinstance(result, Mapping) or is_dataclass(result):
        yield from tensors_in(list((result if isinstance(result, Mapping) else vars(result)).values()))
    elif isinstance(result, list | tuple):
        for part in result:
            yield from tensors_in(part)


def _fitted(pair: KnownPair, size: Size) -> KnownPair:
    """Center-crop or pad a pair to (H, W), which leaves its disparities unchanged."""
    borders = []
    for side, length in zip(pair.truth.shape[:1:-1], size[::-1], strict=True):
        before = min(0, (length - side) // 2)
        borders += [before, length - side - before]
    left, right = (F.pad(view, borders, "replicate") for view in (pair.left, pair.right))
    return KnownPair(left, right, F.pad(pair.truth, borders, value=torch.nan))


def check_declarations(network: StereoNetwork) -> None:
    """Report if a user's subclass is clearly more accurate on a real image with another input range or output map."""
    if network.target_only:
        return

    def estimate(left: Tensor, right: Tensor) -> list[Tensor]:
        return network._estimate_normalized(left, right, extra_block=True, finest_only=False)

    code = ProbedCode(network_name(network), estimate, network.device)
    pair, _ = known_pairs(tuple(network.fixed_image_size or FREE_SIZE))
    input_convention = InputConvention("inputs", "0..1")
    declared = [(view - network._mean.cpu()) / network._std.cpu() for view in (pair.left, pair.right)]
    failed_checks = []
    # Ignore errors: real failures recur on the user's own pairs, and a nested supcore network rejects other ranges.
    with evaluation_mode(network), suppress(SupError):
        errors = [pair.error(maps) for maps in code.run(declared) if maps.shape == pair.truth.shape]
        if min(errors) < min(UNRELATED_ERROR, errors[0] / SAME_OUTPUT):
            text = f"its first map is {errors[0]:.2f} px off on a real image, and a later one {min(errors):.2f} px"
            failed_checks.append(FailedCheck(f"{code.path}: {text}; return the finest map first from estimate"))

        by_range = {}
        for values in RANGES:
            views = replace(input_convention, values=values).tensors(INPUTS, pair.left, pair.right)
            by_range[values] = errors[0] if torch.equal(views[0], declared[0]) else pair.error(code.run(views)[0])
        best = min(by_range, key=by_range.__getitem__)
        if by_range[best] < min(UNRELATED_ERROR, errors[0] / RIVAL):
            text = f"is {errors[0]:.2f} px off on a real image, and {by_range[best]:.2f} px with the range {best}"
            is_wrong = errors[0] > _WRONG_RANGE * by_range[best]
            failed_checks.append(FailedCheck(f"{code.path}: {text}; check its image_mean and image_std", is_wrong))
    report_failed_checks(*failed_checks)
