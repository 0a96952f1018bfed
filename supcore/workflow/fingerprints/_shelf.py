"""Keep a result aside while Snakemake deletes it, which it does before every job.

A copy consists of hard links where the file system has them, so it takes neither time nor space.
"""

import os
import shutil
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from glob import escape
from pathlib import Path

from supcore.errors import file_errors
from supcore.files import read_json, sha256
from supcore.workflow.fingerprints._contents import Contents
from supcore.workflow.fingerprints._record import Record, Result

MOST_REPLACED = 3  # copies of one SUP or training
_LOG = ".log"
_RETIRED = ".retired"


class Shelf:
    """The copies of one result, each in a folder whose name ends with a hash of its record.

    SUPs and trainings take hours, so the latest ones that were replaced stay, in ``replaced_sups`` and
    ``replaced_weights``. Any other result has a hidden copy beside it, until its job has finished.

    Attributes:
        kind: ``SUP`` or ``training`` if the result or the job that replaces it is one; otherwise empty.
        folder: has the copies of all results of this kind.
    """

    def __init__(self, result: Result) -> None:
        self._result = result
        first = Path(result.name)
        self.kind = ""
        self.folder = first.parent
        self._stem = first.with_name(f".kept_{first.name}")
        self._of_other_rules: list[Path] = []  # further outputs, if another rule has made the result in this place
        if first.match("sups/*/*/*/*/sup.safetensors"):
            self.kind = "SUP"
            self.folder = first.parents[5] / "replaced_sups"
            self._stem = self.folder / first.parent.relative_to(first.parents[4])
            self._of_other_rules = [first.with_name("snapshots.safetensors"), first.with_name("history.csv")]
        elif first.match("weights/*/*.safetensors"):
            self.kind = "training" if "history" in result.outputs or _took_work(result.record_file) else ""
            self._of_other_rules = [first.with_suffix(".csv")]
            self.folder = first.parents[2] / "replaced_weights"
            self._stem = self.folder / first.parent.name / first.stem

    def copies(self) -> list[Path]:
        """The folders of all copies, the latest first."""
        folders = self._stem.parent.glob(f"{escape(self._stem.name)}_{'[0-9a-f]' * 12}")
        return sorted(folders, key=lambda folder: -folder.stat().st_mtime_ns)

    def places(self, copy: Path) -> dict[str, str]:
        """For the record and each output, its path in a copy."""
        paths = [str(self._result.record_file), *self._result.files]
        names = [Path(path).name for path in paths]
        if len(set(names)) < len(names):
            names = [f"{number}_{name}" for number, name in enumerate(names)]
        return {path: str(copy / name) for path, name in zip(paths, names, strict=True)}

    def offers(self, present: Record, contents: Contents) -> Iterator[tuple[Path, Record, Record]]:
        """Each copy that may be taken back, with its record, and with ``present`` for the outputs that it has."""
        for copy in self.copies():
            places = self.places(copy)
            recorded = self._result.recorded(contents, Path(places[str(self._result.record_file)]))
            if recorded is not None and not (copy / _RETIRED).exists():
                yield copy, recorded, replace(present, outputs=self._result.output_hashes(contents, places))

    def put(self, log: str | None) -> Path | None:
        """Make a copy of the result as it is now, with the log of its job; None if nothing of it is there.

        Raises:
            SupError: it cannot be written.
        """
        copy = self._own_copy()
        if copy is None:
            return None
        with file_errors(f"{self._result.name}: cannot be kept in {copy.parent}", "make room there, or delete it"):
            copy.mkdir(parents=True, exist_ok=True)
            # A file that an interrupted run has put there stays, since Snakemake may have deleted its original.
            for path, place in self.places(copy).items():
                _link(Path(path), Path(place))
            for file in self._of_other_rules:
                _link(file, copy / file.name)
            if log and not (copy / _LOG).exists():
                _link(Path(log), copy / _LOG)
            (copy / _RETIRED).unlink(missing_ok=True)
            os.utime(copy)
        return copy

    def take(self, copy: Path, log: str | None) -> None:
        """Put a copy in the place of the result. The record comes first, so that no output is ever without it."""
        for path, place in self.places(copy).items():
            if Path(path).is_file() and not Path(place).exists():
                Path(path).unlink()
            _link(Path(place), Path(path))
        if log:
            _link(copy / _LOG, Path(log))
        self._result.unfinished_mark.unlink(missing_ok=True)  # of a job that was to replace it

    def retire(self) -> None:
        """Let no job take the present copies, because the user wants the result to be computed again."""
        for copy in self.copies():
            status = copy.stat()
            (copy / _RETIRED).touch()
            os.utime(copy, ns=(status.st_atime_ns, status.st_mtime_ns))

    def tidy(self) -> None:
        """Delete the copies that are no longer needed, once the result is safely in its place."""
        own_copy = self._own_copy()
        replaced = 0
        for copy in self.copies():
            record, first, *_ = map(Path, self.places(copy).values())
            if self._of_other_rules and copy != own_copy and first.exists() and _took_work(record):
                if not is_made_by_job(record):  # what the user or an earlier release has made is never deleted
                    continue
                replaced += 1
                if replaced <= MOST_REPLACED:
                    continue
            shutil.rmtree(copy, ignore_errors=True)
        with suppress(OSError):  # a folder is not empty
            for folder in self._stem.parents:
                if self._of_other_rules and folder.is_relative_to(self.folder):
                    folder.rmdir()

    def _own_copy(self) -> Path | None:
        """The folder for a copy of the result as it is now; None if nothing of it is there."""
        for file in (self._result.record_file, Path(self._result.name)):
            if file.is_file():
                return self._stem.with_name(f"{self._stem.name}_{sha256(file)[:12]}")
        return None


def _took_work(record: Path) -> bool:
    """Whether the weights or the SUP beside a record are more than a converted file, as far as it tells."""
    try:
        return "history" in read_json(record)["artifacts"]
    except (OSError, ValueError, KeyError, TypeError):
        return record.with_suffix(".safetensors").exists()


def is_made_by_job(record: Path) -> bool:
    """Whether a job of this workflow has written a record, with its fingerprint."""
    try:
        return bool(read_json(record).keys() >= {"fingerprint", "artifacts"})
    except (OSError, ValueError, AttributeError):
        return False


def _link(source: Path, target: Path) -> None:
    """Give a file, or each file of a folder, a second name at once; do nothing if it is missing."""
    if source.is_dir():
        target.mkdir(parents=True, exist_ok=True)
        for child in source.iterdir():
            _link(child, target / child.name)
        return
    if not source.is_file() or (target.exists() and source.samefile(target)):
        return
    target.parent.mkdir(parents=True, exist_ok=True)
    unfinished = target.with_name(f".{target.stem}.{os.getpid():08x}{target.suffix}")
    unfinished.unlink(missing_ok=True)
    try:
        os.link(source.resolve(), unfinished)
    except OSError:  # another file system, or one without hard links
        shutil.copyfile(source, unfinished)
    unfinished.replace(target)
