"""The checks and messages of a Snakemake invocation before its first job.

Parsing the workflow must not write or delete files, so the planner calls these methods when Snakemake asks for inputs.
"""

import os
from collections import defaultdict
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import cast

from filelock import FileLock, Timeout
from snakemake.logging import logger

from supcore.attack.options import REMOVED_OPTIMIZERS, removed_optimizer_text
from supcore.errors import SupError, file_errors
from supcore.networks.spec.resolution import configured_spec, examined
from supcore.utils.cache.graph import JobNode
from supcore.utils.cache.hashing import SCRATCH, digest_of
from supcore.utils.cache.restore import Copy, in_stored_runs
from supcore.utils.cache.result import Result
from supcore.utils.cache.scheduler import Run
from supcore.utils.validation.plausibility import FailedCheck, noting_doubts, report_failed_checks
from supcore.workflow.checks.gpu import cluster_has_gpus, gpu_problem
from supcore.workflow.checks.selection_leakage import selection_conflicts, training_conflicts
from supcore.workflow.config.experiments import Experiment
from supcore.workflow.console import sharing_warnings, warn_once
from supcore.workflow.fingerprints.planned_job import PlannedJob
from supcore.workflow.jobs.gpu_slots import AUTO_DEVICE, count_gpus, has_gpu, limit_gpus
from supcore.workflow.kinds.unverified_weights import unverified_warning
from supcore.workflow.launch import changes
from supcore.workflow.launch.required_inputs import absent_files, missing_frames, unreadable_files
from supcore.workflow.launch.timing import timed
from supcore.workflow.planning.duration import Duration
from supcore.workflow.planning.planned_studies import PlannedStudies
from supcore.workflow.snakemake_internals import Invocation, Request
from supcore.workflow.upgrade import keep_earlier_tables, unusable_checkpoints


