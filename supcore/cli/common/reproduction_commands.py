"""Build the command lines stored in a benchmark result: to retrain the weights, rerun it, and confirm its errors."""

from __future__ import annotations

import shlex
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from click.core import ParameterSource

from supcore.cli.common.chosen_pairs import PairOptions
from supcore.data.encodings import range_text
from supcore.errors import SupError
from supcore.migrations.checkpoints import REMOVED_METHODS
from supcore.networks.spec.origin_and_options import origin_of
from supcore.training.defaults import METHOD
from supcore.utils.files import read_json, sha256

if TYPE_CHECKING:
    from supcore.benchmark.result import BenchmarkResult

COMMAND = "command"  # key of the command line in a weights file's header and in a rule's params


def add_commands(row: BenchmarkResult, network: str, weights: str | None, proofs: Path | None) -> None:
    """Add the command lines that rerun and confirm a benchmark result, using the running command's options.

    Args:
        row: the benchmark result of one network, modified in place.
        network: the value of ``--network``.
        weights: the value of ``--weights``.
        proofs: the folder that contains the saved worst-case perturbations, if any.
    """
    from supcore.networks.loading.building import option_names

    words = [*_as_given("open_data"), "--network", network]
    if weights:
        words += ["--weights", weights]
    for option in click.get_current_context().params["options"]:
        if option.partition("=")[0] in option_names(network):
            words += ["--option", option]
    words += _as_given("key", "as_published", "guard")
    if row["precision"] != "float32":
        words += ["--precision", row["precision"]]
    words += _as_given(*PairOptions.__dataclass_fields__, "despite_doubts")

    settings = [*_as_given("protocol", "effort", "pool", "training_data", "recipe"), "--seed", str(row["seed"])]
    # The defaults of these options depend on the machine.
    settings += ["--device", row["device"], "--breadth", str(row["breadth"])]
    row["command"] = shlex.join(["supcore", "benchmark", *words, *settings])
    if proofs is None:
        return
    every_proof = list(row["proofs"])
    for point in row["curve"]:
        every_proof += point["proofs"]
    for proof in every_proof:
        measured = ["--fold", str(proof["fold"]), "--metric", "bad1", "--sup", str(proofs / proof["file"])]
        proof["command"] = shlex.join(["supcore", "evaluate", *words, *_as_given("cache"), *measured])


def training_command(network: Any, weights: str | None) -> str | None:
    """Return the command that produced a weights file, from its header or its metadata file.

    Returns None if neither contains a command, or if the weights come from a method that the command no longer runs.
    """
    from supcore.networks.guard.network import unguarded

    if not weights or not Path(weights).is_file():
        return None
    origin = origin_of(unguarded(network))
    with suppress(OSError, ValueError, LookupError, TypeError, AttributeError, SupError):  # the metadata is untrusted
        if origin.command is None:
            command = _workflow_command(weights)
        elif origin.defense == METHOD or "--finished" in shlex.split(origin.command):  # a blend needs no training
            command = f"{_with_method(origin.command)} -o {shlex.quote(weights)}"
        else:
            return None
        if command.isprintable() and command.startswith(("supcore defend ", "snakemake ")):
            return shlex.join(shlex.split(command))  # quote each word, so that a shell cannot run a second command
    return None


def _with_method(command: str) -> str:
    """Add ``--method`` to a training command, so that it runs the same method whatever a release's default is."""
    if {"--method", "--finished"}.isdisjoint(shlex.split(command)):
        return f"{command} --method {METHOD}"
    return command


def _workflow_command(weights: str) -> str:
    """Return the command in the metadata file of a workflow's weights; empty if it would not reproduce them."""
    provenance = read_json(Path(weights).with_suffix(".json"))
    params = provenance["settings"]["params"]
    if provenance["artifacts"]["weights"]["sha256"] != sha256(weights):
        return ""
    if any(method in params.get("training", {}) for method in REMOVED_METHODS):
        return ""
    command: str = params[COMMAND]
    return command


def command_without_output() -> str:
    """Return the running command line without ``-o`` and ``--cache``, which do not affect the result."""
    context = click.get_current_context()
    names = [str(option.name) for option in context.command.params if option.name not in ("output", "cache")]
    return shlex.join(["supcore", str(context.command.name), *_as_given(*names)])


def benchmark_command(tuned: str, image_size: tuple[int, int] | None) -> str:
    """Return the benchmark command that compares the weights before and after ``supcore defend`` on unseen pairs.

    For a dataset with a default training split, the benchmark uses the dataset's other frames. Otherwise, the command
    contains placeholders such as ``OTHER_LEFT`` or ``OTHER_FRAMES`` for the user to fill in.
    """
    from supcore.evaluation.published.paper_datasets import training_split

    given = click.get_current_context().params
    words = [
        *_as_given("network", "weights"),
        "--guard" if given["guard"] else "--weights",
        tuned,
        *_as_given("options", "key", "as_published", "device"),
    ]
    if given["dataset"]:
        words += _as_given("dataset", "root", "layout_options")
        words += ["--split", "OTHER_FRAMES"] if given["split"] or not training_split(given["dataset"]) else []
    else:
        words += ["--left", "OTHER_LEFT", "--right", "OTHER_RIGHT"]
        words += ["--disparity", "OTHER_DISPARITY"] if given["disparity"] else []
    words += _as_given("disparity_scale", "focal_length", "baseline", "value_range")
    words += ["--image-size", "{}x{}".format(*image_size)] if image_size else _as_given("image_size")
    return shlex.join(["supcore", "benchmark", *words])


def _as_given(*names: str) -> list[str]:
    """Return the command-line tokens of the options in ``names`` (parameter names) that the user passed explicitly."""
    context = click.get_current_context()
    options = {option.name: option for option in context.command.params}
    words = []
    for name in names:
        if context.get_parameter_source(name) == ParameterSource.DEFAULT:
            continue
        flag = options[name].opts[0]
        value = context.params[name]
        if name in ("image_size", "crop_size"):
            value = "{}x{}".format(*value) if value else "stored"
        if name == "value_range":
            value = range_text(value)
        for each in value if options[name].multiple and isinstance(value, tuple) else [value]:
            words += [flag] if each is True else [flag, str(each)]
    return words
