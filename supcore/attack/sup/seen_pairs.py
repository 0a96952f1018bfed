"""Record in the header of a SUP or of weights which stereo pairs they were optimized on."""

from collections.abc import Mapping, Sequence
from itertools import chain
from typing import Any

import torch
from torch import nn

from supcore.attack.options import SupOptions
from supcore.attack.search_utils import evenly_spaced
from supcore.attack.sup.run import ordered_batches
from supcore.data.dataset import StereoDataset
from supcore.data.manifest import StereoSample
from supcore.evaluation.pair_hashes import HEADER, hash_in, pair_hash, recorded_hashes
from supcore.networks.spec.origin_and_options import origin_of
from supcore.perturbation import StereoPerturbation

MOST = 1000  # the maximum number of hashes in a file; 1000 hashes occupy 16 KB


def finish_sup(
    sup: StereoPerturbation,
    entries: Mapping[str, Any],
    device: torch.device,
    *used: tuple[StereoDataset, Sequence[int]],
) -> None:
    """Record in a SUP how it was made, so that every file that :meth:`StereoPerturbation.save` writes contains this.

    Args:
        sup: the finished SUP. The pairs that it had seen before its optimization remain listed, and come first.
        entries: the header entries that describe the result.
        device: the device that has finished the SUP. Its type is recorded.
        used: each dataset that was used to optimize or select the SUP, with the indices of the used pairs.
    """
    hashes = recorded_hashes(sup._header)
    for pairs, indices in used:
        hashes += [hash_in(pairs, index) for index in indices[:MOST]]
    sup._header = {**entries, "device": device.type, HEADER: list(dict.fromkeys(hashes))[:MOST]}


def drawn_pairs(count: int, options: SupOptions) -> list[int]:
    """List the indices of the training pairs that an optimization uses, each once and in the order of their use."""
    return list(dict.fromkeys(chain.from_iterable(ordered_batches(count, options))))


def tuning_header(network: nn.Module, samples: Sequence[StereoSample]) -> dict[str, list[str]]:
    """Return a weights file's header entry: hashes of up to 1000 pairs of this fine-tuning run, and of earlier runs."""
    hashes = [pair_hash(samples[index]) for index in evenly_spaced(range(len(samples)), MOST)]
    return {HEADER: list(dict.fromkeys([*hashes, *tuning_hashes(network)]))}


def tuning_header_of(network: nn.Module, pairs: StereoDataset, indices: Sequence[int]) -> dict[str, list[str]]:
    """Return the :func:`tuning_header` for some pairs of a dataset, which need not have files."""
    hashes = [hash_in(pairs, index) for index in evenly_spaced(indices, MOST)]
    return {HEADER: list(dict.fromkeys([*hashes, *tuning_hashes(network)]))}


def tuning_hashes(network: nn.Module) -> list[str]:
    """Return the pair hashes stored in the weights files that were loaded into a network or its submodules."""
    hashes = []
    for part in network.modules():
        hashes += [str(value) for value in origin_of(part).seen_pairs or ()]
    return hashes
