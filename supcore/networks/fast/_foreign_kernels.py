"""Our kernels for the frozen convolutions of any code, without changing one of its modules.

Their outputs have the channels last, which code may not expect. So the first prediction and the first gradient are
compared with the plain ones, and the kernels are dropped if they differ or are slower.
"""

import copy
import logging
import os
import time
from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager, nullcontext
from typing import Any, NamedTuple

import torch
import torch.nn.functional as F
from torch import Tensor, nn
from torch.overrides import TorchFunctionMode

from supcore.device import forked_random_state
from supcore.errors import sanitized
from supcore.networks.fast.compiled_convolution import _output_size, _state, is_plain, kernels_apply
from supcore.ops.convolution_kernels import VARIABLE, convolution_backend
from supcore.ops.frozen_convolution import FrozenConvolution

logger = logging.getLogger(__name__)

MOST_DIFFERENCE = 0.01  # px on average
MOST_GRADIENT_DIFFERENCE = 0.1  # of its norm; rounding moves some values across the kinks of ReLUs
# Only a clear loss counts, or the load of the machine would decide about the last bits of results.
MOST_SLOWDOWN = 1.25
NOTICEABLE = 0.03  # s

Estimate = Callable[..., list[Tensor]]
_ORDINARY = ("input", "weight", "bias", "stride", "padding", "dilation", "groups")
_TRANSPOSED = ("input", "weight", "bias", "stride", "padding", "output_padding", "groups", "dilation")
_ARGUMENTS: dict[Any, tuple[str, ...]] = {
    F.conv2d: _ORDINARY,
    F.conv3d: _ORDINARY,
    F.conv_transpose2d: _TRANSPOSED,
    F.conv_transpose3d: _TRANSPOSED,
}


class ForeignKernels:
    """Runs the method ``estimate`` of one network, by the kernels if they have passed the comparison."""

    def __init__(self, name: str) -> None:
        self.name = name
        self._mode = _Convolutions()
        self._is_usable: dict[bool, bool] = {}  # by whether gradients are needed

    def __reduce__(self) -> tuple[Any, ...]:
        return ForeignKernels, (self.name,)  # copies and files do without the packed weights

    def __call__(self, estimate: Estimate, left: Tensor, right: Tensor, **options: Any) -> list[Tensor]:
        """``estimate(left, right, **options)``, up to rounding."""
        if not kernels_apply(left):
            return estimate(left, right, **options)
        needs_gradient = torch.is_grad_enabled() and (left.requires_grad or right.requires_grad)
        if needs_gradient not in self._is_usable:
            trial = _Trial(estimate, left, right, options, needs_gradient)
            self._is_usable[needs_gradient] = self._passes(trial)
        with self._mode if self._is_usable[needs_gradient] else nullcontext():
            return estimate(left, right, **options)

    def _passes(self, trial: "_Trial") -> bool:
        """Whether to use the kernels. The first reason against them is logged."""
        try:
            plain = trial.run(nullcontext())
        except Exception:
            if trial.needs_gradient:  # the network may have none, which its caller explains
                return False
            raise
        try:
            problem = self._problem(trial, plain)
        except Exception as error:  # of any class, since it is the user's code
            problem = f"it fails ({sanitized(error, 100)})"
        if problem and all(self._is_usable.values()):
            logger.warning("%s: runs without our faster kernels, because with them %s", self.name, problem)
        return not problem

    def _problem(self, trial: "_Trial", plain: "_Outcome") -> str | None:
        """What speaks against the kernels."""
        fast = trial.run(self._mode)
        difference = float((fast.maps - plain.maps).abs().mean())
        if not difference <= MOST_DIFFERENCE:
            return f"its disparities differ by {difference:.2g} px"
        if not (fast.gradient - plain.gradient).norm() <= MOST_GRADIENT_DIFFERENCE * plain.gradient.norm():
            return "its gradient differs"
        limit = MOST_SLOWDOWN * plain.seconds + NOTICEABLE
        if fast.seconds <= limit or os.environ.get(VARIABLE) == "cpp":
            return None
        seconds = trial.run(self._mode).seconds  # the first run has also packed the weights
        return f"it takes {seconds / plain.seconds:.1f} times as long" if seconds > limit else None


