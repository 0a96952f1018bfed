"""Validate, merge, classify and format leaderboard rows."""

from collections.abc import Mapping, Sequence
from itertools import chain
from pathlib import PurePath
from typing import Any, Final, Literal, cast

import pandas as pd
from pydantic import TypeAdapter, ValidationError

from supcore.attack.options import STILL_GROWING
from supcore.benchmark.result import BenchmarkResult, Point, is_far_ahead
from supcore.benchmark.version import SAME_TEST, retired_protocol
from supcore.errors import sanitized
from supcore.evaluation.intervals import FEWEST_IMAGES
from supcore.networks.spec.architecture import Architecture
from supcore.reporting.leaderboards.full_resolution import (
    cost_caveat,
)

# Column headings of the errors other than the worst error. In files, the error under stripes is called `waves`.
HEADINGS = {
    "clean": "clean",
    "noise": "noise",
    "white_box": "white-box",
    "transfer": "transfer",
    "waves": "stripes",
    "per_image": "single pairs",
    "per_image_bound": "single pairs",
    "found": "found",
    "worst_as_newcomer": "ranked by",
    "worst_bad1": "bad-1",
    "constant": "constant",
    "whole_clean": "whole clean",
    "whole_attacked": "whole attacked",
}
# Errors that are maxima over several attacks. When benchmark runs are merged, the maximum over all runs is used.
_LARGEST: Final = ("white_box", "waves", "found", "scene_stripes")
# Required keys, which all versions of supcore write.
_KEYS_OF_POINT = ("epsilon", "worst", "worst_ci")
_KEYS_OF_ROW = (*_KEYS_OF_POINT, "dataset", "reference", "target", "worst_source", "worst_size", "n_images", "n_sups")
_CONTROLS = ("clean", "noise", "white_box", "transfer")
_VALIDATOR = TypeAdapter(BenchmarkResult)
# The groups of a leaderboard in the order of display, see `standing`. Only the first and the last contain ranks.
STANDINGS = ("", "no ground truth", "earlier protocol", "at least", "transfer only")
NEW_TRAINING = (
    "Retraining on a different CPU produces different weights, whose worst error may differ by several percentage "
    "points. The saved worst-case perturbations confirm the errors only for the weights that were tested."
)
# Display terms for terminals and pages. Files and piped output keep the keys, because scripts depend on them.
_TERMS = {
    "single pairs": "per-image",
    "decoy gradient": "obfuscated gradient",
    "SUPs made on it do no more than random noise": "White-box SUPs are barely more effective than random noise",
    "SUPs made on it do less than plain stripes": "White-box SUPs are less effective than plain stripes",
    "SUPs made on": "SUPs optimized on",
}


# ---- values ----------------------------------------------------------------------------------------------------------
def checked(entry: Mapping[str, Any]) -> BenchmarkResult:
    """Validate a row read from an untrusted file, and fill in defaults for missing optional entries.

    Raises:
        AttributeError, KeyError, TypeError, ValueError: ``entry`` is not a valid row.
    """
    try:
        # Preserve the file's key order, which determines the order of additional CSV columns.
        row = cast(BenchmarkResult, {**entry, **_VALIDATOR.validate_python(entry)})
    except ValidationError as error:
        first = error.errors()[0]
        raise ValueError(sanitized(f"{'.'.join(map(str, first['loc']))}: {first['msg']}", 200)) from None
    _require(row, *_KEYS_OF_ROW, *_CONTROLS)
    if "trainings" in row or "shipped" in row:
        _require(row, "recipe")
    for point in row.get("curve", []):
        _require(point, *_KEYS_OF_POINT, "proofs")

    row.setdefault("waves", None)
    row.setdefault("worst_seed", None)
    row.setdefault("warnings", [])
    row.setdefault("conditions", {})
    row.get("curve", []).sort(key=lambda point: float(point["epsilon"]))
    if row["n_images"] < FEWEST_IMAGES:
        for point in (row, *row.get("curve", [])):
            point["worst_ci"] = None  # an interval over so few images is unreliable
        if "worst_as_newcomer_ci" in row:
            row["worst_as_newcomer_ci"] = None
    return row


