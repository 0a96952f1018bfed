"""Optimize a SUP over the training images, step by step, so that an interrupted run can go on."""

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import torch
from torch import Tensor

from supcore.attack.attacked_networks import as_networks, describe
from supcore.attack.options import SupOptions
from supcore.attack.predictions import compare_with_search
from supcore.attack.sup.optimization_state import OptimizationState, Row
from supcore.attack.sup.two_stages import TwoStageAttack
from supcore.attack.sup.universal import UniversalAttack
from supcore.attack.sup.validation import SupValidator
from supcore.data.dataset import StereoDataset, load_batches
from supcore.errors import NotFiniteError, SupError
from supcore.networks import StereoNetwork
from supcore.networks.modes import evaluation_mode
from supcore.perturbation import StereoPerturbation
from supcore.running.resume import network_identity
from supcore.running.seeding import numpy_generator, torch_generator
from supcore.running.stage_versions import versions_of


@dataclass(frozen=True)
class SupResult:
    """Results of an optimization, in addition to the SUP itself.

    Attributes:
        history: one row per ``checkpoint_every`` steps.
        snapshots: the SUP after each of ``snapshot_steps``, by the number of the step, on the CPU.
    """

    history: list[Row]
    snapshots: dict[int, StereoPerturbation]


def optimize_sup(
    network: StereoNetwork | Sequence[StereoNetwork],
    perturbation: StereoPerturbation,
    training: StereoDataset,
    validation: StereoDataset,
    options: SupOptions,
    *,
    checkpoint: str | Path,
    clean: Sequence[np.ndarray] | None = None,
    identity: Mapping[str, Any] | None = None,
    progress: Callable[[int, Row], None] | None = None,
) -> SupResult:
    """Optimize ``perturbation`` in place and set its ``train_step``.

    Each step's batch and noise depend on the seed and the step alone, so a run that resumes from ``checkpoint`` gives
    the same bytes as one without interruption. A run resumes only if nothing has changed: options, networks, the
    contents of all pairs, and ``identity``. The caller deletes the checkpoint.

    Args:
        network: the network to attack, or several to attack together. The validation averages over them.
        perturbation: zero, or a SUP to start from.
        training: pairs; their ground truth is not used.
        validation: pairs with ground truth, for the history and for ``selection="best"``.
        options: see :class:`~supcore.attack.options.SupOptions`.
        checkpoint: file for unfinished work.
        clean: each network's clean predictions of all training pairs, float32 N×1×H×W; None predicts in every step.
        identity: plain values that the result also depends on, such as the version of the code.
        progress: called after every step with its number and the latest row of the history.

    Raises:
        SupError: there are no training pairs, no validation pair for ``best`` has ground truth, the disparity of
            ``options.target`` is positive nowhere, the loss is not finite, or the SUP stays zero.
    """
    networks = as_networks(network)
    if not len(training):
        raise SupError("no training pairs for the SUP; choose another split in sups.training")
    batches = ordered_batches(len(training), options)
    step_count = len(batches)

    # The validation. It predicts the clean pairs here, once for all steps.
    with evaluation_mode(*networks):
        validator = SupValidator(networks, validation, options.target, options.batch)
    if options.selection == "best" and options.target is None and not validator.has_ground_truth:
        raise SupError(
            "selection 'best' needs validation pairs with ground truth; choose another split in sups.validation"
        )
    if options.target is not None and not validator.has_target:
        raise SupError(f"the target ({options.target}) is not positive at any pixel; choose a nearer one")

    # The attack, and its state if an earlier run was interrupted.
    attack = _attack(networks, perturbation, options, step_count)
    job = {
        "networks": [network_identity(source) for source in networks],
        "training": training.identity(),
        "validation": validation.identity(),
        "stored_clean": clean is not None,
        "versions": versions_of("images", "networks", "attack"),
        "rest": dict(identity or {}),
    }
    snapshot_steps = {min(step, step_count) for step in options.snapshot_steps}
    state = OptimizationState(attack, options, job, snapshot_steps)
    finished_steps = state.resume(checkpoint)
    if isinstance(attack, TwoStageAttack):
        attack.finished_steps = finished_steps
    device = networks[0].device
    perturbation.to(device)  # the tiles of a checkpoint are on the CPU

    # The remaining steps.
    remaining = batches[finished_steps:]
    loaded = load_batches(training, remaining, workers=options.workers)
    for step, (images, pairs) in enumerate(zip(remaining, loaded, strict=True), start=finished_steps + 1):
        left, right = pairs.views(device)
        clean_of_batch = None
        if clean is not None:
            clean_of_batch = [torch.from_numpy(predictions[images]).to(device) for predictions in clean]
        loss = take_step(attack, options.seed, step, left, right, clean_of_batch)
        state.add_step(step, loss)
        if step % options.checkpoint_every == 0 or step == step_count:
            with evaluation_mode(*networks):
                state.add_row(step, validator(perturbation))
            state.save(checkpoint, step)
        if progress:
            progress(step, state.history[-1] if state.history else {})

    # The result. If the tiles are still zero, all gradients were zero.
    if not torch.stack((perturbation.left, perturbation.right)).any():
        raise SupError(
            f"{' and '.join(map(describe, networks))}: the gradient is zero everywhere, and so is the SUP; attack a "
            "differentiable substitute, or search among stripes, which need no gradient"
        )
    perturbation.train_step = step_count
    if options.selection == "best":
        perturbation.left, perturbation.right = state.best["tiles"]
        perturbation.train_step = state.best["step"]
    for network in networks:
        if network._foreign.search_options and len(validation):
            compare_with_search(network, *perturbation(*validation[0].views(device)))
    snapshots = {}
    for step, (left, right) in sorted(state.snapshots.items()):
        snapshot = StereoPerturbation.from_tiles(left, right, perturbation.image_size, perturbation.epsilon)
        snapshot.train_step = step
        snapshots[step] = snapshot
    return SupResult(state.history, snapshots)


