"""Isolate every dependency on Snakemake behavior that is not documented.

No other module of the workflow accesses the attributes of Snakemake's ``workflow`` object, or ``sys.argv``.
:class:`Invocation` wraps the current Snakemake invocation, and :class:`PlannedJob` wraps one job of its graph. Other
modules write to Snakemake's log through :data:`LOGGER`, which ``supcore run`` also filters.

``tests/workflow/test_snakemake_internals.py``, ``test_travel.py`` and ``test_profiles.py`` test each assumption. Run
them before you allow another Snakemake version here and in ``pyproject.toml``.
"""

import asyncio
import json
import logging
import os
import shlex
import sys
from argparse import ArgumentParser, Namespace
from collections.abc import Callable, Mapping, Sequence
from contextlib import redirect_stderr, suppress
from dataclasses import dataclass, field, replace
from functools import cached_property
from importlib.metadata import version
from io import StringIO
from itertools import chain, takewhile
from multiprocessing.pool import ThreadPool
from pathlib import Path
from typing import Any

from supcore.utils.process.terminal_isolation import prepare_process
from supcore.workflow.cluster.cpus import cpus_with_memory
from supcore.workflow.cluster.partitions import Partitions, lists_gpus
from supcore.workflow.cluster.resources import Site

NEWEST_TESTED = (9, 27)
# The resources that take effect on the compute node instead of at job submission.
_READ_ON_NODE = ("tmpdir", "shell_exec")


def untested_version() -> str | None:
    """Return the installed Snakemake version if it is newer than the newest tested version, and None otherwise."""
    installed = version("snakemake")
    major, minor, *_ = installed.split(".")
    return installed if (int(major), int(minor)) > NEWEST_TESTED else None


def workflow_error(problem: object) -> Exception:
    """Return a ``WorkflowError`` for invalid user input, which Snakemake prints without a source location."""
    from snakemake import exceptions

    class WorkflowError(exceptions.WorkflowError):
        # Snakemake reads the source location from the traceback, so the traceback is hidden.
        __traceback__ = property(lambda self: None, lambda self, value: None)

    return WorkflowError(str(problem))


# ---- the command line, which Snakemake does not pass on to a Snakefile -----------------------------------------------
# Options with which Snakemake only inspects results or the workflow, and runs no job. `--dry-run` is not included.
_LOOKING = (
    "summary", "detailed_summary", "report", "reporter", "lint", "print_compilation",
    "list_rules", "list_target_rules", "list_changes", "list_input_changes", "list_params_changes", "list_untracked",
    "list_conda_envs", "dag", "d3dag", "rulegraph", "filegraph",
)  # fmt: skip
# Options that select jobs by rule name or output file.
_CHOOSING = ("forcerun", "until", "omit-from", "prioritize")


@dataclass(frozen=True)
class Options:
    """The Snakemake command-line options that affect this workflow.

    Attributes:
        only_looks: whether the command only inspects results, as ``--summary`` does.
        deletes_outputs: whether ``--delete-all-output`` is passed outside of a dry run.
        chosen_jobs: the rules and files passed to each option that selects jobs, such as ``forcerun``.
        ignores_settings: whether the command line, not a profile, passes ``--rerun-triggers`` without ``params``.
        reports: whether a report is requested.
    """

    only_looks: bool = False
    deletes_outputs: bool = False
    chosen_jobs: Mapping[str, set[str]] = field(default_factory=dict)
    ignores_settings: bool = False
    reports: bool = False
    _site: Site = field(default_factory=Site, compare=False, repr=False)
    _starts_slurm_step: bool = field(default=False, compare=False, repr=False)
    _executor: str | None = field(default=None, compare=False, repr=False)
    _profile_error: str = field(default="", compare=False, repr=False)  # the parser's output if it rejected a profile


def argument_parser() -> ArgumentParser:
    """Return Snakemake's command-line parser, which does not read profiles."""
    from snakemake.cli import get_argument_parser

    parser: ArgumentParser = get_argument_parser()
    return parser