def _require(entries: Point, *keys: str) -> None:
    for key in keys:
        if key not in entries:
            raise KeyError(key)


def curve_of(row: BenchmarkResult) -> dict[str, Point]:
    """Return ``worst`` and ``worst_ci`` for each epsilon, in increasing order. Older rows have only one epsilon."""
    return {point["epsilon"]: point for point in (*row.get("curve", []), row)}


def ranked_error(row: BenchmarkResult) -> tuple[float, list[float] | None]:
    """Return the D1 (%) by which a row is ranked, and its confidence interval.

    For a benchmark result, it excludes stored perturbations of the same weights, because a new network has none.
    """
    error = row.get("worst_as_newcomer")
    if error is None or "worst_as_newcomer_ci" not in row:
        return row["worst"], row["worst_ci"]
    return error, row["worst_as_newcomer_ci"]


def earlier_protocol(row: BenchmarkResult) -> int | None:
    """Return the number of a row's protocol if it is no longer run, and None for any other row."""
    return retired_protocol(row.get("conditions", {}).get("benchmark"))


def is_same_test(first: BenchmarkResult, second: BenchmarkResult) -> bool:
    """Return whether two benchmark results differ at most in the strength of their protocols' attacks."""
    conditions = [first["conditions"], second["conditions"]]
    if {each.get("benchmark") for each in conditions} <= SAME_TEST:
        conditions = [each | {"benchmark": ""} for each in conditions]
    return conditions[0] == conditions[1]


def per_image_bound(row: BenchmarkResult) -> float:
    """Return a lower bound on D1 under per-image attacks on all pairs. Older rows fall back to the worst SUP error."""
    return float(row.get("per_image_bound", row["worst"]))


def pool_cell(row: BenchmarkResult) -> str:
    """Return how the perturbation pool was evaluated. Older rows default to "raced" if they have ``proofs``, or "-"."""
    return str(row.get("pool", "raced" if "proofs" in row else "-"))


def repeating_command(row: BenchmarkResult) -> str:
    """Return a row's ``command``, with ``--protocol`` if the command would otherwise run a newer protocol."""
    protocol = earlier_protocol(row)
    if protocol is None or " --protocol " in row["command"]:
        return row["command"]
    return f"{row['command']} --protocol {protocol}"


def retraining_command(row: BenchmarkResult) -> str:
    """Return a row's ``made_by``; empty if it names no method, because the default method differs between releases."""
    command = row.get("made_by", "")
    if command.startswith("supcore defend ") and " --method " not in command and " --finished " not in command:
        return ""
    return command


def has_own_weights(row: BenchmarkResult) -> bool:
    """Return whether a row's weights are a local file of the submitter, which other users cannot download."""
    weights = str(row.get("weights") or "")
    return bool(PurePath(weights).suffix) and "://" not in weights


# ---- network identity ------------------------------------------------------------------------------------------------
def is_same_network(first: BenchmarkResult, second: BenchmarkResult) -> bool:
    """Return whether two rows have equal weights, options, precision and code. Older results lack the last two."""
    if first.get("precision", "float32") != second.get("precision", "float32"):
        return False
    if "code_hash" in first and "code_hash" in second and first["code_hash"] != second["code_hash"]:
        return False
    return first.get("weights_hash") == second.get("weights_hash") and _options(first) == _options(second)


def _options(row: BenchmarkResult) -> Any:
    """Return the network options for comparison. The path of a model file is ignored if its hash is available."""
    options = row.get("options")
    if isinstance(options, dict) and "sha256" in options:
        return options | {"path": None}
    return options


