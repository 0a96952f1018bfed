"""Archive results before they are replaced, and restore results from the archive or from a stored run.

A :class:`Copy` is the files of one result in some location. A *foreign* copy comes from a stored run and is only read.
:class:`ResultArchive` manages the archive of a result's previous versions. A result is archived before its
job reruns, so that it can be restored if the job fails or the user returns to the previous settings.

Two marker files qualify an archived copy:

- ``.retired``: the user forced a recomputation or deleted the outputs, so the copy is not restored automatically.
- ``.displaced``: a stored result replaced the user's own result. The copy is retained even if results of this type are
  normally not archived.
"""

import os
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path

from supcore.errors import SupError, file_errors
from supcore.utils.cache.archive import MOST_REPLACED, Archive, discard, link_or_copy
from supcore.utils.cache.hashing import HashCache
from supcore.utils.cache.record import Record
from supcore.utils.cache.result import Result
from supcore.utils.files import atomic_path, sha256
from supcore.utils.files.compressed import decompressed, is_compressed

_LOG = ".log"
_RETIRED = ".retired"
_DISPLACED = ".displaced"
DISPLACED_NOTE = (
    "Some of your results were stale and have been replaced by stored results. Your versions are archived in "
    "replaced_sups/, replaced_weights/ and the hidden .kept_* folders next to each result"
)
# Settings that only describe the machine that computed a result. They are ignored when a stored result is compared.
_MACHINE = ("device", "threads", "deterministic", "batch")

# Maps each result folder of this run to the corresponding folders of stored runs, in order of precedence.
StoredRuns = Mapping[str, Sequence[Path]]


class CopyError(SupError):
    """A result cannot be copied, for example because the disk is full."""


@dataclass(frozen=True)
class Copy:
    """The files of a result in one location. Any file except the provenance record may be missing.

    Attributes:
        folder: the location of the copy, as shown in messages.
        places: maps the original paths (provenance record first, then the outputs) to their paths in this copy.
        is_foreign: whether the copy comes from a stored run and is therefore read-only.
        covers_sources: whether the stored run stands for the current paths of the source files, whichever paths they
            had on the machine that computed it.
    """

    folder: Path
    places: Mapping[str, str]
    is_foreign: bool = False
    covers_sources: bool = False

    @property
    def record_file(self) -> Path:
        """The path of the copy's provenance record."""
        return Path(next(iter(self.places.values())))

    @property
    def absent(self) -> set[str]:
        """The original paths of the outputs that are missing from this copy."""
        return {path for path, place in self.places.items() if not Path(place).exists()}

    @property
    def is_retired(self) -> bool:
        """Whether the user has requested a recomputation of the result since this copy was archived."""
        return (self.folder / _RETIRED).exists()

    def records(self, result: Result, present: Record, hash_cache: HashCache) -> tuple[Record, Record] | None:
        """Return the copy's provenance record, and ``present`` updated with the hashes of the copy's outputs.

        Return None if the copy has no record. For a copy from a stored run, the machine settings in the returned record
        are replaced by the current values. The provenance file keeps the original values.
        """
        recorded = result.recorded(hash_cache, self.record_file)
        if recorded is None:
            return None
        if self.is_foreign:
            settings = {name: value for name, value in recorded.settings.items() if name not in _MACHINE}
            machine = {name: present.settings[name] for name in _MACHINE if name in present.settings}
            recorded = replace(recorded, settings=settings | machine)
        if self.covers_sources:
            recorded = replace(recorded, sources=present.sources)
        return recorded, replace(present, outputs=result.output_hashes(hash_cache, self.places))

    def whole_record(self, result: Result, present: Record, hash_cache: HashCache) -> Record | None:
        """Return the copy's provenance record if a job computed the copy and its first output is intact, else None."""
        records = self.records(result, present, hash_cache)
        if records is None:
            return None
        recorded, found = records
        first = next(iter(found.outputs))
        is_whole = None not in found.outputs[first] and found.outputs[first] == recorded.outputs.get(first)
        return recorded if is_whole and not recorded.doubt and not recorded.touched else None

    def take(self, result: Result, log: str | None) -> None:
        """Restore this copy to the result's paths. The provenance record is copied first, so no output lacks one."""
        remedy = "free some disk space, or choose other folders"
        with file_errors(f"{result.name}: cannot be copied from {self.folder}", remedy):
            for path, place in self.places.items():
                if Path(path).is_file() and not Path(place).exists():
                    Path(path).unlink()
                if self.is_foreign and is_compressed(Path(place)):
                    _decompress(Path(place), Path(path))
                else:
                    link_or_copy(Path(place), Path(path), may_link=not self.is_foreign)
            if log:
                link_or_copy(self.folder / _LOG, Path(log))
            # An interrupted job may have left the marker for unfinished outputs.
            result.unfinished_mark.unlink(missing_ok=True)


