"""The evidence for the claims on tile sizes and on the design, for the marks of ``result_tables.py``.

- ``<!-- tiles: FOLDER -->`` has the errors under SUPs of each size, and their lead over those of the whole image.
- ``<!-- design: FOLDER -->`` has the errors of every training of each design.
"""

import pandas as pd
from scipy import stats

from docs.extensions.stored_runs import STORED
from supcore.evaluation.columns import NO_CORRUPTION
from supcore.evaluation.labels import size_key

DATASETS = {"kitti2015_seen": "seen frames", "kitti2015": "other frames", "eth3d": "ETH3D"}
DESIGNS = {
    "psmnet": "narrow PSMNet",
    "psmnet_deform25": "+25 DC",
    "psmnet_deform25_patchmatch": "+25 DC, PatchMatch",
}


def _errors(folder: str, study: str) -> pd.DataFrame:
    """The rows of a stored table against ground truth."""
    table = pd.read_csv(STORED / folder / f"{study}.csv")
    return table[table["reference"] == "ground_truth"]


def _mean(values: "pd.Series[float]") -> str:
    """The mean of some repetitions, with Student's 95 % interval."""
    low, high = stats.ttest_1samp(values, 0).confidence_interval()
    return f"{values.mean():.1f} ({low:.1f} to {high:.1f})"


def white_box_by_size(folder: str) -> pd.DataFrame:
    """D1 in percent under each network's own SUPs: a row for each network and seed, columns by size and data set."""
    errors = _errors(folder, "transfer")
    own = errors[errors["source"] == errors["target"]]
    return own.pivot(index=["target", "seed"], columns=["size", "dataset"], values="d1_mean")


def tiles(folder: str) -> str:
    """The table for the mark ``tiles``."""
    errors = white_box_by_size(folder)
    printed = []
    for size in sorted(errors.columns.unique("size"), key=size_key):
        cells = {"tile": "whole image" if size == "full" else f"{size.removeprefix('tile')} px"}
        for dataset, title in DATASETS.items():
            cells[title] = f"{errors[size, dataset].mean():.1f}"
        if size != "full":
            leads = errors[size] - errors["full"]
            for dataset, title in DATASETS.items():
                cells[f"lead on {title}"] = _mean(leads[dataset].groupby("target").mean())
        printed.append(cells)
    return str(pd.DataFrame(printed).fillna("").to_markdown(index=False, disable_numparse=True))


def errors_of_trainings(folder: str) -> pd.DataFrame:
    """A row for each trained network, indexed by its design. D1 is in percent, and offsets are in cells."""
    errors = _errors(folder, "transfer")
    corrupted = _errors(folder, "corruptions")
    corrupted = corrupted[corrupted["corruption"] != NO_CORRUPTION]
    offsets = pd.read_csv(STORED / folder / "offsets.csv")
    is_own = errors["source"] == errors["target"]
    is_control = errors["source"].str.startswith("psmnet_seed") & ~is_own

    def by_network(rows: pd.DataFrame, column: str = "d1_mean") -> "pd.Series[float]":
        return rows.groupby("target")[column].mean()

    columns = {
        "clean": by_network(errors[errors["source"] == "none"]),
        "own SUP": by_network(errors[is_own]),
        "SUPs of plain PSMNets": by_network(errors[is_control]),
        "rise of D1 under corruptions (%)": by_network(corrupted, "d1_change"),
        "offsets": by_network(offsets[offsets["layer"] == 0], "offset_mean"),
    }
    trainings = pd.DataFrame(columns)
    return trainings.set_index(trainings.index.str.replace(r"_seed\d+$", "", regex=True))


def design(folder: str) -> str:
    """The table for the mark ``design``. Its last row is the paper's design minus PSMNet, with Welch's interval."""
    trainings = errors_of_trainings(folder)
    printed = {}
    for name, title in DESIGNS.items():
        printed[title] = {}
        for column, values in trainings.loc[name].items():
            printed[title][column] = " / ".join(f"{value:.1f}" for value in values)

    differences = {}
    for column in trainings.columns.drop("offsets"):
        ours, plain = trainings.loc["psmnet_deform25_patchmatch", column], trainings.loc["psmnet", column]
        low, high = stats.ttest_ind(ours, plain, equal_var=False).confidence_interval()
        differences[column] = f"{ours.mean() - plain.mean():.1f} ({low:.1f} to {high:.1f})"
    printed["the last minus the first"] = differences
    table = pd.DataFrame.from_dict(printed, orient="index").fillna("").rename_axis("design")
    return str(table.to_markdown(disable_numparse=True))
