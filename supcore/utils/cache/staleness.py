"""Decide whether each result is current or stale, and restore a current copy where possible.

:class:`StalenessChecker` compares a result's provenance record with the fingerprint that its job would have now.
Results are checked in dependency order. Deleting a file does not invalidate the results derived from it: its recorded
hash is used instead, but only for the path that it was recorded for.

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
from supcore.utils.cache.conflicts import OwnRecords
from supcore.utils.cache.graph import JobNode
from supcore.utils.cache.hashing import HashCache
from supcore.utils.cache.record import Record, hashes_by_path
from supcore.utils.cache.restore import DISPLACED_NOTE, Copy, CopyError, ResultArchive, offers
from supcore.utils.cache.stale_reasons import Change

# This value is stored in provenance records and compared with them, so it must not change. Users see _NO_RECORD.
_UNKNOWN = "no record tells what it was made from"
_NO_RECORD = "has no provenance record"


class Mode(Protocol):
    """The execution mode of one scheduler invocation, such as a dry run or ``--touch``."""

    makes_results: bool  # whether jobs are about to be run or touched
    only_touches: bool  # whether jobs are marked as done instead of run


class StalenessChecker:
    """Checks results for staleness. In a real run, it also updates provenance records and restores current copies.

    Args:
        mode: the execution mode of the scheduler.
        warn: the function that prints a warning, unless it has done so before.
        settings_count: False if the user has asked to compare only files.
    """

    def __init__(self, mode: Mode, warn: Callable[[str], None], *, settings_count: bool) -> None:
        self._mode = mode
        self._tell = warn
        self.settings_count = settings_count
        self.hash_cache = HashCache(may_write=mode.makes_results)

    def check(self, node: JobNode) -> None:
        """Set ``recorded``, ``changes`` and ``is_certain`` of a node. Its upstream nodes must be checked first."""
        result = node.result
        node.look(self.hash_cache)
        if result.kind.is_listing and node.is_new:
            return
        has_certain_inputs = all(maker.is_certain for maker in node.makers.values())
        written = result.recorded(self.hash_cache) if node.exists or result.record_file.exists() else None
        node.recorded = written
        if written is None and node.exists:
            node.recorded = replace(node.present, doubt=_UNKNOWN)
        node.changes = self._changes(node, written)
        own = OwnRecords(node, written, self.hash_cache)
        needs_copy = bool(node.changes or node.absent) and not node.is_asked_for
        if needs_copy:
            self._drop_contradicted_copies(node, own)
        if needs_copy and has_certain_inputs and self._take_copy(node, own):
            written = node.recorded
        elif node.contradictions and node.recorded is None:
            own.assume_outputs()
        node.is_certain = has_certain_inputs and not node.is_asked_for and not node.changes
        node.is_certain |= has_certain_inputs and node.is_predictable and not self._mode.only_touches

        if node.recorded is not None:
            if self._mode.makes_results and not node.changes:
                self._complete(node, written)
            self._tell_of_doubts(node, node.recorded)
            self._count_as_recorded(node, node.recorded)
        if node.listed and (node.changes or node.absent):
            self.hash_cache.assume(result.name, node.listed)

    def _changes(self, node: JobNode, written: Record | None) -> list[Change]:
        """Return the reasons why a result is stale, or an empty list if it is current or missing."""
        result = node.result
        if written is None and result.unfinished_mark.exists() and (node.exists or list(ResultArchive(result))):
            return [Change("its job was interrupted")]
        if node.recorded is None:
            return []
        if node.recorded.doubt == _UNKNOWN and node.is_quickly_made:
            return [Change(_NO_RECORD)]
        if node.recorded.doubt and self._mode.only_touches:
            return [Change(_doubt_text(node.recorded))]
        if written is not None:
            return self._differences(node, written, node.present)
        if self._is_contradicted(node):
            return [Change("settings differ from those that downstream results recorded")]
        return []

    def _differences(self, node: JobNode, recorded: Record, present: Record) -> list[Change]:
        changes = node.result.changes(recorded, present, self.hash_cache, settings=self.settings_count)
        # If an input and its provenance record are both missing, only `recorded` shows how the input was produced.
        for path, maker in node.makers.items():
            if maker.recorded is not None or maker.listed or not self.settings_count:
                continue
            is_costly = maker.result.kind.noun(maker.result) or maker.lacks_source
            if not recorded.origins and is_costly:  # older provenance records lack `origins`
                remedy = "if its settings have changed, request it as a target"
                self._tell(f"Warning: {path} is missing and {_NO_RECORD}; {remedy}")
            elif not maker.is_origin_of(recorded, self.hash_cache):
                changes.append(Change(f"the settings or inputs of {path}"))
        return changes

    def _is_contradicted(self, node: JobNode) -> bool:
        """Return whether a downstream result recorded different settings for a file that has no provenance record."""
        for user in node.users if self.settings_count else ():
            record = user.result.recorded(self.hash_cache)
            hashes = hashes_by_path(user.result.inputs, record.inputs) if record else {}
            has_read_it = any(hashes.get(path, "") == self.hash_cache.of(path) for path in node.result.files)
            if record and record.origins and has_read_it:
                return not node.is_origin_of(record, self.hash_cache)
        return False

    # ---- copies ----

    def _drop_contradicted_copies(self, node: JobNode, own: OwnRecords) -> None:
        """Remove the stored copies that conflict with the user's provenance records, so that no job reuses them."""
        for copy in list(node.stored):
            records = copy.records(node.result, node.present, self.hash_cache)
            if records is None:
                continue
            reason = own.against_origin(records[0])
            # A copy with different settings is never restored as a whole, but parts of it may still be reusable.
            if reason is None and not self._differences(node, *records):
                reason = own.against_outputs(records[0])
            if reason is not None:
                node.stored.remove(copy)
                node.contradictions[copy.folder] = reason

    def why_not_stored(self, node: JobNode) -> dict[Path, list[Change]]:
        """Return, for each stored run, the differences that prevent its copy of the result from being reused."""
        reasons = {folder: [reason] for folder, reason in node.contradictions.items()}
        for copy in node.stored if node.recipe else ():
            records = copy.records(node.result, node.present, self.hash_cache)
            if records is not None:
                reasons[copy.folder] = self._differences(node, *records)
        return reasons if all(reasons.values()) else {}  # no differences: the copy is current but incomplete

    def _take_copy(self, node: JobNode, own: OwnRecords) -> bool:
        """Replace a stale or missing result with a current copy, and return whether one was found.

        A dry run updates only the plan, not the files.
        """
        result = node.result
        can_run = not any(path in maker.absent for path, maker in node.makers.items())
        for copy in offers(result, node.stored, node.present, self.hash_cache, can_run=can_run):
            absent = copy.absent
            is_better = node.changes or node.recorded is None or absent < node.absent
            records = copy.records(result, node.present, self.hash_cache) if is_better else None
            if records is None or self._differences(node, *records):
                continue
            # Downstream results depend on the existing outputs, so a copy must have the same output hashes.
            if node.recorded and not node.changes and result.other_outputs(node.recorded, records[0]):
                continue
            # A copy assembled from parts of stored runs must also agree with the user's recorded output hashes.
            if copy.is_foreign and copy not in node.stored and own.against_outputs(records[0]):
                continue

            if copy.is_foreign:
                node.taken = copy
            elif result.kind.noun(result):
                self._tell(f"{result.name}: restored from {copy.folder}, which matches the current settings")
            if self._mode.makes_results:
                self._replace(node, copy, records[0])
            node.recorded, node.present = records
            node.absent = absent
            node.changes = []
            return True
        return False

    def _replace(self, node: JobNode, copy: Copy, record: Record) -> None:
        result = node.result
        archive = ResultArchive(result)
        try:
            archive.put(node.job.log)
            archive.rescue(node.present, self.hash_cache)
            has_displaced = archive.replace_with(copy, record, node.present, self.hash_cache, node.job.log)
        except SupError as error:
            raise CopyError(str(error)) from error
        if has_displaced:
            self._tell(DISPLACED_NOTE)
        archive.tidy()
        for path in copy.places:
            self.hash_cache.forget(path)
            with suppress(FileNotFoundError):
                # Update the timestamp, so that jobs without fingerprints detect the restored file.
                os.utime(path)

    # ---- records ----

    def _count_as_recorded(self, node: JobNode, recorded: Record) -> None:
        """Use the recorded output hashes, so that a deleted or altered output does not make downstream jobs stale."""
        for path, digest in hashes_by_path(node.result.outputs, recorded.outputs).items():
            if digest and not (self._mode.only_touches and self.hash_cache.of(path)):
                self.hash_cache.assume(path, digest)

    def _complete(self, node: JobNode, written: Record | None) -> None:
        """Add missing hashes to the provenance record of a retained result, and update the result's stored paths.

        The added hashes allow later changes to be detected.
        """
        assert node.recorded is not None
        result = node.result
        # Leave the provenance record unchanged if it differs in settings that this run ignores.
        if result.changes(node.recorded, node.present, self.hash_cache):
            return
        origins = node.origins() if node.is_certain and self.settings_count else None
        record = result.completed(node.recorded, node.present, origins)
        # Hashes from record formats without fingerprints can be converted only if the hashed files still exist.
        can_translate = node.recorded.format >= 5 or all(map(os.path.exists, [result.name, *node.makers]))
        with suppress(SupError, OSError):  # shared results may be read-only, and jobs report invalid files
            if record != written and can_translate:
                result.write(record)
                self.hash_cache.forget(str(result.record_file))
            result.kind.settle(result, self.hash_cache)
        node.recorded = record

    def touch(self, node: JobNode) -> None:
        """Mark a result as up to date by writing the current settings and file hashes to its provenance record."""
        if node.recorded is None:
            return
        result = node.result
        with suppress(SupError):
            result.kind.settle(result, self.hash_cache)
        node.look(self.hash_cache)
        record = node.recorded.with_hashes(node.present)
        if node.changes or result.changes(node.recorded, node.present, self.hash_cache):
            opened = {}
            for name, digest in record.opened.items():
                opened[name] = self.hash_cache.of(result.kind.opened_path(result, name)) or digest
            record = replace(node.present, inputs=record.inputs, outputs=record.outputs, opened=opened, touched=True)
        node.recorded = replace(record, origins=node.origins())
        result.write(node.recorded)
        self.hash_cache.forget(str(result.record_file))

    def _tell_of_doubts(self, node: JobNode, recorded: Record) -> None:
        """Warn if a result's provenance record is unreliable, or if files that the result depends on are missing."""
        result = node.result
        if recorded.doubt and not node.changes:
            remedy = f"To recompute it, add --forcerun {result.name}; to accept it as it is, run once with --touch"
            self._tell(f"Warning: {result.name}: {_doubt_text(recorded)}. {remedy}")
        if node.lacks_listed:
            self._tell(f"Warning: {result.kind.absence(result)}")
        for name in recorded.opened:
            path = result.kind.opened_path(result, name)
            if self.hash_cache.of(path) is None:
                self._tell(f"Warning: {path}: network dependency is missing; using its recorded hash")


def _doubt_text(record: Record) -> str:
    """Return the message that explains why a provenance record may be unreliable."""
    return _NO_RECORD if record.doubt == _UNKNOWN else record.doubt
