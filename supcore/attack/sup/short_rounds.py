"""The short rounds of ``multistart``, which divide a budget of steps among many starts.

A short step is that of the optimizer ``spectral``: it sets every element to ±epsilon, and settles on a frequency within
a few steps. :func:`~supcore.attack.options.multistart_rounds` plans the rounds:

1. ``screening``: starts from zero, most of them within a band of frequencies, and from the strongest given tiles.
2. ``contenders``: the strongest starts.
3. ``variations``: the strongest start with raised, lowered or mirrored vertical frequencies.
4. ``finalists``: the strongest starts, but only one of those that derive from the same start.
5. ``refinement``: the strongest start takes the remaining steps.
"""

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import cast

import numpy as np
import torch
from torch import Tensor

from supcore.attack.attacked_networks import own_loss
from supcore.attack.crops import RandomCrops, usable_crop_size
from supcore.attack.options import step_settings
from supcore.attack.sup.ascent_state import Round
from supcore.attack.sup.error_ascent import Move
from supcore.attack.sup.reference_pairs import Pairs
from supcore.attack.sup.rounds import Crops, Rounds, Search
from supcore.attack.sup.run import ordered_batches
from supcore.attack.sup.starts import VARIATIONS, Start, band_starts, given_start, variation_of, within_band
from supcore.attack.sup.step_rules import SpectralRule
from supcore.attack.sup.universal import nearness
from supcore.data.dataset import StereoPair
from supcore.data.device_pairs import DevicePairs
from supcore.metrics import valid_pixels
from supcore.networks import StereoNetwork, StereoOutput
from supcore.networks.passes import Passes
from supcore.utils.runtime.device import forked_random_state, upload
from supcore.utils.runtime.seeding import derived_seed, torch_generator

# Below this epsilon, the image content dominates the gradient, and the optimization converges slowly. Starts within a
# band are therefore screened at up to twice their epsilon, but validated at the true epsilon.
_SCREENING_EPSILON = 0.01
# The weight of the objective of `spectral` next to the smooth D1. Without this term, SUPs with a small epsilon converge
# slowly. A larger weight, such as 0.25, weakens the SUPs for RAFT small.
_WEIGHT_OF_SPECTRAL_LOSS = 0.1
_CACHED_BYTES = 2**28  # for the crops and their clean predictions, which all starts share


@dataclass(frozen=True)
class ShortMove(Move):
    """A step that sets every element of the tiles to ±epsilon."""

    @property
    def needs_all_maps(self) -> bool:
        """A targeted step lowers the network's own loss."""
        return self.is_targeted

    def loss(self, network: StereoNetwork, output: StereoOutput, reference: Tensor) -> Tensor:
        """Return the objective of ``spectral`` in a start's first round, and then mainly a smooth D1."""
        # The smooth D1 has almost no gradient while the errors are small. The other objective keeps moving pixels that
        # are already wrong, which can lower D1.
        spectral = own_loss(network, output, reference) if self.is_targeted else nearness(output, reference)
        if self.is_first:
            return spectral
        return share_beyond_3_px(output, reference) + _WEIGHT_OF_SPECTRAL_LOSS * spectral

    def direction(self, gradients: Sequence[Tensor]) -> Tensor:
        """Return the direction of ``spectral``, within the start's band of frequencies in its first round."""
        direction = self._rule().direction(gradients)
        return within_band(direction, self.start.band) if self.is_first and self.start.band else direction

    def next_tiles(self, velocity: Tensor) -> Tensor:
        """Return the tiles of ±epsilon that follow the velocity."""
        return self._rule().next_tiles(self.start.tiles, velocity)

    def _rule(self) -> SpectralRule:
        _, _, height, width = self.start.tiles.shape
        return SpectralRule(math.inf, self.epsilon, (height, width))


