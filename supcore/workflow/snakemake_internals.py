"""Isolate every dependency on Snakemake behavior that is not documented.

No other module of the workflow accesses the attributes of Snakemake's ``workflow`` object, or ``sys.argv``.
:class:`Invocation` wraps the current Snakemake invocation, and :class:`PlannedJob` wraps one job of its graph. Other
modules write to Snakemake's log through :data:`LOGGER`, which ``supcore run`` and ``supcore.earlier`` also filter.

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

from supcore._process.terminal import prepare_process
from supcore.earlier.adapters import earlier_members
from supcore.workflow._site.cpus import cpus_with_memory
from supcore.workflow._site.partitions import Partitions, lists_gpus
from supcore.workflow._site.resources import Site

NEWEST_TESTED = (9, 27)
# The resources that take effect on the node, and not when a job is submitted.
_READ_ON_NODE = ("tmpdir", "shell_exec")


def untested_version() -> str | None:
    """The version of the installed Snakemake if it is newer than all that the tests have seen."""
    installed = version("snakemake")
    major, minor, *_ = installed.split(".")
    return installed if (int(major), int(minor)) > NEWEST_TESTED else None


def refusal(problem: object) -> Exception:
    """A ``WorkflowError`` about the user's input, which Snakemake prints without a place in our rules."""
    from snakemake import exceptions

    class WorkflowError(exceptions.WorkflowError):
        # Snakemake takes the place from the traceback.
        __traceback__ = property(lambda self: None, lambda self, value: None)

    return WorkflowError(str(problem))


# ---- the command line, which Snakemake does not pass on to a Snakefile -----------------------------------------------
# Options with which Snakemake reads results or the workflow, and runs no job. A dry run is not among them.
_LOOKING = (
    "summary", "detailed_summary", "report", "reporter", "lint", "print_compilation",
    "list_rules", "list_target_rules", "list_changes", "list_input_changes", "list_params_changes", "list_untracked",
    "list_conda_envs", "dag", "d3dag", "rulegraph", "filegraph",
)  # fmt: skip
# Options that choose jobs by rules or files.
_CHOOSING = ("forcerun", "until", "omit-from", "prioritize")


@dataclass(frozen=True)
class Options:
    """What a command line asks of Snakemake.

    Attributes:
        only_looks: whether it reads results without making any, as ``--summary`` does.
        deletes_outputs: whether it has ``--delete-all-output``, and is no dry run.
        chosen_jobs: the rules and files of each option that chooses jobs, such as ``forcerun``.
        ignores_settings: whether the command line itself has ``--rerun-triggers`` without ``params``.
        site_resources: the ``default-resources`` of ``--profile``, which those of a workflow's profile replace.
        reports: whether it asks for a report.
    """

    only_looks: bool = False
    deletes_outputs: bool = False
    chosen_jobs: Mapping[str, set[str]] = field(default_factory=dict)
    ignores_settings: bool = False
    site_resources: Mapping[str, Any] = field(default_factory=dict)
    reports: bool = False
    _site: Site = field(default_factory=Site, compare=False, repr=False)
    _starts_slurm_step: bool = field(default=False, compare=False, repr=False)
    _executor: str | None = field(default=None, compare=False, repr=False)
    _profile_error: str = field(default="", compare=False, repr=False)  # what the parser printed if it rejected one


def argument_parser() -> ArgumentParser:
    """The parser of Snakemake's command line. It reads no profile."""
    from snakemake.cli import get_argument_parser

    parser: ArgumentParser = get_argument_parser()
    return parser


