"""Fetch the released files of a run before its first job, and name all that cannot be had at once."""

import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from supcore.download.archives import has_member
from supcore.download.obtain import DownloadError, downloaded_file, find_copy
from supcore.download.registry import Checkpoint, Origin
from supcore.errors import SupError
from supcore.files.package_files import resolve_path
from supcore.workflow.plan import Plan

# The rules that unpack a whole archive: what it has, and its name in the registry.
ARCHIVES = {
    "download_class_maps": ("the class maps of KITTI 2015", "kitti_segmentation.zip"),
    "export_oak_d": ("the pairs of an OAK-D camera", "stereodemo-0.7.tar.gz"),
}
DOWNLOADING_RULES = ("download_weights", "download_sup", *ARCHIVES)
_MOST_NAMED = 4  # of the results that depend on a file


@dataclass(frozen=True)
class Need:
    """A released file that a job of the run reads.

    Attributes:
        checkpoint: what the file is, and where it comes from.
        results: the results of the run that cannot be made without it.
    """

    checkpoint: Checkpoint
    results: Sequence[str]


def needed_checkpoint(plan: Plan, rule: str, wildcards: Mapping[str, str]) -> Checkpoint:
    """What a job of one of :data:`DOWNLOADING_RULES` fetches."""
    if rule == "download_weights":
        return plan.released_weights(wildcards["network"], wildcards["weights"])
    if rule == "download_sup":
        source = plan.source(wildcards["source"])
        return plan.released_sup(source, wildcards["size"], float(wildcards["epsilon"]))
    content, name = ARCHIVES[rule]
    return Checkpoint(label=content, origins=(Origin(plan.registry.file(name)),))


def fetch_all(needs: Sequence[Need], downloads: Path) -> None:
    """Download every needed file that is not in the folder yet. The jobs check and unpack them.

    Raises:
        SupError: some cannot be had. The message has a line for each, with what depends on it, and one with the remedy.
    """
    failures: dict[str, str] = {}  # by file: several checkpoints may be in one archive, which is asked for once
    lines = []
    missing = []
    for need in sorted(needs, key=lambda need: need.checkpoint.label):
        problem = _problem(need.checkpoint, downloads, failures)
        if problem:
            lines.append(f"  {need.checkpoint.label}, for {_some(need.results)}: {problem}")
            missing.append(need.checkpoint)
    if missing:
        heading = "no job was started, because the run needs released files that cannot be had:"
        raise SupError("\n".join([heading, *lines, _remedy(missing, downloads)]))


def _problem(checkpoint: Checkpoint, downloads: Path, failures: dict[str, str]) -> str | None:
    """Why a checkpoint cannot be had; None once its file is there. Failed downloads are added to ``failures``."""
    if checkpoint.path:
        is_there = os.access(resolve_path(checkpoint.path), os.F_OK)
        return None if is_there else f"{checkpoint.path} is not there"
    if find_copy(checkpoint, downloads):
        return None

    # As in the jobs, a file that is there comes before all downloads.
    present = [origin for origin in checkpoint.origins if (downloads / origin.file.name).exists()]
    problems = []
    for origin in present[:1] or checkpoint.origins:
        name = origin.file.name
        if name not in failures:
            try:
                file = downloaded_file(origin.file, downloads)
            except DownloadError as error:
                failures[name] = error.reason
            else:
                return _missing_member(file, origin.member)
        problems.append(f"{name} ({failures[name]})")
    return ", and ".join(problems)


def _missing_member(file: Path, member: str | None) -> str | None:
    """What is wrong if a file should be an archive with this member; None if nothing is."""
    try:
        return None if member is None or has_member(file, member) else f"{file.name} has no {member}"
    except SupError as error:
        return str(error)


def _some(results: Sequence[str]) -> str:
    """The first results, and the number of the others."""
    named = ", ".join(results[:_MOST_NAMED])
    others = len(results) - _MOST_NAMED
    return f"{named} and {others} more" if others > 0 else named


def _remedy(missing: Sequence[Checkpoint], downloads: Path) -> str:
    """What to do. An overlay is named if the registry has one that does without all of these files."""
    remedy = f"Try again later, or save the files in {downloads} yourself, or remove what needs them"
    overlays = set()
    for checkpoint in missing:
        overlays.update([origin.file.without for origin in checkpoint.origins] or [None])
    if len(overlays) > 1 or None in overlays:
        return f"{remedy} from the configuration."
    return f"{remedy}: add {overlays.pop()} to --configfile, which goes on without them."
