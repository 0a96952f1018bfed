"""The work that a Snakemake invocation does outside of jobs: checks, downloads, messages and cache cleanup.

Parsing the workflow must not write or delete files. The Snakefile therefore only registers three methods of
:class:`Preparation`, which are called later: ``before_planning``, ``after_planning`` and ``before_jobs``.
"""

import os
import shutil
from collections import defaultdict
from collections.abc import Callable, Sequence
from pathlib import Path

from supcore.attack.options import REMOVED_OPTIMIZERS, removed_optimizer_text
from supcore.errors import SupError
from supcore.networks.spec.resolution import configured_spec, examined
from supcore.utils.validation.plausibility import FailedCheck, noting_doubts, report_failed_checks
from supcore.workflow.checks.gpu import gpu_problem
from supcore.workflow.checks.selection_leakage import selection_conflicts, training_conflicts
from supcore.workflow.fingerprints.planner import Planner
from supcore.workflow.jobs.gpu_slots import AUTO_DEVICE, SLOTS, count_gpus, has_gpu, limit_gpus, shareable_mb, slots_for
from supcore.workflow.kinds.evaluations import FORGOTTEN
from supcore.workflow.launch.console import JobConsole
from supcore.workflow.launch.job_order import CleanFirst
from supcore.workflow.launch.required_inputs import Fetching, kind_of
from supcore.workflow.launch.timing import timed
from supcore.workflow.planning.duration import Duration
from supcore.workflow.planning.planned_studies import PlannedStudies
from supcore.workflow.snakemake_internals import LOGGER, Invocation, PlannedJob, workflow_error
from supcore.workflow.upgrade import keep_earlier_tables, unusable_checkpoints


