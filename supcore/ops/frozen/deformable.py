"""Deformable convolution with fixed weights, computed by our kernels; see ``csrc/convolution/deformable.h``."""

import ctypes
import os
from functools import partial
from typing import Any

import torch
from torch import Tensor

from supcore.ops.allocation import empty_channels_last
from supcore.ops.convolution_kernels import ACTIVATIONS, LANES, Method, Shape, kernels
from supcore.ops.deform_conv import VARIABLE
from supcore.ops.deform_conv_fallback import composed_deform_conv2d
from supcore.ops.frozen.convolution import ELU, Activation, BeforeActivation, FrozenConvolution, check_readable
from supcore.ops.frozen.packed_weights import filled_up, pack
from supcore.ops.second_derivatives import plain_gradients
from supcore.utils.runtime.provenance import USED_BACKENDS

THREADS_OF_A_GROUP = 2  # with more threads per image and offset group, prefer `deform_conv2d` for gradients


class _Maps(ctypes.Structure):
    """The offsets and mask logits, as passed to the kernels."""

    _fields_ = (("values", ctypes.c_void_p), ("groups", ctypes.c_int64), ("gain", ctypes.c_float))


def replaces_operator(input: Tensor, groups: int) -> bool:
    """Whether an accelerated layer should call :func:`convolve_deformably` in place of ``deform_conv2d``.

    The backward pass of :func:`convolve_deformably` uses only one thread per image and channel group, whereas that of
    ``deform_conv2d`` uses all threads.
    """
    if os.environ.get(VARIABLE) == "torch":
        return False
    needs_gradient = torch.is_grad_enabled() and input.requires_grad
    return not needs_gradient or torch.get_num_threads() <= THREADS_OF_A_GROUP * len(input) * groups


def convolve_deformably(
    plain: FrozenConvolution,
    input: Tensor,
    maps: Tensor,
    *,
    gain: float = 1.0,
    shortcut: Tensor | None = None,
    activation: Activation | None = None,
) -> Tensor:
    """Compute ``activation(deform_conv2d(input, offsets, …, mask=2 * sigmoid(logits)) + shortcut)``.

    The output is channels-last, and differentiable with respect to ``input``, ``maps`` and ``shortcut``.

    Args:
        plain: the ordinary convolution that provides the weight (K taps), bias, stride, padding and dilation.
        input: N×C×H×W, float32 on the CPU.
        maps: N×3GK×h×w for G channel groups: 2GK offsets in pixels and GK mask logits, after scaling by ``gain``.
        gain: the factor by which ``maps`` is multiplied.
        shortcut: optional, N×outputs×h×w.
        activation: optional activation.
    """
    outputs, inputs, rows, columns = plain.weight.shape
    groups = maps.shape[1] // (3 * rows * columns)
    if groups == 0 or inputs % groups:
        raise ValueError(f"convolution: maps of {maps.shape[1]} channels do not fit {inputs} inputs")
    check_readable("input", input, (len(input), inputs, *input.shape[-2:]))
    check_readable("maps", maps, (len(input), 3 * groups * rows * columns, *maps.shape[-2:]))
    if shortcut is not None:
        check_readable("shortcut", shortcut, (len(input), outputs, *maps.shape[-2:]))

    USED_BACKENDS.setdefault("deform_conv_backend", "cpp")  # do not overwrite a fallback backend that was recorded
    tensors = [None if tensor is None else _channels_last(tensor) for tensor in (input, maps, shortcut)]
    # Fuse only ELU: PyTorch computes the other activations about as fast, and provides their gradients.
    output: Tensor = _Convolve.apply(*tensors, plain, groups, gain, activation == ELU)
    return output if activation in (None, ELU) else activation.in_place(output)


class _Convolve(torch.autograd.Function):
    """Autograd function for the deformable kernels. The arguments must be validated and channels-last."""

    @staticmethod
    def forward(
        ctx: Any,
        input: Tensor,
        maps: Tensor,
        shortcut: Tensor | None,
        plain: FrozenConvolution,
        groups: int,
        gain: float,
        has_elu: bool,
    ) -> Tensor:
        outputs, inputs, *kernel = plain.weight.shape
        axes = zip(input.shape[2:], maps.shape[2:], kernel, plain.stride, plain.padding, plain.dilation, strict=True)
        shape = Shape(Method.DIRECT, False, len(input), inputs, outputs, (1, 1, 1, 1, 0, 1), *axes)
        lanes = LANES[plain.instructions]
        weight = pack(plain.weight, Method.DIRECT, lanes)
        bias = filled_up(weight.new_zeros(outputs) if plain.bias is None else plain.bias, lanes)
        output = empty_channels_last(len(input), outputs, *maps.shape[2:])

        convolve = kernels(plain.instructions).convolve_deformably
        sampling = _Maps(maps.data_ptr(), groups, gain)
        _call(convolve, shape, sampling, (input, weight, bias, shortcut, output), has_elu * ACTIVATIONS["elu"], 0.0)
        ctx.save_for_backward(input, maps, output if has_elu else None)
        ctx.settings = (plain, shape, groups, gain)
        return output

    @staticmethod
    def backward(ctx: Any, grad: Tensor) -> tuple[Tensor | None, ...]:
        plain, shape, groups, gain = ctx.settings
        input, maps, output = ctx.saved_tensors
        if output is not None and torch.is_grad_enabled():  # a second derivative also depends on the output
            grad = torch.ops.aten.elu_backward(grad, 1.0, 1.0, 1.0, True, output)
        elif output is not None:
            grad = BeforeActivation.apply(grad, output, ELU, plain.instructions)
        others = (grad if ctx.needs_input_grad[2] else None, None, None, None, None)
        if torch.is_grad_enabled():
            return *plain_gradients(partial(_composed, plain, gain), grad, input, maps), *others

        # For each group, a 1×1 convolution maps the output gradient to the gradients of the taps × channels samples.
        adjoints = [part.permute(2, 3, 1, 0).flatten(0, 2)[..., None, None] for part in plain.weight.chunk(groups, 1)]
        weight = torch.stack([pack(part, Method.DIRECT, LANES[plain.instructions]) for part in adjoints])
        input, maps, grad = map(_channels_last, (input, maps, grad))  # a hook may have changed the memory layout
        of_input = empty_channels_last(*input.shape).zero_()
        of_maps = empty_channels_last(*maps.shape)
        differentiate = kernels(plain.instructions).deformable_gradients
        _call(differentiate, shape, _Maps(maps.data_ptr(), groups, gain), (input, weight, grad, of_input, of_maps))
        return of_input, of_maps, *others


def _composed(plain: Any, gain: float, input: Tensor, maps: Tensor) -> Tensor:
    """Compute the deformable convolution with PyTorch's operators, without the bias."""
    offsets, logits = (gain * maps).split(2 * maps.shape[1] // 3, dim=1)
    settings = (plain.stride, plain.padding, plain.dilation)
    return composed_deform_conv2d(input, offsets, plain.weight, None, *settings, 2 * torch.sigmoid(logits))


def _channels_last(tensor: Tensor) -> Tensor:
    return tensor.contiguous(memory_format=torch.channels_last)


def _call(kernel: Any, shape: Shape, maps: _Maps, tensors: tuple[Tensor | None, ...], *settings: float) -> None:
    pointers = [None if tensor is None else tensor.data_ptr() for tensor in tensors]
    if not kernel(ctypes.byref(shape), ctypes.byref(maps), *pointers, *settings, torch.get_num_threads()):
        raise MemoryError("not enough memory for a convolution")
