"""Make a network robust with one call."""

import logging
import math
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, nullcontext, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

import torch
from torch.utils.data import Dataset
from tqdm import tqdm

from supcore.attack.crops import check_crop_size
from supcore.attack.search_utils import evenly_spaced
from supcore.attack.sup.seen_pairs import tuning_header_of
from supcore.data.augmentation import AugmentationOptions
from supcore.data.dataset import StereoDataset, whole_tiles
from supcore.data.given_pairs import chosen_pairs, given_pairs
from supcore.errors import SupError
from supcore.evaluation.disparity_range import check_range
from supcore.evaluation.predictions import judge_matcher
from supcore.networks import StereoNetwork
from supcore.networks.base import folded_error
from supcore.networks.determinism import doubt_repetition
from supcore.networks.eval_mode import evaluation_mode
from supcore.networks.guard.network import GuardedNetwork, trained_part, unguarded
from supcore.networks.loading.finetuning_deltas import origin_header
from supcore.networks.options import FallbackOptions
from supcore.networks.output_checks import network_name
from supcore.networks.spec.advice import advice, option_text
from supcore.networks.spec.bare_modules import check_network
from supcore.networks.spec.origin_and_options import origin_of, record_origin
from supcore.training.attacks import window
from supcore.training.before_after import DefenseCheck, RejectedError
from supcore.training.callers_network import borrowed
from supcore.training.check_budget import Efforts, check_efforts
from supcore.training.defaults import CHECKPOINT_EVERY, CROP_SIZES, METHOD, MOST_HELD_OUT, Settings, default_settings
from supcore.training.defense_result import DefenseResult
from supcore.training.finetuning import AlternatingFinetuning
from supcore.training.options import Piecewise, TrainingOptions
from supcore.training.pseudo_labels import MATCHED_PAIRS, MOST_PAIRS, labeled, large_disparity
from supcore.training.removed_methods import protect_checkpoint
from supcore.training.trainable import check_adapters, check_precision
from supcore.training.trainer import Row, train_stereo
from supcore.utils.cache.compute_once import lock_job
from supcore.utils.files import check_output, remove_leftovers
from supcore.utils.files.scratch import scratch_folder
from supcore.utils.plain_numbers import to_builtin
from supcore.utils.process.default_device import cpu_as_default
from supcore.utils.runtime.progress import StepProgress
from supcore.utils.runtime.seeding import derived_seed
from supcore.utils.validation.inputs import InputError
from supcore.utils.validation.limits import LARGEST_BATCH, MOST_STEPS, check_limit

logger = logging.getLogger(__name__)

RANGE_PER_DISPARITY = 1.25  # leaves room for nearer objects, and for the random shifts of the training

Log = Callable[[str], object]

LEAST_SCHEDULED_STEPS = 3  # SOAP only prepares itself in the first step, and the last step has a rate of almost zero
FIRST_RATE = 1 / 25  # the learning rate of the first step, relative to its peak