class Preparation:
    """The checks, downloads and messages of one Snakemake invocation before its first job.

    Args:
        call: the current Snakemake invocation.
        planner: checks the results for staleness.
        studies: the planned studies, which also provide the plan.
        kept_errors: maps the wildcards of an evaluation to the folder with its cached metrics.
        class_maps: the folder into which a job unpacks the class maps.
        device_note: the explanation of what ``device: auto`` has selected, which may be empty; None for other devices.
    """

    def __init__(
        self,
        call: Invocation,
        planner: Planner,
        studies: PlannedStudies,
        kept_errors: Callable[..., str],
        class_maps: str,
        device_note: str | None,
    ) -> None:
        self._call = call
        self._planner = planner
        self._studies = studies
        self._plan = studies.plan
        self._kept_errors = kept_errors
        self._results = call.place("<results>")
        self._shared = call.place("<shared>")
        self._uses_gpus = self._plan.config["device"] == "cuda"
        self._device_note = device_note
        self._fetching = Fetching(call, self._plan, class_maps)
        self._console = JobConsole(call)
        self._clean_first = CleanFirst(call, self._plan)  # provides input functions for the rules

    def before_planning(self) -> None:
        """Report configuration problems and apply resource settings, before any result is checked for staleness."""
        self._fetching.warn_of_missing_files()
        try:
            self._check_weights_files()
        except SupError as error:
            raise workflow_error(error) from None
        for warning in dict.fromkeys(each.as_warning() for each in selection_conflicts(self._plan).values()):
            LOGGER.warning(f"Warning: {warning}")
        for unfinished in unusable_checkpoints(self._shared):
            LOGGER.warning(
                f"{unfinished}: was written by an earlier release, so its job restarts from scratch; you can delete it"
            )
        if self._uses_gpus:
            self._call.limit_locally("gpu", 1)
            self._share_gpus()
        self._call.apply_site_partitions()
        if self._call.options.deletes_outputs:
            self._delete_cells()

    def after_planning(self) -> None:
        """Check the planned jobs, and report what has changed and which finished results will be recomputed."""
        if self._device_note is not None and self._call.makes_results:
            # A cluster job parses the Snakefile again, on a node whose hardware may differ.
            os.environ[AUTO_DEVICE] = self._plan.config["device"]
        jobs = self._call.jobs()
        self._tell_of_changes(jobs)
        for warning in self._planner._unused_stored(jobs):
            LOGGER.warning(warning)
        self._check_optimizations(jobs)
        self._tell_of_device(jobs)
        self._check_gpu(jobs)
        try:
            self._check_training_pairs(jobs)
            self._keep_earlier_tables(jobs)
            self._planner.protect(jobs)
        except SupError as error:
            raise workflow_error(error) from None
        if self._call.only_touches:
            return

        kinds = set(map(kind_of, jobs))
        if self._plan.config.get("experiment") and "table" in kinds and kinds.isdisjoint(["errors", "errors by SUP"]):
            LOGGER.warning(
                "This run evaluates no network: its tables and figures are generated from stored metrics. "
                "To recompute the metrics, add --forcerun evaluate_clean"
            )
        if self._call.makes_results:
            self._console.begin()
        else:
            self._fetching.warn_of_needed_files(jobs)
            self._tell_of_duration(jobs)

    def before_jobs(self) -> None:
        """Download the files that the jobs need, and stop before the first job if the run cannot finish."""
        jobs = self._call.jobs()
        unreadable = self._fetching.unreadable_files(jobs)
        if unreadable:
            raise workflow_error(unreadable)
        self._limit_gpus()
        if not self._call.only_touches:
            self._refuse_missing_frames(jobs, of_fetched=False)
            self._fetching.fetch_released_files(jobs)
            self._refuse_missing_frames(jobs, of_fetched=True)
            self._tell_of_duration(jobs)

    def _share_gpus(self) -> None:
        """Let small jobs of a local run share a GPU, if its memory is known. On a cluster, jobs request whole GPUs."""
        if not self._call.makes_results or self._call.local_limit("gpu") is None:
            return
        gpu_mb = shareable_mb()
        if gpu_mb:
            self._call.share_gpus(SLOTS, lambda job_mb: slots_for(job_mb, gpu_mb))

    def _refuse_missing_frames(self, jobs: Sequence[PlannedJob], *, of_fetched: bool) -> None:
        """Stop if a dataset lacks pairs. With ``--keep-going``, only warn."""
        for problem in self._fetching.missing_frames(jobs, of_fetched=of_fetched):
            if not self._call.keeps_going:
                raise workflow_error(problem)
            LOGGER.warning(f"Warning: jobs will fail: {problem}")

    def _check_optimizations(self, jobs: Sequence[PlannedJob]) -> None:
        """Stop if a SUP would be optimized by a removed optimizer, or selected on reported pairs."""
        optimized = {job.wildcards["source"] for job in jobs if kind_of(job) == "optimized SUP"}
        for source in sorted(optimized.intersection(self._plan.sources_made_by("gradients"))):
            step_rule = self._plan.source(source).attack["step_rule"]
            if step_rule in REMOVED_OPTIMIZERS:
                own = f".sources.{source}" if "step_rule" in self._plan.own_keys[source] else ""
                raise workflow_error(f"config key sups{own}.step_rule: {removed_optimizer_text(step_rule)}")
        for source, problem in selection_conflicts(self._plan).items():
            if source in optimized:
                raise workflow_error(problem.as_error())

    def _check_training_pairs(self, jobs: Sequence[PlannedJob]) -> None:
        """Stop if SUPs would be tested on the pairs that they are optimized on."""
        tested = defaultdict(set)
        for job in jobs:
            if kind_of(job) == "errors by SUP":
                for source, *_ in job.named_lists()[0].get("perturbations", ()):
                    tested[source].add(job.wildcards["dataset"])
        self._report(*training_conflicts(self._plan, tested))

    def _check_gpu(self, jobs: Sequence[PlannedJob]) -> None:
        """Stop if local jobs need a GPU that is not usable. In a dry run or with ``--keep-going``, only warn."""
        if not self._uses_gpus or self._call.only_touches or not self._call._jobs_share_environment:
            return
        problem = gpu_problem(jobs, self._call.local_limit("gpu"))
        if problem is None:
            return
        if not self._call.makes_results:
            LOGGER.warning(f"Warning: a real run on this machine would stop: {problem}")
        elif self._call.keeps_going:
            LOGGER.warning(f"Warning: jobs will fail: {problem}")
        else:
            raise workflow_error(problem)

    # ---- files that are not rule outputs ----

    def _delete_cells(self) -> None:
        """Delete the cached metrics for ``--delete-all-output``, because Snakemake does not track these files."""
        for dataset in self._plan.transfer_datasets:
            for row in self._plan.evaluations(dataset):
                folder = Path(self._kept_errors(**row))
                shutil.rmtree(folder, ignore_errors=True)
                folder.mkdir(parents=True, exist_ok=True)
                (folder / FORGOTTEN).touch()

    def _keep_earlier_tables(self, jobs: Sequence[PlannedJob]) -> None:
        """Back up the tables and figures of another release before the jobs replace them."""
        if self._call.only_touches:
            return
        planned = self._planner.results_of(jobs)
        message = keep_earlier_tables(Path(self._results), planned, dry_run=not self._call.makes_results)
        if message:
            LOGGER.warning(message)

    # ---- messages ----

    def _tell_of_changes(self, jobs: Sequence[PlannedJob]) -> None:
        """Log the changed settings and files for each rule. ``supcore run -n`` prints a table of reasons instead."""
        reasons = self._planner.reasons(jobs)
        changes_of_rules: dict[str, list[str]] = {}
        for job, (_, changes) in reasons.items():
            if changes:
                changes_of_rules.setdefault(job.rule_name, []).extend(changes)
        lines = []
        for name, changes in changes_of_rules.items():
            lines.append(f"Changed for {name}: {', '.join(dict.fromkeys(changes))}")
        if lines or not self._call.makes_results:
            LOGGER.info("\n".join(lines) or "No finished result is stale.", extra={"reasons_of_jobs": reasons})

    def _check_weights_files(self) -> None:
        """Stop if a user's weights file is for another network, or needs options that the configuration lacks.

        The job that converts the file checks this, too, but it runs only once, and never in a dry run.
        """
        for network, weights in self._plan.used_weights:
            spec = configured_spec(self._plan.built(network, weights), self._plan.config, network, weights)
            path = spec.weights.path
            if path is not None and Path(path).is_file():
                self._report(*examined(spec).doubts)

    def _report(self, *failed_checks: FailedCheck) -> None:
        with noting_doubts(self._plan.config.get("despite_doubts", False), LOGGER.warning):
            report_failed_checks(*failed_checks)

    def _tell_of_duration(self, jobs: Sequence[PlannedJob]) -> None:
        """Log the estimated run time of local jobs, if an estimate is available."""
        cores = self._call.local_limit("_cores")
        if cores is None:
            return
        planned = [(job.rule_name, job.wildcards) for job in jobs]
        sentence = Duration(self._studies, self._kept_errors, timed).sentence(planned, cores)
        if sentence:
            LOGGER.info(sentence)

    def _tell_of_device(self, jobs: Sequence[PlannedJob]) -> None:
        """Explain what ``device: auto`` has selected, or warn if jobs will leave a local or cluster GPU unused."""
        params = (job.named_lists()[0] for job in jobs)
        if self._call.only_touches or not any("device" in each.get("settings", ()) for each in params):
            return
        if self._device_note:
            LOGGER.warning(self._device_note)
            return
        if self._uses_gpus or not self._call.has_gpu(has_gpu):
            return
        # A second --config would replace the first.
        option = "device=cuda to --config" if self._call.config_option else "--config device=cuda"
        LOGGER.warning(
            f"This run computes on the CPU, although a GPU is available. To use the GPU, add {option}, or set that key "
            "in the configuration. SUPs and training runs that were finished on the CPU will then be recomputed"
        )

    def _limit_gpus(self) -> None:
        """Apply the limit on the resource ``gpu`` also to jobs that share GPUs, and warn if it leaves some idle."""
        limit = self._call.local_limit("gpu")
        if not self._uses_gpus or limit is None:
            return
        limit_gpus(limit)
        gpus = count_gpus()
        if gpus > limit:
            LOGGER.warning(
                f"Jobs use {limit} of {gpus} GPUs at the same time; add --resources gpu={gpus} to use all of them"
            )