def read_options(arguments: Sequence[str]) -> Options:
    """Parse the options of a Snakemake command line and of its profiles.

    Args:
        arguments: the arguments without the program name. Arguments that Snakemake cannot parse, such as those of a
            program that calls its Python API, result in the default options.
    """
    from snakemake.cli import parse_args

    typed = parsed = of_site = None
    printed = StringIO()
    with redirect_stderr(printed), suppress(SystemExit):  # Snakemake has already printed any parser messages
        typed = parsed = argument_parser().parse_args(arguments)
        # With --directory, this call exits if a profile path is relative, because the working directory has changed.
        _, parsed = parse_args(arguments)
        if typed.profile:
            options = takewhile(lambda word: word != "--", arguments)
            # Appending the option disables the workflow's profile, because Snakemake uses its last occurrence.
            _, of_site = parse_args([*options, "--workflow-profile", "none"])
    if typed is None or parsed is None:
        return Options()
    site_partitions = _partition_file(of_site) or os.environ.get("SNAKEMAKE_SLURM_PARTITIONS")
    site = Site(
        defaults=_written_defaults(of_site),
        by_rule=getattr(of_site, "set_resources", None) or {},
        taken_defaults=_written_defaults(parsed),
        partitions=Partitions(site_partitions, _partition_file(parsed)),
    )
    return replace(
        options_of(parsed),
        ignores_settings="PARAMS" not in {trigger.name for trigger in typed.rerun_triggers},
        _site=site,
        _starts_slurm_step=parsed.executor == "slurm-jobstep",
        _executor=parsed.executor,
        _profile_error=printed.getvalue() if parsed is typed else "",
    )


def _written_defaults(parsed: Namespace | None) -> dict[str, Any]:
    """Return the ``default-resources`` by name, without the implicit defaults that Snakemake adds."""
    from snakemake.resources import Resources

    added = Resources.default("full")
    defaults = getattr(parsed, "default_resources", None) or {}
    return {name: value for name, value in defaults.items() if name not in added or value.raw != added[name].raw}


def _partition_file(parsed: Namespace | None) -> str | Path | None:
    """Return the SLURM plugin's partition file, or None. An unset plugin option contains a sentinel, not None."""
    file = getattr(parsed, "slurm_partition_config", None)
    return file if isinstance(file, str | Path) else None


def options_of(parsed: Namespace) -> Options:
    """Extract the :class:`Options` from a namespace parsed by :func:`argument_parser`."""
    return Options(
        only_looks=any(getattr(parsed, name) for name in _LOOKING) and not parsed.report_after_run,
        deletes_outputs=parsed.delete_all_output and not parsed.dryrun,
        chosen_jobs={option: getattr(parsed, option.replace("-", "_")) for option in _CHOOSING},
        reports=bool(parsed.report or parsed.reporter),
    )


def run_command(arguments: list[str]) -> Any:
    """Run Snakemake's command line in this process, and return its exit status."""
    from snakemake.cli import main

    sys.argv = ["snakemake", *arguments]  # `Invocation` reads sys.argv
    try:
        main(arguments)
    except SystemExit as end:
        return end.code
    return 0


# ---- the log ---------------------------------------------------------------------------------------------------------
LOGGER = logging.getLogger("snakemake.logging")

# Fragments of Snakemake's log messages. They affect only the console output of `supcore run`, not any result.
_NO_STATISTICS = "Benchmark: unable to collect"
_NOTHING_TO_DO = "Nothing to be done"
_FILE_OF_REPORT = ("Adding ", "Loading script code ")


def logged_job(record: logging.LogRecord) -> tuple[str, str, Mapping[str, Any]] | None:
    """Return the rule, reason and resources of the job that a log record announces; None for other records."""
    if not hasattr(record, "rule_name") or not hasattr(record, "reason"):
        return None
    return record.rule_name, record.reason, getattr(record, "resources", {})


