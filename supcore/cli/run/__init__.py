"""``supcore run`` runs the workflow in any folder, and ``supcore plan`` lists the results that it would compute.

``usage_errors`` shortens the errors of Snakemake's argument parser.
"""

import logging
import re
from collections.abc import Sequence
from contextlib import suppress
from functools import reduce
from operator import getitem
from pathlib import Path
from typing import Any

import click

from supcore.cli.common.encoding import let_jobs_print_any_letter
from supcore.cli.common.options import continuable, examples
from supcore.errors import SupError, file_errors
from supcore.utils.files import lookup
from supcore.utils.imports import require_workflow

OWN_CONFIG = Path("config/config.yaml")  # relative to the working directory; used without --configfile

# Snakemake options that accept several values, with a pattern for the values. Any other argument is a target.
_FILES = {"--configfile": re.compile(r".*\.(ya?ml|json)"), "--config": re.compile(r"\w+=.*", re.DOTALL)}
_QUIET = dict.fromkeys(("--quiet", "-q"), re.compile("all|host|progress|reason|rules"))
# Options that determine how many jobs Snakemake runs in parallel.
_CHOOSES_CORES = re.compile(r"--(cores|jobs|executor|profile|workflow-profile)(=.*)?|-[cje].*")
_CHOOSES_CLUSTER = re.compile(r"--(executor|profile|workflow-profile)(=.*)?|-e.*")
_RUNS_NOTHING = (
    "dryrun", "touch", "unlock", "summary", "detailed_summary", "report", "reporter", "lint", "print_compilation",
    "list_rules", "list_target_rules", "list_changes", "list_input_changes", "list_params_changes", "list_untracked",
    "list_conda_envs", "dag", "d3dag", "rulegraph", "filegraph", "delete_all_output",
)  # fmt: skip
_DRY_RUN = frozenset(["-n", "-np", "-pn", "--dry-run", "--dryrun"])


