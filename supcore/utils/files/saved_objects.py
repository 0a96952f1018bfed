"""The allowlist for ``torch.save`` files: safe constructors for tensors, plain values and training settings.

The arguments come from untrusted files, so every function validates them, and none allocates more than it receives.
"""

import argparse
import re
from collections import Counter, OrderedDict
from dataclasses import dataclass
from functools import cache, partial
from pathlib import PurePosixPath
from typing import Any, NoReturn

import numpy as np
import torch
from torch import Tensor, nn

from supcore.utils.files.pickle_placeholder import Placeholder
from supcore.utils.files.pickles import ForbiddenError, checked_key

_MOST_DIMENSIONS = 64

# Maps the prefix of a storage or tensor class name, such as `Float` in `FloatStorage`, to its dtype.
_KINDS = {
    "Double": torch.float64,
    "Float": torch.float32,
    "Half": torch.float16,
    "BFloat16": torch.bfloat16,
    "Long": torch.int64,
    "Int": torch.int32,
    "Short": torch.int16,
    "Char": torch.int8,
    "Byte": torch.uint8,
    "Bool": torch.bool,
    "ComplexDouble": torch.complex128,
    "ComplexFloat": torch.complex64,
}
# Quantized storages are read only so that the storages after them in the file can be reached.
_QUANTIZED_KINDS = {
    "QInt8": torch.qint8,
    "QUInt8": torch.quint8,
    "QInt32": torch.qint32,
    "QUInt4x2": torch.quint4x2,
    "QUInt2x4": torch.quint2x4,
}


class UnusualTensorError(Exception):
    """A file contains a tensor that is not a plain dense array. The message is its kind, such as ``sparse``."""


# ---- tensors ---------------------------------------------------------------------------------------------------------
@dataclass(frozen=True, eq=False)
class Storage:
    """A memory buffer that one or more tensors share.

    Attributes:
        dtype: the type of the elements.
        content: the bytes, as a 1-D uint8 tensor. They may be filled in after the tensors are created.
    """

    dtype: torch.dtype
    content: Tensor


def whole_numbers(values: Any) -> tuple[int, ...]:
    """Validate sizes, strides or offsets from a file: at most 64 non-negative integers, each below 2**63."""
    if not isinstance(values, tuple | list) or len(values) > _MOST_DIMENSIONS:
        raise ValueError("a size is not a short list")
    if not all(isinstance(value, int) and 0 <= value < 2**63 for value in values):
        raise ValueError("a size, stride or offset is not an integer")
    return tuple(values)


def _view(storage: Storage, offset: Any, shape: Any, strides: Any, dtype: torch.dtype | None = None) -> Tensor:
    """Create a tensor as a view of a storage, after checking that the view stays within the storage's bounds."""
    if not isinstance(storage, Storage):
        raise ValueError("a tensor has no storage")
    dtype = storage.dtype if dtype is None else dtype
    if not isinstance(dtype, torch.dtype):
        raise UnusualTensorError("of an unknown type")
    if dtype in _QUANTIZED_KINDS.values():
        raise UnusualTensorError("quantized")
    (offset,) = whole_numbers([offset])
    shape = whole_numbers(shape)
    strides = whole_numbers(strides)
    last = offset + sum((size - 1) * stride for size, stride in zip(shape, strides, strict=True))
    if 0 not in shape and (last + 1) * dtype.itemsize > len(storage.content):
        raise ValueError("a tensor reaches beyond its storage")
    return torch.empty(0, dtype=dtype, device="cpu").set_(storage.content.untyped_storage(), offset, shape, strides)


def _tensor_v2(
    storage: Storage, offset: Any, shape: Any, strides: Any, requires_grad: bool, _hooks: Any, flags: Any = None
) -> Tensor:
    return _tensor_v3(storage, offset, shape, strides, requires_grad, _hooks, None, flags)


