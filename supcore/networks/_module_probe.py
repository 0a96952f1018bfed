"""PyTorch code before the probe of ONNX files: what a plain module needs, and whether a subclass has it right."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import is_dataclass, replace
from functools import cached_property
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.device import forked_random_state
from supcore.doubts import Doubt, report
from supcore.errors import SupError, lack_of_memory, sanitized
from supcore.networks._surroundings import place_of
from supcore.networks.base import StereoNetwork, stated
from supcore.networks.exported._inputs import FREE_SIZE, Input
from supcore.networks.exported.conventions import RANGES, Feeding, Reading
from supcore.networks.exported.probing import RIVAL, SAME_OUTPUT, UNRELATED_ERROR, KnownPair, known_pairs
from supcore.networks.modes import evaluation_mode
from supcore.networks.output_checks import network_name

INPUTS = [Input(view, "float32", 1, 3, (None, None), channels_last=False, has_open_batch=True) for view in "lr"]
# Sizes to try, each with the multiples of the sides that it stands for. Some networks work at a third of the size.
UNITS = {FREE_SIZE: (64, 32, 16, 8, 4, 2, 1), (288, 480): (96, 48, 24, 12, 6, 3)}


class CallError(SupError):
    """A module fails on some images."""


class ProbedCode:
    """A function of two images on a device, with the members of a file that the probe uses."""

    inputs = INPUTS
    _remedy = "only trained weights can be probed, so check these, or give the options values, output and factor"

    def __init__(self, name: str, function: Callable[..., Any], device: torch.device) -> None:
        self.path = name
        self._function = function
        self._device = device

    @torch.no_grad()
    def run(self, tensors: Sequence[Tensor]) -> list[Tensor]:
        """All tensors that it returns, on the CPU."""
        return [output.float().cpu() for output in self._call(tensors)]

    def _call(self, tensors: Sequence[Tensor]) -> list[Tensor]:
        try:
            with forked_random_state(self._device):
                torch.manual_seed(0)
                return list(tensors_in(self._function(*(view.to(self._device).clone() for view in tensors))))
        except Exception as error:  # of any class, in a user's code
            if type(error) is SupError or lack_of_memory(error):
                raise
            raise CallError(
                f"{self.path}: {place_of(error)} fails on two images of {tuple(tensors[0].shape)} "
                f"({sanitized(error, 200)}); build a module that takes the left and the right view"
            ) from error

    @cached_property
    def size(self) -> tuple[int, int]:
        """The first (H, W) of :data:`UNITS` that it takes."""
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
        """For each output, the number of operations that it depends on; 0 without gradients."""
        pair, _ = known_pairs(self.size)
        nothing_saved = torch.autograd.graph.saved_tensors_hooks(lambda _: None, lambda _: torch.empty(0))
        with torch.inference_mode(False), torch.enable_grad(), nothing_saved, suppress(CallError):
            return list(map(_operations, self._call([pair.left.clone().requires_grad_(), pair.right])))
        return [0] * len(self.run([pair.left, pair.right]))

    def padding_unit(self, feeding: Feeding, reading: Reading) -> int:
        """The smallest multiple of the sides at which it runs, keeps its proportions, and is about as accurate."""
        pair, _ = known_pairs(self.size)
        error, share = self._padded_by(0, pair, feeding, reading)
        unit, *smaller = UNITS[self.size]
        for pixels in smaller:
            try:
                padded_error, padded_share = self._padded_by(pixels, pair, feeding, reading)
            except CallError:
                break
            if padded_share != share or padded_error > SAME_OUTPUT * error:
                break
            unit = pixels
        return unit

    def _padded_by(self, pixels: int, pair: KnownPair, feeding: Feeding, reading: Reading) -> tuple[float, float]:
        """The error on a pair with so many more rows and columns, and the values of the output for each pixel."""
        left, right = (F.pad(view, (0, pixels, 0, pixels), "replicate") for view in (pair.left, pair.right))
        outputs = self.run(feeding.tensors(INPUTS, left, right))
        disparity = reading.disparity(outputs, left.shape[2:])[..., : self.size[0], : self.size[1]]
        return pair.error(disparity), outputs[reading.output].numel() / left[0, 0].numel()


def tensors_in(result: Any) -> Iterator[Tensor]:
    """The tensors in what a module returns, in their order."""
    if isinstance(result, Tensor):
        yield result
    elif isinstance(result, Mapping) or is_dataclass(result):
        yield from tensors_in(list((result if isinstance(result, Mapping) else vars(result)).values()))
    elif isinstance(result, list | tuple):
        for part in result:
            yield from tensors_in(part)


def _operations(output: Tensor) -> int:
    nodes = set()
    pending: list[Any] = [output.grad_fn]
    while pending:
        node = pending.pop()
        if node is not None and node not in nodes:
            nodes.add(node)
            pending += [earlier for earlier, _ in node.next_functions]
    return len(nodes)


def check_declarations(network: StereoNetwork) -> None:
    """Warn if a user's subclass is clearly better on a photograph with another range of values, or by another map."""
    if network.target_only:
        return

    def estimate(left: Tensor, right: Tensor) -> list[Tensor]:
        return network._estimate_normalized(left, right, extra_block=True, finest_only=False)

    code = ProbedCode(network_name(network), estimate, network.device)
    pair, _ = known_pairs(tuple(stated(network, "fixed_image_size") or FREE_SIZE))
    feeding = Feeding("inputs", "0..1")
    declared = [(view - network._mean.cpu()) / network._std.cpu() for view in (pair.left, pair.right)]
    # The user's own pairs will show what fails here. A network of the library within it refuses other ranges.
    with evaluation_mode(network), suppress(SupError):
        errors = [pair.error(maps) for maps in code.run(declared) if maps.shape == pair.truth.shape]
        if min(errors) < min(UNRELATED_ERROR, errors[0] / SAME_OUTPUT):
            text = f"its first map is {errors[0]:.2f} px off on a photograph, and a later one {min(errors):.2f} px"
            report(Doubt(f"{code.path}: {text}; let estimate return the finest map first"))

        by_range = {}
        for values in RANGES:
            views = replace(feeding, values=values).tensors(INPUTS, pair.left, pair.right)
            by_range[values] = errors[0] if torch.equal(views[0], declared[0]) else pair.error(code.run(views)[0])
        best = min(by_range, key=by_range.__getitem__)
        if by_range[best] < min(UNRELATED_ERROR, errors[0] / RIVAL):
            text = f"is {errors[0]:.2f} px off on a photograph, and {by_range[best]:.2f} px with the range {best}"
            report(Doubt(f"{code.path}: {text}; check its image_mean and image_std"))