def read_options(arguments: Sequence[str]) -> Options:
    """The options of a command line and of its profiles.

    Args:
        arguments: without the name of the program. Those of another program, which runs Snakemake from Python, ask for
            nothing.
    """
    from snakemake.cli import parse_args

    typed = parsed = of_site = None
    printed = StringIO()
    with redirect_stderr(printed), suppress(SystemExit):  # its messages have been printed already
        typed = parsed = argument_parser().parse_args(arguments)
        # With --directory, this ends where the path of a profile is relative, since the working directory has changed.
        _, parsed = parse_args(arguments)
        if typed.profile:
            options = takewhile(lambda word: word != "--", arguments)
            _, of_site = parse_args([*options, "--workflow-profile", "none"])  # the last one counts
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
        site_resources=dict((getattr(of_site, "default_resources", None) or {}).items()),
        _site=site,
        _starts_slurm_step=parsed.executor == "slurm-jobstep",
        _executor=parsed.executor,
        _profile_error=printed.getvalue() if parsed is typed else "",
    )


def _written_defaults(parsed: Namespace | None) -> dict[str, Any]:
    """The ``default-resources`` by name, without those that Snakemake adds wherever there are any."""
    from snakemake.resources import Resources

    added = Resources.default("full")
    defaults = getattr(parsed, "default_resources", None) or {}
    return {name: value for name, value in defaults.items() if name not in added or value.raw != added[name].raw}


def _partition_file(parsed: Namespace | None) -> str | Path | None:
    """The SLURM plugin's list of partitions. An option of a plugin that is not given has a marker in place of None."""
    file = getattr(parsed, "slurm_partition_config", None)
    return file if isinstance(file, str | Path) else None


def options_of(parsed: Namespace) -> Options:
    """The options in what :func:`argument_parser` has read."""
    return Options(
        only_looks=any(getattr(parsed, name) for name in _LOOKING) and not parsed.report_after_run,
        deletes_outputs=parsed.delete_all_output and not parsed.dryrun,
        chosen_jobs={option: getattr(parsed, option.replace("-", "_")) for option in _CHOOSING},
        reports=bool(parsed.report or parsed.reporter),
    )


def run_command(arguments: list[str]) -> Any:
    """Run Snakemake's command line in this process, and return its exit status."""
    from snakemake.cli import main

    sys.argv = ["snakemake", *arguments]  # for Invocation
    try:
        main(arguments)
    except SystemExit as end:
        return end.code
    return 0


# ---- the log ---------------------------------------------------------------------------------------------------------
LOGGER = logging.getLogger("snakemake.logging")

# Only what `supcore run` prints depends on this wording, and no result does.
_NO_STATISTICS = "Benchmark: unable to collect"
_NOTHING_TO_DO = "Nothing to be done"
_FILE_OF_REPORT = ("Adding ", "Loading script code ")


def logged_job(record: logging.LogRecord) -> tuple[str, str, Mapping[str, Any]] | None:
    """The rule, the reason and the resources of the job that a record announces; None for other records."""
    if not hasattr(record, "rule_name") or not hasattr(record, "reason"):
        return None
    return record.rule_name, record.reason, getattr(record, "resources", {})


def says_nothing_to_do(record: logging.LogRecord) -> bool:
    """Whether a record says that all results are up to date."""
    return record.getMessage().startswith(_NOTHING_TO_DO)


def names_file_of_report(record: logging.LogRecord) -> bool:
    """Whether a record is one of those for each file in a report."""
    return record.getMessage().startswith(_FILE_OF_REPORT)


def lacks_statistics(record: logging.LogRecord) -> bool:
    """Whether a record says that the time and memory of a job could not be read, as after every job on macOS."""
    return record.getMessage().startswith(_NO_STATISTICS)


