"""The parts of a SUP optimization that all optimizers share: batches, steps, validation and checkpoints."""

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import numpy as np
import torch
from torch import Tensor

from supcore.attack.options import SupOptions
from supcore.attack.sup.optimization_state import OptimizationState, Row
from supcore.attack.sup.two_stages import TwoStageAttack
from supcore.attack.sup.universal import UniversalAttack
from supcore.attack.sup.validation import SupValidator
from supcore.data.dataset import StereoDataset
from supcore.data.device_pairs import DevicePairs
from supcore.errors import NotFiniteError, SupError
from supcore.networks import StereoNetwork
from supcore.networks.passes import Passes, frozen
from supcore.perturbation import StereoPerturbation
from supcore.utils.runtime.device import upload
from supcore.utils.runtime.resume import network_identity
from supcore.utils.runtime.seeding import numpy_generator, torch_generator
from supcore.utils.runtime.stage_versions import versions_of


@dataclass(frozen=True)
class Candidate:
    """Tiles that may become the result of an optimization.

    Attributes:
        tiles: 2×3×h×w, the left and the right tile.
        step: the step after which the tiles were validated.
        score: the result of that validation, in percent. Higher is stronger.
    """

    tiles: Tensor
    step: int
    score: float


class Run:
    """One call of :func:`~supcore.attack.optimize_sup`, which documents the arguments.

    The constructor validates the arguments, predicts the clean validation pairs, and loads the checkpoint.

    Attributes:
        batches: the indices of the training pairs in each batch. Batches are numbered from 1.
        step_count: the total number of steps.
        step: the number of finished steps.
        state: the tiles and the history, which the checkpoint stores.
        first_start: ``zero``, or ``given`` if the tiles were not zero at the beginning.
    """

    def __init__(
        self,
        networks: Sequence[StereoNetwork],
        perturbation: StereoPerturbation,
        training: StereoDataset,
        validation: StereoDataset,
        options: SupOptions,
        *,
        checkpoint: str | Path,
        clean: Sequence[np.ndarray] | None,
        identity: Mapping[str, Any] | None,
        progress: Callable[[int, Row], None] | None,
    ) -> None:
        if not len(training):
            raise SupError("no training pairs for the SUP; choose another split in sups.training")
        self.networks = networks
        self.device = networks[0].device
        self.perturbation = perturbation
        self.training = training
        self.options = options
        self.batches = ordered_batches(len(training), options)
        self.step_count = options.length(len(training))
        self.first_start = "given" if tiles_of(perturbation).any() else "zero"
        self._checkpoint = checkpoint
        self._clean = clean
        self._progress = progress
        self._passes = [Passes.of(network) for network in networks]
        self._pairs = DevicePairs(training, self.device, options.workers)
        self._validator = _checked_validator(networks, validation, options)

        job = {
            "networks": [network_identity(network) for network in networks],
            "training": training.identity(),
            "validation": validation.identity(),
            "stored_clean": clean is not None,
            "versions": versions_of("images", "networks", "attack"),
            "rest": dict(identity or {}),
        }
        snapshot_steps = {min(step, self.step_count) for step in options.snapshot_steps}
        self.state = OptimizationState(self.new_attack(perturbation, self.step_count), options, job, snapshot_steps)
        if options.selects_on_validation and options.target is None and not self._validator.has_ground_truth:
            self.state.score_column = "d1_clean"
        self.step = self.state.resume(checkpoint)
        perturbation.to(self.device)  # the tiles of a checkpoint are on the CPU
        for passes in self._passes:
            passes.expect(self.step_count - self.step)

    def new_attack(self, perturbation: StereoPerturbation, steps: int) -> UniversalAttack:
        """Create the attack for one initialization with this number of steps. ``multistart`` uses ``spectral``."""
        options = self.options
        shared: dict[str, Any] = {"momentum": options.momentum, "goal": options.target, "crop_size": options.crop_size}
        if options.step_rule == "two_stage":
            return TwoStageAttack(self.networks, perturbation, steps, **shared)
        if options.step_rule == "multistart":
            return UniversalAttack(self.networks, perturbation, step_rule="spectral", **shared)
        return UniversalAttack(self.networks, perturbation, options.alpha, step_rule=options.step_rule, **shared)

    def views(self, numbers: Sequence[int]) -> Iterator[tuple[int, Tensor, Tensor]]:
        """Load batches by their numbers, and yield each number with the left and right images, N×3×H×W in [0, 1]."""
        batches = [self.batches[number - 1] for number in numbers]
        loaded = self._pairs.batches(batches)
        for number, pairs in zip(numbers, loaded, strict=True):
            yield number, *pairs.views(self.device)

    def stored_clean(self, number: int) -> list[Tensor] | None:
        """Return each network's stored clean prediction of a batch, N×1×H×W in pixels, or None if none is stored."""
        if self._clean is None:
            return None
        indices = self.batches[number - 1]
        return [upload(torch.from_numpy(predictions[indices]), self.device) for predictions in self._clean]

    def end_step(self, loss: Tensor, *, validates: bool, labels: Row | None = None) -> None:
        """Record a step that has updated ``perturbation``, and report the progress.

        Args:
            loss: the scalar loss of the step.
            validates: whether to validate the tiles, add a row to the history, and save a checkpoint.
            labels: additional columns for that row.
        """
        self.step += 1
        self.state.add_step(self.step, loss)
        if validates:
            for passes in self._passes:
                passes.check()
            self.state.add_row(self.step, self.validate(self.perturbation) | (labels or {}))
            self.save()
        if self._progress:
            self._progress(self.step, self.state.history[-1] if self.state.history else {})

    def validate(self, perturbation: StereoPerturbation) -> Row:
        """Measure a perturbation on the validation pairs, see :class:`~supcore.attack.sup.validation.SupValidator`."""
        return self._validator(perturbation)

    def save(self) -> None:
        """Save a checkpoint."""
        self.state.save(self._checkpoint, self.step)


def _checked_validator(
    networks: Sequence[StereoNetwork], validation: StereoDataset, options: SupOptions
) -> SupValidator:
    """Create the validator, and raise a SupError if its pairs cannot select a SUP as the options require."""
    remedy = "choose another split in sups.validation"
    if options.selects_on_validation and not len(validation):
        raise SupError(f"{options.step_rule} needs validation pairs to select the result; {remedy}")

    with frozen(*networks):
        validator = SupValidator(networks, validation, options.target, options.batch)
    needs_ground_truth = options.selection == "best" and options.target is None and not options.selects_on_validation
    if needs_ground_truth and not validator.has_ground_truth:
        raise SupError(f"selection 'best' needs validation pairs with ground truth; {remedy}")
    if options.target is not None and not validator.has_target:
        raise SupError(
            f"the target ({options.target}) is not positive at any pixel; choose a target with larger disparities"
        )
    return validator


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


def tiles_of(sup: StereoPerturbation) -> Tensor:
    """Return the left and the right tile as one tensor, 2×3×h×w."""
    return torch.stack((sup.left, sup.right))


def with_tiles(sup: StereoPerturbation, tiles: Tensor) -> StereoPerturbation:
    """Create a perturbation from 2×3×h×w tiles, with the image size, epsilon and device of ``sup``."""
    left, right = tiles.to(sup.left.device)
    return StereoPerturbation.from_tiles(left, right, sup.image_size, sup.epsilon)
