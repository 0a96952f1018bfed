"""Which results are current? Each is judged after its inputs, and an absent file counts with its recorded hash."""

import os
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from supcore.errors import SupError
from supcore.workflow.fingerprints._contents import Contents
from supcore.workflow.fingerprints._moved_pairs import follow_pairs
from supcore.workflow.fingerprints._record import FORMAT, Hashes, Record, hashes_by_path
from supcore.workflow.fingerprints._shelf import Shelf
from supcore.workflow.fingerprints._steps import Step
from supcore.workflow.snakemake_internals import LOGGER, Invocation

_UNKNOWN = "no record tells what it was made from"


class Judge:
    """Compares results with today's jobs. In a real run, it also completes their records, and takes copies back."""

    def __init__(self, call: Invocation) -> None:
        self._call = call
        self._settings_count = not call.options.ignores_settings
        self._told: set[str] = set()
        self.contents = Contents(may_write=not call.will_only_look)

    def judge(self, step: Step) -> None:
        """Fill in the ``recorded``, ``changes`` and ``is_certain`` of a step, after those of its makers."""
        result = step.result
        if result.lists_pairs and step.is_new:  # hashing a whole data set is left to its job
            return
        step.look(self.contents)
        has_certain_inputs = all(maker.is_certain for maker in step.makers.values())
        stored = result.recorded(self.contents) if step.exists or result.record_file.exists() else None
        step.recorded = stored
        if stored is None and step.exists:
            step.recorded = replace(step.present, doubt=_UNKNOWN)
        step.changes = self._changes(step, stored)
        if (step.changes or step.absent) and has_certain_inputs and not step.is_asked_for and self._take_back(step):
            stored = step.recorded
        step.is_certain = has_certain_inputs and not step.is_asked_for and not step.changes
        step.is_certain |= has_certain_inputs and step.is_predictable and not self._call.only_touches

        if step.recorded is not None:
            if self._call.makes_results and not step.changes:
                self.complete(step, stored)
            self._tell_of_doubts(step, step.recorded)
            self._count_as_recorded(step, step.recorded)
        if step.listed_pairs and (step.changes or step.absent):
            self.contents.assume(result.name, step.listed_pairs)

    def _changes(self, step: Step, stored: Record | None) -> list[str]:
        """Why a result is stale; nothing if it is current or absent."""
        result = step.result
        if stored is None and result.unfinished_mark.exists() and (step.exists or Shelf(result).copies()):
            return ["its job was interrupted"]
        if step.recorded is None:
            return []
        if step.recorded.doubt == _UNKNOWN and step.is_quickly_made:
            return [_UNKNOWN]
        if step.recorded.doubt and self._call.only_touches:
            return [step.recorded.doubt]
        if stored is None:
            return ["the settings that later results have recorded for it"] if self._is_contradicted(step) else []
        return self._differences(step, step.recorded, step.present)

    def _differences(self, step: Step, recorded: Record, present: Record) -> list[str]:
        changes = step.result.changes(recorded, present, self.contents, settings=self._settings_count)
        # Of an input that is absent with its record, only this record tells how it was made.
        for path, maker in step.makers.items():
            if maker.recorded is not None or maker.listed_pairs or not self._settings_count:
                continue
            if not recorded.origins and (Shelf(maker.result).kind or maker.lacks_source):  # of an earlier release
                self._tell(f"Warning: {path} is absent, and {_UNKNOWN}; if its settings have changed, ask for it")
            elif not maker.is_origin_of(recorded, self.contents):
                changes.append(f"how {path} is made")
        return changes

    def _is_contradicted(self, step: Step) -> bool:
        """Whether a later result has recorded other settings for a file that has lost its own record."""
        for user in step.users if self._settings_count else ():
            record = user.result.recorded(self.contents)
            hashes = hashes_by_path(user.result.inputs, record.inputs) if record else {}
            has_read_it = any(hashes.get(path, "") == self.contents.of(path) for path in step.result.files)
            if record and record.origins and has_read_it:
                return not step.is_origin_of(record, self.contents)
        return False

    def _take_back(self, step: Step) -> bool:
        """Put a current copy in the place of a stale or absent result. A dry run only counts on that."""
        shelf = Shelf(step.result)
        for copy, recorded, present in shelf.offers(step.present, self.contents):
            places = shelf.places(copy)
            absent = {path for path, place in places.items() if not Path(place).exists()}
            is_better = step.changes or absent < step.absent
            if not is_better or self._differences(step, recorded, present):
                continue
            if shelf.kind:
                self._tell(f"{step.result.name}: comes back from {copy}, which has these settings")
            if self._call.makes_results:
                shelf.put(step.job.log)
                shelf.take(copy, step.job.log)
                shelf.tidy()
                step.job.mark_finished()
                for path in places.keys() - absent:
                    os.utime(path)  # for rules without a stamp
                    self.contents.forget(path)
            step.recorded, step.present, step.absent, step.changes = recorded, present, absent, []
            return True
        return False

    def _count_as_recorded(self, step: Step, recorded: Record) -> None:
        """Judge later results by the recorded outputs, since an absent or altered one is no change of theirs."""
        for path, digest in hashes_by_path(step.result.outputs, recorded.outputs).items():
            if digest and not (self._call.only_touches and self.contents.of(path)):
                self.contents.assume(path, digest)

    def complete(self, step: Step, stored: Record | None) -> None:
        """Complete the record of a result that is kept, so that later changes are noticed, and follow moved pairs."""
        assert step.recorded is not None
        result = step.result
        if result.changes(step.recorded, step.present, self.contents):  # in settings that this run ignores
            return
        record = _with_hashes(step.recorded, step.present)
        record.selection = step.present.selection
        if step.is_certain and self._settings_count:
            record.origins = step.origins()
        # The hashes of releases without fingerprints can be translated only beside their files.
        can_translate = step.recorded.format >= 5 or all(map(os.path.exists, [result.name, *step.makers]))
        with suppress(SupError, OSError):  # shared results may be read-only, and a job says what is wrong with pairs
            if record != stored and can_translate:
                result.write(record)
                self.contents.forget(str(result.record_file))
            follow_pairs(result, self.contents)
        step.recorded = record

    def touch(self, step: Step) -> None:
        """Record a result as made from the present settings and files, unless its record says so already."""
        assert step.recorded is not None
        result = step.result
        with suppress(SupError):
            follow_pairs(result, self.contents)
        step.look(self.contents)
        record = _with_hashes(step.recorded, step.present)
        if step.changes or result.changes(step.recorded, step.present, self.contents):
            opened = {name: self.contents.of(result.opened_path(name)) or old for name, old in record.opened.items()}
            record = replace(step.present, inputs=record.inputs, outputs=record.outputs, opened=opened, touched=True)
        step.recorded = replace(record, origins=step.origins())
        result.write(step.recorded)
        self.contents.forget(str(result.record_file))

    def _tell_of_doubts(self, step: Step, recorded: Record) -> None:
        """Warn of all that a result is taken to be made from, but that cannot be checked."""
        result = step.result
        if recorded.doubt and not step.changes:
            remedy = f"To make it again, add --forcerun {result.name}; to vouch for it, run once with --touch"
            self._tell(f"Warning: {result.name}: {recorded.doubt}. {remedy}")
        if step.lacks_pairs:
            place = f"Data set {result.wildcards['dataset']} is absent from {result.params['entry']['root']}"
            self._tell(f"Warning: {place}; its results are judged by the recorded hashes of its pairs")
        for path in map(result.opened_path, recorded.opened):
            if self.contents.of(path) is None:
                self._tell(f"Warning: {path}, which a network has read, is absent; its recorded hash counts")

    def _tell(self, line: str) -> None:
        if line not in self._told:
            self._told.add(line)
            LOGGER.warning(line)


def _with_hashes(recorded: Record, present: Record) -> Record:
    """A record in today's format, with the present hash of each file that is not absent."""
    inputs = _filled(present.inputs, recorded.inputs)
    return replace(recorded, inputs=inputs, outputs=_filled(present.outputs, recorded.outputs), format=FORMAT)


def _filled(present: Hashes, recorded: Hashes) -> Hashes:
    hashes = dict(present)
    for name, before in recorded.items():
        if name in present and len(before) == len(present[name]):
            hashes[name] = [new or old for new, old in zip(present[name], before, strict=True)]
    return hashes
