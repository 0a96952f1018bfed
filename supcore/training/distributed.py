"""Data-parallel training in several processes, and batch normalization across processes or groups of pairs.

The gradients equal those of the whole batch: each process weights its loss by its fraction of the ground-truth pixels,
and batch norm computes its statistics over all processes, or over groups of pairs that are independent of the process
count. The number of processes therefore changes a result only by rounding, except for networks that draw random numbers
(DeepPruner's PatchMatch).
"""

import copy
import multiprocessing
import os
import pickle
import signal
import tempfile
import threading
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from queue import Empty
from typing import Any

import torch
import torch.distributed as dist
import torch.multiprocessing as mp
import torch.nn.functional as F
from torch import Tensor, nn
from torch.nn.modules.batchnorm import _BatchNorm
from torch.nn.parallel import DistributedDataParallel

from supcore.errors import SupError
from supcore.utils.files import checked_writes, checks_of_writes
from supcore.utils.process.torch_settings import restoring_torch_settings
from supcore.utils.runtime.device import fix_arithmetic
from supcore.utils.validation.plausibility import FailedCheck, are_doubts_overruled, noting_doubts, report_failed_checks


@dataclass(frozen=True)
class Shard:
    """The part of each batch that belongs to process ``rank`` of ``count`` processes. Rank 0 writes the files."""

    rank: int = 0
    count: int = 1

    @classmethod
    def current(cls) -> Shard:
        """Return the shard of the current process."""
        return cls(dist.get_rank(), dist.get_world_size()) if dist.is_initialized() else cls()

    @property
    def part(self) -> slice:
        """This process's pairs of a batch."""
        return slice(self.rank, None, self.count)

    @property
    def name(self) -> tuple[int, ...]:
        """The name suffix of this process's random stream; empty if there is only one process."""
        return () if self.count == 1 else (self.rank,)

    def distribute(self, network: nn.Module) -> nn.Module:
        """Wrap the network so that all processes end a backward pass with the same gradients."""
        if self.count == 1:
            return network
        # Some outputs are not in the loss, such as AANet's coarser ones.
        return DistributedDataParallel(network, find_unused_parameters=True)

    def weigh(self, loss: Tensor, target: Tensor) -> Tensor:
        """Weight this process's mean loss so that the average over processes equals the whole batch's mean loss."""
        if self.count == 1:
            return loss
        own_pixels = (target > 0).sum().to(torch.float64)
        all_pixels = own_pixels.clone()
        dist.all_reduce(all_pixels)
        weight = self.count * own_pixels / all_pixels.clamp(min=1)
        return loss * weight.to(loss.dtype)

    def mean(self, value: float, device: torch.device) -> float:
        """The mean of a number over the processes."""
        if self.count == 1:
            return value
        total = torch.tensor(value, dtype=torch.float64, device=device)
        dist.all_reduce(total)
        return float(total) / self.count


SINGLE_PROCESS = Shard()


