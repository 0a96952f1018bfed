"""``supcore defend``: train the guard of a network on the user's pairs, with :func:`supcore.defend`."""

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
    network_options,
    optional_pair_options,
    output_option,
    truth_options,
    unfinished_work,
)
from supcore.cli.common.reproduction_commands import COMMAND, benchmark_command, command_without_output
from supcore.cli.common.streams import is_streaming, log_line, say_written
from supcore.errors import SupError, lack_of_memory, sanitized
from supcore.training.defaults import CROP_SIZE, FOR_GUARD, FOR_NEW_GUARD, MOST_HELD_OUT, THOROUGH
from supcore.training.removed_methods import FOR_ITSELF

if TYPE_CHECKING:  # this module imports PyTorch, which would slow down --help
    from supcore.data.dataset import StereoDataset

# The options that are arguments of `supcore.defend`.
_SETTINGS = ["thorough", "from_scratch", "steps", "batch", "crop_size", "learning_rate", "epsilons", "clean_share"]
_SETTINGS += ["held_out", "seed"]


def _default_of(setting: str) -> str:
    """Return the default of a setting for the help text."""
    adapted, new = (str(getattr(settings, setting)).strip("()") for settings in (FOR_GUARD, FOR_NEW_GUARD))
    if new == adapted:
        return f"[default: {adapted}]"
    return f"[default: {adapted}; {new} with --from-scratch]"


@click.command(
    epilog=examples(
        "supcore defend --network mine.py:build --weights checkpoint.pth --guard \\",
        "    --left LEFT --right RIGHT -o fallback.safetensors",
        "supcore benchmark --open-data --network mine.py:build --weights checkpoint.pth --guard fallback.safetensors",
    )
)
@network_options
@optional_pair_options
@truth_options
@dataset_options
@output_option("Output file for the fallback and the arbiter, to pass as --guard.", ".safetensors", required=True)
@click.option("--thorough", is_flag=True, help=f"Train for {THOROUGH} times as many steps.")
@click.option(
    "--from-scratch",
    is_flag=True,
    help="Start from random weights instead of the included ones, whose terms then do not apply.",
)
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
    + "[default: {}x{}]".format(*CROP_SIZE),
)
@click.option(
    "--learning-rate",
    type=FiniteRange(0, min_open=True),
    help=f"Peak learning rate, which decays to zero during training. {_default_of('learning_rate')}",
)
@click.option(
    "--epsilon",
    "epsilons",
    type=Epsilon(),
    multiple=True,
    help="Maximum change of a pixel value during training. May be repeated; each attack then uses one of the "
    f"values at random. {_default_of('epsilons')}",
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
    """Train the guard of a network on your pairs.

    This requires --guard, and leaves the network unchanged. The guard's fallback and its arbiter are trained against
    long attacks, and written to one file. The labels are the ground truth, or else the network's clean predictions.

    The command then checks the errors on clean, dim and shifted held-out pairs. If one has risen too much, the new
    weights are blended with the original weights until they pass. If no blend passes, the command fails, and keeps the
    weights as NAME.rejected.safetensors.

    At the end, the command attacks the guarded network with a new SUP and with new stripes, and prints the errors
    before and after the training. Confirm the result with `supcore benchmark` on pairs that were not used for training.

    If the command is interrupted, rerun it to resume.
    """
    from supcore import training
    from supcore.networks import save_weights
    from supcore.networks.guard.network import trained_part
    from supcore.utils.files import remove_leftovers

    if not given["guard"]:
        raise SupError(f"--guard: is required, because the command trains a guard; add it. {FOR_ITSELF}")
    settings = {key: given.pop(key) for key in _SETTINGS}
    settings["epsilons"] = settings["epsilons"] or None
    checkpoint = unfinished_work(output)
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

    # Training defaults to the training split, whereas evaluation defaults to the reported split.
    if named.dataset and not named.split:
        named = replace(named, split=training_split(named.dataset))
    return named._find(network_arguments)
