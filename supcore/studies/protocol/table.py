"""State the protocol of a run: one fixed paragraph, and tables of what its evaluations and perturbations recorded.

How a result was computed is read from its record, by ``recorded.py``, because a kept result may predate today's
defaults. Only the names of its pairs and weights come from the configuration, by ``facts.py``; the fingerprint of a
current result guarantees that they are the same.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any

from supcore import reporting
from supcore.evaluation.columns import CLEAN
from supcore.evaluation.display_names import attacked_by, display_name, ordered
from supcore.evaluation.sup_names import epsilon_text
from supcore.studies.captions import MODES, listed, seeds_in_words, shapes_in_words

if TYPE_CHECKING:
    import pandas as pd

    from supcore.reporting.tabular.printed_protocol import Protocol, Row

_Facts = Mapping[str, Any]

_PARAGRAPH = (
    "D1 is the percentage of pixels whose disparity error exceeds both 3 px and 5 % of the reference disparity. A "
    "stereoscopic universal perturbation (SUP) is the same for all stereo pairs. It adds to each view a tile that is "
    "repeated over the image, and its L∞ norm is bounded by ε, for intensities in [0, 1]. Random noise of ±ε is the "
    "control. The following tables list what each result has recorded."
)
_SEEN = {"trained": "yes", "taught": "by its teacher", "unknown": "unknown"}
_GUARDS = {
    True: "guard; its fallback was trained on KITTI and Middlebury, and is for non-commercial use only",
    False: "guard with a fallback of its own",
}
_MISSING = "not recorded"


def protocol(table: pd.DataFrame, settings: _Facts) -> Protocol | None:
    """Describe how the errors of a transfer table were measured. Return None if the study's settings do not say."""
    from supcore.reporting.tabular.printed_protocol import Protocol  # it imports pandas, which planning does not need

    if "images" not in settings or table.empty:
        return None
    rows = reporting.with_attacked_targets(reporting.by_best_reference(table[table["n_images"] > 0]))
    tables = {"Evaluations": _evaluations(rows, settings), "Perturbations": _perturbations(rows, settings)}
    return Protocol(_PARAGRAPH, {title: _merged(entries) for title, entries in tables.items()})


def _merged(entries: Iterable[Row]) -> list[Row]:
    """Join the rows that differ only in their first column."""
    names: dict[tuple[tuple[str, str], ...], list[str]] = {}
    heading = ""
    for entry in entries:
        (heading, name), *rest = entry.items()
        names.setdefault(tuple(rest), []).append(name)
    return [{heading: "; ".join(of_row), **dict(rest)} for rest, of_row in names.items()]


def _distinct(records: Iterable[_Facts], key: str) -> str:
    return ", ".join(dict.fromkeys(str(record[key]) for record in records if record.get(key)))


def _computed(records: Iterable[_Facts]) -> Row:
    """Return the columns that state with what some results were computed."""
    return {key: _distinct(records, key) or _MISSING for key in ("precision", "device", "supcore")}


def _evaluations(rows: pd.DataFrame, settings: _Facts) -> Iterator[Row]:
    """Yield a row for each dataset and network."""
    recorded = settings.get("recorded", {})
    for (dataset,), of_dataset in reporting.groups(rows, ["dataset"]):
        images = settings["images"][dataset]
        has_truth = (of_dataset["reference"] != "clean").any()
        findings = settings.get("training", {}).get(dataset, {})
        for network in ordered(of_dataset["target"]):
            inputs = recorded.get("networks", {}).get(network, {})
            changes = []
            if inputs.get("size") not in (None, images.get("sides")):
                changes.append("resized to {} × {} pixels".format(*inputs["size"]))
            if inputs.get("is_gray") or network in settings.get("gray", ()):
                changes.append("converted to gray")
            code = f"{MODES[settings['mode']]} the original code of Berger et al. (CVPR 2022)"
            seen = [words for finding, words in _SEEN.items() if network in findings.get(finding, ())]
            is_unattacked = network in settings.get("unattacked_weights", {}).get(dataset, ())
            yield {
                "network": display_name(network),
                "test pairs": f"{images['frames']} of {display_name(dataset)}, {images['size']}",
                "reference": images["truth"] if has_truth else "the clean prediction",
                "perturbed images": listed(changes),
                "runs": code if network in settings.get("in_mode", ()) else "",
                "defense": _GUARDS.get(settings.get("guarded", {}).get(network), ""),
                "weights": "other than those attacked" if is_unattacked else "",
                "trained on test frames": seen[0] if seen else "not known to be",
                **_computed(recorded.get("evaluations", {}).get(dataset, {}).get(network, [])),
            }


def _perturbations(rows: pd.DataFrame, settings: _Facts) -> Iterator[Row]:
    """Yield a row for each source, size and epsilon."""
    methods = settings.get("methods", {})
    recorded = settings.get("recorded", {}).get("sups", [])
    for source in ordered((set(rows["source"]) - {CLEAN}) & methods.keys()):
        method = methods[source]
        for (size, epsilon), sups in reporting.groups(rows[rows["source"] == source], ["size", "epsilon"]):
            records = [record for *name, record in recorded if name == [source, size, epsilon]]
            counts = sorted(record["steps"] for record in records if "steps" in record)
            selects = "validation" in method and any(record.get("selects") for record in records)
            yield {
                "source": display_name(source),
                "shape": listed(shapes_in_words(sups, settings)),
                "ε": epsilon_text(epsilon),
                "method": _distinct(records, "method") or _MISSING,
                "pairs": _training_pairs(source, set(rows["dataset"]), settings),
                "selected on": _pairs(method["validation"]) if selects else "",
                "runs": seeds_in_words(sups) if "dataset" in method else "",
                "steps": " to ".join(map(str, dict.fromkeys(counts[:1] + counts[-1:]))),
                "end": _distinct(records, "end"),
                **(_computed(records) if "dataset" in method else dict.fromkeys(_computed([]), "")),
            }


def _pairs(split: _Facts) -> str:
    return f"{split['frames']} of {display_name(split['dataset'])}"


def _training_pairs(source: str, tested: set[str], settings: _Facts) -> str:
    """Describe the pairs that a source was optimized on; "" if it has none."""
    method = settings["methods"][source]
    if "dataset" not in method:
        return ""
    pairs = ", ".join(filter(None, [_pairs(method), method.get("size")]))
    if tested.intersection(method["tested"]):
        pairs += ", which include test frames"

    # A network with a fixed input size is attacked on whole pairs. Only an evaluation records that size.
    inputs = {name: settings.get("recorded", {}).get("networks", {}).get(name, {}) for name in attacked_by(source)}
    if not method.get("crops") or any(facts.get("size") for facts in inputs.values()):
        return f"whole pairs: {pairs}"
    is_unknown = any("size" not in facts and name in settings.get("external", ()) for name, facts in inputs.items())
    return f"{method['crops']}{', or whole pairs if the input size is fixed' if is_unknown else ''}: {pairs}"
