"""Repeat the steps of ``spectral`` or ``clip`` on a dataset, with validation and checkpoints."""

import math
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np
import torch
from torch import Tensor

from supcore.attack.options import SupOptions
from supcore.attack.sup.optimization_state import OptimizationState, Row
from supcore.attack.sup.universal import UniversalAttack
from supcore.attack.sup.validation import SupValidator
from supcore.data.dataset import StereoDataset
from supcore.data.device_pairs import DevicePairs
from supcore.errors import NotFiniteError, SupError
from supcore.networks import StereoNetwork
from supcore.networks.passes import frozen
from supcore.perturbation import StereoPerturbation
from supcore.utils.runtime.device import upload
from supcore.utils.runtime.seeding import numpy_generator, torch_generator


def optimize_one_start(
    networks: Sequence[StereoNetwork],
    sup: StereoPerturbation,
    training: StereoDataset,
    validation: StereoDataset,
    options: SupOptions,
    *,
    checkpoint: str | Path,
    job: Mapping[str, Any],
    clean: Sequence[np.ndarray] | None,
    progress: Callable[[int, Row], None] | None,
) -> OptimizationState:
    """Optimize ``sup`` in place, and return its history and snapshots.

    :func:`~supcore.attack.optimize_sup` documents the arguments, except for ``job``, which a checkpoint must match.
    """
    if not len(training):
        raise SupError("no training pairs for the SUP; choose another split in sups.training")
    device = networks[0].device
    attack = UniversalAttack(
        networks, sup, options.alpha, None, options.step_rule, options.momentum, options.target, options.crop_size
    )
    step_count = options.length(len(training))
    state = OptimizationState(attack, options, job, {min(step, step_count) for step in options.snapshot_steps})

    with frozen(*networks) as of_networks:
        validator = SupValidator(networks, validation, options.target, options.batch)
        if options.selection == "best" and options.target is None and not validator.has_ground_truth:
            raise SupError(
                "selection 'best' needs validation pairs with ground truth; choose another split in sups.validation"
            )
        if options.target is not None and not len(validation):
            raise SupError("a targeted SUP needs validation pairs; choose another split in sups.validation")
        finished = state.resume(checkpoint)
        sup.to(device)  # the tiles of a checkpoint are on the CPU
        batches = ordered_batches(len(training), options)[finished:]
        for passes in of_networks:
            passes.expect(len(batches))

        loaded = DevicePairs(training, device, options.workers).batches(batches)
        for step, (indices, pairs) in enumerate(zip(batches, loaded, strict=True), start=finished + 1):
            stored = None if clean is None else [upload(torch.from_numpy(each[indices]), device) for each in clean]
            state.add_step(step, take_step(attack, options.seed, step, *pairs.views(device), stored))
            if step % options.checkpoint_every == 0 or step == step_count:
                for passes in of_networks:
                    passes.check()
                state.add_row(step, validator(sup))
                state.save(checkpoint, step)
            if progress:
                progress(step, state.history[-1] if state.history else {})

    sup.train_step = step_count
    if options.selection == "best":
        sup.left, sup.right = state.best["tiles"].to(device)
        sup.train_step = state.best["step"]
    return state


def ordered_batches(count: int, options: SupOptions) -> list[list[int]]:
    """List the indices of the pairs in each batch: shuffled passes over all pairs, whose last batch may be smaller.

    There is one batch for each step, except with ``multistart``, whose initializations share their batches.
    """
    steps = options._optimizer.batch_count(options.length(count))
    steps_per_pass = math.ceil(count / options.batch)
    batches: list[list[int]] = []
    for number in range(math.ceil(steps / steps_per_pass)):
        order = numpy_generator(options.seed, "order", number).permutation(count).tolist()
        for first in range(0, count, options.batch):
            batches.append(order[first : first + options.batch])
    return batches[:steps]


def take_step(
    attack: UniversalAttack, seed: int, step: int, left: Tensor, right: Tensor, clean: Sequence[Tensor] | None
) -> Tensor:
    """Take one step, whose random numbers depend only on ``seed`` and ``step``, and return its scalar loss.

    The last three arguments are those of :meth:`~supcore.attack.UniversalAttack.step`.

    Raises:
        SupError: the loss is not finite. On a CPU, the tiles are restored to their values before the step. On a GPU,
            the error is raised when the round ends, see :meth:`~supcore.networks.passes.Passes.require`.
    """
    sup = attack.perturbation
    tiles = (sup.left, sup.right)
    attack.generator = torch_generator(seed, "target noise", step)
    loss = attack.step(left, right, clean=clean)

    def refuse() -> None:
        if loss.device.type == "cpu":
            sup.left, sup.right = tiles
        value = float(loss)
        raise NotFiniteError(f"the loss of the attacked network is {value} at step {step}; check weights and images")

    attack._passes[-1].require(loss.isfinite(), refuse)
    return loss
