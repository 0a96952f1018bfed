"""``supcore table``: format the results of a run as tables for a paper."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import click

from supcore.cli.common.options import FileToRead, examples, named_values, output_option
from supcore.cli.common.streams import pluralize, say_written
from supcore.errors import SupError, known_names
from supcore.utils.files.package_files import shipped_file

if TYPE_CHECKING:
    import pandas as pd

    from supcore.reporting import Matrix
    from supcore.studies import Study

_WITHOUT_METADATA = (
    "The run's metadata file is missing, so networks and attacks are identified only by their names, and some "
    "white-box attacks may be unmarked."
)


@click.command(
    "table",
    epilog=examples(
        "supcore table results/tables/transfer.csv --list",
        "supcore table results/tables/transfer.csv --label tile48-0.02-synthetic-driving-ground-truth -o transfer.tex",
        "supcore table results/tables/transfer.csv --label tile48-0.02-synthetic-driving-ground-truth \\",
        "    --network psmnet --network raft_stereo --name raft_stereo=Ours --no-intervals",
    ),
)
@click.argument("file", type=FileToRead())
@click.option(
    "--list", "listed", is_flag=True, help="List the labels of the available tables instead of printing the tables."
)
@click.option("--label", help="Print only the tables whose label contains this text. [default: all tables]")
@click.option(
    "--network",
    "networks",
    multiple=True,
    help="Include only this attacked network. May be repeated. [default: all networks]",
)
@click.option(
    "--source",
    "sources",
    multiple=True,
    help="Include only the SUPs optimized on this source. The clean and noise controls are always included. May be "
    "repeated. [default: all sources]",
)
@click.option(
    "--name",
    "names",
    multiple=True,
    metavar="NAME=TEXT",
    help="Print TEXT instead of the NAME of a network, source or dataset. May be repeated.",
)
@click.option(
    "--intervals/--no-intervals",
    default=True,
    help="Print the 95 % confidence intervals below the means in LaTeX tables. [default: --intervals]",
)
@click.option(
    "--caption", help="Caption of the LaTeX table. It replaces the default caption, which describes what was measured."
)
@output_option("Output file, in LaTeX (.tex) or Markdown (.md). [default: LaTeX on standard output]", ".tex", ".md")
def print_tables(
    file: Path,
    listed: bool,
    label: str | None,
    networks: tuple[str, ...],
    sources: tuple[str, ...],
    names: tuple[str, ...],
    intervals: bool,
    caption: str | None,
    output: Path | None,
) -> None:
    """Format results as LaTeX or Markdown tables for a paper.

    FILE is the CSV table of a study, such as results/tables/ranking.csv or transfer.csv. Each LaTeX table fits one or
    both columns of a two-column page, and requires the booktabs and graphicx packages.
    """
    from supcore.evaluation.columns import CLEAN, NOISE
    from supcore.evaluation.display_names import print_names
    from supcore.reporting.tabular.latex_tables import to_latex
    from supcore.reporting.tabular.printed_protocol import with_protocol
    from supcore.reporting.tabular.printed_tables import document, to_markdown
    from supcore.reporting.tabular.selection import only_named
    from supcore.utils.files import write_text

    # Select the requested rows. Always keep the clean and noise controls, which are needed to interpret SUP errors.
    study, rows, complete = _read_study(file)
    if networks:
        rows = only_named(rows, "target", networks)
    if sources:
        controls = [control for control in (CLEAN, NOISE) if control in set(rows["source"])]
        rows = only_named(rows, "source", [*controls, *sources])

    # Register the display names given with --name.
    own_names = {name: str(text) for name, text in named_values(names, "--name").items()}
    names_in_table = set(rows.select_dtypes(exclude="number").to_numpy().ravel())
    for name in own_names:
        if name not in names_in_table:
            raise SupError(f"--name {name}: not in {file}; use the name exactly as it appears in that file")
    print_names(own_names)

    # Build the tables as matrices of formatted text.
    matrices = [complete(matrix) for matrix in study.all_matrices(rows) if label is None or label in matrix.label]
    if not matrices:
        raise SupError(f"--label {label}: matches no table of {file}; use --list to see the labels")
    if listed:
        click.echo("\n".join(matrix.label for matrix in matrices))
        return
    if caption is not None and len(matrices) > 1:
        raise SupError(
            f"--caption: requires a single table, but {len(matrices)} tables are selected; choose one with --label "
            "(see --list)"
        )

    # A paper needs the protocol description only once, so omit it when tables are selected by label.
    protocol = study._protocol(rows) if label is None else None
    if output and output.suffix == ".md":
        text = with_protocol(document(matrices, to_markdown), protocol)
    else:
        text = with_protocol(document(matrices, partial(to_latex, intervals=intervals, caption=caption)), protocol)
    if output is None:
        click.echo(text, nl=False)
    else:
        write_text(output, text)
        say_written(f"Wrote {pluralize(len(matrices), 'table')} to {output}")


def _read_study(file: Path) -> tuple[Study, pd.DataFrame, Callable[[Matrix], Matrix]]:
    """Return the study that produced a CSV table, the rows to print, and a function that adds the run's notes.

    The study's settings and the run's display names are read from the metadata file next to the table. Other tables
    that the study needs are read from the same folder.
    """
    from supcore.evaluation.display_names import print_as_recorded
    from supcore.reporting.leaderboards.sources import check_roles, unknown_sources
    from supcore.reporting.reproduction.published import load_published
    from supcore.reporting.tabular.stored_tables import table_settings
    from supcore.studies import STUDIES, make_study
    from supcore.studies.ranking import Ranking
    from supcore.studies.transfer import Transfer
    from supcore.utils.imports import make_own_code_importable
    from supcore.workflow.jobs.tables import read_table

    recorded = table_settings(file)
    if not recorded and file.stem not in STUDIES:
        raise SupError(
            f"{file}: the file name is not the name of a study, and {file.stem}.json is missing; "
            f"{known_names(file.stem, STUDIES)}"
        )
    # A ranking is computed from the transfer table, so that table's metadata applies to both.
    transfer = file.with_name("transfer.csv")
    if not recorded and file.stem == "ranking":
        recorded = table_settings(transfer)
        if not recorded:
            raise SupError(
                f"{file}: cannot be printed without the metadata of its run; keep transfer.csv and transfer.json next "
                "to it, or run the workflow again to write them"
            )

    params = recorded.get("params", {})
    note = recorded.get("caption_note", "")
    settings = dict(params.get("study", {}))
    if "recorded" in recorded:  # values reported by the upstream jobs, such as whether stripes were selected
        settings["recorded"] = recorded["recorded"]
    if recorded:
        make_own_code_importable()
        print_as_recorded(recorded)
    study = make_study(file.stem, settings)
    other_tables = {}
    other_settings = dict(params.get("study_reads", ()))
    for name in study.reads:
        other_tables[name] = read_table(make_study(name, other_settings.get(name, {})), file.with_name(f"{name}.csv"))
    if isinstance(study, Ranking):
        check_roles(other_tables["transfer"], params, transfer)
    table = read_table(study, file)
    if isinstance(study, Transfer) and not recorded:
        note = _WITHOUT_METADATA
        if unknown_sources(table, params):  # print every source in a row of its own
            study.settings = {"searches": {}, "merged": []}
    published = load_published(shipped_file("resources/published"))

    def complete(matrix: Matrix) -> Matrix:
        if not isinstance(study, Transfer | Ranking):
            matrix = Transfer("transfer", params.get("evaluation", {}))._with_evaluation(matrix)
        return matrix.with_note(note)

    return study, study.shown(table, other_tables, published), complete