# ---- the object `workflow` -------------------------------------------------------------------------------------------
@earlier_members("rule_names.EarlierRuleOptions", "apply_options")
@earlier_members("snakemake_records.EarlierInvocation", "param before_planning _at_line plan_with")
class Invocation:
    """One call of Snakemake, as a Snakefile sees it.

    Args:
        workflow: the global of that name in a Snakefile.
    """

    def __init__(self, workflow: Any) -> None:
        prepare_process()  # for plain `snakemake` and for cluster nodes, where no command of ours has done so
        self._workflow = workflow
        self._modifier = workflow.modifier  # of a module only while its Snakefile is read
        self._rules_of_others = set(self.rule_names())  # of a workflow that uses this one as a module

    # What was asked for.
    @property
    def arguments(self) -> list[str]:
        """The words of the command line, among them the targets."""
        return sys.argv[1:]

    @cached_property
    def options(self) -> Options:
        """The options of the command line and its profiles."""
        return read_options(self.arguments)

    @property
    def is_main(self) -> bool:
        """False in the process of a single job, which reads the Snakefile again."""
        return bool(self._workflow.is_main_process)

    @property
    def is_from_local_git(self) -> bool:
        """Whether the Snakefile that is being read has an address with ``git+file:``."""
        return bool(self._workflow.current_basedir.get_path_or_uri(True).startswith("git+file:"))

    @property
    def has_configfile_option(self) -> bool:
        """Whether ``--configfile`` names the configuration."""
        return bool(self._workflow.overwrite_configfiles)

    @property
    def config_files(self) -> list[Any]:
        """The paths of all files of the configuration, in their order."""
        return list(self._workflow.configfiles)

    @property
    def config_option(self) -> Mapping[str, Any]:
        """The keys and values of ``--config``."""
        return dict(self._workflow.config_settings.config)

    def command_for(self, target: str) -> str:
        """A command that makes one file with the same configuration, in the working directory."""
        files = [Path(file) for file in dict.fromkeys(map(os.path.abspath, self.config_files))]
        words = ["snakemake", "--cores", "all", str(target), *(["--configfile"] if files else [])]
        words += [str(file.relative_to(Path.cwd()) if file.is_relative_to(Path.cwd()) else file) for file in files]
        if self.config_option:
            words += ["--config", *(f"{key}={json.dumps(value)}" for key, value in self.config_option.items())]
        return shlex.join(words)

    @property
    def will_only_look(self) -> bool:
        """Whether the command line says that no job will run. Known while the Snakefile is read."""
        return bool(self._workflow.output_settings.dryrun) or self.options.only_looks

    @property
    def makes_results(self) -> bool:
        """Whether Snakemake is about to run or touch jobs. Known once Snakemake plans."""
        return self._workflow.executor_plugin is not None and not self._workflow.dryrun

    @property
    def only_touches(self) -> bool:
        """Whether jobs are marked as done instead of run. Known once Snakemake plans."""
        return bool(self._workflow.touch)

    @property
    def only_submits(self) -> bool:
        """Whether a job counts as finished once a cluster has accepted it. Known once Snakemake plans."""
        return bool(self._workflow.remote_execution_settings.immediate_submit)

    @property
    def keeps_going(self) -> bool:
        """Whether independent jobs go on after one has failed. Known once Snakemake plans."""
        return bool(self._workflow.execution_settings.keep_going)

    @property
    def _jobs_share_environment(self) -> bool:
        """Whether jobs run on this machine with this process's packages, or would do so if this were no dry run."""
        methods = {method.name for method in self._workflow.deployment_settings.deployment_method}
        is_local = self._workflow.local_exec and self.options._executor in (None, "local")
        return bool(is_local and methods.isdisjoint(["CONDA", "APPTAINER"]))

    def local_limit(self, resource: str) -> int | None:
        """How much of a resource the jobs on this machine share; None without a limit, and on a cluster."""
        if not self._workflow.local_exec:
            return None
        limit: Any = self._workflow.global_resources.get(resource)
        limit = getattr(limit, "value", limit)  # newer versions wrap the number
        return None if limit is None else int(limit)

    def has_gpu(self, is_on_this_machine: Callable[[], bool]) -> bool:
        """Whether a GPU is available to the jobs. Local runs call ``is_on_this_machine``; others ask SLURM."""
        return is_on_this_machine() if self._workflow.local_exec else bool(lists_gpus())

    # Paths and rules.
    def place(self, folder: str) -> str:
        """The path of a folder such as ``<shared>``, for params. In inputs and outputs, Snakemake puts it in itself.

        If another workflow uses this one as a module, it may put a prefix before all paths. This path has it, too.
        """
        modifier = self._modifier
        return str(modifier.path_modifier.replace_prefix(modifier.pathvars.apply(folder)))

    def rule_names(self) -> list[str]:
        """The names of all rules so far."""
        return [rule.name for rule in self._workflow.rules]

    def has_rule_for(self, path: str) -> bool:
        """Whether a rule so far makes a file."""
        return any(rule.is_producer(path) for rule in self._workflow.rules)

    def rules_with_options(self) -> set[str]:
        """The names in ``--set-resources`` and ``--set-threads``, whether or not such rules exist."""
        settings = self._workflow.resource_settings
        return {*settings.overwrite_resources, *settings.overwrite_threads}

    def apply_site_resources(self, *, uses_gpus: bool = False) -> None:
        """Give all rules the resources of ``--profile`` that they lack, such as a partition and an account.

        Args:
            uses_gpus: whether the rules that have the resource ``gpu`` ask for one.
        """
        site = self.options._site
        for rule in self._workflow.rules:
            stated = self._stated_resources(rule) | self._apply_site_rule(rule)
            site.complete(rule.resources, stated, needs_gpu=uses_gpus and "gpu" in rule.resources)

        # A job reads no profile. It gets only the options of this process.
        for name in site.holding_defaults.keys() & _READ_ON_NODE:
            self._workflow.resource_settings._parsed_default_resources[name] = site.defaults[name]
        if self.options._starts_slurm_step:
            self._give_step_all_cpus()

    def _stated_resources(self, rule: Any) -> set[str]:
        """The resources that a rule states, or that are set for it by name. Its others are copies of the defaults."""
        if rule.name in self._rules_of_others:
            return set(rule.resources)
        settings = self._workflow.resource_settings
        defaults = settings._parsed_default_resources
        stated = {name for name, value in rule.resources.items() if value != defaults.get(name)}
        return stated | set(settings.overwrite_resources.get(rule.name, ()))

    def _apply_site_rule(self, rule: Any) -> set[str]:
        """Give a rule the site's ``set-resources`` where ours have none, and return the names in the site's."""
        from snakemake.resources import Resources

        set_by_name = self._workflow.resource_settings._parsed_overwrite_resources
        of_site = self.options._site.by_rule.get(rule.name, {})
        for name, value in of_site.items():
            if name in set_by_name.get(rule.name, ()):
                continue
            rule.resources[name] = value
            if value.raw is not None:  # its text, which Snakemake passes on to the jobs
                set_by_name.setdefault(rule.name, Resources())[name] = value
        return set(of_site)

    def _give_step_all_cpus(self) -> None:
        """Let ``srun`` ask for the job's CPUs. With the rule's threads, it would get only the memory of as many."""
        for name, count in cpus_with_memory().items():
            self._workflow.register_resource(name, count)  # or a group would ask for as many for each of its jobs
            for rule in self._workflow.rules:
                rule.resources[name] = count

    def apply_site_partitions(self) -> None:
        """Let a site's list of SLURM partitions replace our example, and ask for requeuing unless it forbids that.

        Call this once Snakemake plans.
        """
        settings = self._workflow.executor_settings
        if not hasattr(settings, "partition_config"):
            return
        # The plugin waits for a preempted job to start again, forever if SLURM has ended it. A profile cannot set this,
        # because the plugin rejects it next to a site's slurm-no-requeue before any Snakefile is read.
        if not getattr(settings, "no_requeue", False):
            settings.requeue = True
        file = self.options._site.partition_file()
        if file:
            settings.partition_config = Path(file)

    def limit_locally(self, resource: str, limit: int) -> None:
        """Limit a resource of the jobs on this machine, unless the user has. A profile would limit a cluster, too."""
        if self.makes_results and self._workflow.local_exec and self.local_limit(resource) is None:
            self._workflow.register_resource(resource, limit)

    def steer(self, decide: "_Decide") -> None:
        """Let a function decide which jobs run, once the graph is built. Call this from an input function.

        Args:
            decide: takes the jobs with an input ``stamp``, each after those that it needs, and the other jobs that will
                run. It returns whether each job must run. Snakemake decides on the jobs that it leaves out.
        """
        dag = self._workflow.dag
        if any(isinstance(processor, _Steering) for processor in dag.dag_processors):
            return
        steering = _Steering(dag, decide)
        dag.dag_processors.append(steering)
        # Snakemake calls processors only before it runs jobs. Otherwise the task that builds the graph is the last one.
        building: Any = asyncio.current_task()
        if self.options.reports and (self.options.only_looks or self._workflow.scheduler is not None):
            building.add_done_callback(lambda _: steering.drop_absent())
        elif self.options.only_looks or self.options.deletes_outputs:
            building.add_done_callback(lambda task: None if task.exception() else steering.process())

    # Moments of a run, by the events that Snakemake sends to its plugins for logging.
    def after_planning(self, prepare: Callable[[], None]) -> None:
        """Have a function called once, when :meth:`jobs` are known and none has started; not if there are none.

        Unlike ``onstart``, this also happens in a dry run, in a module, and with ``--no-hooks``.
        """
        waiting = [prepare]
        self._at_event("RUN_INFO", lambda _: waiting.pop()() if waiting else None)

    def after_each_job(self, finish: Callable[["PlannedJob"], None]) -> None:
        """Have a function called with each job that has succeeded, once Snakemake has accepted its outputs."""
        jobs: dict[int, Any] = {}

        def find_job(record: Any) -> None:
            dag = self._workflow.dag
            if record.job_id not in jobs:
                jobs.update({job.jobid: job for job in dag.jobs})
            finish(PlannedJob(jobs[record.job_id], dag))

        self._at_event("JOB_FINISHED", find_job)

    def around_each_job(self, start: Callable[["PlannedJob"], None], fail: Callable[["PlannedJob"], None]) -> None:
        """Have functions called before Snakemake deletes the outputs of a job, and after it has given the job up."""
        told: set[tuple[str, Any]] = set()

        def tell(state: str, react: Callable[[PlannedJob], None]) -> None:
            for each in list(getattr(self._workflow.scheduler, state, ())):
                if (state, each) not in told:
                    told.add((state, each))
                    for job in each if each.is_group() else [each]:
                        react(PlannedJob(job, self._workflow.dag))

        self._at_event("JOB_STARTED", lambda _: tell("running", start))
        self._at_event(None, lambda _: tell("failed", fail))  # the event of an error comes before the cleaning up

    def _at_event(self, name: str | None, react: Callable[[logging.LogRecord], None]) -> None:
        """Call a function with each record of an event, or with those of none; not in the process of a single job."""
        from snakemake_interface_logger_plugins.common import LogEvent

        def watch(record: logging.LogRecord) -> bool:
            if self.is_main and getattr(record, "event", None) == (name and LogEvent[name]):
                react(record)
            return True

        # This process may have run another workflow before. The new filter is the first, since others drop records.
        vars(watch)["owner"] = self._workflow
        others = [other for other in LOGGER.filters if getattr(other, "owner", self._workflow) is self._workflow]
        LOGGER.filters[:] = [watch, *others]

    # The plan, from `after_planning` on.
    def jobs(self) -> list["PlannedJob"]:
        """The jobs that will run, each after those that it needs."""
        dag = self._workflow.dag
        return [PlannedJob(job, dag) for job in chain(*dag.toposorted(set(dag.needrun_jobs())))]


