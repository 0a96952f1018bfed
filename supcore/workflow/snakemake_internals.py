"""Everything that the workflow reads from Snakemake's object ``workflow`` and from its rules. Nothing is written.

``tests/workflow/test_snakemake_internals.py`` tests each attribute.
"""

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from supcore.workflow.fingerprints.planned_job import PlannedJob, paths_by_name


class Invocation:
    """A Snakemake invocation, with the attributes that are known while a Snakefile is parsed."""

    def __init__(self, workflow: Any) -> None:
        self.workflow = workflow
        self._modifier = workflow.modifier  # it refers to this Snakemake module only while the module is parsed
        self.is_main: bool = workflow.is_main_process  # a cluster job also parses the Snakefile
        self.is_from_local_git: bool = workflow.current_basedir.get_path_or_uri(True).startswith("git+file:")
        self.has_configfile_option = bool(workflow.overwrite_configfiles)
        self.config_option = dict(workflow.config_settings.config)
        self.limits_jobs = workflow.resource_settings.nodes is not None  # every cluster executor requires --jobs
        methods = {method.name for method in workflow.deployment_settings.deployment_method}
        self.deploys_software = not methods.isdisjoint(["CONDA", "APPTAINER"])

    @property
    def config_files(self) -> list[Any]:
        """The paths of all configuration files, in merge order."""
        return list(self.workflow.configfiles)

    def place(self, path: str) -> str:
        """Apply the path variables and the prefix of a module to a path, as Snakemake does for inputs and outputs."""
        return str(self._modifier.path_modifier.replace_prefix(self._modifier.pathvars.apply(path)))


class Request:
    """What the user has asked for. It is known once Snakemake calls input functions.

    Attributes:
        graph: an object that identifies the job graph. ``--report-after-run`` builds a second one.
        makes_results: whether jobs are run or touched.
        shows_jobs: whether the command prints the whole graph, as ``--summary`` and ``--dag`` do.
        uses_files: whether the command works on the existing results, as ``--report`` does.
        skips_jobs: whether Snakemake will leave out some of the jobs that the targets need.
    """

    def __init__(self, workflow: Any) -> None:
        self._rules = workflow.rules
        self.graph = workflow.dag
        has_executor = workflow.executor_plugin is not None
        self.makes_results = has_executor and not workflow.dryrun
        self.shows_jobs = not has_executor and workflow.dag.ignore_incomplete
        self.uses_files = not has_executor and not self.shows_jobs
        self.only_touches: bool = workflow.touch
        self.only_submits = has_executor and workflow.remote_execution_settings.immediate_submit
        self.keeps_going = has_executor and workflow.execution_settings.keep_going
        self.locks = has_executor and workflow.execution_settings.lock
        self.is_local: bool = workflow.local_exec and (self.makes_results or workflow.resource_settings.nodes is None)
        self.cores: int | None = workflow.resource_settings.cores
        gpus = workflow.global_resources.get("gpu")
        self.gpus: int | None = getattr(gpus, "value", gpus)

        settings = workflow.dag_settings
        self._targets = {*settings.targets, *settings.forcerun}
        self.forced: set[str] = self._targets if settings.forcetargets else set(settings.forcerun)
        self.forces_all: bool = settings.forceall
        self.skips_jobs = bool(settings.until or settings.omit_from or settings.batch or settings.allowed_rules)
        # Only the documented combination counts, because the profiles of many sites select `mtime` alone.
        self.ignores_settings = {trigger.name for trigger in settings.rerun_triggers} == {"MTIME", "INPUT"}

    def target_files(self) -> list[str]:
        """Return the requested files, and the outputs of the requested rules."""
        paths = [path if Path(path).is_absolute() else os.path.relpath(path) for path in sorted(self._targets)]
        for rule in self._rules:
            if rule.name in self._targets and not rule.wildcard_names:
                paths += map(str, rule.output)
        return paths

    def producer(self, path: str) -> tuple[Any, dict[str, str]] | None:
        """Return the rule that Snakemake prefers for a file, and its wildcards; None if no rule produces the file."""
        rule = max((rule for rule in self._rules if rule.is_producer(path)), default=None)
        return None if rule is None else (rule, rule.get_wildcards(path))

    def first_outputs(self, function: object, wildcards: Mapping[str, str]) -> set[str]:
        """Return the first output of each job that has these wildcards and this input function."""
        paths = set()
        for rule in self._rules:
            if rule.output and rule.wildcard_names == wildcards.keys() and str(function) in input_names(rule):
                paths.add(str(rule.expand_output(wildcards)[0][0]))
        return paths


def input_names(rule: Any) -> list[str]:
    """Return the inputs of a rule as text. An input function appears as its ``str``, even within ``unpack``."""
    return list(map(str, rule.input))


def planned_job(rule: Any, wildcards: dict[str, str]) -> PlannedJob | None:
    """Evaluate a rule without adding a job to Snakemake's graph. Return None until its checkpoints have run."""
    inputs, *_ = rule.expand_input(wildcards)
    if any("checkpoint_target" in path.flags for path in inputs):
        return None
    outputs, _ = rule.expand_output(wildcards)
    params, _ = rule.expand_params(wildcards, inputs, outputs, None)
    named_inputs, named_outputs = map(paths_by_name, (inputs, outputs))
    log = next(map(str, rule.expand_log(wildcards)), None)
    benchmark = str(rule.expand_benchmark(wildcards) or "") or None
    script = rule.script or rule.notebook
    file = Path(rule.basedir.get_path_or_uri(True), str(script).format_map(wildcards)) if script else None
    return PlannedJob(rule.name, wildcards, dict(params.items()), named_inputs, named_outputs, log, benchmark, file)
