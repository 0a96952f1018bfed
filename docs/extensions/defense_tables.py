"""Tables of AnyNet and RTStereoNet before and after fine-tuning, for the marks of ``result_tables.py``.

- ``<!-- finetuning: FOLDER -->`` has the errors under old and new SUPs.
- ``<!-- methods: FOLDER -->`` has the benchmark of each kind of fine-tuning.
- ``<!-- cost: FOLDER -->`` has the errors on the clean images of two data sets, before and after fine-tuning.
- ``<!-- attacks: FOLDER -->`` has the errors of the first training of ``supcore defend`` under further attacks.
- ``<!-- sensor: FOLDER -->`` has the errors under the faults of a sensor.
"""

from pathlib import PurePath

import pandas as pd

from docs.extensions.benchmark_tables import INITIALIZATIONS, initializations_cell
from docs.extensions.stored_runs import RUNS, STORED, plan_of
from supcore.corruptions import GROUPS
from supcore.evaluation.columns import CLEAN, NO_CORRUPTION
from supcore.evaluation.display_names import display_name
from supcore.utils.files import read_json

NETWORKS = ["anynet", "anynet_defended", "rtstereonet", "rtstereonet_defended"]
# The fine-tunings of claims/defense.yaml, with what the names of their networks end in.
METHODS = {
    "none": [""],
    "`--method universal`": ["_defended0", "_defended1", "_defended2"],
    "with `--thorough`": ["_thorough0", "_thorough1", "_thorough2"],
    "with `--clean-share 0.75`": ["_cleaner"],
    "with deformable layers": ["_learned"],
    "with a fixed blur": ["_fixed"],
    "`--method stripes`": ["_on_stripes"],
    "the paper's method": ["_on_sups"],
}


def _errors(file: str) -> pd.DataFrame:
    """The rows of a stored table against ground truth."""
    table = pd.read_csv(STORED / file)
    return table[table["reference"] == "ground_truth"]


def _name(network: str) -> str:
    """The name of a network in the tables of its run."""
    names: dict[str, str] = plan_of(*RUNS["released_finetuning"]).config["names"]
    return names.get(network, display_name(network))