def run_processes(count: int, work: Callable[..., Any], network: nn.Module, *arguments: Any) -> Generator[Any]:
    """Run ``work(network, *arguments, report)`` in ``count`` new processes; yield the arguments of rank 0's reports.

    Each process receives a copy of the network, its own GPU if the network is on a GPU, and a part of this process's
    threads. Checks set by :func:`~supcore.utils.files.checked_writes` also apply in the child processes, whose failed
    plausibility checks are reported in this process. The child processes exit with this process, even if it is killed.
    All arguments and checks must be picklable, and the main module must be importable.
    """
    device = next(network.parameters()).device.type
    if device == "cuda" and torch.cuda.device_count() < count:
        raise SupError(f"{count} processes need a GPU each, PyTorch sees {torch.cuda.device_count()}; lower processes")
    arithmetic = {
        "threads": max(1, torch.get_num_threads() // count),
        "deterministic": torch.are_deterministic_algorithms_enabled(),
    }
    reports = mp.get_context("spawn").Queue()
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        # The arguments go through a file. Tensors would otherwise go through shared memory, which is small in some
        # containers.
        (folder / "order").write_bytes(pickle.dumps((work, copy.deepcopy(network).cpu(), arguments)))
        run_arguments = (count, device, arithmetic, folder, checks_of_writes(), are_doubts_overruled(), reports)
        context = mp.start_processes(_run, run_arguments, nprocs=count, join=False, start_method="spawn")
        try:
            # After the processes have finished, drain the remaining reports without waiting.
            finished = False
            while True:
                try:
                    report = reports.get(timeout=0 if finished else 0.2)
                except Empty:
                    if finished:
                        return
                    finished = _have_finished(context)
                    continue
                if isinstance(report, SupError):
                    raise report
                if isinstance(report, FailedCheck):
                    report_failed_checks(report)
                else:
                    yield report
        finally:
            for process in context.processes:
                process.kill()
                process.join()


def _have_finished(context: Any) -> bool:
    """Return whether all processes have finished. Raise an error if a process failed or was killed."""
    statuses = [process.exitcode for process in context.processes]
    for status in statuses:  # check for killed processes first, because they make the other processes fail
        if status is not None and status < 0:
            raise SupError(
                f"one of the {len(statuses)} training processes was killed ({signal.Signals(-status).name}), probably "
                "for lack of memory; lower batch or processes, or rerun to resume from the last checkpoint"
            )
    if any(statuses):
        context.join(timeout=0)
    return all(status == 0 for status in statuses)


def _run(
    rank: int,
    count: int,
    device: str,
    arithmetic: dict[str, Any],
    folder: Path,
    checks: Sequence[Callable[[], None]],
    despite_doubts: bool,
    reports: Any,
) -> None:
    """Run one child process of :func:`run_processes`. PyTorch passes ``rank``."""
    threading.Thread(target=_end_with_parent, daemon=True).start()
    fix_arithmetic(**arithmetic)
    if device == "cuda":
        torch.cuda.set_device(rank)
    backend = "nccl" if device == "cuda" else "gloo"
    dist.init_process_group(backend, init_method=f"file://{folder / 'processes'}", rank=rank, world_size=count)
    with restoring_torch_settings():  # unpickling imports the network's file, which may change them
        work, network, arguments = pickle.loads((folder / "order").read_bytes())  # noqa: S301, our parent wrote it

    def report(*values: Any) -> None:
        if rank == 0:
            reports.put(values)

    try:
        with ExitStack() as stack:
            for check in checks:
                stack.enter_context(checked_writes(check))
            stack.enter_context(noting_doubts(despite_doubts, warn=lambda text: reports.put(FailedCheck(text))))
            work(network.to(device), *arguments, report)
        dist.barrier()
    except SupError as error:
        reports.put(error)
        signal.pause()  # wait until the parent process kills all child processes
    finally:
        dist.destroy_process_group()


def _end_with_parent() -> None:
    """Kill this process when its parent exits. PyTorch only sends SIGINT, which shell background jobs ignore."""
    parent = multiprocessing.parent_process()
    assert parent is not None
    parent.join()
    os.kill(os.getpid(), signal.SIGKILL)


# ---- batch norm ------------------------------------------------------------------------------------------------------
def freeze_batch_norm(network: nn.Module) -> None:
    """Make every batch-norm layer use its running statistics. Weights and biases are still trained."""
    for module in network.modules():
        if isinstance(module, _BatchNorm):
            module.eval()


@contextmanager
def training_statistics(network: nn.Module, groups: int, processes: int) -> Iterator[None]:
    """Within the block, compute batch-norm statistics across all processes, or separately per group of pairs.

    Args:
        network: the network to train.
        groups: the number of parts of each batch that have separate statistics; 1 uses the whole batch.
        processes: the number of processes that share each batch. It must divide ``groups`` unless that is 1.
    """
    layers = []
    if groups > 1 or processes > 1:
        layers = [module for module in network.modules() if isinstance(module, _BatchNorm)]
    for layer in layers:
        forward = partial(_synchronized, layer) if groups == 1 else partial(_grouped, layer, groups // processes)
        vars(layer)["forward"] = forward  # shadows the class's method on this instance
    try:
        yield
    finally:
        for layer in layers:
            del vars(layer)["forward"]


def _grouped(layer: _BatchNorm, groups: int, input: Tensor) -> Tensor:
    """Batch norm, N×C×… to the same shape, with separate statistics for each group of pairs.

    The running statistics are updated from the first group. A group contains every ``groups``-th pair. Batches are
    split across processes in the same way, so the groups do not depend on the number of processes.
    """
    if not layer.training:
        return _BatchNorm.forward(layer, input)
    output = torch.empty_like(input)
    output[::groups] = _BatchNorm.forward(layer, input[::groups])
    for first in range(1, min(groups, len(input))):
        pairs = slice(first, None, groups)
        output[pairs] = F.batch_norm(input[pairs], None, None, layer.weight, layer.bias, training=True, eps=layer.eps)
    return output


def _synchronized(layer: _BatchNorm, input: Tensor) -> Tensor:
    """Apply batch norm to N×C×… input, with statistics over all processes. PyTorch's SyncBatchNorm requires a GPU."""
    if not layer.training or layer.running_mean is None or layer.running_var is None or layer.momentum is None:
        return _BatchNorm.forward(layer, input)
    values = input.transpose(0, 1).flatten(1).to(torch.float32)
    count = _sum_over_processes(torch.full((1,), values.shape[1], device=input.device, dtype=torch.float32))
    mean = _sum_over_processes(values.sum(1)) / count
    variance = _sum_over_processes(((values - mean[:, None]) ** 2).sum(1)) / count
    with torch.no_grad():
        layer.running_mean.lerp_(mean, layer.momentum)
        layer.running_var.lerp_(variance * count / (count - 1), layer.momentum)
        if layer.num_batches_tracked is not None:
            layer.num_batches_tracked.add_(1)
    scale = torch.rsqrt(variance + layer.eps)
    shift = -mean * scale
    if layer.affine:
        scale = scale * layer.weight
        shift = shift * layer.weight + layer.bias
    shape = (1, -1, *(1,) * (input.dim() - 2))
    return (input * scale.view(shape) + shift.view(shape)).to(input.dtype)


class _Sum(torch.autograd.Function):
    """Sum over all processes. The backward pass also sums, because every process's loss depends on the result."""

    @staticmethod
    def forward(ctx: torch.autograd.function.FunctionCtx, values: Tensor) -> Tensor:
        total = values.clone()
        dist.all_reduce(total)
        return total

    @staticmethod
    def backward(ctx: torch.autograd.function.FunctionCtx, gradient: Tensor) -> Tensor:
        return _Sum.forward(ctx, gradient)


_sum_over_processes: Callable[[Tensor], Tensor] = _Sum.apply
