"""Training pairs labeled by a teacher network. The labels are computed once and shared by all distilled networks."""

import hashlib
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from safetensors import SafetensorError
from safetensors.torch import load_file, save
from torch import Tensor

from supcore.attack.search_utils import evenly_spaced
from supcore.data.dataset import StereoDataset, StereoPair, pairs_digest
from supcore.errors import SupError
from supcore.networks import StereoNetwork
from supcore.training.pseudo_labels import MOST_PAIRS, check_labeled_range, check_labeled_share, labeled
from supcore.utils.cache.compute_once import keep
from supcore.utils.files import atomic_path
from supcore.utils.runtime.progress import StepProgress


class TaughtPairs(StereoDataset):
    """A dataset of all pairs with ground truth, plus other pairs labeled by a teacher with a left-right check.

    Args:
        teacher: any network.
        pairs: the training pairs, with or without ground truth.
        folder: the label cache for this teacher only, with one file per pair. Only missing labels are computed.
        most_pairs: the maximum number of pairs that the teacher labels, evenly spaced. Other unlabeled pairs are
            dropped.
        log: a function that logs progress lines.

    Raises:
        DoubtError: hardly any pixel has a label.
    """

    def __init__(
        self,
        teacher: StereoNetwork,
        pairs: StereoDataset,
        folder: Path,
        *,
        most_pairs: int = MOST_PAIRS,
        log: Callable[[str], object] = lambda line: None,
    ) -> None:
        without_truth = [sample for sample in pairs.samples if not sample.disparity]
        with_truth = [sample for sample in pairs.samples if sample.disparity]
        taught = [without_truth[index] for index in evenly_spaced(range(len(without_truth)), most_pairs)]
        keeps_pairs = pairs._memory is not None
        super().__init__(taught + with_truth, pairs.image_size, keep_in_memory=keeps_pairs, known=pairs._known)

        # Name each file by a hash of its pair's content, so that recipes with different pair lists share the labels.
        self._files = []
        for sample in taught:
            content = f"{pairs_digest([sample], self._known)} at {self.image_size}"
            self._files.append(folder / f"{hashlib.sha256(content.encode()).hexdigest()[:32]}.safetensors")
        label_missing = partial(self._label_missing, teacher, log)
        keep(
            folder,
            lambda: all(map(Path.is_file, self._files)),
            label_missing,
            work="labeling pairs by the same teacher",
        )

        digest = hashlib.sha256()
        share = 0.0
        for file in self._files:
            label = _read_label(file)
            digest.update(label.numpy().tobytes())
            share += float((label > 0).float().mean()) / len(taught)
        self._labels_digest = digest.hexdigest()
        if taught:
            check_labeled_share(teacher, share)
            check_labeled_range(teacher, self, len(taught))

    def _label_missing(self, teacher: StereoNetwork, log: Callable[[str], object]) -> None:
        """Compute and save the labels that are not cached yet."""
        missing = [index for index, file in enumerate(self._files) if not file.is_file()]
        progress = StepProgress(len(missing), "labeling", log, seconds=20, unit="pair")
        for count, index in enumerate(missing, start=1):
            label = labeled(teacher, super().__getitem__(index)).disparity
            with atomic_path(self._files[index]) as temporary:
                temporary.write_bytes(save({"disparity": label.contiguous()}))
            progress(count)

    def __getitem__(self, index: int) -> StereoPair:
        pair = super().__getitem__(index)
        if self.samples[index].disparity:
            return pair
        return replace(pair, disparity=_read_label(self._files[index % len(self)]))

    def identity(self) -> dict[str, Any]:
        """Return the dataset's identity plus a hash of the labels, so that no run resumes with another teacher."""
        return super().identity() | {"labels": self._labels_digest}


def _read_label(file: Path) -> Tensor:
    """Read a 1×H×W disparity map in pixels, where 0 means no label."""
    try:
        return load_file(file)["disparity"]
    except SafetensorError, KeyError:
        raise SupError(f"{file}: not a valid label file; delete it so that the teacher relabels this pair") from None
