"""``supcore defend``: make a network robust by fine-tuning it on perturbed pairs.

``_defaults`` selects the default settings, ``_check`` evaluates the result, and ``_mixing`` blends fine-tuned weights
with the original weights.
"""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from click.core import ParameterSource

from supcore.cli.common.chosen_pairs import take_pair_options
from supcore.cli.common.doubts import doubts_option, recorded_doubts
from supcore.cli.common.options import (
    Epsilon,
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
from supcore.cli.common.row_commands import COMMAND, benchmark_command, command_without_output, mixing_command
from supcore.cli.common.streams import counted, is_streaming, log_line, say_written
from supcore.errors import SupError, lack_of_memory, sanitized
from supcore.networks._spec.architecture import Architecture

if TYPE_CHECKING:  # these modules import PyTorch, which would slow down --help
    from supcore.data.dataset import StereoDataset
    from supcore.training.finetuning import Finetuning

CROP_SIZE = (256, 320)  # height and width in pixels; reduced for smaller images
MOST_HELD_OUT = 10
_OF_NETWORK = ("network", "weights", "options", "key", "cache", "device", "precision", "as_published")
_OF_BOTH_METHODS = ("steps", "batch", "learning_rate", "epsilons", "original_share")
_METHOD_OF_OPTION = {
    "fgsm": "stripes",
    "clean_share": "universal",
    "thorough": "universal",
}


@click.command(
    epilog=examples(
        "supcore defend --network mine.py:build --weights checkpoint.pth \\",
        "    --left LEFT --right RIGHT -o robust.safetensors",
        "supcore defend --network rtstereonet --weights kitti15 --method universal \\",
        "    --dataset middlebury2006 --image-size stored -o robust.safetensors",
        "supcore benchmark --open-data --network rtstereonet --weights robust.safetensors",
    )
)
@network_options
@optional_pair_options
@truth_options
@dataset_options
@output_option(
    "Output file for the fine-tuned weights. Any command accepts it as --weights.", ".safetensors", required=True
)
@click.option(
    "--method",
    type=click.Choice(["universal", "stripes"]),
    help="Fine-tuning method. universal trains against SUPs that are optimized together with the network. stripes "
    "trains briefly against random stripe patterns. [default: universal without ground truth, stripes with ground "
    "truth]",
)
@click.option(
    "--thorough",
    is_flag=True,
    help="Use the universal method with four times as many steps, and train against stripes of arbitrary periods in "
    "addition to the SUPs. The expected duration is printed after 30 steps.",
)
@click.option(
    "--clean-share",
    type=click.FloatRange(0, 1, max_open=True),
    help="Fraction of training crops left unperturbed. Higher values reduce the clean error but increase the "
    "worst-case error. Only for the universal method. [default: 0.5 for small networks, otherwise 0.25]",
)
@click.option(
    "--steps",
    type=click.IntRange(1),
    default=150,
    help="Number of training steps. [default for universal: 2100 for small networks, otherwise 1200; for stripes: 150]",
)
@click.option(
    "--batch",
    type=click.IntRange(1),
    default=1,
    help="Number of crops per training step. [default for universal: 2; for stripes: 1]",
)
@click.option(
    "--crop-size",
    type=Size(),
    help="Size of the random training crops. [default for universal: 128x320, or larger if the network requires it; "
    "for stripes: 256x320]",
)
@click.option(
    "--learning-rate",
    type=click.FloatRange(0, min_open=True),
    default=2e-4,
    help="Peak learning rate of Adam. The rate decays to zero during training. With the stripes method, small "
    "networks need about 0.002. [default for universal: 0.001, or less for larger networks; for stripes: 0.0002]",
)
@click.option(
    "--epsilon",
    "epsilons",
    type=Epsilon(),
    multiple=True,
    default=(0.01, 0.02, 0.03),
    help="Maximum change of a pixel value during training. May be repeated; each perturbed crop then uses one of the "
    "values at random. [default for universal: 0.015, 0.02 and 0.025 for small networks, otherwise 0.02, 0.025 and "
    "0.03; for stripes: 0.01, 0.02 and 0.03]",
)
@click.option(
    "--fgsm",
    type=click.FloatRange(0, 1),
    default=0.5,
    show_default=True,
    help="Fraction of the perturbed crops that are attacked with the fast gradient sign method (FGSM) instead of "
    "stripes. FGSM is slower. Only for the stripes method.",
)
@click.option(
    "--original-share",
    type=click.FloatRange(0, 1, max_open=True),
    default=0.25,
    help="Save a weighted average of the fine-tuned and the original weights, in which the original weights have this "
    "fraction. Higher values reduce the clean error but increase the worst-case error. [default for universal: 0; for "
    "stripes: 0.25]",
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
    "[default: one fifth of the pairs, at least 1 and at most 10]",
)
@click.option("--seed", default=0, show_default=True, help="Random seed for the crops and the perturbations.")
@image_size_option
@doubts_option
def defend(
    output: Path, method: str | None, crop_size: tuple[int, int] | None, held_out: int | None, seed: int, **given: Any
) -> None:
    """Fine-tune a network to make it more robust to SUPs.

    The universal method trains the network on perturbed pairs. The labels are the original network's predictions for
    the clean pairs, or the ground truth where it is available. The number of steps, batch size, crop size, learning
    rate and epsilons are chosen to suit the network, and are printed at the start. In the defaults below, a small
    network is one with fewer than 200,000 parameters.

    The stripes method is faster but less effective, and requires ground truth.

    At the end, the command prints the errors on held-out pairs before and after fine-tuning. The universal method also
    prints the errors for several values of --original-share. Test the result with `supcore benchmark` on pairs that
    were not used for training.

    If the command is interrupted, rerun it to resume.
    """
    from supcore.attack.predictions import spread
    from supcore.attack.sup.seen_pairs import tuning_header
    from supcore.checking.doubts import Doubt
    from supcore.checking.doubts import report as report_doubts
    from supcore.cli.defend._check import DefenseCheck
    from supcore.cli.defend._defaults import default_crop_size, default_settings
    from supcore.data.augmentation import AugmentationOptions
    from supcore.data.dataset import StereoDataset, whole_tiles
    from supcore.evaluation.disparity_range import check_range
    from supcore.evaluation.guessed_range import JUDGED_PAIRS, choose_range, doubt_guess
    from supcore.evaluation.predictions import judge_matcher
    from supcore.networks import save_weights
    from supcore.networks.loading.differences import origin_header
    from supcore.networks.repetition import doubt_repetition
    from supcore.running.progress import StepProgress
    from supcore.training import TrainingOptions, train_stereo
    from supcore.training.finetuning.result_check import ResultCheck
    from supcore.training.labels import MOST_PAIRS
    from supcore.training.stereo import lack_of_truth

    name = given["network"]
    if Architecture(name).is_onnx:
        raise SupError(f"{name}: cannot be fine-tuned; fine-tune its PyTorch model instead")
    settings = {key: given.pop(key) for key in (*_OF_BOTH_METHODS, *_METHOD_OF_OPTION)}
    finished = given.pop("finished", None)
    if finished is not None:
        _mix(finished, settings["original_share"], output, given)
        return

    # Find the pairs, and select the method according to whether they have ground truth.
    found = _found_pairs(given)
    samples = found.samples
    is_universal = _method(method, any(sample.disparity for sample in samples)) == "universal"
    checkpoint = unfinished_work(output)
    trained_count = len(samples) - _held_out_count(held_out, len(samples), checkpoint)
    pairs = StereoDataset(samples[:trained_count], found.image_size)
    checked = StereoDataset(samples[trained_count:] or samples[-MOST_HELD_OUT:], found.image_size)
    height, width = found.image_size or whole_tiles(samples, (1, 1))

    # Load the network, and select default settings for its size.
    model = chosen_network(**given, trains=True)
    if not any(parameter.requires_grad for parameter in model.parameters()):
        model.requires_grad_()  # a class written for inference may have frozen all parameters
    if is_universal:
        defaults = default_settings(model, settings["thorough"])
        settings |= {key: value for key, value in defaults.items() if not _is_given(key)}
        crop_size = crop_size or default_crop_size(model, (height, width))
    crop_size = crop_size or (min(height, CROP_SIZE[0]), min(width, CROP_SIZE[1]))
    steps = settings["steps"]
    options = TrainingOptions(
        steps=steps,
        batch=settings["batch"],
        learning_rate=settings["learning_rate"],
        augmentation=AugmentationOptions(crop_size, vertical_flip=0, color=0, view_color=0),
        gradient_clip=1.0 if is_universal else 5.0,
        max_target=getattr(model.options, "max_disparity", None),
        freeze_batch_norm_from=0,  # the batches are too small to estimate new statistics
        seed=seed,
        checkpoint_every=min(steps, 30 if is_universal else 10),
    )
    extension = _finetuning(is_universal, settings, seed)

    # Check for problems that would make the training useless.
    lack = None if is_universal else lack_of_truth(pairs, options)
    if lack:
        report_doubts(Doubt(lack, is_strong=True))
    choose_range(model, checked)
    doubt_guess(model, checked, JUDGED_PAIRS)
    check_range(model, pairs)
    if list(model.parameters()):  # `train_stereo` rejects a network without parameters
        judge_matcher(model, checked)
        doubt_repetition(model, *checked[0].views(model.device))

    used_count = min(len(pairs), MOST_PAIRS) if is_universal else len(pairs)
    log_line(f"{counted(used_count, 'pair')}, crops of {crop_size[0]}x{crop_size[1]}")
    if is_universal:
        words = [f"--{key.replace('_', '-')} {settings[key]:g}" for key in ("steps", "batch", "learning_rate")]
        words += [f"--epsilon {epsilon:g}" for epsilon in settings["epsilons"]]
        words += ["--thorough"] if settings["thorough"] else []
        log_line(f"Settings: {' '.join(words)} --clean-share {settings['clean_share']:g}")
    progress = StepProgress(steps, f"defend {name}", log_line, interval=options.checkpoint_every)

    def report(step: int, row: dict[str, float]) -> None:
        # Progress lines that include the loss are printed immediately. Including it at the first checkpoint shows the
        # remaining time early.
        has_note = not is_universal or step in (options.checkpoint_every, steps)
        progress(step, f"loss {row['loss']:.4f}" if has_note else "")

    with continuable(checkpoint):
        check: DefenseCheck | ResultCheck
        if is_universal:
            check = DefenseCheck(model, pairs, checked, (height, width), extension.original_share)
        else:
            check = ResultCheck(model, checked, options.max_target)
        header = origin_header(model, extension.original_share)
        train_stereo(
            model, pairs, options, checkpoint=checkpoint, progress=report, extension=extension, on_start=progress.begin
        )

        # Save the weights before checking them: the check computes gradients on whole pairs and may run out of memory.
        header |= tuning_header(model, [samples[index] for index in spread(range(trained_count), used_count)])
        save_weights(model, output, header | recorded_doubts() | {COMMAND: command_without_output()})
        checkpoint.unlink(missing_ok=True)

    # Compare the errors before and after training.
    log_line(f"Checking {output}")
    test = benchmark_command(str(output), found.image_size)
    with _written_before(output, test):
        errors, warnings = check.after_training()
    kind = "held out" if trained_count < len(samples) else "trained on"
    click.echo(f"On {counted(len(checked), 'pair' if is_universal else 'clean pair')}, {kind}: {errors}")
    for warning in warnings:
        log_line(f"WARNING {warning}")
    if not is_streaming():
        log_line(f"To blend the result with the original weights, without retraining: {mixing_command(output)}")
    say_written(f"Wrote {output}. To test it on other pairs of this kind: {test}")


def _mix(finished: str, share: float, output: Path, given: dict[str, Any]) -> None:
    """Validate the options passed with ``--finished``, and write the blended weights."""
    from supcore.cli.defend._mixing import write_mix

    if not _is_given("original_share"):
        raise click.UsageError("--finished requires the fraction of the original weights; add --original-share")
    allowed = (*_OF_NETWORK, "finished", "original_share", "output", "seed", "despite_doubts")
    for option in click.get_current_context().command.params:
        if option.name not in allowed and _is_given(str(option.name)):
            raise click.UsageError(f"{option.opts[0]} applies only to training, which --finished skips; remove it")
    write_mix(finished, share, output, {name: given[name] for name in _OF_NETWORK})
    say_written(f"Wrote {output}, in which the original weights have a fraction of {share:g}")


@contextmanager
def _written_before(output: Path, test: str) -> Iterator[None]:
    """Report a failure in the block with a note that the weights were already saved, and without training advice."""
    try:
        yield
    except KeyboardInterrupt:
        log_line(f"\nStopped. Training is complete, and {output} was written. To test it: {test}")
        raise SystemExit(1) from None
    except Exception as error:  # a user's code can raise any exception type
        lack = lack_of_memory(error)
        cause = f"out of memory ({lack}) on whole pairs" if lack else sanitized(error, 300)
        where = " on a larger machine, or with a smaller --image-size" if lack else ""
        click.echo(f"Error: {output} was written, but checking it failed: {cause}; test it{where}: {test}", err=True)
        raise SystemExit(1) from None


def _found_pairs(given: dict[str, Any]) -> "StereoDataset":
    """Remove the options that specify the pairs from ``given``, and return the pairs."""
    from supcore.checking.doubts import Doubt, noted_doubts, report
    from supcore.data.plausibility import OTHER_UNIT
    from supcore.evaluation.published.paper_data import training_split

    named = take_pair_options(given)
    # Fine-tuning defaults to the training split, whereas evaluation defaults to the reported split.
    if named.dataset and not named.split:
        named = replace(named, split=training_split(named.dataset))
    pairs = named.pairs(given)
    # Treat a wrong disparity unit as an error: training would learn it within a few steps and report a false gain.
    report(*(Doubt(text, is_strong=True) for text in noted_doubts() if OTHER_UNIT in text))
    return pairs


def _method(chosen: str | None, has_truth: bool) -> str:
    """Select the fine-tuning method, and check that the pairs and the options are compatible with it."""
    method = chosen or ("stripes" if has_truth and not _is_given("thorough") else "universal")
    if method == "stripes" and not has_truth:
        raise click.UsageError("--method stripes needs ground truth; give --disparity, or --method universal")
    for option, needed in _METHOD_OF_OPTION.items():
        if _is_given(option) and method != needed:
            raise click.UsageError(
                f"--{option.replace('_', '-')} needs --method {needed}; select that method, or remove the option"
            )
    return method


def _is_given(option: str) -> bool:
    return click.get_current_context().get_parameter_source(option) not in (None, ParameterSource.DEFAULT)


def _finetuning(is_universal: bool, settings: dict[str, Any], seed: int) -> "Finetuning":
    """Build the training extension that perturbs the crops."""
    from supcore.training import StripeFinetuning, UniversalFinetuning

    epsilons = settings["epsilons"]
    if is_universal:
        shares = {name: settings[name] for name in ("gray_share", "stripe_share", "original_share")}
        return UniversalFinetuning(epsilons, 1 - settings["clean_share"], **shares, seed=seed, log=log_line)
    return StripeFinetuning(epsilons, fgsm=settings["fgsm"], seed=seed, original_share=settings["original_share"])


def _held_out_count(given: int | None, count: int, checkpoint: Path) -> int:
    """Return how many of the ``count`` pairs to hold out. A resumed run that trained on all pairs holds out none."""
    from supcore.running.resume import read_state

    if given is not None:
        if given >= count:
            raise click.UsageError(
                f"--held-out: {given} leaves none of the {count} pairs to train on; use a smaller number"
            )
        return given
    with suppress(Exception):  # the checkpoint is missing, or is damaged, which `train_stereo` reports
        if read_state(checkpoint)["job"]["training"]["pairs"] == count:
            return 0
    return min(max(1, count // 5), MOST_HELD_OUT, count - 1)