_Decide = Callable[[Sequence["PlannedJob"], Sequence["PlannedJob"]], Mapping["PlannedJob", bool]]


class _Steering:
    """A processor of Snakemake's graph. Snakemake plans again, with some jobs as forced and others as finished."""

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
        if dag.untilrules or dag.untilfiles or dag.omitrules or dag.omitfiles:  # the jobs that ask for these are gone
            for job in dag.targetjobs:
                dag.targetfiles.update(dag.reason(job).missing_output)
        finished = set(dag._finished)
        jobs = {job: PlannedJob(job, dag) for job in chain(*dag.toposorted()) if job not in finished}
        stamped = {job: jobs[job] for job in jobs if job.output and "stamp" in job.input.keys()}  # noqa: SIM118

        # Jobs without a stamp may need absent results, and change the inputs of others.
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
            dag.workflow.iocache.deactivate()  # results may have been put in place
            dag.workflow.async_run(dag.update_needrun())
            dag._finished.intersection_update(finished)
            others |= set(dag.needrun_jobs()) - stamped.keys()
        dag._len = len(finished | dag._needrun)
        if dag.workflow.executor_plugin is not None:
            dag.workflow.async_run(dag.postprocess(update_needrun=False))

    def drop_absent(self) -> None:
        """Leave out of a report the jobs whose tables and figures are not there."""
        for job in list(self._dag.jobs):
            if any("report" in file.flags and not Path(file).exists() for file in (*job.input, *job.output)):
                self._dag.delete_job(job, recursive=False, add_dependencies=True)


