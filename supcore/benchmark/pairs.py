"""The stereo pairs of a benchmark: training pairs to optimize perturbations on, and test pairs to evaluate them on."""

import hashlib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache
from tempfile import TemporaryDirectory
from typing import Any, TypeGuard

import torch

from supcore.attack.search_utils import evenly_spaced
from supcore.attack.sup.reference_pairs import MOST_PAIRS
from supcore.data.dataset import StereoDataset, StereoPair, load_pair, pairs_digest
from supcore.data.given_pairs import cropped_pair
from supcore.data.manifest import StereoSample
from supcore.data.plausibility import doubt_cropping
from supcore.data.sequences import are_frames_of_a_video
from supcore.data.synthetic import write_scenes
from supcore.errors import SupError
from supcore.utils.runtime.device import forked_random_state
from supcore.utils.runtime.seeding import derived_seed
from supcore.utils.validation.correspondence import Image

# The street scenes of the demo, as config/config.yaml renders them.
STREETS = "synthetic_driving"
IMAGE_SIZE = (96, 192)  # px, height and width
MAX_DISPARITY = 24  # px
SPLITS = {"sups": 40, "test": 16}  # the numbers of training and test pairs

# Images with more pixels than this get a smaller budget: each is as informative, and as expensive, as several small
# images.
LARGE = 50_000
LARGE_SHARE = 0.25


@dataclass(frozen=True)
class LazyPairs(Sequence[StereoPair]):
    """Some pairs of a dataset, which are read on demand.

    Attributes:
        pairs: the dataset.
        indices: the indices of the selected pairs.
        size: (H, W) to which larger pairs are cropped.
    """

    pairs: StereoDataset | Sequence[StereoPair]
    indices: Sequence[int]
    size: tuple[int, int]

    def __len__(self) -> int:
        return len(self.indices)

    def __getitem__(self, index: int) -> StereoPair:  # type: ignore[override]
        # A subclass of StereoDataset may draw random numbers, but a resumed run must see the same pairs.
        with forked_random_state(torch.device("cpu"), index):
            return cropped_pair(self.pairs[self.indices[index]], self.size)

    @property
    def samples(self) -> list[StereoSample]:
        """The files of the pairs; empty if they have none."""
        if not _has_files(self.pairs):
            return []
        return [self.pairs.samples[index] for index in self.indices]


@dataclass(frozen=True)
class BenchmarkPairs:
    """The pairs of one benchmark, all of the same size.

    Attributes:
        dataset: the name of these pairs in results.
        attacked: the pairs that the short attacks optimize perturbations on.
        tested: the pairs that errors are measured on.
        identity: an identifier of the pairs. Networks are ranked together only if their identifiers are equal.
        folds: groups of indices of the test pairs, with no location in two groups. The perturbations for each group
            are optimized on the other groups instead of on ``attacked``.
        attacked_samples: the files of the attacked pairs, if they have any.
        tested_samples: the files of the test pairs, if they have any.
        trained: all pairs that a continued attack may optimize on; by default, the attacked pairs.
    """

    dataset: str
    attacked: Sequence[StereoPair]
    tested: Sequence[StereoPair]
    identity: str = ""
    folds: Sequence[Sequence[int]] = ()
    attacked_samples: Sequence[StereoSample] = ()
    tested_samples: Sequence[StereoSample] = ()
    trained: LazyPairs | None = None

    @property
    def are_of_a_video(self) -> bool:
        """Whether the test pairs are frames of a recording."""

        def left_view(index: int) -> Image:
            return self.tested[index].left.permute(1, 2, 0).contiguous().numpy()

        first_file = self.tested_samples[0].left if self.tested_samples else ""
        return self.identity != STREETS and are_frames_of_a_video(len(self.tested), left_view, first_file)


@cache
def street_scenes() -> BenchmarkPairs:
    """Return the demo's street scenes, with ground truth. They are rendered once per process."""
    splits = {name: _rendered(name, count) for name, count in SPLITS.items()}
    # Identify the scenes by name instead of by hash, because a few rendered pixels differ between CPUs.
    return BenchmarkPairs(STREETS, attacked=splits["sups"], tested=splits["test"], identity=STREETS)


def are_street_scenes(config: Mapping[str, Any], dataset: str) -> bool:
    """Return whether a workflow configuration optimizes and evaluates SUPs on exactly the :func:`street_scenes`."""
    entry = config["datasets"][dataset]
    if dataset != STREETS or entry["layout"] != "synthetic":
        return False
    rendering = (entry["scene"], entry.get("max_disparity"), config["seed"])
    sizes = {tuple(entry.get("image_size", IMAGE_SIZE)), tuple(config["image_size"])}
    return (
        rendering == ("driving", MAX_DISPARITY, 0)
        and sizes == {IMAGE_SIZE}
        and entry["splits"].items() >= SPLITS.items()
        and config["sups"]["training"] == {"dataset": STREETS, "split": "sups"}
        and config["evaluation"]["datasets"][dataset]["split"] == "test"
    )


