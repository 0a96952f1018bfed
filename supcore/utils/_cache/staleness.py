"""Decide whether each result is current or stale, and restore a current copy where possible.

:class:`Judge` compares a result's provenance record with the fingerprint that its job would have now. Results are
checked in dependency order. Deleting a file does not invalidate the results derived from it: its recorded hash is used
instead.

If a result is stale or missing, the archive and the stored runs are searched for a current copy. A real run restores
that copy and updates incomplete records. A dry run changes no files, but plans as if the copy had been restored.
"""

import os
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Protocol

from supcore.errors import SupError
from supcore.utils._cache.changes import Change
from supcore.utils._cache.conflicts import OwnRecords
from supcore.utils._cache.graph import Step
from supcore.utils._cache.hashing import Contents
from supcore.utils._cache.record import Record, hashes_by_path
from supcore.utils._cache.restore import DISPLACED_NOTE, Copy, CopyError, Replaced, offers

# This value is stored in provenance records and compared with them, so it must not change. Users see _NO_RECORD.
_UNKNOWN = "no record tells what it was made from"
_NO_RECORD = "has no provenance record"


class Mode(Protocol):
    """The execution mode of one scheduler invocation, such as a dry run or ``--touch``."""

    @property
    def will_only_look(self) -> bool:
        """Whether it is known from the start that no job will run."""

    @property
    def makes_results(self) -> bool:
        """Whether jobs are about to be run or touched."""

    @property
    def only_touches(self) -> bool:
        """Whether jobs are marked as done instead of run."""