class PlannedJob:
    """A job in Snakemake's plan.

    Attributes:
        rule_name: the name of its rule.
        wildcards: their values by name.
        inputs: their paths.
        outputs: their paths.
    """

    def __init__(self, job: Any, dag: Any) -> None:
        self._job = job
        self._dag = dag
        self.rule_name: str = job.rule.name
        self.wildcards: dict[str, str] = dict(job.wildcards_dict or {})
        self.inputs = [str(path) for path in job.input]
        self.outputs = [str(path) for path in job.output]

    @property
    def is_forced(self) -> bool:
        """Whether ``--force``, ``--forcerun`` or ``--forceall`` asks for it, or it was interrupted."""
        return bool(self._dag.reason(self._job).forced)

    @property
    def is_asked_for(self) -> bool:
        """Whether the user has forced it. Snakemake also calls a job forced if it is stale or was interrupted."""
        settings = self._dag.workflow.dag_settings
        files = {*settings.forcerun, *(settings.targets if settings.forcetargets else ())}
        is_named = not set(map(os.path.abspath, files)).isdisjoint(map(os.path.abspath, self.outputs))
        return is_named or self._job.rule in self._dag.forcerules

    @cached_property
    def targets(self) -> list[str]:
        """The outputs that the command line asks for."""
        is_named = self._job.rule in self._dag.targetrules
        return [path for path in self.outputs if is_named or path in self._dag.targetfiles]

    def mark_finished(self) -> None:
        """Tell Snakemake that its outputs were put in place, though an earlier run may have been interrupted."""
        self._dag.workflow.persistence.cleanup(self._job)

    @property
    def log(self) -> str | None:
        """The path of its first log."""
        return next(map(str, self._job.log), None)

    @property
    def benchmark(self) -> str | None:
        """The path of the file with its time and memory."""
        return str(self._job.benchmark) if self._job.benchmark else None

    def named_lists(self) -> tuple[Any, Any, Any]:
        """Its params, inputs and outputs, as its script gets them."""
        return self._job.params, self._job.input._plainstrings(), self._job.output._plainstrings()

    def dependents(self) -> list["PlannedJob"]:
        """This job, and all that cannot run without it."""
        return [PlannedJob(job, self._dag) for job in self._dag.bfs(self._dag.depending, self._job)]