class Preparation:
    """The checks and messages for the rules of one Snakefile.

    Args:
        call: the current Snakemake invocation.
        studies: the planned studies, which also provide the plan.
        kept_errors: maps the wildcards of an evaluation to the folder with its cached metrics.
        device_note: the explanation of what ``device: auto`` has selected, which may be empty; None for other devices.
    """

    def __init__(
        self, call: Invocation, studies: PlannedStudies, kept_errors: Callable[..., str], device_note: str | None
    ) -> None:
        self.call = call
        self._studies = studies
        self._plan = studies.plan
        self._kept_errors = kept_errors
        self._results = call.place("<results>")
        self._shared = call.place("<shared>")
        self._uses_gpus = self._plan.config["device"] == "cuda"
        self._device_note = device_note
        experiment = self._plan.config.get("experiment")
        self._stored = dict.fromkeys([self._shared, self._results], self._plan._stored_runs) if experiment else {}
        self._covered = Experiment.named(experiment)._paths() if experiment else set()

    def stored_copies(self, result: Result) -> list[Copy]:
        """Return the copies of a result in the stored runs of the experiment. The user's stored run comes first."""
        return in_stored_runs(result, self._stored, self._covered)

    def before_planning(self, request: Request, run: Run) -> None:
        """Report problems of the configuration, before any result is checked for staleness."""
        if request.only_touches and request.skips_jobs:
            raise SupError("--touch: cannot be limited to some jobs; name the results to accept as targets instead")
        if request.makes_results:
            run.held.enter_context(sharing_warnings())
        if request.makes_results and request.locks:
            for folder in (self._results, self._shared):
                self._lock(run, folder)
        if request.makes_results and self._device_note is not None:
            # A cluster job parses the Snakefile again, on a node whose hardware may differ.
            os.environ[AUTO_DEVICE] = self._plan.config["device"]
        if request.makes_results and request.is_local and self._uses_gpus:
            self._limit_gpus(request.gpus or 1)

        absent = absent_files(self._plan)
        if absent:
            warn_once(f"Warning: {absent}")
        self._check_weights_files()
        for conflict in selection_conflicts(self._plan).values():
            warn_once(f"Warning: {conflict.as_warning()}")
        for file in unusable_checkpoints(self._shared):
            warn_once(f"{file}: was written by an earlier release, so its job restarts from scratch; you can delete it")

    def after_planning(self, request: Request, run: Run, nodes: Sequence[JobNode]) -> None:
        """Report what has changed, and stop if the jobs of these nodes cannot succeed."""
        is_real = request.makes_results
        running = [node for node in nodes if node in run.unfinished]
        jobs = [cast(PlannedJob, node.job) for node in running]
        for line in [*changes.reused(nodes, is_real=is_real), *changes.changed(running)]:
            logger.info(line)
        for node in nodes:
            warning = None if node.changes else unverified_warning(node.result, is_last=is_real)
            if warning:
                warn_once(f"Warning: {warning}")
        for warning in changes.unused_stored(running, run.checker):
            warn_once(warning)
        if request.shows_jobs or not jobs:
            return

        self._check_optimizations(jobs)
        self._check_training_pairs(jobs)
        if request.only_touches:
            for node in running if is_real else ():
                run.checker.touch(node)
            return
        self._check_inputs(request, jobs)
        for warning in changes.recomputed(running, is_real=is_real):
            warn_once(warning)
        copied = keep_earlier_tables(Path(self._results), [node.result for node in running], dry_run=not is_real)
        if copied:
            warn_once(copied)
        self._tell_of_work(request, jobs)

    def _lock(self, run: Run, folder: str) -> None:
        """Keep a second run from restoring or replacing results. Snakemake checks its own lock only after planning."""
        file = SCRATCH / f"{digest_of(folder)[:16]}.lock"
        with file_errors(f"{file}: cannot be written", "run in a writable folder"):
            file.parent.mkdir(parents=True, exist_ok=True)
        try:
            run.held.enter_context(FileLock(file.absolute(), blocking=False, is_singleton=True, fallback_to_soft=False))
        except Timeout:
            raise SupError(
                f"Directory cannot be locked, because another run writes to {folder}; wait for it to end, "
                "or start this one in another working directory"
            ) from None
        except OSError:  # the file system has no locks
            pass

    # ---- checks ----

    def _check_weights_files(self) -> None:
        """Stop if a user's weights file is for another network, or needs options that the configuration lacks.

        The job that converts the file checks this, too, but it runs only once, and never in a dry run.
        """
        for network, weights in self._plan.used_weights:
            spec = configured_spec(self._plan.built(network, weights), self._plan.config, network, weights)
            path = spec.weights.path
            if path is not None and Path(path).is_file():
                self._report(*examined(spec).doubts)

    def _check_optimizations(self, jobs: Sequence[PlannedJob]) -> None:
        """Stop if a SUP would be optimized by a removed optimizer, or selected on reported pairs."""
        optimized = {job.wildcards["source"] for job in jobs if job.kind == "optimized SUP"}
        for source in sorted(optimized.intersection(self._plan.sources_made_by("gradients"))):
            step_rule = self._plan.source(source).attack["step_rule"]
            if step_rule in REMOVED_OPTIMIZERS:
                own = f".sources.{source}" if "step_rule" in self._plan.own_keys[source] else ""
                raise SupError(f"config key sups{own}.step_rule: {removed_optimizer_text(step_rule)}")
        for source, problem in selection_conflicts(self._plan).items():
            if source in optimized:
                raise SupError(problem.as_error())

    def _check_training_pairs(self, jobs: Sequence[PlannedJob]) -> None:
        """Stop if SUPs would be tested on the pairs that they are optimized on."""
        tested = defaultdict(set)
        for job in jobs:
            if job.kind == "errors by SUP":
                for source, *_ in job.params.get("perturbations", ()):
                    tested[source].add(job.wildcards["dataset"])
        self._report(*training_conflicts(self._plan, tested))

    def _report(self, *failed_checks: FailedCheck) -> None:
        with noting_doubts(self._plan.config.get("despite_doubts", False), warn_once):
            report_failed_checks(*failed_checks)

    def _check_inputs(self, request: Request, jobs: Sequence[PlannedJob]) -> None:
        """Stop if the jobs lack files, pairs or a GPU. A dry run only warns, and so does ``--keep-going`` for some."""
        unreadable = unreadable_files(self._plan, jobs)
        if unreadable and request.makes_results and not request.skips_jobs:
            raise SupError(unreadable)
        problems = [None if unreadable == absent_files(self._plan) else unreadable, *missing_frames(self._plan, jobs)]
        if self._uses_gpus and request.is_local and not self.call.deploys_software:
            problems.append(gpu_problem(jobs, request.gpus or 1))
        for problem in filter(None, problems):
            if not request.makes_results:
                warn_once(f"Warning: a real run would stop: {problem}")
            elif request.keeps_going or request.skips_jobs:
                warn_once(f"Warning: jobs will fail: {problem}")
            else:
                raise SupError(problem)

    # ---- messages ----

    def _tell_of_work(self, request: Request, jobs: Sequence[PlannedJob]) -> None:
        """Say whether the jobs compute anything, on which device, and for how long."""
        kinds = {job.kind for job in jobs}
        if self._stored and "table" in kinds and kinds.isdisjoint(["errors", "errors by SUP"]):
            warn_once(
                "This run evaluates no network: its tables and figures are generated from stored metrics. "
                "To recompute the metrics, add --forcerun evaluate_clean"
            )
        if not any("device" in job.params.get("settings", ()) for job in jobs):
            return
        if self._device_note:
            warn_once(self._device_note)
        elif not self._uses_gpus and (has_gpu() if request.is_local else cluster_has_gpus()):
            # A second --config would replace the first.
            option = "device=cuda to --config" if self.call.config_option else "--config device=cuda"
            warn_once(
                f"This run computes on the CPU, although a GPU is available. To use the GPU, add {option}, or set that "
                "key in the configuration. SUPs and training runs that were finished on the CPU will then be recomputed"
            )
        if request.is_local and request.cores:
            planned = [(job.rule_name, job.wildcards) for job in jobs]
            sentence = Duration(self._studies, self._kept_errors, timed).sentence(planned, request.cores)
            if sentence:
                logger.info(sentence)

    def _limit_gpus(self, limit: int) -> None:
        """Pass the limit on the resource ``gpu`` to the jobs, and warn if it leaves GPUs idle."""
        limit_gpus(limit)
        gpus = count_gpus()
        if gpus > limit:
            warn_once(
                f"Jobs use {limit} of {gpus} GPUs at the same time; add --resources gpu={gpus} to use all of them"
            )
