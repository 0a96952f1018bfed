"""Follow the inputs of the requested results upstream, and have the cache decide which jobs must run.

Snakemake calls input functions from the targets downward, but whether a result is stale depends on everything upstream
of it. :class:`Planner` therefore evaluates the rules of these jobs itself, before it answers for the first of them.
"""

import atexit
import os
import sys
from collections.abc import Iterable, Mapping
from contextlib import chdir
from enum import Enum, auto
from pathlib import Path
from typing import TYPE_CHECKING, Any, cast

from supcore.errors import SupError
from supcore.utils.cache.graph import JobNode
from supcore.utils.cache.hashing import note
from supcore.utils.cache.messages import Failure
from supcore.utils.cache.scheduler import Run
from supcore.utils.files.package_files import SHIPPED
from supcore.utils.imports.source_files import digest, own_sources
from supcore.workflow.console import warn_once
from supcore.workflow.fingerprints.kinds import result_of
from supcore.workflow.fingerprints.planned_job import AWAITED, PlannedJob
from supcore.workflow.snakemake_internals import Request, input_names, planned_job

if TYPE_CHECKING:
    from supcore.workflow.launch.preparation import Preparation

_SCRIPTS = "workflow_scripts"
_stamps: dict[str, Stamped] = {}
_planners: dict[int, Planner] = {}  # one per invocation, since each `use rule` parses a module again


class Link(Enum):
    """How an input of a job appears in Snakemake's graph.

    Snakemake does not examine a job downstream of one that runs, so a run must not connect two jobs with ``ancient``.
    """

    PLAIN = auto()  # if Snakemake produces the file, it runs the job
    SETTLED = auto()  # the file is current, and its job is no part of the graph
    DROPPED = auto()  # the job does not need the file
    ANCIENT = auto()  # the graph is only printed


class Stamped:
    """The input function of a rule with a fingerprint. Its ``preparation`` checks and announces the rule's jobs."""

    def __init__(self, preparation: Preparation) -> None:
        self.preparation = preparation
        self._name = f"stamp {len(_stamps)}"
        _stamps[self._name] = self

    def __str__(self) -> str:
        return self._name


