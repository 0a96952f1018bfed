"""Fine-tuned weights that are stored as their difference from a pretrained checkpoint.

A difference file contains only the weight changes from fine-tuning, in float16. Adding them in float32 yields
bit-identical weights on every CPU.
"""

from pathlib import Path
from typing import Any

import torch
from torch import nn

from supcore.errors import SupError
from supcore.networks.loading.learned_ranges import note_learned_range
from supcore.networks.spec.origin_and_options import WeightsOrigin, record_origin
from supcore.utils.files import sha256
from supcore.utils.files.package_files import resolve_path
from supcore.utils.files.tensors import read_tensors
from supcore.utils.runtime.resume import network_identity

BASE = "difference_from"  # header key for the SHA-256 of the pretrained checkpoint


def origin_header(original: nn.Module, original_share: float) -> dict[str, Any]:
    """Return the header entries that describe the original weights: their hash, and their blend fraction in [0, 1)."""
    return {"original_hash": network_identity(original)["weights"][:16], "original_share": original_share}


def add_difference(
    network: nn.Module, checkpoint: str | Path, path: str, expected_hash: str, original_share: float = 0.0
) -> None:
    """Turn the pretrained weights of a network into the fine-tuned weights.

    Args:
        network: a network that has just been loaded from ``checkpoint``.
        checkpoint: the file of the pretrained weights.
        path: a file of format 6, with the difference of each changed weight under its name.
        expected_hash: the SHA-256 of that file, or a prefix of it. Without this check, a damaged file would load.
        original_share: the fraction of the pretrained weights in the result, in [0, 1).

    Raises:
        SupError: the file is damaged, or belongs to another checkpoint.
    """
    file = resolve_path(path)
    differences, header = read_tensors(file)
    if not sha256(file).startswith(expected_hash):
        raise SupError(f"{path}: does not match its sha256 in the weights registry; restore it, or reinstall supcore")
    if header.get(BASE) != sha256(checkpoint):
        raise SupError(f"{path}: is not a difference from {checkpoint}; correct its entry in the weights registry")
    header |= origin_header(network, original_share)
    with torch.no_grad():
        for name, weight in network.state_dict().items():
            if name in differences:
                # Multiply and add separately: only some CPUs would fuse the two, which changes the rounding.
                weight.add_((1 - original_share) * differences[name].to(weight))
    record_origin(network, WeightsOrigin.from_header(header))
    note_learned_range(network, header)