def says_nothing_to_do(record: logging.LogRecord) -> bool:
    """Return whether a log record reports that all results are up to date."""
    return record.getMessage().startswith(_NOTHING_TO_DO)


def names_file_of_report(record: logging.LogRecord) -> bool:
    """Return whether a log record announces that a file is added to a report."""
    return record.getMessage().startswith(_FILE_OF_REPORT)


def lacks_statistics(record: logging.LogRecord) -> bool:
    """Return whether a log record reports that a job's time and memory are unavailable, as they are on macOS."""
    return record.getMessage().startswith(_NO_STATISTICS)


# ---- the object `workflow` -------------------------------------------------------------------------------------------
class Invocation:
    """The current Snakemake invocation, as seen from a Snakefile.

    Args:
        workflow: the global variable ``workflow`` of a Snakefile.
    """

    def __init__(self, workflow: Any) -> None:
        prepare_process()  # needed under plain `snakemake` and on cluster nodes, which bypass the supcore CLI
        self._workflow = workflow
        # Save the modifier now: it refers to this Snakemake module only while the module's Snakefile is parsed.
        self._modifier = workflow.modifier
        self._rules_of_others = set(self.rule_names())  # the rules of a workflow that imports this one as a module

    # The command line and the configuration.
    @property
    def arguments(self) -> list[str]:
        """The command-line arguments, including the targets."""
        return sys.argv[1:]

    @cached_property
    def options(self) -> Options:
        """The options of the command line and its profiles."""
        return read_options(self.arguments)

    @property
    def is_main(self) -> bool:
        """Whether this is Snakemake's main process. A job's process also parses the Snakefile."""
        return bool(self._workflow.is_main_process)

    @property
    def is_from_local_git(self) -> bool:
        """Whether the Snakefile that is being parsed comes from a ``git+file:`` URL."""
        return bool(self._workflow.current_basedir.get_path_or_uri(True).startswith("git+file:"))

    @property
    def has_configfile_option(self) -> bool:
        """Whether ``--configfile`` was passed."""
        return bool(self._workflow.overwrite_configfiles)

    @property
    def config_files(self) -> list[Any]:
        """The paths of all configuration files, in merge order."""
        return list(self._workflow.configfiles)

    @property
    def config_option(self) -> Mapping[str, Any]:
        """The keys and values of ``--config``."""
        return dict(self._workflow.config_settings.config)

    def command_for(self, target: str) -> str:
        """Return a shell command that builds ``target`` with the same configuration, from the working directory."""
        files = [Path(file) for file in dict.fromkeys(map(os.path.abspath, self.config_files))]
        words = ["snakemake", "--cores", "all", str(target), *(["--configfile"] if files else [])]
        words += [str(file.relative_to(Path.cwd()) if file.is_relative_to(Path.cwd()) else file) for file in files]
        if self.config_option:
            words += ["--config", *(f"{key}={json.dumps(value)}" for key, value in self.config_option.items())]
        return shlex.join(words)

    @property
    def will_only_look(self) -> bool:
        """Whether this is a dry run or only inspects results. Available while the Snakefile is parsed."""
        return bool(self._workflow.output_settings.dryrun) or self.options.only_looks

    @property
    def makes_results(self) -> bool:
        """Whether Snakemake is about to run or touch jobs. Available once Snakemake builds its job graph."""
        return self._workflow.executor_plugin is not None and not self._workflow.dryrun

    @property
    def only_touches(self) -> bool:
        """Whether jobs are marked as done instead of run. Available once Snakemake builds its job graph."""
        return bool(self._workflow.touch)

    @property
    def only_submits(self) -> bool:
        """Whether jobs are considered finished once submitted. Available once Snakemake builds its job graph."""
        return bool(self._workflow.remote_execution_settings.immediate_submit)

    @property
    def keeps_going(self) -> bool:
        """Whether independent jobs continue after a failure. Available once Snakemake builds its job graph."""
        return bool(self._workflow.execution_settings.keep_going)

    @property
    def deploys_software(self) -> bool:
        """Whether jobs run in a conda environment or a container of their own."""
        methods = {method.name for method in self._workflow.deployment_settings.deployment_method}
        return not methods.isdisjoint(["CONDA", "APPTAINER"])

    @property
    def _jobs_share_environment(self) -> bool:
        """Whether jobs run locally in this process's Python environment, or would do so outside of a dry run."""
        is_local = self._workflow.local_exec and self.options._executor in (None, "local")
        return bool(is_local and not self.deploys_software)

    def local_limit(self, resource: str) -> int | None:
        """Return the total amount of a resource available to local jobs; None if unlimited or on a cluster."""
        if not self._workflow.local_exec:
            return None
        limit: Any = self._workflow.global_resources.get(resource)
        limit = getattr(limit, "value", limit)  # newer Snakemake versions wrap the number in an object
        return None if limit is None else int(limit)

    def has_gpu(self, is_on_this_machine: Callable[[], bool]) -> bool:
        """Return whether jobs can use a GPU, according to ``is_on_this_machine`` for local runs, or else to SLURM."""
        return is_on_this_machine() if self._workflow.local_exec else bool(lists_gpus())

    # Paths and rules.
    def place(self, folder: str) -> str:
        """Resolve a path variable such as ``<shared>`` for params. Snakemake resolves only inputs and outputs.

        The result includes any path prefix of a workflow that imports this workflow as a module.
        """
        modifier = self._modifier
        return str(modifier.path_modifier.replace_prefix(modifier.pathvars.apply(folder)))

    def rule_names(self) -> list[str]:
        """Return the names of all rules defined so far."""
        return [rule.name for rule in self._workflow.rules]

    def has_rule_for(self, path: str) -> bool:
        """Return whether any rule defined so far produces the file."""
        return any(rule.is_producer(path) for rule in self._workflow.rules)

    def apply_site_resources(self, *, uses_gpus: bool = False) -> None:
        """Add the resources of ``--profile``, such as a partition and an account, to all rules that lack them.

        Args:
            uses_gpus: whether the rules with the resource ``gpu`` actually request a GPU.
        """
        site = self.options._site
        for rule in self._workflow.rules:
            stated = self._stated_resources(rule) | self._apply_site_rule(rule)
            site.complete(rule.resources, stated, needs_gpu=uses_gpus and "gpu" in rule.resources)

        # Jobs do not read profiles, so these resources are passed on through the options of the main process.
        for name in site.holding_defaults.keys() & _READ_ON_NODE:
            self._workflow.resource_settings._parsed_default_resources[name] = site.defaults[name]
        if self.options._starts_slurm_step:
            self._give_step_all_cpus()

    def _stated_resources(self, rule: Any) -> set[str]:
        """Return the names of the resources set in a rule or with ``set-resources``, as opposed to defaults."""
        if rule.name in self._rules_of_others:
            return set(rule.resources)
        settings = self._workflow.resource_settings
        defaults = settings._parsed_default_resources
        stated = {name for name, value in rule.resources.items() if value != defaults.get(name)}
        return stated | set(settings.overwrite_resources.get(rule.name, ()))

    def _apply_site_rule(self, rule: Any) -> set[str]:
        """Apply the site's ``set-resources`` to a rule unless the workflow overrides them, and return their names."""
        from snakemake.resources import Resources

        set_by_name = self._workflow.resource_settings._parsed_overwrite_resources
        of_site = self.options._site.by_rule.get(rule.name, {})
        for name, value in of_site.items():
            if name in set_by_name.get(rule.name, ()):
                continue
            rule.resources[name] = value
            if value.raw is not None:  # the unparsed value, which Snakemake passes on to the jobs
                set_by_name.setdefault(rule.name, Resources())[name] = value
        return set(of_site)

    def _give_step_all_cpus(self) -> None:
        """Make ``srun`` request all CPUs of the SLURM job, because a step receives memory in proportion to its CPUs."""
        for name, count in cpus_with_memory().items():
            self._workflow.register_resource(name, count)  # otherwise a job group would request this count once per job
            for rule in self._workflow.rules:
                rule.resources[name] = count

    def apply_site_partitions(self) -> None:
        """Replace the example SLURM partitions with the site's, and enable requeuing unless the site forbids it.

        Call this method once Snakemake builds its job graph.
        """
        settings = self._workflow.executor_settings
        if not hasattr(settings, "partition_config"):
            return
        # Without requeuing, the plugin waits forever for a preempted job to restart. A profile cannot enable requeuing,
        # because the plugin rejects it together with a site's slurm-no-requeue before any Snakefile is read.
        if not getattr(settings, "no_requeue", False):
            settings.requeue = True
        file = self.options._site.partition_file()
        if file:
            settings.partition_config = Path(file)

    def limit_locally(self, resource: str, limit: int) -> None:
        """Limit a resource for local runs, unless the user set a limit. A profile would also limit cluster runs."""
        if self.makes_results and self._workflow.local_exec and self.local_limit(resource) is None:
            self._workflow.register_resource(resource, limit)

    def share_gpus(self, slots_per_gpu: int, slots_for: Callable[[int], int]) -> None:
        """Schedule the GPU jobs of a local run by the resource ``gpu_slots``, so that small jobs share a GPU.

        Call this method once Snakemake builds its job graph, after limiting the resource ``gpu``.

        Args:
            slots_per_gpu: the number of slots of a whole GPU, which a job receives unless it has ``gpu_mem_mb``.
            slots_for: converts the resource ``gpu_mem_mb`` to a number of slots.
        """
        self.limit_locally("gpu_slots", slots_per_gpu * (self.local_limit("gpu") or 1))
        for rule in self._workflow.rules:
            if "gpu" in rule.resources and "gpu_slots" not in rule.resources:
                _request_slots(rule, slots_per_gpu, slots_for)

    def steer(self, decide: _Decide) -> None:
        """Register a callback that decides which jobs run once the graph is built. Call this from an input function.

        Args:
            decide: receives the jobs with a ``stamp`` input, in topological order, and the other jobs that will run.
                Returns whether each job must run. Snakemake decides for the jobs that are missing from the result.
        """
        dag = self._workflow.dag
        if any(isinstance(processor, _Steering) for processor in dag.dag_processors):
            return
        steering = _Steering(dag, decide)
        dag.dag_processors.append(steering)
        # Snakemake calls DAG processors only if it will run jobs. Otherwise, hook into the task that builds the graph.
        building: Any = asyncio.current_task()
        if self.options.reports and (self.options.only_looks or self._workflow.scheduler is not None):
            building.add_done_callback(lambda _: steering.drop_absent())
        elif self.options.only_looks or self.options.deletes_outputs:
            building.add_done_callback(lambda task: None if task.exception() else steering.process())

    # Callbacks, triggered by the events that Snakemake sends to its logger plugins.
    def after_planning(self, prepare: Callable[[], None]) -> None:
        """Register a callback that runs once after planning, before the first job. It is skipped if no job is planned.

        Unlike ``onstart``, the callback also runs in a dry run, in a module, and with ``--no-hooks``.
        """
        waiting = [prepare]
        self._at_event("RUN_INFO", lambda _: waiting.pop()() if waiting else None)

    def after_each_job(self, finish: Callable[[PlannedJob], None]) -> None:
        """Register a callback that runs for each successful job, after Snakemake has accepted its outputs."""
        jobs: dict[int, Any] = {}

        def find_job(record: Any) -> None:
            dag = self._workflow.dag
            if record.job_id not in jobs:
                jobs.update({job.jobid: job for job in dag.jobs})
            finish(PlannedJob(jobs[record.job_id], dag))

        self._at_event("JOB_FINISHED", find_job)

    def around_each_job(self, start: Callable[[PlannedJob], None], fail: Callable[[PlannedJob], None]) -> None:
        """Register callbacks: ``start`` runs before a job's outputs are deleted, ``fail`` after its final failure."""
        told: set[tuple[str, Any]] = set()

        def tell(state: str, react: Callable[[PlannedJob], None]) -> None:
            for each in list(getattr(self._workflow.scheduler, state, ())):
                if (state, each) not in told:
                    told.add((state, each))
                    for job in each if each.is_group() else [each]:
                        react(PlannedJob(job, self._workflow.dag))

        self._at_event("JOB_STARTED", lambda _: tell("running", start))
        # Failures are detected at the next plain log record, because the error event precedes Snakemake's cleanup.
        self._at_event(None, lambda _: tell("failed", fail))

    def _at_event(self, name: str | None, react: Callable[[logging.LogRecord], None]) -> None:
        """Call ``react`` for each log record of the event ``name`` (None: no event), in the main process only."""
        from snakemake_interface_logger_plugins.common import LogEvent

        def watch(record: logging.LogRecord) -> bool:
            if self.is_main and getattr(record, "event", None) == (name and LogEvent[name]):
                react(record)
            return True

        # Remove the filters of earlier workflows in this process. The new filter is first, because others drop records.
        vars(watch)["owner"] = self._workflow
        others = [other for other in LOGGER.filters if getattr(other, "owner", self._workflow) is self._workflow]
        LOGGER.filters[:] = [watch, *others]

    # The planned jobs, which are available from `after_planning` on.
    def jobs(self) -> list[PlannedJob]:
        """Return the jobs that will run, in topological order."""
        dag = self._workflow.dag
        return [PlannedJob(job, dag) for job in chain(*dag.toposorted(set(dag.needrun_jobs())))]


