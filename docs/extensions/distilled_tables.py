"""The evidence on claims 5 and 6, for the marks of ``result_tables.py``.

- ``<!-- added: FOLDER -->`` has the error that the paper's corruptions add, on average.
- ``<!-- starts: FOLDER -->`` has the candidates of each SUP, and its likeness to the control's stripes at any phase.
- ``<!-- features: FOLDER -->`` has both correlations at the end of each encoder.
- ``<!-- geometry: FOLDER -->`` has the pixels that come nearer and that move away, at all distances.
"""

import pandas as pd
import torch

from docs.extensions.stored_runs import STORED
from supcore.attack.stripe.plain_stripes import draw_pattern
from supcore.evaluation.columns import CLEAN, NO_CORRUPTION
from supcore.evaluation.display_names import display_name, ordered
from supcore.utils.files.tensors import read_tensors

PERIOD = 8  # px, of the control


def _errors(folder: str, table: str) -> pd.DataFrame:
    """The rows of a stored table that are against the ground truth of KITTI 2015."""
    return pd.read_csv(STORED / folder / f"{table}.csv").query("dataset == 'kitti2015' and reference == 'ground_truth'")


def starts(folder: str) -> str:
    """The validation D1 of each candidate in percent, and how many signs of the result are those of plain stripes."""
    printed = []
    for file in sorted((STORED / folder / "run/sups").glob("*/*/*/*/sup.safetensors")):
        tiles, header = read_tensors(file)
        signs = torch.stack((tiles["left"], tiles["right"])).sign()
        shares = []
        for offset in range(PERIOD):
            stripes = draw_pattern({"period": PERIOD, "offset": offset}, signs.shape[2:], 1.0)
            shares.append(100 * float((signs == stripes).double().mean()))
        if "start" not in header:
            continue
        cells = {"source": display_name(header["source"]), "ε": f"{header['epsilon']:g}"}
        cells["seed"] = file.parent.name.removeprefix("seed")
        for name in ("zero", "stripes", "refined stripes"):
            score = f"{header['candidates'][name]:.1f}"
            cells[name] = f"**{score}**" if header.get("start") == name else score
        cells["matching signs (%)"] = f"{max(shares):.1f}"
        cells["best offset (px)"] = str(shares.index(max(shares)))
        printed.append(cells)
    return str(pd.DataFrame(printed).to_markdown(index=False, disable_numparse=True))


def added(folder: str) -> str:
    """The clean D1 in percent, and its mean rise in points and in percent of itself."""
    errors = _errors(folder, "corruptions").pivot(index="corruption", columns="target", values="d1_mean")
    clean = errors.loc[NO_CORRUPTION]
    rise = errors.drop(NO_CORRUPTION).mean() - clean
    table = pd.DataFrame(
        {"clean": clean, "error increase (points)": rise, "error increase (% of clean)": 100 * rise / clean}
    )
    table = table.loc[ordered(table.index)].rename(index=display_name).rename_axis("network")
    return str(table.to_markdown(floatfmt=("", ".1f", ".2f", ".1f")))


def features(folder: str) -> str:
    """The correlation between the views / with the clean features."""
    rows = _errors(folder, "features")
    rows = rows[rows["layer"] == rows.groupby("target")["layer"].transform("max")]
    return _by_condition(
        rows, rows["between_views_mean"].map("{:.2f}".format) + rows["with_clean_mean"].map(" / {:.2f}".format)
    )


def geometry(folder: str) -> str:
    """The percentages of pixels that come nearer / move away."""
    rows = _errors(folder, "geometry").query(f"disparity_from == 0 and disparity_to > 1e9 and source != {CLEAN!r}")
    return _by_condition(rows, rows["nearer_mean"].map("{:.0f}".format) + rows["farther_mean"].map(" / {:.0f}".format))


def _by_condition(rows: pd.DataFrame, texts: pd.Series[str]) -> str:
    """A text for each row of a study, by network and condition."""
    conditions = rows["source"].map(display_name).mask(rows["source"] == rows["target"], "white-box SUP")
    cells = rows.assign(text=texts, condition=conditions).pivot(index="target", columns="condition", values="text")
    cells = cells.loc[ordered(rows["target"]), conditions.unique()].rename(index=display_name).rename_axis("network")
    return str(cells.to_markdown(disable_numparse=True))