def _rendered(split: str, count: int) -> list[StereoPair]:
    """Render the scenes of a split.

    As in the workflow, they are written to files and read again, because the files round disparities.
    """
    with TemporaryDirectory(prefix="supcore-") as folder:
        return [load_pair(sample) for sample in street_files(folder, split, count)]


def street_files(folder: str, split: str, count: int) -> list[StereoSample]:
    """Render the scenes of a split into a folder."""
    seed = derived_seed(0, STREETS, split)
    rows = write_scenes(folder, "driving", count=count, image_size=IMAGE_SIZE, seed=seed, max_disparity=MAX_DISPARITY)
    return [StereoSample(**row) for row in rows]


def divided(pairs: StereoDataset | Sequence[StereoPair], dataset: str = "own pairs") -> BenchmarkPairs:
    """Split a user's pairs into a first half for training and a second half for testing, see :func:`selected`.

    Raises:
        SupError: there is only one pair, or none.
    """
    count = len(pairs)
    if count < 2:
        raise SupError(
            f"the benchmark got {count} stereo {'pair' if count == 1 else 'pairs'}; pass at least two, because "
            "perturbations are optimized and evaluated on different pairs"
        )
    middle = count // 2
    # Select the indices first, so that a large dataset is not read completely.
    attacked = _part(pairs, evenly_spaced(range(middle), SPLITS["sups"]))
    chosen = selected(dataset, attacked, _part(pairs, evenly_spaced(range(middle, count), SPLITS["test"])))
    trained = LazyPairs(pairs, evenly_spaced(range(middle), MOST_PAIRS), image_size_of(chosen.tested))
    return replace(chosen, trained=trained)


def selected(
    dataset: str, attacked: StereoDataset | Sequence[StereoPair], tested: StereoDataset | Sequence[StereoPair]
) -> BenchmarkPairs:
    """Select up to 40 evenly spaced training pairs and up to 16 evenly spaced test pairs.

    The other training pairs are read only if an attack is continued.
    Pairs of different sizes are cropped at the right and bottom edges to the smallest size.
    """
    parts = [
        _part(attacked, evenly_spaced(range(len(attacked)), SPLITS["sups"])),
        _part(tested, evenly_spaced(range(len(tested)), SPLITS["test"])),
    ]
    identity = hashlib.sha256("".join(map(digest_of, parts)).encode()).hexdigest()[:16]
    attacked_pairs, tested_pairs = ([part[index] for index in range(len(part))] for part in parts)
    all_pairs = [*attacked_pairs, *tested_pairs]
    if len({pair.left.shape for pair in all_pairs}) > 1:
        sizes = {f"selected pair {index}": image_size_of([pair]) for index, pair in enumerate(all_pairs)}
        doubt_cropping(sizes, "resize the pairs")
        size = (min(pair.left.shape[1] for pair in all_pairs), min(pair.left.shape[2] for pair in all_pairs))
        attacked_pairs = [cropped_pair(pair, size) for pair in attacked_pairs]
        tested_pairs = [cropped_pair(pair, size) for pair in tested_pairs]
    attacked_samples, tested_samples = (getattr(part, "samples", ()) for part in parts)
    trained = LazyPairs(attacked, evenly_spaced(range(len(attacked)), MOST_PAIRS), image_size_of(tested_pairs))
    return BenchmarkPairs(
        dataset, attacked_pairs, tested_pairs, identity, (), attacked_samples, tested_samples, trained
    )


def _has_files(pairs: object) -> TypeGuard[StereoDataset]:
    return isinstance(pairs, StereoDataset) and len(pairs.samples) == len(pairs)


def _part(pairs: StereoDataset | Sequence[StereoPair], indices: Sequence[int]) -> StereoDataset | list[StereoPair]:
    """Return the pairs at ``indices``. The subset of a ``StereoDataset`` is not loaded yet."""
    if _has_files(pairs):
        return StereoDataset([pairs.samples[index] for index in indices], pairs.image_size)
    return [pairs[index] for index in indices]


def digest_of(pairs: StereoDataset | Sequence[StereoPair]) -> str:
    """Hash the images and ground truth. A ``StereoDataset`` is hashed by its files, which is independent of the CPU."""
    if isinstance(pairs, StereoDataset):
        return f"{pairs_digest(pairs.samples)} at {pairs.image_size}"
    digest = hashlib.sha256()
    for pair in pairs:
        for part in (pair.left, pair.right, pair.disparity):
            digest.update(part.numpy(force=True).tobytes())
    return digest.hexdigest()


def image_size_of(pairs: Sequence[StereoPair]) -> tuple[int, int]:
    """Return the (H, W) of equally sized pairs."""
    height, width = pairs[0].disparity.shape[-2:]
    return height, width


def scale_by_image_size(count: int, pairs: Sequence[StereoPair]) -> int:
    """Scale a number of pairs, patterns or predictions down to a quarter for large images, but to at least one."""
    height, width = image_size_of(pairs)
    if height * width <= LARGE:
        return count
    return max(1, int(LARGE_SHARE * count))
