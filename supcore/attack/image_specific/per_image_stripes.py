"""A gradient-free search for the strongest stripe pattern on each individual pair."""

from collections.abc import Callable, Sequence

import torch
from torch import Tensor

from supcore.attack.search_utils import fitted
from supcore.attack.stripe.plain_stripes import fixed_stripes
from supcore.networks import StereoNetwork
from supcore.networks.passes import Passes
from supcore.perturbation.stripes import draw_stripes
from supcore.utils.runtime.device import upload
from supcore.utils.runtime.seeding import derived_seed
from supcore.utils.validation.inputs import PairCheck, check_maps

Progress = Callable[[int, Tensor, Tensor], object]


class PerImageStripes:
    """Tries a fixed list of stripe patterns on every pair, and keeps the pattern with the highest error for each pair.

    The attack needs no gradients, and costs one prediction per pattern and pair. It is also available through
    :class:`~supcore.attack.PerImageAttack` with the options ``PER_IMAGE_ATTACKS["stripes"]``.

    Args:
        network: the network to attack.
        epsilon: the stripes are this much darker or brighter than the images, in intensity units, in (0, 1].
        patterns: the number of patterns to try.
        tile: (h, w) in pixels after which the stripes repeat. The false disparities that they induce are below w.
        seed: the seed for stochastic networks.

    Examples:
        >>> from supcore.networks import build_network
        >>> _ = torch.manual_seed(0)
        >>> network = build_network("psmnet", base_channels=4, pooling_sizes=(8, 4, 2, 1), max_disparity=16)
        >>> attack = PerImageStripes(network, epsilon=0.02, patterns=2, tile=(32, 32))
        >>> left, right = torch.rand(2, 1, 3, 32, 64, generator=torch.Generator().manual_seed(0))
        >>> striped_left, striped_right = attack(left, right, images=[0])
        >>> round(float((striped_left - left).abs().max()), 4)
        0.02
    """

    def __init__(
        self,
        network: StereoNetwork,
        epsilon: float,
        patterns: int = 25,
        tile: tuple[int, int] = (64, 64),
        seed: int = 0,
    ) -> None:
        if not 0 < epsilon <= 1:
            raise ValueError(f"epsilon must be in (0, 1], got {epsilon}")
        if patterns < 1:
            raise ValueError(f"patterns must be positive, got {patterns}")
        self.network = network
        self.epsilon = epsilon
        self.patterns = patterns
        self.tile = tile
        self.seed = seed
        self._passes = Passes.of(network)
        self._check_pair = PairCheck()

    @torch.no_grad()
    def __call__(
        self,
        left: Tensor,
        right: Tensor,
        images: Sequence[int],
        target: Tensor | None = None,
        progress: Progress = lambda number, left, right: None,
    ) -> tuple[Tensor, Tensor]:
        """Perturb a batch of pairs.

        Args:
            left: N×3×H×W in [0, 1].
            right: the same shape.
            images: the N indices of the pairs in their dataset; the result does not depend on them.
            target: N×1×H×W reference disparities in pixels, against which the error is measured; values <= 0 are
                ignored. The default is the clean prediction.
            progress: called after every pattern with its number, from 1, and the strongest result so far.

        Returns:
            The perturbed pairs, within epsilon of the clean pairs and in [0, 1].
        """
        self._check_pair(left, right)
        if target is not None:
            check_maps(image=left[:, :1], target=target)

        seed = derived_seed(self.seed, "stripes on single pairs")  # the same random numbers for every pattern
        with self._passes as passes:
            reference = target
            if reference is None:
                reference = passes.predict(left, right, torch.Generator().manual_seed(seed))
            highest_errors = torch.full((len(left),), -1.0, dtype=torch.float64, device=left.device)
            strongest_left = left
            strongest_right = right
            for number in range(self.patterns):
                striped_left, striped_right = self._striped(number, left, right)
                errors = passes.errors(striped_left, striped_right, reference, seed=seed)[:, 0]

                is_stronger = (errors > highest_errors).view(-1, 1, 1, 1)
                strongest_left = torch.where(is_stronger, striped_left, strongest_left)
                strongest_right = torch.where(is_stronger, striped_right, strongest_right)
                highest_errors = torch.maximum(errors, highest_errors)
                progress(number + 1, strongest_left, strongest_right)
        return strongest_left, strongest_right

    def _striped(self, number: int, left: Tensor, right: Tensor) -> tuple[Tensor, Tensor]:
        """Add the stripe pattern at index ``number`` of the fixed list to the pairs."""
        pattern = [fixed_stripes(number, self.tile)]
        tiles = upload(draw_stripes(pattern, self.tile, self.epsilon), left.device).to(left.dtype)
        left_stripes, right_stripes = fitted(tiles, left.shape[-2:])
        return (left + left_stripes).clamp(0, 1), (right + right_stripes).clamp(0, 1)
