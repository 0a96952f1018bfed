"""Read facts about a run that are not in the configuration from the metadata files of its jobs.

Tables state these facts in their notes and in the protocol. The metadata files are not inputs of the table's job:
otherwise, deleting a SUP would force its optimization to run again just to print a table.
"""

import json
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

import pandas as pd
from safetensors import SafetensorError, safe_open

from supcore.attack.options import DECIDED_ERROR
from supcore.evaluation.sup_names import epsilon_text
from supcore.utils.files import read_json

_UNREADABLE = (OSError, ValueError, TypeError, KeyError, AttributeError, SafetensorError)
_ENDS = {"converged": "converged", "decided": f"D1 above {DECIDED_ERROR:g} %", "growing": "still growing at the limit"}


def recorded_facts(
    table: pd.DataFrame, methods: Mapping[str, Any], records: Iterable[str], folders: Sequence[str | Path]
) -> dict[str, Any]:
    """Read the metadata of the evaluations and SUP optimizations that a transfer table is based on.

    Args:
        table: the transfer table.
        methods: the setting ``methods`` of the transfer study.
        records: the files with the per-image errors of the table.
        folders: the folders that may contain ``sups/``, in order of precedence.

    Returns:
        A mapping. ``evaluations`` lists, by dataset and network, with what each evaluation was computed. ``sups``
        lists the source, size and epsilon of each SUP, followed by how it was made. ``networks`` contains the fixed
        input ``size`` and ``is_gray`` of each network, as far as they are recorded. ``starts`` lists the SUPs with two
        initializations, each with the ``start`` that was kept.
        ``growing`` lists the source, size, epsilon and seed of each SUP that had not converged at its limit.
        ``efforts`` lists the same four values for each SUP of ``multistart``, followed by its ``effort``.
    """
    networks: dict[str, dict[str, Any]] = {}
    evaluations: dict[str, dict[str, list[dict[str, str]]]] = {}
    for file in map(Path, records):
        with suppress(*_UNREADABLE):
            provenance = read_json(file.with_suffix(".json"))
            facts = networks.setdefault(file.parents[1].name, {})
            facts |= provenance["settings"].get("network_input", {})
            of_network = evaluations.setdefault(file.parents[2].name, {}).setdefault(file.parents[1].name, [])
            of_network.append(_computed(provenance, "reported_precision"))

    made = []
    starts = []
    growing = []
    efforts = []
    sups = table.loc[table["source"].isin(list(methods)), ["source", "size", "epsilon", "seed"]].drop_duplicates()
    for source, size, epsilon, seed in sups.itertuples(index=False):
        weights = methods[source]["weights"]
        path = f"sups/{source}/{weights}/{size}_eps{epsilon_text(epsilon)}/seed{seed}/sup.safetensors"
        files = [Path(folder, path) for folder in folders]
        file = next((file for file in files if file.is_file() or file.with_suffix(".json").is_file()), files[0])
        with suppress(*_UNREADABLE):
            provenance = read_json(file.with_suffix(".json"))
            if provenance.get("settings", {}).get("convergence") == "growing":
                growing.append([source, size, epsilon, int(seed)])
            made.append([source, size, epsilon, _made(provenance, file)])
        if methods[source].get("step_rule") == "multistart":
            with suppress(*_UNREADABLE):
                efforts.append([source, size, epsilon, int(seed), _effort(file)])
        if methods[source].get("second_start"):
            starts.append(
                {"source": source, "size": size, "epsilon": epsilon, "seed": int(seed), "start": _start(file)}
            )

    return {
        "networks": networks,
        "evaluations": evaluations,
        "sups": made,
        "starts": starts,
        "growing": growing,
        "efforts": efforts,
    }


def _computed(provenance: Mapping[str, Any], precision: str) -> dict[str, str]:
    """Return the precision, the device and the release of a result. ``precision`` names the entry that overrides."""
    device = provenance.get("device") or {}
    return {
        "precision": device.get(precision) or device.get("precision", ""),
        "device": device.get("gpu") or device.get("type", "").upper(),
        "supcore": provenance.get("versions", {}).get("supcore", ""),
    }


def _made(provenance: Mapping[str, Any], sup: Path) -> dict[str, Any]:
    """Return the ``method`` of a SUP, its ``steps``, their ``end``, and whether validation pairs could select it."""
    settings = provenance["settings"]
    attack = settings["params"].get("attack", {})
    facts: dict[str, Any] = _computed(provenance, "search_precision")
    if "pattern" in settings["params"]:
        return {"method": f"fixed stripes ({_entries(settings['params']['pattern'])})"}
    if not attack:
        return {"method": "precomputed"}
    if "function" in attack:
        return facts | {"method": f"{Path(attack['function']).name}({_entries(attack['options'])})", "selects": True}

    if attack.get("steps"):  # in case the history has been deleted
        facts["steps"] = attack["steps"]
    with suppress(*_UNREADABLE):
        facts["steps"] = settings.get("effort", {}).get("steps") or int(_history(sup)["step"].max())
    if "stripes" in attack:
        return facts | {"method": f"stripe search ({attack['stripes']}), whose steps are predictions"}

    shown = {key: attack[key] for key in ("alpha", "batch", "target", "second_start") if attack.get(key)}
    shown |= {key: value for key, value in settings.get("effort", {}).items() if key != "steps"}
    for name in ("start", "candidates"):
        if any(key.startswith(name) for key in provenance.get("inputs", ())):
            shown[name] = "other SUPs of the run"
    return facts | {
        "method": f"{attack.get('step_rule', 'clip')} ({_entries(shown)})",
        "end": _ENDS.get(settings.get("convergence"), "a fixed number of steps"),
        "selects": attack.get("selection", "best") == "best" or bool(attack.get("second_start")),
    }


def _entries(values: Mapping[str, Any]) -> str:
    texts = [f"{key} {_entries(value) if isinstance(value, Mapping) else value}" for key, value in values.items()]
    return ", ".join(texts)


def _history(sup: Path) -> pd.DataFrame:
    return pd.read_csv(sup.with_name("history.csv"))


def _effort(sup: Path) -> dict[str, int]:
    """Return the ``steps``, ``starts`` and ``batch`` of a SUP. Up to 0.14.0, they follow only from its history."""
    settings = read_json(sup.with_suffix(".json"))["settings"]
    if "effort" in settings:
        return dict(settings["effort"])
    history = _history(sup)
    batch = settings["params"]["attack"]["batch"]
    return {"steps": int(history["step"].max()), "starts": history["start"].nunique(), "batch": batch}


def _start(sup: Path) -> str:
    """Return the entry ``start`` of a SUP's header, or "unknown". ``read_tensors`` would import PyTorch."""
    with suppress(*_UNREADABLE), safe_open(sup, framework="numpy") as file:
        return str(json.loads(file.metadata()["supcore"])["start"])
    return "unknown"


def settings_of_table(table: str | Path) -> dict[str, Any]:
    """Return the ``settings`` in the metadata file of a finished table, or {} if that file is unreadable."""
    with suppress(*_UNREADABLE):
        return dict(read_json(Path(table).with_suffix(".json"))["settings"])
    return {}