class Planner:
    """The results of one Snakemake invocation, and the jobs that must run.

    Attributes:
        is_evaluating: whether the planner, and not Snakemake, is calling the input functions.
    """

    def __init__(self, workflow: Any) -> None:
        self.request = Request(workflow)
        self.run = Run(self.request, warn_once, settings_count=not self.request.ignores_settings)
        self.is_evaluating = False
        self._workflow = workflow
        self._folder = Path.cwd()
        self._stamps: dict[JobNode, Stamped] = {}
        self._prepared: set[Preparation] = set()
        self._unchecked: list[JobNode] = []
        self._unstamped: set[str] = set()  # files that a rule without a fingerprint produces
        self._open: set[JobNode] = set()  # results that follow such files, so that Snakemake may run them as well
        self._visited: set[JobNode] = set()  # results in Snakemake's graph, whose jobs it may run for its own reasons
        self._pending: dict[JobNode, set[JobNode]] = {}

    @staticmethod
    def of(workflow: Any) -> Planner:
        """Return the planner of an invocation."""
        if id(workflow) not in _planners:
            atexit.register(end_runs)
            _planners[id(workflow)] = Planner(workflow)
        return _planners[id(workflow)]

    @property
    def uses_files(self) -> bool:
        """Whether Snakemake only asks which results exist, for example for a report after the run."""
        return self.request.uses_files or Request(self._workflow).graph is not self.request.graph

    # ---- the graph ----

    def node_of(self, path: str) -> JobNode | None:
        """Return the node that produces a file, adding it and all upstream nodes; None if it has no fingerprint."""
        if path in self.run.nodes or path in self._unstamped:
            return self.run.nodes.get(path)
        producer = self.request.producer(path)
        if producer is None:
            return None
        self._unstamped.add(path)  # until the node exists, which ends a cycle
        stamps = [_stamps[name] for name in input_names(producer[0]) if name in _stamps]
        if not stamps:
            return None
        self.is_evaluating = True
        try:
            job = planned_job(*producer)
        finally:
            self.is_evaluating = False
        if job is None:
            return None
        if path not in job.outputs:  # a log
            return self.node_of(job.outputs[0])
        makers = set(map(self.node_of, job.inputs))
        self._unstamped.remove(path)

        forced = set(map(os.path.abspath, self.request.forced))
        is_named = job.rule_name in self.request.forced or not forced.isdisjoint(map(os.path.abspath, job.outputs))
        job.is_asked_for = is_named or self.request.forces_all
        result = result_of(job.rule_name, job.wildcards, job.params, job.named_inputs, job.named_outputs)
        result.count_script(_script_hash(job))
        node = self.run.add(job, result, stamps[0].preparation.stored_copies(result))
        self._stamps[node] = stamps[0]
        self._unchecked.append(node)
        if self._open & makers or not self._unstamped.isdisjoint(job.inputs):
            self._open.add(node)
        return node

    def plan(self, stamp: Stamped, wanted: Iterable[str]) -> None:
        """Decide about all results that lead to the ``wanted`` files, or to a target, unless they are known already.

        Raises:
            SupError: the run cannot succeed, or a result cannot be restored.
        """
        targets = [] if self._prepared else self.request.target_files()
        wanted = [*wanted, *targets]
        if stamp.preparation not in self._prepared:
            self._prepared.add(stamp.preparation)
            stamp.preparation.before_planning(self.request, self.run)
        for path in wanted:
            self.node_of(path)
        nodes, self._unchecked = self._unchecked, []
        self.run.decide(nodes, wanted)
        self._check_users_inputs(nodes)

        for node in nodes:
            self._pending[node] = self._pending_behind(node.job.inputs)
        self._visited.update(filter(None, map(self.node_of, targets)))
        by_preparation: dict[Preparation, list[JobNode]] = {}
        for node in nodes:
            by_preparation.setdefault(self._stamps[node].preparation, []).append(node)
        for preparation, own_nodes in by_preparation.items():
            preparation.after_planning(self.request, self.run, own_nodes)

    def _check_users_inputs(self, nodes: Iterable[JobNode]) -> None:
        """Refuse a stale job that lacks an input. Snakemake would drop the job, and accept its old outputs."""
        for node in self.run.unfinished.intersection(nodes):
            for path in set(node.job.inputs) - self.run.nodes.keys() - self._unstamped:
                is_remote = path.startswith(".snakemake/storage/")
                if node.exists and not is_remote and not Path(path).exists() and not self.request.shows_jobs:
                    raise SupError(f"{path}: is missing, but {node.result.name} must be recomputed from it; restore it")

    def existing(self, paths: Iterable[str]) -> list[str]:
        """Return the paths of existing results, and replace each other path with the existing results upstream."""
        existing: list[str] = []
        seen = set(paths)
        waiting = sorted(seen)
        for path in waiting:
            node = self.node_of(path)
            if node is None:
                existing += filter(os.path.exists, [path])
                continue
            present = list(filter(os.path.exists, node.job.outputs))
            existing += present[:1]
            if not present:
                waiting += sorted(set(node.job.inputs) - seen)
                seen.update(node.job.inputs)
        return existing

    # ---- one job of Snakemake's graph ----

    def visit(self, stamp: Stamped, first_output: str) -> JobNode | None:
        """Return the node of a job that Snakemake is adding to its graph; None until its checkpoints have run."""
        if self.uses_files:
            return self.node_of(first_output)
        if not self._prepared:
            self.plan(stamp, [])
        if first_output not in self.run.nodes:  # a rule without a fingerprint may need it
            self._unstamped.discard(first_output)
            self.plan(stamp, [first_output])
        node = self.run.nodes.get(first_output)
        self._visited.update(filter(None, [node]))
        return node

    def must_run(self, node: JobNode) -> bool:
        """Return whether Snakemake must run a job even if its outputs exist."""
        return node in self.run.unfinished and not self.request.only_touches

    def link(self, node: JobNode | None, path: str) -> Link:
        """Return how Snakemake is to treat an input of a job. ``node`` is None for a rule without outputs."""
        maker = self.run.nodes.get(path)
        if maker is None or maker in self._open:
            return Link.PLAIN
        is_running = node is None or node in self.run.unfinished
        if self.request.shows_jobs:
            return Link.PLAIN if is_running or maker in self.run.unfinished else Link.ANCIENT
        # A dry run plans as if a restorable file had been restored.
        if path in maker.absent or not Path(path).exists():
            may_compute = is_running or node in self._open or bool(node and node.absent)
            is_made = may_compute or maker in self.run.unfinished
            return Link.PLAIN if is_made and path in maker.absent else Link.DROPPED
        is_in_graph = maker in self.run.unfinished or maker in self._visited
        return Link.PLAIN if is_in_graph and self._may_wait(node) else Link.SETTLED

    def awaited(self, node: JobNode | None, inputs: Iterable[str]) -> list[str]:
        """Return the outputs of other running jobs that a job waits for without reading them.

        These are the rule's input ``awaited``, and the jobs upstream of its current inputs, which Snakemake would not
        reach otherwise.
        """
        if not self._may_wait(node):
            return []
        paths = sorted(each.result.name for each in self._pending_behind(inputs))
        running = self.run.unfinished
        if node in running and not self.request.skips_jobs:
            declared = cast(PlannedJob, node.job).named_inputs.get(AWAITED, [])
            paths += [path for path in declared if self.run.nodes.get(path) in running]
        return paths

    def _may_wait(self, node: JobNode | None) -> bool:
        """Return whether it is harmless if Snakemake runs a job. An incomplete result would have to be recomputed."""
        return node is None or node in self.run.unfinished or not node.absent

    def _pending_behind(self, inputs: Iterable[str]) -> set[JobNode]:
        """Return the running jobs that lead to these files only through jobs that do not run."""
        pending: set[JobNode] = set()
        for maker in set(filter(None, map(self.run.nodes.get, inputs))) - self.run.unfinished:
            pending |= self._pending[maker]
            pending |= self.run.unfinished.intersection(map(self.run.nodes.get, maker.job.inputs))
        return pending

    def hand_over(self, stamp: Stamped, node: JobNode, dropped: Mapping[str, list[int]], awaited: list[str]) -> None:
        """Protect a result that Snakemake might delete, and tell its job what it needs to know."""
        if self._stamps[node] is not stamp or not self.request.makes_results:
            return
        note(f"{AWAITED} by {node.result.name}", dict.fromkeys(awaited))
        if not self.request.only_touches:
            self.run.start(node, dropped)

    def end(self) -> list[Failure]:
        """Restore the results of failed jobs, and return their errors."""
        with chdir(self._folder):
            return self.run.end(has_pending_jobs=self.request.only_submits)


def end_runs() -> list[Failure]:
    """Clean up after all finished invocations, and print and return the errors of their jobs.

    This function runs when the process exits, because ``onsuccess`` and ``onerror`` are ignored in a module.
    """
    failures = []
    while _planners:
        _, planner = _planners.popitem()
        failures += planner.end()
    for failure in failures:
        print(f"Error: {failure.error} ({failure.log})", file=sys.stderr)
    return failures


def _script_hash(job: PlannedJob) -> str:
    """Hash the script of a user's rule and the user's files that it imports, except for declared inputs.

    The result is empty if no file remains, and for the library's scripts, whose changes have stage versions.
    """
    if job.script is None:
        return ""
    is_of_library = job.script.parent.name == _SCRIPTS and (SHIPPED / _SCRIPTS / job.script.name).is_file()
    if is_of_library or not job.script.is_file():
        return ""
    files = own_sources(f"{job.script}:") if job.script.suffix == ".py" else set()
    undeclared = (files | {job.script.resolve()}) - {Path(path).resolve() for path in job.inputs}
    return digest(undeclared) if undeclared else ""
