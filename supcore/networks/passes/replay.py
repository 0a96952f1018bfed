"""Run the repeated passes of a built-in network as CUDA graphs, and compile the network for a long job.

A graph launches the thousands of kernels of a pass at once. The forward and the backward pass have a graph each, so one
pair of graphs serves every loss. A graph reads the weights where they are, and repeats nothing that Python did.
Networks with hooks or third-party code are therefore never captured, and changing a network discards its graphs.
"""

import gc
import logging
import time
import warnings
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from typing import Any

import torch
from torch import Tensor, nn

from supcore.errors import sanitized
from supcore.networks.base import StereoNetwork, StereoOutput
from supcore.networks.fast.alterations import is_altered
from supcore.networks.output_checks import network_name
from supcore.networks.passes.precision import Forward, is_tuned
from supcore.networks.spec.architecture import Architecture

logger = logging.getLogger(__name__)

PLAIN_PASSES = 4  # of each kind and shape, before a capture, which costs about as much as these passes
MOST_GRAPHS = 16
MOST_SHORTAGES = 3  # after the memory has run out this often, all passes stay plain
# Compiling takes one to three minutes and saves about a third of the time, so it repays passes of this total duration.
SECONDS_WORTH_COMPILING = 360.0
# The relative size of one rounding step. A replay may differ from a plain pass as much as rounding the inputs does.
_ROUNDING = {"float32": 2**-20, "mixed-tf32": 2**-10, "tf32": 2**-10, "bfloat16": 2**-8}
_LEAST_TOLERANCE = 1e-5
_PLAIN_TYPES = frozenset((int, float, bool, str, tuple, type(None)))

Run = Callable[..., StereoOutput]  # maps the left view, the right view and any noise to the output of a network


class Replays:
    """The CUDA graphs of one network, by the kind of pass and the shape of its inputs.

    Attributes:
        expected: the announced number of gradient passes.
    """

    def __init__(self) -> None:
        self.expected = 0
        self._state: list[Any] | None = None
        self._graphs: dict[tuple[Any, ...], Replay | None] = {}  # None after a failed capture
        self._counts: Counter[tuple[Any, ...]] = Counter()
        self._compiled: set[tuple[Any, ...]] = set()
        # All graphs share their memory, so none may run between the forward and the backward pass of another.
        self._memory: tuple[Any, torch.cuda.Stream] | None = None
        self._awaits_backward = False
        self._shortages = 0

    def follow(self, network: StereoNetwork, modules: Sequence[nn.Module]) -> None:
        """Discard the graphs if the network with these modules has changed, apart from the values of its weights."""
        state = _state_of(network, modules) if is_tuned(network.device) else None
        if state != self._state:
            self._discard()
            self._state = state

    def _discard(self) -> None:
        self._graphs.clear()
        self._counts.clear()
        self._compiled.clear()

    def end_pass(self) -> None:
        """Note that the latest forward pass has had its backward pass, or needs none."""
        self._awaits_backward = False

    def run(
        self,
        forward: Forward,
        left: Tensor,
        right: Tensor,
        options: dict[str, Any],
        when_plain: AbstractContextManager[Any],
    ) -> StereoOutput:
        """Compute ``forward(left, right, **options)``, from a graph if possible, and otherwise in ``when_plain``."""
        if self._state is None or options.keys() - {"noise"}:
            with when_plain:
                return forward(left, right, **options)

        forward.network._check_pair(left, right)
        inputs = (left.contiguous(), right.contiguous(), *options.get("noise", ()))
        replay = None if self._awaits_backward else self._replay_for(forward, inputs)
        if replay is not None:
            self._awaits_backward = torch.is_grad_enabled()
            return replay(*inputs)
        try:
            with when_plain:
                return _with_noise(forward.tuned())(*inputs)
        except torch.OutOfMemoryError:
            if self._awaits_backward or not any(self._graphs.values()):
                raise
        # The graphs may occupy the memory that this pass needs.
        self._discard()
        self._shortages += 1
        return self.run(forward, left, right, options, when_plain)

    def _replay_for(self, forward: Forward, inputs: Sequence[Tensor]) -> Replay | None:
        """Count a pass, and return its graph after capturing or compiling it if that is due."""
        is_deterministic = torch.are_deterministic_algorithms_enabled()
        of_inputs = (inputs[0].shape, inputs[0].dtype, len(inputs))
        key = (forward.maps, forward.precision, torch.is_grad_enabled(), is_deterministic, *of_inputs)
        self._counts[key] += 1
        has_room = len(self._graphs) < MOST_GRAPHS and self._shortages < MOST_SHORTAGES
        if key not in self._graphs and self._counts[key] > PLAIN_PASSES and has_room:
            self._graphs[key] = self._checked(forward, inputs, compiles=False)
        replay = self._graphs.get(key)

        # A compiled pass rounds differently, and the moment of its compilation depends on a measured time.
        if replay is None or key in self._compiled or is_deterministic or not torch.is_grad_enabled():
            return replay
        if max(self.expected, self._counts[key]) * replay.seconds > SECONDS_WORTH_COMPILING:
            self._compiled.add(key)
            logger.info("%s: compiling it for this long job; that takes a few minutes", network_name(forward.network))
            with warnings.catch_warnings(action="ignore"):  # the compiler advises on settings that are deliberate
                self._graphs[key] = self._checked(forward, inputs, compiles=True) or replay
        return self._graphs[key]

    def _checked(self, forward: Forward, inputs: Sequence[Tensor], *, compiles: bool) -> Replay | None:
        """Capture a pass on other inputs, and return it if it then agrees with a plain pass on these inputs."""
        network = forward.network
        lost = f"{network_name(network)}: continuing without {'compilation' if compiles else 'a CUDA graph'}"
        with_gradients = torch.is_grad_enabled()
        plain = _with_noise(forward.tuned())
        try:
            with torch.cuda.device(network.device), torch.inference_mode(False), torch.set_grad_enabled(with_gradients):
                if not any(self._graphs.values()):  # a pool ends with its last graph
                    self._memory = torch.cuda.graph_pool_handle(), torch.cuda.Stream()
                assert self._memory is not None
                expected = _results(plain, inputs)
                rounding = _ROUNDING[forward.precision]
                rounded = _results(plain, [(1 - rounding) * tensor for tensor in inputs])

                run = _with_noise(forward.tuned(compiles=True)) if compiles else plain
                replay = Replay(run, [tensor.flip(2) for tensor in inputs], *self._memory)
                found = _results(replay, inputs)
                replay.seconds = min(_seconds(lambda: _results(replay, inputs)) for _ in range(2))
        except Exception as error:  # the compiler raises many kinds; a real fault recurs in the plain pass
            logger.info("%s: %s", lost, sanitized(error, 200))
            return None
        if agrees(found, expected, rounded):
            return replay
        logger.warning("%s, which would change its results", lost)
        return None


