"""Determine whether a Snakemake command line only inspects results, as ``--summary`` and ``--report`` do."""

from collections.abc import Iterable

from supcore.workflow.snakemake_internals import argument_parser, options_of


def only_looks(arguments: Iterable[str]) -> bool:
    """Return whether a Snakemake command line only inspects results. A dry run does not count as an inspection.

    Examples:
        >>> only_looks(["--summary", "results/tables/transfer.csv"])
        True
        >>> only_looks(["--cores", "2", "--report=report.html", "--report-after-run"])
        False
    """
    parsed, _ = argument_parser().parse_known_args(list(arguments))
    return options_of(parsed).only_looks
