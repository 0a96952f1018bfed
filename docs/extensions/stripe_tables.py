"""How much of claim 2 horizontal stripes explain, for the marks of ``result_tables.py``, and their picture.

- ``<!-- periods: FOLDER -->`` has the mean errors by period, on the frames that choose it and on the drawn ones.
- ``<!-- gain: FOLDER -->`` has the rise from noise to the chosen stripes, beside that to the SUPs of claim 2.
"""

import numpy as np
import pandas as pd
from matplotlib.figure import Figure

from docs.extensions.stored_runs import RUNS, STORED, plan_of
from supcore.evaluation.columns import CLEAN, NOISE
from supcore.evaluation.display_names import display_name, ordered
from supcore.reporting.plots.curves import line_panels
from supcore.reporting.plots.style import figure_style
from supcore.reporting.statistics.resampling import Comparison, estimate

PERIOD = "period (px)"


def _errors(folder: str, dataset: str, reference: str) -> pd.DataFrame:
    """The rows of a stored table under stripes and noise, with the period of the stripes."""
    plan = plan_of(*RUNS[folder])
    periods = {name: plan.source(name).pattern["period"] for name in plan.sources}
    table = pd.read_csv(STORED / folder / "transfer.csv")
    rows = table[(table["dataset"] == dataset) & (table["reference"] == reference) & (table["source"] != CLEAN)]
    return rows.assign(**{PERIOD: rows["source"].map(periods)})


def chosen(folder: str) -> str:
    """The source with the highest mean D1 on KITTI raw, against the clean predictions."""
    return str(_errors(folder, "kitti_raw", "clean").groupby("source")["d1_mean"].mean().idxmax())


def periods(folder: str) -> str:
    """Mean D1 in percent over networks, with a column for each period."""
    sample = _errors(folder, "kitti2015_sample", "ground_truth")
    is_student = sample["target"].str.endswith("_distilled")
    parts = {
        "pretrained, on KITTI raw against clean predictions": _errors(folder, "kitti_raw", "clean"),
        "pretrained, on KITTI 2015": sample[~is_student],
        "distilled, on KITTI 2015": sample[is_student],
    }
    printed = []
    for name, errors in parts.items():
        cells = {"networks": name, "noise": f"{errors.loc[errors['source'] == NOISE, 'd1_mean'].mean():.1f}"}
        for period, d1 in errors.groupby(PERIOD)["d1_mean"].mean().items():
            cells[f"{period:.3g} px"] = f"{d1:.1f}"
        printed.append(cells)
    return str(pd.DataFrame(printed).to_markdown(index=False, disable_numparse=True))


def _images(folder: str) -> dict[tuple[str, str], np.ndarray]:
    """The errors on the frames of claim 2 by network and source, each seeds×images."""
    errors = pd.read_csv(STORED / folder / "image_errors.csv").query("dataset == 'kitti2015' and source != @CLEAN")
    matrices = {}
    for key, rows in errors.groupby(["target", "source"]):
        matrices[key] = rows.pivot(index="seed", columns="image", values="d1").to_numpy()
    return matrices


def gain(folder: str) -> str:
    """The rise of D1 from noise in points, with its interval, by the method of the claims."""
    columns = {}
    for title, errors in (("SUPs of other networks", _images("claims/transfer")), ("stripes", _images(folder))):
        comparisons = []
        for network, source in errors:
            if source not in (NOISE, network):
                noise = errors[network, NOISE]
                comparisons.append(Comparison(errors[network, source], noise, "kitti2015", network, source))
        whole, each = estimate(comparisons, "difference")
        columns[title] = {display_name(network): f"{each[network].value:.1f}" for network in ordered(each)}
        columns[title]["*mean*"] = str(whole)
    return str(pd.DataFrame(columns).rename_axis("network").to_markdown(disable_numparse=True))


def figure(folder: str) -> Figure:
    """D1 against the period, with a panel for each network."""
    errors = _errors(folder, "kitti2015_sample", "ground_truth")
    panels = {}
    for network in ordered(errors["target"]):
        rows = errors[errors["target"] == network]
        stripes = rows[rows["source"] != NOISE]
        noise = rows[rows["source"] == NOISE].drop(columns=PERIOD).merge(stripes[[PERIOD]], how="cross")
        panels[display_name(network)] = {"horizontal stripes": stripes, "random noise": noise}
    with figure_style():
        return line_panels(panels, ["horizontal stripes", "random noise"], "KITTI 2015, ε = 0.02", x=PERIOD)
