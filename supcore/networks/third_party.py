"""Special handling of third-party networks: a user's code or an ONNX file."""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from contextvars import ContextVar
from dataclasses import dataclass, field
from functools import partial
from typing import Any

import torch
from torch import Tensor

from supcore.errors import SupError, sanitized
from supcore.networks.backward import image_gradients
from supcore.networks.grid_sample_limit import sampling_in_parts
from supcore.utils.runtime.device import forked_random_state

# Matches the errors that PyTorch's layers raise when a feature map is too small.
_TOO_SMALL = re.compile("too small|smaller than|Kernel size can't|more than 1 spatial|greater than 0|Padding size")
# A context variable instead of a network attribute, because a trial call also runs any nested networks.
_IS_TRIAL = ContextVar("whether a trial call is running", default=False)


@dataclass
class ThirdPartyState:
    """State and hooks for third-party code, stored in every network's ``_foreign``. Inactive for built-in networks.

    Attributes:
        surroundings: the ``Surroundings`` context (repository and device handling) in which a user's code runs.
        order: the ``AuthorsOrder`` that controls when a user's module receives its weights and its train/eval mode.
        kernels: the function that ``accelerate`` has installed to run ``estimate``.
        search_options: prediction options that apply when predictions are only used to rank perturbations.
        saved_part: the submodule whose parameter names are used in the network's weights files.
        was_repeated: whether the network has been checked for randomness and for state that persists between calls.
    """

    surroundings: Any = None
    order: Any = None
    kernels: Callable[..., list[Tensor]] | None = None
    search_options: Mapping[str, bool] = field(default_factory=dict)
    saved_part: str = ""
    was_repeated: bool = False

    @staticmethod
    @contextmanager
    def _trial(device: torch.device, seed: int | None = None) -> Iterator[None]:
        """Return a context for trial calls, which only test a network and may occur during any prediction.

        Trial calls do not advance the caller's random state. Hooks and counters must use :meth:`_is_trial` to skip
        them.

        Args:
            device: the device of the network.
            seed: the random seed within the block; None continues from the caller's random state.
        """
        token = _IS_TRIAL.set(True)
        try:
            with forked_random_state(device, seed):
                yield
        finally:
            _IS_TRIAL.reset(token)

    @staticmethod
    def _is_trial() -> bool:
        """Return whether the current call runs within :meth:`_trial` and must be excluded from measurements."""
        return _IS_TRIAL.get()

    def complete_options(self, network: Any) -> None:
        """Auto-detect the conventions of a wrapped ``nn.Module``, which requires its weights. Skip other networks."""
        if hasattr(type(network), "_complete_options"):
            network._complete_options()

    @contextmanager
    def surrounded(self, network: Any) -> Iterator[None]:
        """Return the context in which third-party code runs."""
        surroundings = nullcontext() if self.surroundings is None else self.surroundings(network.device)
        with surroundings, self._within_limits(network):
            yield

    def _within_limits(self, network: Any) -> AbstractContextManager[None]:
        """Return a context that splits large ``grid_sample`` calls. It is slow, so built-in networks do not use it."""
        is_ours = type(network).__module__.startswith("supcore.networks.architectures.")
        return nullcontext() if is_ours else sampling_in_parts(network.device)

    def call(self, network: Any, function: Callable[..., Any], *views: Tensor) -> Any:
        """Call a user's code on images. The code may hard-code a GPU and use paths relative to its repository."""
        if self.surroundings is None:
            with self._within_limits(network):
                return function(*views)
        self.surroundings.note_on_gpu(network, views)
        with self.surrounded(network):
            return self.surroundings.repository.at_home(partial(function, *views))

    def estimate(self, network: Any, left: Tensor, right: Tensor, **options: Any) -> Any:
        """Call ``network.estimate`` on normalized and padded N×3×H×W images."""
        estimate = network.estimate if self.kernels is None else partial(self.kernels, network)
        try:
            return self.call(network, partial(estimate, **options), left, right)
        except (RuntimeError, ValueError) as error:
            if self.surroundings is None or isinstance(error, SupError) or not _TOO_SMALL.search(str(error)):
                raise
            raise SupError(
                f"network {network.architecture}: images of {left.shape[2]}x{left.shape[3]} seem too small for it "
                f"({sanitized(error, 200)}); resize them, or choose larger crops"
            ) from error

    def gradients(self, network: Any, loss: Tensor, images: Sequence[Tensor]) -> Sequence[Tensor | None]:
        """Compute the gradients of a scalar loss with respect to images; None for images that the loss does not use."""
        if self.surroundings is None:
            return torch.autograd.grad(loss, images, allow_unused=True)
        # With gradient checkpointing, the backward pass runs the user's code again.
        with self.surrounded(network):
            if all(image.is_leaf for image in images):
                return image_gradients(loss, images, network)
            return torch.autograd.grad(loss, images, allow_unused=True)

    def move_constants(self, network: Any, move: Callable[[Tensor], Tensor]) -> None:
        """Move tensors that a user's layers have not registered as parameters or buffers to the network's device."""
        if self.surroundings is None:
            return
        for layer in network.modules():
            tensors = {name: value for name, value in vars(layer).items() if type(value) is Tensor}
            vars(layer).update({name: value.to(move(value).device) for name, value in tensors.items()})
