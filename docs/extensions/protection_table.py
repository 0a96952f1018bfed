"""The tables of the defenses, for two marks of ``result_tables.py``.

- ``<!-- defenses: GUARD -->`` compares networks without and with a guard. It names a folder in ``reference_results/``.
- ``<!-- guard: FILE -->`` shows a file of ``tests/benchmarks/guard.py``, with one row per case.
"""

import pandas as pd

from docs.extensions.stored_runs import STORED
from supcore.evaluation.display_names import display_name

NETWORKS = ("anynet", "rtstereonet", "nvresnet2d", "psmnet")
WORST = "worst on KITTI"
CLEAN_SETS = ["KITTI", "dim", "DrivingStereo", "ETH3D", "MiddEval3"]


def table(guard_folder: str) -> str:
    """One row per network and defense, with D1 in percent."""
    clean = pd.read_csv(STORED / guard_folder / "clean.csv", index_col=["network", "case"])
    rankings = pd.concat(pd.read_csv(STORED / folder / "ranking.csv") for folder in ("worst", guard_folder))
    ranked = rankings.query("metric == 'd1'").set_index("target")
    worst = {target: _worst(row["worst"], pd.isna(row["mark"])) for target, row in ranked.iterrows()}
    printed = []
    for network in NETWORKS:
        rows = {
            "none": worst[network] | _cells(clean.loc[network, "unguarded"]),
            "guard": worst[f"{network}_guarded"] | _cells(clean.loc[network, "guarded"]),
        }
        for defense, cells in rows.items():
            printed.append({"network": display_name(network), "defense": defense} | cells)
    return _markdown(pd.DataFrame(printed, columns=["network", "defense", WORST, *CLEAN_SETS]))


def cases(file: str) -> str:
    """One row per case and one column per network, whose cells are "unguarded → guarded"."""
    rows = pd.read_csv(STORED / file)
    rows["cell"] = [f"{row.unguarded:.1f} → {row.guarded:.1f}" for row in rows.itertuples()]
    cells = rows.pivot_table("cell", "case", "network", aggfunc="first", sort=False)
    return _markdown(cells.rename(columns=display_name).reset_index())


def _markdown(cells: pd.DataFrame) -> str:
    return str(cells.fillna("–").to_markdown(index=False, disable_numparse=True))


def _cells(errors: pd.Series[float]) -> dict[str, str]:
    return {str(case): f"{d1:.1f}" for case, d1 in errors.items()}


def _worst(d1: float, is_converged: bool) -> dict[str, str]:
    return {WORST: f"{d1:.1f}" if is_converged else f"at least {d1:.1f}"}
