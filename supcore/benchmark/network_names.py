"""The name of the network in a result of the benchmark, for tables and for the files of its proofs."""

from collections.abc import Sequence
from pathlib import PurePath

from supcore.benchmark.result import Row
from supcore.evaluation.labels import network_label
from supcore.evaluation.miniatures import stored_miniature
from supcore.networks._spec.architecture import Architecture

# The matchers of stored results that are no networks of the library.
_NAMES = {"hitnet.onnx": "HITNet", "hitnet_int8.onnx": "HITNet int8", "SemiGlobalMatching": "SGM"}
# Weights that load by name, but are not those of the network's authors.
_RETRAINED = ("balanced", "defended", "distilled", "zerostereo")


def matcher_name(row: Row) -> str:
    """The printed name of a network, followed by that of its weights if these are a file or retrained, or their recipe.

    Examples:
        >>> matcher_name({"target": "anynet", "weights": "runs/fine-tuned.safetensors"})
        'AnyNet, fine-tuned'
        >>> matcher_name({"target": "aanet", "weights": "distilled"})
        'AANet, distilled'
        >>> matcher_name({"target": "my_module:MyNetwork", "weights": None})
        'MyNetwork'
        >>> matcher_name({"target": "repositories/GwcNet/mine.py:build", "weights": None})
        'GwcNet/mine.py:build'
    """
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
    if is_file or retraining(row) not in name:  # a configuration may have put it into the name of the network
        return f"{name}, {weights.stem}"
    return name


def retraining(row: Row) -> str:
    """The name of a row's weights if others than the network's authors have trained them; else empty."""
    weights = str(row.get("weights"))
    return weights if weights in _RETRAINED else ""


def name_of_code(target: str) -> str:
    """The name of a user's class. That of a function, such as ``build``, says nothing without its file and folder."""
    return Architecture(target).code_name


def distinct_name(row: Row, rows: Sequence[Row]) -> str:
    """The :func:`matcher_name`, with what tells it apart if another network among ``rows`` has the same."""
    name = matcher_name(row)
    namesakes = [other for other in rows if other["target"] != row["target"] and matcher_name(other) == name]
    if not namesakes:
        return name
    target, addition = split_target(row)
    if addition and all(split_target(other)[0] == target for other in namesakes):
        return f"{name} ({addition})"
    return str(row["target"])


def origin_name(row: Row) -> str:
    """The :func:`matcher_name` without the user's folders, for files that are passed on."""
    return PurePath(matcher_name(row)).name


def split_target(row: Row) -> tuple[str, str]:
    """The network as it was given, and what was added in parentheses to tell it from a namesake.

    Examples:
        >>> split_target({"target": "model (1).onnx"}), split_target({"target": "model (1).onnx (a (2).json)"})
        (('model (1).onnx', ''), ('model (1).onnx', 'a (2).json'))
    """
    architecture, addition = Architecture.split(row["target"])
    return architecture.name, addition
