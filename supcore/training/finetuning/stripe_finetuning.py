"""Fine-tune a network on pairs perturbed by random stripes or one FGSM step. No SUP needs to be optimized."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import torch
from torch import Tensor

from supcore.attack.image_specific.per_image import PerImageAttack
from supcore.attack.options import PerImageOptions, Selection
from supcore.attack.stripe.stripe_patterns import fixed_stripes
from supcore.attack.stripe.stripes import draw_stripes
from supcore.data.dataset import StereoDataset
from supcore.errors import SupError
from supcore.evaluation.conditions import Batch, Condition, Views
from supcore.networks import StereoNetwork
from supcore.training.distributed import Shard
from supcore.training.finetuning._base import Finetuning
from supcore.training.finetuning.stripes import add_random_stripes
from supcore.training.validation import clean_and_perturbed, mean_errors, validate
from supcore.utils.runtime.seeding import derived_seed, numpy_generator

# FGSM takes one step from a random start, as in "Fast is better than free" (Wong et al., ICLR 2020).
_FGSM = PerImageOptions(steps=1, alpha_of_epsilon=1.25, random_start=True)


@dataclass(frozen=True)
class StripeFinetuning(Finetuning):
    """Perturbs pairs by random plain stripes or FGSM, for :func:`~supcore.training.train_stereo`.

    Images are padded as in an evaluation.

    Attributes:
        epsilons: the perturbation bounds, for images in [0, 1]. Each perturbed pair uses one of them at random.
        probability: the probability that a pair is perturbed.
        fgsm: the fraction of perturbed pairs, in [0, 1], that are attacked with the fast gradient sign method instead
            of stripes. Each such pair costs an additional gradient computation.
        validation: pairs with ground truth; None skips the validation. Each pair receives a different stripe pattern
            with the largest epsilon, and keeps that pattern in every validation.
        seed: the seed of all random choices. Each choice depends only on the seed, the step and the batch index.
        selection: keep the ``last`` weights, or the ``best``: lowest D1 under stripes.
        original_share: the fraction of the original weights in the result, in [0, 1). Blended weights are more accurate
            on clean images and almost as robust (Wortsman et al., "Robust fine-tuning of zero-shot models", CVPR 2022).
    """

    epsilons: Sequence[float] = (0.01, 0.02, 0.03)
    probability: float = 0.85
    fgsm: float = 0.5
    validation: StereoDataset | None = None
    seed: int = 0
    selection: Selection = "last"
    original_share: float = 0.25

    def __post_init__(self) -> None:
        if not self.epsilons or not all(0 < epsilon <= 1 for epsilon in self.epsilons):
            raise SupError(f"stripes need epsilons above 0 and up to 1, got {list(self.epsilons)}")
        for name, share in (("probability", self.probability), ("fgsm", self.fgsm)):
            if not 0 <= share <= 1:
                raise SupError(f"{name} must be from 0 to 1, got {share}")
        if not 0 <= self.original_share < 1:
            raise SupError(f"original_share must be at least 0 and below 1, got {self.original_share}")
        if self.selection == "best" and self.validation is None:
            raise SupError('selection="best" needs validation pairs to compare the weights on')

    def perturb(self, network: StereoNetwork, step: int, left: Tensor, right: Tensor, truth: Tensor) -> Views:
        """Perturb some pairs of a batch.

        Args:
            network: the network that is trained. FGSM follows its gradient.
            step: the number of the batch.
            left: N×3×h×w in [0, 1]. With several processes, only this process's pairs.
            right: the same shape.
            truth: N×1×h×w disparity in pixels, where 0 marks missing values.

        Returns:
            Both views, in [0, 1], changed by at most the largest epsilon.
        """
        shard = Shard.current()
        left_images = []
        right_images = []
        for index in range(len(left)):
            pair = slice(index, index + 1)
            number = shard.rank + index * shard.count  # index in the whole batch, across processes
            views = self._perturb_pair(network, (step, number), left[pair], right[pair], truth[pair])
            left_images.append(views[0])
            right_images.append(views[1])
        return torch.cat(left_images), torch.cat(right_images)

    def _perturb_pair(
        self, network: StereoNetwork, place: tuple[int, int], left: Tensor, right: Tensor, truth: Tensor
    ) -> Views:
        """Randomly apply FGSM, stripes or no perturbation to one pair. ``place`` is (step, index in the batch)."""
        generator = numpy_generator(self.seed, "perturbed pair", *place)
        epsilon = float(generator.choice(self.epsilons))
        if generator.random() >= self.probability:
            return left, right
        if generator.random() < self.fgsm:
            if not truth.any():  # without ground truth, FGSM has no loss to maximize
                return left, right
            attack = PerImageAttack(network, epsilon, _FGSM, seed=derived_seed(self.seed, "fgsm", *place))
            # The image index can be constant, because each pair already has a different seed.
            return attack(left, right, images=[0], target=truth)
        striped_left, striped_right = add_random_stripes(left[0], right[0], epsilon, generator)
        return striped_left[None], striped_right[None]

    def assess(self, network: StereoNetwork) -> dict[str, float]:
        """D1 (%) and EPE (px) on the validation pairs, clean and under stripes."""
        if self.validation is None:
            return {}
        striped = mean_errors(network, self.validation, Condition("stripes", perturb=self._add_fixed_stripes))
        clean = validate(network, self.validation)
        return clean_and_perturbed(clean, striped)

    def _add_fixed_stripes(self, batch: Batch) -> Views:
        """Add stripes to each pair, using entry n of :func:`fixed_stripes` for pair n."""
        height, width = batch.left.shape[-2:]
        tiles = []
        for number in batch.images:
            pattern = [fixed_stripes(number, (height, width))]
            tiles.append(draw_stripes(pattern, (height, width), max(self.epsilons)))
        stripes = torch.stack(tiles).to(batch.left.device)
        return (batch.left + stripes[:, 0]).clamp(0, 1), (batch.right + stripes[:, 1]).clamp(0, 1)

    def identity(self) -> dict[str, Any]:
        """Return the settings that affect the trained weights, for the checkpoint's fingerprint."""
        settings = {
            "epsilons": list(self.epsilons),
            "probability": self.probability,
            "fgsm": self.fgsm,
            "seed": self.seed,
            "selection": self.selection,
            "original_share": self.original_share,
        }
        validation = None if self.validation is None else self.validation.identity()
        return {"stripes": settings, "validation": validation}
