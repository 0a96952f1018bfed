"""The processor or GPU: whether it can be used, reproducible sums, and the precision of computations.

The workflow runs this file as a script to check the GPUs before its first job, so it must not import supcore.
"""

import json
import os
import random
import re
import warnings
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from typing import Any, Literal

import numpy as np
import torch
from torch import Tensor


def fix_arithmetic(threads: int, *, deterministic: bool = False) -> None:
    """Make results reproducible to the bit, as far as PyTorch can; call this before using CUDA.

    Args:
        threads: CPU threads of this process.
        deterministic: also use a fixed order of sums on a GPU, which is slower. PyTorch warns of operations that have
            none.
    """
    torch.set_num_threads(threads)
    use_full_float32()
    # Since PyTorch 2.16, setting the mode imports the compiler, which would take 1.7 s of every job.
    if deterministic or torch.are_deterministic_algorithms_enabled():
        torch.set_deterministic_debug_mode("warn" if deterministic else "default")
    # That mode also fills every new tensor, a thousand times a step, in case that it is read before it is written.
    torch.utils.deterministic.fill_uninitialized_memory = False  # type: ignore[attr-defined]
    if deterministic:
        os.environ.setdefault("CUBLAS_WORKSPACE_CONFIG", ":4096:8")


def use_full_float32() -> None:
    """Switch TensorFloat-32 off, which rounds the inputs of a GPU's operations to 10 bits of mantissa.

    It is PyTorch's default for convolutions, and that of NVIDIA's containers for matrix products.
    """
    torch.backends.cudnn.allow_tf32 = False
    torch.backends.cuda.matmul.allow_tf32 = False


def driver_problem(index: int = 0) -> str | None:
    """Explain why PyTorch cannot use a GPU that it lists: the driver is too old, or the GPU is not supported.

    Args:
        index: the number of the GPU.

    Returns:
        The cause and the remedy, or None if the GPU is usable or does not exist.
    """
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")  # PyTorch's own warnings, which have several lines
        # PyTorch counts GPUs without starting CUDA, so the number may be 1 where none can be used.
        if index >= torch.cuda.device_count():
            return None
        if torch.cuda.is_available():
            return _kernel_problem(index)
    return (
        f"the NVIDIA driver cannot start CUDA {torch.version.cuda}, which PyTorch {torch.__version__} is built for; "
        "update the driver, or install a PyTorch for the CUDA version that nvidia-smi shows (pytorch.org/get-started)"
    )


def _kernel_problem(index: int) -> str | None:
    """Explain that the installed PyTorch has no kernels for a GPU; None if it has them."""
    builds = re.findall(r"sm_(\d+)(\d)", " ".join(torch.cuda.get_arch_list()))  # none for AMD's GPUs
    if not builds:
        return None
    major, minor = torch.cuda.get_device_capability(index)
    if any(int(built_major) == major and int(built_minor) <= minor for built_major, built_minor in builds):
        return None
    # The driver may be able to compile the kernels for a newer GPU, so only a failed call is proof.
    try:
        torch.ones(1, device=f"cuda:{index}").add(1).item()
    except RuntimeError:
        return (
            f"PyTorch {torch.__version__} has no kernels for the {torch.cuda.get_device_name(index)} (compute "
            f"capability {major}.{minor}); install a PyTorch build that supports it (pytorch.org/get-started), or "
            "select another GPU with CUDA_VISIBLE_DEVICES"
        )
    return None


@contextmanager
def forked_random_state(device: torch.device, seed: int | None = None) -> Iterator[None]:
    """After the block, the random numbers of PyTorch, NumPy and Python are as before. Within it, they follow a seed.

    Of PyTorch's, these are the numbers on the CPU and on this device; it starts no other.
    """
    of_python = random.getstate()
    of_numpy = np.random.get_state()  # noqa: NPY002
    try:
        with torch.random.fork_rng(devices=[device] if device.type == "cuda" else []):
            if seed is not None:
                seed_everything(seed)
            yield
    finally:
        random.setstate(of_python)
        np.random.set_state(of_numpy)  # noqa: NPY002


def seed_everything(seed: int) -> None:
    """Seed the global random numbers of PyTorch, NumPy and Python, which a user's code may draw from."""
    torch.manual_seed(seed % 2**64)
    random.seed(seed)
    np.random.seed(seed % 2**32)  # noqa: NPY002


def is_exporting() -> bool:
    """Whether PyTorch is recording a graph for other programs, which needs plain operators instead of faster code."""
    by_export = getattr(torch.compiler, "is_exporting", torch.compiler.is_compiling)  # older versions lack the first
    return bool(by_export() or torch.jit.is_tracing())


def fast_precision(device: torch.device) -> Literal["float32", "bfloat16"]:
    """The precision in which a device convolves fastest.

    That is bfloat16 where the hardware multiplies it: on NVIDIA GPUs since Ampere, and on processors with AMX or
    AVX512-BF16. Elsewhere, bfloat16 takes up to a hundred times as long as float32.
    """
    is_fast = False
    if device.type == "cuda":
        is_fast = torch.cuda.get_device_capability(device) >= (8, 0)
    elif device.type == "cpu" and hasattr(torch.cpu, "get_capabilities"):  # which older versions of PyTorch lack
        capabilities = torch.cpu.get_capabilities()
        is_fast = bool(capabilities.get("amx_bf16") or capabilities.get("avx512_bf16"))
    return "bfloat16" if is_fast else "float32"


def full_precision(tensor: Tensor) -> Any:
    """Context without autocast on the tensor's device, so that operations keep the precision of their inputs."""
    device = tensor.device.type
    if not torch.amp.is_autocast_available(device):
        return nullcontext()
    return torch.autocast(device, enabled=False)


def at_least_float32(tensor: Tensor) -> Tensor:
    """The tensor, with half-precision values widened to float32."""
    return tensor.to(torch.promote_types(tensor.dtype, torch.float32))


if __name__ == "__main__":
    print(json.dumps([torch.cuda.device_count(), driver_problem()]))