def chosen_waves() -> dict[str, dict[str, str]]:
    """For each network, the wave with the median error and the one with the largest, on the frames of the choice."""
    errors = _errors("sensor/waves.csv")
    waves = {}
    for network, rows in errors[errors["corruption"] != NO_CORRUPTION].groupby("target"):
        names = rows.sort_values("d1_mean", kind="stable")["corruption"].tolist()
        waves[str(network)] = {"typical wave": names[len(names) // 2], "worst wave": names[-1]}
    return waves


def finetuning(folder: str) -> str:
    """The table for the mark ``finetuning``: D1 of each training, as the mean over SUPs and images."""
    errors = _errors(f"{folder}/transfer.csv").groupby(["target", "source"])["d1_mean"].mean()
    worst = {row["target"]: row["worst"] for row in read_json(STORED / folder / "leaderboard.json")}
    printed = []
    for released, other in (("anynet", "rtstereonet"), ("rtstereonet", "anynet")):
        for networks in ([released], [name for name in sorted(worst) if name.startswith(f"{released}_on_sups")]):
            columns = {
                "clean": [errors[network, CLEAN] for network in networks],
                "SUPs optimized on the original weights": [errors[network, released] for network in networks],
                "SUPs optimized on the other network": [errors[network, other] for network in networks],
                "new SUPs": [errors[network, network] for network in networks if network != released],
                "worst error in the benchmark": [worst[network] for network in networks],
            }
            cells = {title: " / ".join(f"{d1:.1f}" for d1 in values) for title, values in columns.items()}
            printed.append({"network": _name(networks[0]), **cells})
    return str(pd.DataFrame(printed).to_markdown(index=False, disable_numparse=True))


def _benchmarks(folder: str) -> pd.DataFrame:
    """The rows of a stored leaderboard by network, with the clean EPE, and the CPU minutes of each training."""
    return _with_cost(pd.DataFrame(read_json(STORED / folder / "leaderboard.json")).set_index("target"), folder)


def _thorough_benchmarks(folder: str) -> pd.DataFrame:
    """The same for the thorough trainings, whose rows are files of ``supcore benchmark``."""
    rows = {}
    for file in sorted(STORED.glob("benchmark/defended/kitti2015-*_thorough?-effort3.json")):
        row = read_json(file)
        rows[PurePath(row["weights"]).parent.name] = row
    thorough = _with_cost(pd.DataFrame.from_dict(rows, orient="index"), f"{folder}_thorough")
    return thorough.rename(index=lambda network: network.replace("_defended", "_thorough"))


def _with_cost(rows: pd.DataFrame, folder: str) -> pd.DataFrame:
    """Add the clean EPE on KITTI and the CPU minutes of a stored run to rows with the names of its networks."""
    errors = _errors(f"{folder}/transfer.csv").query("source == @CLEAN and dataset == 'kitti2015'")
    rows["clean_epe"] = errors.set_index("target")["epe_mean"]
    for file in (STORED / folder).glob("times/*.tsv"):
        rows.loc[file.stem, "minutes"] = pd.read_csv(file, sep="\t")["cpu_time"].item() / 60
    return rows


def methods(folder: str) -> str:
    """The table for the mark ``methods``. A cell lists all trainings."""
    rows = pd.concat([_benchmarks(folder), _thorough_benchmarks(folder)])
    columns = {"CPU minutes": "minutes", "clean": "clean", "worst": "worst"}
    columns |= {"clean bad-1": "clean_bad1", "worst bad-1": "worst_bad1", "clean EPE": "clean_epe"}
    printed = []
    for network in ("anynet", "rtstereonet"):
        for method, endings in METHODS.items():
            trainings = rows.filter([network + ending for ending in endings], axis="index")
            if trainings.empty:
                continue
            cells = {"network": display_name(network), "fine-tuning": method}
            for heading, key in columns.items():
                cells[heading] = " / ".join(f"{value:.1f}" for value in trainings[key].dropna())
            cells["effort"] = " / ".join(f"{effort:g}" for effort in trainings["effort"].unique())
            cells[INITIALIZATIONS] = " / ".join(trainings["checks"].map(initializations_cell).unique())
            cells["caveat"] = ", ".join(warning.partition(":")[0] for warning in trainings["warnings"].sum())
            printed.append(cells)
    return str(pd.DataFrame(printed).to_markdown(index=False, disable_numparse=True))


def cost(folder: str) -> str:
    """The table for the mark ``cost``: each error is the median over trainings, after that of the released weights."""
    errors = _errors(f"{folder}/transfer.csv").query("source == @CLEAN")
    printed = []
    for network, rows in errors.groupby(errors["target"].str.partition("_defended")[0]):
        for dataset, on_dataset in rows.groupby("dataset"):
            is_released = on_dataset["target"] == network
            cells = {"network": display_name(str(network)), "training runs": str((~is_released).sum())}
            cells["measured on"] = display_name(str(dataset))
            for heading, column in {"D1": "d1_mean", "bad-1": "bad1_mean", "EPE (px)": "epe_mean"}.items():
                before, after = (
                    on_dataset.loc[is_released, column].item(),
                    on_dataset.loc[~is_released, column].median(),
                )
                cells[heading] = f"{before:.1f} → {after:.1f}"
            printed.append(cells)
    return str(pd.DataFrame(printed).to_markdown(index=False, disable_numparse=True))


def attacks(folder: str) -> str:
    """The table for the mark ``attacks``: D1, and under single SUPs also EPE. Of several, the strongest counts."""
    errors = _errors(f"{folder}/transfer.csv").sort_values("d1_mean")
    faults = _errors(f"{folder}/corruptions.csv").groupby("target")["d1_mean"].max()
    benchmarks = _benchmarks(folder)

    columns = {}
    for network in ("anynet", "rtstereonet"):
        first, *twins = (network + ending for ending in METHODS["`--method universal`"])
        for target, title in ((network, display_name(network)), (first, f"{display_name(network)}, defended")):
            cells = {"benchmark": f"{benchmarks.loc[target, 'worst']:.1f}", "benchmark, effort 10": ""}
            if target == first:
                longer = read_json(STORED / f"benchmark/defended/kitti2015-{first}-effort10.json")
                cells["benchmark, effort 10"] = f"{longer['worst']:.1f}"
            sups = {"SUPs from the two other training runs": (twins, 0.02)}
            sups |= {f"white-box SUP, ε = {epsilon}": ([target], epsilon) for epsilon in (0.02, 0.03, 0.04)}
            for attack, (sources, epsilon) in sups.items():
                is_attack = errors["source"].isin(sources) & (errors["epsilon"] == epsilon)
                strongest = errors[is_attack & (errors["target"] == target)].iloc[-1]
                cells[attack] = f"{strongest['d1_mean']:.1f} ({strongest['epe_mean']:.1f} px)"
            cells["worst of five sensor faults"] = f"{faults[target]:.1f}"
            columns[title] = cells
    return str(pd.DataFrame(columns).rename_axis("attack").to_markdown(disable_numparse=True))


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
        cells["periods of the worst wave"] = f"`{waves[network]['worst wave'].removeprefix('sensor_ripple_')}`"
        columns[_name(network).replace("defended", "fine-tuned on stripes")] = cells
    return str(pd.DataFrame(columns).rename_axis("pattern").to_markdown(disable_numparse=True))
