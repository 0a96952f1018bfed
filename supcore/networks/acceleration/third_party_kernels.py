"""Run the frozen convolutions of a user's network with our kernels during attacks, without modifying its modules.

The kernels are used only in *search passes*: passes that compute image gradients, and predictions that only rank
perturbations. All other passes use plain PyTorch, so a kernel bug can weaken an attack but cannot corrupt a reported
metric. For each new input shape, the kernels are first compared with PyTorch, and disabled if they differ or are
slower.
"""

import copy
import logging
import os
import time
from collections.abc import Mapping
from contextlib import AbstractContextManager, nullcontext
from typing import Any, NamedTuple

import torch
from torch import Tensor

from supcore.errors import sanitized
from supcore.networks.acceleration.convolution_dispatch import Convolutions
from supcore.networks.base import StereoNetwork
from supcore.networks.fast.compiled_convolution import kernels_apply
from supcore.ops.convolution_kernels import VARIABLE

logger = logging.getLogger(__name__)

MOST_DIFFERENCE = 0.01  # largest allowed mean disparity difference, in pixels
# Largest allowed relative gradient error. It is generous because rounding flips some ReLUs on or off.
MOST_GRADIENT_DIFFERENCE = 0.1
# Reject the kernels only if they are clearly slower. Otherwise, machine load would affect the last bits of the results.
MOST_SLOWDOWN = 1.25
NOTICEABLE = 0.03  # additional slowdown that is tolerated, in seconds


class ForeignKernels:
    """Runs a network's ``estimate``, using the compiled kernels for attack passes once they have matched PyTorch."""

    def __init__(self, name: str) -> None:
        self.name = name
        self._mode = Convolutions()
        # Whether the kernels may be used, for each image shape, with and without gradients.
        self._is_usable: dict[tuple[Any, ...], bool] = {}

    def __reduce__(self) -> tuple[Any, ...]:
        return ForeignKernels, (self.name,)  # omit the packed weights from copies and pickles

    def __call__(self, network: StereoNetwork, left: Tensor, right: Tensor, **options: Any) -> list[Tensor]:
        """Call ``network.estimate``, with the kernels if image gradients are needed or ``is_search`` is passed."""
        needs_gradient = torch.is_grad_enabled() and (left.requires_grad or right.requires_grad)
        is_search = options.pop("is_search", False) or needs_gradient
        if not is_search or network.training or not kernels_apply(left):
            return network.estimate(left, right, **options)

        left, right = left.contiguous(), right.contiguous()
        key = (left.shape, needs_gradient)
        if key not in self._is_usable:
            self._is_usable[key] = self._passes(_Trial(network, left, right, options, needs_gradient))
        with self._mode if self._is_usable[key] else nullcontext():
            return network.estimate(left, right, **options)

    def _passes(self, trial: _Trial) -> bool:
        """Return whether the kernels pass the comparison with PyTorch. Only the first failure is logged."""
        try:
            plain = trial.run(nullcontext())
        except Exception:
            if trial.needs_gradient:  # the network may not be differentiable; the caller reports that
                return False
            raise
        try:
            problem = self._problem(trial, plain)
        except Exception as error:  # user code can raise any exception
            problem = f"it fails ({sanitized(error, 100)})"
        if problem and all(self._is_usable.values()):
            logger.warning("%s: runs without our faster kernels, because with them %s", self.name, problem)
        return not problem

    def _problem(self, trial: _Trial, plain: _Outcome) -> str | None:
        """Return why the kernels should not be used (different results, or slower), or None if they pass."""
        fast = trial.run(self._mode)
        difference = float((fast.maps - plain.maps).abs().mean())
        if not difference <= MOST_DIFFERENCE:
            return f"its disparities differ by {difference:.2g} px"
        if not (fast.gradient - plain.gradient).norm() <= MOST_GRADIENT_DIFFERENCE * plain.gradient.norm():
            return "its gradient differs"
        limit = MOST_SLOWDOWN * plain.seconds + NOTICEABLE
        if fast.seconds <= limit or os.environ.get(VARIABLE) == "cpp":
            return None
        seconds = trial.run(self._mode).seconds  # time again: the first run included packing the weights
        return f"it takes {seconds / plain.seconds:.1f} times as long" if seconds > limit else None


class _Outcome(NamedTuple):
    """The flattened disparity maps, the gradients of both images, and the CPU time of one trial run."""

    maps: Tensor
    gradient: Tensor
    seconds: float


class _Trial(NamedTuple):
    """A network call that can be repeated with the same random numbers, without changing the caller's RNG state."""

    network: StereoNetwork
    left: Tensor
    right: Tensor
    options: Mapping[str, Any]
    needs_gradient: bool

    def run(self, context: AbstractContextManager[Any]) -> _Outcome:
        views = [view.detach().clone().requires_grad_(self.needs_gradient) for view in (self.left, self.right)]
        started = time.process_time()
        with self.network._foreign._trial(self.left.device):
            with context:
                maps = self.network.estimate(*(view.clone() for view in views), **copy.deepcopy(self.options))
            values = torch.cat([disparity.flatten() for disparity in maps])
            gradient = torch.zeros(1)
            if self.needs_gradient:
                parts = self.network._foreign.gradients(self.network, values.mean(), views)
                gradient = torch.cat([torch.zeros_like(self.left) if part is None else part for part in parts])
        return _Outcome(values.detach(), gradient, time.process_time() - started)
