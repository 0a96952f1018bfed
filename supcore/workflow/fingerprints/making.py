"""The job's side of a fingerprint: keep the result if it is there already, or else record what it is made from."""

import logging
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from supcore.errors import SupError
from supcore.files import checked_writes, write_json
from supcore.workflow.fingerprints._contents import Contents, _note, _recall, is_manifest
from supcore.workflow.fingerprints._moved_pairs import follow_pairs
from supcore.workflow.fingerprints._record import Record, Result, files_by_name, stored_form
from supcore.workflow.fingerprints._shelf import Shelf

logger = logging.getLogger(__name__)

_NO_ORDER: dict[str, Any] = {"inputs": {}, "absent": [], "settings": True}  # for a job that no planner has started


class Making:
    """The result of a job that has outputs, and is about to start.

    The inputs are hashed now. If the user edits one while the job runs, the next run finds it changed.

    Args:
        snakemake: the object of that name in a script.

    Raises:
        SupError: an input is no longer the result that this run has planned with.
    """

    def __init__(self, snakemake: Any) -> None:
        self._result = Result(
            snakemake.rule,
            dict(snakemake.wildcards.items()),
            dict(snakemake.params.items()),
            files_by_name(snakemake.input),
            files_by_name(snakemake.output),
        )
        self._log = str(snakemake.log[0])
        self._shelf = Shelf(self._result)
        self._contents = Contents()
        self._order = _recall(f"order of {self._result.name}") or _NO_ORDER
        for path, digest in self._order["inputs"].items():
            if path in self._order["absent"] or self._contents.of(path) is None:
                self._contents.assume(path, digest)
        _check_inputs(self._order["inputs"], self._contents)
        self._present = self._result.present(self._contents)

    def is_in_place(self) -> bool:
        """Whether the outputs exist and are current, since another process has run the same job."""
        recorded = self._result.recorded(self._contents)
        present = replace(self._present, outputs=self._result.output_hashes(Contents()))
        if recorded is None or self._changes(recorded, present, self._result.files):
            return False
        self._hand_in(recorded)
        return True

    def take_kept(self) -> bool:
        """Put a current copy of the result back, with its record and its log; False if there is none."""
        if self._shelf.kind:  # another run may have finished here, with other settings
            self._shelf.put(None)
        reasons = []
        for copy, recorded, present in self._shelf.offers(self._present, self._contents):
            changes = self._changes(recorded, present, self._shelf.places(copy).values())
            if not changes:
                logger.info("%s: is kept, since all that decides it is the same", self._result.name)
                self._shelf.take(copy, self._log)
                follow_pairs(self._result, self._contents)
                self._hand_in(recorded)
                return True
            reasons.append((copy, ", ".join(changes)))
        if reasons and self._shelf.kind:
            logger.info("replacing the %s that is now in %s, because of changes: %s", self._shelf.kind, *reasons[0])
        return False

    def _changes(self, recorded: Record, present: Record, files: Iterable[str]) -> list[str]:
        """Why some files are not the result of this job."""
        missing = [f"{Path(file).name} is missing" for file in files if not Path(file).exists()]
        return missing or self._result.changes(recorded, present, self._contents, settings=self._order["settings"])

    def replaced(self) -> Iterator[tuple[Path, dict[str, Any]]]:
        """The folder and the fingerprint of each undamaged result that a job has made in this place before."""
        for copy, recorded, present in self._shelf.offers(self._present, self._contents):
            first = next(iter(present.outputs))
            is_whole = None not in present.outputs[first] and present.outputs[first] == recorded.outputs.get(first)
            if is_whole and not recorded.doubt and not recorded.touched:
                yield copy, stored_form(recorded)

    @contextmanager
    def unfinished(self) -> Iterator[None]:
        """Within the block, the job writes its outputs. If it is killed, no later run takes them for finished."""
        mark = self._result.unfinished_mark
        mark.parent.mkdir(parents=True, exist_ok=True)
        mark.touch()
        files = {path: digest for path, digest in self._order["inputs"].items() if not is_manifest(path)}
        try:
            with checked_writes(partial(_check_replaced, files, {})):
                yield
        except BaseException:
            if not any(Path(path).exists() for path in self._result.files):
                mark.unlink(missing_ok=True)
            raise
        if not self._result.has_provenance:
            write_json(self._result.record_file, {"fingerprint": self.fingerprint()})
        mark.unlink(missing_ok=True)
        self._hand_in(self._result.recorded(self._contents))
        if self._shelf.kind:  # Snakemake deletes the outputs if it is interrupted before it sees this job end
            self._shelf.put(self._log)

    def fingerprint(self) -> dict[str, Any]:
        """The fingerprint for the provenance, with the outputs that are written."""
        outputs = self._result.output_hashes(Contents())
        record: Record = replace(self._present, outputs=outputs, opened=self._result.opened_hashes())
        return stored_form(record)

    def _hand_in(self, record: Record | None) -> None:
        if self._order is not _NO_ORDER:
            _note(f"receipt of {self._result.name}", stored_form(record) if record else None)


def _check_inputs(hashes: Mapping[str, str | None], contents: Contents) -> None:
    for path, digest in hashes.items():
        if digest and contents.of(path) not in (None, digest):
            raise SupError(
                f"{path}: has changed since this run was planned; start it again, and give runs with different "
                "settings different folders in pathvars.shared"
            )


def _check_replaced(hashes: Mapping[str, str | None], seen: dict[str, tuple[int, int]]) -> None:
    """Check the inputs that were written since the last call, which ``seen`` remembers."""
    for path, digest in hashes.items():
        with suppress(FileNotFoundError):
            status = Path(path).stat()
            if seen.get(path) != (status.st_ino, status.st_mtime_ns):
                _check_inputs({path: digest}, Contents())
                seen[path] = (status.st_ino, status.st_mtime_ns)
