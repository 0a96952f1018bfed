"""The tables of the experiment ``defense_kitti``, for the marks of ``result_tables.py``.

- ``<!-- converged: FOLDER -->`` contains each converged attack on the weights of seed 0.
- ``<!-- runs: FOLDER -->`` contains the errors of each training run under each tool.
- ``<!-- effects: FOLDER -->`` contains the clean errors on other data, and the CPU times.

The last two tables also contain the runs in the subfolders of ``FOLDER``.
"""

from pathlib import Path

import pandas as pd

from docs.extensions.stored_runs import STORED
from supcore.evaluation.display_names import display_name
from supcore.utils.files import read_json

PRETRAINED = "none"  # the method of the pretrained weights

# The label of each method, in the order of the tables.
METHODS = {
    PRETRAINED: PRETRAINED,
    "alternating": "`alternating`",
    "driving_stereo": "`alternating` with DrivingStereo",
}

# The label of each attack of tests/benchmarks/converged_attacks.py.
ATTACKS = {
    "make_sup": "`make_sup`, tall tile",
    "benchmark": "benchmark",
    "closing_check": "closing check",
    "stored_proof": "strongest short attack, continued",
}


def training_runs(folder: str) -> pd.DataFrame:
    """Return the rows of :func:`_runs_in` for a folder and its subfolders, in the order of the tables."""
    folders = [file.parent for file in sorted((STORED / folder).rglob("costs.csv"))]
    runs = pd.concat(map(_runs_in, folders)).drop_duplicates(["network", "method", "seed"])
    runs["method"] = pd.Categorical(runs["method"], list(METHODS))
    return runs.sort_values(["network", "method", "seed"])


def _runs_in(folder: Path) -> pd.DataFrame:
    """Return one row per set of weights, with D1 in percent. The experiment ``worst`` provides the pretrained rows."""
    runs = pd.read_csv(folder / "costs.csv", index_col="target")
    rankings = pd.concat([pd.read_csv(place / "ranking.csv") for place in (STORED / "worst", folder)])
    runs["template"] = rankings.query("metric == 'd1' and reference == 'ground_truth'").set_index("target")["worst"]
    runs["benchmark_on_16"] = pd.Series({row["target"]: row["worst"] for row in read_json(folder / "leaderboard.json")})
    runs["worst"] = runs[["template", "benchmark"]].max(axis="columns")
    runs["share"] = (runs["check"] - runs["kitti"]) / (runs["template"] - runs["kitti"])

    runs = runs[~runs.index.str.endswith("_defended_kitti")]
    names = runs.index.to_series().str.extract(r"(?P<network>[^_]+)(?:_(?P<method>\D+)(?P<seed>\d))?")
    runs = runs.join(names.fillna({"method": PRETRAINED}))
    if folder.name in METHODS:  # a variant of the training
        runs.loc[runs["method"] != PRETRAINED, "method"] = folder.name
    return runs


def _table(runs: pd.DataFrame, columns: dict[str, str]) -> str:
    """Format one row per network and method. A cell lists the training runs."""
    printed = []
    for (network, method), rows in runs.groupby(["network", "method"], observed=True):
        cells = {"network": display_name(str(network)), "method": METHODS[str(method)]}
        for heading, column in columns.items():
            digits = 2 if column == "share" else 1
            cells[heading] = " / ".join(f"{value:.{digits}f}" for value in rows[column].dropna())
        printed.append(cells)
    return str(pd.DataFrame(printed).to_markdown(index=False, disable_numparse=True))


def converged(folder: str) -> str:
    """The table for the mark ``converged``. A cell lists the seeds of the attack."""
    printed = []
    attacks = pd.read_csv(STORED / folder / "converged.csv")
    for (network, attack, pairs), rows in attacks.groupby(["network", "attack", "pairs"]):
        cells = {"network": display_name(str(network)), "attack": ATTACKS[str(attack)], "pairs": str(pairs)}
        cells["D1"] = " / ".join(f"{d1:.1f}" for d1 in rows["d1"])
        cells["end"] = " / ".join(rows["convergence"])
        cells["CPU minutes"] = " / ".join(f"{minutes:.1f}" for minutes in rows["minutes"])
        printed.append(cells)
    return str(pd.DataFrame(printed).to_markdown(index=False, disable_numparse=True))


def each_run(folder: str) -> str:
    """The table for the mark ``runs``."""
    columns = {"clean": "kitti", "template": "template", "benchmark": "benchmark"}
    columns |= {"benchmark, 16 frames": "benchmark_on_16", "closing check": "check", "check's share": "share"}
    runs = training_runs(folder)
    return _table(runs[runs["method"] != PRETRAINED], columns)


def effects(folder: str) -> str:
    """The table for the mark ``effects``."""
    columns = {"tilted": "tilted", "DrivingStereo, cropped": "driving_stereo"}
    columns |= {"DrivingStereo, resized": "driving_stereo_resized"}
    columns |= {"training (CPU minutes)": "training_minutes", "check (CPU minutes)": "check_minutes"}
    return _table(training_runs(folder), columns)
