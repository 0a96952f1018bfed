"""The objective that per-image attacks maximize: the network's loss, with input diversity and pixel weights.

Targeted attacks maximize the negative loss.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from operator import itemgetter

import torch
from torch import Tensor

from supcore.attack.attacked_networks import own_loss
from supcore.attack.image_specific.cospgd import weighted
from supcore.attack.options import PerImageOptions
from supcore.data.augmentation import diversify
from supcore.errors import NotFiniteError
from supcore.networks.passes import Passes


@dataclass(frozen=True)
class Objective:
    """The losses that an attack maximizes for N stereo pairs, and their gradients. The pairs are independent.

    Attributes:
        passes: those of the network to attack. A stochastic network requires N = 1, because it samples its random
            numbers for the whole batch.
        targets: N×1×H×W disparities in pixels, which the attack moves the predictions away from or toward.
        images: the indices of the pairs in their dataset, for error messages.
        generators: a random number generator for each pair.
        options: the options of the attack.
        towards: whether the attack moves the predictions toward the targets, by maximizing the negative loss.
    """

    passes: Passes
    targets: Tensor
    images: Sequence[int]
    generators: Sequence[torch.Generator]
    options: PerImageOptions
    towards: bool = False

    def losses(self, views: Tensor) -> Tensor:
        """Compute the N losses of N×2×3×H×W views without input diversity, averaged over ``options.draws`` passes."""
        draws = [self._losses(views, self.targets) for _ in range(self.options.draws)]
        return torch.stack(draws).mean(dim=0)

    def gradients(self, views: Tensor) -> tuple[Tensor, Tensor]:
        """Compute the N losses of N×2×3×H×W views and their gradients with respect to the views, with input diversity.

        Both are averaged over ``options.draws`` passes. Each pass is backpropagated separately to limit memory use.
        """
        losses = []
        gradients = []
        for _ in range(self.options.draws):
            loss, gradient = self._draw_gradients(views)
            losses.append(loss)
            gradients.append(gradient)
        return torch.stack(losses).mean(dim=0), torch.stack(gradients).mean(dim=0)

    def _draw_gradients(self, views: Tensor) -> tuple[Tensor, Tensor]:
        """Compute the losses and gradients in one pass, with newly sampled random numbers."""
        # Each loss depends only on its own pair, so one backward pass through the sum yields all gradients.
        losses, (gradients,) = self.passes.gradients(lambda leaf: self._losses(*self._diversified(leaf)), views)
        return losses, gradients

    def _diversified(self, views: Tensor) -> tuple[Tensor, Tensor]:
        """Resize and pad each pair and its target, with probability ``options.diversity_probability``."""
        pairs = list(views)
        targets = list(self.targets.split(1))
        for number, generator in enumerate(self.generators):
            if torch.rand((), generator=generator) < self.options.diversity_probability:
                pairs[number], targets[number] = resize_and_pad(views[number], targets[number], generator)
        return torch.stack(pairs), torch.cat(targets)

    def _losses(self, views: Tensor, targets: Tensor) -> Tensor:
        """Compute the N losses of the views in a single forward pass."""
        left, right = views.unbind(1)
        # The first generator is sufficient, because a stochastic network receives only one pair at a time.
        output = self.passes.output(left, right, self.generators[0])
        if self.options.cosine_weights:
            output = weighted(output, targets, towards=self.towards)

        # A network's loss averages over its batch, so compute the loss separately for each pair.
        losses = []
        for number, image in enumerate(self.images):
            pair = slice(number, number + 1)
            loss = own_loss(self.passes.network, output.with_maps(itemgetter(pair)), targets[pair])
            self.passes.require(loss.isfinite(), partial(_refuse, loss.detach(), image))
            losses.append(-loss if self.towards else loss)
        return torch.stack(losses)


def _refuse(loss: Tensor, image: int) -> None:
    value = float(loss)
    raise NotFiniteError(f"the loss of the attacked network is {value} on image {image}; check weights and images")


def resize_and_pad(views: Tensor, target: Tensor, generator: torch.Generator) -> tuple[Tensor, Tensor]:
    """Apply :func:`~supcore.data.augmentation.diversify` to a pair, 2×3×H×W, and its target, 1×1×H×W."""

    def draw(low: int, high: int) -> int:
        return int(torch.randint(low, high + 1, (), generator=generator))

    (resized,), resized_target = diversify([views], target, draw)
    return resized, resized_target