@cpu_as_default()
def defend(
    network: StereoNetwork,
    pairs: Sequence[Any] | Dataset[Any],
    *,
    read: Callable[[Any], Sequence[Any]] | None = None,
    method: str | None = None,
    thorough: bool = False,
    steps: int | None = None,
    batch: int | None = None,
    crop_size: tuple[int, int] | None = None,
    learning_rate: float | None = None,
    epsilons: Sequence[float] | None = None,
    clean_share: float | None = None,
    original_share: float | None = None,
    held_out: int | None = None,
    seed: int = 0,
    checkpoint: str | Path | None = None,
    rejected: str | Path | None = None,
    log: Log | None = None,
    on_trained: Callable[[dict[str, Any]], object] | None = None,
) -> DefenseResult:
    """Fine-tune a network in place to make it more robust to SUPs, and return its errors before and after.

    Ground truth is optional. The errors are measured on held-out pairs, with new attacks at epsilon 0.02. Settings that
    are None receive defaults that suit the size of the network; ``supcore defend --help`` lists them. The training
    modes and ``requires_grad`` flags of the network, and the global random number generators, are the same afterwards.
    Frozen parameters are not trained, unless all parameters are frozen. A caller's autocast is suspended.

    If an error on clean or dim pairs rises too much, or if the network begins to guess disparities, the new weights are
    blended with the original weights until they pass the check.
    After any error or interruption, the network has its original weights.

    Args:
        network: the network, which is trained on its device. For a module that :func:`~supcore.from_module` wraps, the
            module's own parameters change, so its ``state_dict()`` contains the result. Of a network that
            :func:`~supcore.guard` returns, only ``network.fallback`` is trained, with labels from the main network.
        pairs: a list or a dataset, as for :func:`~supcore.make_sup`. Provide at least two dozen varied scenes.
        read: maps each item to ``(left, right)`` or ``(left, right, disparity)``, if the items have another form.
        method: ``alternating``, which is the only method; see :class:`~supcore.training.AlternatingFinetuning`.
        thorough: train for four times as many steps.
        steps: the number of training steps.
        batch: the number of crops per step.
        crop_size: (h, w) of the random crops in pixels. The default is widened for large disparities.
        learning_rate: the peak learning rate.
        epsilons: the bounds of the perturbations during training, for images in [0, 1].
        clean_share: the fraction of crops that are not perturbed, in [0, 1).
        original_share: the least fraction of the original weights in the result, in [0, 1).
        held_out: the number of pairs, taken from the end, that are only used to measure the errors. The default is a
            fifth of the pairs, at least 1 and at most 10. With 0, the errors are measured on training pairs.
        seed: the seed of the crops, the perturbations and the attacks.
        checkpoint: a file from which an interrupted call resumes, also if only the check was unfinished. Only one call
            can use it at a time, and it is deleted at the end.
        rejected: the file that receives the fine-tuned weights if no blend passes the check. By default, it is next to
            ``checkpoint``, or else in ``TMPDIR``. An existing file is not replaced; the name gets a number instead.
        log: called with lines about the settings and the progress. By default, they go to the logger ``supcore`` at the
            level INFO, and the warnings of the result at the level WARNING. A terminal also shows a progress bar.
        on_trained: called when the new weights have passed the check on clean images, before they are attacked,
            with the ``metadata`` for :func:`~supcore.networks.save_weights`. Use it to save them as early as possible.

    Returns:
        The errors: for example, ``result.before.attacked`` and ``result.after.clean`` are D1 in percent. Print the
        result to see all of them, and read ``result.original_share`` and ``result.warnings``.

    Raises:
        SupError: a pair or an argument is invalid, the network cannot be trained, no blend passes the check, or the
            checkpoint is in use or belongs to a removed method.
    """
    check_method(method, checkpoint)
    check_network(network)
    trained = trained_part(network)
    _check_trainable(trained)
    crop_size, held_out, seed = to_builtin((crop_size, held_out, seed))
    given: dict[str, Any] = {"steps": steps, "batch": batch, "learning_rate": learning_rate, "epsilons": epsilons}
    given |= {"clean_share": clean_share, "original_share": original_share}
    given = {name: to_builtin(value) for name, value in given.items() if value is not None}
    _check_numbers(given, crop_size)
    say = log or logger.info

    if rejected is None and checkpoint is not None:
        rejected = f"{checkpoint}.rejected.safetensors"

    # `evaluation_mode` undoes all changes of a module that has its own `train()`, so it must not cover a trained one.
    guard_mode = nullcontext() if trained is network else evaluation_mode(network)
    with reserved(checkpoint) as checkpoint, guard_mode, borrowed(trained, derived_seed(seed, "defend")):
        check_precision(trained, (torch.float16, torch.bfloat16))

        # Split the pairs, and complete the settings.
        dataset = given_pairs(pairs, read, seed=seed)
        held_out = _held_out_count(held_out, len(dataset))
        training, checked, size = _split(dataset, held_out)
        parameter_count = sum(parameter.numel() for parameter in trained.parameters())
        settings = replace(default_settings(parameter_count, thorough), **given)
        _check_inputs(network, training, checked, _crop_size(trained, size, 0))
        large = _large_disparity(unguarded(network), training)
        if isinstance(network, GuardedNetwork):
            _widen_search(network, size[1], large)
        options = _training_options(trained, settings, crop_size or _crop_size(trained, size, large), seed)
        used = evenly_spaced(range(len(training)), MOST_PAIRS)
        _describe(settings, options, len(used), thorough, say)

        # Train the network, and record what its weights have seen.
        efforts = check_efforts(network, size, len(checked), settings.steps)
        check = DefenseCheck(network, training, checked, size, efforts, seed)
        header = origin_header(trained, 0.0) | tuning_header_of(trained, training, used) | {"defense": METHOD}
        _train(network, training, options, _extension(network, settings, seed, say), checkpoint, efforts, say)

        # Choose the blend on clean images, so that the long attack is spent only on weights that are kept.
        try:
            share = check.choose_blend(settings.original_share, header, rejected)
        except RejectedError:
            checkpoint.unlink(missing_ok=True)
            raise
        if check.failed:
            reason = check.reasons[max(check.reasons)]
            say(f"Using {option_text('original_share', share)}, because less raises {reason}")
        if on_trained:
            on_trained(header)

        result = check.after_training(share, held_out > 0, say)
        record_origin(trained, origin_of(trained), **header)
        checkpoint.unlink(missing_ok=True)
    if log is None:
        for warning in result.warnings:
            logger.warning("Warning: %s", warning)
    return result


