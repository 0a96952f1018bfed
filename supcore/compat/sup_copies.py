"""Keep a copy of every finished SUP that a run is about to make again, whatever the reason is.

Snakemake deletes the outputs of a job before it starts, and a SUP may have taken hours.
"""

import shutil
from collections.abc import Iterable
from pathlib import Path

from supcore.errors import file_errors
from supcore.utils.files import atomic_folder, sha256

SUP_FILE = "sup.safetensors"
COPIES = "replaced_sups"


def keep_finished_sups(outputs: Iterable[str], shared: str, dry_run: bool) -> str | None:
    """Copy the folders of the finished SUPs among the outputs of planned jobs.

    A copy has the path of its SUP, below :data:`COPIES`, and the beginning of its hash. So no copy replaces another,
    and none is made twice.

    Args:
        outputs: of all jobs that will run.
        shared: the folder that has ``sups``.
        dry_run: only say what a run does, and copy nothing.

    Returns:
        What to tell the user; None if there are no such SUPs.

    Raises:
        SupError: a SUP cannot be copied.
    """
    sups = Path(shared, "sups")
    copies = Path(shared, COPIES)
    finished = []
    for output in map(Path, outputs):
        if output.name == SUP_FILE and output.is_relative_to(sups) and output.is_file():
            finished.append(output)
    if not finished:
        return None

    if not dry_run:
        for sup in finished:
            _copy_folder(sup, copies / sup.parent.relative_to(sups))
    count = "1 finished SUP is" if len(finished) == 1 else f"{len(finished)} finished SUPs are"
    return f"{count} made again. Copies {'would be' if dry_run else 'are'} in {copies}"


def _copy_folder(sup: Path, place: Path) -> None:
    """Copy a SUP with the files beside it to ``place``, whose name gets its hash."""
    with file_errors(f"{sup}: cannot be copied to {place.parent}", "free space there, or move the SUP away"):
        target = place.with_name(f"{place.name}_{sha256(sup)[:12]}")
        if target.exists():
            return
        with atomic_folder(target) as temporary:
            shutil.copytree(sup.parent, temporary, dirs_exist_ok=True)