def _decompress(source: Path, target: Path) -> None:
    """Restore the original of a compressed file, so that a results folder contains only the documented tensors."""
    original = decompressed(source)
    if target.is_symlink():
        target.unlink()  # `atomic_path` would overwrite the file that the link refers to
    with atomic_path(target) as temporary:
        temporary.write_bytes(original)


def in_place(result: Result) -> Copy:
    """Return a :class:`Copy` that refers to the result's files at their original paths."""
    paths = [str(result.record_file), *result.files]
    return Copy(result.record_file.parent, dict(zip(paths, paths, strict=True)))


def in_folder(result: Result, folder: Path, *, is_foreign: bool = False) -> Copy:
    """Return a :class:`Copy` that has all files of the result directly in ``folder``."""
    paths = list(in_place(result).places)
    names = [Path(path).name for path in paths]
    if len(set(names)) < len(names):
        names = [f"{number}_{name}" for number, name in enumerate(names)]
    return Copy(folder, {path: str(folder / name) for path, name in zip(paths, names, strict=True)}, is_foreign)


def in_stored_runs(result: Result, stored: StoredRuns, covered: Collection[str] = ()) -> list[Copy]:
    """Return the result's copies from all stored runs that contain its provenance record, in order of precedence.

    ``covered`` contains the paths of source files that the stored runs stand for.
    """
    covers_sources = all(path in covered for path in result.sources)
    paths = list(in_place(result).places)
    copies: list[Copy] = []
    for own, folders in stored.items():
        if not all(Path(path).is_relative_to(own) for path in paths):
            continue
        for folder in folders:
            places = {path: str(folder / Path(path).relative_to(own)) for path in paths}
            copy = Copy(folder, places, is_foreign=True, covers_sources=covers_sources)
            if copy.record_file.is_file() and copy not in copies:
                copies.append(copy)
    return copies


