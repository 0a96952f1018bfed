"""The state of an unfinished optimization from one start, and what the checkpoints of all optimizers must match."""

from collections.abc import Mapping
from dataclasses import asdict
from pathlib import Path
from typing import Any

import torch
from torch import Tensor

from supcore.attack.options import REMOVED_OPTIMIZERS, SupOptions, step_settings
from supcore.attack.sup.universal import UniversalAttack
from supcore.errors import SupError
from supcore.migrations.checkpoints import REMOVED_METHODS, is_attack, is_mutating_search
from supcore.perturbation import StereoPerturbation
from supcore.utils.runtime.resume import load_checkpoint, save_checkpoint, unfinished_job

Row = dict[str, float]


class OptimizationState:
    """The mutable state of a SUP optimization.

    Args:
        attack: the attack, whose steps update the tiles and the momentum buffer.
        options: the options of the optimization.
        job: the values that the result depends on. A checkpoint with different values is ignored.
        snapshot_steps: steps whose tiles are kept.

    Attributes:
        history: a row of numbers for each interval between two validations.
        snapshots: 2×3×h×w tiles of the left and the right view by step, on the CPU.
        best: ``tiles``, ``step`` and ``score`` of the best validation so far.
    """

    def __init__(
        self, attack: UniversalAttack, options: SupOptions, job: Mapping[str, Any], snapshot_steps: set[int]
    ) -> None:
        self.attack = attack
        self.perturbation = attack.perturbation
        self.score_column = "d1_ground_truth" if options.target is None else "target_success"
        self.job = dict(job)
        self.snapshot_steps = snapshot_steps
        self.history: list[Row] = []
        self.snapshots: dict[int, Tensor] = {}
        self.best: dict[str, Any] = {"score": -1.0}
        # Both lists contain one value for each step since the last row of the history.
        self._losses: list[Tensor] = []
        self._clipped_fractions: list[Tensor] = []

    def add_step(self, step: int, loss: Tensor) -> None:
        """Record the loss of a step, and keep the tiles if a snapshot is requested at this step."""
        self._losses.append(loss)
        self._clipped_fractions.append(self.attack._clipped_fraction)
        if step in self.snapshot_steps:
            self.snapshots[step] = self._tiles()

    def add_row(self, step: int, validation: Row) -> None:
        """Add a history row with the validation results and the means since the last row, and track the best tiles."""
        tiles = self._tiles()
        loss = sum(torch.stack(self._losses).tolist()) / len(self._losses)
        clipped_fraction = sum(torch.stack(self._clipped_fractions).tolist()) / len(self._clipped_fractions)
        self.history.append(history_row(step, loss, clipped_fraction, tiles) | validation)
        self._losses = []
        self._clipped_fractions = []

        score = validation[self.score_column]
        if score > self.best["score"]:
            self.best = {"score": score, "step": step, "tiles": tiles}

    def save(self, checkpoint: str | Path, step: int) -> None:
        """Write a checkpoint. Call :meth:`add_row` first, because losses since the last history row are not saved."""
        state = {
            "job": self.job,
            "step": step,
            "tiles": self._tiles(),
            "velocity": self.attack.velocity.cpu(),
            "history": self.history,
            "snapshots": self.snapshots,
            "best": self.best,
        }
        save_checkpoint(checkpoint, state)

    def resume(self, checkpoint: str | Path) -> int:
        """Load the checkpoint and return the number of finished steps, or 0 if no checkpoint matches ``job``."""
        state = load_checkpoint(checkpoint, self.job)
        if state is None:
            return 0
        self.history = state["history"]
        self.snapshots = state["snapshots"]
        self.best = state["best"]
        self.perturbation.left, self.perturbation.right = state["tiles"]
        self.attack.velocity = state["velocity"]
        return int(state["step"])

    def _tiles(self) -> Tensor:
        return torch.stack((self.perturbation.left, self.perturbation.right)).cpu()


def history_row(step: int, loss: float, clipped_fraction: float, tiles: Tensor) -> Row:
    """Return the columns of a history row that precede the validation results. ``tiles`` is 2×3×h×w."""
    tiles = tiles.cpu()
    return {
        "step": step,
        "loss": loss,
        "clipped_fraction": clipped_fraction,
        "linf": float(tiles.abs().max()),
        "l2": float(tiles.norm()),
    }


def refuse_removed_method(checkpoint: str | Path) -> None:
    """Raise a SupError if only an earlier release can finish the optimization in this checkpoint."""
    job = unfinished_job(checkpoint)
    method, release = job.get("step_rule"), REMOVED_OPTIMIZERS.get(job.get("step_rule", ""))
    if job.get("second_start"):
        method, release = "second_start", "0.13.0"
    if is_mutating_search(job):
        method, release = "the former stripe search", "0.14.0"
    if not is_attack(job) and any(name in job for name in REMOVED_METHODS):
        raise SupError(
            f"{checkpoint}: unfinished training with a removed method; finish it with supcore 0.13.0, or choose "
            "another output"
        )
    if release is not None:
        raise SupError(
            f"{checkpoint}: unfinished optimization with {method}; finish it with supcore {release}, or move this "
            "file away to start over; it also opens as a SUP"
        )


def checkpoint_settings(sup: StereoPerturbation, options: SupOptions) -> dict[str, Any]:
    """Return the SUP's properties and the options that a checkpoint must match.

    Do not change these keys and values: existing checkpoints would no longer match, and their runs would restart.
    """
    settings = asdict(options)
    settings["step_rule"], settings["momentum"] = step_settings(options.alpha, options.step_rule, options.momentum)
    del settings["workers"]  # the number of workers does not affect the result
    del settings["continued_steps"]  # a higher limit extends an attack
    # The default is omitted, so that an attack resumes on any device, with the breadth that its checkpoint contains.
    if options.breadth is None or not options.converges:
        del settings["breadth"]
    if options._optimizer.selects_on_validation:
        settings["selection"] = "best"
    del settings["crop_size"]
    if options.crop_size is not None:
        settings["crop_size"] = list(options.crop_size)
    settings["epsilon"] = sup.epsilon
    settings["size"] = list(sup.size)
    settings["image_size"] = list(sup.image_size)
    return settings