@click.command(
    context_settings={"ignore_unknown_options": True, "help_option_names": ["--help"]},
    epilog=examples(
        "supcore run",
        "supcore run -n --configfile paper.yaml",
        "supcore run --config experiment=released_eth3d",
        "supcore run --configfile config.yaml overlays/demo/studies.yaml",
        "supcore run results/tables/transfer.csv --configfile mine.yaml --config seed=1 --keep-going",
    ),
)
@click.argument("arguments", nargs=-1, type=click.UNPROCESSED, metavar="[TARGET]... [SNAKEMAKE'S OPTIONS]")
def run(arguments: tuple[str, ...]) -> None:
    """Run the workflow.

    Without --configfile, the command runs config/config.yaml in the working directory if that is a supcore
    configuration, and otherwise the demo. Bundled configurations such as paper.yaml can be specified by file name
    alone. Results are written to results/ in the working directory, unless the configuration sets a different folder.

    Without a TARGET, all results are computed, starting with the transfer table and ending with a report. Up-to-date
    results are not recomputed, and interrupted jobs are resumed. If a published file, such as pretrained weights,
    cannot be obtained, all results that do not depend on it are still computed. The command then fails with a message
    that explains where to place the file.

    All options are passed to Snakemake; `supcore run -h` lists them. Common options are:

    \b
    -n            Show what has changed and count the jobs, without running them.
    --cores N     Use at most N CPU cores.
    --keep-going  Continue with independent jobs after a job fails.
    --unlock      Remove the lock left by a run that was killed.
    """  # noqa: D301
    require_workflow("supcore run", "snakemake", "matplotlib", "seaborn", "skimage", "tabulate")
    from supcore.cli.run.usage_errors import MissingPluginError, parsed_options, without_cluster
    from supcore.utils.files.package_files import shipped_file
    from supcore.workflow.config.experiments import Experiment
    from supcore.workflow.config.schema import check_config_files
    from supcore.workflow.console import is_new_warning, sharing_warnings

    # Split the command line into options and targets.
    options, targets = _sorted_arguments(arguments)
    try:
        snakemake_options = parsed_options(options)
    except MissingPluginError as error:
        if _DRY_RUN.isdisjoint(options):
            raise
        click.echo(f"Warning: a real run would stop: {error}. This dry run ignores the profiles", err=True)
        options = without_cluster(options)
        snakemake_options = parsed_options(options)
    # Snakemake's parser identifies the remaining targets, which follow options that accept no value.
    targets += [word for word in options if word in snakemake_options.targets]
    options = [word for word in options if word not in snakemake_options.targets]
    runs_jobs = not any(getattr(snakemake_options, name) for name in _RUNS_NOTHING)
    runs_jobs |= snakemake_options.report_after_run and not snakemake_options.dryrun

    # Determine the configuration files and the results folder.
    values = snakemake_options.config or []
    files = []
    if snakemake_options.configfile or not _setting([], values, "experiment"):
        files = _files_with_content(snakemake_options.configfile or [default_config()])
    check_config_files(files)
    experiment = _setting(files, values, "experiment")
    default_folder = Experiment.named(experiment).pathvars["results"] if experiment else "results"
    results = Path(_setting(files, values, "pathvars", "results") or default_folder)
    transfer_table = str(results / "tables/transfer.csv")

    # Fill in default targets and options. A batch or an experiment may not include the transfer table or the report.
    if not targets and (snakemake_options.batch or experiment):
        targets = ["all"]
    if not any(_CHOOSES_CORES.fullmatch(option) for option in options):
        options += ["--cores", "all"]
    is_demo = not snakemake_options.configfile and files != [str(OWN_CONFIG)]
    if is_demo and OWN_CONFIG.is_file() and snakemake_options.workflow_profile is None:
        # The working directory belongs to another project, whose profile Snakemake would otherwise use.
        options += ["--workflow-profile", str(shipped_file("profiles/default"))]
    options = ["--snakefile", str(shipped_file("Snakefile")), *options]
    # Local jobs print their own progress and errors, so Snakemake's description of each job is hidden.
    is_local = not any(_CHOOSES_CLUSTER.fullmatch(option) for option in options)
    if _QUIET.keys().isdisjoint(options) and not snakemake_options.verbose and (is_local or snakemake_options.dryrun):
        options += ["--quiet", "rules", "reason", "host"]
    if runs_jobs:
        click.echo(f"Results go to {results}", err=True)

    with sharing_warnings():
        status, files, errors = _run_what_is_possible(options, files, targets or [transfer_table, "all"], results)
        if runs_jobs and not status and not targets and not _has_current_report(results):
            report = ["--report", str(results / "report.html"), "--quiet", "all"]
            status = _run_snakemake([*options, *report], files, ["all"])
        for line in _where_to_look(results, targets) if runs_jobs and not status else ():
            if not line.startswith("warning: ") or is_new_warning(line):
                click.echo(line)
    if errors:
        raise SupError("\n".join(["some results are missing:", *errors]))
    raise SystemExit(status)


def _run_what_is_possible(
    options: list[str], files: list[str], targets: list[str], results: Path
) -> tuple[Any, list[str], list[str]]:
    """Run Snakemake, and restart it without whatever could not be downloaded, or has no gradients.

    Returns:
        The exit status and the configuration files of the last run, and the errors that the restarts have avoided.
    """
    import yaml
    from snakemake.utils import update_config

    from supcore.utils.files import write_text
    from supcore.workflow.fingerprints.planner import end_runs
    from supcore.workflow.jobs.detours import left_out

    overlays: dict[str, dict[str, Any]] = {}
    errors: dict[str, None] = {}
    while True:
        try:
            status = _run_snakemake(options, [*files, *overlays], targets)
        finally:
            failures = [failure for failure in end_runs() if failure.detour and failure.error not in errors]
        if not status or not failures:
            return status, [*files, *overlays], list(errors)
        for failure in failures:
            errors[failure.error] = None
            for name, settings in failure.detour.items():
                overlay = str(results.absolute() / name)
                update_config(overlays.setdefault(overlay, {}), settings)
                write_text(overlay, f"# Settings that supcore run added to go on.\n{yaml.safe_dump(overlays[overlay])}")
        without = ", ".join(left_out(overlays)) or "white-box SUPs for networks that have no gradients"
        click.echo(f"Continuing without {without}, with the settings in {', '.join(overlays)}", err=True)


