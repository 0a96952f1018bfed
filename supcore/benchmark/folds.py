"""Split the benchmark's pairs into folds, so that perturbations are optimized and evaluated at different locations."""

from collections.abc import Sequence
from dataclasses import dataclass

from supcore.attack.sup.seen_pairs import pair_hash, pixel_hash
from supcore.benchmark.pairs import BenchmarkPairs
from supcore.data.dataset import StereoPair
from supcore.data.manifest import StereoSample


@dataclass(frozen=True)
class Fold:
    """A subset of the benchmark's test pairs, and the training pairs on which its perturbations are optimized.

    Attributes:
        number: the number of the fold, from 1.
        attacked: the pairs to optimize on.
        tested: the pairs to measure on.
        attacked_hashes: the hashes of the ``attacked`` pairs, see :mod:`supcore.attack.sup.seen_pairs`.
        tested_hashes: the hashes of the ``tested`` pairs.
    """

    number: int
    attacked: Sequence[StereoPair]
    tested: Sequence[StereoPair]
    attacked_hashes: list[str]
    tested_hashes: list[str]


def folds_of(pairs: BenchmarkPairs) -> list[Fold]:
    """Return the benchmark's folds. Without ``pairs.folds``, a single fold contains all training and test pairs."""
    hashes = _hashes(pairs.tested, pairs.tested_samples)
    if not pairs.folds:
        return [Fold(1, pairs.attacked, pairs.tested, _hashes(pairs.attacked, pairs.attacked_samples), hashes)]

    folds = []
    for number, inside in enumerate(pairs.folds, start=1):
        outside = [index for index in range(len(pairs.tested)) if index not in inside]
        fold = Fold(
            number,
            attacked=[pairs.tested[index] for index in outside],
            tested=[pairs.tested[index] for index in inside],
            attacked_hashes=[hashes[index] for index in outside],
            tested_hashes=[hashes[index] for index in inside],
        )
        folds.append(fold)
    return folds


def _hashes(pairs: Sequence[StereoPair], samples: Sequence[StereoSample]) -> list[str]:
    """Hash each pair, using its file if available, because that hash does not depend on the evaluated image size."""
    if samples:
        return [pair_hash(sample) for sample in samples]
    return [pixel_hash(pair.left.permute(1, 2, 0).numpy()) for pair in pairs]
