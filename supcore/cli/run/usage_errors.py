"""Report a wrong option or profile in one line, instead of Snakemake's usage text of about a hundred lines."""

import re
from argparse import Namespace
from collections.abc import Sequence
from contextlib import redirect_stderr, suppress
from importlib.util import find_spec
from io import StringIO

import click
from snakemake.cli import get_argument_parser, parse_args

from supcore.errors import SupError
from supcore.utils.files.package_files import shipped_file

# The options that can select SLURM on the command line. Each is followed by at most one value.
_CLUSTER_OPTION = re.compile(r"(--workflow-profile|--profile|--executor|-e|--slurm-[\w-]+)(?P<value>=.*)?")


class MissingPluginError(SupError):
    """The command line or a profile selects SLURM, but Snakemake's executor plugin is not installed."""


def parsed_options(options: list[str]) -> Namespace:
    """Parse Snakemake's options, and check the profiles that they select. The result excludes the profiles' values."""
    parser = get_argument_parser()
    parser.prog = "supcore run"
    parser.usage = "supcore run [TARGET]... [SNAKEMAKE'S OPTIONS]"  # Snakemake's usage text has about 100 lines
    printed = StringIO()
    try:
        with redirect_stderr(printed):
            parsed = parser.parse_args(options)
    except SystemExit as end:
        # The parser exits with status 0 after --help or --version, which is not an error.
        if not end.code:
            raise
        raise _usage_error(printed.getvalue()) from None

    if parsed.profile or parsed.workflow_profile:
        try:
            with redirect_stderr(printed), suppress(Exception):  # Snakemake reports other errors concisely at startup
                parse_args(["--snakefile", str(shipped_file("Snakefile")), *options])
        except SystemExit:
            if ": error: " in printed.getvalue():
                raise _usage_error(printed.getvalue()) from None
    return parsed


def _usage_error(printed: str) -> Exception:
    """Reduce the output of Snakemake's argument parser to an error with the cause and the remedy."""
    cause = printed.rpartition(": error: ")[2].strip()
    is_about_slurm = re.search(r"--slurm-|invalid choice: 'slurm'", cause)
    if is_about_slurm and find_spec("snakemake_executor_plugin_slurm") is None:
        return MissingPluginError(
            "running on SLURM needs snakemake-executor-plugin-slurm: pip install 'supcore[workflow,cluster]'"
        )
    return click.UsageError(f"{cause}; `supcore run -h` lists Snakemake's options")


def without_cluster(options: Sequence[str]) -> list[str]:
    """Remove the profiles and the executor from Snakemake's options, so that a dry run needs no plugin."""
    kept = []
    awaits_value = False
    for word in options:
        cluster_option = _CLUSTER_OPTION.fullmatch(word)
        is_value = awaits_value and not word.startswith("-")
        if not cluster_option and not is_value:
            kept.append(word)
        awaits_value = cluster_option is not None and cluster_option["value"] is None
    # Override any profile that an environment variable selects. With --jobs, the run does not count as local.
    return [*kept, "--profile", "none", "--executor", "dryrun", "--jobs", "100"]