# ---- the arguments ---------------------------------------------------------------------------------------------------
def check_method(method: str | None, checkpoint: str | Path | None) -> None:
    """Refuse another method than ``alternating``, whether the user has selected it or an unfinished run has used it."""
    if checkpoint is not None:
        protect_checkpoint(checkpoint)
    if method not in (None, METHOD):
        raise InputError(f"{option_text('method')} must be {METHOD}, got {method!r}; remove the option")


def _check_trainable(network: StereoNetwork) -> None:
    if network._folded_entries:
        raise folded_error(network, "be trained")
    if not list(network.parameters()):
        raise SupError(f"{network_name(network)}: has no weights to train; guard it, and defend the guarded network")


def _check_numbers(given: dict[str, Any], crop_size: object) -> None:
    """Validate the settings that the training extension does not validate under the same name."""
    for name in ("steps", "batch"):
        if not isinstance(given.get(name, 1), int) or given.get(name, 1) < 1:
            raise InputError(f"{name} must be a positive integer, got {given[name]!r}")
    check_limit("steps", given.get("steps"), MOST_STEPS)
    check_limit("batch", given.get("batch"), LARGEST_BATCH)
    if not given.get("learning_rate", 1) > 0:
        raise InputError(f"learning_rate must be positive, got {given['learning_rate']!r}")
    if not 0 <= given.get("clean_share", 0) < 1:
        raise InputError(f"clean_share must be at least 0 and below 1, got {given['clean_share']!r}")
    if not isinstance(given.get("epsilons", ()), Sequence):
        raise InputError(f"epsilons must be a list such as [0.02], got {given['epsilons']!r}")
    if crop_size is not None:
        check_crop_size(crop_size)