def _sorted_arguments(arguments: Sequence[str]) -> tuple[list[str], list[str]]:
    """Separate the options and their values from the targets, which Snakemake would mistake for option values."""
    options: list[str] = []
    targets: list[str] = []
    option = ""  # the most recent option, whose values may follow
    is_target = True
    for word in arguments:
        if word == "--":
            is_target = True
        elif word.startswith("-"):
            options.append(word)
            option = word
            is_target = False
        elif is_target or not _may_be_value(word, option, is_first=options[-1] == option):
            targets.append(word)
            is_target = True  # the arguments after a target are also targets
        else:
            options.append(word)
    return options, targets


def _may_be_value(word: str, option: str, *, is_first: bool) -> bool:
    """Return whether ``word`` can be a value of the preceding option. Snakemake resolves single-valued options."""
    if option in _FILES:
        return is_first or _FILES[option].fullmatch(word) is not None
    if option in _QUIET:
        return _QUIET[option].fullmatch(word) is not None
    return True


def _run_snakemake(options: list[str], files: list[str], targets: list[str]) -> Any:
    """Run Snakemake in this process, and return its exit status."""
    from snakemake.cli import main
    from snakemake.logging import logger

    let_jobs_print_any_letter()
    logger.addFilter(_has_news)
    status = None
    with continuable() as interruptions:
        try:
            # The last --configfile replaces an earlier one among the options.
            main([*options, *(["--configfile", *files] if files else []), "--", *targets])
        except SystemExit as end:
            status = end.code
    if interruptions:  # Snakemake reports Ctrl-C like a failed job, after which the caller might restart it
        raise SystemExit(status)
    return status


def _has_news(record: logging.LogRecord) -> bool:
    """Hide the warning that a job's time and memory are unavailable, which Snakemake prints for every job on macOS."""
    return not record.getMessage().startswith("Benchmark: unable to collect")


def _has_current_report(results: Path) -> bool:
    """Return whether the report is at least as recent as all tables, figures and pages."""
    shown = [
        *results.glob("*.html"),
        *results.glob("[!.]*.json"),
        *results.glob("tables/*"),
        *results.glob("figures/**/*"),
    ]
    try:
        return (results / "report.html").stat().st_mtime >= max(path.stat().st_mtime for path in shown)
    except OSError:
        return False


def config_file(name: str | Path) -> str:
    """Return the path of a configuration file, which can be the user's file or a bundled file."""
    from supcore.utils.files.package_files import resolve_path

    for path in map(resolve_path, (str(name), f"config/{name}")):
        with file_errors(f"configuration {path}: cannot be read", "correct the path or the permissions"):
            if lookup.is_file(Path(path)):
                return path
    raise SupError(f"configuration {name}: not found here or among the bundled ones, such as paper.yaml")


def _files_with_content(names: Sequence[str | Path]) -> list[str]:
    """Return the paths of the configurations that contain settings. An empty one is accepted only as an overlay."""
    from supcore.utils.files.yaml_files import read_yaml

    files = []
    empty = []  # Snakemake rejects these files
    for file in map(config_file, names):
        with suppress(OSError, ValueError):  # `check_config_files` reports the problem
            if file.endswith((".yaml", ".yml", ".json")) and read_yaml(file) in (None, {}):
                empty.append(file)
                continue
        files.append(file)
    if empty and not files:
        raise SupError(f"{empty[0]}: contains no setting; add your settings, or leave out --configfile to run the demo")
    for file in empty:
        click.echo(f"warning: {file}: contains no setting, so the file is ignored; add your settings to it", err=True)
    return files


