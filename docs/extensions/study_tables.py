"""The evidence for the claims on transfer, tile sizes and the design, for the marks of ``result_tables.py``.

- ``<!-- transfer: FOLDER -->`` has the errors of each network under its own SUPs and those of the others, by data set.
- ``<!-- tiles: FOLDER -->`` has the errors under tiles and under SUPs for the whole image, and their difference.
- ``<!-- paired: FOLDER … -->`` has learned and fixed offsets against plain convolutions, and against each other.
"""

import pandas as pd

from docs.extensions.stored_runs import STORED
from supcore.evaluation.columns import CLEAN, NOISE
from supcore.evaluation.display_names import display_name, ordered

PLACES = {
    "the same data set": "other KITTI frames",
    "other data sets": "ETH3D and MiddEval3",
    "other networks": "other networks, on ETH3D",
}
# The printed terms for parts of the stored conditions.
TERMS = {"epsilon": "ε =", "own SUP": "white-box SUP", "error of the benchmark": "error in the benchmark"}


def _errors(folder: str, study: str) -> pd.DataFrame:
    """The rows of a stored table against ground truth."""
    table = pd.read_csv(STORED / folder / f"{study}.csv")
    return table[table["reference"] == "ground_truth"]


def transfer(folder: str) -> str:
    """The table for the mark ``transfer``: mean D1 on clean images, under noise, others' SUPs and its own."""
    errors = _errors(folder, "transfer")
    kinds = errors["source"].map({CLEAN: "clean", NOISE: "noise"}).fillna("others")
    errors = errors.assign(kind=kinds.mask(errors["source"] == errors["target"], "own"))
    means = errors.groupby(["target", "dataset", "kind"])["d1_mean"].mean().unstack()
    means = means[["clean", "noise", "others", "own"]]
    rows = {display_name(network): means.loc[network] for network in ordered(errors["target"])}
    rows["*mean*"] = means.groupby("dataset").mean()
    printed = []
    for name, of_network in rows.items():
        cells = {"network": name}
        for dataset in ordered(errors["dataset"]):
            cells[display_name(dataset)] = " / ".join(f"{d1:.1f}" for d1 in of_network.loc[dataset])
        printed.append(cells)
    return str(pd.DataFrame(printed).to_markdown(index=False, disable_numparse=True))


def tiles(folders: str) -> str:
    """The table for the mark ``tiles``: the contrasts over all networks, by epsilon, place and number of steps."""
    printed = []
    for folder in folders.split():
        contrasts = pd.read_csv(STORED / folder / "contrasts.csv").query("network == 'all'")
        for place, title in PLACES.items():
            rows = contrasts[contrasts["condition"].str.startswith(place)]
            numbers = rows["condition"].str.extract(r"(?P<steps>\d+) steps, epsilon (?P<epsilon>.+)")
            for row in rows.join(numbers.astype({"steps": int})).sort_values("steps").to_dict("records"):
                cells = {"ε": row["epsilon"], "measured on": title, "steps": row["steps"]}
                cells["64 px tiles"] = f"{row['d1']:.1f}"
                cells["whole image"] = f"{row['d1_baseline']:.1f}"
                cells["difference"] = f"{row['effect']:.1f} ({row['effect_ci_low']:.1f} to {row['effect_ci_high']:.1f})"
                printed.append(cells)
    return str(pd.DataFrame(printed).to_markdown(index=False, disable_numparse=True))


def paired(folders: str) -> str:
    """The table for the mark ``paired``: the D1 of each arm by condition, and the contrasts with what they lack."""
    contrasts = pd.concat(pd.read_csv(STORED / folder / "contrasts.csv") for folder in folders.split())
    printed = []
    for (network, condition), rows in contrasts.fillna({"verdict": ""}).groupby(["network", "condition"], sort=False):
        cells = {"network": display_name(str(network))}
        cells["condition"] = str(condition).partition(", ")[2]
        for stored, printed_term in TERMS.items():
            cells["condition"] = cells["condition"].replace(stored, printed_term)
        for row in rows.to_dict("records"):
            arm, _, baseline = row["contrast"].partition(" against ")
            cells[baseline] = f"{row['d1_baseline']:.1f}"
            cells[arm] = f"{row['d1']:.1f}"
        for row in rows.to_dict("records"):
            effect = f"{row['effect']:.1f} ({row['effect_ci_low']:.1f} to {row['effect_ci_high']:.1f})"
            cells[row["contrast"]] = f"{effect} †" if row["verdict"] == "not tested" else effect
        printed.append(cells)
    return str(pd.DataFrame(printed).to_markdown(index=False, disable_numparse=True))