class _Outcome(NamedTuple):
    """All values of the maps and of both gradients, and the processor time."""

    maps: Tensor
    gradient: Tensor
    seconds: float


class _Trial(NamedTuple):
    """A call that can be repeated with the same random numbers, and leaves those of the caller alone."""

    estimate: Estimate
    left: Tensor
    right: Tensor
    options: Mapping[str, Any]
    needs_gradient: bool

    def run(self, context: AbstractContextManager[Any]) -> _Outcome:
        views = [view.detach().clone().requires_grad_(self.needs_gradient) for view in (self.left, self.right)]
        started = time.process_time()
        with forked_random_state(self.left.device), context:
            maps = self.estimate(*(view.clone() for view in views), **copy.deepcopy(self.options))
        values = torch.cat([disparity.flatten() for disparity in maps])
        gradient = torch.zeros(1)
        if self.needs_gradient:
            gradient = torch.cat(torch.autograd.grad(values.mean(), views, materialize_grads=True))
        return _Outcome(values.detach(), gradient, time.process_time() - started)


class _Convolutions(TorchFunctionMode):
    """Context in which PyTorch's functions for convolutions run the kernels, wherever these apply."""

    def __init__(self) -> None:
        super().__init__()
        self._frozen: dict[tuple[Any, ...], tuple[Any, FrozenConvolution]] = {}  # by weight and settings

    def __torch_function__(
        self, func: Callable[..., Any], types: Any, args: tuple[Any, ...] = (), kwargs: dict[str, Any] | None = None
    ) -> Any:
        kwargs = kwargs or {}
        names = _ARGUMENTS.get(func)
        if names is not None:
            output = self._convolve(names is _TRANSPOSED, **dict(zip(names, args, strict=False)), **kwargs)
            if output is not None:
                return output
        elif func is Tensor.view and not kwargs and not isinstance(args[-1], torch.dtype):
            func = Tensor.reshape  # which is a view, too, unless the channels are in its way
        return func(*args, **kwargs)

    def _convolve(
        self, is_transposed: bool, input: Tensor, weight: Tensor, bias: Tensor | None = None, **given: Any
    ) -> Tensor | None:
        """The output; None if the kernels do not apply."""
        # A weight that is computed in every pass would be packed in every pass.
        parameters = [weight] if bias is None else [weight, bias]
        if not all(isinstance(values, nn.Parameter) and is_plain(values) for values in parameters):
            return None
        if torch.is_grad_enabled() and any(values.requires_grad for values in parameters):
            return None
        if given.get("groups", 1) > 1 or isinstance(given.get("padding"), str) or not kernels_apply(input):
            return None
        kernel = weight.detach().transpose(0, 1) if is_transposed else weight.detach()
        if input.dim() != kernel.dim() or input.shape[1] != kernel.shape[1]:
            return None

        defaults = {"stride": 1, "padding": 0, "dilation": 1, "output_padding": 0}
        settings = [_per_axis(given.get(name, default), kernel.dim() - 2) for name, default in defaults.items()]
        stride, padding, dilation, extra = settings
        size = _output_size(input.shape[2:], kernel.shape[2:], stride, padding, dilation, extra, is_transposed)
        if min(size) < 1:
            return None

        key = (id(weight), is_transposed, *settings)
        instructions = convolution_backend()
        state = _state(instructions, weight, bias)
        if key not in self._frozen or self._frozen[key][0] != state:
            bias = None if bias is None else bias.detach()
            frozen = FrozenConvolution(kernel, bias, stride, padding, dilation, is_transposed, instructions)
            self._frozen[key] = (state, frozen)
        return self._frozen[key][1](input, size)


def _per_axis(value: Any, axes: int) -> tuple[int, ...]:
    """A setting of a convolution, which may be one number for all axes."""
    values = tuple(value) if isinstance(value, list | tuple) else (value,)
    return values * axes if len(values) == 1 else values
