"""The planner's side of a fingerprint: have Snakemake plan the job of every result that is not current.

Each rule has one more input, the stamp: an empty folder that is newer than all stale results. For a current result it
is ``ancient``. Snakemake then plans the stale jobs and all behind them, with any profile and without its own records.
"""

import os
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from graphlib import TopologicalSorter
from pathlib import Path
from typing import Any

from supcore.errors import SupError
from supcore.workflow.fingerprints._contents import SCRATCH, Contents
from supcore.workflow.fingerprints._moved_pairs import follow_pairs
from supcore.workflow.fingerprints._record import FORMAT, Record, Result, files_by_name
from supcore.workflow.fingerprints._rules import outputs_of, result_of
from supcore.workflow.fingerprints._shelf import Shelf
from supcore.workflow.snakemake_internals import LOGGER, Invocation, PlannedJob

# A folder, because Snakemake overlooks a newer file whose checksum it knows.
_STAMP = SCRATCH / "stamp"
_UNKNOWN = "no record tells what it was made from"
_KEPT = "is current, and will be kept"


class Planner:
    """Judges the results on disk while Snakemake plans, and looks after them while it runs.

    Args:
        call: this call of Snakemake.
        rules: the global of that name in a Snakefile.
        prepare: is called once, before the first result is judged.
    """

    def __init__(self, call: Invocation, rules: Any, prepare: Callable[[], None]) -> None:
        self._call = call
        self._rules = rules
        self._prepare = [prepare]
        self._contents = Contents(may_write=not call.will_only_look)
        # A job is known by its first output.
        self._stamped: set[str] = set()
        self._changes: dict[str, list[str]] = {}  # of each result that exists
        self._before: dict[str, tuple[bytes, bytes]] = {}  # the record and the benchmark file of a planned job
        self._warnings: set[str] = set()
        self._is_running = False
        call.after_each_job(self._tidy)

    # ---- while Snakemake plans ----

    def stamp(self, rule_name: str) -> Callable[[Any], str]:
        """The input function ``stamp`` of a rule."""
        from snakemake.io import ancient, local

        def stamp_of_job(wildcards: Any) -> Any:
            stamp = local(str(_STAMP))
            return stamp if self._call.is_main and self._is_stale(rule_name, wildcards) else ancient(stamp)

        return stamp_of_job

    def _is_stale(self, rule_name: str, wildcards: Any) -> bool:
        if self._prepare:
            _STAMP.mkdir(parents=True, exist_ok=True)
            self._prepare.pop()()
        rule = getattr(self._rules, rule_name)
        outputs: list[str] = []
        for paths in outputs_of(rule, wildcards).values():
            outputs += paths
        if not outputs:
            return False
        name = outputs[0]
        if name in self._stamped:
            return bool(self._changes.get(name))

        self._stamped.add(name)
        describe = partial(result_of, rule_name, rule, wildcards, self._call.place)
        if self._call.options.deletes_outputs:
            self._forget(describe())
            return False
        existing = list(filter(os.path.exists, outputs))
        if not existing:
            return False
        try:
            self._changes[name] = self._judge(describe())
        except Exception as error:  # if an input function fails, Snakemake accepts the old result in silence
            self._changes[name] = [f"cannot be judged before its job ({error})"]
        if self._changes[name]:
            _make_stamp_newer(Path(existing[0]))
        if self._is_running:  # a `checkpoint` of another workflow has added this job
            Shelf(describe()).put(None)
        return bool(self._changes[name])

    def _judge(self, result: Result) -> list[str]:
        """Why a result that exists is stale; nothing if it is current."""
        present = result.present(self._contents)
        present.outputs = result.output_hashes(self._contents)
        stored = result.recorded(self._contents)
        if stored is None and result.unfinished_mark.exists():
            return ["its job was interrupted"]
        if stored is None and _is_quickly_made(result):
            return [_UNKNOWN]
        recorded = stored or replace(present, doubt=_UNKNOWN)

        changes = result.changes(recorded, present, self._contents)
        if self._call.makes_results and (stored is None or not changes):
            self._bring_up_to_date(result, stored, _completed(recorded, present))
        if changes and self._call.options.ignores_settings:
            changes = result.changes(replace(recorded, settings=present.settings, opened={}), present, self._contents)
        if recorded.doubt and self._call.only_touches:
            return [recorded.doubt]
        self._tell_of_doubts(result, recorded, present)
        return changes

    def _bring_up_to_date(self, result: Result, stored: Record | None, complete: Record) -> None:
        """Complete the record of a result that is kept, so that later changes are noticed, and follow moved pairs."""
        if complete != stored:
            with suppress(SupError, OSError):  # shared results may be read-only
                result.write(complete)
                self._contents.forget(str(result.record_file))
        with suppress(SupError):  # a job that reads the pairs says what is wrong
            follow_pairs(result, self._contents)

    def _tell_of_doubts(self, result: Result, recorded: Record, present: Record) -> None:
        """Warn of all that a result is taken to be made from, but that cannot be checked."""
        warnings = []
        if recorded.doubt:
            remedy = f"To make it again, add --forcerun {result.name}; to vouch for it, run once with --touch"
            warnings.append(f"{result.name}: {recorded.doubt}. {remedy}")
        if result.lists_pairs and present.settings["pairs"] is None:
            place = f"Data set {result.wildcards['dataset']} is absent from {result.params['entry']['root']}"
            warnings.append(f"{place}; its results are judged by the recorded hashes of its pairs")
        for path in map(result.opened_path, recorded.opened):
            if self._contents.of(path) is None:
                warnings.append(f"{path}, which a network has read, is absent; results are judged by its recorded hash")
        for warning in warnings:
            if warning not in self._warnings:
                self._warnings.add(warning)
                LOGGER.warning(f"Warning: {warning}")

    def _forget(self, result: Result) -> None:
        """Do for ``--delete-all-output`` what Snakemake does not know of."""
        shelf = Shelf(result)
        shelf.retire()
        shelf.tidy()
        if not result.has_provenance:
            result.record_file.unlink(missing_ok=True)

    # ---- once the jobs are known ----

    def reasons(self, jobs: Sequence[PlannedJob]) -> dict[PlannedJob, tuple[str, list[str]]]:
        """For each planned job, why it runs in a few words, and the settings and files that have changed."""
        reasons: dict[PlannedJob, tuple[str, list[str]]] = {}
        changing: set[str] = set()
        for job in _in_order(jobs):
            changes = self._changes.get(_name(job))
            if job.is_asked_for:
                reasons[job] = ("asked for", [])
            elif changes:
                reasons[job] = ("is stale", changes)
            elif not all(map(os.path.exists, job.outputs)):
                reasons[job] = ("not made yet", [])
            elif changing.intersection(job.inputs):
                reasons[job] = ("is made of results that may change", [])
            elif changes is None:
                reasons[job] = ("has no fingerprint", [])
            else:
                reasons[job] = (_KEPT, [])
                continue
            changing.update(job.outputs)
        return reasons

    def working(self, jobs: Sequence[PlannedJob]) -> list[PlannedJob]:
        """The planned jobs that may compute something. The others only keep their results."""
        return [job for job, (words, _) in self.reasons(jobs).items() if words != _KEPT]

    def protect(self, jobs: Sequence[PlannedJob]) -> None:
        """Keep the results of planned jobs aside, or record them as touched. A dry run only says what is replaced.

        Raises:
            SupError: a copy or a record cannot be written.
        """
        replaced: Counter[tuple[str, Path]] = Counter()
        for job in _in_order(jobs):
            exists = _name(job) in self._changes
            if _name(job) not in self._stamped or not (exists or job.is_asked_for):
                continue
            result = _result_of_job(job)
            if self._call.only_touches:
                if exists and self._call.makes_results:
                    self._touch(result)
                continue
            shelf = Shelf(result)
            changes = [change for change in self._changes.get(_name(job), []) if not change.endswith("is missing")]
            if shelf.kind and exists and (changes or job.is_asked_for):
                replaced[shelf.kind, shelf.folder] += 1
            if self._call.makes_results:
                shelf.put(job.log)
                if job.is_asked_for:
                    shelf.retire()
                elif job.benchmark:
                    with suppress(OSError):
                        self._before[_name(job)] = (result.record_file.read_bytes(), Path(job.benchmark).read_bytes())

        self._is_running = self._call.makes_results
        for (kind, folder), count in replaced.items():
            subject = f"1 finished {kind} is" if count == 1 else f"{count} finished {kind}s are"
            LOGGER.warning(f"{subject} made again. Copies {'are' if self._is_running else 'would be'} in {folder}")

    def _touch(self, result: Result) -> None:
        """Record a result as made from the present settings and files, unless its record says so already."""
        with suppress(SupError):
            follow_pairs(result, self._contents)
        present = result.present(self._contents)
        present.outputs = result.output_hashes(self._contents)
        recorded = result.recorded(self._contents)
        if recorded is not None:
            if not recorded.doubt and not result.changes(recorded, present, self._contents):
                return
            for name, digest in recorded.opened.items():
                present.opened[name] = self._contents.of(result.opened_path(name)) or digest
        result.write(replace(present, touched=True))
        self._contents.forget(str(result.record_file))

    def _tidy(self, job: PlannedJob) -> None:
        """Delete needless copies of a finished job's result. If it was kept, its benchmark file gets its time back."""
        if not self._is_running or self._call.only_touches or _name(job) not in self._stamped:
            return
        result = _result_of_job(job)
        with suppress(OSError):
            Shelf(result).tidy()
            record, benchmark = self._before.pop(_name(job), (None, b""))
            if job.benchmark and record == result.record_file.read_bytes():
                Path(job.benchmark).write_bytes(benchmark)


