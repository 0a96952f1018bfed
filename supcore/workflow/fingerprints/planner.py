"""The planner's side of a fingerprint: have Snakemake run just the jobs whose results are stale or needed.

Snakemake builds the graph. For the rules with a stamp, the records then decide in place of time stamps.
"""

from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from supcore.errors import SupError
from supcore.workflow.fingerprints._contents import _note, _recall
from supcore.workflow.fingerprints._judge import Judge
from supcore.workflow.fingerprints._record import Record, hashes_by_path
from supcore.workflow.fingerprints._shelf import Shelf, is_made_by_job
from supcore.workflow.fingerprints._steps import Step, steps_to_run
from supcore.workflow.snakemake_internals import LOGGER, Invocation, PlannedJob, refusal

_MAY_CHANGE = "is made of results that may change"


class Planner:
    """Judges the results on disk once Snakemake has its graph, and looks after them while it runs.

    Args:
        call: this call of Snakemake.
        rules: is not used.
        prepare: is called once, before the first result is judged.
    """

    def __init__(self, call: Invocation, rules: Any, prepare: Callable[[], None]) -> None:
        self._call = call
        self._prepare = [prepare]
        self._judge = Judge(call)
        self._steps: dict[str, Step] = {}  # by the path of each output
        self._unfinished: set[Step] = set()
        self._copies: dict[Step, Path | None] = {}  # of what was there when a job started
        self._benchmarks: dict[Step, tuple[bytes, bytes]] = {}  # its record and its benchmark file at that time
        call.around_each_job(self._with_step(self._start), self._with_step(self._restore))
        call.after_each_job(self._with_step(self._finish))

    # ---- while Snakemake plans ----

    def stamp(self, rule_name: str) -> Callable[[Any], list[str]]:
        """The input function ``stamp``, which hands the jobs of a rule to the planner. It adds no file."""

        def stamp_of_job(wildcards: Any) -> list[str]:
            if self._call.is_main:
                if self._prepare:
                    self._prepare.pop()()
                self._call.steer(self._decide)
            return []

        return stamp_of_job

    def _decide(self, jobs: Sequence[PlannedJob], others: Sequence[PlannedJob]) -> dict[PlannedJob, bool]:
        """See :meth:`~supcore.workflow.snakemake_internals.Invocation.steer`."""
        new_steps = []
        for job in jobs:
            if job.outputs[0] not in self._steps or self._steps[job.outputs[0]].job.inputs != job.inputs:
                new_steps.append(Step(job, self._steps))
                self._steps |= dict.fromkeys(job.outputs, new_steps[-1])
        for step in new_steps:
            if self._call.options.deletes_outputs:
                _forget(step)
                continue
            try:
                self._judge.judge(step)
            except Exception as error:  # of a user's layout, say, or of a damaged record
                step.changes = [f"cannot be judged before its job ({error})"]

        self._unfinished = steps_to_run(self._steps, others)
        decisions = {}
        for job in jobs:
            step = self._steps[job.outputs[0]]
            is_only_absent = step.absent and not step.changes and not step.is_asked_for  # which Snakemake sees itself
            if step not in self._unfinished or not is_only_absent:
                decisions[job] = step in self._unfinished
        return decisions

    # ---- once the jobs are known ----

    def reasons(self, jobs: Sequence[PlannedJob]) -> dict[PlannedJob, tuple[str, list[str]]]:
        """For each planned job, why it runs in a few words, and the settings and files that have changed."""
        reasons: dict[PlannedJob, tuple[str, list[str]]] = {}
        for job in jobs:
            step = self._step(job)
            if step is None:
                reasons[job] = ("asked for" if job.is_asked_for else "has no fingerprint", [])
            elif step.is_asked_for:
                reasons[job] = ("asked for", [])
            elif step.changes:
                reasons[job] = ("is stale", step.changes)
            elif step.absent:
                reasons[job] = ("lacks a file that is needed" if step.recorded else "not made yet", [])
            else:
                reasons[job] = (_MAY_CHANGE, [])
        return reasons

    def working(self, jobs: Sequence[PlannedJob]) -> list[PlannedJob]:
        """The planned jobs that may compute something, which are all of them."""
        return list(jobs)

    def protect(self, jobs: Sequence[PlannedJob]) -> None:
        """Warn of each finished SUP and training that a planned job makes again, or record results as touched.

        Raises:
            SupError: a record cannot be written.
        """
        replaced: Counter[tuple[str, Path, bool]] = Counter()
        for job, (words, _) in self.reasons(jobs).items():
            step = self._step(job)
            if step is None:
                continue
            shelf = Shelf(step.result)
            if self._call.only_touches:
                if step.recorded and self._call.makes_results:
                    self._judge.touch(step)
            elif shelf.kind and not step.is_predictable and (step.recorded or step.was_used):
                replaced[shelf.kind, shelf.folder, words == _MAY_CHANGE] += 1

        for (kind, folder, is_open), count in replaced.items():
            subject = f"1 finished {kind} is" if count == 1 else f"{count} finished {kind}s are"
            condition = " if earlier jobs change the inputs" if is_open else ""
            copies = f"Copies {'are' if self._call.makes_results else 'would be'} in {folder}"
            LOGGER.warning(f"{subject} made again{condition}. {copies}")

    # ---- while Snakemake runs ----

    def _step(self, job: PlannedJob) -> Step | None:
        return self._steps.get(job.outputs[0]) if job.outputs else None

    def _with_step(self, react: Callable[[Step], None]) -> Callable[[PlannedJob], None]:
        def react_to_job(job: PlannedJob) -> None:
            step = self._step(job)
            try:
                if step is not None and self._call.makes_results and not self._call.only_touches:
                    react(step)
            except SupError as error:
                raise refusal(error) from None

        return react_to_job

    def _start(self, step: Step) -> None:
        """Keep a result aside before Snakemake deletes it, and tell its job which inputs belong to this run."""
        result = step.result
        shelf = Shelf(result)
        self._copies[step] = shelf.put(step.job.log)
        if step.is_asked_for:
            shelf.retire()
        elif step.job.benchmark:
            with suppress(OSError):
                self._benchmarks[step] = (result.record_file.read_bytes(), Path(step.job.benchmark).read_bytes())
        inputs = {}
        for path, maker in step.makers.items():
            if maker not in self._unfinished and path in maker.result.files:
                inputs[path] = self._judge.contents.of(path)
        absent = [path for path in inputs if step.makers[path].lacks_pairs]
        order = {"inputs": inputs, "absent": absent, "settings": not self._call.options.ignores_settings}
        _note(f"order of {result.name}", order)
        _note(f"receipt of {result.name}", None)

    def _restore(self, step: Step) -> None:
        """Put back the result that a failed job was to replace."""
        copy = self._copies.get(step)
        if copy is not None and copy.is_dir() and not Path(step.result.name).exists():
            with suppress(OSError):  # the next run finds the copy
                Shelf(step.result).take(copy, None)
                Shelf(step.result).tidy()

    def _finish(self, step: Step) -> None:
        """Delete needless copies of a job's result, and note what it has made.

        Raises:
            SupError: the plan has kept results of a file that has now come out differently.
        """
        result = step.result
        contents = self._judge.contents
        if self._call.only_submits:
            return
        with suppress(OSError):
            Shelf(result).tidy()
            record, benchmark = self._benchmarks.pop(step, (None, b""))
            if step.job.benchmark and record == result.record_file.read_bytes():  # the job has kept its result
                Path(step.job.benchmark).write_bytes(benchmark)

        # Another run may have replaced the record by now, but not the receipt.
        for path in step.job.outputs:
            contents.forget(path)
        stored = result.recorded(contents)
        receipt = _recall(f"receipt of {result.name}")
        step.recorded = Record(**receipt) if receipt else stored
        step.absent, step.changes, step.is_asked_for, step.is_certain = set(), [], False, True
        self._unfinished.discard(step)
        if step.recorded is None:
            return
        if step.recorded == stored:
            step.look(contents)
            self._judge.complete(step, stored)
        for path, digest in hashes_by_path(result.outputs, step.recorded.outputs).items():
            contents.assume(path, digest or contents.of(path))

        for user in set(step.users) - self._unfinished:
            kept = user.result.recorded(contents)
            for path, digest in hashes_by_path(user.result.inputs, kept.inputs if kept else {}).items():
                if path in result.files and digest not in (None, contents.of(path)):
                    raise SupError(
                        f"{path}: was made again, but differs from the file behind {user.result.name}; put that file "
                        "back with its record, or start the run again to make all that follows from the new one"
                    )


def _forget(step: Step) -> None:
    """Do for ``--delete-all-output`` what Snakemake does not know of."""
    shelf = Shelf(step.result)
    shelf.tidy()
    if shelf.kind and not is_made_by_job(step.result.record_file):  # the user has put it there
        shelf.put(None)
    shelf.retire()
    if not step.result.has_provenance:
        step.result.record_file.unlink(missing_ok=True)
