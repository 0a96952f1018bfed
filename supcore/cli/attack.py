"""``supcore attack``: optimize a SUP on your own pairs, or on a dataset."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Any, get_args

import click

from supcore.attack.options import (
    DECIDED_ERROR,
    FIRST_ROUND,
    MOST_FURTHER_STEPS,
    MOST_PREDICTIONS,
    MULTISTART_STEPS,
    REMOVED_OPTIMIZERS,
    RULES_WITHOUT_ALPHA,
    SEARCHED_PAIRS,
    Goal,
    StepRule,
    SupOptions,
    removed_optimizer_text,
)
from supcore.cli.common.chosen_pairs import take_pair_options
from supcore.cli.common.doubts import doubts_option, recorded_doubts
from supcore.cli.common.options import (
    Epsilon,
    FiniteRange,
    Size,
    breadth_option,
    chosen_networks,
    continuable,
    dataset_options,
    examples,
    image_size_option,
    is_given,
    networks_with_weights,
    optional_pair_options,
    output_option,
    reserve,
    several_networks_options,
    unfinished_work,
)
from supcore.cli.common.streams import log_line, pluralize, say_written
from supcore.errors import SupError
from supcore.utils.validation.limits import MOST_STEPS

if TYPE_CHECKING:  # these modules import PyTorch, which would slow down --help
    from supcore.data.dataset import StereoDataset
    from supcore.networks import StereoNetwork
    from supcore.perturbation import StereoPerturbation


# The default number of network predictions in a stripe search.
STRIPE_PREDICTIONS = 400
# The parameter names of the options that apply only to gradient-based attacks.
GRADIENT_OPTIONS = ("steps", "continued_steps", "breadth", "step_rule", "alpha", "batch", "shift", "scale")
# The default number of steps of `spectral` and `clip`, and the most steps between two of their validations.
STEPS_OF_ONE_START = 20
INTERVAL_OF_ONE_START = 10
# Checkpoints of `multistart` must match this interval. It also validates after each round.
INTERVAL_OF_MULTISTART = 50


class OptimizerChoice(click.Choice[str]):
    """The name of an optimizer. A removed name is answered with its replacement."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> str:
        """Return the name, if it is valid."""
        if value in REMOVED_OPTIMIZERS:
            self.fail(removed_optimizer_text(value), param, ctx)
        return super().convert(value, param, ctx)