class Judge:
    """Checks results for staleness. In a real run, it also updates provenance records and restores current copies.

    Args:
        mode: the execution mode of the scheduler.
        warn: the function that prints a warning.
        settings_count: False if the user has asked to compare only files.
    """

    def __init__(self, mode: Mode, warn: Callable[[str], None], *, settings_count: bool) -> None:
        self._mode = mode
        self._warn = warn
        self._told: set[str] = set()
        self.settings_count = settings_count
        self.contents = Contents(may_write=not mode.will_only_look)

    def judge(self, step: Step) -> None:
        """Set ``recorded``, ``changes`` and ``is_certain`` of a step. Its upstream steps must be checked first."""
        result = step.result
        if result.kind.is_listing and step.is_new:  # the job will hash the listed files, which is slow
            return
        step.look(self.contents)
        has_certain_inputs = all(maker.is_certain for maker in step.makers.values())
        written = result.recorded(self.contents) if step.exists or result.record_file.exists() else None
        step.recorded = written
        if written is None and step.exists:
            step.recorded = replace(step.present, doubt=_UNKNOWN)
        step.changes = self._changes(step, written)
        own = OwnRecords(step, written, self.contents)
        needs_copy = bool(step.changes or step.absent) and not step.is_asked_for
        if needs_copy:
            self._drop_contradicted_copies(step, own)
        if needs_copy and has_certain_inputs and self._take_copy(step, own):
            written = step.recorded
        elif step.contradictions and step.recorded is None:
            own.assume_outputs()
        step.is_certain = has_certain_inputs and not step.is_asked_for and not step.changes
        step.is_certain |= has_certain_inputs and step.is_predictable and not self._mode.only_touches

        if step.recorded is not None:
            if self._mode.makes_results and not step.changes:
                self.complete(step, written)
            self._tell_of_doubts(step, step.recorded)
            self._count_as_recorded(step, step.recorded)
        if step.listed and (step.changes or step.absent):
            self.contents.assume(result.name, step.listed)

    def _changes(self, step: Step, written: Record | None) -> list[Change]:
        """Return the reasons why a result is stale, or an empty list if it is current or missing."""
        result = step.result
        if written is None and result.unfinished_mark.exists() and (step.exists or list(Replaced(result))):
            return [Change("its job was interrupted")]
        if step.recorded is None:
            return []
        if step.recorded.doubt == _UNKNOWN and step.is_quickly_made:
            return [Change(_NO_RECORD)]
        if step.recorded.doubt and self._mode.only_touches:
            return [Change(_doubt_text(step.recorded))]
        if written is not None:
            return self._differences(step, written, step.present)
        if self._is_contradicted(step):
            return [Change("settings differ from those that downstream results recorded")]
        return []

    def _differences(self, step: Step, recorded: Record, present: Record) -> list[Change]:
        changes = step.result.changes(recorded, present, self.contents, settings=self.settings_count)
        # If an input and its provenance record are both missing, only `recorded` shows how the input was produced.
        for path, maker in step.makers.items():
            if maker.recorded is not None or maker.listed or not self.settings_count:
                continue
            is_costly = maker.result.kind.noun(maker.result) or maker.lacks_source
            if not recorded.origins and is_costly:  # older provenance records lack `origins`
                remedy = "if its settings have changed, request it as a target"
                self._tell(f"Warning: {path} is missing and {_NO_RECORD}; {remedy}")
            elif not maker.is_origin_of(recorded, self.contents):
                changes.append(Change(f"the settings or inputs of {path}"))
        return changes

    def _is_contradicted(self, step: Step) -> bool:
        """Return whether a downstream result recorded different settings for a file that has no provenance record."""
        for user in step.users if self.settings_count else ():
            record = user.result.recorded(self.contents)
            hashes = hashes_by_path(user.result.inputs, record.inputs) if record else {}
            has_read_it = any(hashes.get(path, "") == self.contents.of(path) for path in step.result.files)
            if record and record.origins and has_read_it:
                return not step.is_origin_of(record, self.contents)
        return False

    # ---- copies ----

    def _drop_contradicted_copies(self, step: Step, own: OwnRecords) -> None:
        """Remove the stored copies that conflict with the user's provenance records, so that no job reuses them."""
        for copy in list(step.stored):
            records = copy.records(step.result, step.present, self.contents)
            if records is None:
                continue
            reason = own.against_origin(records[0])
            # A copy with different settings is never restored as a whole, but parts of it may still be reusable.
            if reason is None and not self._differences(step, *records):
                reason = own.against_outputs(records[0])
            if reason is not None:
                step.stored.remove(copy)
                step.contradictions[copy.folder] = reason

    def why_not_stored(self, step: Step) -> dict[Path, list[Change]]:
        """Return, for each stored run, the differences that prevent its copy of the result from being reused."""
        reasons = {folder: [reason] for folder, reason in step.contradictions.items()}
        for copy in step.stored if step.recipe else ():
            records = copy.records(step.result, step.present, self.contents)
            if records is not None:
                reasons[copy.folder] = self._differences(step, *records)
        return reasons if all(reasons.values()) else {}  # no differences: the copy is current but incomplete

    def _take_copy(self, step: Step, own: OwnRecords) -> bool:
        """Replace a stale or missing result with a current copy, and return whether one was found.

        A dry run updates only the plan, not the files.
        """
        result = step.result
        can_run = not any(path in maker.absent for path, maker in step.makers.items())
        for copy in offers(result, step.stored, step.present, self.contents, can_run=can_run):
            absent = copy.absent
            is_better = step.changes or step.recorded is None or absent < step.absent
            records = copy.records(result, step.present, self.contents) if is_better else None
            if records is None or self._differences(step, *records):
                continue
            # Downstream results depend on the existing outputs, so a copy must have the same output hashes.
            if step.recorded and not step.changes and result.other_outputs(step.recorded, records[0]):
                continue
            # A copy assembled from parts of stored runs must also agree with the user's recorded output hashes.
            if copy.is_foreign and copy not in step.stored and own.against_outputs(records[0]):
                continue

            if copy.is_foreign:
                step.taken = copy
            elif result.kind.noun(result):
                self._tell(f"{result.name}: restored from {copy.folder}, which matches the current settings")
            if self._mode.makes_results:
                self._replace(step, copy, records[0])
            step.recorded, step.present = records
            step.absent = absent
            step.changes = []
            return True
        return False

    def _replace(self, step: Step, copy: Copy, record: Record) -> None:
        result = step.result
        shelf = Replaced(result)
        try:
            shelf.put(step.job.log)
            shelf.rescue(step.present, self.contents)
            has_displaced = shelf.replace_with(copy, record, step.present, self.contents, step.job.log)
        except SupError as error:
            raise CopyError(str(error)) from error
        if has_displaced:
            self._tell(DISPLACED_NOTE)
        shelf.tidy()
        step.job.mark_finished()
        for path in copy.places:
            self.contents.forget(path)
            with suppress(FileNotFoundError):
                # Update the timestamp, so that jobs without fingerprints detect the restored file.
                os.utime(path)

    # ---- records ----

    def _count_as_recorded(self, step: Step, recorded: Record) -> None:
        """Use the recorded output hashes, so that a deleted or altered output does not make downstream jobs stale."""
        for path, digest in hashes_by_path(step.result.outputs, recorded.outputs).items():
            if digest and not (self._mode.only_touches and self.contents.of(path)):
                self.contents.assume(path, digest)

    def complete(self, step: Step, written: Record | None) -> None:
        """Add missing hashes to the provenance record of a retained result, and update the result's stored paths.

        The added hashes allow later changes to be detected.
        """
        assert step.recorded is not None
        result = step.result
        # Leave the provenance record unchanged if it differs in settings that this run ignores.
        if result.changes(step.recorded, step.present, self.contents):
            return
        record = step.recorded.with_hashes(step.present)
        record.selection = step.present.selection
        if step.is_certain and self.settings_count:
            record.origins = step.origins()
        # Hashes from record formats without fingerprints can be converted only if the hashed files still exist.
        can_translate = step.recorded.format >= 5 or all(map(os.path.exists, [result.name, *step.makers]))
        with suppress(SupError, OSError):  # shared results may be read-only, and jobs report invalid files
            if record != written and can_translate:
                result.write(record)
                self.contents.forget(str(result.record_file))
            result.kind.settle(result, self.contents)
        step.recorded = record

    def touch(self, step: Step) -> None:
        """Mark a result as up to date by writing the current settings and file hashes to its provenance record."""
        assert step.recorded is not None
        result = step.result
        with suppress(SupError):
            result.kind.settle(result, self.contents)
        step.look(self.contents)
        record = step.recorded.with_hashes(step.present)
        if step.changes or result.changes(step.recorded, step.present, self.contents):
            opened = {}
            for name, digest in record.opened.items():
                opened[name] = self.contents.of(result.kind.opened_path(result, name)) or digest
            record = replace(step.present, inputs=record.inputs, outputs=record.outputs, opened=opened, touched=True)
        step.recorded = replace(record, origins=step.origins())
        result.write(step.recorded)
        self.contents.forget(str(result.record_file))

    def _tell_of_doubts(self, step: Step, recorded: Record) -> None:
        """Warn if a result's provenance record is unreliable, or if files that the result depends on are missing."""
        result = step.result
        if recorded.doubt and not step.changes:
            remedy = f"To recompute it, add --forcerun {result.name}; to accept it as it is, run once with --touch"
            self._tell(f"Warning: {result.name}: {_doubt_text(recorded)}. {remedy}")
        if step.lacks_listed:
            self._tell(f"Warning: {result.kind.absence(result)}")
        for name in recorded.opened:
            path = result.kind.opened_path(result, name)
            if self.contents.of(path) is None:
                self._tell(f"Warning: {path}: network dependency is missing; using its recorded hash")

    def _tell(self, line: str) -> None:
        if line not in self._told:
            self._told.add(line)
            self._warn(line)


def _doubt_text(record: Record) -> str:
    """Return the message that explains why a provenance record may be unreliable."""
    return _NO_RECORD if record.doubt == _UNKNOWN else record.doubt