def _request_slots(rule: Any, slots_per_gpu: int, slots_for: Callable[[int], int]) -> None:
    """Add the resource ``gpu_slots`` to a rule, and let its resource ``gpu`` count only whole GPUs."""
    gpus = rule.resources["gpu"]
    memory = rule.resources.get("gpu_mem_mb")

    def slots(wildcards: Any, **job: Any) -> int:
        count = gpus.evaluate(wildcards, **job).value or 0
        job_mb = memory.evaluate(wildcards, **job).value
        if count == 1 and job_mb and job["attempt"] == 1:
            return slots_for(job_mb)
        return slots_per_gpu * int(count)

    rule.resources["gpu_slots"] = slots
    if "gpu_mem_mb" in rule.resources:
        rule.resources["gpu"] = lambda wildcards, **job: slots(wildcards, **job) // slots_per_gpu
        rule.restart_times = max(rule.restart_times, 1)  # the estimate of the memory may be too low


_Decide = Callable[[Sequence["PlannedJob"], Sequence["PlannedJob"]], Mapping["PlannedJob", bool]]


class _Steering:
    """A Snakemake DAG processor that replans the run, marking jobs as forced or finished as ``decide`` specifies."""

    def __init__(self, dag: Any, decide: _Decide) -> None:
        self._dag = dag
        self._decide = decide
        self._is_at_work = False

    def process(self) -> None:
        if not self._is_at_work:
            self._is_at_work = True
            with ThreadPool(1) as pool:  # the event loop of this thread is busy
                pool.apply(self._plan_again)
            self._is_at_work = False

    def _plan_again(self) -> None:
        dag = self._dag
        # These options remove the jobs that request the remaining outputs, so the outputs become targets.
        if dag.untilrules or dag.untilfiles or dag.omitrules or dag.omitfiles:
            for job in dag.targetjobs:
                dag.targetfiles.update(dag.reason(job).missing_output)
        finished = set(dag._finished)
        jobs = {job: PlannedJob(job, dag) for job in chain(*dag.toposorted()) if job not in finished}
        stamped = {job: jobs[job] for job in jobs if job.output and "stamp" in job.input.keys()}  # noqa: SIM118

        # Jobs without a `stamp` input may need missing results or change other jobs' inputs, so repeat until stable.
        others: set[Any] = set()
        applied = None
        while (decisions := self._decide(list(stamped.values()), [jobs[job] for job in others])) != applied:
            applied = decisions
            for job, must_run in decisions.items():
                if must_run:
                    dag.forcefiles.update(job._job.output)
                else:
                    dag._finished.add(job._job)
            for job in jobs:
                dag._reason.pop(job, None)
            dag.workflow.iocache.deactivate()  # results may have been restored since Snakemake cached file states
            # Snakemake does not examine the jobs downstream of a job that runs, because it expects to run them all.
            # That is wrong for jobs downstream of an up-to-date result, so temporarily hide that result's edges.
            hidden = {job: dag.depending.pop(job, {}) for job in dag._finished - finished}
            dag.workflow.async_run(dag.update_needrun())
            dag.depending.update({job: edges for job, edges in hidden.items() if edges})
            dag._finished.intersection_update(finished)
            others |= set(dag.needrun_jobs()) - stamped.keys()
        dag._len = len(finished | dag._needrun)
        if dag.workflow.executor_plugin is not None:
            dag.workflow.async_run(dag.postprocess(update_needrun=False))

    def drop_absent(self) -> None:
        """Exclude jobs from the report if their tables or figures are missing."""
        for job in list(self._dag.jobs):
            if any("report" in file.flags and not Path(file).exists() for file in (*job.input, *job.output)):
                self._dag.delete_job(job, recursive=False, add_dependencies=True)