def default_config() -> str:
    """Return the configuration to use without ``--configfile``: ``config/config.yaml``, or else the demo's.

    Other projects use the same file name, so the file is used only if it contains ``sups``, or else both
    ``networks`` and ``evaluation``.
    """
    from supcore.utils.files.package_files import shipped_file
    from supcore.utils.files.yaml_files import read_yaml

    if OWN_CONFIG.is_file():
        try:
            content = read_yaml(OWN_CONFIG)
        except (OSError, ValueError) as error:
            raise SupError(
                f"{OWN_CONFIG}: {error}; correct the file, or specify another one with --configfile"
            ) from error
        if isinstance(content, dict) and ("sups" in content or {"networks", "evaluation"} <= content.keys()):
            return str(OWN_CONFIG)
        click.echo(
            f"{OWN_CONFIG} is not a supcore configuration (it has no 'sups' key); using the demo instead", err=True
        )
    return str(shipped_file(str(OWN_CONFIG)))


def _setting(files: Sequence[str], values: Sequence[str], *keys: str) -> str | None:
    """Return one configuration value as a string, or None if unset. Unreadable files are left to Snakemake.

    Args:
        files: the files of the configuration; later ones override earlier ones.
        values: the values of ``--config``, which override the files.
        keys: the path of nested keys that leads to the value, outermost first.
    """
    import yaml

    from supcore.utils.files.yaml_files import read_yaml

    setting = None
    unreadable = (OSError, ValueError, KeyError, TypeError, yaml.YAMLError)
    for file in files:
        with suppress(*unreadable):
            setting = reduce(getitem, keys, read_yaml(file))
    for value in values:
        key, _, text = value.partition("=")
        if key == keys[0]:
            with suppress(*unreadable):
                setting = reduce(getitem, keys[1:], yaml.safe_load(text))
    return None if setting is None else str(setting)


def _where_to_look(results: Path, targets: Sequence[str]) -> list[str]:
    """Return the closing message: the main numbers and pages of a full run, or the paths of the requested targets."""
    from supcore.reporting.html.rendering import closing_lines

    if not targets:
        return closing_lines(results)
    if list(targets) == ["all"]:  # the default target of an experiment
        targets = [str(results / "index.html"), str(results / "tables/transfer.tex")]
    lines = []
    for target in targets:
        # The configuration may set a results folder other than results/.
        places = [Path(target), results / target.removeprefix("results/")]
        existing = [path for path in places if path.exists()]
        if existing:
            lines.append(f"Made {existing[0]}")
    return lines


@click.command(epilog=examples("supcore plan", "supcore plan paper.yaml overlays/paper/training.yaml"))
@click.argument("configs", nargs=-1, metavar="[CONFIGURATION]...")
def plan(configs: tuple[str, ...]) -> None:
    """List the SUPs, evaluations and tables of a configuration.

    Without a CONFIGURATION, the command uses config.yaml in the working directory if it exists, and otherwise the same
    default as `supcore run`. Later configurations override earlier ones, as in `supcore run`. To count the jobs
    instead, use `supcore run -n`.
    """
    require_workflow("supcore plan", "snakemake", "tabulate")
    from snakemake.utils import update_config
    from tabulate import tabulate  # type: ignore[import-untyped]

    from supcore.utils.files.yaml_files import read_yaml
    from supcore.workflow.config.configuration import read_plan
    from supcore.workflow.config.schema import check_config_files
    from supcore.workflow.launch.plan_tables import rows_of

    if not configs:
        # A config.yaml in the working directory takes precedence over the default configuration.
        configs = ("config.yaml",) if Path("config.yaml").is_file() else (default_config(),)
    files = _files_with_content(configs)
    check_config_files(files)
    config: dict[str, object] = {}
    for file in files:
        update_config(config, read_yaml(file))
    for title, rows in rows_of(read_plan(config, files)).items():
        click.echo(f"{title}: {len(rows)}\n\n{tabulate(rows, headers='keys')}\n")
