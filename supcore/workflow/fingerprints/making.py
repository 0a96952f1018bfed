"""The job's side of a fingerprint: keep the result if it is there already, or else record what it is made from."""

import logging
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

from supcore.files import write_json
from supcore.workflow.fingerprints._contents import Contents
from supcore.workflow.fingerprints._moved_pairs import follow_pairs
from supcore.workflow.fingerprints._record import Record, Result, files_by_name, stored_form
from supcore.workflow.fingerprints._shelf import Shelf

logger = logging.getLogger(__name__)


class Making:
    """The result of a job that has outputs, and is about to start.

    The inputs are hashed now. If the user edits one while the job runs, the next run finds it changed.

    Args:
        snakemake: the object of that name in a script.
    """

    def __init__(self, snakemake: Any) -> None:
        self._result = Result(
            snakemake.rule,
            dict(snakemake.wildcards.items()),
            dict(snakemake.params.items()),
            files_by_name(snakemake.input),
            files_by_name(snakemake.output),
        )
        self._log = Path(snakemake.log[0])
        self._shelf = Shelf(self._result)
        self._contents = Contents()
        self._present = self._result.present(self._contents)

    def is_in_place(self) -> bool:
        """Whether the outputs exist and are current, since another process has run the same job."""
        paths = [str(self._result.record_file), *self._result.files]
        return not self._changes({path: path for path in paths})

    def take_kept(self) -> bool:
        """Put a current copy of the result back, with its record and its log; False if there is none."""
        reasons = []
        for copy in self._shelf.copies():
            changes = self._changes(self._shelf.places(copy))
            if not changes and not self._shelf.is_retired(copy):
                logger.info("%s: is kept, since all that decides it is the same", self._result.name)
                self._shelf.take(copy, self._log)
                self._result.unfinished_mark.unlink(missing_ok=True)  # of a job that was to replace it
                follow_pairs(self._result, self._contents)
                return True
            reasons.append((copy, f"of changes: {', '.join(changes)}" if changes else "that was asked for"))
        if reasons and self._shelf.kind:
            logger.info("replacing the %s that is now in %s, because %s", self._shelf.kind, *reasons[0])
        return False

    def _changes(self, places: dict[str, str]) -> list[str]:
        """Why the files at these places are not the result of this job."""
        missing = [f"{path} is missing" for path, place in places.items() if not Path(place).exists()]
        if missing:
            return missing
        recorded = self._result.recorded(self._contents, Path(places[str(self._result.record_file)]))
        if recorded is None:
            return ["its record is damaged"]
        present = replace(self._present, outputs=self._result.output_hashes(self._contents, places))
        return self._result.changes(recorded, present, self._contents)

    @contextmanager
    def unfinished(self) -> Iterator[None]:
        """Within the block, the job writes its outputs. If it is killed, no later run takes them for finished."""
        mark = self._result.unfinished_mark
        mark.parent.mkdir(parents=True, exist_ok=True)
        mark.touch()
        try:
            yield
        except BaseException:
            if not any(Path(path).exists() for path in self._result.files):
                mark.unlink(missing_ok=True)
            raise
        if not self._result.has_provenance:
            write_json(self._result.record_file, {"fingerprint": self.fingerprint()})
        mark.unlink(missing_ok=True)
        if self._shelf.kind:  # Snakemake deletes the outputs if it is interrupted before it sees this job end
            self._shelf.put(str(self._log))

    def fingerprint(self) -> dict[str, Any]:
        """The fingerprint for the provenance, once all outputs are written."""
        outputs = self._result.output_hashes(Contents())
        record: Record = replace(self._present, outputs=outputs, opened=self._result.opened_hashes())
        return stored_form(record)
