"""Tables of AnyNet and RTStereoNet before and after fine-tuning, for the marks of ``result_tables.py``.

- ``<!-- finetuning: FOLDER -->`` has the errors under old and new SUPs.
- ``<!-- sensor: FOLDER -->`` has the errors under the faults of a sensor.
"""

import pandas as pd

from docs.extensions.stored_runs import RUNS, STORED, plan_of
from supcore.corruptions import GROUPS
from supcore.evaluation.columns import CLEAN, NO_CORRUPTION
from supcore.evaluation.labels import label

NETWORKS = ["anynet", "anynet_defended", "rtstereonet", "rtstereonet_defended"]


def _errors(file: str) -> pd.DataFrame:
    """The rows of a stored table against ground truth."""
    table = pd.read_csv(STORED / file)
    return table[table["reference"] == "ground_truth"]


def _name(network: str) -> str:
    """The name of a network in the tables of its run."""
    names: dict[str, str] = plan_of(*RUNS["released_finetuning"]).config["names"]
    return names.get(network, label(network))


def chosen_waves() -> dict[str, dict[str, str]]:
    """For each network, the wave with the median error and the one with the largest, on the frames of the choice."""
    errors = _errors("sensor/waves.csv")
    waves = {}
    for network, rows in errors[errors["corruption"] != NO_CORRUPTION].groupby("target"):
        names = rows.sort_values("d1_mean", kind="stable")["corruption"].tolist()
        waves[str(network)] = {"typical wave": names[len(names) // 2], "worst wave": names[-1]}
    return waves


def finetuning(folder: str) -> str:
    """The table for the mark ``finetuning``: D1 with its interval over images; of several SUPs the strongest counts."""
    errors = _errors(f"{folder}/transfer.csv").sort_values("d1_mean").groupby(["target", "source"]).last()
    printed = []
    for released, other in (("anynet", "rtstereonet"), ("rtstereonet", "anynet")):
        for network in (released, f"{released}_on_sups"):
            sources = {"clean": CLEAN, "SUP of the released weights": released, "that of the other network": other}
            if network != released:
                sources["new SUP"] = network
            cells = {"network": _name(network)}
            for heading, source in sources.items():
                mean, low, high = errors.loc[network].loc[source, ["d1_mean", "d1_ci_low", "d1_ci_high"]]
                cells[heading] = f"{mean:.1f} ({low:.0f} to {high:.0f})"
            printed.append(cells)
    return str(pd.DataFrame(printed).fillna("").to_markdown(index=False, disable_numparse=True))


def sensor(folder: str) -> str:
    """The table for the mark ``sensor``: D1 with its interval over images."""
    errors = _errors(f"{folder}/corruptions.csv").set_index(["target", "corruption"])
    waves = chosen_waves()

    columns = {}
    for network in NETWORKS:
        patterns = {"none": NO_CORRUPTION} | {f"`{name}`": name for name in GROUPS["sensor"]} | waves[network]
        cells = {}
        for row, name in patterns.items():
            mean, low, high = errors.loc[network].loc[name, ["d1_mean", "d1_ci_low", "d1_ci_high"]]
            cells[row] = f"{mean:.1f} ({low:.0f} to {high:.0f})"
        cells["its periods"] = f"`{waves[network]['worst wave'].removeprefix('sensor_ripple_')}`"
        columns[_name(network)] = cells
    return str(pd.DataFrame(columns).rename_axis("pattern").to_markdown(disable_numparse=True))
