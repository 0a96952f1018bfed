"""The evidence on claims 5 and 6, for the marks of ``result_tables.py``.

- ``<!-- strongest: FOLDER -->`` has each network's error under its own SUPs, beside the strongest SUP of its column.
- ``<!-- added: FOLDER -->`` has the error that the paper's corruptions add, on average.
"""

import pandas as pd

from docs.extensions.stored_runs import STORED
from supcore.evaluation.columns import CLEAN, NO_CORRUPTION, NOISE
from supcore.evaluation.labels import label, ordered


def _errors(folder: str, table: str) -> pd.DataFrame:
    """The rows of a stored table that are against the ground truth of KITTI 2015."""
    return pd.read_csv(STORED / folder / f"{table}.csv").query("dataset == 'kitti2015' and reference == 'ground_truth'")


def strongest(folder: str) -> str:
    """D1 in percent at the largest epsilon. A cell of own SUPs lists their seeds."""
    errors = _errors(folder, "transfer")
    clean = errors[errors["source"] == CLEAN].set_index("target")["d1_mean"]
    attacked = errors[(errors["epsilon"] == errors["epsilon"].max()) & (errors["source"] != NOISE)]
    printed = []
    for network in ordered(attacked["target"]):
        column = attacked[attacked["target"] == network].sort_values("seed")
        white_box = column.loc[column["source"] == network, "d1_mean"]
        winner = column.loc[column["d1_mean"].idxmax()]
        cells = {"network": label(network), "clean": f"{clean[network]:.1f}"}
        cells["own SUPs"] = " / ".join(f"{error:.1f}" for error in white_box)
        cells["strongest SUP"] = f"{winner['d1_mean']:.1f}"
        cells["its source"] = label(winner["source"])
        printed.append(cells)
    return str(pd.DataFrame(printed).to_markdown(index=False, disable_numparse=True))


def added(folder: str) -> str:
    """The clean D1 in percent, and its mean rise in points and in percent of itself."""
    errors = _errors(folder, "corruptions").pivot(index="corruption", columns="target", values="d1_mean")
    clean = errors.loc[NO_CORRUPTION]
    rise = errors.drop(NO_CORRUPTION).mean() - clean
    table = pd.DataFrame({"clean": clean, "added points": rise, "added percent": 100 * rise / clean})
    table = table.loc[ordered(table.index)].rename(index=label).rename_axis("network")
    return str(table.to_markdown(floatfmt=("", ".1f", ".2f", ".1f")))
