"""Train the guard of a network with one call."""

import logging
import math
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

import torch
from torch.utils.data import Dataset

from supcore.attack.crops import check_crop_size
from supcore.attack.search_utils import evenly_spaced
from supcore.attack.sup.seen_pairs import tuning_header_of
from supcore.data.augmentation import AugmentationOptions
from supcore.data.dataset import StereoDataset, whole_tiles
from supcore.data.given_pairs import chosen_pairs, given_pairs
from supcore.evaluation.disparity_range import check_range
from supcore.evaluation.predictions import judge_matcher
from supcore.networks import StereoNetwork, build_network
from supcore.networks.base import folded_error
from supcore.networks.determinism import doubt_repetition
from supcore.networks.eval_mode import evaluation_mode
from supcore.networks.guard.network import GuardedNetwork
from supcore.networks.loading.finetuning_deltas import origin_header
from supcore.networks.output_checks import network_name
from supcore.networks.spec.advice import advice, option_text
from supcore.networks.spec.bare_modules import check_network
from supcore.networks.spec.origin_and_options import WeightsOrigin, origin_of, record_origin
from supcore.training.attacks import attack_target
from supcore.training.before_after import DefenseCheck, RejectedError
from supcore.training.callers_network import borrowed
from supcore.training.defaults import (
    CHECKPOINT_EVERY,
    CROP_SIZE,
    MOST_HELD_OUT,
    SHORT_TRAINING,
    Settings,
    guard_settings,
)
from supcore.training.defense_result import DefenseResult
from supcore.training.guard.earlier_run import earlier_run
from supcore.training.guard.training import GuardOptions, train_guard
from supcore.training.options import Piecewise, TrainingOptions
from supcore.training.pseudo_labels import MATCHED_PAIRS, MOST_PAIRS, LabeledPairs, labeled, large_disparity
from supcore.training.removed_methods import FOR_ITSELF, is_without_arbiter, protect_checkpoint, unfinished_job
from supcore.training.trainable import check_precision
from supcore.training.trainer import Row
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
    thorough: bool = False,
    from_scratch: bool = False,
    steps: int | None = None,
    batch: int | None = None,
    crop_size: tuple[int, int] | None = None,
    learning_rate: float | None = None,
    epsilons: Sequence[float] | None = None,
    clean_share: float | None = None,
    held_out: int | None = None,
    seed: int = 0,
    checkpoint: str | Path | None = None,
    rejected: str | Path | None = None,
    log: Log | None = None,
    on_trained: Callable[[dict[str, Any]], object] | None = None,
) -> DefenseResult:
    """Train the fallback and the arbiter of a guarded network in place, and return its errors before and after.

    They are trained on random cameras, against long attacks. Where the pairs have no ground truth, the main network
    labels them. The errors are measured on held-out pairs, with new attacks at epsilon 0.02. ``supcore defend --help``
    lists the defaults of the settings. The training modes, the ``requires_grad`` flags and the global random number
    generators are the same afterwards. A caller's autocast is suspended.

    If an error on clean or dim pairs rises too much, or if the network begins to guess disparities, the new weights are
    blended with the original weights until they pass the check.
    After any error or interruption, the guard has its original weights.

    Args:
        network: a network that :func:`~supcore.guard` returns. Only ``network.fallback``, which contains the arbiter,
            is changed.
        pairs: a list or a dataset, as for :func:`~supcore.make_sup`. Provide at least two dozen varied scenes.
        read: maps each item to ``(left, right)`` or ``(left, right, disparity)``, if the items have another form.
        thorough: train for four times as many steps.
        from_scratch: start from random weights, so that the terms of the included weights do not apply.
        steps: the number of training steps.
        batch: the number of crops per step.
        crop_size: (h, w) of the random crops in pixels. The default is widened for large disparities.
        learning_rate: the peak learning rate.
        epsilons: the bounds of the perturbations during training, for images in [0, 1].
        clean_share: the fraction of crops that are not perturbed, in [0, 1).
        held_out: the number of pairs, taken from the end, that are only used to measure the errors. The default is a
            fifth of the pairs, at least 1 and at most 10. With 0, the errors are measured on training pairs.
        seed: the seed of the crops, the perturbations and the attacks.
        checkpoint: a file from which an interrupted call resumes, also if only the check was unfinished. Only one call
            can use it at a time, and it is deleted at the end.
        rejected: the file that receives the trained weights if no blend passes the check. By default, it is next to
            ``checkpoint``, or else in ``TMPDIR``. An existing file is not replaced; the name gets a number instead.
        log: called with lines about the settings and the progress. By default, they go to the logger ``supcore`` at the
            level INFO, and the warnings of the result at the level WARNING. A terminal also shows a progress bar.
        on_trained: called when the new weights have passed the check on clean images, before they are attacked,
            with the ``metadata`` for :func:`~supcore.networks.save_weights`. Use it to save them as early as possible.

    Returns:
        The errors: for example, ``result.before.attacked`` and ``result.after.clean`` are D1 in percent. Print the
        result to see all of them, and read ``result.original_share`` and ``result.warnings``.

    Raises:
        SupError: a pair or an argument is invalid, the network has no guard, no blend passes the check, or the
            checkpoint is in use or belongs to a removed method.
    """
    check_network(network)
    if not isinstance(network, GuardedNetwork):
        raise InputError(f"{network_name(network)}: defend trains a guard; pass supcore.guard(network). {FOR_ITSELF}")
    if checkpoint is not None and not is_without_arbiter(unfinished_job(checkpoint)):
        protect_checkpoint(checkpoint)
    crop_size, held_out, seed = to_builtin((crop_size, held_out, seed))
    given: dict[str, Any] = {"steps": steps, "batch": batch, "learning_rate": learning_rate, "epsilons": epsilons}
    given["clean_share"] = clean_share
    given = {name: to_builtin(value) for name, value in given.items() if value is not None}
    _check_numbers(given, crop_size)
    say = log or logger.info

    if rejected is None and checkpoint is not None:
        rejected = f"{checkpoint}.rejected.safetensors"

    with ExitStack() as stack:
        checkpoint = stack.enter_context(reserved(checkpoint))
        earlier = stack.enter_context(earlier_run(network, checkpoint, from_scratch))
        trained = network.fallback
        if trained._folded_entries:
            raise folded_error(trained, "be trained")
        stack.enter_context(evaluation_mode(network))
        stack.enter_context(borrowed(trained, derived_seed(seed, "defend")))
        check_precision(trained)
        if from_scratch:
            trained.load_state_dict(build_network("fallback", **asdict(trained.options)).state_dict())
            record_origin(trained, WeightsOrigin())

        # Split the pairs, and complete the settings.
        dataset = given_pairs(pairs, read, seed=seed)
        held_out = _held_out_count(held_out, len(dataset))
        training, checked, size = _split(dataset, held_out)
        settings = replace(guard_settings(from_scratch, thorough), **given)
        if earlier:
            earlier.check(training, seed)
            say(f"{checkpoint}: resuming from step {earlier.steps} of a fallback that now has an arbiter")
            settings = replace(settings, steps=max(1, settings.steps - earlier.steps))
            checkpoint = earlier.continuation
        check_range(network, training)
        judge_matcher(network, checked)
        doubt_repetition(network, *checked[0].views(network.device))
        large = _large_disparity(network.main, training)
        _widen_search(network, size[1], large)
        options = _training_options(settings, crop_size or _crop_size(network, size, large), seed)
        used = evenly_spaced(range(len(training)), MOST_PAIRS)
        _describe(settings, options, len(used), thorough, say)

        # Train the guard, and record what its weights have seen.
        check = DefenseCheck(network, training, checked, size, settings.steps, seed, may_blend=not from_scratch)
        header = origin_header(trained, 0.0) | tuning_header_of(trained, training, used)
        _train(network, training, options, settings, checkpoint, say)

        # Choose the blend on clean images, so that the long attack is spent only on weights that are kept.
        try:
            share = check.choose_blend(header, rejected)
        except RejectedError:
            checkpoint.unlink(missing_ok=True)
            raise
        if check.reasons:
            reason = check.reasons[max(check.reasons)]
            say(f"Blending with {share:.0%} of the original weights, because less raises {reason}")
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
def _check_numbers(given: dict[str, Any], crop_size: object) -> None:
    """Validate the settings that the training does not validate under the same name."""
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
    network.fallback.options = replace(network.fallback.options, max_disparity=8 * math.ceil(searched / 8))


