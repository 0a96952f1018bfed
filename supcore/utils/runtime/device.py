"""CPU and GPU utilities: availability checks, reproducible arithmetic, and floating-point precision.

The workflow runs this file as a script to check the GPUs before its first job, so it must not import supcore.
"""

import json
import os
import random
import re
import sys
import warnings
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from typing import Any, Literal

import numpy as np
import torch
from torch import Tensor


def fix_arithmetic(threads: int, *, deterministic: bool = False) -> None:
    """Make results bitwise reproducible, as far as PyTorch allows. Call this function before using CUDA.

    Args:
        threads: CPU threads of this process.
        deterministic: also use deterministic GPU algorithms, which are slower. PyTorch warns about operations that have
            no deterministic implementation.
    """
    torch.set_num_threads(threads)
    use_full_float32()
    # Since PyTorch 2.16, setting the mode imports the compiler, which would add 1.7 s to every job.
    if deterministic or torch.are_deterministic_algorithms_enabled():
        torch.set_deterministic_debug_mode("warn" if deterministic else "default")
    # Deterministic mode would also fill each new tensor (a thousand per step) to guard against uninitialized reads.
    torch.utils.deterministic.fill_uninitialized_memory = False  # type: ignore[attr-defined]
    if deterministic:
        os.environ.setdefault("CUBLAS_WORKSPACE_CONFIG", ":4096:8")


def use_full_float32() -> None:
    """Disable TensorFloat-32, which rounds the inputs of GPU operations to a 10-bit mantissa.

    PyTorch enables it by default for convolutions, and NVIDIA's containers enable it for matrix products.
    """
    torch.backends.cudnn.allow_tf32 = False
    torch.set_float32_matmul_precision("highest")
    # The first flag only makes the operators inherit `torch.backends.fp32_precision`, which may be "tf32".
    cudnn: Any = torch.backends.cudnn
    cudnn.conv.fp32_precision = cudnn.rnn.fp32_precision = "ieee"
    # The same settings let some CPUs round to TensorFloat-32 or bfloat16.
    for operator in _rounding_cpu_operators():
        operator.fp32_precision = "ieee"


def has_full_float32_on_cpu() -> bool:
    """Return whether PyTorch's global settings keep the full precision of float32 operations on a CPU."""
    return not _rounding_cpu_operators()


def _rounding_cpu_operators() -> list[Any]:
    """Return the settings of the CPU operators that may round float32 to a lower precision."""
    mkldnn: Any = torch.backends.mkldnn
    operators = (mkldnn.conv, mkldnn.rnn, mkldnn.matmul)
    return [operator for operator in operators if operator.fp32_precision not in ("none", "ieee")]


def upload(tensor: Tensor, device: torch.device | str) -> Tensor:
    """Return a tensor on a device. Unlike ``tensor.to(device)``, a copy to a GPU does not wait for its queued work."""
    if torch.device(device).type == "cuda" and tensor.is_cpu and not tensor.requires_grad:
        # A copy of its own, because the caller may change a tensor that is pinned already before it has been read.
        pinned = torch.empty(tensor.shape, dtype=tensor.dtype, device="cpu", pin_memory=True)
        return pinned.copy_(tensor).to(device, non_blocking=True)
    return tensor.to(device)


def driver_problem(index: int = 0) -> str | None:
    """Explain why PyTorch cannot use a GPU that it lists: the driver is too old, or the GPU is not supported.

    Args:
        index: the number of the GPU.

    Returns:
        The cause and the remedy, or None if the GPU is usable or does not exist.
    """
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")  # suppress PyTorch's multi-line warnings
        # PyTorch counts GPUs without initializing CUDA, so a counted GPU may still be unusable.
        if index >= torch.cuda.device_count():
            return None
        if torch.cuda.is_available():
            return _kernel_problem(index)
    return (
        f"the NVIDIA driver cannot start CUDA {torch.version.cuda}, which PyTorch {torch.__version__} is built for; "
        "update the driver, or install a PyTorch for the CUDA version that nvidia-smi shows (pytorch.org/get-started)"
    )


