"""Modulated deformable convolution (DCNv2), using the best implementation available."""

import logging
import os
from functools import cache

import torch
from torch import Tensor

from supcore.errors import SupError
from supcore.ops import extension
from supcore.ops.deform_conv_fallback import Pair, composed_deform_conv2d
from supcore.utils.runtime.device import fast_precision, is_exporting
from supcore.utils.runtime.provenance import USED_BACKENDS

logger = logging.getLogger(__name__)

Size = int | Pair
VARIABLE = "SUPCORE_DEFORM_BACKEND"
BACKENDS = ("auto", "torch", "cpp", "cuda")
# For each type of device: our kernels, and the implementation that is used without them.
_IMPLEMENTATIONS = {"cpu": ("cpp", "torch"), "cuda": ("cuda", "torchvision")}


def backend(device: torch.device | str = "cpu") -> str:
    """Return the name of the implementation that :func:`deform_conv2d` uses for tensors on ``device``.

    ``cpp`` and ``cuda`` are our kernels for CPUs and NVIDIA GPUs, compiled at first use unless they were installed.
    Without them, a CPU uses ``torch``, a composition of PyTorch's operators, and an NVIDIA GPU uses ``torchvision``.
    The environment variable ``SUPCORE_DEFORM_BACKEND`` is ``auto`` by default; ``torch`` never compiles; ``cpp`` and
    ``cuda`` raise an error if our kernels for that device are missing.
    """
    return _choose(torch.device(device).type, os.environ.get(VARIABLE) or "auto")


# This lets `torch.compile` treat the result as a constant. torch.compiler.assume_constant_result does the same, but
# imports the compiler, which takes 2 s.
backend._dynamo_marked_constant = True  # type: ignore[attr-defined]


def _use_backend(device: str) -> str:
    """Return the :func:`backend` for a call on a type of device, and record it for the provenance."""
    USED_BACKENDS["deform_conv_backend"] = choice = backend(device)
    return choice


_use_backend._dynamo_marked_constant = True  # type: ignore[attr-defined]


@cache
def _choose(device: str, wish: str) -> str:
    """Select the backend for a device type, given the value of ``SUPCORE_DEFORM_BACKEND``."""
    if wish not in BACKENDS:
        raise SupError(f"{VARIABLE}: {wish!r} is not one of {', '.join(BACKENDS)}")
    if device not in _IMPLEMENTATIONS:
        return "torch"
    ours, fallback = _IMPLEMENTATIONS[device]
    if wish == "torch":
        return fallback
    problem = extension.problem(ours)
    if problem is None:
        return ours
    if wish == ours:
        raise SupError(f"{VARIABLE}={wish}: {problem}; fix this or use 'auto'")
    logger.warning("deform_conv2d: uses %s, not our %s kernels: %s", fallback, ours, problem)
    return fallback


def deform_conv2d(
    input: Tensor,
    offset: Tensor,
    weight: Tensor,
    bias: Tensor | None = None,
    stride: Size = 1,
    padding: Size = 0,
    dilation: Size = 1,
    mask: Tensor | None = None,
) -> Tensor:
    """Deformable convolution with the argument order of :func:`torchvision.ops.deform_conv2d`.

    On a CPU, our kernels take 90 % less time and 40 % less memory than torchvision. Compared with the composition of
    PyTorch's operators, they take 45 % less time and 82 % less memory.

    Half-precision arguments, such as those from ``torch.autocast``, are computed in float32. On a CPU or GPU that has
    instructions for bfloat16, our kernels perform the multiplications of a bfloat16 input in bfloat16; offsets, masks
    and sums remain float32. Our kernels return a channels-last output for a channels-last input.

    Args:
        input: N×C×H×W.
        offset: N×(2·G·kh·kw)×H'×W' in pixels, interleaved (dy, dx) per kernel tap and offset group G.
        weight: outputs×(C/groups)×kh×kw.
        bias: outputs, optional.
        stride: the stride of the output grid.
        padding: zeros added around the input; each corner of a sample that is outside contributes 0.
        dilation: spacing of the kernel taps.
        mask: N×(G·kh·kw)×H'×W' modulation factors for the samples, optional.

    Returns:
        N×outputs×H'×W' of the input's dtype.

    Raises:
        ValueError: an argument is invalid or inconsistent with the others.

    Examples:
        Without offsets it is an ordinary convolution; an offset of 1 px to the right shifts the image.

        >>> image = torch.arange(25.0).view(1, 1, 5, 5)
        >>> weight, offset = torch.ones(1, 1, 1, 1), torch.zeros(1, 2, 5, 5)
        >>> torch.equal(deform_conv2d(image, offset, weight), image)
        True
        >>> offset[:, 1] = 1  # dx
        >>> deform_conv2d(image, offset, weight)[0, 0, 0].tolist()
        [1.0, 2.0, 3.0, 4.0, 0.0]
    """
    tensors = {"input": input, "offset": offset, "weight": weight}
    if bias is not None:
        tensors["bias"] = bias
    if mask is not None:
        tensors["mask"] = mask
    stride = _pair(stride, "stride", least=1)
    padding = _pair(padding, "padding", least=0)
    dilation = _pair(dilation, "dilation", least=1)
    _check_shapes(tensors, stride, padding, dilation)

    # Compute in the widest precision of the arguments, in float32 at least.
    dtype = torch.float32
    for tensor in tensors.values():
        dtype = torch.promote_types(dtype, tensor.dtype)

    # The input, weight and bias may be multiplied in bfloat16. Offsets and masks always use at least float32.
    choice = "torch" if is_exporting() else _use_backend(input.device.type)
    input_dtype = input.dtype
    factor_dtype = dtype
    is_ours = choice in ("cpp", "cuda")
    if is_ours and input_dtype == torch.bfloat16 and dtype == torch.float32 and _has_bfloat16(input.device):
        factor_dtype = torch.bfloat16
    input = input.to(factor_dtype)
    offset = offset.to(dtype)
    weight = weight.to(factor_dtype)
    if bias is not None:
        bias = bias.to(factor_dtype)
    if mask is not None:
        mask = mask.to(dtype)

    arguments = (input, offset, weight, bias, stride, padding, dilation, mask)
    if is_ours:
        out = torch.ops.supcore.deform_conv2d(*arguments)
    elif choice == "torchvision":
        import torchvision

        out = torchvision.ops.deform_conv2d(*arguments)
    else:
        out = composed_deform_conv2d(*arguments)
    return out.to(input_dtype)


