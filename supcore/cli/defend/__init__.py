"""``supcore defend``: make a network robust by fine-tuning it on perturbed pairs.

The command calls :func:`supcore.defend`. With ``--finished``, ``blend_weights`` blends fine-tuned and original
weights.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from supcore.cli.common.chosen_pairs import PairOptions, take_pair_options
from supcore.cli.common.doubts import doubts_option, recorded_doubts
from supcore.cli.common.options import (
    Epsilon,
    FiniteRange,
    Size,
    chosen_network,
    continuable,
    dataset_options,
    examples,
    image_size_option,
    is_given,
    network_options,
    optional_pair_options,
    output_option,
    truth_options,
    unfinished_work,
)
from supcore.cli.common.reproduction_commands import COMMAND, benchmark_command, command_without_output
from supcore.cli.common.streams import is_streaming, log_line, say_written
from supcore.errors import SupError, lack_of_memory, sanitized
from supcore.networks.spec.architecture import Architecture
from supcore.training.defaults import CROP_SIZES, FOR_LARGE, FOR_SMALL, METHOD, MOST_HELD_OUT, THOROUGH

if TYPE_CHECKING:  # this module imports PyTorch, which would slow down --help
    from supcore.data.dataset import StereoDataset

_OF_NETWORK = ("network", "weights", "options", "key", "cache", "device", "precision", "as_published", "guard")
# The options that are arguments of `supcore.defend`.
_SETTINGS = ["method", "thorough", "steps", "batch", "crop_size", "learning_rate", "epsilons", "clean_share"]
_SETTINGS += ["original_share", "held_out", "seed"]


def _default_of(setting: str) -> str:
    """Return the default of a setting for the help text."""
    small, large = (str(getattr(settings, setting)).strip("()") for settings in (FOR_SMALL, FOR_LARGE))
    if small == large:
        return f"[default: {small}]"
    return f"[default: {small} for small networks, otherwise {large}]"


@click.command(
    epilog=examples(
        "supcore defend --network mine.py:build --weights checkpoint.pth \\",
        "    --left LEFT --right RIGHT -o robust.safetensors",
        "supcore defend --network rtstereonet --weights kitti15 \\",
        "    --dataset middlebury2006 --image-size stored -o robust.safetensors",
        "supcore benchmark --open-data --network rtstereonet --weights robust.safetensors",
    )
)
@network_options
@optional_pair_options
@truth_options
@dataset_options
@output_option(
    "Output file for the trained weights, to pass as --weights, or as --guard if it is a fallback.",
    ".safetensors",
    required=True,
)
@click.option(
    "--method",
    metavar="NAME",
    help=f"Fine-tuning method. The only one is {METHOD}, which pauses the training regularly to attack the network, "
    "and trains against all attacks so far.",
)
@click.option("--thorough", is_flag=True, help=f"Train for {THOROUGH} times as many steps.")
@click.option(
    "--clean-share",
    type=FiniteRange(0, 1, max_open=True),
    help="Fraction of training crops left unperturbed. Higher values reduce the clean error but increase the "
    f"worst-case error. {_default_of('clean_share')}",
)
@click.option("--steps", type=click.IntRange(1), help=f"Number of training steps. {_default_of('steps')}")
@click.option("--batch", type=click.IntRange(1), help=f"Number of crops per training step. {_default_of('batch')}")
@click.option(
    "--crop-size",
    type=Size(),
    help="Size of the random training crops. The default is enlarged if the network or the disparities require it. "
    + "[default: {}x{}]".format(*CROP_SIZES[0]),
)
@click.option(
    "--learning-rate",
    type=FiniteRange(0, min_open=True),
    help="Peak learning rate, which decays to zero during training. The default is lower for larger networks. "
    + _default_of("learning_rate"),
)
@click.option(
    "--epsilon",
    "epsilons",
    type=Epsilon(),
    multiple=True,
    help="Maximum change of a pixel value during training. May be repeated; each perturbed crop then uses one of the "
    f"values at random. {_default_of('epsilons')}",
)
@click.option(
    "--original-share",
    type=FiniteRange(0, 1, max_open=True),
    help="Save a weighted average of the fine-tuned and the original weights, in which the original weights have at "
    "least this fraction. Higher values reduce the clean error but increase the worst-case error. "
    + _default_of("original_share"),
)
@click.option(
    "--finished",
    metavar="WEIGHTS",
    help="Skip training and blend these fine-tuned weights with the original --weights, using a new --original-share.",
)
@click.option(
    "--held-out",
    type=click.IntRange(0),
    help="Number of pairs, taken from the end, that are excluded from training and used to check the result. "
    f"[default: one fifth of the pairs, at least 1 and at most {MOST_HELD_OUT}]",
)
@click.option("--seed", default=0, show_default=True, help="Random seed for the crops and the perturbations.")
@image_size_option
@doubts_option
def defend(output: Path, **given: Any) -> None:
    """Fine-tune a network to make it more robust to SUPs.

    The network is trained on perturbed pairs. The labels are the original network's predictions for the clean pairs, or
    the ground truth where it is available. The default settings suit the size of the network, and are printed at the
    start. In the defaults below, a small network is one with fewer than 200,000 parameters.

    The command then checks the errors on clean, dim and shifted held-out pairs. If one has risen too much, the new
    weights are blended with the original weights until they pass. If no blend passes, the command fails, and keeps the
    weights as NAME.rejected.safetensors.

    With --guard, the network stays unchanged and only labels the pairs. The command trains and writes the guard's
    fallback, which other commands accept as --guard FILE.

    At the end, the command attacks the network with a new SUP and with new stripes, and prints the errors before and
    after fine-tuning. Confirm the result with `supcore benchmark` on pairs that were not used for training.

    If the command is interrupted, rerun it to resume.
    """
    from supcore import training
    from supcore.networks import save_weights
    from supcore.networks.guard.network import trained_part
    from supcore.training.defense import check_method
    from supcore.utils.files import remove_leftovers

    name = given["network"]
    if Architecture(name).is_onnx and not given["guard"]:
        raise SupError(f"{name}: cannot be fine-tuned; add --guard to train a fallback for it")
    settings = {key: given.pop(key) for key in _SETTINGS}
    settings["epsilons"] = settings["epsilons"] or None
    finished = given.pop("finished", None)
    if finished is not None:
        _mix(finished, settings["original_share"], output, given)
        return

    checkpoint = unfinished_work(output)
    check_method(settings["method"], checkpoint)
    named = take_pair_options(given)
    pairs = _found_pairs(named, given)
    named._tell_of_resizing(pairs)

    model = chosen_network(**given, trains=True)
    test = benchmark_command(str(output), pairs.image_size)
    with ExitStack() as stack:
        while_training = stack.enter_context(ExitStack())
        while_training.enter_context(continuable(checkpoint))

        def save(header: dict[str, Any]) -> None:
            # Save the weights before the attacks, which compute gradients on taller images and may run out of memory.
            remove_leftovers(output)
            save_weights(trained_part(model), output, header | recorded_doubts() | {COMMAND: command_without_output()})
            while_training.close()
            stack.enter_context(_written_before(output, test))
            log_line(f"Checking {output}")

        # The folder of a streamed output is temporary.
        rejected = None if is_streaming() else output.with_suffix(f".rejected{output.suffix}")
        resumed_from = None if is_streaming() else checkpoint
        result = training.defend(
            model, pairs, **settings, checkpoint=resumed_from, rejected=rejected, log=log_line, on_trained=save
        )

    click.echo(result)
    for warning in result.warnings:
        log_line(f"WARNING {warning}")
    say_written(f"Wrote {output}. To test it on other pairs of this kind: {test}")


def _mix(finished: str, share: float, output: Path, given: dict[str, Any]) -> None:
    """Validate the options passed with ``--finished``, and write the blended weights."""
    from supcore.cli.defend.blend_weights import write_mix
    from supcore.training.defense import reserved

    if not is_given("original_share"):
        raise click.UsageError("--finished requires the fraction of the original weights; add --original-share")
    allowed = (*_OF_NETWORK, "finished", "original_share", "output", "seed", "despite_doubts")
    for option in click.get_current_context().command.params:
        if option.name not in allowed and is_given(str(option.name)):
            raise click.UsageError(f"{option.opts[0]} applies only to training, which --finished skips; remove it")
    with reserved(unfinished_work(output)):
        write_mix(finished, share, output, {name: given[name] for name in _OF_NETWORK})
    say_written(f"Wrote {output}, in which the original weights have a fraction of {share:g}")


@contextmanager
def _written_before(output: Path, test: str) -> Iterator[None]:
    """Report a failure in the block with a note that the weights were already saved, and without training advice."""
    try:
        yield
    except KeyboardInterrupt:
        log_line(f"\nStopped. {output} was written. Rerun the command to finish its check, or test it: {test}")
        raise SystemExit(1) from None
    except Exception as error:  # a user's code can raise any exception type
        lack = lack_of_memory(error)
        cause = f"out of memory ({lack}) on whole pairs" if lack else sanitized(error, 300)
        where = " on a larger machine, or with a smaller --image-size" if lack else ""
        click.echo(f"Error: {output} was written, but attacking it failed: {cause}; test it{where}: {test}", err=True)
        raise SystemExit(1) from None


def _found_pairs(named: PairOptions, network_arguments: dict[str, Any]) -> StereoDataset:
    """Return the pairs that the options specify."""
    from supcore.evaluation.published.paper_datasets import training_split

    # Fine-tuning defaults to the training split, whereas evaluation defaults to the reported split.
    if named.dataset and not named.split:
        named = replace(named, split=training_split(named.dataset))
    return named._find(network_arguments)