class ResultArchive:
    """The archive of the previous versions of one result.

    ``Kind.copies`` sets how many versions are retained. Additional versions are kept only until the job has finished.

    Attributes:
        folder: the folder that contains the archived copies of all results of this type.
    """

    def __init__(self, result: Result) -> None:
        self._result = result
        self.folder, stem = result.kind.archive_location(Path(result.name))
        self._archive = Archive(stem)

    def __iter__(self) -> Iterator[Copy]:
        """Iterate over all archived copies, newest first."""
        return (in_folder(self._result, folder) for folder in self._archive.copies())

    def offers(self) -> list[Copy]:
        """Return the archived copies that may be restored automatically."""
        return [copy for copy in self if not copy.is_retired]

    def put(self, log: str | None) -> Copy | None:
        """Archive the result with its job's log and return the copy, or return None if there is nothing to archive.

        Raises:
            SupError: the copy cannot be written.
        """
        folder = self._own_folder()
        if folder is None:
            return None
        copy = in_folder(self._result, folder)
        first = Path(self._result.name)
        with file_errors(f"{first}: cannot be archived in {folder.parent}", "free space there, or delete the result"):
            folder.mkdir(parents=True, exist_ok=True)
            # Files that an interrupted run has already archived are kept, since their originals may have been deleted.
            for path, place in copy.places.items():
                link_or_copy(Path(path), Path(place))
            for companion in self._result.kind.companions:
                name = companion.format(stem=first.stem)
                link_or_copy(first.with_name(name), folder / name)
            if log and not (folder / _LOG).exists():
                link_or_copy(Path(log), folder / _LOG)
            (folder / _RETIRED).unlink(missing_ok=True)
            os.utime(folder)
        return copy

    def rescue(self, present: Record, hash_cache: HashCache) -> None:
        """Call ``Kind.rescue`` on each intact archived copy, to save reusable parts before the copy is deleted."""
        for copy in self:
            record = copy.whole_record(self._result, present, hash_cache)
            if record is not None:
                self._result.kind.rescue(self._result, copy, record)

    def replace_with(self, copy: Copy, record: Record, present: Record, hash_cache: HashCache, log: str | None) -> bool:
        """Replace the result with a copy. Call :meth:`put` first.

        If a copy from a stored run replaces a different measurement, the user's version is retained in the archive.

        Args:
            copy: an up-to-date copy of the result.
            record: the copy's provenance record, from :meth:`Copy.records`.
            present: the current fingerprint of the result.
            hash_cache: the cache of file hashes.
            log: the path of the job's log.

        Returns:
            Whether a replaced version of the user's result was newly marked so that :meth:`tidy` retains it.
        """
        result = self._result
        has_displaced = False
        if copy.is_foreign and not result.kind.repeats and not result.kind.is_quick:
            for own in self:
                hashes = replace(present, outputs=result.output_hashes(hash_cache, own.places))
                is_same = result.name in own.absent or not result.other_outputs(hashes, record)
                if not is_same and not (own.folder / _DISPLACED).exists():
                    with file_errors(f"{result.name}: cannot be archived in {own.folder}", "free space there"):
                        _mark(own.folder, _DISPLACED)
                    has_displaced = True
        copy.take(result, log)
        written = result.recorded(hash_cache)
        # These entries differ if the copy was computed on another machine.
        if written is not None and (written.settings, written.sources) != (record.settings, record.sources):
            result.write(record)
        return has_displaced

    def retire(self) -> None:
        """Exclude the archived copies from automatic restoration, because the user requested a recomputation."""
        for folder in self._archive.copies():
            _mark(folder, _RETIRED)

    def tidy(self) -> None:
        """Delete the archived copies that are no longer needed. Call this only after the result has been written."""
        kind = self._result.kind
        own_folder = self._own_folder()
        needless = []
        replaced = []
        displaced = []
        for copy in self:
            is_another = copy.folder != own_folder and self._result.name not in copy.absent
            if is_another and not kind.copies and (copy.folder / _DISPLACED).exists():
                displaced.append(copy.folder)
            elif not (kind.copies and is_another and kind.took_work(copy.record_file)):
                needless.append(copy.folder)
            elif kind.is_made_by_job(copy.record_file):
                replaced.append(copy.folder)
        discard(needless + replaced[kind.copies :] + displaced[MOST_REPLACED:])
        with suppress(OSError):  # stop at the first non-empty folder
            for folder in self._archive.stem.parents:
                if self.folder != Path(self._result.name).parent and folder.is_relative_to(self.folder):
                    folder.rmdir()

    def _own_folder(self) -> Path | None:
        """Return the archive folder for the result's existing files, or None if there is nothing to archive."""
        for file in (self._result.record_file, Path(self._result.name)):
            if file.is_file():
                return self._archive.place(sha256(file))
        return None


def _mark(folder: Path, name: str) -> None:
    """Create a marker file in a copy's folder, preserving the folder's timestamp, which orders the copies."""
    status = folder.stat()
    (folder / name).touch()
    os.utime(folder, ns=(status.st_atime_ns, status.st_mtime_ns))


def offers(
    result: Result, stored: Sequence[Copy], present: Record, hash_cache: HashCache, *, can_run: bool
) -> Iterator[Copy]:
    """Yield the copies that could replace a result: the user's archived copies, then ``Kind.further_copies``."""
    archive = ResultArchive(result)
    yield from archive.offers()
    copies = [in_place(result), *archive, *stored]
    yield from result.kind.further_copies(result, present, copies, hash_cache, can_run=can_run)
