"""The table that compares the defenses, for the mark ``<!-- defenses: GUARD FINE_TUNING -->`` of ``result_tables.py``.

The mark names the folders in ``reference_results/`` that contain the results of the guard and of the fine-tuning.
"""

import pandas as pd

from docs.extensions.kitti_defense_tables import PRETRAINED, training_runs
from docs.extensions.stored_runs import STORED
from supcore.evaluation.columns import CLEAN, NO_CORRUPTION
from supcore.evaluation.display_names import display_name

CLEAN_ERROR, SHORT, CONVERGED = "clean", "short attacks", "converged attacks"
CROPPED, RESIZED = "DrivingStereo, cropped", "DrivingStereo, resized"
COLUMNS = ["network", "defense", CLEAN_ERROR, SHORT, CONVERGED, CROPPED, RESIZED]


def table(folders: str) -> str:
    """One row per network and defense, with D1 in percent."""
    guard_folder, tuning_folder = folders.split()
    printed = []
    for network, runs in training_runs(tuning_folder).groupby("network"):
        name = str(network)
        rows = {
            "none": _unprotected(name, runs),
            "guard": _guarded(name, guard_folder),
            "fine-tuning": _fine_tuned(name, runs, tuning_folder),
        }
        for defense, cells in rows.items():
            if cells:
                printed.append({"network": display_name(name), "defense": defense} | cells)
    return str(pd.DataFrame(printed, columns=COLUMNS).fillna("–").to_markdown(index=False, disable_numparse=True))


def _cells(errors: dict[str, float]) -> dict[str, str]:
    """Format the errors that were measured."""
    return {column: f"{d1:.1f}" for column, d1 in errors.items() if pd.notna(d1)}


def _run_cells(run: "pd.Series[float]") -> dict[str, str]:
    """Format a row of :func:`training_runs`."""
    columns = {CLEAN_ERROR: "kitti", SHORT: "worst", CROPPED: "driving_stereo", RESIZED: "driving_stereo_resized"}
    return _cells({heading: run[column] for heading, column in columns.items()})


def _unprotected(network: str, runs: pd.DataFrame) -> dict[str, str]:
    """The cells of the pretrained weights."""
    # The experiment `rig` stores the same clean error with more digits, so that it is not rounded twice.
    errors = pd.read_csv(STORED / "rig/corruptions.csv").query("reference == 'ground_truth'")
    clean = errors.set_index(["target", "source", "corruption"])["d1_mean"][network, CLEAN, NO_CORRUPTION]
    return _run_cells(runs[runs["method"] == PRETRAINED].iloc[0]) | _cells({CLEAN_ERROR: clean})


def _guarded(network: str, folder: str) -> dict[str, str]:
    """The cells of the guarded network, or none if it has not been attacked."""
    attacked = pd.read_csv(STORED / folder / "attacked.csv")
    attacked = attacked[attacked["network"] == network]
    if attacked.empty:
        return {}
    clean = pd.read_csv(STORED / folder / "clean.csv", index_col=["network", "case"])["guarded"][network]
    return _cells({CLEAN_ERROR: clean["KITTI"], SHORT: attacked["guarded"].max(), CROPPED: clean["DrivingStereo"]})


def _fine_tuned(network: str, runs: pd.DataFrame, folder: str) -> dict[str, str]:
    """The cells of the training run with seed 0, whose weights the library includes for some networks."""
    cells = _run_cells(runs.query("method == 'alternating' and seed == '0'").iloc[0])
    attacks = pd.read_csv(STORED / folder / "converged.csv")
    attacks = attacks[attacks["network"] == network]
    if not attacks.empty:
        strongest = attacks.loc[attacks["d1"].idxmax()]
        mark = "at least " if strongest["convergence"] == "growing" else ""
        cells[CONVERGED] = f"{mark}{strongest['d1']:.1f}"
    return cells
