"""Convert the tensors of a file to a network's types, as ``load_state_dict`` does, and check their values."""

from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any

import torch
from torch import Tensor

from supcore.errors import SupError, sanitized
from supcore.networks.loading.entries import has_shape
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

# Name suffix of the batch counters of batch norms. Files from before PyTorch 0.4.1 lack these counters, and evaluation
# does not use them.
BATCH_COUNTER = "num_batches_tracked"


def cast(value: Tensor, dtype: torch.dtype) -> Tensor:
    """Convert a tensor as ``load_state_dict`` does, but without PyTorch's warning about an imaginary part."""
    return (value.real if value.is_complex() and not dtype.is_complex else value).to(dtype)


def check_types(
    path: str | Path, weights: Mapping[str, Tensor], expected: Mapping[str, Tensor], parameters: Collection[str]
) -> None:
    """Report if the conversion to the types of the network changes more than the precision of the weights.

    Args:
        path: the file, for messages.
        weights: the tensors in the file, under the network's names.
        expected: the network's state dict, which contains every name in ``weights``.
        parameters: the names of the network's parameters.

    Raises:
        SupError: the file contains NaN or infinite values for an integer entry, or integers for a real parameter.
    """
    not_finite = []
    changed = []
    integers = []
    for name, value in weights.items():
        dtype = expected[name].dtype
        if value.dtype == dtype or name.endswith(BATCH_COUNTER):
            continue
        drops_imaginary_part = value.is_complex() and not dtype.is_complex
        real = value.real if drops_imaginary_part else value
        is_rounded = _is_integer(dtype) and not real.to(dtype).double().equal(real.double())
        if is_rounded and not _is_finite(real).all():
            not_finite.append(name)
        elif is_rounded or (drops_imaginary_part and value.imag.any()):
            changed.append(name)
        elif _is_integer(value.dtype) and not _is_integer(dtype) and name in parameters:
            integers.append(name)
    _refuse_not_finite(path, not_finite)

    def example(names: list[str]) -> str:
        return f"e.g. {sanitized(names[0])} is {weights[names[0]].dtype} instead of {expected[names[0]].dtype}"

    if changed:
        text = (
            f"{path}: the values of {len(changed)} entries change when converted to the network's data types, "
            f"{example(changed)}"
        )
        report_failed_checks(FailedCheck(f"{text}; if that matters, save the weights in those data types"))
    if integers:
        text = f"{path}: {len(integers)} parameters are stored as integers, {example(integers)}"
        text += "; if they are quantized, their scales are missing, so save them dequantized"
        report_failed_checks(FailedCheck(text, is_strong=True))


def check_finite(path: str | Path, weights: Mapping[str, Any], buffers: Mapping[str, Tensor]) -> None:
    """Raise an error if weights are infinite or NaN in the precision of the network.

    A buffer may be infinite where the network's initial buffer is also infinite, as in an attention mask.
    """
    broken = []
    for name, value in weights.items():
        if not has_shape(value) or value.layout != torch.strided or value.is_quantized:
            continue
        is_fine = _is_finite(value)
        if has_shape(buffers.get(name)) and buffers[name].shape == value.shape:
            is_fine |= value == buffers[name].to(value.device)
        if not is_fine.all():
            broken.append(name)
    _refuse_not_finite(path, broken)


def _is_finite(value: Tensor) -> Tensor:
    """Compute ``value.isfinite()``, including for the float8 dtypes for which PyTorch does not implement it."""
    is_float8 = value.is_floating_point() and value.element_size() == 1
    return (value.float() if is_float8 else value).isfinite()


def _is_integer(dtype: torch.dtype) -> bool:
    return not (dtype.is_floating_point or dtype.is_complex)


def _refuse_not_finite(path: str | Path, names: Collection[str]) -> None:
    if names:
        raise SupError(
            f"{path}: {len(names)} entries are not finite, e.g. {min(names)}; download or train the weights again"
        )
