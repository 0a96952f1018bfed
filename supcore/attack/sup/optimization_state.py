"""The state of an unfinished optimization: its tiles and history, in memory and in a checkpoint."""

from collections.abc import Mapping
from dataclasses import asdict
from pathlib import Path
from typing import Any

import torch
from torch import Tensor

from supcore.attack.options import MOST_FURTHER_STEPS, SupOptions, step_settings
from supcore.attack.sup.universal import UniversalAttack
from supcore.errors import SupError
from supcore.perturbation import StereoPerturbation
from supcore.utils.runtime.resume import load_checkpoint, save_checkpoint, unfinished_job

Row = dict[str, float]


class OptimizationState:
    """The mutable state of a SUP optimization.

    Args:
        attack: the attack, whose steps update the tiles and the momentum buffer.
        options: the options of the optimization.
        job: the values that the result depends on, in addition to the options and the SUP's size. A checkpoint with
            different values is ignored.
        snapshot_steps: steps whose tiles are kept.

    Attributes:
        history: a row of numbers for each interval between two validations.
        snapshots: 2×3×h×w tiles of the left and the right view by step, on the CPU.
        best: ``tiles``, ``step`` and ``score`` of the best validation so far.
        multistart: the progress of the optimizer ``multistart``; empty for other optimizers.
        continuation: the progress of the steps that follow ``multistart``; empty before the first of them.
    """

    def __init__(
        self, attack: UniversalAttack, options: SupOptions, job: Mapping[str, Any], snapshot_steps: set[int]
    ) -> None:
        self.attack = attack
        self.perturbation = attack.perturbation
        self.score_column = "d1_ground_truth" if options.target is None else "target_success"
        self.job = _settings(self.perturbation, options) | dict(job)
        self.snapshot_steps = snapshot_steps
        # With `multistart`, snapshots store the best tiles so far, because the latest tiles may be much weaker.
        self._snapshots_best = options._optimizer.selects_on_validation
        self.history: list[Row] = []
        self.snapshots: dict[int, Tensor] = {}
        self.best: dict[str, Any] = {"score": -1.0}
        self.multistart: dict[str, Any] = {}
        self.continuation: dict[str, Any] = {}
        # Both lists contain one value for each step since the last row of the history.
        self._losses: list[Tensor] = []
        self._clipped_fractions: list[Tensor] = []

    def add_step(self, step: int, loss: Tensor) -> None:
        """Record the loss of a step, and keep the tiles if a snapshot is requested at this step."""
        self._losses.append(loss)
        self._clipped_fractions.append(self.attack._clipped_fraction)
        self._take_snapshot(step)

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
            self._take_snapshot(step)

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
        if self.multistart:
            state["multistart"] = self.multistart
        if self.continuation:
            state["continuation"] = self.continuation
        save_checkpoint(checkpoint, state)

    def resume(self, checkpoint: str | Path) -> int:
        """Load the checkpoint and return the number of finished steps, or 0 if no checkpoint matches ``job``."""
        refuse_removed_method(checkpoint)
        state = load_checkpoint(checkpoint, self.job)
        if state is None:
            return 0
        self.history = state["history"]
        self.snapshots = state["snapshots"]
        self.best = state["best"]
        self.perturbation.left, self.perturbation.right = state["tiles"]
        self.attack.velocity = state["velocity"]
        self.multistart = state.get("multistart", {})
        self.continuation = state.get("continuation", {})
        return int(state["step"])

    def _take_snapshot(self, step: int) -> None:
        if step in self.snapshot_steps:
            has_best = self._snapshots_best and "tiles" in self.best
            self.snapshots[step] = self.best["tiles"] if has_best else self._tiles()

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
    if unfinished_job(checkpoint).get("second_start"):
        raise SupError(
            f"{checkpoint}: unfinished optimization with second_start; finish it with supcore 0.13.0, or move this "
            "file away to start over"
        )


def _settings(sup: StereoPerturbation, options: SupOptions) -> dict[str, Any]:
    """Return the SUP's properties and the options that a checkpoint must match.

    Do not change these keys and values: existing checkpoints would no longer match, and their runs would restart.
    """
    settings = asdict(options)
    settings["step_rule"], settings["momentum"] = step_settings(options.alpha, options.step_rule, options.momentum)
    del settings["workers"]  # the number of workers does not affect the result
    if options.continued_steps == MOST_FURTHER_STEPS:
        del settings["continued_steps"]
    if options._optimizer.selects_on_validation:
        settings["selection"] = "best"
    del settings["crop_size"]
    if options.crop_size is not None:
        settings["crop_size"] = list(options.crop_size)
    settings["epsilon"] = sup.epsilon
    settings["size"] = list(sup.size)
    settings["image_size"] = list(sup.image_size)
    return settings