def merge_seeds(rows_by_file: Mapping[str, Sequence[BenchmarkResult]]) -> dict[str, list[BenchmarkResult]]:
    """Merge all benchmark runs of each network into one row, listed under the file that contains the first run.

    The merged row is based on the run with the largest worst error, and includes the largest errors and all warnings of
    any run. With several seeds, it also contains ``n_seeds`` and ``worst_lowest``, the smallest worst error. A run of
    an earlier protocol is dropped if the network has been measured again.
    """
    every_row = list(chain.from_iterable(rows_by_file.values()))

    # Each group contains the file of its first row, and the rows of one network.
    groups: list[tuple[str, list[BenchmarkResult]]] = []
    for path, rows in rows_by_file.items():
        for row in rows:
            if any(_replaces(other, row) for other in every_row):
                continue
            for _, group in groups:
                if all(_is_other_run(row, member) for member in group):
                    group.append(row)
                    break
            else:
                groups.append((path, [row]))

    merged: dict[str, list[BenchmarkResult]] = {path: [] for path in rows_by_file}
    for path, group in groups:
        merged[path].append(_merged(group))
    return merged


def _replaces(new: BenchmarkResult, old: BenchmarkResult) -> bool:
    """Return whether ``new`` repeats the test of ``old`` with the current protocol instead of an earlier one."""
    if earlier_protocol(new) or not earlier_protocol(old) or not is_same_test(new, old):
        return False
    return _is_other_run(new, old | {"conditions": new["conditions"]})


def _is_other_run(first: BenchmarkResult, second: BenchmarkResult) -> bool:
    """Return whether two rows are benchmark runs of the same network on the same pairs. A missing seed means 0."""
    if any(first.get(key) != second.get(key) for key in ("dataset", "epsilon", "conditions", "tested_by")):
        return False
    if without_path(first) != without_path(second):
        return False
    # Without a weights hash, require different seeds: otherwise the rows may be two networks with the same name.
    is_repeated = "weights_hash" in first or first.get("seed", 0) != second.get("seed", 0)
    return is_repeated and is_same_network(first, second)


def without_path(row: BenchmarkResult) -> str:
    """Return the network name, omitting the path of its ONNX or Python file if the row stores the file's hash."""
    architecture = Architecture(str(row["target"]))
    options = row.get("options")
    if architecture.is_onnx and isinstance(options, dict) and options.get("sha256"):
        return ".onnx"
    if architecture.is_in_source_file and row.get("code_hash"):
        return f".py:{architecture.builder}"
    return architecture.name


def _merged(rows: Sequence[BenchmarkResult]) -> BenchmarkResult:
    """Merge several benchmark runs of the same network into one row."""
    if len(rows) == 1:
        return rows[0]
    by_seed = sorted(rows, key=lambda row: row.get("seed", 0))
    merged: BenchmarkResult = {"seed": 0, **max(by_seed, key=lambda row: row["worst"])}
    for name in _LARGEST:
        if name in merged:
            errors = [row.get(name) for row in rows]
            merged[name] = max((error for error in errors if error is not None), default=None)
    if "effort" in merged:
        merged["effort"] = max(row.get("effort", 0) for row in rows)
    merged |= _of_strongest_per_image(by_seed) | _merged_curve(by_seed)
    if "convergence" in merged:
        decisive = max(by_seed, key=lambda row: (ranked_error(row)[0], row.get("convergence") != "growing"))
        merged |= _only(decisive, "worst_as_newcomer", "worst_as_newcomer_ci", "convergence")
    if any("per_image_bound" in row for row in rows):
        merged["per_image_bound"] = max(map(per_image_bound, rows))
    for row in rows:
        if "recipe" in row:  # the recipe may be specified in only some of the runs
            merged.setdefault("recipe", row["recipe"])
        if "original_hash" in row:
            merged.setdefault("original_hash", row["original_hash"])
        if merged.get("whole_clean") is None and "whole_clean" in row:  # the clean error is equal in all runs
            merged["whole_clean"] = row["whole_clean"]
    if any(row.get("shipped") for row in rows):
        merged["shipped"] = True
    if any(row.get("pool") == "measured" for row in rows):
        merged["pool"] = "measured"
    merged["warnings"] = sentences_of(by_seed, "warnings")
    seeds = {row.get("seed", 0) for row in rows}
    if len(seeds) > 1:
        merged["n_seeds"] = len(seeds)
        merged["worst_lowest"] = min(row["worst"] for row in rows)
    return merged


