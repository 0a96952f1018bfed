"""Track the stereo pairs that a SUP or weights were optimized on, to detect accidental testing on the same pairs.

The header of the SUP or weights file stores a short hash of each pair's left image, so pairs are recognized even if
their files are copied or renamed.
"""

import logging
from collections.abc import Mapping, Sequence
from hashlib import sha256
from itertools import chain
from pathlib import Path
from typing import Any

import numpy as np
from torch import nn

from supcore.attack.options import SupOptions
from supcore.attack.search_utils import evenly_spaced
from supcore.attack.sup.run import ordered_batches
from supcore.data.dataset import StereoDataset
from supcore.data.given_pairs import original_of
from supcore.data.image_io import comparable_pixels
from supcore.data.manifest import StereoSample
from supcore.networks.spec.origin_and_options import origin_of
from supcore.perturbation import StereoPerturbation
from supcore.utils.files.tensors import is_safetensors, read_tensors

logger = logging.getLogger(__name__)

HEADER = "seen_pairs"  # the name of the entry with the hashes, in the header of a SUP's file
MOST = 1000  # the maximum number of hashes in a file; 1000 hashes occupy 16 KB


def finish_sup(sup: StereoPerturbation, entries: Mapping[str, Any], *used: tuple[StereoDataset, Sequence[int]]) -> None:
    """Record in a SUP how it was made, so that every file that :meth:`StereoPerturbation.save` writes contains this.

    Args:
        sup: the finished SUP. The pairs that it had seen before its optimization remain listed, and come first.
        entries: the header entries that describe the result.
        used: each dataset that was used to optimize or select the SUP, with the indices of the used pairs.
    """
    hashes = recorded_hashes(sup._header)
    for pairs, indices in used:
        hashes += [_hash_in(pairs, index) for index in indices[:MOST]]
    sup._header = {**entries, HEADER: list(dict.fromkeys(hashes))[:MOST]}


def _hash_in(pairs: StereoDataset, index: int) -> str:
    """Return the hash of a dataset's pair, before it is resized or cropped if the dataset provides that version."""
    original = original_of(pairs, index)
    if isinstance(original, StereoSample):
        return pair_hash(original)
    return pixel_hash(original.left.permute(1, 2, 0).numpy())


def drawn_pairs(count: int, options: SupOptions) -> list[int]:
    """List the indices of the training pairs that an optimization uses, each once and in the order of their use."""
    return list(dict.fromkeys(chain.from_iterable(ordered_batches(count, options))))


def searched_pairs_header(samples: Sequence[StereoSample]) -> dict[str, list[str]]:
    """Return the header entry of a stripe SUP: the hashes of the pairs that the search used."""
    return {HEADER: [pair_hash(sample) for sample in samples]}


def tuning_header(network: nn.Module, samples: Sequence[StereoSample]) -> dict[str, list[str]]:
    """Return a weights file's header entry: hashes of up to 1000 pairs of this fine-tuning run, and of earlier runs."""
    hashes = [pair_hash(samples[index]) for index in evenly_spaced(range(len(samples)), MOST)]
    return {HEADER: list(dict.fromkeys([*hashes, *tuning_hashes(network)]))}


def tuning_header_of(network: nn.Module, pairs: StereoDataset, indices: Sequence[int]) -> dict[str, list[str]]:
    """Return the :func:`tuning_header` for some pairs of a dataset, which need not have files."""
    hashes = [_hash_in(pairs, index) for index in evenly_spaced(indices, MOST)]
    return {HEADER: list(dict.fromkeys([*hashes, *tuning_hashes(network)]))}


def warn_of_seen_pairs(sup: str | Path, samples: Sequence[StereoSample]) -> None:
    """Warn if the SUP in a file was optimized on any of these pairs. Files without pair hashes are not checked."""
    if not is_safetensors(sup):
        return
    _, header = read_tensors(sup)
    hashes = header.get(HEADER)
    if not hashes:
        return
    seen = [sample for sample in samples if pair_hash(sample) in hashes]
    if seen:
        logger.warning(
            "%s: was optimized on %d of these %d pairs; test it on other pairs", sup, len(seen), len(samples)
        )


def pair_hash(sample: StereoSample) -> str:
    """Return the first twelve hexadecimal digits of a hash of the pair's left image."""
    return pixel_hash(comparable_pixels(sample.left))


def pixel_hash(image: np.ndarray) -> str:
    """Return the :func:`pair_hash` of an image in memory, H×W×3 uint8."""
    return sha256(image.tobytes()).hexdigest()[:12]


def recorded_hashes(header: Mapping[str, Any]) -> list[str]:
    """Return the pair hashes in an untrusted file header, or an empty list if the entry is missing or malformed."""
    hashes = header.get(HEADER)
    return [str(value) for value in hashes] if isinstance(hashes, list) else []


def tuning_hashes(network: nn.Module) -> list[str]:
    """Return the pair hashes stored in the weights files that were loaded into a network or its submodules."""
    hashes = []
    for part in network.modules():
        hashes += [str(value) for value in origin_of(part).seen_pairs or ()]
    return hashes
