"""Split the benchmark's pairs into folds, so that perturbations are optimized and evaluated at different locations."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property

from supcore.benchmark.pairs import BenchmarkPairs, digest_of
from supcore.data.dataset import StereoPair, pairs_digest
from supcore.data.manifest import StereoSample
from supcore.evaluation.pair_hashes import pair_hash, pixel_hash


@dataclass(frozen=True)
class Fold:
    """A subset of the benchmark's test pairs, and the training pairs on which its perturbations are optimized.

    Attributes:
        number: the number of the fold, from 1.
        attacked: the pairs that the short attacks optimize on.
        tested: the pairs to measure on.
        attacked_hashes: the hashes of the ``attacked`` pairs, see :mod:`supcore.attack.sup.seen_pairs`.
        tested_hashes: the hashes of the ``tested`` pairs.
        trained: the pairs that a continued attack optimizes on. They may be read on demand.
        trained_samples: the files of the ``trained`` pairs, if they have any.
    """

    number: int
    attacked: Sequence[StereoPair]
    tested: Sequence[StereoPair]
    attacked_hashes: list[str]
    tested_hashes: list[str]
    trained: Sequence[StereoPair]
    trained_samples: Sequence[StereoSample]

    @cached_property
    def trained_hashes(self) -> list[str]:
        """The hashes of the ``attacked`` and the ``trained`` pairs. Computing them reads all these pairs."""
        return list(dict.fromkeys([*self.attacked_hashes, *_hashes(self.trained, self.trained_samples)]))

    def trained_digest(self) -> str:
        """Hash both views and the ground truth of all ``trained`` pairs."""
        return pairs_digest(self.trained_samples) if self.trained_samples else digest_of(self.trained)


def folds_of(pairs: BenchmarkPairs) -> list[Fold]:
    """Return the benchmark's folds. Without ``pairs.folds``, a single fold contains all training and test pairs."""
    hashes = _hashes(pairs.tested, pairs.tested_samples)
    if not pairs.folds:
        fold = Fold(
            1,
            attacked=pairs.attacked,
            tested=pairs.tested,
            attacked_hashes=_hashes(pairs.attacked, pairs.attacked_samples),
            tested_hashes=hashes,
            trained=pairs.trained or pairs.attacked,
            trained_samples=pairs.trained.samples if pairs.trained else pairs.attacked_samples,
        )
        return [fold]

    folds = []
    for number, inside in enumerate(pairs.folds, start=1):
        outside = [index for index in range(len(pairs.tested)) if index not in inside]
        attacked = [pairs.tested[index] for index in outside]
        fold = Fold(
            number,
            attacked=attacked,
            tested=[pairs.tested[index] for index in inside],
            attacked_hashes=[hashes[index] for index in outside],
            tested_hashes=[hashes[index] for index in inside],
            trained=attacked,
            trained_samples=[pairs.tested_samples[index] for index in outside] if pairs.tested_samples else (),
        )
        folds.append(fold)
    return folds


def _hashes(pairs: Sequence[StereoPair], samples: Sequence[StereoSample]) -> list[str]:
    """Hash each pair, using its file if available, because that hash does not depend on the evaluated image size."""
    if samples:
        return [pair_hash(sample) for sample in samples]
    return [pixel_hash(pair.left.permute(1, 2, 0).numpy()) for pair in pairs]
