"""The one path of all passes through a frozen network: predictions, errors and gradients.

Start reading at :class:`Passes`. ``batch_size`` chooses how many pairs a pass carries, ``precision`` selects its
precision and memory format, and ``replay`` runs repeated passes on a GPU as CUDA graphs.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from functools import partial
from typing import Any, ClassVar, Self, TypeGuard
from weakref import WeakValueDictionary

import torch
from torch import Tensor, nn

from supcore.data.dataset import StereoPair
from supcore.errors import NoGradientError, NotFiniteError
from supcore.metrics import d1_error
from supcore.networks.acceleration import kernels_for_attack
from supcore.networks.base import StereoNetwork, StereoOutput
from supcore.networks.eval_mode import evaluation_mode
from supcore.networks.fast.saved_tensors import MemorySavingBackward
from supcore.networks.guard.network import unguarded
from supcore.networks.output_checks import network_name, refuse_not_finite
from supcore.networks.passes.batch_size import Batches, suitable_size
from supcore.networks.passes.precision import Forward, pass_precision, using_precision
from supcore.networks.passes.replay import Replays, maps_of
from supcore.networks.spec.architecture import Architecture
from supcore.utils.runtime.device import upload
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

Metric = Callable[[Tensor, Tensor], Tensor]  # computes N values from N×1×H×W disparities and their reference

WITHOUT_GRADIENT = "attack a differentiable substitute, or use a stripe search, which needs no gradient"
NOT_FINITE = "predicts NaN or infinite values for perturbed pairs; these pixels count as wrong, and as 0 px in the EPE"
MOST_UNREAD = 256  # the number of requirements after which a round ends by itself
_MANY_PIXELS = 65_536  # per view and batch; for fewer, saving memory would make the backward pass up to 10 % slower


class Passes:
    """Computes the predictions, errors and gradients of a network, in evaluation mode and with frozen weights.

    All methods accept and return tensors on the network's device, and none waits for a GPU. Each method freezes the
    network by itself. A ``with`` block freezes it once for a *round* of many passes, in which the caller must not
    change it. The :meth:`require` conditions are read when the round ends.

    Every reported error is the :meth:`measure` of an ``exact`` prediction, usually from :meth:`reported`. Such a
    prediction depends neither on PyTorch's global precision settings nor on the other pairs of its batch: a network
    that is not built in receives one pair at a time. Searches may pass ``exact=False``, which allows batches and a
    lower precision, see :mod:`~supcore.networks.passes.precision`.

    Attributes:
        network: the network.
        on_pass: called after each forward pass with the number of its pairs, and whether it records gradients.

    Examples:
        >>> from supcore.networks import load_pretrained
        >>> left, right = torch.rand(2, 1, 3, 64, 128)
        >>> with Passes.of(load_pretrained("psmnet", "demo")) as passes:
        ...     errors = passes.measure(passes.reported(left, right).disparity, passes.predict(left, right))
        ...     loss, gradients = passes.gradients(lambda *views: passes.output(*views).disparity.mean(), left, right)
        >>> errors.tolist(), gradients[0].shape
        ([[0.0]], torch.Size([1, 3, 64, 128]))
    """

    _of_networks: ClassVar[WeakValueDictionary[int, Passes]] = WeakValueDictionary()

    def __init__(self, network: StereoNetwork) -> None:
        self.network = network
        self.on_pass: Callable[[int, bool], object] | None = None
        self._replays = Replays()
        self._batches: dict[tuple[Any, ...], Batches] = {}
        self._unread: list[tuple[Tensor, Callable[[], object]]] = []
        self._rounds: list[ExitStack] = []
        self._is_frozen = False
        self._has_gradient = False

    @classmethod
    def of(cls, network: StereoNetwork) -> Passes:
        """Return the instance that all users of a network share. Its GPU memory is freed with its last user."""
        passes = cls._of_networks.get(id(network))
        if passes is None:
            passes = cls._of_networks[id(network)] = cls(network)
        return passes

    def __reduce__(self) -> tuple[Any, ...]:
        return Passes.of, (self.network,)  # CUDA graphs can be neither copied nor pickled

    def __enter__(self) -> Self:
        stack = ExitStack()
        stack.enter_context(self._frozen())
        self._rounds.append(stack)
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self._rounds.pop().close()
        # A value that is not finite may have caused the exception, and is then the better explanation.
        if kind is None or not issubclass(kind, RuntimeError | KeyboardInterrupt | GeneratorExit):
            self.check()

    # ---- passes ------------------------------------------------------------------------------------------------------

    def predict(
        self, left: Tensor, right: Tensor, generator: torch.Generator | None = None, *, exact: bool = True
    ) -> Tensor:
        """Predict N×1×H×W disparities in pixels, in several parts if the memory does not suffice.

        Args:
            left: N×3×H×W in [0, 1].
            right: the right images, in the same shape and range.
            generator: a CPU generator for a stochastic network. Without one, the network uses its own seed.
            exact: see the class.
        """
        if generator is not None and self.network.takes_generator:  # smaller batches would draw other numbers
            return self._predict(left, right, self._random_options(left, generator), exact)

        def in_parts(size: int) -> Tensor:
            maps = []
            for views in zip(left.split(size), right.split(size), strict=True):
                maps.append(self._predict(*views, self._random_options(views[0], None), exact))
            return torch.cat(maps) if len(maps) > 1 else maps[0]

        return self._batches.setdefault(("given", left.device, *left.shape), Batches(len(left))).attempt(in_parts)

    def reported(self, left: Tensor, right: Tensor, *, is_clean: bool = False, all_maps: bool = False) -> StereoOutput:
        """Predict the maps from which errors are reported, and :meth:`require_finite` disparities.

        Args:
            left: N×3×H×W in [0, 1].
            right: the right images, in the same shape and range.
            is_clean: whether the pairs are unperturbed.
            all_maps: whether to return the network's whole output, such as a guard's, instead of only the disparity.
        """
        with torch.no_grad():
            output = self.output(left, right) if all_maps else StereoOutput(self.predict(left, right))
        self.require_finite(output.disparity, is_clean=is_clean)
        return output

    def errors(
        self,
        left: Tensor,
        right: Tensor,
        reference: Tensor,
        metrics: Sequence[Metric] = (d1_error,),
        *,
        seed: int,
        exact: bool = True,
    ) -> Tensor:
        """Return the N×M float64 errors by which a search compares pairs. Pixels that are not finite count as wrong.

        Args:
            left: N×3×H×W in [0, 1].
            right: the right images, in the same shape and range.
            reference: N×1×H×W disparities in pixels.
            metrics: the M metrics.
            seed: the seed of a stochastic network, which then treats all pairs alike.
            exact: see the class. On a CPU, False lets a third-party network use our kernels.
        """
        generator = torch.Generator().manual_seed(seed)
        with self._frozen():
            options = self._random_options(left[:1], generator)
            if "noise" in options:
                options["noise"] = [part.expand(len(left), -1, -1, -1) for part in options["noise"]]
            if not exact:
                options |= self.network._foreign.search_options
            disparity = self._predict(left, right, options, exact)
        return self.measure(disparity, reference, metrics)

    @staticmethod
    def measure(disparity: Tensor, reference: Tensor, metrics: Sequence[Metric] = (d1_error,)) -> Tensor:
        """Return the N×M float64 errors of N×1×H×W disparities against a reference, one column for each metric."""
        columns = [metric(disparity, reference) for metric in metrics]
        return torch.stack([column.to(disparity.device, torch.float64) for column in columns], dim=1)

    def output(
        self,
        left: Tensor,
        right: Tensor,
        generator: torch.Generator | None = None,
        *,
        finest_only: bool = False,
        exact: bool = True,
    ) -> StereoOutput:
        """Return all maps that a loss may need. Within :meth:`gradients`, they are differentiable.

        The arguments are those of :meth:`predict`. ``finest_only`` allows omitting the auxiliary maps.
        """
        # Third-party networks may recompute or compile parts of their backward pass.
        saves_memory = Architecture.of(self.network).is_built_in and left[:, 0].numel() >= _MANY_PIXELS
        options = self._random_options(left, generator)
        forward = Forward(self.network, "finest" if finest_only else "all", exact)
        return self._run(forward, left, right, options, MemorySavingBackward() if saves_memory else nullcontext())

    def gradients(
        self, loss_of: Callable[..., Tensor], *inputs: Tensor, exact: bool = True
    ) -> tuple[Tensor, list[Tensor]]:
        """Compute a loss, and the gradients of its sum with respect to the inputs, even within ``torch.no_grad()``.

        Args:
            loss_of: computes one or several losses from the inputs, usually by calling :meth:`output`.
            inputs: images or tiles. A leaf that requires gradients is used as it is, so the loss may also depend on
                tensors that were computed from it before. Inputs that the loss ignores get zeros.
            exact: the precision of the backward pass, see the class. Pass the same value to :meth:`output`.

        Raises:
            NoGradientError: a part of the network is not differentiable.
            NotFiniteError: the loss is finite but its gradient is not, see :meth:`require`. Attacks would treat the
                sign of NaN as 0, and leave the images unchanged.
        """
        network = self.network
        name = network_name(network)
        precision = using_precision(network.device, pass_precision(network, exact))
        try:
            with self._frozen(), torch.inference_mode(False), torch.enable_grad(), precision:
                leaves = [_as_leaf(tensor) for tensor in inputs]
                loss = loss_of(*leaves)
                found: Sequence[Tensor | None] = [None] * len(leaves)
                if loss.requires_grad:
                    found = network._foreign.gradients(network, loss.sum(), leaves)
        finally:
            self._replays.end_pass()
        if all(gradient is None for gradient in found):
            raise NoGradientError(f"{name}: its output has no gradient; {WITHOUT_GRADIENT}")

        loss = loss.detach()
        gradients = []
        for leaf, gradient in zip(leaves, found, strict=True):
            gradients.append(torch.zeros_like(leaf) if gradient is None else gradient)
        largest = torch.stack([gradient.abs().amax() for gradient in gradients]).to(loss.device)
        error = NotFiniteError(f"{name}: its gradient is infinite or NaN; {WITHOUT_GRADIENT}")
        self.require(largest.isfinite().all() | ~loss.sum().isfinite(), error)
        if not self._has_gradient:  # most such faults show at once
            self._has_gradient = True
            self.check()
        if loss.device.type != "cpu":  # until the round ends, a failed pass must not damage the perturbation
            gradients = [gradient.nan_to_num(0, 0, 0) for gradient in gradients]
        return loss, gradients

    def expect(self, gradients: int) -> None:
        """Announce the number of coming gradient passes, which decides whether compiling the network repays."""
        self._replays.expected = gradients

    def batches(self, pairs: Sequence[StereoPair]) -> Batches:
        """Return the batch size for pairs of equal size, which shrinks whenever the memory does not suffice."""
        key = (self.network.device, *pairs[0].left.shape)
        if key not in self._batches:
            with self._frozen():
                self._batches[key] = Batches(suitable_size(self.network, pairs))
        return self._batches[key]

    def evaluation_batches(self, pairs: Sequence[StereoPair]) -> Batches:
        """Return :meth:`batches`, but single pairs on a CPU, where a batch would change the last digits of errors."""
        return Batches() if self.network.device.type == "cpu" else self.batches(pairs)

    def gradient_batches(self, left: Tensor) -> Batches:
        """Return the batch size for attacks on each of N×3×H×W images: N, until the memory does not suffice."""
        # A stochastic network draws its random numbers for the whole batch.
        size = 1 if self.network.takes_generator else len(left)
        return self._batches.setdefault(("gradients", left.device, *left.shape), Batches(size))

    # ---- conditions on values ----------------------------------------------------------------------------------------

    def require(self, condition: Tensor, otherwise: Exception | Callable[[], object]) -> None:
        """Raise or call ``otherwise`` unless a boolean scalar is true: at once on a CPU, and else in :meth:`check`."""
        react = partial(_raise, otherwise) if isinstance(otherwise, Exception) else otherwise
        if condition.device.type == "cpu":
            if not condition:
                react()
            return
        self._unread.append((condition, react))
        if len(self._unread) >= MOST_UNREAD:
            self.check()

    def require_finite(self, disparity: Tensor, *, is_clean: bool) -> None:
        """Treat N×1×H×W disparities that are not finite as an error for clean pairs, and else as a failed check."""
        name = network_name(self.network)
        react = partial(report_failed_checks, FailedCheck(f"{name}: {NOT_FINITE}"))
        if is_clean:
            react = partial(refuse_not_finite, name, disparity.shape)
        self.require(disparity.isfinite().all(), react)

    def check(self) -> None:
        """Read all conditions since the last call at once, and react to those that are false, in their order."""
        unread, self._unread = self._unread, []
        if not unread:
            return
        conditions, reactions = zip(*unread, strict=True)
        for is_true, react in zip(torch.stack(conditions).tolist(), reactions, strict=True):
            if not is_true:
                react()

    # ---- internals ---------------------------------------------------------------------------------------------------

    @contextmanager
    def _frozen(self) -> Iterator[None]:
        """Freeze the weights and the batch-norm statistics, unless they are frozen already."""
        if self._is_frozen:
            yield
            return
        network = self.network
        modules = _modules_of(network)
        trainable = []
        for module in modules:
            trainable += [weight for weight in module._parameters.values() if _can_freeze(weight)]
        is_training = any(module.training for module in modules)
        self._is_frozen = True
        try:
            for weight in trainable:
                weight.requires_grad_(False)
            with evaluation_mode(network) if is_training else nullcontext(), kernels_for_attack(network):
                self._replays.follow(network, modules)
                yield
        finally:
            self._is_frozen = False
            for weight in trainable:
                weight.requires_grad_(True)

    def _predict(self, left: Tensor, right: Tensor, options: dict[str, Any], exact: bool) -> Tensor:
        with torch.no_grad():
            return self._run(Forward(self.network, "prediction", exact), left, right, options, nullcontext()).disparity

    def _run(
        self,
        forward: Forward,
        left: Tensor,
        right: Tensor,
        options: dict[str, Any],
        when_plain: AbstractContextManager[Any],
    ) -> StereoOutput:
        """Run every forward pass. The arguments are those of :meth:`~supcore.networks.passes.replay.Replays.run`."""
        # No test can show that third-party code keeps the pairs of a batch apart.
        may_be_reported = forward.exact and not torch.is_grad_enabled()
        size = 1 if may_be_reported and not Architecture.of(self.network).is_built_in else len(left)
        parts = zip(left.split(size), right.split(size), strict=True) if size < len(left) else [(left, right)]

        outputs = []
        forward.record_precision()
        with self._frozen(), using_precision(self.network.device, forward.precision):
            for of_left, of_right in parts:
                outputs.append(self._replays.run(forward, of_left, of_right, options, when_plain))
                self._count(of_left, torch.is_grad_enabled())
        return _concatenated(outputs)

    def _random_options(self, left: Tensor, generator: torch.Generator | None) -> dict[str, Any]:
        """Return the arguments for a stochastic network. A CUDA graph needs the random numbers as inputs."""
        if left.device.type != "cpu" and Architecture.of(self.network).is_built_in:
            noise = unguarded(self.network)._noise_for(left, generator)
            if noise:
                return {"noise": [upload(part, left.device) for part in noise]}
        return self.network.random_options(generator)

    def _count(self, left: Tensor, with_gradients: bool) -> None:
        if self.on_pass is not None and not self.network._foreign._is_trial():
            self.on_pass(len(left), with_gradients)


@contextmanager
def frozen(*networks: StereoNetwork) -> Iterator[list[Passes]]:
    """Begin a round of each network, see :class:`Passes`."""
    with ExitStack() as stack:
        yield [stack.enter_context(Passes.of(network)) for network in networks]


def _concatenated(outputs: Sequence[StereoOutput]) -> StereoOutput:
    """Join the outputs of several passes into the output of one batch."""
    if len(outputs) == 1:
        return outputs[0]
    maps = map(torch.cat, zip(*map(maps_of, outputs), strict=True))
    return outputs[0].with_maps(lambda _: next(maps))


def _modules_of(network: nn.Module) -> list[nn.Module]:
    """List all modules several times faster than ``modules()``, which would take longer than a small network's pass."""
    modules = [network]
    seen = {network}
    for module in modules:
        for part in module._modules.values():
            if part is not None and part not in seen:
                seen.add(part)
                modules.append(part)
    return modules


def _can_freeze(weight: Tensor | None) -> TypeGuard[Tensor]:
    # The flag of a tensor from `torch.inference_mode()` could not be restored.
    return weight is not None and weight.requires_grad and not weight.is_inference()


def _as_leaf(tensor: Tensor) -> Tensor:
    """Return a leaf that requires gradients, even for a tensor from ``torch.inference_mode()``."""
    if tensor.is_inference():
        return tensor.detach().clone().requires_grad_()
    if tensor.is_leaf and tensor.requires_grad:
        return tensor
    return tensor.detach().requires_grad_()


def _raise(error: Exception) -> None:
    raise error