def _kernel_problem(index: int) -> str | None:
    """Return an error message if the installed PyTorch has no kernels for the GPU, and otherwise None."""
    # Version numbers do not tell: kernels for 8.0 run on 8.6 but not on 8.7, and drivers can compile for newer GPUs.
    try:
        torch.ones(1, device=f"cuda:{index}").add(1).item()
    except RuntimeError as error:
        if not re.search("kernel image|device function|PTX|NoBinary", str(error)):
            return None  # the GPU may only be busy or full at the moment
        major, minor = torch.cuda.get_device_capability(index)
        return (
            f"PyTorch {torch.__version__} has no kernels for the {torch.cuda.get_device_name(index)} (compute "
            f"capability {major}.{minor}); install a PyTorch build that supports it (pytorch.org/get-started), or "
            "select another GPU with CUDA_VISIBLE_DEVICES"
        )
    return None


@contextmanager
def forked_random_state(device: torch.device, seed: int | None = None) -> Iterator[None]:
    """Restore the random states of PyTorch, NumPy and Python after the block, and optionally seed them inside it.

    For PyTorch, the states of the CPU and of ``device`` are restored. No other device is initialized.
    """
    of_python = random.getstate()
    of_numpy = np.random.get_state()  # noqa: NPY002
    try:
        with torch.random.fork_rng(devices=[device] if device.type == "cuda" else []):
            if seed is not None:
                seed_everything(seed, device)
            yield
    finally:
        random.setstate(of_python)
        np.random.set_state(of_numpy)  # noqa: NPY002


def seed_everything(seed: int, device: torch.device | None = None) -> None:
    """Seed the global random number generators of PyTorch, NumPy and Python, which a user's code may use.

    Args:
        seed: the seed.
        device: if given, PyTorch is seeded only on the CPU and on this device, which :func:`forked_random_state`
            restores. By default, all devices are seeded.
    """
    seed = int(seed)
    if device is None:
        torch.manual_seed(seed % 2**64)
    else:
        torch.default_generator.manual_seed(seed % 2**64)
    if device is not None and device.type == "cuda":
        with torch.cuda.device(device):
            torch.cuda.manual_seed(seed % 2**64)
    random.seed(seed)
    np.random.seed(seed % 2**32)  # noqa: NPY002


def is_exporting() -> bool:
    """Return whether PyTorch is exporting or tracing a graph, which needs standard operators, not custom kernels."""
    return bool(torch.compiler.is_exporting() or torch.jit.is_tracing())


# `torch.compile` then calls the function instead of tracing it. Some versions would trace it as True.
is_exporting._dynamo_marked_constant = True  # type: ignore[attr-defined]


def fast_precision(device: torch.device) -> Literal["float32", "bfloat16"]:
    """Return the precision in which convolutions run fastest on a device.

    The result is bfloat16 on hardware that supports it natively: NVIDIA GPUs since Ampere, and CPUs with AMX or
    AVX512-BF16. On other hardware, bfloat16 is up to a hundred times slower than float32.
    """
    is_fast = False
    if device.type == "cuda":
        is_fast = torch.cuda.get_device_capability(device) >= (8, 0)
    elif device.type == "cpu" and hasattr(torch.cpu, "get_capabilities"):  # older PyTorch lacks this function
        capabilities = torch.cpu.get_capabilities()
        is_fast = bool(capabilities.get("amx_bf16") or capabilities.get("avx512_bf16"))
    return "bfloat16" if is_fast else "float32"


def full_precision(tensor: Tensor) -> Any:
    """Return a context that disables autocast on the tensor's device, so operations keep their input precision."""
    device = tensor.device.type
    if not _has_autocast(device):
        return nullcontext()
    return torch.autocast(device, enabled=False)


def without_autocast(device: torch.device) -> AbstractContextManager[Any]:
    """Return a context that suspends autocast on a device. It costs nothing if autocast is disabled."""
    if _has_autocast(device.type) and torch.is_autocast_enabled(device.type):
        return torch.autocast(device.type, enabled=False)
    return nullcontext()


def _has_autocast(device: str) -> bool:
    return torch.amp.is_autocast_available(device)


_has_autocast._dynamo_marked_constant = True  # type: ignore[attr-defined]


def at_least_float32(tensor: Tensor) -> Tensor:
    """Convert a half-precision tensor to float32. Return float32 and float64 tensors unchanged."""
    return tensor.to(torch.promote_types(tensor.dtype, torch.float32))


if __name__ == "__main__":
    # The optional argument is the number of GPUs that a run uses. By default, it uses all.
    count = torch.cuda.device_count()
    problems = map(driver_problem, range(min([count, *map(int, sys.argv[1:])])))
    print(json.dumps([count, next(filter(None, problems), None)]))