def _has_bfloat16(device: torch.device) -> bool:
    return fast_precision(device) == "bfloat16"


_has_bfloat16._dynamo_marked_constant = True  # type: ignore[attr-defined]


def _pair(size: Size, name: str, least: int) -> Pair:
    """Validate a setting and return it as (rows, columns). A single integer is used for both."""
    pair = (size, size) if isinstance(size, int) else tuple(size)
    if len(pair) != 2 or min(pair) < least:
        raise ValueError(f"{name} {size} is not one or two integers of at least {least}")
    return pair


def _check_shapes(tensors: dict[str, Tensor], stride: Pair, padding: Pair, dilation: Pair) -> None:
    """Raise a ``ValueError`` that names the first tensor that is inconsistent with the other arguments."""
    device = tensors["input"].device
    for name, tensor in tensors.items():
        if tensor.dim() != 4 and name != "bias":
            raise ValueError(f"{name} {tuple(tensor.shape)} needs 4 dimensions")
        if not (tensor.is_floating_point() and tensor.device == device):
            raise ValueError(f"{name} is {tensor.dtype} on {tensor.device}; floating point on {device} is needed")

    # Check that the weight matches the input.
    input_shape = tuple(tensors["input"].shape)
    weight_shape = tuple(tensors["weight"].shape)
    batch, channels, *image_size = input_shape
    outputs, group_channels, *kernel_size = weight_shape
    if 0 in (channels, *image_size, group_channels, *kernel_size):
        raise ValueError(f"input {input_shape} and weight {weight_shape} must not be empty")
    if channels % group_channels or outputs % (channels // group_channels):
        raise ValueError(f"weight {weight_shape} does not fit an input of {channels} channels")

    # Compute the output size.
    output_size = []
    for axis in (0, 1):
        padded_size = image_size[axis] + 2 * padding[axis]
        places = padded_size - dilation[axis] * (kernel_size[axis] - 1)  # number of kernel positions at stride 1
        if places < 1:
            raise ValueError(f"weight {weight_shape} is larger than the padded input {tuple(image_size)}")
        output_size.append((places - 1) // stride[axis] + 1)

    # Check the shapes of the offset, the mask and the bias.
    taps = kernel_size[0] * kernel_size[1]
    offset_groups = max(1, tensors["offset"].shape[1] // (2 * taps))
    if channels % offset_groups:
        raise ValueError(f"offset has {offset_groups} groups, which do not divide the input's {channels} channels")
    needed = {
        "offset": (batch, 2 * offset_groups * taps, *output_size),
        "mask": (batch, offset_groups * taps, *output_size),
        "bias": (outputs,),
    }
    for name, shape in needed.items():
        if name in tensors and tuple(tensors[name].shape) != shape:
            raise ValueError(f"{name} {tuple(tensors[name].shape)} does not fit the other arguments; {shape} is needed")