def _attack(
    networks: Sequence[StereoNetwork], perturbation: StereoPerturbation, options: SupOptions, steps: int
) -> UniversalAttack:
    """The attack that the options ask for."""
    shared: dict[str, Any] = {"momentum": options.momentum, "goal": options.target, "crop_size": options.crop_size}
    if options.step_rule == "two_stage":
        return TwoStageAttack(networks, perturbation, steps, **shared)
    return UniversalAttack(networks, perturbation, options.alpha, step_rule=options.step_rule, **shared)


def ordered_batches(count: int, options: SupOptions) -> list[list[int]]:
    """Indices of the pairs of every step: shuffled passes over all pairs, whose last batch may be smaller."""
    steps = options.length(count)
    steps_per_pass = math.ceil(count / options.batch)
    batches: list[list[int]] = []
    for number in range(math.ceil(steps / steps_per_pass)):
        order = numpy_generator(options.seed, "order", number).permutation(count).tolist()
        for first in range(0, count, options.batch):
            batches.append(order[first : first + options.batch])
    return batches[:steps]


def take_step(
    attack: UniversalAttack, seed: int, step: int, left: Tensor, right: Tensor, clean: Sequence[Tensor] | None
) -> float:
    """Take one step, whose random numbers depend on the seed and its number alone, and return its loss.

    The last three arguments are those of :meth:`~supcore.attack.UniversalAttack.step`.

    Raises:
        SupError: the loss is not finite. The perturbation keeps the tiles that caused this.
    """
    sup = attack.perturbation
    tiles = (sup.left, sup.right)
    attack.generator = torch_generator(seed, "target noise", step)
    loss = float(attack.step(left, right, clean=clean))
    if not math.isfinite(loss):
        sup.left, sup.right = tiles
        raise NotFiniteError(f"the loss of the attacked network is {loss} at step {step}; check weights and images")
    return loss