def _tensor_v3(
    storage: Storage,
    offset: Any,
    shape: Any,
    strides: Any,
    requires_grad: bool,
    _hooks: Any,
    dtype: torch.dtype | None,
    flags: Any = None,
) -> Tensor:
    tensor = _view(storage, offset, shape, strides, dtype)
    if flags is not None and not isinstance(flags, dict):
        raise ValueError("the flags of a tensor are not a dictionary")
    if flags and flags.get("conj") is True:
        tensor = tensor.conj()
    if flags and flags.get("neg") is True:
        tensor = torch._neg_view(tensor)
    return tensor.requires_grad_(requires_grad is True)


def _checked(tensor: Any) -> Tensor:
    if isinstance(tensor, Placeholder):
        raise UnusualTensorError(tensor.description)
    if not isinstance(tensor, Tensor):
        raise ValueError("a tensor is missing")
    return tensor


def _parameter(tensor: Any = None, requires_grad: bool = True, _hooks: Any = None, state: Any = None) -> nn.Parameter:
    parameter = nn.Parameter(_empty_tensor() if tensor is None else _checked(tensor), requires_grad is True)
    _set_attributes(parameter, state)
    return parameter


def _tensor_with_attributes(allowed: dict[str, Any], make: Any, kind: Any, arguments: Any, state: Any) -> Tensor:
    """Rebuild a tensor that has Python attributes or belongs to a user-defined subclass."""
    tensor = _plain_tensor(allowed, make, kind, arguments)
    if kind is not _empty_tensor:
        tensor = tensor.as_subclass(kind)
    _set_attributes(tensor, state)
    return tensor


def _plain_tensor(allowed: dict[str, Any], make: Any, _kind: Any, arguments: Any, _state: Any = None) -> Tensor:
    """Rebuild only the data of a tensor, dropping its Python attributes and its subclass."""
    if not any(make is allowed[name] for name in allowed if name.startswith("torch._utils.")):
        raise ForbiddenError
    return _checked(make(*_listed(arguments)[:9]))


def _empty_tensor(dtype: torch.dtype = torch.float32) -> Tensor:
    """Create an empty tensor. Files from before PyTorch 0.2 then assign its storage through the pickled state."""
    if dtype not in _KINDS.values():
        raise ValueError("a tensor has no type")
    return torch.empty(0, dtype=dtype, device="cpu")


def _unusual(kind: str, *_: Any) -> NoReturn:
    raise UnusualTensorError(kind)


# ---- plain values ----------------------------------------------------------------------------------------------------
def _dictionary(kind: type[dict[Any, Any]], entries: Any = ()) -> dict[Any, Any]:
    dictionary = kind()
    for key, value in entries.items() if isinstance(entries, dict) else _listed(entries):
        dictionary[checked_key(key)] = value
    return dictionary


def _listed(values: Any) -> Any:
    """Check that a value is a list or tuple. A tensor is rejected, since it can be far longer than its stored data."""
    if not isinstance(values, list | tuple):
        raise ValueError("a list is missing")
    return values


def _set(members: Any = ()) -> set[Any]:
    return set(map(checked_key, _listed(members)))


def _simple(kind: Any, types: tuple[type, ...], *arguments: Any) -> Any:
    """Instantiate ``kind`` after checking that every argument is an instance of ``types``."""
    if not all(isinstance(argument, types) for argument in arguments):
        raise ValueError(f"wrong values for {kind.__name__}")
    return kind(*arguments)


def _encoded(text: str, encoding: str) -> bytes:
    """Rebuild bytes that protocol 2 stored as Latin-1 text. Other encodings are rejected to avoid codec imports."""
    if not isinstance(text, str) or encoding not in ("latin1", "latin-1"):
        raise ForbiddenError("_codecs.encode")
    return text.encode("latin-1")


def _bytearray(content: Any = b"", encoding: str | None = None) -> bytearray:
    return _simple(bytearray, (bytes,), content if encoding is None else _encoded(content, encoding))


def _layout(name: str) -> torch.layout:
    if name != "torch.strided":
        raise UnusualTensorError("sparse")
    return torch.strided