def sentences_of(rows: Sequence[BenchmarkResult], key: Literal["warnings", "doubts"]) -> list[str]:
    """Collect the warnings or failed plausibility checks (``doubts``) of several rows, in order, without duplicates."""
    sentences = []
    for row in rows:
        sentences += row.get(key, [])
    return list(dict.fromkeys(sentences))


def _of_strongest_per_image(rows: Sequence[BenchmarkResult]) -> BenchmarkResult:
    """Return the largest per-image error of any run, with that run's pair count and worst SUP error on these pairs."""
    attacked = [row for row in rows if row.get("per_image") is not None]
    if not attacked:
        return {}
    strongest = max(attacked, key=lambda row: row["per_image"] or 0.0)
    return _only(strongest, "per_image", "per_image_pairs", "worst_on_per_image_pairs")


def _only(row: BenchmarkResult, *keys: str) -> BenchmarkResult:
    return cast(BenchmarkResult, {key: row.get(key) for key in keys if key in row})


def _merged_curve(rows: Sequence[BenchmarkResult]) -> BenchmarkResult:
    """Merge the runs' curves by taking the largest error at each epsilon. Return {} if there is only one epsilon."""
    points: dict[str, Point] = {}
    for row in rows:
        own_point: Point = _only(row, *_KEYS_OF_POINT, "proofs")
        for point in row.get("curve", [own_point]):
            if point["epsilon"] not in points or point["worst"] > points[point["epsilon"]]["worst"]:
                points[point["epsilon"]] = point
    if len(points) == 1:
        return {}
    return {"curve": [points[epsilon] for epsilon in sorted(points, key=float)]}


# ---- reliability of the worst error ----------------------------------------------------------------------------------
def standing(row: BenchmarkResult) -> str:
    """Return why a row is not ranked with the others, as one of ``STANDINGS``; "" if it is."""
    if row["white_box"] is None and row.get("waves") is None:
        return "transfer only"
    if reservations(row):
        return "at least"
    if earlier_protocol(row):
        return "earlier protocol"
    return "no ground truth" if row.get("reference") == "clean" else ""


def has_rank(row: BenchmarkResult) -> bool:
    """Return whether a row is ranked. Networks that faced only transferred SUPs are ranked among themselves."""
    return standing(row) in ("", "transfer only") and row.get("reference") != "clean"


def reservations(row: BenchmarkResult) -> list[str]:
    """Return sentences that explain why the worst error may be greatly underestimated."""
    if row["warnings"]:
        return list(row["warnings"])
    if row["white_box"] is None and "effort" not in row:  # unlike the benchmark, a workflow run may omit that attack
        return ["The run has no white-box SUP for this network."]
    if row["white_box"] is None:
        return ["The network provides no gradients, so it was not tested with a white-box SUP."]
    if row.get("effort", 1) < 1:
        return [
            f"The network was attacked with an effort of {row['effort']:g}, but a rank requires an effort of at least "
            "1."
        ]
    if row.get("convergence") == "growing":
        return [f"{STILL_GROWING.capitalize()}."]
    if "convergence" in row and row["convergence"] is None:
        return ["The gradient failed before the error had stopped growing."]
    error, _ = ranked_error(row)
    if is_far_ahead(row["worst"], error):
        return [f"The benchmark reaches only {error:.1f} % without the stored perturbations for these weights."]
    return []


def caveats(row: BenchmarkResult, rows: Sequence[BenchmarkResult] = ()) -> list[str]:
    """Return short labels for a row's caveats, most serious first. ``rows`` is searched for the original network."""
    words = [warning.partition(":")[0] for warning in row["warnings"]]
    if row.get("doubts"):
        words.append("doubt")
    if row["white_box"] is None:
        words.append("no gradients")
    if row.get("effort", 1) < 1:
        words.append("low effort")
    elif row.get("convergence") == "growing":
        words.append("still growing")
    if row.get("reference") == "clean":
        words.append("no ground truth")
    if cost_caveat(row, rows):
        words.append("clean cost")
    if pool_caveat(row):
        words.append("behind pool")
    if earlier_protocol(row):
        words.append(f"protocol {earlier_protocol(row)}")
    return words


