"""Write the tables of D1 in the manual from the stored results, for ``make result-tables``.

A mark in a page says what the table below it shows:

- ``<!-- results: FILE ROWS COLUMNS KEY=VALUE|VALUE … -->`` names a file in ``reference_results/``, the columns of this
  file whose values become rows and columns of the table, and conditions for its other columns. A cell is the mean over
  seeds ± their standard deviation. If the mark ends with ``intervals``, it is the mean with its interval over images;
  with several seeds, the ends are means over them. Rows may
  have the values of two columns, as ``dataset+source``.
- ``<!-- ranking: FOLDER -->`` shows the ranking of an experiment at its largest epsilon, with its note.
- ``<!-- crops: FRAMES -->`` shows the rows of ``released/crops.csv`` for these frames.
- The other marks are described in the modules that :data:`MAKERS` names.
"""

import re
from pathlib import Path

import pandas as pd

from docs.extensions import (
    benchmark_tables,
    claim_table,
    defense_tables,
    distilled_tables,
    export_table,
    paper_tables,
    protection_table,
    rig_tables,
    speed_table,
    stripe_tables,
    study_tables,
    weights_table,
)
from docs.extensions.stored_runs import EXPERIMENTS, STORED, names_of, study_of
from supcore.evaluation.columns import SEARCHED
from supcore.evaluation.display_names import SORT_KEYS, display_name
from supcore.evaluation.intervals import FEWEST_IMAGES
from supcore.reporting.statistics.summary import read_table
from supcore.reporting.tabular.printed_tables import to_markdown
from supcore.reporting.tabular.selection import stripe_searches

REPOSITORY = Path(__file__).parents[2]
PAGES = [REPOSITORY / f"{folder}README.md" for folder in ("", "tests/benchmarks/", "reference_results/")]
PAGES += [REPOSITORY / f"docs/explanation/{page}.md" for page in ("results", "benchmark", "rig")]
PAGES += [REPOSITORY / "docs/how-to/defense.md", REPOSITORY / "docs/reference/networks.md"]
PAGES += sorted(REPOSITORY.glob("reference_results/*/README.md"))
# A mark, the table below it, and the line that ends the table.
TABLE = re.compile(r"(<!-- (\w+): ([^\n]+) -->\n).*?(<!-- end of results -->\n)", re.DOTALL)


def written(page: str) -> str:
    """The page with current tables."""
    return TABLE.sub(_with_current_table, page)


def _with_current_table(old: re.Match[str]) -> str:
    """A mark with its table, made anew."""
    mark, kind, description, end = old.groups()
    return f"{mark}\n{MAKERS[kind](description)}\n\n{end}"


# ---- errors of a study -----------------------------------------------------------------------------------------------
def table(description: str) -> str:
    """The table for a mark ``results``.

    Raises:
        ValueError: the conditions leave several numbers for a cell that differ in more than their seed.
    """
    file, rows, columns, *conditions = description.removesuffix(" intervals").split()
    errors = pd.read_csv(REPOSITORY / "reference_results" / file, dtype="str", keep_default_na=False)
    if file.endswith("transfer.csv"):
        errors["source"] = errors["source"].replace(dict.fromkeys(stripe_searches(errors), SEARCHED))
    for condition in conditions:
        column, _, values = condition.partition("=")
        errors = errors[errors[column].isin(values.split("|"))]

    row_columns = rows.split("+")
    key = [*row_columns, columns]
    if "seed" in errors:
        key.append("seed")
    if errors.duplicated(key).any():
        raise ValueError(f"{description}: say more about what the cells are")

    cell_text = _with_interval if description.endswith(" intervals") else _over_seeds
    cells = errors.groupby([*row_columns, columns], sort=False).apply(cell_text).unstack(columns, fill_value="")
    cells = cells[_sorted(columns, cells.columns)].rename(columns=display_name).reset_index()
    for column in reversed(row_columns):
        order = _sorted(column, pd.Index(cells[column].unique()))
        cells = cells.sort_values(column, key=lambda names, order=order: names.map(order.index), kind="stable")
        cells[column] = cells[column].map(display_name)
    return str(cells.to_markdown(index=False, disable_numparse=True))


