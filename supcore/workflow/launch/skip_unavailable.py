"""Let ``supcore run`` continue without the networks, SUPs and datasets whose files cannot be obtained.

The required files are known only after Snakemake has built its job graph, which can then no longer be changed. The
workflow therefore stops before its first job, and writes the overlay ``left_out.yaml``, which removes the affected
entries. ``supcore run`` then restarts the workflow with that overlay.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from pathlib import Path
from typing import Any

import yaml

from supcore.utils.files import write_text
from supcore.utils.files.yaml_files import read_yaml
from supcore.workflow.launch.downloads import MissingFilesError

_CAN_GO_ON = ContextVar("can_go_on", default=False)


class GoOnWithout(BaseException):
    """Requests a restart of the workflow. It is not an ``Exception``, which Snakemake would report as a fatal error.

    Attributes:
        overlay: the configuration file to add on restart.
        names: the entries that the overlay removes.
        lost: the paths of the results for these entries, which are no longer targets.
        lines: messages that list the missing files and where to save them.
    """

    def __init__(self, overlay: Path, names: list[str], lost: Collection[str], lines: Collection[str]) -> None:
        super().__init__()
        self.overlay = overlay
        self.names = names
        self.lost = lost
        self.lines = lines


@contextmanager
def able_to_go_on() -> Iterator[None]:
    """Let :func:`ask_to_go_on` raise :class:`GoOnWithout` in this block. The caller must catch it and restart."""
    token = _CAN_GO_ON.set(True)
    try:
        yield
    finally:
        _CAN_GO_ON.reset(token)


def left_out(files: Iterable[str | Path]) -> list[str]:
    """Return the networks, SUP sources and datasets that a ``left_out.yaml`` among the given files removes."""
    names = []
    for file in map(Path, files):
        if file.name == "left_out.yaml":
            removals = read_yaml(file)
            names += [*removals.get("networks", ()), *removals.get("datasets", ())]
            names += removals.get("sups", {}).get("sources", ())
            for entry in removals.get("evaluation", {}).get("datasets", {}).values():
                names += [f"{network} under new SUPs" for network in entry["network_sources"]]
    return list(dict.fromkeys(names))


def ask_to_go_on(error: MissingFilesError, lost: Collection[str], overlay: Path) -> None:
    """Write an overlay that removes the entries with missing files, and raise :class:`GoOnWithout`.

    Does nothing outside of ``supcore run``.

    Args:
        error: the error that lists the unavailable files.
        lost: see :class:`GoOnWithout`.
        overlay: the path to which the overlay is written.
    """
    if not _CAN_GO_ON.get() or not all(need.entries for need in error.needs):
        return

    removals: dict[str, Any] = {}
    names = []
    for need in error.needs:
        for *keys, name in need.entries:
            section = removals
            for key in keys:
                section = section.setdefault(key, {})
            section[name] = None
            names.append(name)
    comment = "# Entries that the run skipped, because their files could not be obtained."
    write_text(overlay, f"{comment}\n{yaml.safe_dump(removals)}")
    raise GoOnWithout(overlay.absolute(), list(dict.fromkeys(names)), lost, error.lines)


def ask_to_keep_stored(error: MissingFilesError, sources: Mapping[str, Mapping[str, list[str]]], overlay: Path) -> None:
    """Like :func:`ask_to_go_on`, but keep the networks, restricted to the ``sources`` that have stored metrics."""
    if not _CAN_GO_ON.get():
        return
    datasets = {dataset: {"network_sources": networks} for dataset, networks in sources.items()}
    settings = {"evaluation": {"datasets": datasets}}
    comment = "# The files of these networks could not be obtained, so only their stored metrics are reported."
    write_text(overlay, f"{comment}\n{yaml.safe_dump(settings)}")
    raise GoOnWithout(overlay.absolute(), left_out([overlay]), (), error.lines)
