"""Download the pretrained weights, published SUPs and open datasets of a run before its first job.

A :class:`Need` is one required file, together with the results that depend on it. All files that cannot be obtained are
reported in a single error.
"""

import os
import tempfile
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from supcore.data.download.datasets import OPEN_DATASETS, obtain_dataset
from supcore.data.download.obtain import (
    DownloadError,
    checked_file,
    retry_of,
    take_checkpoint,
    try_checkpoint,
    try_sources,
)
from supcore.data.download.registry import Checkpoint, Origin, Registry, WeightsEntry
from supcore.errors import SupError, file_errors
from supcore.networks.loading.pretrained import default_cache
from supcore.networks.spec.resolution import planned_spec
from supcore.networks.spec.weights import Weights, WeightsKind
from supcore.plan.plan import Plan
from supcore.utils.files.package_files import resolve_path

# For each rule that unpacks a whole archive, a description of the contents and the archive's name in the registry.
ARCHIVES = {
    "download_class_maps": ("the class maps of KITTI 2015", "kitti_segmentation.zip"),
    "export_oak_d": ("the pairs of an OAK-D camera", "stereodemo-0.7.tar.gz"),
}
_MOST_NAMED = 4  # the maximum number of dependent results that a message lists per file


@dataclass(frozen=True)
class Need:
    """A downloadable file that a job of the run requires.

    Attributes:
        checkpoint: the description and download locations of the file.
        results: the results that depend on the file.
        entries: the key paths of the configuration entries that need the file, such as ``("networks", "anynet")``.
        network: for weights, the description of their network, as in the param ``network`` of a rule.
    """

    checkpoint: Checkpoint
    results: Sequence[str]
    entries: Sequence[tuple[str, ...]] = ()
    network: Mapping[str, Any] | None = None


@dataclass(frozen=True, kw_only=True)
class DatasetNeed(Need):
    """An open dataset that a job of the run reads, with the arguments of ``obtain_dataset``."""

    layout: str
    registry: Registry
    root: Path | None


class MissingFilesError(SupError):
    """Raised if some required downloads cannot be obtained.

    Attributes:
        needs: the unavailable files.
        lines: one line per file, with its dependent results and the reason for the failure, followed by the remedy.
    """

    def __init__(self, needs: Sequence[Need], lines: Sequence[str]) -> None:
        heading = "no job was started, because the run requires files that could not be obtained:"
        super().__init__("\n".join([heading, *lines]))
        self.needs = needs
        self.lines = lines


def needed_checkpoint(plan: Plan, rule: str, wildcards: Mapping[str, str]) -> Checkpoint:
    """Return the registry entry of the file that a job of a download rule, or of :data:`ARCHIVES`, fetches."""
    if rule in ("download_weights", "download_pretrained"):
        return plan.released_weights(wildcards["network"], wildcards["weights"])
    if rule == "download_sup":
        source = plan.source(wildcards["source"])
        return plan.released_sup(source, wildcards["size"], float(wildcards["epsilon"]))
    content, name = ARCHIVES[rule]
    return Checkpoint(label=content, origins=(Origin(plan.registry.file(name)),))


def needed_dataset(plan: Plan, dataset: str, results: Sequence[str]) -> DatasetNeed:
    """Return the :class:`DatasetNeed` for one of the plan's ``fetched_datasets``, on which ``results`` depend."""
    layout = plan.config["datasets"][dataset]["layout"]
    return DatasetNeed(
        Checkpoint(label=OPEN_DATASETS[layout].title, origins=()),
        results,
        [("datasets", dataset)],
        layout=layout,
        registry=plan.registry,
        root=plan.named_root(dataset),
    )


def fetch_all(needs: Sequence[Need], downloads: Path) -> None:
    """Download and check every needed file that is not in the folder yet.

    Raises:
        MissingFilesError: some files cannot be obtained.
    """
    # Failed downloads are keyed by file name, so that an archive with several checkpoints is tried only once.
    failures: dict[str, DownloadError] = {}
    lines = []
    missing = []
    for need in sorted(needs, key=lambda need: need.checkpoint.label):
        if isinstance(need, DatasetNeed):
            problem = _dataset_problem(need, downloads)
        else:
            problem = _problem(need, downloads, failures)
        if problem:
            lines.append(f"  {need.checkpoint.label}, required for {_some(need.results)}: {problem}")
            missing.append(need)
    if missing:
        raise MissingFilesError(missing, [*lines, _remedy([need.checkpoint for need in missing], downloads)])


