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

import supcore
from supcore.evaluation.sup_names import epsilon_text
from supcore.utils.files import read_json

_UNREADABLE = (OSError, ValueError, TypeError, KeyError, AttributeError, SafetensorError)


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
        A mapping with six entries. ``version`` is the version of supcore.
        ``networks`` contains the fixed input ``size``, ``is_gray`` and the ``precision``
        of each network, as far as they are recorded. ``precisions`` maps each precision other than float32 to the
        sources that use it. ``starts`` lists the SUPs with two initializations, each with the ``start`` that was kept.
        ``growing`` lists the source, size, epsilon and seed of each SUP that had not converged at its limit.
        ``efforts`` lists the same four values for each SUP of ``multistart``, followed by its ``effort``.
    """
    networks: dict[str, dict[str, Any]] = {}
    for file in map(Path, records):
        with suppress(*_UNREADABLE):
            provenance = read_json(file.with_suffix(".json"))
            facts = networks.setdefault(file.parents[1].name, {})
            facts |= provenance["settings"].get("network_input", {})
            facts["precision"] = provenance["device"].get("reported_precision") or provenance["device"]["precision"]

    precisions: dict[str, set[str]] = {}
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
            precision = provenance["device"].get("search_precision") or provenance["device"]["precision"]
            precisions.setdefault(precision, set()).add(source)
        if methods[source].get("step_rule") == "multistart":
            with suppress(*_UNREADABLE):
                efforts.append([source, size, epsilon, int(seed), _effort(file)])
        if methods[source].get("second_start"):
            starts.append(
                {"source": source, "size": size, "epsilon": epsilon, "seed": int(seed), "start": _start(file)}
            )

    precisions.pop("float32", None)
    return {
        "networks": networks,
        "precisions": {precision: sorted(sources) for precision, sources in precisions.items()},
        "starts": starts,
        "growing": growing,
        "efforts": efforts,
        "version": supcore.__version__,
    }


def _effort(sup: Path) -> dict[str, int]:
    """Return the ``steps``, ``starts`` and ``batch`` of a SUP. Up to 0.14.0, they follow only from its history."""
    settings = read_json(sup.with_suffix(".json"))["settings"]
    if "effort" in settings:
        return dict(settings["effort"])
    history = pd.read_csv(sup.with_name("history.csv"))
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
