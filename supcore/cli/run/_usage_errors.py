"""Report a wrong option or profile in one line, instead of Snakemake's usage text of about a hundred lines."""

import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, redirect_stderr
from importlib.util import find_spec
from io import StringIO

import click

from supcore.errors import SupError

# The options through which a command line can ask for SLURM. Each is followed by at most one value.
_CLUSTER_OPTION = re.compile(r"(--workflow-profile|--profile|--executor|-e|--slurm-[\w-]+)(?P<value>=.*)?")


class MissingPluginError(SupError):
    """The command line or a profile asks for SLURM, but Snakemake's executor plugin is not installed."""


@contextmanager
def short_usage_errors() -> Iterator[None]:
    """Within the block, an error of Snakemake's argument parser raises an exception with only its cause."""
    printed = StringIO()
    try:
        with redirect_stderr(printed):
            yield
    except SystemExit as end:
        if not end.code:  # after --help or --version
            raise
        cause = printed.getvalue().rpartition(": error: ")[2].strip()
        is_about_slurm = re.search(r"--slurm-|invalid choice: 'slurm'", cause)
        if is_about_slurm and find_spec("snakemake_executor_plugin_slurm") is None:
            raise MissingPluginError(
                "running on SLURM needs snakemake-executor-plugin-slurm: pip install 'supcore[workflow,cluster]'"
            ) from None
        raise click.UsageError(f"{cause}; `supcore run -h` lists Snakemake's options") from None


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
    # An environment variable can select a profile, too. With this executor, the run does not count as local.
    return [*kept, "--profile", "none", "--executor", "dryrun"]