def _over_seeds(rows: pd.DataFrame) -> str:
    """The text of a cell: the mean over seeds, and their standard deviation if there are several."""
    errors = rows["d1_mean"].astype(float)
    if len(errors) == 1:
        return f"{errors.mean():.1f}"
    return f"{errors.mean():.1f} ± {errors.std():.1f}"


def _with_interval(rows: pd.DataFrame) -> str:
    """The text of a cell: the mean over images, and its interval unless the images are few."""
    numbers = rows[["n_images", "d1_mean", "d1_ci_low", "d1_ci_high"]].replace("", "nan").astype(float)
    images, mean, low, high = numbers.mean()  # over seeds, if there are several
    if images < FEWEST_IMAGES:
        return f"{mean:.1f}"
    return f"{mean:.1f} ({low:.0f} to {high:.0f})"


def _sorted(column: str, values: pd.Index[str]) -> list[str]:
    """The values of a column in printing order if there is one, else in the order of the file."""
    if column in SORT_KEYS:
        # The searched stripes follow the fixed ones.
        key = SORT_KEYS[column]
        return sorted(values, key=lambda name: (key("horizontal_stripes" if name == SEARCHED else name), name))
    return list(values)


def ranking(folder: str) -> str:
    """The table for a mark ``ranking``, as ``tables/ranking.md`` of the experiment has it."""
    with names_of(folder):
        matrices = study_of(folder, "ranking").matrices(read_table(STORED / folder / "transfer.csv"))
        return to_markdown(next(matrices)).strip()


# ---- crops against steps ---------------------------------------------------------------------------------------------
def crops(frames: str) -> str:
    """The table for a mark ``crops``: a row for each network and crop size, with means over seeds."""
    runs = pd.read_csv(REPOSITORY / "reference_results/released/crops.csv").rename(columns={"d1": "d1_mean"})
    printed = []
    for (network, crop, steps), seeds in runs[runs["frames"] == frames].groupby(["network", "crop", "steps"]):
        cells = {"network": display_name(str(network)), "crop": str(crop).replace("x", " × "), "steps": steps}
        cells["CPU seconds"] = f"{seeds['cpu_seconds'].mean():.0f}"
        cells["D1"] = _over_seeds(seeds)
        printed.append(cells)
    return str(pd.DataFrame(printed).to_markdown(index=False, disable_numparse=True))


def experiments(_: str) -> str:
    """The table for a mark ``experiments``: a row for each entry of ``config/experiments.yaml``."""
    lines = ["| experiment | result | data that you provide | approximate time on one core |", "|---|---|---|---|"]
    for name, entry in EXPERIMENTS.items():
        lines.append(f"| `{name}` | {entry['about']} | {entry['data']} | {entry['time']} |")
    return "\n".join(lines)


MAKERS = {
    "experiments": experiments,
    "results": table,
    "ranking": ranking,
    "tolerance": rig_tables.table,
    "crops": crops,
    "starts": distilled_tables.starts,
    "added": distilled_tables.added,
    "weights": weights_table.table,
    "published": paper_tables.table,
    "claims": claim_table.table,
    "transfer": study_tables.transfer,
    "periods": stripe_tables.periods,
    "gain": stripe_tables.gain,
    "features": distilled_tables.features,
    "geometry": distilled_tables.geometry,
    "tiles": study_tables.tiles,
    "paired": study_tables.paired,
    "finetuning": defense_tables.finetuning,
    "defenses": protection_table.table,
    "guard": protection_table.cases,
    "finetuned": protection_table.finetuned,
    "benchmark": benchmark_tables.ranking,
    "details": benchmark_tables.details,
    "speed": speed_table.table,
    "exports": export_table.table,
}


if __name__ == "__main__":
    benchmark_tables.write_boards()
    for path, content in claim_table.files().items():
        path.write_text(content, encoding="utf-8")
    for path in PAGES:
        old_page = path.read_text(encoding="utf-8")
        new_page = written(old_page)
        if new_page != old_page:
            path.write_text(new_page, encoding="utf-8")
            print(path)