class ShortRounds(Rounds):
    """Validates the candidates, and takes the short rounds.

    Args:
        search: the optimization.
        budget: for each round by its name, the number of starts and the steps of each.
        training: the pairs, which have the image size.
        clean: each network's clean predictions of these pairs, float32 N×1×H×W. None computes them.
    """

    def __init__(
        self,
        search: Search,
        budget: Mapping[str, tuple[int, int]],
        training: Pairs,
        clean: Sequence[np.ndarray] | None,
    ) -> None:
        super().__init__(search)
        self._budget = budget
        self._clean = clean
        self._batches = ordered_batches(len(training), search.options)
        self._device_pairs = DevicePairs(cast(Sequence[StereoPair], training), search.device, search.options.workers)
        self._shared: dict[int, Crops] = {}

    def run(self, candidates: Callable[[], Mapping[str, Tensor]]) -> None:
        """Take the remaining rounds. ``candidates`` returns 2×3×h×w CPU tiles by their origin, unless this resumes."""
        state = self._state
        if not state.starts:
            self._validate(state.add([Start(*each) for each in candidates().items()]), length=0)
        while state.rounds < len(self._budget):
            self._take(state.round or self._next_round())
            state.rounds += 1
            self._close()

    def _next_round(self) -> Round:
        """Create any new starts of the next round, and return its plan."""
        state = self._state
        name, (count, length) = list(self._budget.items())[state.rounds]
        if name == "screening":
            return Round(state.add(self._screened_starts(count)), length)
        leaders = self._leaders(count)
        if name != "variations":
            return Round(leaders, length)
        variations = []
        for index in range(count):
            rank, kind = divmod(index, len(VARIATIONS))
            variations.append(variation_of(state.start(leaders[rank]), leaders[rank], kind, self._epsilon))
        return Round(state.add(variations), length)

    def _screened_starts(self, count: int) -> list[Start]:
        """Return starts from the strongest candidates, from the given tiles and from zero."""
        sup = self._search.sup
        starts = band_starts(count, sup.size)
        given = torch.stack((sup.left, sup.right)).cpu()
        if given.any():
            starts[0] = given_start("given tiles", given, sup.epsilon)

        for place, number in enumerate(self._leaders(count // 2), start=1):
            candidate = self._state.start(number)
            starts[-place] = given_start(candidate.origin, candidate.tiles, sup.epsilon, root=number)
        return starts

    def _leaders(self, count: int) -> list[int]:
        """Return the numbers of the strongest starts, at most one per ``root``. Ties favor the earlier one."""
        scores = {}
        for number, start in enumerate(self._state.starts, start=1):
            if start.score is not None:
                scores[number] = start.score
        by_root: dict[int, int] = {}
        for number in sorted(scores, key=lambda number: -scores[number]):
            by_root.setdefault(self._state.start(number).root, number)
        return list(by_root.values())[:count]

    def _moves(self, starts: Sequence[Start], length: int, step: int) -> list[Move]:
        """Return the next steps, for which all starts share a few batches."""
        options = self._options
        finished = self._state.rounds
        first_batch = sum(steps for _, steps in list(self._budget.values())[:finished])
        _, momentum = step_settings(None, "spectral", options.momentum)
        moves: list[Move] = []
        for start in starts:
            is_first = start.score is None
            place = (step + 3 * start.stream) % length if is_first else step
            number = (first_batch + place) % len(self._batches) + 1

            epsilon = self._epsilon
            if finished == 0 and start.band is not None:
                epsilon = max(epsilon, min(2 * epsilon, _SCREENING_EPSILON))
                start.tiles = epsilon * start.tiles.sign()
            move = ShortMove(
                start,
                *self._shared_crops(number),
                epsilon=epsilon,
                momentum=momentum,
                is_first=is_first,
                is_targeted=options.target is not None,
                seed=derived_seed(options.seed, "target noise", number),
            )
            moves.append(move)
        return moves

    def _results(self, start: Start, length: int) -> list[Tensor]:
        if length:  # a candidate is validated as it is
            start.tiles = self._epsilon * start.tiles.sign()
        return [start.tiles]

    def _shared_crops(self, number: int) -> Crops:
        """Return the batch with this number. Its references derive from the clean predictions of the crops."""
        if number in self._shared:
            return self._shared[number]
        search = self._search
        options = self._options
        indices = self._batches[number - 1]
        left, right = next(self._device_pairs.batches([indices])).views(search.device)
        generator = torch_generator(options.seed, "shared batch", number)
        crop_size = usable_crop_size(options.crop_size, search.networks)
        if crop_size is not None:
            left, right = map(RandomCrops(left.shape, crop_size, search.largest_tile(), generator), (left, right))

        maps = []
        for place, network in enumerate(search.networks):
            if self._clean is not None and crop_size is None:  # the prediction for a crop is no crop of a prediction
                maps.append(upload(torch.from_numpy(self._clean[place][indices]), search.device))
                continue
            with forked_random_state(search.device, derived_seed(options.seed, "shared batch", number)):
                maps.append(Passes.of(network).predict(left, right, generator, exact=False))
            Passes.of(network).require_finite(maps[-1], is_clean=True)
        references = torch.cat(maps, dim=1)
        if options.target is not None:
            references = options.target.disparity(references)

        crops = (left, right, references)
        if (len(self._shared) + 1) * sum(part.nbytes for part in crops) <= _CACHED_BYTES:
            self._shared[number] = crops
        return crops


def share_beyond_3_px(output: StereoOutput, reference: Tensor) -> Tensor:
    """Return a smooth fraction of the pixels that are over 3 px from a positive N×1×H×W reference, in either direction.

    Examples:
        >>> output = StereoOutput(torch.tensor([13.0, 90.0, 5.0]))
        >>> round(float(share_beyond_3_px(output, torch.tensor([10.0, 10.0, 0.0]))), 3)
        0.75
    """
    valid = valid_pixels(reference)

    def is_wrong(disparity: Tensor) -> Tensor:
        return torch.sigmoid(torch.where(valid, disparity - reference, 0).abs() - 3)

    return (output.smooth_error(is_wrong) * valid).sum() / valid.sum().clamp(min=1)