class PlannedJob:
    """A job in Snakemake's plan.

    Attributes:
        rule_name: the name of the job's rule.
        wildcards: the wildcard values by name.
        inputs: the paths of the input files.
        outputs: the paths of the output files.
    """

    def __init__(self, job: Any, dag: Any) -> None:
        self._job = job
        self._dag = dag
        self.rule_name: str = job.rule.name
        self.wildcards: dict[str, str] = dict(job.wildcards_dict or {})
        self.inputs = [str(path) for path in job.input]
        self.outputs = [str(path) for path in job.output]

    @property
    def is_asked_for(self) -> bool:
        """Whether the user explicitly forced the job. Snakemake also marks stale and interrupted jobs as forced."""
        settings = self._dag.workflow.dag_settings
        files = {*settings.forcerun, *(settings.targets if settings.forcetargets else ())}
        is_named = not set(map(os.path.abspath, files)).isdisjoint(map(os.path.abspath, self.outputs))
        return is_named or self._job.rule in self._dag.forcerules

    @cached_property
    def targets(self) -> list[str]:
        """The job's outputs that are requested as targets on the command line."""
        is_named = self._job.rule in self._dag.targetrules
        return [path for path in self.outputs if is_named or path in self._dag.targetfiles]

    def mark_finished(self) -> None:
        """Clear Snakemake's metadata for restored outputs, which an interrupted run may have marked as incomplete."""
        self._dag.workflow.persistence.cleanup(self._job)

    @property
    def log(self) -> str | None:
        """The path of the job's first log file, or None."""
        return next(map(str, self._job.log), None)

    @cached_property
    def script(self) -> Path | None:
        """The path of the rule's script or notebook, or None. The file does not exist if the workflow is remote."""
        rule = self._job.rule
        name = str(rule.script or rule.notebook or "")
        if "{" in name:
            name = self._job.format_wildcards(name)
        return Path(rule.basedir.get_path_or_uri(True), name) if name else None

    @property
    def benchmark(self) -> str | None:
        """The path of the job's benchmark file, which contains its run time and memory use, or None."""
        return str(self._job.benchmark) if self._job.benchmark else None

    def named_lists(self) -> tuple[Any, Any, Any]:
        """Return the job's params, inputs and outputs in the form that its script receives."""
        return self._job.params, self._job.input._plainstrings(), self._job.output._plainstrings()

    def dependents(self) -> list[PlannedJob]:
        """Return this job and all jobs that depend on it, directly or indirectly."""
        return [PlannedJob(job, self._dag) for job in self._dag.bfs(self._dag.depending, self._job)]
