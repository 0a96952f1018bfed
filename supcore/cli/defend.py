"""``supcore defend``: make a network robust by fine-tuning it on pairs with random stripes."""

from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

import click

from supcore.cli.chosen_pairs import take_pair_options
from supcore.cli.doubts import doubts_option, recorded_doubts
from supcore.cli.options import (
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
from supcore.cli.streams import counted, log_line, say_written
from supcore.errors import SupError

CROP_SIZE = (256, 320)  # height and width in pixels, where the images are not smaller
MOST_HELD_OUT = 10


@click.command(
    epilog=examples(
        "supcore defend --network psmnet --weights kitti15 --image-size 256x640 \\",
        "    --left LEFT --right RIGHT --disparity DISPARITY -o robust.safetensors",
        "supcore defend --network rtstereonet --weights kitti15 --dataset middlebury2006 --image-size stored \\",
        "    --learning-rate 0.002 -o robust.safetensors",
        "supcore benchmark --network psmnet --weights robust.safetensors",
    )
)
@network_options
@optional_pair_options
@truth_options
@dataset_options
@output_option("Weights to write, which --weights of every command takes.", ".safetensors", required=True)
@click.option("--steps", type=click.IntRange(1), default=150, show_default=True, help="Optimizer steps.")
@click.option("--batch", type=click.IntRange(1), default=1, show_default=True, help="Crops per step.")
@click.option("--crop-size", type=Size(), help="Size of the random crops. [256x320, or that of smaller images]")
@click.option(
    "--learning-rate",
    type=click.FloatRange(0, min_open=True),
    default=2e-4,
    show_default=True,
    help="Highest learning rate of Adam; it falls to zero. Small networks take more, such as 0.002.",
)
@click.option(
    "--epsilon",
    "epsilons",
    type=Epsilon(),
    multiple=True,
    default=(0.01, 0.02, 0.03),
    show_default=True,
    help="Change of a value by the stripes; may be repeated, and each crop gets one of them.",
)
@click.option(
    "--fgsm",
    type=click.FloatRange(0, 1),
    default=0.5,
    show_default=True,
    help="Share of the perturbed crops that follow the network's gradient instead of stripes, which takes longer.",
)
@click.option(
    "--original-share",
    type=click.FloatRange(0, 1, max_open=True),
    default=0.25,
    show_default=True,
    help="Share of the original weights in the result. More of them keep clean images better.",
)
@click.option(
    "--held-out",
    type=click.IntRange(0),
    help="The last so many pairs are not trained on, but check the result. [a fifth, from 1 to 10]",
)
@click.option("--seed", default=0, show_default=True, help="Seed for the crops and the stripes.")
@image_size_option
@doubts_option
def defend(
    output: Path,
    steps: int,
    batch: int,
    crop_size: tuple[int, int] | None,
    learning_rate: float,
    epsilons: tuple[float, ...],
    fgsm: float,
    original_share: float,
    held_out: int | None,
    seed: int,
    **network_arguments: Any,
) -> None:
    """Make a network robust against SUPs, on pairs with ground truth.

    The network is fine-tuned on random crops. Most of them have random plain stripes, or follow the network's own
    gradient, so that it takes no SUP. An interrupted run resumes where it stopped.

    The error on clean images is printed before and after, for pairs that are held out. Test the robustness by
    `supcore benchmark`, on other pairs.
    """
    from supcore.attack._steps import spread
    from supcore.attack.seen_pairs import HEADER, MOST, _tuned_on, searched_pairs_header
    from supcore.data.augmentation import AugmentationOptions
    from supcore.data.dataset import StereoDataset, whole_tiles
    from supcore.doubts import Doubt
    from supcore.doubts import report as report_doubts
    from supcore.evaluation.disparity_range import check_range
    from supcore.evaluation.paper_data import training_split
    from supcore.evaluation.predictions import judge_matcher
    from supcore.networks import save_weights
    from supcore.networks.registry import is_onnx_file
    from supcore.progress import StepProgress
    from supcore.training import StripeFinetuning, TrainingOptions, train_stereo
    from supcore.training.result_check import ResultCheck
    from supcore.training.stereo import lack_of_truth

    if is_onnx_file(network_arguments["network"]):
        raise SupError(f"{network_arguments['network']}: cannot be fine-tuned; fine-tune its PyTorch model instead")

    # The pairs, and crops that fit into all of them.
    named = take_pair_options(network_arguments)
    if not (named.dataset or named.disparity):
        raise click.UsageError("Missing option '--disparity'. Give it with --left and --right, or give --dataset.")
    if named.dataset and not named.split:  # the default of other commands is the reported frames
        named = replace(named, split=training_split(named.dataset))
    found = named.pairs(network_arguments)
    samples = found.samples
    image_size = found.image_size
    checkpoint = unfinished_work(output)
    trained_count = len(samples) - _held_out_count(held_out, len(samples), checkpoint)
    pairs = StereoDataset(samples[:trained_count], image_size)
    checked = StereoDataset(samples[trained_count:] or samples[-MOST_HELD_OUT:], image_size)
    if crop_size is None:
        height, width = image_size or whole_tiles(samples, (1, 1))
        crop_size = (min(height, CROP_SIZE[0]), min(width, CROP_SIZE[1]))

    # Few steps are too few for new statistics of batch norm, so these stay.
    model = chosen_network(**network_arguments, trains=True)
    if not any(parameter.requires_grad for parameter in model.parameters()):
        model.requires_grad_()  # a class that is written for predictions may freeze them all
    options = TrainingOptions(
        steps=steps,
        batch=batch,
        learning_rate=learning_rate,
        augmentation=AugmentationOptions(crop_size, vertical_flip=0, color=0, view_color=0),
        max_target=getattr(model.options, "max_disparity", None),
        freeze_batch_norm_from=0,
        seed=seed,
        checkpoint_every=min(steps, 10),
    )
    stripes = StripeFinetuning(epsilons, fgsm=fgsm, seed=seed, original_share=original_share)

    # What would make the training useless.
    lack = lack_of_truth(pairs, options)
    if lack:
        report_doubts(Doubt(lack, is_strong=True))
    check_range(model, pairs)
    if list(model.parameters()):  # otherwise the training refuses it
        judge_matcher(model, checked)

    # Train.
    name = network_arguments["network"]
    log_line(f"{counted(len(pairs), 'pair')}, crops of {crop_size[0]}x{crop_size[1]}")
    progress = StepProgress(steps, f"defend {name}", log_line, interval=options.checkpoint_every)

    def report(step: int, row: dict[str, float]) -> None:
        progress(step, f"loss {row['loss']:.4f}")

    with continuable(checkpoint):
        check = ResultCheck(model, checked, options.max_target)
        train_stereo(model, pairs, options, checkpoint=checkpoint, progress=report, extension=stripes)

    # Check the result, and write it.
    errors, warnings = check.after_training()
    header = searched_pairs_header([samples[index] for index in spread(range(trained_count), MOST)])
    header[HEADER] = list(dict.fromkeys([*header[HEADER], *_tuned_on(model)]))
    save_weights(model, output, header | recorded_doubts())
    checkpoint.unlink(missing_ok=True)
    kind = "held out" if trained_count < len(samples) else "trained on"
    click.echo(f"On {counted(len(checked), 'clean pair')}, {kind}: {errors}")
    for warning in warnings:
        log_line(f"WARNING {warning}")
    say_written(f"Wrote {output}. To test it: supcore benchmark --network {name} --weights {output}")


def _held_out_count(given: int | None, count: int, checkpoint: Path) -> int:
    """How many of ``count`` pairs are not trained on. A training that has begun with all of them goes on so."""
    from supcore.resume import read_state

    if given is not None:
        if given >= count:
            raise click.UsageError(f"--held-out: {given} leaves none of the {count} pairs to train on; give fewer")
        return given
    with suppress(Exception):  # there is none, or a damaged one, which the training reports
        if read_state(checkpoint)["job"]["training"]["pairs"] == count:
            return 0
    return min(max(1, count // 5), MOST_HELD_OUT, count - 1)
