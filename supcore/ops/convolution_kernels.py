"""Select and load the compiled kernels for frozen convolutions, and define their ctypes interface."""

import ctypes
import logging
import os
import platform
import sys
from enum import IntEnum
from functools import cache
from pathlib import Path

import torch

from supcore.errors import SupError
from supcore.ops.compilation import compiled_library
from supcore.utils.runtime.device import fast_precision

logger = logging.getLogger(__name__)

VARIABLE = "SUPCORE_CONV_BACKEND"
BACKENDS = ("auto", "torch", "cpp")
INTERFACE_VERSION = 4
LANES = {"avx2": 8, "avx512": 16, "neon": 4}  # float32 values per SIMD vector
PANEL = 2  # number of SIMD vectors of output channels whose packed weights are stored together


# These constants and structures mirror csrc/convolution/layer.h, which documents them.
class Method(IntEnum):
    """The algorithm that computes a convolution."""

    WINOGRAD = 0
    DIRECT = 1
    FEW_OUTPUTS = 2


ACTIVATIONS = {None: 0, "relu": 1, "leaky_relu": 2, "elu": 3}


class Axis(ctypes.Structure):
    """The sizes and settings of a convolution along one axis: depth, height or width."""

    _fields_ = tuple((name, ctypes.c_int64) for name in ("input", "output", "taps", "stride", "padding", "dilation"))


class Shape(ctypes.Structure):
    """The algorithm and all sizes of a convolution, as passed to the kernel."""

    _fields_ = (
        *((name, ctypes.c_int64) for name in ("method", "is_transposed", "batch", "inputs", "outputs")),
        *((name, Axis) for name in "zyx"),
    )


# `Interpolation` and `Volume` mirror the structures in csrc/convolution/soft_argmin.h.
class Interpolation(ctypes.Structure):
    """Linear interpolation along one axis."""

    _fields_ = (
        *((name, ctypes.c_int64) for name in ("coarse", "fine")),
        *((name, ctypes.c_void_p) for name in ("lower", "share")),
    )


class Volume(ctypes.Structure):
    """A logit volume and the interpolations that upsample it, as passed to the soft-argmin kernel."""

    _fields_ = (
        *((name, ctypes.c_int64) for name in ("batch", "columns")),
        *((name, Interpolation) for name in ("depths", "rows")),
        ("logits", ctypes.c_void_p),
    )


def convolution_backend(device: torch.device | str = "cpu") -> str:
    """Return the float32 convolution backend for ``device``: ``avx2``, ``avx512``, ``neon`` or ``torch``.

    The backend applies to accelerated networks. The kernels are compiled on first use unless they were installed. The
    environment variable ``SUPCORE_CONV_BACKEND`` is ``auto`` by default; ``torch`` turns them off; ``cpp`` raises an
    error if a CPU cannot use them.
    """
    if device != "cpu" and torch.device(device).type != "cpu":
        return "torch"
    return _choose(os.environ.get(VARIABLE) or "auto")


def faster_precision(device: torch.device, is_accelerated: bool) -> str:
    """Resolve ``precision: auto`` for a network on ``device``.

    With our kernels, float32 is preferred unless the CPU has AMX. AVX512-BF16 at best halves the time per
    multiplication, whereas the kernels need at most a quarter as many multiplications.
    """
    precision = fast_precision(device)
    if precision == "float32" or not is_accelerated or convolution_backend(device) == "torch":
        return precision
    return precision if torch.cpu.get_capabilities().get("amx_bf16") else "float32"


@cache
def _choose(wish: str) -> str:
    """Select the CPU convolution backend, given the value of ``SUPCORE_CONV_BACKEND``."""
    if wish not in BACKENDS:
        raise SupError(f"{VARIABLE}: {wish!r} is not one of {', '.join(BACKENDS)}")
    if wish == "torch":
        return "torch"

    # Use PyTorch's CPU capability, so that ATEN_CPU_CAPABILITY also applies to our kernels.
    instructions = torch.backends.cpu.get_cpu_capability().lower()
    if platform.machine() == "aarch64":
        instructions = "neon"
    try:
        if sys.platform != "linux" or instructions not in LANES:
            raise RuntimeError("the kernels need Linux, and a CPU with AVX2 or NEON")
        kernels(instructions)
    except (OSError, RuntimeError) as error:
        problem = " ".join(str(error).split())[:300]
        if wish == "cpp":
            raise SupError(f"{VARIABLE}=cpp: {problem}; fix this or use 'auto'") from error
        logger.warning("convolutions: without our kernels, networks take up to three times as long: %s", problem)
        return "torch"
    return instructions


@cache
def kernels(instructions: str) -> ctypes.CDLL:
    """Load the kernel library for an instruction set, compiling it unless the installed package contains it."""
    installed = sorted(Path(__file__).parent.glob(f"_convolution_{instructions}.*so"))
    library = ctypes.CDLL(str(installed[0] if installed else compiled_library(instructions)))
    if library.interface_version() != INTERFACE_VERSION:
        raise RuntimeError(f"{installed[0]}: built for another version; install the package again, or delete this file")
    pointer, integer = ctypes.c_void_p, ctypes.c_int64
    library.convolve.argtypes = [ctypes.POINTER(Shape), *[pointer] * 6, integer, ctypes.c_float, ctypes.c_int]
    library.convolve.restype = ctypes.c_bool
    library.convolve_deformably.argtypes = [*[pointer] * 7, integer, ctypes.c_float, ctypes.c_int]
    library.convolve_deformably.restype = ctypes.c_bool
    library.deformable_gradients.argtypes = [*[pointer] * 7, ctypes.c_int]
    library.deformable_gradients.restype = ctypes.c_bool
    library.activation_gradient.argtypes = [*[pointer] * 3, *[integer] * 3, ctypes.c_float, ctypes.c_int]
    library.activation_gradient.restype = None
    library.regress.argtypes = [ctypes.POINTER(Volume), pointer, ctypes.c_int]
    library.regress.restype = ctypes.c_bool
    library.regression_gradient.argtypes = [ctypes.POINTER(Volume), pointer, pointer, ctypes.c_int]
    library.regression_gradient.restype = ctypes.c_bool
    library.distances.argtypes = [pointer, pointer, ctypes.c_int]
    library.distances.restype = None
    library.distance_gradients.argtypes = [*[pointer] * 5, ctypes.c_int]
    library.distance_gradients.restype = None
    axis = ctypes.POINTER(Interpolation)
    library.enlarge.argtypes = [axis, axis, pointer, pointer, integer, ctypes.c_bool, ctypes.c_int]
    library.enlarge.restype = ctypes.c_bool
    library.propagate.argtypes = [*[pointer] * 5, *[integer] * 4, ctypes.c_int]
    library.propagate.restype = None
    library.fingerprint.argtypes = [pointer, integer]
    library.fingerprint.restype = ctypes.c_uint64
    return library
