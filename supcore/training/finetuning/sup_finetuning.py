"""Fine-tune a network against stored SUPs, as the paper does."""

import hashlib
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from torch import Tensor

from supcore.attack.options import Selection
from supcore.data.dataset import StereoDataset
from supcore.errors import SupError
from supcore.evaluation.conditions import Views
from supcore.networks import StereoNetwork
from supcore.perturbation import StereoPerturbation
from supcore.training.finetuning.base import Finetuning
from supcore.training.validation import clean_and_perturbed, validate
from supcore.utils.runtime.seeding import numpy_generator


@dataclass(frozen=True)
class AdversarialFinetuning(Finetuning):
    """Perturbs whole batches with fixed SUPs, and validates on clean pairs and under the strongest SUP.

    Images are padded as in an evaluation, because the paper's authors fine-tune with their evaluation code.

    Attributes:
        sups: each perturbed batch receives one of these SUPs at random. Their tiles must fit into the batch's images.
        validation: pairs with ground truth; None skips the validation.
        probability: the probability that a batch is perturbed.
        seed: the seed of all random choices. A choice depends on the seed and the step alone.
        selection: keep the ``last`` weights, or the ``best``: lowest D1 under the strongest SUP.
    """

    sups: Sequence[StereoPerturbation]
    validation: StereoDataset | None = None
    probability: float = 0.5
    seed: int = 0
    selection: Selection = "last"

    def __post_init__(self) -> None:
        if not self.sups:
            raise SupError("adversarial fine-tuning needs at least one SUP; list sources, sizes and epsilons")
        if not 0 <= self.probability <= 1:
            raise SupError(f"probability must be from 0 to 1, got {self.probability}")
        if self.selection == "best" and self.validation is None:
            raise SupError('selection="best" needs validation pairs to compare the weights on')

    @property
    def strongest(self) -> StereoPerturbation:
        """The SUP with the largest epsilon."""
        return max(self.sups, key=lambda sup: sup.epsilon)

    def chosen(self, step: int) -> StereoPerturbation | None:
        """The SUP of this step's batch, or None for a clean batch."""
        random = numpy_generator(self.seed, "perturbed batch", step)
        if random.random() >= self.probability:
            return None
        return self.sups[int(random.integers(len(self.sups)))]

    def perturb(self, network: StereoNetwork, step: int, left: Tensor, right: Tensor, truth: Tensor) -> Views:
        """Apply this step's SUP, if any, to the batch. ``network`` and ``truth`` are unused."""
        return self.change(step, left, right)

    def change(self, step: int, left: Tensor, right: Tensor) -> Views:
        """The same as :meth:`perturb`, without the arguments that are not needed.

        Args:
            step: the number of the batch.
            left: N×3×h×w in [0, 1].
            right: the same shape.
        """
        sup = self.chosen(step)
        if sup is None:
            return left, right
        return sup(left, right)

    def assess(self, network: StereoNetwork) -> dict[str, float]:
        """D1 (%) and EPE (px) on the validation pairs, clean and under the strongest SUP."""
        if self.validation is None:
            return {}
        perturbed = validate(network, self.validation, perturbation=self.strongest)
        clean = validate(network, self.validation)
        return clean_and_perturbed(clean, perturbed)

    def identity(self) -> dict[str, Any]:
        """Return the SUP hashes and settings that affect the trained weights, for the checkpoint's fingerprint."""
        # A hash of all SUPs: the epsilon, the shape and the values of both tiles.
        digest = hashlib.sha256()
        for sup in self.sups:
            for tile in (sup.left, sup.right):
                digest.update(f"{sup.epsilon} {tuple(tile.shape)}".encode())
                digest.update(tile.cpu().numpy().tobytes())

        settings = {"probability": self.probability, "seed": self.seed, "selection": self.selection}
        validation = None if self.validation is None else self.validation.identity()
        return {"sups": digest.hexdigest(), "adversarial": settings, "validation": validation}