def _crop_size(network: StereoNetwork, image_size: tuple[int, int], large: float) -> tuple[int, int]:
    """Return the default crop size (h, w), limited to ``image_size``, or whole pairs if the network needs them.

    The crops are widened until they contain the matches of half of the pixels with a ``large`` disparity, in pixels.
    """
    if network.fixed_image_size is not None:  # it would stretch a crop to that size
        return image_size
    height, width = CROP_SIZE
    width = max(width, 64 * math.ceil(2 * large / 64))
    size = (min(height, image_size[0]), min(width, image_size[1]))
    gray = torch.full((1, 3, *size), 0.5, device=network.device)
    with suppress(Exception):  # a user's code can raise any exception type
        network.predict(gray, gray)
        return size
    return image_size


def _training_options(settings: Settings, crop_size: tuple[int, int], seed: int) -> TrainingOptions:
    is_scheduled = settings.steps >= LEAST_SCHEDULED_STEPS
    return TrainingOptions(
        steps=settings.steps,
        batch=settings.batch,
        learning_rate=settings.learning_rate if is_scheduled else Piecewise((FIRST_RATE * settings.learning_rate,)),
        augmentation=AugmentationOptions((crop_size[0], crop_size[1])),
        gradient_clip=1.0,
        seed=seed,
        checkpoint_every=min(settings.steps, CHECKPOINT_EVERY),
        optimizer="soap" if is_scheduled else "adam",
    )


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
    network: GuardedNetwork,
    pairs: StereoDataset,
    options: TrainingOptions,
    settings: Settings,
    checkpoint: Path,
    say: Log,
) -> None:
    """Label the pairs with the main network, and train the fallback and its arbiter around that network."""
    main = attack_target(network.main)
    progress = StepProgress(settings.steps, "defend", say, interval=options.checkpoint_every)

    def report_step(step: int, row: Row) -> None:
        progress(step, f"loss {row['loss']:.4f}" if step in (options.checkpoint_every, settings.steps) else "")

    attack_steps = 0 if settings.steps < SHORT_TRAINING else settings.steps // 2
    against = GuardOptions(tuple(settings.epsilons), 1 - settings.clean_share, attack_steps)
    with scratch_folder() as folder:
        train_guard(
            network.fallback,
            [main],
            LabeledPairs(main, pairs, folder, uses_truth=True, log=say),
            options,
            against,
            checkpoint=checkpoint,
            identity={"pairs": pairs.identity()},
            progress=report_step,
            on_start=progress.begin,
        )