def pool_caveat(row: BenchmarkResult) -> str:
    """Return a note if the run's attacks are much weaker than the perturbation pool, or "". The rank is unaffected."""
    found = row.get("found")
    if found is None or not is_far_ahead(row["worst"], found):
        return ""
    return (
        f"The attacks of this run reach only {found:.1f} %, whereas the pool reaches {row['worst']:.1f} %, so a "
        "stronger perturbation is likely to exist."
    )


def has_seen_the_data(row: BenchmarkResult) -> bool:
    """Return whether a network on the public leaderboard is known to have been trained on a benchmark dataset."""
    trained_on = row.get("trained_on", "unknown")
    if "proofs" in row:  # only results of benchmark protocol version 3 or later contain `proofs`
        return "ETH3D" in trained_on
    return trained_on not in ("unknown", "neither")


# ---- cells -----------------------------------------------------------------------------------------------------------
def worst_cell(row: BenchmarkResult) -> str:
    """Format the worst error and its interval, prefixed with "at least" if it may be greatly underestimated."""
    cell = f"{row['worst']:.1f}"
    if row["worst_ci"]:
        low, high = row["worst_ci"]
        cell += f" [{low:.1f}, {high:.1f}]"
    return f"at least {cell}" if standing(row) == "at least" else cell


def curve_cells(row: BenchmarkResult, rows: Sequence[BenchmarkResult], heading: str) -> dict[str, str]:
    """Format a row's worst error at each smaller epsilon in ``rows``. ``heading`` has a ``{}`` for the epsilon."""
    epsilons: set[str] = set()
    for other in rows:
        epsilons.update(point["epsilon"] for point in other.get("curve", [])[:-1])
    curve = {point["epsilon"]: point for point in row.get("curve", [])}
    cells = {}
    for epsilon in sorted(epsilons, key=float):
        cells[heading.format(epsilon)] = f"{curve[epsilon]['worst']:.1f}" if epsilon in curve else "–"
    return cells


def ranked_cells(row: BenchmarkResult, rows: Sequence[BenchmarkResult]) -> dict[str, str]:
    """Format the :func:`ranked_error` as a cell, unless it is the worst error in all ``rows``."""
    if all(ranked_error(other)[0] == other["worst"] for other in rows):
        return {}
    return {HEADINGS["worst_as_newcomer"]: f"{ranked_error(row)[0]:.1f}" if has_rank(row) else "-"}


def gray_levels(epsilon: str) -> str:
    """Format an epsilon as gray levels of an 8-bit image.

    Examples:
        >>> gray_levels("0.005")
        '1.3 gray levels'
    """
    return f"{round(255 * float(epsilon) + 1e-9, 1)} gray levels"


def smallest_in_words(row: BenchmarkResult) -> str:
    """Return a sentence fragment that describes the effect of the smallest epsilon measured for a row."""
    epsilon, point = next(iter(curve_of(row).items()))
    change = f"a perturbation of {gray_levels(epsilon)} out of 255 (epsilon {epsilon})"
    if row["clean"] is None:
        return f"{change} changes at least {point['worst']:.1f} % of the disparities by more than 3 px."
    return f"{change} raises D1 from {row['clean']:.1f} % to at least {point['worst']:.1f} %."


def in_words(text: str) -> str:
    """Translate the terms in a heading or stored warning to the wording used in terminals and pages."""
    for stored, term in _TERMS.items():
        text = text.replace(stored, term)
    return text


def fitted(table: pd.DataFrame, width: int, dispensable: Sequence[str]) -> pd.DataFrame:
    """Drop ``dispensable`` columns, in order, until the table fits into a terminal of ``width`` characters."""
    table = table.rename(columns=in_words).replace({"caveat": {"doubt": "failed check"}})
    for column in dispensable:
        if len(table.to_string(index=False).partition("\n")[0]) > width:
            table = table.drop(columns=column, errors="ignore")
    return table


def error_cells(row: BenchmarkResult, keys: Sequence[str]) -> dict[str, str]:
    """Format the errors selected by ``keys`` as cells, keyed by column heading."""
    return {HEADINGS[key]: "–" if row.get(key) is None else f"{row.get(key):.1f}" for key in keys}