@click.command(
    epilog=examples(
        "supcore attack --network psmnet --weights demo --left LEFT --right RIGHT -o sup.safetensors",
        "supcore attack --network psmnet --weights kitti15 --image-size 256x640 \\",
        "    --left LEFT --right RIGHT -o sup.safetensors",
        "supcore attack --network rtstereonet --weights kitti15 --dataset middeval3 -o sup.safetensors",
        "supcore attack --network anynet --network rtstereonet --weights kitti15 --crop-size 128x256 \\",
        "    --left LEFT --right RIGHT -o ensemble.safetensors",
        "supcore attack --network psmnet --weights demo --left LEFT --right RIGHT -o nearer.safetensors --shift 5",
        "supcore attack --network supcore.networks.external:ExternalNetwork --option 'command=[\"./matcher\"]' \\",
        "    --left LEFT --right RIGHT -o sup.safetensors",
    )
)
@several_networks_options
@optional_pair_options
@dataset_options
@output_option("Output file for the SUP (.safetensors or .pth).", ".safetensors", ".pth", required=True)
@click.option(
    "--epsilon",
    type=Epsilon(),
    default=0.02,
    show_default=True,
    help="Maximum change of a pixel value, for images in [0, 1]. Examples: 0.02, 8/255.",
)
@click.option(
    "--tile",
    type=Size(square=True),
    default="64",
    help="Size of the tile that is repeated over each image: one number for a square tile, HxW, or full for the whole "
    "image. [default: 64]",
)
@click.option(
    "--crop-size",
    type=Size(),
    help="Optimize the SUP on random crops of this size, which is faster. [default: whole images]",
)
@click.option(
    "--steps",
    type=click.IntRange(1),
    help="Fixed number of optimization steps, for all initializations together. [default: with multistart, "
    f"{MULTISTART_STEPS}, after which the attack continues until its error exceeds {DECIDED_ERROR:g} % or has stopped "
    f"growing; otherwise {STEPS_OF_ONE_START}]",
)
@click.option(
    "--continued-steps",
    type=click.IntRange(FIRST_ROUND, MOST_STEPS),
    default=MOST_FURTHER_STEPS,
    show_default=True,
    help="Limit on the steps that continue multistart. If the error is still growing at the limit, rerun the command "
    "with a higher one to extend the attack.",
)
@breadth_option
@click.option(
    "--step-rule",
    type=OptimizerChoice(get_args(StepRule)),
    help="Optimizer that updates the SUP. multistart optimizes several initializations, and keeps the one that is "
    "strongest on up to eight held-out pairs. spectral is faster, but can end with a far weaker SUP. clip is the "
    "paper's optimizer. [default: multistart, or clip if --alpha is given]",
)
@click.option(
    "--alpha",
    type=FiniteRange(0, min_open=True),
    help="Step size of the optimizer clip. [default: epsilon / 5]",
)
@click.option(
    "--stripes",
    type=click.IntRange(1, MOST_PREDICTIONS),
    metavar="N",
    help="Search for the strongest stripe pattern instead of using gradients, with about N network predictions. "
    "Networks without gradients are always attacked in this way, by default with N = 400.",
)
@click.option(
    "--batch", type=click.IntRange(1), default=1, show_default=True, help="Number of pairs per optimization step."
)
@click.option(
    "--shift",
    type=float,
    help="Run a targeted attack that aims to add this many pixels to the predicted disparities. Positive values make "
    "the scene appear nearer.",
)
@click.option(
    "--scale", type=float, help="Run a targeted attack that aims to multiply the predicted disparities by this factor."
)
@click.option(
    "--seed", default=0, show_default=True, help="Random seed for the order of the pairs, the crops and the noise."
)
@image_size_option
@doubts_option
def attack(
    output: Path,
    epsilon: float,
    tile: Any,
    crop_size: tuple[int, int] | None,
    steps: int | None,
    continued_steps: int,
    breadth: int | None,
    alpha: float | None,
    step_rule: StepRule | None,
    stripes: int | None,
    batch: int,
    shift: float | None,
    scale: float | None,
    seed: int,
    **network_arguments: Any,
) -> None:
    """Optimize a SUP on stereo pairs, without ground truth.

    By default, the SUP is optimized to move the network's predictions away from its predictions for the clean pairs.
    With --shift or --scale, the SUP moves them toward a shifted or scaled copy of the clean predictions.

    Pairs that are not resized are cropped at the right and bottom edges to the size of the smallest pair. They are also
    cropped to a whole number of tiles, unless a network requires specific image sizes.

    For the paper's datasets, the SUP is optimized on the train split by default, so that `supcore evaluate` measures it
    on different frames.

    If --network is repeated, a single SUP is optimized on the ensemble of all these networks.

    A network without gradients, such as an external program, is attacked with a search over stripe patterns, which
    requires only predictions. The same applies to an ensemble that contains such a network.

    If the command is interrupted, rerun it to resume.
    """
    from supcore.data.dataset import StereoDataset, cropped, whole_tiles
    from supcore.perturbation import StereoPerturbation

    # For a targeted attack: the shift and scale to apply to the clean disparities.
    target = {}
    if shift is not None:
        target["shift"] = shift
    if scale is not None:
        target["scale"] = scale
    try:
        goal = Goal.of(target or None)
    except ValueError as error:
        raise click.UsageError(f"--shift, --scale: {error}") from error
    if step_rule in RULES_WITHOUT_ALPHA and alpha is not None:
        raise click.UsageError(f"--alpha: the optimizer {step_rule} has no step size; remove --alpha")
    if step_rule is None:
        step_rule = "multistart" if alpha is None else "clip"
    for name in ("continued_steps", "breadth"):
        if is_given(name) and (steps or step_rule != "multistart"):
            raise click.UsageError(f"--{name.replace('_', '-')}: applies only to multistart without --steps; remove it")

    # Find the pairs and load the networks to attack.
    found = take_pair_options(network_arguments).pairs(network_arguments, to_attack=True)
    attacked = networks_with_weights(network_arguments.pop("network"), network_arguments.pop("weights"))
    models = chosen_networks(attacked, **network_arguments)

    # Resize or crop the pairs to a common size.
    samples = found.samples
    image_size = found.image_size
    if image_size is None:
        cuts_tiles_off = tile == "full" or any(map(has_sizes_of_its_own, models))
        image_size = whole_tiles(samples, (1, 1) if cuts_tiles_off else tile)
        samples = cropped(samples)
    pairs = StereoDataset(samples, image_size)

    # Initialize the SUP to zero, and collect the metadata for its file header.
    sup = StereoPerturbation(tile, image_size, epsilon)
    header = networks_header(attacked, models)
    if target:
        header["target"] = target
    if crop_size:
        header["crop_size"] = crop_size

    reserve(output)

    # A network without gradients is attacked with a stripe search.
    if stripes is None and any(model.target_only for model in models):
        stripes = STRIPE_PREDICTIONS
    if stripes is not None:
        refuse_options_of_gradients()
        attack_by_stripes(models, sup, pairs, stripes, seed, output, header, crop_size)
        return

    # All other networks are attacked with gradients.
    if step_rule == "clip":
        alpha = alpha or epsilon / 5
    interval = INTERVAL_OF_MULTISTART
    if step_rule != "multistart":
        steps = steps or STEPS_OF_ONE_START
        interval = min(steps, INTERVAL_OF_ONE_START)
    options = SupOptions(
        alpha=alpha,
        step_rule=step_rule,
        batch=batch,
        steps=steps,
        continued_steps=continued_steps,
        breadth=breadth,
        seed=seed,
        checkpoint_every=interval,
        target=goal,
        crop_size=crop_size,
    )
    attack_by_gradients(models, sup, pairs, options, output, header)