def _result_of_job(job: PlannedJob) -> Result:
    params, inputs, outputs = job.named_lists()
    return Result(job.rule_name, job.wildcards, dict(params.items()), files_by_name(inputs), files_by_name(outputs))


def _name(job: PlannedJob) -> str:
    return job.outputs[0] if job.outputs else ""


def _in_order(jobs: Sequence[PlannedJob]) -> list[PlannedJob]:
    """The jobs, each after the jobs that make its inputs."""
    makers: dict[str, PlannedJob] = {}
    for job in jobs:
        makers |= dict.fromkeys(job.outputs, job)
    order: TopologicalSorter[PlannedJob] = TopologicalSorter()
    for job in jobs:
        order.add(job, *(makers[path] for path in job.inputs if makers.get(path, job) is not job))
    return list(order.static_order())


def _is_quickly_made(result: Result) -> bool:
    """Whether a result only shows others, as a table does. Making it again is then better than a warning."""
    stages = {str(version).partition(" ")[0] for version in result.params.get("versions", ())}
    return not result.has_provenance or bool(stages & {"tables", "figures"})


def _completed(recorded: Record, present: Record) -> Record:
    """A record in today's format, with the present hashes of the files for which it has none."""
    outputs = dict(recorded.outputs)
    for name, hashes in present.outputs.items():
        if None not in hashes:
            outputs[name] = hashes
    return replace(recorded, inputs=present.inputs, outputs=outputs, format=FORMAT)


def _make_stamp_newer(output: Path) -> None:
    """Make the stamp newer than an output. It is never dated ahead: Snakemake would refuse every new result."""
    if (output / ".snakemake_timestamp").exists():  # the age of a folder
        output /= ".snakemake_timestamp"
    if output.lstat().st_mtime >= _STAMP.stat().st_mtime:
        os.utime(_STAMP)
    earlier = _STAMP.stat().st_mtime - 2
    if output.lstat().st_mtime >= _STAMP.stat().st_mtime:  # from a machine whose clock is ahead
        try:
            os.utime(output, (earlier, earlier), follow_symlinks=False)
        except OSError as error:
            # Snakemake would swallow any Exception here.
            raise SystemExit(f"{output}: is stale and dated in the future ({error.strerror}); delete it") from None