def _held_out_count(given: int | None, count: int) -> int:
    """Return how many of the ``count`` pairs to hold out."""
    if given is not None:
        if not isinstance(given, int) or not 0 <= given < count:
            raise InputError(
                f"{option_text('held_out')}: {given} must leave some of the {count} pairs to train on; use a number "
                f"from 0 to {count - 1}"
            )
        return given
    return min(max(1, count // 5), MOST_HELD_OUT, count - 1)


def _split(dataset: StereoDataset, held_out: int) -> tuple[StereoDataset, StereoDataset, tuple[int, int]]:
    """Return the training pairs, the pairs of the check, and the largest size (H, W) that fits into all of them."""
    training = range(len(dataset) - held_out)
    checked = range(len(dataset))[-(held_out or MOST_HELD_OUT) :]
    if type(dataset) is StereoDataset:  # files are read on demand, and can keep their different sizes
        training_files = StereoDataset(dataset.samples[: training.stop], dataset.image_size)
        checked_files = StereoDataset(dataset.samples[checked.start :], dataset.image_size)
        return training_files, checked_files, dataset.image_size or whole_tiles(dataset.samples, (1, 1))
    checked_pairs, training_pairs = chosen_pairs(dataset, checked, evenly_spaced(training, MOST_PAIRS))
    assert training_pairs.image_size is not None
    return training_pairs, checked_pairs, training_pairs.image_size


def _large_disparity(network: StereoNetwork, training: StereoDataset) -> float:
    """Estimate the disparity of the nearest objects in pixels, from the ground truth or else from predictions."""
    pairs = [training[index] for index in evenly_spaced(range(len(training)), MATCHED_PAIRS)]
    return large_disparity(pair if pair.disparity.any() else labeled(network, pair) for pair in pairs)


def _widen_search(network: GuardedNetwork, width: int, large: float) -> None:
    """Give the fallback a range that covers the ``large`` disparities in images of this width. Its file stores it."""
    searched = max(network.search_range(width), RANGE_PER_DISPARITY * large)
    network.fallback.options = FallbackOptions(8 * math.ceil(searched / 8))


def _crop_size(network: StereoNetwork, image_size: tuple[int, int], large: float) -> tuple[int, int]:
    """Return the first of the default crop sizes (h, w) that the network accepts, limited to ``image_size``.

    The crops are widened until they contain the matches of half of the pixels with a ``large`` disparity, in pixels.
    """
    least_width = 64 * math.ceil(2 * large / 64)
    sizes = []
    for height, width in CROP_SIZES:
        sizes.append((min(height, image_size[0]), min(max(width, least_width), image_size[1])))
    # A network with a fixed size would stretch a crop to that size.
    if network.fixed_image_size is not None:
        return image_size
    for size in sizes:
        gray = torch.full((1, 3, *size), 0.5, device=network.device)
        with suppress(Exception):  # a user's code can raise any exception type
            network.predict(gray, gray)
            return size
    return image_size


def _training_options(
    network: StereoNetwork, settings: Settings, crop_size: tuple[int, int], seed: int
) -> TrainingOptions:
    is_scheduled = settings.steps >= LEAST_SCHEDULED_STEPS
    return TrainingOptions(
        steps=settings.steps,
        batch=settings.batch,
        learning_rate=settings.learning_rate if is_scheduled else Piecewise((FIRST_RATE * settings.learning_rate,)),
        augmentation=AugmentationOptions((crop_size[0], crop_size[1]), vertical_flip=0, color=0, view_color=0),
        gradient_clip=1.0,
        max_target=getattr(network.options, "max_disparity", None),
        freeze_batch_norm_from=0,  # the batches are too small to estimate new statistics
        seed=seed,
        checkpoint_every=min(settings.steps, CHECKPOINT_EVERY),
        optimizer="soap" if is_scheduled else "adam",
    )


def _extension(network: StereoNetwork, settings: Settings, seed: int, say: Log) -> AlternatingFinetuning:
    """Build the training extension that perturbs the crops. It does not blend the weights, because the check does."""
    every_step = isinstance(network, GuardedNetwork)
    return AlternatingFinetuning(
        settings.epsilons, probability=1 - settings.clean_share, seed=seed, log=say, every_step=every_step
    )


def _check_inputs(
    network: StereoNetwork, training: StereoDataset, checked: StereoDataset, crop_size: tuple[int, int]
) -> None:
    """Report the problems that would make the training useless."""
    check_range(network, training)
    check_adapters(network, *window(training[0], crop_size, 0).views(network.device))
    judge_matcher(network, checked)
    doubt_repetition(network, *checked[0].views(network.device))


# ---- the training ----------------------------------------------------------------------------------------------------
@contextmanager
def reserved(checkpoint: str | Path | None) -> Iterator[Path]:
    """Yield the caller's checkpoint, which no other run can use within the block, or else a temporary one."""
    if checkpoint is None:
        with scratch_folder() as folder:
            yield folder / "checkpoint.pt"
        return
    check_output(Path(checkpoint))
    with lock_job(checkpoint, minutes=0, work="defending a network with the same output"):
        remove_leftovers(checkpoint)
        yield Path(checkpoint)


def _describe(settings: Settings, options: TrainingOptions, pair_count: int, thorough: bool, say: Log) -> None:
    """Log the settings of a run, in the form in which a user can change them."""
    height, width = options.augmentation.crop_size or (0, 0)
    say(f"{pair_count} {'pair' if pair_count == 1 else 'pairs'}, crops of {height}x{width}")
    words = [option_text(name, getattr(settings, name)) for name in ("steps", "batch", "learning_rate")]
    as_flags = " ".join(option_text("epsilon", epsilon) for epsilon in settings.epsilons)
    words.append(advice(python=option_text("epsilons", settings.epsilons), command=as_flags, configuration=""))
    words.append(option_text("clean_share", settings.clean_share))
    if thorough:
        words.append(option_text("thorough", thorough))
    say(f"Settings: {' '.join(words)}")


def _train(
    network: StereoNetwork,
    pairs: StereoDataset,
    options: TrainingOptions,
    extension: AlternatingFinetuning,
    checkpoint: Path,
    efforts: Efforts,
    say: Log,
) -> None:
    steps = options.length(len(pairs))

    # The closing check is estimated from the pauses. A fallback has none, and trains without its main network.
    closing_pauses = 0 if extension.every_step else efforts.pauses

    def seconds_left(step: int) -> float | None:
        return extension._time_left.seconds(step, closing_pauses)

    progress = StepProgress(steps, "defend", say, interval=options.checkpoint_every, time_left=seconds_left)
    has_estimated = False

    def report_step(step: int, row: Row) -> None:
        # Progress lines that include the loss are logged immediately, which shows the time left as soon as it is known.
        nonlocal has_estimated
        seconds = seconds_left(step)
        is_first_estimate = not has_estimated and step < steps and seconds is not None
        is_urgent = is_first_estimate or step in (options.checkpoint_every, steps)
        progress(step, f"loss {row['loss']:.4f}" if is_urgent else "")
        if is_first_estimate:
            has_estimated = True
            closing = "and a closing check of the usual length" if closing_pauses else "but not the closing check"
            say(f"That time includes the attacks during the training, {closing}")
        if step == steps and seconds:
            say(f"The closing check takes about {tqdm.format_interval(seconds)}")

    train_stereo(
        network,
        pairs,
        options,
        checkpoint=checkpoint,
        progress=report_step,
        extension=extension,
        on_start=progress.begin,
    )
