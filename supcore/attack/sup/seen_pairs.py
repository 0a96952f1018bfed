"""Which stereo pairs a SUP or weights were optimized on, so that nobody tests them on the same ones by mistake.

For each of these pairs, the file has a short hash of the left image. So a pair is recognized in a copied or
renamed file, too.
"""

import logging
from collections.abc import Mapping, Sequence
from hashlib import sha256
from pathlib import Path
from typing import Any

import numpy as np
from torch import nn

from supcore.attack.options import SupOptions
from supcore.attack.predictions import spread
from supcore.attack.sup.optimization import ordered_batches
from supcore.data.image_io import comparable_pixels
from supcore.data.manifest import StereoSample
from supcore.files.tensors import is_safetensors, read_tensors
from supcore.networks._spec.origin import origin_of

logger = logging.getLogger(__name__)

HEADER = "seen_pairs"  # the name of the entry with the hashes, in the header of a SUP's file
MOST = 1000  # the largest number of hashes in a file, where they take 16 KB


def seen_pairs(
    samples: Sequence[StereoSample],
    options: SupOptions,
    start: str | Path | None = None,
    validation: Sequence[StereoSample] = (),
) -> dict[str, list[str]]:
    """The entry for the header of an optimized SUP: hashes of the first thousand pairs that it was made on.

    Args:
        samples: all pairs of the optimization, which may have drawn only some of them.
        options: the options of the optimization.
        start: the file of the SUP that the optimization started from. The pairs of that SUP come first.
        validation: the validation pairs. They are included if they choose among several initializations.
    """
    drawn: list[int] = []
    for batch in ordered_batches(len(samples), options):
        drawn += batch
    first_drawn = list(dict.fromkeys(drawn))[:MOST]  # each pair once, in the order of the optimization
    hashes = [pair_hash(samples[index]) for index in first_drawn]
    if options.selects_on_validation:
        hashes = [*map(pair_hash, validation[:MOST]), *hashes]
    if start:
        _, start_header = read_tensors(start)
        hashes = [*start_header.get(HEADER, []), *hashes]
    return {HEADER: list(dict.fromkeys(hashes))[:MOST]}


def searched_pairs_header(samples: Sequence[StereoSample]) -> dict[str, list[str]]:
    """The entry for the header of a SUP of stripes, which was searched on these pairs."""
    return {HEADER: [pair_hash(sample) for sample in samples]}


def tuning_header(network: nn.Module, samples: Sequence[StereoSample]) -> dict[str, list[str]]:
    """The entry for the header of weights: up to a thousand pairs of this fine-tuning, and those of earlier ones."""
    hashes = [pair_hash(samples[index]) for index in spread(range(len(samples)), MOST)]
    return {HEADER: list(dict.fromkeys([*hashes, *tuning_hashes(network)]))}


def warn_of_seen_pairs(sup: str | Path, samples: Sequence[StereoSample]) -> None:
    """Warn if the SUP in a file was made on some of these pairs. A file without hashes gives no warning."""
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
    """The first twelve digits of a hash of the pair's left image."""
    return pixel_hash(comparable_pixels(sample.left))


def pixel_hash(image: np.ndarray) -> str:
    """The :func:`pair_hash` of an image in memory, H×W×3 uint8."""
    return sha256(image.tobytes()).hexdigest()[:12]


def recorded_hashes(header: Mapping[str, Any]) -> list[str]:
    """The hashes in a header, which anybody may have written."""
    hashes = header.get(HEADER)
    return [str(value) for value in hashes] if isinstance(hashes, list) else []


def tuning_hashes(network: nn.Module) -> list[str]:
    """The hashes in the files of weights that were loaded into a network, or into a part of it."""
    hashes = []
    for part in network.modules():
        hashes += [str(value) for value in origin_of(part).seen_pairs or ()]
    return hashes