# ---- objects that training scripts save with the weights -------------------------------------------------------------
class _NumberType:
    """A safe replacement for ``numpy.dtype`` during unpickling.

    With a damaged pickle, NumPy's own class may crash Python or allocate an arbitrary amount of memory.
    """

    def __init__(self, name: str, *_: Any) -> None:
        if not re.fullmatch("b1|[fiu][1248]", name):
            raise ValueError(f"unknown data type {name!r}")
        self.type = np.dtype(name)

    def __setstate__(self, state: Any) -> None:
        if state[1] not in ("<", ">", "|"):
            raise ValueError("unknown byte order")
        self.type = self.type.newbyteorder(state[1])


def _scalar(number_type: _NumberType | np.dtype[Any], content: bytes | str) -> Any:
    """Rebuild a NumPy scalar from its bytes, or from a Python 2 string."""
    if isinstance(content, str):
        content = content.encode("utf-8", "surrogateescape")
    if not isinstance(number_type, _NumberType | np.dtype):
        raise ValueError("a number has no type")
    return np.frombuffer(content, number_type.type)[0]


class _Settings(dict[str, Any]):
    """Replaces the dictionary class in which PyTorch Lightning saves the hyperparameters of a training run."""

    def __init__(self, *_: Any) -> None:
        pass


class _Setting:
    """An inert replacement for OmegaConf's configuration classes, and for the value types that they reference.

    Ordinary dictionaries and lists are unaffected, because pickle stores them without a class name.
    """

    def __init__(self, *_: Any) -> None:
        pass


_OMEGACONF = {
    "omegaconf.base": "ContainerMetadata Metadata UnionNode",
    "omegaconf.dictconfig": "DictConfig",
    "omegaconf.listconfig": "ListConfig",
    "omegaconf.nodes": "AnyNode BooleanNode BytesNode EnumNode FloatNode IntegerNode PathNode StringNode",
    "typing": "Any",
    "collections": "defaultdict",
    "builtins": "bool bytes dict float int list str tuple",
}


def _numpy_scalars() -> dict[str, Any]:
    """Return the allowlist entries for NumPy scalars, such as saved losses, under the old and new module names."""
    return {
        "numpy.dtype": _NumberType,
        "numpy.core.multiarray.scalar": _scalar,
        "numpy._core.multiarray.scalar": _scalar,
    }


def _settings() -> dict[str, Any]:
    """Return the allowlist entries for training settings and paths, under the old and new module names."""
    names: dict[str, Any] = {
        "argparse.Namespace": argparse.Namespace,
        "lightning_fabric.utilities.data.AttributeDict": _Settings,
        "pytorch_lightning.utilities.parsing.AttributeDict": _Settings,
    }
    for module in ("pathlib", "pathlib._local"):
        for name in ("PosixPath", "WindowsPath"):
            names[f"{module}.{name}"] = partial(_simple, PurePosixPath, (str,))
    for module, classes in _OMEGACONF.items():
        for name in classes.split():
            names[f"{module}.{name}"] = _Setting
    return names


