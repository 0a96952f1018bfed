"""Derive a network's display name from a benchmark result, for tables and for the names of saved perturbations."""

from collections.abc import Sequence
from pathlib import PurePath

from supcore.benchmark.result import BenchmarkResult
from supcore.evaluation.display_names import network_label
from supcore.evaluation.miniatures import stored_miniature
from supcore.networks.spec.architecture import Architecture

# The display names of stereo methods that occur in stored results, but are not built-in networks.
_NAMES = {"hitnet.onnx": "HITNet", "hitnet_int8.onnx": "HITNet int8", "SemiGlobalMatching": "SGM"}
# The names of weights that were not trained by the network's authors.
_RETRAINED = ("balanced", "defended", "defended_kitti", "distilled", "zerostereo")


def matcher_name(row: BenchmarkResult) -> str:
    """Return a network's display name, followed by its training recipe or the name of custom or retrained weights.

    Examples:
        >>> matcher_name({"target": "anynet", "weights": "runs/fine-tuned.safetensors"})
        'AnyNet, fine-tuned'
        >>> matcher_name({"target": "aanet", "weights": "distilled"})
        'AANet, distilled'
        >>> matcher_name({"target": "my_module:MyNetwork", "weights": None})
        'MyNetwork'
        >>> matcher_name({"target": "repositories/GwcNet/mine.py:build", "weights": None})
        'GwcNet/mine.py:build'
        >>> matcher_name({"target": "anynet", "weights": "kitti15", "guard": {"version": 1}})
        'AnyNet, guarded'
    """
    return with_guard(_unguarded_name(row), row)


def with_guard(name: str, row: BenchmarkResult) -> str:
    """Append "guarded" to the name of a guarded network, unless its configured name already ends with this word."""
    if "guard" not in row:
        return name
    return f"{name.removesuffix(' guarded').removesuffix(',')}, guarded"


def _unguarded_name(row: BenchmarkResult) -> str:
    target, _ = split_target(row)
    architecture = Architecture(target)
    name = architecture.builder
    if name in _NAMES:
        name = _NAMES[name]
    elif architecture.is_imported:
        name = architecture.code_name
    elif not architecture.is_onnx:
        name = network_label(name, stored_miniature(name, row.get("options")))
    if row.get("trainings") or row.get("shipped"):
        return f"{name}, {row['recipe']}"
    weights = PurePath(str(row.get("weights") or ""))
    is_file = weights.suffix or len(weights.parts) > 1
    if is_file or retraining(row) not in name:  # a configured network name may already include the weights' name
        return f"{name}, {weights.stem}"
    return name


def retraining(row: BenchmarkResult) -> str:
    """Return the name of a row's weights if they were not trained by the network's authors, or an empty string."""
    weights = str(row.get("weights"))
    return weights if weights in _RETRAINED else ""


def distinct_name(row: BenchmarkResult, rows: Sequence[BenchmarkResult]) -> str:
    """Return the :func:`matcher_name`, disambiguated if another network in ``rows`` has the same name."""
    name = matcher_name(row)
    namesakes = [other for other in rows if other["target"] != row["target"] and matcher_name(other) == name]
    if not namesakes:
        return name
    target, addition = split_target(row)
    if addition and all(split_target(other)[0] == target for other in namesakes):
        return f"{name} ({addition})"
    return str(row["target"])


def origin_name(row: BenchmarkResult) -> str:
    """Return the :func:`matcher_name` without the user's directory names, for use in files that may be shared."""
    return PurePath(matcher_name(row)).name


def split_target(row: BenchmarkResult) -> tuple[str, str]:
    """Split a row's ``target`` into the network as specified and the parenthesized suffix that disambiguates it.

    Examples:
        >>> split_target({"target": "model (1).onnx"}), split_target({"target": "model (1).onnx (a (2).json)"})
        (('model (1).onnx', ''), ('model (1).onnx', 'a (2).json'))
    """
    architecture, addition = Architecture.split(row["target"])
    return architecture.name, addition