class Replay:
    """A captured forward pass, and its backward pass if gradients are enabled. A call returns new tensors.

    Args:
        run: the pass.
        examples: its inputs. Only the first two have gradients.
        pool: the memory pool of the graphs.
        stream: the stream on which all graphs of this pool are captured.

    Attributes:
        seconds: the duration of a replay.
    """

    def __init__(self, run: Run, examples: Sequence[Tensor], pool: Any, stream: torch.cuda.Stream) -> None:
        self.seconds = 0.0
        self._inputs = _leaves(examples)
        self._forward = torch.cuda.CUDAGraph()
        self._backward = torch.cuda.CUDAGraph() if torch.is_grad_enabled() else None

        # Libraries prepare a stream at its first use. A pass that waits for the GPU would break off its capture.
        stream.wait_stream(torch.cuda.current_stream())
        with torch.cuda.stream(stream):
            _results(run, examples)
            with _refusing_to_wait():
                _results(run, examples)
        torch.cuda.current_stream().wait_stream(stream)

        with _capturing(self._forward, pool, stream):
            output = run(*self._inputs)
        maps = maps_of(output)
        self._output = output.with_maps(Tensor.detach)
        if self._backward is not None:
            self._of_maps = [torch.zeros_like(each) for each in maps]
            with _capturing(self._backward, pool, stream):
                self._of_views = torch.autograd.grad(maps, self._inputs[:2], self._of_maps)

    def __call__(self, *inputs: Tensor) -> StereoOutput:
        """Replay the pass on inputs of the examples' shapes."""
        maps = iter(_Replayed.apply(self, *inputs))
        return self._output.with_maps(lambda _: next(maps))


