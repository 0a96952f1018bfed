"""The input function through which fingerprints decide which jobs Snakemake runs.

It adds one input, the *stamp*, which is newer than the job's outputs if the job must run. It also flags the job's other
inputs, so that Snakemake looks upstream only where there is work to do. Otherwise, a deleted or regenerated file would
make Snakemake repeat finished jobs.
"""

import os
from collections.abc import Iterable, Mapping
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, Any, cast
from uuid import uuid4

from snakemake.io import ancient, local, unpack
from snakemake.ioflags import before_update

from supcore.errors import SupError, file_errors
from supcore.utils.cache.graph import JobNode
from supcore.utils.cache.hashing import SCRATCH, digest_of, recall
from supcore.utils.cache.messages import Order, order_of
from supcore.workflow.console import stop
from supcore.workflow.fingerprints.planned_job import AWAITED, STAMP, PlannedJob
from supcore.workflow.fingerprints.planner import Link, Planner, Stamped
from supcore.workflow.snakemake_internals import Request

if TYPE_CHECKING:
    from supcore.workflow.launch.preparation import Preparation

_SECOND_NS = 10**9

Inputs = dict[str, str | list[str]]


class Stamps:
    """Creates the input functions of the rules of one Snakefile."""

    def __init__(self, preparation: Preparation) -> None:
        self._preparation = preparation

    def stamped(self, **inputs: Any) -> Any:
        """Return the only entry of a rule's ``input``. Each argument is a path, several paths or an input function."""
        return unpack(_InputFunction(self._preparation, inputs))

    def stamp(self) -> Any:
        """Return the input ``stamp`` of a rule that lists its other inputs itself. Snakemake then requires them all."""
        return _InputFunction(self._preparation, None)


class _InputFunction(Stamped):
    def __init__(self, preparation: Preparation, inputs: Mapping[str, Any] | None) -> None:
        super().__init__(preparation)
        self._inputs = inputs

    def __call__(self, wildcards: Any) -> Any:
        inputs = {}
        for name, value in (self._inputs or {}).items():
            paths = value(wildcards) if callable(value) else value
            inputs[name] = paths if isinstance(paths, str) else list(paths)
        try:
            inputs = self._answer(inputs, dict(wildcards.items()))
        except SupError as error:
            stop(error)
        return inputs.get(STAMP, []) if self._inputs is None else inputs

    def _answer(self, inputs: Inputs, wildcards: dict[str, str]) -> Inputs:
        call = self.preparation.call
        if not call.is_main:
            return self._as_planned(inputs, wildcards)
        planner = Planner.of(call.workflow)
        if planner.is_evaluating:
            return inputs

        first = self._first_output(planner.request, wildcards)
        inputs.pop(AWAITED, None)
        node = planner.visit(self, first) if first else None
        if first and node is None:  # Snakemake asks again after the checkpoint that the job depends on
            return inputs
        if node is None:  # a rule without outputs needs every input
            placed = {name: list(map(call.place, _listed(paths))) for name, paths in inputs.items()}
        else:
            placed = cast(PlannedJob, node.job).named_inputs
        read = node.job.inputs if node else list(chain(*placed.values()))
        # `local` keeps Snakemake from adding the prefix of a module again.
        if planner.uses_files:
            return {"existing": list(map(local, planner.existing(read)))}
        if node is None:
            planner.plan(self, read)

        dropped = {}
        for name, paths in inputs.items():
            links = [planner.link(node, path) for path in placed.get(name, [])]
            inputs[name] = _kept(paths, links)
            dropped[name] = [number for number, link in enumerate(links) if link is Link.DROPPED]
        awaited = planner.awaited(node, read)
        inputs[AWAITED] = list(map(local, awaited))
        if node is None or first is None:
            return inputs
        if not awaited and (node not in planner.run.unfinished or not node.exists):
            inputs[AWAITED] = _last_awaited(first)
            awaited = list(map(str, inputs[AWAITED]))
        planner.hand_over(self, node, dropped, awaited)
        stamp = _stamp_path(first)
        must_run = planner.must_run(node)
        _write_stamp(Path(call.place(stamp)), node if must_run else None)
        return inputs | {STAMP: stamp if must_run else ancient(stamp)}

    def _first_output(self, request: Request, wildcards: dict[str, str]) -> str | None:
        paths = request.first_outputs(self, wildcards)
        if len(paths) > 1:
            raise SupError(f"{max(paths)}: two rules share one stamp; repeat `input` in `use rule … with`")
        return next(iter(paths), None)

    def _as_planned(self, inputs: Inputs, wildcards: dict[str, str]) -> Inputs:
        """Return the inputs of a job on a cluster node, whose Snakemake must not run any upstream job."""
        call = self.preparation.call
        first = self._first_output(Request(call.workflow), wildcards)
        if first is None:
            return inputs
        dropped = (order_of(first) or Order()).dropped
        for name, paths in inputs.items():
            links = []
            for number, path in enumerate(_listed(paths)):
                is_there = Path(call.place(path.format_map(wildcards))).exists()  # or else a job of its group makes it
                link = Link.SETTLED if is_there else Link.PLAIN
                links.append(Link.DROPPED if number in dropped.get(name, ()) else link)
            inputs[name] = _kept(paths, links)
        return inputs | {AWAITED: _last_awaited(first), STAMP: _stamp_path(first)}


def _last_awaited(first_output: str) -> list[str]:
    """Return what a job has last waited for, because Snakemake runs a job whose list of inputs has changed."""
    paths = filter(os.path.exists, recall(f"{AWAITED} by {first_output}") or ())
    return [before_update(ancient(local(path))) for path in paths]


def _listed(paths: str | Iterable[str]) -> list[str]:
    return [paths] if isinstance(paths, str) else list(paths)


def _kept(paths: str | list[str], links: Iterable[Link]) -> str | list[str]:
    """Return the paths of one named input with the flags that their links require."""
    kept = []
    # The lengths differ if Snakemake prefers another rule for the output, and then ignores the answer.
    for path, link in zip(_listed(paths), links, strict=False):
        if link is Link.SETTLED:
            kept.append(before_update(ancient(path)))
        elif link is not Link.DROPPED:
            kept.append(ancient(path) if link is Link.ANCIENT else path)
    return kept[0] if kept and isinstance(paths, str) else kept


def _stamp_path(first_output: str) -> str:
    # Snakemake lists a folder once and overlooks later files, so each stamp has its own folder.
    return f"{SCRATCH}/stamps/{digest_of(first_output)[:16]}/stamp"


def _write_stamp(file: Path, stale: JobNode | None) -> None:
    """Create a stamp, and make it newer than the outputs of a ``stale`` node."""
    if stale is None and file.exists():
        return
    outputs = list(map(Path, stale.job.outputs)) if stale else []
    dated = filter(Path.exists, [*outputs, *(folder / ".snakemake_timestamp" for folder in outputs)])
    time = max((path.lstat().st_mtime_ns for path in dated), default=0) + 2 * _SECOND_NS
    with file_errors(f"{file}: cannot be written", "free some disk space, or run in a writable folder"):
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(uuid4().hex, encoding="utf-8")  # Snakemake ignores a newer input whose checksum it knows
        os.utime(file, ns=(time, time))
