"""Our kernels for the frozen convolutions of any code, in searches alone, and without changing one of its modules.

A search is a pass with the gradient of the images, or a prediction that only ranks perturbations. Every other pass is
plain PyTorch, so a fault in the kernels can weaken an attack, but falsifies no reported error. For each new shape, a
search is first compared with the plain one, and stays plain if it differs or is slower.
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
from supcore.networks.acceleration.plain_layout import Convolutions
from supcore.networks.base import StereoNetwork
from supcore.networks.fast.compiled_convolution import kernels_apply
from supcore.ops.convolution_kernels import VARIABLE

logger = logging.getLogger(__name__)

MOST_DIFFERENCE = 0.01  # px on average
MOST_GRADIENT_DIFFERENCE = 0.1  # of its norm; rounding moves some values across the kinks of ReLUs
# Only a clear loss counts, or the load of the machine would decide about the last bits of results.
MOST_SLOWDOWN = 1.25
NOTICEABLE = 0.03  # s


class ForeignKernels:
    """Runs the method ``estimate`` of one network, in searches by the kernels if they have passed the comparison."""

    def __init__(self, name: str) -> None:
        self.name = name
        self._mode = Convolutions()
        self._is_usable: dict[tuple[Any, ...], bool] = {}  # by the shape of the images, and whether they get gradients

    def __reduce__(self) -> tuple[Any, ...]:
        return ForeignKernels, (self.name,)  # copies and files do without the packed weights

    def __call__(self, network: StereoNetwork, left: Tensor, right: Tensor, **options: Any) -> list[Tensor]:
        """``network.estimate(left, right, **options)``, up to rounding; the option ``is_search`` is for this class."""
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