# ---- the complete allowlists, and object states ----------------------------------------------------------------------
@cache
def _of_pytorch() -> dict[str, Any]:
    """Return the allowlist entries for the names that PyTorch's safe loader accepts. Storage classes map to dtypes."""
    names: dict[str, Any] = {
        "collections.OrderedDict": partial(_dictionary, OrderedDict),
        "collections.Counter": partial(_dictionary, Counter),
        "builtins.set": _set,
        "builtins.complex": partial(_simple, complex, (float, int)),
        "builtins.bytearray": _bytearray,
        "_codecs.encode": _encoded,
        "torch.Size": lambda sizes: torch.Size(_simple_sizes(sizes)),
        "torch.device": partial(_simple, torch.device, (str, int)),
        "torch.serialization._get_layout": _layout,
        "torch.Tensor": _empty_tensor,
        "torch.storage.UntypedStorage": torch.uint8,
        "torch.nn.parameter.Parameter": _parameter,
        "torch._utils._rebuild_parameter": _parameter,
        "torch._utils._rebuild_parameter_with_state": _parameter,
        "torch._utils._rebuild_tensor": _view,
        "torch._utils._rebuild_tensor_v2": _tensor_v2,
        "torch._utils._rebuild_tensor_v3": _tensor_v3,
        "torch._utils._rebuild_device_tensor_from_cpu_tensor": lambda tensor, *_: _checked(tensor),
        "torch._utils._rebuild_sparse_tensor": partial(_unusual, "sparse"),
        "torch._utils._rebuild_nested_tensor": partial(_unusual, "nested"),
        "torch._utils._rebuild_meta_tensor_no_storage": partial(_unusual, "without content"),
        "torch._utils._rebuild_qtensor": partial(_unusual, "quantized"),
        "torch._utils._rebuild_wrapper_subclass": partial(_unusual, "a wrapper"),
    }
    names["torch._tensor._rebuild_from_type_v2"] = partial(_tensor_with_attributes, dict(names))
    for value in list(vars(torch).values()):
        if type(value) in (torch.dtype, torch.qscheme):
            names[str(value)] = value
    for module in ("torch", "torch.cuda"):
        for kind, dtype in _KINDS.items():
            names[f"{module}.{kind}Storage"] = dtype
            names[f"{module}.{kind}Tensor"] = partial(_empty_tensor, dtype)
    for kind, dtype in _QUANTIZED_KINDS.items():
        names[f"torch.{kind}Storage"] = dtype
    return names


def _simple_sizes(sizes: Any) -> list[int]:
    if not all(isinstance(size, int) for size in _listed(sizes)):
        raise ValueError("a size is not an integer")
    return list(sizes)


def allowed_names() -> dict[str, Any]:
    """Return the full allowlist, including the classes that the user registered with PyTorch's ``add_safe_globals``."""
    names = _settings() | _numpy_scalars()
    for entry in torch.serialization.get_safe_globals():
        value, name = entry if isinstance(entry, tuple) else (entry, f"{entry.__module__}.{entry.__qualname__}")
        names[name] = value
    return names | _of_pytorch()


def names_for_weights() -> dict[str, Any]:
    """Return the allowlist for loading weights: tensors, without subclasses or attributes, and plain values."""
    names = _numpy_scalars() | _of_pytorch()
    plain_tensor = partial(_plain_tensor, dict(names))
    # Files written before PyTorch 1.11 use this function name.
    names["torch._tensor._rebuild_from_type"] = plain_tensor
    names["torch._tensor._rebuild_from_type_v2"] = plain_tensor
    names["torch._utils._rebuild_parameter_with_state"] = lambda tensor, *_: _checked(tensor)
    return names


def set_state(classes: set[type], target: Any, state: Any) -> None:
    """Apply a pickled state to an object.

    Args:
        classes: the allowed classes, whose instances may have a state.
        target: an object that was constructed from the file.
        state: the object's attributes, or the data of a tensor or parameter from an early PyTorch version.
    """
    kind = type(target)
    if kind is Tensor:
        target.data = _view(*state[:4])
    elif kind is nn.Parameter:
        # Only files written before PyTorch 0.4 store a parameter's data as its state.
        target.requires_grad_(False)
        target.data = _checked(state[0])
        target.requires_grad_(state[3] is True)
    elif kind not in classes and isinstance(target, np.dtype) and state[1] in (target.str[0], "|"):
        pass  # another library has allowlisted `numpy.dtype`, and the byte order is already correct
    elif kind not in classes and kind is not OrderedDict:
        raise ForbiddenError
    elif hasattr(kind, "__setstate__"):
        kind.__setstate__(target, state)
    else:
        _set_attributes(target, state)


def _set_attributes(target: Any, state: Any) -> None:
    """Set attributes from a state dictionary or an (attributes, slots) pair, without ever shadowing a method."""
    attributes, slots = state if isinstance(state, tuple) else (state, None)
    for name, value in (attributes or {}).items():
        if not (isinstance(name, str) and callable(getattr(type(target), name, None))):
            vars(target)[name] = value
    for name, value in (slots or {}).items():
        if name not in getattr(type(target), "__slots__", ()) and hasattr(type(target), name):
            raise ForbiddenError
        setattr(target, name, value)
