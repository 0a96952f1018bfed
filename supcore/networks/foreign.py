"""All that the library does differently for a network from elsewhere: a user's code, or an ONNX file."""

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
from supcore.networks._gpu_limits import sampling_in_parts
from supcore.networks.backward import image_gradients
from supcore.running.device import forked_random_state

# How PyTorch's layers say that a feature map has too few cells.
_TOO_SMALL = re.compile("too small|smaller than|Kernel size can't|more than 1 spatial|greater than 0|Padding size")
# Not an attribute of a network, since a trial of one network also runs the networks within it.
_IS_TRIAL = ContextVar("whether a trial call is running", default=False)


@dataclass
class Foreign:
    """The collaborator ``_foreign`` of every network. For a network of the library, it does nothing.

    Attributes:
        surroundings: the ``Surroundings`` of a user's code.
        order: the ``AuthorsOrder`` in which a user's code gets its weights and its mode.
        kernels: what ``accelerate`` has set to run the method ``estimate``.
        search_options: the options of predictions that only rank perturbations.
        saved_part: the module whose names the network's files of weights have.
        open_ranges: if the range of values is a guess, all that it may be, each with the error in pixels on a pair of
            known disparity.
        was_repeated: whether a prediction was repeated, to find state between calls and randomness.
    """

    surroundings: Any = None
    order: Any = None
    kernels: Callable[..., list[Tensor]] | None = None
    search_options: Mapping[str, bool] = field(default_factory=dict)
    saved_part: str = ""
    open_ranges: Mapping[str, float] = field(default_factory=dict)
    was_repeated: bool = False

    @staticmethod
    @contextmanager
    def _trial(device: torch.device, seed: int | None = None) -> Iterator[None]:
        """The context for calls that only try a network out, which may happen within any prediction.

        Such calls do not consume the caller's random numbers. Hooks and counters must ignore them by :meth:`_is_trial`.

        Args:
            device: of the network.
            seed: of the random numbers within the block; None continues the caller's.
        """
        token = _IS_TRIAL.set(True)
        try:
            with forked_random_state(device, seed):
                yield
        finally:
            _IS_TRIAL.reset(token)

    @staticmethod
    def _is_trial() -> bool:
        """Whether the running call is a :meth:`_trial`, and therefore not part of any measurement."""
        return _IS_TRIAL.get()

    def complete_options(self, network: Any) -> None:
        """Find the conventions of a plain module, which need its weights. Other networks know theirs."""
        if hasattr(type(network), "_complete_options"):
            network._complete_options()

    @contextmanager
    def surrounded(self, network: Any) -> Iterator[None]:
        """The context for code that is not ours."""
        surroundings = nullcontext() if self.surroundings is None else self.surroundings(network.device)
        with surroundings, self._within_limits(network):
            yield

    def _within_limits(self, network: Any) -> AbstractContextManager[None]:
        """The context for a GPU's limits. It slows every call down, so our own networks keep to them without it."""
        is_ours = type(network).__module__.startswith("supcore.networks.architectures.")
        return nullcontext() if is_ours else sampling_in_parts(network.device)

    def call(self, network: Any, function: Callable[..., Any], *views: Tensor) -> Any:
        """Call a user's code with some images. It may name a GPU, and open files by paths within its repository."""
        if self.surroundings is None:
            with self._within_limits(network):
                return function(*views)
        self.surroundings.note_on_gpu(network, views)
        with self.surrounded(network):
            return self.surroundings.repository.at_home(partial(function, *views))

    def estimate(self, network: Any, left: Tensor, right: Tensor, **options: Any) -> Any:
        """``network.estimate`` for normalized and padded N×3×H×W images."""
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
        """The gradients of a scalar with respect to images; None for the images that it ignores."""
        if self.surroundings is None:
            return torch.autograd.grad(loss, images, allow_unused=True)
        # With gradient checkpointing, the backward pass runs the user's code again.
        with self.surrounded(network):
            if all(image.is_leaf for image in images):
                return image_gradients(loss, images, network)
            return torch.autograd.grad(loss, images, allow_unused=True)

    def move_constants(self, network: Any, move: Callable[[Tensor], Tensor]) -> None:
        """Let the tensors that a user's layers have not registered follow the network to another device."""
        if self.surroundings is None:
            return
        for layer in network.modules():
            tensors = {name: value for name, value in vars(layer).items() if type(value) is Tensor}
            vars(layer).update({name: value.to(move(value).device) for name, value in tensors.items()})