def has_sizes_of_its_own(model: StereoNetwork) -> bool:
    """Return whether a network requires a fixed image size or sides such as 8n + 1, which rule out whole tiles."""
    return model.fixed_image_size is not None or model.padding_remainder != 0


def networks_header(attacked: Sequence[tuple[str, str | None]], models: Sequence[StereoNetwork]) -> dict[str, Any]:
    """Return the SUP header entries that describe the attacked network or ensemble: names, weights and options."""
    from supcore.benchmark.runner import weights_hash
    from supcore.networks.guard.network import GuardedNetwork

    members = []
    for (network, weights), model in zip(attacked, models, strict=True):
        member: dict[str, Any] = {"network": network, "options": asdict(model.options)}
        member["weights_hash"] = weights_hash(model)
        if weights:
            member["weights"] = weights
        if isinstance(model, GuardedNetwork):
            member["guard"] = model.guard_identity()
        members.append(member)
    if len(members) == 1:
        return members[0]
    networks = " + ".join(network for network, _ in attacked)
    all_weights = " + ".join(weights or "none" for _, weights in attacked)
    return {"network": networks, "weights": all_weights, "ensemble": members}


# ---- gradient-based attack -------------------------------------------------------------------------------------------
def attack_by_gradients(
    model: StereoNetwork | Sequence[StereoNetwork],
    sup: StereoPerturbation,
    pairs: StereoDataset,
    options: SupOptions,
    output: Path,
    header: dict[str, Any],
) -> None:
    """Optimize the SUP with gradients, and save it to ``output``."""
    from supcore.attack.sup.optimization import choice_note, optimize_sup
    from supcore.utils.runtime.progress import StepProgress

    height, width = sup.image_size
    log_line(f"{pluralize(len(pairs), 'pair')} of {height}x{width}")
    progress = StepProgress(options.length(len(pairs)), f"SUP on {header['network']}", log_line, seconds=10)

    def report(step: int, latest_row: dict[str, float]) -> None:
        if latest_row.get("step") != step:  # the SUP was not validated after this step
            progress(step, stage=options.stage(step))
            return
        note = f"loss {latest_row['loss']:.4f}, D1 vs clean prediction {latest_row['d1_clean']:.1f} %"
        if options.target is not None:
            note += f", within 3 px of the target {latest_row['target_success']:.1f} %"
        progress(step, note, stage=options.stage(step))

    checkpoint = unfinished_work(output)
    training, validation = training_and_validation(pairs, options, checkpoint)
    header |= {"pairs": len(pairs), "seed": options.seed, "step_rule": options.step_rule}
    earlier = None
    if options.continued_steps != MOST_FURTHER_STEPS:
        earlier = growing_sup(output, sup, header, pairs, options)
    arguments = (model, sup, training, validation, options)
    with continuable(checkpoint):
        result = optimize_sup(*arguments, checkpoint=checkpoint, progress=report, earlier=earlier)
    if result.header:
        log_line(choice_note(result.header))

    header |= recorded_doubts()
    if options.alpha is not None:
        header["alpha"] = options.alpha
    sup.cpu().save(output, header)
    if result.header.get("convergence") == "growing":
        log_line(f"Keeping {checkpoint}; to extend the attack, add --continued-steps {2 * options.continued_steps}")
    else:
        checkpoint.unlink(missing_ok=True)
    say_written(f"Wrote {output}. To compare it with noise on other pairs: supcore evaluate --sup {output} …")


