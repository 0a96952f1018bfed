"""The tables of the defenses, for three marks of ``result_tables.py``. The guard's cells are "unguarded → guarded".

- ``<!-- defenses: GUARD -->`` has the worst error and all clean errors. It names a folder in ``reference_results/``.
- ``<!-- guard: FILE -->`` shows a file of ``tests/benchmarks/guard.py``, with one row per case.
- ``<!-- finetuned: FOLDER -->`` has the errors of the training runs of ``defense_kitti``, next to the original ones.
"""

import pandas as pd

from docs.extensions.stored_runs import STORED
from supcore.evaluation.display_names import display_name


def table(guard_folder: str) -> str:
    """One column per network, with D1 in percent. The largest clean cost of each is bold."""
    clean = pd.read_csv(STORED / guard_folder / "clean.csv")
    cells = _cells(clean)
    for row in clean.loc[(clean["guarded"] - clean["unguarded"]).groupby(clean["network"]).idxmax()].itertuples():
        cells.loc[row.case, row.network] = f"**{cells.loc[row.case, row.network]}**"

    errors = _worst_errors(guard_folder)
    worst = {name: f"{errors[name]} → {errors[f'{name}_guarded']}" for name in cells if f"{name}_guarded" in errors}
    return _markdown(pd.concat([cells, pd.DataFrame(worst, index=["worst SUP on KITTI"])]))


def cases(file: str) -> str:
    """One row per case and one column per network."""
    return _markdown(_cells(pd.read_csv(STORED / file)))


def finetuned(folder: str) -> str:
    """One column for the pretrained AnyNet and one per training run, with D1 in percent."""
    original = pd.read_csv(STORED / "guard/clean.csv").query("network == 'anynet'").rename(columns={"unguarded": "d1"})
    rows = pd.concat([original, pd.read_csv(STORED / folder / "clean.csv")])
    cells = rows.pivot_table("d1", "case", "network", sort=False).map("{:.1f}".format)
    cells.loc["worst SUP on KITTI"] = pd.Series(_worst_errors(folder))
    cells.columns = ["pretrained", *(f"seed {name[-1]}" for name in cells.columns[1:])]
    return str(cells.reset_index().to_markdown(index=False, disable_numparse=True))


def _worst_errors(folder: str) -> dict[str, str]:
    """The worst D1 of each network of an experiment, and of the undefended networks."""
    rankings = pd.concat(pd.read_csv(STORED / each / "ranking.csv") for each in ("worst", folder))
    return {
        str(row.target): f"{row.worst:.1f}" if pd.isna(row.mark) else f"≥ {row.worst:.1f}"
        for row in rankings.query("metric == 'd1'").itertuples()
    }


def _cells(rows: pd.DataFrame) -> pd.DataFrame:
    cells = rows.assign(cell=[f"{row.unguarded:.1f} → {row.guarded:.1f}" for row in rows.itertuples()])
    return cells.pivot_table("cell", "case", "network", aggfunc="first", sort=False)


def _markdown(cells: pd.DataFrame) -> str:
    printed = cells.fillna("–").rename(columns=display_name).reset_index(names="case")
    return str(printed.to_markdown(index=False, disable_numparse=True))
