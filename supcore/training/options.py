"""Options for training a stereo network, and schedules of the learning rate."""

import math
from bisect import bisect_right
from collections.abc import Mapping
from dataclasses import asdict, dataclass, fields
from typing import Any, Literal

import torch
from torch.optim.lr_scheduler import LambdaLR, LRScheduler, OneCycleLR

from supcore.data.augmentation import AugmentationOptions
from supcore.errors import SupError
from supcore.utils.validation.limits import LARGEST_BATCH, MOST_STEPS, check_limit


@dataclass(frozen=True)
class OneCycle:
    """Warm-up to ``learning_rate`` over a tenth of the steps, followed by cosine decay to almost zero."""

    learning_rate: float

    def scheduler(self, optimizer: torch.optim.Optimizer, steps: int, unit: int) -> LRScheduler:
        """Create the learning rate scheduler for ``steps`` steps. ``unit`` is unused."""
        warm_up = max(0.1, 2 / max(steps, 3))
        peaks = [self.learning_rate * group.get("rate_factor", 1.0) for group in optimizer.param_groups]
        return OneCycleLR(optimizer, peaks, total_steps=steps, pct_start=warm_up, cycle_momentum=False)


@dataclass(frozen=True)
class Piecewise:
    """A piecewise constant learning rate schedule, as in all published recipes.

    Attributes:
        learning_rates: the successive learning rates.
        change_at: the increasing epochs (or steps, if the training length is given in steps) at which the next rate
            begins. It has one entry fewer than ``learning_rates``.
    """

    learning_rates: tuple[float, ...]
    change_at: tuple[int, ...] = ()

    def __post_init__(self) -> None:
        if len(self.learning_rates) != len(self.change_at) + 1:
            raise SupError(
                f"{len(self.learning_rates)} learning_rates need {len(self.learning_rates) - 1} values in change_at, "
                f"got {len(self.change_at)}"
            )
        if list(self.change_at) != sorted(set(self.change_at)):
            raise SupError(f"change_at must increase, got {', '.join(map(str, self.change_at))}")

    @property
    def learning_rate(self) -> float:
        """The initial learning rate."""
        return self.learning_rates[0]

    def scheduler(self, optimizer: torch.optim.Optimizer, steps: int, unit: int) -> LRScheduler:
        """Create the learning rate scheduler. ``unit`` is the number of steps per epoch."""
        for group in optimizer.param_groups:
            group["lr"] = group["initial_lr"] = group.get("rate_factor", 1.0)  # the base value that LambdaLR scales
        changes = [unit * change for change in self.change_at]
        return LambdaLR(optimizer, lambda step: self.learning_rates[bisect_right(changes, step)])


@dataclass(frozen=True)
class TrainingOptions:
    """Options for training a stereo network.

    Attributes:
        batch: pairs per step, over all processes.
        learning_rate: the peak of a one-cycle schedule, or a piecewise constant schedule.
        augmentation: crops, geometric and photometric changes.
        steps: optimizer steps; each draws its pairs at random, with replacement.
        epochs: the number of passes over all pairs in random order, as an alternative to ``steps``. If ``batch`` does
            not divide the number of pairs, an epoch's last batch is smaller, as in all published training code.
        gradient_clip: the maximum gradient norm; None disables clipping, as in the published recipes.
        max_target: ignore ground truth of at least this disparity, in pixels; None uses all ground truth.
        freeze_batch_norm_from: the epoch (or step, if the length is in steps), counted from 0, from which batch-norm
            layers use their running statistics and no longer update them; None for never.
        batch_norm_groups: compute batch-norm statistics separately for this many equal parts of a batch, and update the
            running statistics from the first part, like PyTorch's DataParallel on this many GPUs. It must be 1 or a
            multiple of ``processes``.
        zero_is_truth: treat a ground truth of 0 as valid, as the published code does on Scene Flow. Otherwise, 0 marks
            missing values.
        seed: the seed of batches, crops and augmentation.
        checkpoint_every: steps between checkpoints and rows of the history.
        processes: the number of processes that share each batch, on one GPU each if the network is on one.
        workers: the number of threads per process that decode and augment images in advance; 0 disables prefetching. It
            does not affect the result.
        optimizer: ``adam``, as published, or ``soap`` (Vyas et al., 2024), which runs Adam in the eigenbasis of each
            layer's gradients. SOAP's steps are slower, but it may suit short training runs.
    """

    batch: int
    learning_rate: float | Piecewise
    augmentation: AugmentationOptions
    steps: int | None = None
    epochs: int | None = None
    gradient_clip: float | None = 5.0
    max_target: float | None = None
    freeze_batch_norm_from: int | None = None
    batch_norm_groups: int = 1
    zero_is_truth: bool = False
    seed: int = 0
    checkpoint_every: int = 250
    processes: int = 1
    workers: int = 0
    optimizer: Literal["adam", "soap"] = "adam"

    def __post_init__(self) -> None:
        check_limit("steps", self.steps, MOST_STEPS)
        check_limit("epochs", self.epochs, MOST_STEPS)
        check_limit("batch", self.batch, LARGEST_BATCH)
        if self.optimizer not in ("adam", "soap"):
            raise SupError(f"optimizer must be adam or soap, got {self.optimizer!r}")
        if (self.steps is None) == (self.epochs is None):
            raise SupError("a training run needs either steps or epochs")
        if self.batch < self.processes:
            raise SupError(f"a batch of {self.batch} cannot be split across {self.processes} processes; raise batch")
        if self.batch_norm_groups > 1 and self.batch_norm_groups % self.processes:
            raise SupError(
                f"batch_norm_groups {self.batch_norm_groups} cannot be split across {self.processes} processes; "
                "choose a number of processes that divides it"
            )

    @property
    def schedule(self) -> OneCycle | Piecewise:
        """The learning rate schedule."""
        return self.learning_rate if isinstance(self.learning_rate, Piecewise) else OneCycle(self.learning_rate)

    def unit(self, pairs: int) -> int:
        """Steps per epoch of ``pairs`` pairs; 1 if the length is in steps."""
        if self.epochs is None:
            return 1
        return math.ceil(pairs / self.batch)

    def length(self, pairs: int) -> int:
        """Return the total number of training steps on ``pairs`` pairs."""
        return self.unit(pairs) * (self.steps or self.epochs or 0)

    def freezes_batch_norm(self, step: int, unit: int) -> bool:
        """Whether batch norm is frozen in this step."""
        return self.freeze_batch_norm_from is not None and step >= unit * self.freeze_batch_norm_from

    @classmethod
    def of_recipe(cls, recipe: Mapping[str, Any], **options: Any) -> TrainingOptions:
        """Build the options from a recipe in the configuration, plus the additional keyword ``options``."""
        rates = recipe.get("learning_rate")
        if rates is None:
            rates = Piecewise(tuple(recipe["learning_rates"]), tuple(recipe.get("change_at", ())))
        crop_size = tuple(recipe["crop_size"]) if "crop_size" in recipe else None
        for field in fields(cls):
            if field.name in recipe:
                options[field.name] = recipe[field.name]
        options["learning_rate"] = rates
        options["augmentation"] = AugmentationOptions(crop_size, **recipe.get("augmentation", {}))
        return cls(**options)

    def identity(self) -> dict[str, Any]:
        """Return the options that affect the trained weights, for the checkpoint's fingerprint."""
        identity = asdict(self)
        del identity["workers"]
        # Omit the default optimizer, so that older checkpoints without this key still match.
        if self.optimizer == "adam":
            del identity["optimizer"]
        return identity
