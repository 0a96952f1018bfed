"""Find out whether the pairs of a data set have changed since results were made from them.

A data set may move to another disk, or be mounted elsewhere. Then the lists of its pairs get new paths, and no result
is made again. It may also get another name. Then its lists stay in the folder of the first one, because the paths of
lists are inputs of SUPs, and Snakemake makes SUPs again if these change.
"""

import hashlib
from collections.abc import Sequence
from functools import cache
from pathlib import Path
from typing import Any

from supcore.compat.first_pairs import changed_contents, record_contents
from supcore.data.file_hashes import known_contents
from supcore.data.manifest import StereoSample, read_manifest, write_manifest
from supcore.data.pairing import is_readable_folder
from supcore.errors import SupError
from supcore.utils.files import read_json
from supcore.utils.files.package_files import resolve_path
from supcore.workflow.planning.configured_files import listed_pairs
from supcore.workflow.planning.plan import Plan


class ChangedPairs:
    """The splits of a configuration, compared with the lists of their pairs in a folder.

    Args:
        plan: the plan of the configuration.
        folder: the folder that has ``manifests/<data set>/<split>.csv``.
    """

    def __init__(self, plan: Plan, folder: str) -> None:
        self._plan = plan
        self._folder = Path(folder, "manifests")
        # The workflow asks for every job, and an answer takes seconds for a large data set.
        self._answer = cache(self._compare)
        self._rows = cache(self._list_rows)
        self._first_name = cache(self._find_first_name)

    def of(self, dataset: str, split: str) -> str:
        """A hash of the pairs of a split if they differ from those that were listed first; else an empty text.

        It depends on nothing but the pairs: the contents of their files, their order, and how they are read.
        """
        record = self._manifest(dataset, split).with_suffix(".contents")
        if not record.exists():
            return ""
        return self._answer(dataset, split, record.stat().st_mtime_ns)

    def first_name(self, dataset: str, split: str) -> str:
        """The name that a data set had when the pairs of a split were listed, and that no other data set has now."""
        return self._first_name(dataset, split)

    def is_listed(self, dataset: str, split: str, versions: list[str]) -> bool:
        """Whether there is a list of these pairs, made by these versions of the code."""
        params = self._params(dataset, split)
        is_current = params.get("versions") == versions and params.get("pairs", "") == self.of(dataset, split)
        return is_current and self._manifest(dataset, split).exists()

    def relist_moved(self, versions: list[str]) -> None:
        """Write new paths into the lists of data sets that have moved."""
        for dataset in self._plan.datasets_on_disk:
            for split in self._plan.config["datasets"][dataset]["splits"]:
                if not self.is_listed(dataset, split, versions):
                    continue  # there is no list yet; the rule index_dataset makes it
                manifest = self._manifest(dataset, split)
                try:
                    rows = self._rows(dataset, split)
                    if read_manifest(manifest) != _samples(rows):
                        write_manifest(manifest, rows)
                        record_contents(manifest, keep_first=True)
                except SupError:  # the data set is not there, and only a job that reads it needs it
                    continue

    def _compare(self, dataset: str, split: str, _age: int) -> str:
        """The answer of :meth:`of`. It is in a cache, and counts as long as the record has the same age."""
        manifest = self._manifest(dataset, split)
        if dataset not in self._plan.datasets_on_disk:
            return changed_contents(manifest)
        root = self._plan.dataset_entry(dataset)["root"]
        if not is_readable_folder(resolve_path(Path(root))):
            return str(self._params(dataset, split).get("pairs", ""))
        try:
            samples = _samples(self._rows(dataset, split))
        except SupError as error:  # the job that lists the pairs reports the error
            return hashlib.sha256(str(error).encode()).hexdigest()
        return changed_contents(manifest, samples)

    def _manifest(self, dataset: str, split: str) -> Path:
        """The list of the pairs of a split, in the folder of the first name of the data set."""
        return self._folder / self.first_name(dataset, split) / f"{split}.csv"

    def _find_first_name(self, dataset: str, split: str) -> str:
        """The answer of :meth:`first_name`: the folder of a list with the same pairs, or else today's name."""
        if dataset not in self._plan.datasets_on_disk or (self._folder / dataset / f"{split}.csv").exists():
            return dataset
        for manifest in sorted(self._folder.glob(f"*/{split}.csv")):
            name = manifest.parent.name
            if name not in self._plan.config["datasets"] and self._has_pairs_of(manifest, dataset, split):
                return name
        return dataset

    def _has_pairs_of(self, manifest: Path, dataset: str, split: str) -> bool:
        """Whether a list has the pairs of a split, which may have moved since."""
        try:
            listed = read_manifest(manifest)
            samples = _samples(self._rows(dataset, split))
        except SupError:  # the list is damaged, or the data set is not there
            return False
        if listed == samples:
            return True
        # Comparing contents takes minutes for a large data set. Most other data sets already differ in the number of
        # pairs or in the sizes of files.
        if len(listed) != len(samples):
            return False
        if not _sizes(samples).issubset(_known_sizes(manifest)):
            return False
        return not changed_contents(manifest, samples)

    def _params(self, dataset: str, split: str) -> dict[str, Any]:
        """The params of the job that made a list."""
        try:
            return dict(read_json(self._manifest(dataset, split).with_suffix(".json"))["settings"]["params"])
        except (OSError, ValueError, KeyError, TypeError):
            return {}

    def _list_rows(self, dataset: str, split: str) -> list[dict[str, str]]:
        entry = self._plan.dataset_entry(dataset)
        return listed_pairs(entry, split, self._plan.layout_options(dataset)).rows


def _samples(rows: list[dict[str, str]]) -> list[StereoSample]:
    return [StereoSample(**row) for row in rows]


def _sizes(samples: Sequence[StereoSample]) -> set[int]:
    """The sizes of all files of these pairs in bytes."""
    sizes = set()
    for sample in samples:
        for file in filter(None, sample.files):
            sizes.add(Path(file).stat().st_size)
    return sizes


def _known_sizes(manifest: Path) -> set[int]:
    """The sizes of the files behind a list, when their contents were recorded."""
    sizes = set()
    for state, _ in known_contents(manifest).values():
        size, *_ = state
        sizes.add(size)
    return sizes
