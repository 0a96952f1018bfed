"""The other places in which a result may be: its shelf, where it waits while a job replaces it, and a stored run."""

import os
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path

from supcore._store.contents import Contents
from supcore._store.record import Record
from supcore._store.result import Result
from supcore._store.shelf import Shelf, discard, duplicate
from supcore.errors import file_errors
from supcore.files import sha256

_LOG = ".log"
_RETIRED = ".retired"


@dataclass(frozen=True)
class Copy:
    """The files of a result in some place. Any but the record may be absent.

    Attributes:
        folder: the place, for messages.
        places: for the path of the record, which comes first, and of each output, its path in this copy.
        is_foreign: whether it belongs to somebody else, so that it is only read.
    """

    folder: Path
    places: Mapping[str, str]
    is_foreign: bool = False

    @property
    def record_file(self) -> Path:
        """Its record."""
        return Path(next(iter(self.places.values())))

    @property
    def absent(self) -> set[str]:
        """The outputs that it lacks."""
        return {path for path, place in self.places.items() if not Path(place).exists()}

    @property
    def is_retired(self) -> bool:
        """Whether the user has asked for the result to be computed again since this copy was made."""
        return (self.folder / _RETIRED).exists()

    def records(self, result: Result, present: Record, contents: Contents) -> tuple[Record, Record] | None:
        """Its record, and ``present`` with the outputs that it has; None without a record."""
        recorded = result.recorded(contents, self.record_file)
        if recorded is None:
            return None
        return recorded, replace(present, outputs=result.output_hashes(contents, self.places))

    def whole_record(self, result: Result, present: Record, contents: Contents) -> Record | None:
        """Its record if a job has made it, with whatever settings, and its first output is undamaged."""
        records = self.records(result, present, contents)
        if records is None:
            return None
        recorded, found = records
        first = next(iter(found.outputs))
        is_whole = None not in found.outputs[first] and found.outputs[first] == recorded.outputs.get(first)
        return recorded if is_whole and not recorded.doubt and not recorded.touched else None

    def take(self, result: Result, log: str | None) -> None:
        """Put it in the place of the result. The record comes first, so that no output is ever without it."""
        with file_errors(f"{result.name}: cannot be taken from {self.folder}", "make room, or choose other folders"):
            for path, place in self.places.items():
                if Path(path).is_file() and not Path(place).exists():
                    Path(path).unlink()
                duplicate(Path(place), Path(path), may_link=not self.is_foreign)
            if log:
                duplicate(self.folder / _LOG, Path(log))
            result.unfinished_mark.unlink(missing_ok=True)  # of a job that was to replace it


def in_place(result: Result) -> Copy:
    """The result itself."""
    paths = [str(result.record_file), *result.files]
    return Copy(result.record_file.parent, dict(zip(paths, paths, strict=True)))


def in_folder(result: Result, folder: Path, *, is_foreign: bool = False) -> Copy:
    """A copy whose files lie side by side."""
    paths = list(in_place(result).places)
    names = [Path(path).name for path in paths]
    if len(set(names)) < len(names):
        names = [f"{number}_{name}" for number, name in enumerate(names)]
    return Copy(folder, {path: str(folder / name) for path, name in zip(paths, names, strict=True)}, is_foreign)


def in_stored_run(result: Result, stored: Mapping[str, Path]) -> Copy | None:
    """The copy in a stored run; None if that has no record of it.

    Args:
        result: the result.
        stored: for folders of this run, the folder that has the same paths in the stored one.
    """
    paths = list(in_place(result).places)
    for own, folder in stored.items():
        if all(Path(path).is_relative_to(own) for path in paths):
            places = {path: str(folder / Path(path).relative_to(own)) for path in paths}
            copy = Copy(folder, places, is_foreign=True)
            if copy.record_file.is_file():
                return copy
    return None


class Replaced:
    """The shelf of one result. Its kind says how many copies stay; any other lasts until the job has finished.

    Attributes:
        folder: has the copies of all results of this kind.
    """

    def __init__(self, result: Result) -> None:
        self._result = result
        self.folder, stem = result.kind.shelf(Path(result.name))
        self._shelf = Shelf(stem)

    def __iter__(self) -> Iterator[Copy]:
        """All copies, the latest first."""
        return (in_folder(self._result, folder) for folder in self._shelf.copies())

    def offers(self) -> list[Copy]:
        """The copies that may be taken back."""
        return [copy for copy in self if not copy.is_retired]

    def put(self, log: str | None) -> Copy | None:
        """Make a copy of the result as it is now, with the log of its job; None if nothing of it is there.

        Raises:
            SupError: it cannot be written.
        """
        folder = self._own_folder()
        if folder is None:
            return None
        copy = in_folder(self._result, folder)
        first = Path(self._result.name)
        with file_errors(f"{first}: cannot be kept in {folder.parent}", "make room there, or delete it"):
            folder.mkdir(parents=True, exist_ok=True)
            # A file that an interrupted run has put there stays, since its original may have been deleted.
            for path, place in copy.places.items():
                duplicate(Path(path), Path(place))
            for companion in self._result.kind.companions:
                name = companion.format(stem=first.stem)
                duplicate(first.with_name(name), folder / name)
            if log and not (folder / _LOG).exists():
                duplicate(Path(log), folder / _LOG)
            (folder / _RETIRED).unlink(missing_ok=True)
            os.utime(folder)
        return copy

    def rescue(self, present: Record, contents: Contents) -> None:
        """Let the kind keep parts of the copies, before a new result makes these needless."""
        for copy in self:
            record = copy.whole_record(self._result, present, contents)
            if record is not None:
                self._result.kind.rescue(self._result, copy, record)

    def retire(self) -> None:
        """Let no job take the present copies, because the user wants the result to be computed again."""
        for folder in self._shelf.copies():
            status = folder.stat()
            (folder / _RETIRED).touch()
            os.utime(folder, ns=(status.st_atime_ns, status.st_mtime_ns))

    def tidy(self) -> None:
        """Delete the copies that are no longer needed, once the result is safely in its place."""
        kind = self._result.kind
        own_folder = self._own_folder()
        needless = []
        replaced = []
        for copy in self:
            is_another = copy.folder != own_folder and self._result.name not in copy.absent
            if not (kind.copies and is_another and kind.took_work(copy.record_file)):
                needless.append(copy.folder)
            elif kind.is_made_by_job(copy.record_file):
                replaced.append(copy.folder)
        discard(needless + replaced[kind.copies :])
        with suppress(OSError):  # a folder is not empty
            for folder in self._shelf.stem.parents:
                if self.folder != Path(self._result.name).parent and folder.is_relative_to(self.folder):
                    folder.rmdir()

    def _own_folder(self) -> Path | None:
        """The folder for a copy of the result as it is now; None if nothing of it is there."""
        for file in (self._result.record_file, Path(self._result.name)):
            if file.is_file():
                return self._shelf.place(sha256(file))
        return None


def offers(
    result: Result, stored: Copy | None, present: Record, contents: Contents, *, can_run: bool
) -> Iterator[Copy]:
    """The copies that may take the place of a result, the user's own first; see ``Kind.further_copies``."""
    shelf = Replaced(result)
    yield from shelf.offers()
    copies = [in_place(result), *shelf, *filter(None, [stored])]
    yield from result.kind.further_copies(result, present, copies, contents, can_run=can_run)
