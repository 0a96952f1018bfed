"""Fine-tune a network against SUPs that are optimized together with it. No ground truth is required."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any

import torch
import torch.distributed as dist
from torch import Tensor

from supcore.attack.options import Selection
from supcore.data.dataset import StereoDataset
from supcore.errors import SupError
from supcore.evaluation.conditions import Views
from supcore.networks import StereoNetwork, StereoOutput
from supcore.perturbation import clamp_unit
from supcore.perturbation.compact import Wave
from supcore.training.batches import Batch
from supcore.training.distributed import Shard
from supcore.training.finetuning._adversaries import Adversary, StripeAdversary
from supcore.training.finetuning._self_labeled import SelfLabeledFinetuning, wrong_shares
from supcore.training.finetuning._shifted_crops import moved_crop
from supcore.training.options import TrainingOptions
from supcore.utils.runtime.seeding import numpy_generator

REPLAYS = 3  # number of consecutive training steps on each batch
LIFETIME = 40  # updates after which a SUP is replaced, since the network has learned to ignore it
SUPS_PER_CROP = 2


@dataclass
class UniversalFinetuning(SelfLabeledFinetuning):
    """Universal adversarial training (Shafahi et al., AAAI 2020) for :func:`~supcore.training.train_stereo`.

    The labels are the network's predictions before training, at the pixels that pass a left-right check. Each perturbed
    crop receives one of a few SUPs, which are updated in the same backward pass as the weights. Each batch is used for
    three steps, between which its perturbations are adapted to its crops (Shafahi et al., NeurIPS 2019). The right
    views are shifted at random, so that the network does not learn to guess depth from one view.

    Attributes:
        epsilons: the perturbation bounds, for images in [0, 1]. Each perturbed crop uses one of them at random.
        probability: the probability that a crop is perturbed. Higher values reduce the worst-case error but increase
            the clean error.
        gray_share: the fraction of crops that are converted to grayscale, in [0, 1].
        ground_truth: whether ground truth, where available, replaces the network's predictions as labels.
        validation: pairs whose clean errors are added to the history, if they have ground truth.
        seed: the random seed for the SUPs.
        log: a function that logs the progress of labeling, which precedes the first step.
        stripe_share: the fraction of perturbed crops that start from stripes of arbitrary periods instead of a SUP, in
            [0, 1].
        original_share: the fraction of the original weights in the result, in [0, 1). Higher values reduce the clean
            error but increase the worst-case error. It does not affect the training steps, so an interrupted run can
            resume with a different value.
    """

    epsilons: Sequence[float] = (0.015, 0.02, 0.025)
    probability: float = 0.5
    gray_share: float = 0.0
    ground_truth: bool = True
    validation: StereoDataset | None = None
    seed: int = 0
    log: Callable[[str], object] | None = field(default=None, repr=False, compare=False)
    stripe_share: float = 0.0
    original_share: float = 0.0
    selection: Selection = field(default="last", init=False)

    def __post_init__(self) -> None:
        self._check_settings("probability", "gray_share", "stripe_share")

    def identity(self) -> dict[str, Any]:
        """Return the settings that affect the training steps, for the checkpoint's fingerprint."""
        settings = {name: getattr(self, name) for name in ("probability", "gray_share", "ground_truth", "seed")}
        if self.stripe_share:  # omit a zero `stripe_share`, so that older checkpoints without this key still match
            settings["stripe_share"] = self.stripe_share
        return {"universal": {"epsilons": list(self.epsilons), **settings}}

    # ---- training data and loss --------------------------------------------------------------------------------------

    def _batch(self, pairs: StereoDataset, options: TrainingOptions, step: int, shard: Shard) -> Batch:
        crops = []
        for place in range(options.batch)[shard.part]:
            generator = numpy_generator(options.seed, "moved crop", step // REPLAYS, place)
            crops.append(moved_crop(pairs[int(generator.integers(len(pairs)))], options, self.gray_share, generator))
        left, right, label, *_ = map(torch.stack, zip(*crops, strict=True))
        return left, right, label

    def _loss_of(self, network: StereoNetwork, output: StereoOutput, target: Tensor) -> Tensor:
        if self._striped:
            self._wrong = wrong_shares(output, target, len(self._signs))
        return super()._loss_of(network, output, target)

    # ---- perturbations: each process stores the perturbations of the whole batch -------------------------------------

    def _begin(self, options: TrainingOptions, state: dict[str, Any] | None) -> None:
        if options.augmentation.crop_size is None:
            raise SupError("universal fine-tuning needs crops; set crop_size")
        self._crop_size = options.augmentation.crop_size
        self._signs = torch.zeros(options.batch, 2, 3, *self._crop_size)
        count = SUPS_PER_CROP * options.batch
        generator = numpy_generator(self.seed, "first SUPs")
        self._sups = [Adversary.random(self._crop_size, generator, LIFETIME * turn // count) for turn in range(count)]
        self._stripes = StripeAdversary()
        if state is not None:
            self._signs = state["signs"].float()
            self._sups = [Adversary(**sup) for sup in state["sups"]]
            self._stripes.leaders = [(error, Wave(*wave)) for error, *wave in state.get("stripes", ())]

    def _state(self) -> dict[str, Any]:
        state: dict[str, Any] = {"signs": self._signs.to(torch.int8), "sups": [vars(sup) for sup in self._sups]}
        if self._stripes.leaders:
            state["stripes"] = [[error, *wave] for error, wave in self._stripes.leaders]
        return state

    def perturb(self, network: StereoNetwork, step: int, left: Tensor, right: Tensor, truth: Tensor) -> Views:
        """Add the perturbations of this step to N×3×h×w views in [0, 1]."""
        generator = numpy_generator(self.seed, "perturbed batch", step // REPLAYS)
        count = len(self._signs)
        is_perturbed = generator.random(count) < self.probability
        epsilons = torch.tensor(generator.choice(self.epsilons, count) * is_perturbed, dtype=torch.float32)

        self._attacking: dict[int, Adversary] = {}  # batch index -> SUP, for crops that use the unmodified SUP
        self._striped: dict[int, Wave] = {}  # batch index -> stripes, for crops that use the unmodified stripes
        if step % REPLAYS == 0:
            of_stripes = numpy_generator(self.seed, "stripes", step)
            for place, number in enumerate(generator.permutation(len(self._sups))[:count]):
                if self._sups[number].age >= LIFETIME:
                    self._sups[number] = Adversary.random(self._crop_size, generator)
                if is_perturbed[place] and of_stripes.random() < self.stripe_share:
                    self._striped[place] = self._stripes.draw(of_stripes)
                    self._signs[place] = self._striped[place].tiles(self._crop_size, 1.0)
                elif is_perturbed[place]:
                    self._attacking[place] = self._sups[number]
                    self._signs[place] = self._sups[number].signs(self._crop_size, generator)

        self._changes = (epsilons.view(-1, 1, 1, 1, 1) * self._signs).to(left.device).requires_grad_()
        of_left, of_right = self._changes[Shard.current().part].unbind(1)
        return clamp_unit(left + of_left), clamp_unit(right + of_right)

    def _after_backward(self) -> None:
        gradients = self._changes.grad
        if gradients is None:
            raise SupError(
                "the network provides no gradient with respect to its input images, which SUPs require; train it "
                "against stripes"
            )
        if dist.is_initialized():
            dist.all_reduce(gradients)
        gradients = gradients.cpu().nan_to_num(0, 0, 0)
        for place, sup in self._attacking.items():
            sup.follow(gradients[place])
        if self._striped:
            self._stripes.follow([(float(self._wrong[place]), wave) for place, wave in self._striped.items()])
        self._signs = (self._signs + gradients.sign()).clamp(-1, 1)
