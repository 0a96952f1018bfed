"""The commands in a result of ``supcore benchmark``: those that make its weights, repeat it, and confirm it."""

import shlex
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from click.core import ParameterSource

from supcore.cli.common.chosen_pairs import PairOptions
from supcore.data.encodings import range_text
from supcore.errors import SupError
from supcore.files import read_json, sha256
from supcore.networks._spec.origin import origin_of

if TYPE_CHECKING:
    from supcore.benchmark.result import Row

COMMAND = "command"  # its key in the header of weights, and among the params of a rule


def add_commands(row: "Row", network: str, weights: str | None, proofs: Path | None) -> None:
    """Add the commands to one network's row, with the options of the running command.

    Args:
        row: the result.
        network: its ``--network``.
        weights: its ``--weights``.
        proofs: the folder that its perturbations were written to, if any.
    """
    from supcore.networks.loading.building import option_names

    words = [*_as_given("open_data"), "--network", network]
    if weights:
        words += ["--weights", weights]
    for option in click.get_current_context().params["options"]:
        if option.partition("=")[0] in option_names(network):
            words += ["--option", option]
    words += _as_given("key", "as_published")
    if row["precision"] != "float32":
        words += ["--precision", row["precision"]]
    words += _as_given(*PairOptions.__dataclass_fields__, "despite_doubts")

    settings = [*_as_given("protocol", "effort", "pool", "training_data", "recipe"), "--seed", str(row["seed"])]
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
    """The command that has made a file of weights, if the file or its provenance tells."""
    if not weights or not Path(weights).is_file():
        return None
    command = origin_of(network).command
    with suppress(OSError, ValueError, LookupError, TypeError, AttributeError, SupError):  # anybody may have written it
        if command is None:
            provenance = read_json(Path(weights).with_suffix(".json"))
            is_of_these = provenance["artifacts"]["weights"]["sha256"] == sha256(weights)
            command = provenance["settings"]["params"][COMMAND] if is_of_these else ""
        else:
            command += f" -o {shlex.quote(weights)}"
        if command.isprintable() and command.startswith(("supcore defend ", "snakemake ")):
            return shlex.join(shlex.split(command))  # so that a shell takes all of it as words of that command
    return None


def command_without_output() -> str:
    """The running command with the options that the user has given, except for places that decide no result."""
    context = click.get_current_context()
    names = [str(option.name) for option in context.command.params if option.name not in ("output", "cache")]
    return shlex.join(["supcore", str(context.command.name), *_as_given(*names)])


def benchmark_command(tuned: str, image_size: tuple[int, int] | None) -> str:
    """For ``supcore defend``: the benchmark of the weights before and after, on pairs like those of the training.

    A data set has other frames, unless the user has chosen a split. Otherwise capitals stand for the user's pairs.
    """
    from supcore.evaluation.published.paper_data import training_split

    given = click.get_current_context().params
    words = [
        *_as_given("network", "weights"),
        "--weights",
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
    return shlex.join(["supcore", "benchmark", *words, "--effort", "3"])


def mixing_command(finished: Path) -> str:
    """For ``supcore defend``: the command that gives its result another share of the original weights."""
    words = _as_given("network", "weights", "options", "key", "as_published", "cache", "device", "seed")
    words += ["--finished", str(finished), "--original-share", "0.5"]
    return shlex.join(["supcore", "defend", *words, "-o", str(finished.with_stem(f"{finished.stem}_mixed"))])


def _as_given(*names: str) -> list[str]:
    """The words of those options of the running command that the user has given, by the names of their arguments."""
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