def growing_sup(
    output: Path, sup: StereoPerturbation, header: dict[str, Any], pairs: StereoDataset, options: SupOptions
) -> StereoPerturbation | None:
    """Return the SUP in ``output`` if the same attack has written it at a lower limit, and was still growing."""
    from supcore.evaluation.pair_hashes import hash_in, recorded_hashes
    from supcore.perturbation import StereoPerturbation
    from supcore.utils.files.tensors import read_tensors

    with suppress(SupError):  # any other file is replaced
        _, stored = read_tensors(output, only_header=True)
        is_same_attack = all(
            stored.get(key) == header.get(key) for key in ("weights_hash", "weights", "target", "pairs", "seed")
        )
        if not is_same_attack or stored.get("convergence") != "growing":
            return None
        earlier = StereoPerturbation.load(output)
        steps = stored.get("effort", {}).get("steps", earlier.train_step or 0)
        has_same_pairs = {hash_in(pairs, index) for index in range(len(pairs))}.issuperset(recorded_hashes(stored))
        is_shorter = steps < options.length(0) + options.continued_steps
        if has_same_pairs and is_shorter and (earlier.size, earlier.epsilon) == (sup.size, sup.epsilon):
            return earlier
    return None


def training_and_validation(
    pairs: StereoDataset, options: SupOptions, checkpoint: Path
) -> tuple[StereoDataset, StereoDataset]:
    """Divide the pairs. Validation pairs that select the result are held out, unless there are too few pairs."""
    from supcore.attack.search_utils import evenly_spaced
    from supcore.attack.sup.reference_pairs import validation_indices
    from supcore.data.dataset import StereoDataset
    from supcore.migrations.checkpoints import trains_on_all_pairs
    from supcore.utils.runtime.resume import unfinished_job

    def subset(indices: Iterable[int]) -> StereoDataset:
        return StereoDataset([pairs.samples[index] for index in indices], pairs.image_size)

    indices = range(len(pairs))
    if not options.selects_on_validation:
        return pairs, subset(indices[:4])
    held_out = validation_indices(len(pairs))
    if not held_out or trains_on_all_pairs(unfinished_job(checkpoint), len(pairs), options.seed):
        return pairs, subset(evenly_spaced(indices, SEARCHED_PAIRS))
    return subset(index for index in indices if index not in held_out), subset(held_out)


# ---- stripe search ---------------------------------------------------------------------------------------------------
def refuse_options_of_gradients() -> None:
    """Raise a usage error if the user passed a gradient-attack option, which a stripe search would ignore."""
    for name in GRADIENT_OPTIONS:
        if is_given(name):
            flag = name.replace("_", "-")
            raise click.UsageError(
                f"--{flag}: applies only to gradient-based attacks, not to a stripe search; remove it"
            )


def attack_by_stripes(
    model: StereoNetwork | Sequence[StereoNetwork],
    sup: StereoPerturbation,
    pairs: StereoDataset,
    predictions: int,
    seed: int,
    output: Path,
    header: dict[str, Any],
    crop_size: tuple[int, int] | None = None,
) -> None:
    """Search for the strongest stripe pattern, and save it to ``output`` as a SUP."""
    from supcore.attack.stripe.resumable_search import search_stripes, searched_pairs
    from supcore.utils.runtime.progress import StepProgress

    searched = pluralize(len(searched_pairs(len(pairs))), "pair")
    log_line(f"Searching for stripes with about {predictions} predictions on {searched}")
    checkpoint = unfinished_work(output)
    progress = StepProgress(
        predictions, "stripes", log_line, seconds=10, unit="prediction", is_fresh=not checkpoint.exists()
    )
    with continuable(checkpoint):
        found = search_stripes(
            model, sup, pairs, predictions, seed, checkpoint=checkpoint, progress=progress, crop_size=crop_size
        )
    header |= {"pairs": len(pairs), "seed": seed} | recorded_doubts()
    sup.cpu().save(output, header)
    checkpoint.unlink(missing_ok=True)
    error = found["search_error"]
    log_line(f"After {found['predictions']} predictions, the strongest stripes cause an error of {error:.1f} %")
    say_written(f"Wrote {output}. To compare it with noise on other pairs: supcore evaluate --sup {output} …")
