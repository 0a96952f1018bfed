"""The tables of the guard, for two marks of ``result_tables.py``. Their cells are "unguarded → guarded".

- ``<!-- defenses: GUARD -->`` has the worst error and all clean errors. It names a folder in ``reference_results/``.
- ``<!-- guard: FILE -->`` shows a file of ``tests/benchmarks/guard.py``, with one row per case.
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

    rankings = pd.concat(pd.read_csv(STORED / folder / "ranking.csv") for folder in ("worst", guard_folder))
    errors = {
        row.target: f"{row.worst:.1f}" if pd.isna(row.mark) else f"≥ {row.worst:.1f}"
        for row in rankings.query("metric == 'd1'").itertuples()
    }
    worst = {name: f"{errors[name]} → {errors[f'{name}_guarded']}" for name in cells if f"{name}_guarded" in errors}
    return _markdown(pd.concat([cells, pd.DataFrame(worst, index=["worst SUP on KITTI"])]))


def cases(file: str) -> str:
    """One row per case and one column per network."""
    return _markdown(_cells(pd.read_csv(STORED / file)))


def _cells(rows: pd.DataFrame) -> pd.DataFrame:
    cells = rows.assign(cell=[f"{row.unguarded:.1f} → {row.guarded:.1f}" for row in rows.itertuples()])
    return cells.pivot_table("cell", "case", "network", aggfunc="first", sort=False)


def _markdown(cells: pd.DataFrame) -> str:
    printed = cells.fillna("–").rename(columns=display_name).reset_index(names="case")
    return str(printed.to_markdown(index=False, disable_numparse=True))