class _Replayed(torch.autograd.Function):
    """Connects a :class:`Replay` to autograd."""

    @staticmethod
    def forward(ctx: Any, replay: Replay, *inputs: Tensor) -> tuple[Tensor, ...]:
        ctx.replay = replay
        for fixed, given in zip(replay._inputs, inputs, strict=True):
            fixed.detach().copy_(given)
        replay._forward.replay()
        return tuple(each.clone() for each in maps_of(replay._output))

    @staticmethod
    def backward(ctx: Any, *of_maps: Tensor) -> tuple[Tensor | None, ...]:
        replay = ctx.replay
        for fixed, given in zip(replay._of_maps, of_maps, strict=True):
            fixed.copy_(given)
        replay._backward.replay()
        of_noise = [None] * (len(replay._inputs) - 2)
        return None, *(each.clone() for each in replay._of_views), *of_noise


def agrees(found: Sequence[Tensor], expected: Sequence[Tensor], rounded: Sequence[Tensor]) -> bool:
    """Return whether each result is finite, and at most twice as far from the expected one as rounding moves it.

    Examples:
        >>> exact, rounded = [torch.tensor([10.0, 20.0])], [torch.tensor([10.1, 20.0])]
        >>> [agrees([torch.tensor([10.0, value])], exact, rounded) for value in (20.1, 21.0, torch.nan)]
        [True, False, False]
    """
    for result, exact, nearby in zip(found, expected, rounded, strict=True):
        tolerance = 2 * (nearby - exact).abs().mean() + _LEAST_TOLERANCE * exact.abs().mean()
        if not (result - exact).abs().mean() <= tolerance:
            return False
    return True


def _results(run: Run, inputs: Sequence[Tensor]) -> list[Tensor]:
    """Return the maps of a pass and, if gradients are enabled, the gradients of their means for both views."""
    leaves = _leaves(inputs)
    maps = maps_of(run(*leaves))
    results = [each.detach() for each in maps]
    if torch.is_grad_enabled():
        results += torch.autograd.grad([each.mean() for each in maps], leaves[:2])
    return results


def _leaves(inputs: Sequence[Tensor]) -> list[Tensor]:
    """Copy the inputs. If gradients are enabled, the copies of both views require them."""
    copies = [tensor.detach().clone() for tensor in inputs]
    for view in copies[:2]:
        view.requires_grad_(torch.is_grad_enabled())
    return copies


def maps_of(output: StereoOutput) -> list[Tensor]:
    """List the maps of an output in the order in which ``with_maps`` visits them."""
    named = [value for name, value in vars(output).items() if name != "auxiliary"]
    return [*named, *output.auxiliary]


def _with_noise(run: Run) -> Run:
    """Make a pass accept its option ``noise`` as further positional arguments."""
    return lambda left, right, *noise: run(left, right, noise=noise) if noise else run(left, right)


def _state_of(network: StereoNetwork, modules: Iterable[nn.Module]) -> list[Any] | None:
    """Return everything that a graph of the network depends on, or None if the network cannot be captured."""
    if not Architecture.of(network).is_built_in:
        return None
    state: list[Any] = []
    for module in modules:
        if is_altered(module):
            return None
        if isinstance(module, StereoNetwork):
            if vars(module).keys() & {"estimate", "predict"}:
                return None
            state.append(module.options)
        state.append(type(module))
        state += [value for value in vars(module).values() if type(value) in _PLAIN_TYPES]
        for tensors in (module._parameters, module._buffers):
            state += [(tensor.data_ptr(), tensor.dtype) for tensor in tensors.values() if tensor is not None]
    return state


def _seconds(work: Callable[[], object]) -> float:
    torch.cuda.synchronize()
    begin = time.perf_counter()
    work()
    torch.cuda.synchronize()
    return time.perf_counter() - begin


@contextmanager
def _refusing_to_wait() -> Iterator[None]:
    """Raise a RuntimeError within the block if an operation makes the host wait for the GPU."""
    before = torch.cuda.get_sync_debug_mode()
    with warnings.catch_warnings(action="ignore"):  # PyTorch calls this mode a prototype
        torch.cuda.set_sync_debug_mode("error")
        try:
            yield
        finally:
            torch.cuda.set_sync_debug_mode(before)


@contextmanager
def _capturing(graph: torch.cuda.CUDAGraph, pool: Any, stream: torch.cuda.Stream) -> Iterator[None]:
    """Capture the kernels that the block launches."""
    collects = gc.isenabled()
    gc.disable()  # destroying an older graph would invalidate the capture
    try:
        # The outer context restores the stream after a failed capture. Other threads may go on using the GPU.
        with torch.cuda.stream(stream), torch.cuda.graph(graph, pool, stream, capture_error_mode="thread_local"):
            yield
    finally:
        if collects:
            gc.enable()
