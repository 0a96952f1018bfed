"""Read the weight files of NVIDIA's TensorRT samples, such as ``trt_weights.bin``.

Such a file is a sequence of records: a name in ASCII, a zero byte, the number of values as an unsigned 32-bit integer,
and the values in float32, all little-endian. The file does not store tensor shapes.
"""

import re
from pathlib import Path

import numpy as np
import torch
from torch import Tensor

from supcore.errors import SupError
from supcore.utils.files.tensors import existing

_LONGEST_NAME = 200
_HEAD = re.compile(rb"([A-Za-z][\w./]{0,%d})\0(?!\0{4})(.{4})" % (_LONGEST_NAME - 1), re.DOTALL)


def is_tensorrt_weights(path: str | Path) -> bool:
    """Return whether a file begins like a TensorRT sample weight file."""
    with existing(path).open("rb") as stream:
        return _HEAD.match(stream.read(_LONGEST_NAME + 5)) is not None


def read_tensorrt_weights(path: str | Path) -> dict[str, Tensor]:
    """Read all weights from the file as 1-D tensors, keyed by name.

    Raises:
        SupError: the file is truncated, or its values are not float32.
    """
    content = existing(path).read_bytes()
    records: dict[str, Tensor] = {}
    position = 0
    while position < len(content):
        head = _HEAD.match(content, position)
        count = int.from_bytes(head[2], "little") if head else 0
        if head is None or head[1].decode() in records or head.end() + 4 * count > len(content):
            raise SupError(
                f"{path}: weights for TensorRT that are damaged at byte {position}, or not in float32; "
                "download trt_weights.bin again"
            )
        values = np.frombuffer(content, "<f4", count, offset=head.end())
        records[head[1].decode()] = torch.from_numpy(values.astype(np.float32))
        position = head.end() + 4 * count
    return records