def _dataset_problem(need: DatasetNeed, downloads: Path) -> str | None:
    """Download and unpack an open dataset. Return the error message on failure, and None on success."""
    try:
        obtain_dataset(need.layout, downloads=downloads, registry=need.registry, root=need.root)
    except SupError as error:
        return str(error)
    return None


def _problem(need: Need, downloads: Path, failures: dict[str, DownloadError]) -> str | None:
    """Obtain a checkpoint, and return an error message or None. Failed downloads are added to ``failures``."""
    checkpoint = need.checkpoint
    if checkpoint.path:
        is_there = os.access(resolve_path(checkpoint.path), os.F_OK)
        return None if is_there else f"{checkpoint.path} does not exist"

    def check(file: Path, member: str | None) -> None:
        with file_errors("no temporary folder", "set TMPDIR"), tempfile.TemporaryDirectory() as folder:
            copy = Path(folder, "checkpoint")
            take_checkpoint(checkpoint, file, member, copy, _reader(checkpoint))
            try_checkpoint(checkpoint, file, copy, _trial(need), downloads)

    def download(origin: Origin) -> None:
        if origin.file.name in failures:
            raise failures[origin.file.name]
        try:
            file = checked_file(origin.file, downloads, retry_of(origin, checkpoint))
        except DownloadError as error:
            failures[origin.file.name] = error
            raise
        check(file, origin.member)

    errors = try_sources(checkpoint, downloads, check, download, default_cache() if need.network else None)
    if not errors:
        return None
    problem = checkpoint._failure_text(errors, downloads)
    if isinstance(checkpoint, WeightsEntry) and checkpoint.tensors:
        return f"{problem}; {checkpoint.tensors.remedy(downloads)}"
    return problem


def _reader(checkpoint: Checkpoint) -> Callable[[Path], object] | None:
    """Return a function that verifies weights without a known hash by loading them; None if unneeded or unavailable."""
    has_hash = checkpoint.sha256 or all(origin.file.sha256 for origin in checkpoint.origins)
    # With `--sdm conda`, PyTorch may be installed only in the jobs' environment.
    if has_hash or not isinstance(checkpoint, WeightsEntry) or find_spec("torch") is None:
        return None
    from supcore.networks.loading.distilled import checked_tensors

    return partial(checked_tensors, checkpoint)


def _trial(need: Need) -> Callable[[Path], None] | None:
    """Return the function that tests weights on a bundled pair; None for other files, and without PyTorch."""
    entry, network = need.checkpoint, need.network
    if network is None or not isinstance(entry, WeightsEntry) or find_spec("torch") is None:
        return None

    def trial(path: Path) -> None:
        from supcore.networks.spec.loader import check_download  # imports PyTorch, which most files do not need

        check_download(planned_spec(network, Weights(WeightsKind.RELEASE)), entry, path)

    return trial


def _some(results: Sequence[str]) -> str:
    """Format the first few result names, followed by the number of remaining results."""
    named = ", ".join(results[:_MOST_NAMED])
    others = len(results) - _MOST_NAMED
    return f"{named} and {others} more" if others > 0 else named


def _remedy(missing: Sequence[Checkpoint], downloads: Path) -> str:
    """Return the remedy for missing files. It suggests an overlay if the registry lists one that avoids all of them."""
    remedy = f"Try again later, save the files in {downloads} yourself, or remove the entries that require them"
    overlays = set()
    for checkpoint in missing:
        overlays.update([origin.file.without for origin in checkpoint.origins] or [None])
    if len(overlays) > 1 or None in overlays:
        return f"{remedy} from the configuration."
    return f"{remedy}: add {overlays.pop()} to --configfile to run without them."
