"""The cache as seen from a running job: reuse a current result, or record the fingerprint of a new one.

A job creates a :class:`Work` object before it computes anything. The object hashes the inputs, and verifies that they
have not changed since the run was planned. It then restores a current copy if one exists. Otherwise it marks the
outputs as unfinished while the job writes them, so that the files of a killed job are never mistaken for a result.
"""

import logging
import os
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Any

from supcore.errors import SupError
from supcore.utils.cache.archive import discard
from supcore.utils.cache.hashing import HashCache
from supcore.utils.cache.kind import Kind
from supcore.utils.cache.messages import Order, Receipt, answer_of, hand_in, order_of
from supcore.utils.cache.record import Record, hashes_by_path
from supcore.utils.cache.restore import DISPLACED_NOTE, Copy, ResultArchive, in_place, offers
from supcore.utils.cache.result import Result
from supcore.utils.cache.stale_reasons import Change
from supcore.utils.files import checked_writes, write_json

logger = logging.getLogger(__name__)


class Work:
    """Manages the cached result of one job, from within the job's process.

    The inputs are hashed on construction. If the user edits an input while the job runs, the next run detects the edit.

    Args:
        result: the result that the job produces.
        log: the path of the job's log.
        kind_named: returns the result type with a given name.

    Attributes:
        order: the input hashes and options that the scheduler passed to the job.

    Raises:
        SupError: an input has changed since the run was planned.
    """

    def __init__(self, result: Result, log: str, kind_named: Callable[[str], Kind]) -> None:
        self.order = order_of(result.name) or Order()
        self._result = result
        self._log = log
        result.count_script(self.order.script)
        result.inputs = self.order.files or result.inputs
        self._archive = ResultArchive(result)
        self._stored = [Copy(Path(folder), places, is_foreign=True) for folder, places in self.order.stored]
        self._hash_cache = HashCache()
        self._inputs = dict(self.order.inputs)
        self._origins = dict(self.order.origins)
        self._has_new_input = False

        result.declare(self._hash_cache)
        for name, (kind, outputs) in self.order.makers.items():
            kind_named(kind).declare(outputs, self._hash_cache)
            receipt = answer_of(name, self.order.run, Receipt)
            if receipt is not None:
                self._has_new_input |= receipt.has_new_input or not receipt.is_reused
                for path in self._inputs.keys() & receipt.outputs.keys():
                    self._inputs[path] = receipt.outputs[self._hash_cache.stand_ins.get(path, path)]
                for recipe, files in receipt.origins.items():
                    self._origins[recipe] = self._origins.get(recipe, {}) | files
        for path, digest in self._inputs.items():
            if path in self.order.absent or self._hash_cache.of(path) is None:
                self._hash_cache.assume(path, digest)
        _check_inputs(self._inputs, self._hash_cache)
        self._present = result.present(self._hash_cache)

    def is_in_place(self) -> bool:
        """Return whether the outputs already exist and are current, because another process has run the same job."""
        recorded = self._result.recorded(self._hash_cache)
        present = replace(self._present, outputs=self._result.output_hashes(self._hash_cache.anew()))
        if recorded is None or self._changes(in_place(self._result), recorded, present):
            return False
        self._hand_in(recorded, is_reused=True)
        return True

    def take_kept(self) -> bool:
        """Restore a current copy of the result with its provenance record and log. Return whether a copy was found."""
        result = self._result
        noun = result.kind.noun(result)
        if noun:  # archive any result that a concurrent run with different settings has written
            self._archive.put(None)
        self._archive.rescue(self._present, self._hash_cache)
        if self.order.is_forced:
            self._archive.retire()
        if result.kind.quotes_records and self._has_new_input and not self.order.dropped:
            return False
        if not all(map(os.path.exists, result.kind.read_with_it(result))):
            return False
        reasons = []
        stored = [] if self.order.is_forced else self._stored
        for copy in offers(result, stored, self._present, self._hash_cache, can_run=True):
            records = copy.records(result, self._present, self._hash_cache)
            if records is None:
                continue
            changes = self._changes(copy, *records)
            if not changes:
                logger.info("%s: reused, because its settings and inputs are unchanged", result.name)
                if self._archive.replace_with(copy, records[0], self._present, self._hash_cache, self._log):
                    logger.warning(DISPLACED_NOTE)
                result.kind.settle(result, self._hash_cache)
                record = records[0]
                if self.order.run and self.order.settings_count:
                    record = result.completed(*records, self._origins)
                if record != records[0]:
                    result.write(record)
                    rewritten = self._archive.put(self._log)
                    if not copy.is_foreign and copy != rewritten:  # it would count as another version
                        discard([copy.folder])
                self._hand_in(record, is_reused=True)
                return True
            if not copy.is_foreign:
                reasons.append((copy.folder, ", ".join(change.words for change in changes)))
        if self.order.dropped and not all(Path(path).exists() for path in chain(*result.inputs.values())):
            raise SupError(f"{result.name}: has changed since this run was planned; restart the run")
        if reasons and noun:
            logger.info("replacing the previous %s (archived in %s) because of these changes: %s", noun, *reasons[0])
        return False

    def _changes(self, copy: Copy, recorded: Record, present: Record) -> list[Change]:
        """Return the reasons why a copy cannot be reused as the result of this job."""
        missing = [Change(f"{Path(path).name} is missing") for path in sorted(copy.absent)]
        return missing or self._result.changes(recorded, present, self._hash_cache, settings=self.order.settings_count)

    def replaced(self) -> Iterator[tuple[Path, dict[str, Any]]]:
        """Yield the folder and the fingerprint of each intact previous version of the result that a job computed.

        Versions from stored runs come last.
        """
        for copy in [*self._archive.offers(), *self._stored]:
            record = copy.whole_record(self._result, self._present, self._hash_cache)
            if record is not None:
                yield copy.record_file.parent, record.stored_form()

    @contextmanager
    def unfinished(self) -> Iterator[None]:
        """Mark the outputs as unfinished during the block, so that later runs reject the outputs of a killed job."""
        result = self._result
        mark = result.unfinished_mark
        mark.parent.mkdir(parents=True, exist_ok=True)
        mark.touch()
        # Manifests and other file listings are not rechecked, because rehashing all listed files would take too long.
        files = {path: digest for path, digest in self._inputs.items() if path not in self.order.listings}
        try:
            with checked_writes(partial(_check_replaced, files, self._hash_cache.anew(), {})):
                yield
        except BaseException:
            if not any(Path(path).exists() for path in result.files):
                mark.unlink(missing_ok=True)
            raise
        if not result.has_provenance:
            write_json(result.record_file, {"fingerprint": self.fingerprint()})
        mark.unlink(missing_ok=True)
        self._hand_in(result.recorded(self._hash_cache), is_reused=False)

    def fingerprint(self) -> dict[str, Any]:
        """Return the fingerprint to store in the provenance file, including the hashes of the written outputs."""
        outputs = self._result.output_hashes(self._hash_cache.anew())
        opened = self._result.kind.opened(self._result)
        return replace(self._present, outputs=outputs, opened=opened, origins=self._origins).stored_form()

    def _hand_in(self, record: Record | None, *, is_reused: bool) -> None:
        """Tell the scheduler and later jobs what the result is.

        Raises:
            SupError: an output has changed, but the run keeps results that were computed from its previous version.
        """
        if record is None or not self.order.run:
            return
        result = self._result
        outputs = hashes_by_path(result.outputs, record.outputs)
        origins = self._origins | {self.order.recipe: result.users_files([record], self._inputs)}
        origins = {recipe: files for recipe, files in origins.items() if files}
        hand_in(result.name, self.order.run, Receipt(outputs, origins, is_reused, self._has_new_input))

        hash_cache = self._hash_cache.anew()
        expected = self.order.expected
        differing = [path for path, (digest, _) in expected.items() if hash_cache.of(path) not in (None, digest)]
        if differing or result.kind.noun(result):  # the scheduler deletes the outputs of a failed or cancelled job
            self._archive.put(self._log)
        if differing:
            raise SupError(
                f"{differing[0]}: was recomputed, but differs from the file that {expected[differing[0]][1]} was "
                "computed from; restore the original file and its metadata file, or restart the run to recompute all "
                "downstream results"
            )


def _check_inputs(hashes: Mapping[str, str | None], hash_cache: HashCache) -> None:
    for path, digest in hashes.items():
        if digest and hash_cache.of(path) not in (None, digest):
            raise SupError(
                f"{path}: has changed since this run was planned; restart the run, and use a separate "
                "pathvars.shared folder for each run with different settings"
            )


def _check_replaced(hashes: Mapping[str, str | None], hash_cache: HashCache, seen: dict[str, tuple[int, int]]) -> None:
    """Verify the hashes of inputs that were rewritten since the last call. ``seen`` tracks their inodes and mtimes."""
    for path, digest in hashes.items():
        with suppress(FileNotFoundError):
            status = Path(path).stat()
            if seen.get(path) != (status.st_ino, status.st_mtime_ns):
                _check_inputs({path: digest}, hash_cache.anew())
                seen[path] = (status.st_ino, status.st_mtime_ns)
