"""Screen many perturbations cheaply: evaluate all of them on a few pairs, and only the stronger ones on more pairs."""

import math
from collections.abc import Callable, Hashable, Iterable, Sequence
from functools import lru_cache, partial
from statistics import fmean
from typing import NamedTuple

import numpy as np
import torch
from torch import Tensor

from supcore.attack.options import SEARCHED_PAIRS
from supcore.attack.search_utils import evenly_spaced, fitted
from supcore.data.dataset import StereoPair
from supcore.metrics import bad_pixels, d1_error, valid_pixels
from supcore.networks import StereoNetwork
from supcore.networks.determinism import repeatable_prediction
from supcore.networks.passes import Passes
from supcore.utils.runtime.device import upload

BAND_HEIGHT = 48  # the minimum height in px of a band in a composite pair; in narrower bands, seams would dominate
MOST_BANDS = 4
KEPT_TILES = 32  # the number of recent candidates whose tiles are cached
CLEARLY_WRONG = 6.0  # px, twice the threshold of D1

Mix = tuple[int, ...]  # a composite pair, given as the index of the pair in each horizontal band, from the top


class SearchPair(NamedTuple):
    """A left and a right view, 1×3×H×W in [0, 1], and the reference disparity, 1×1×H×W in pixels."""

    left: Tensor
    right: Tensor
    reference: Tensor


class SearchContext:
    """A network with the pairs on which perturbations are optimized and compared.

    The rows of a rectified pair are independent, so horizontal bands of several pairs form a valid pair, called a
    *collage*. One pass through the network then covers up to four scenes.

    Args:
        network: the network, in evaluation mode.
        pairs: pairs of equal size. For pairs without ground truth, the clean prediction is the reference.
        epsilon: the bound of the perturbations, in intensity units.
        with_margin: whether barely wrong pixels count only half, because they may be correct in other scenes, whose
            disparities differ by a few pixels.
        as_evaluated: whether to compute clean predictions as an evaluation does, without passing a generator.
    """

    def __init__(
        self,
        network: StereoNetwork,
        pairs: Sequence[StereoPair],
        epsilon: float,
        with_margin: bool = True,
        as_evaluated: bool = False,
    ) -> None:
        self._with_margin = with_margin
        self.network = network
        self.pairs = pairs
        self.epsilon = epsilon
        height, width = pairs[0].disparity.shape[-2:]
        self.size = (height, width)
        self._passes = Passes.of(network)
        self._batches = self._passes.batches(pairs)
        self._as_evaluated = as_evaluated
        self._on_device: dict[int, SearchPair] = {}

    def collages(self, generator: np.random.Generator) -> list[Mix]:
        """Mix the pairs' horizontal bands into as many composite pairs. The first few of these cover all scenes."""
        count = len(self.pairs)
        bands = min(max(1, self.size[0] // BAND_HEIGHT), MOST_BANDS)
        offsets = math.ceil(count / bands) * np.arange(bands)
        order = generator.permutation(count)
        return [tuple(order[(first + offsets) % count].tolist()) for first in range(count)]

    def scene(self, mix: Mix) -> SearchPair:
        """Stack horizontal bands of the pairs in ``mix`` into one pair, on the network's device."""
        if len(mix) == 1:
            return self._pair(mix[0])
        bands = []
        for place, index in enumerate(mix):
            bands.append([whole.tensor_split(len(mix), dim=2)[place] for whole in self._pair(index)])
        return SearchPair(*(torch.cat(parts, dim=2) for parts in zip(*bands, strict=True)))

    def profile(self) -> list[float]:
        """Return the typical disparity of each image row in pixels, from the top row to the bottom row.

        The typical disparity is the median of the clean predictions for up to eight pairs. Ground truth is not used,
        because it may lack whole rows. A row without any valid prediction receives the disparity 0.
        """
        indices = evenly_spaced(range(len(self.pairs)), SEARCHED_PAIRS)
        disparities = torch.cat([self._clean_prediction(index).cpu() for index in indices], dim=3)
        disparities[~valid_pixels(disparities)] = torch.nan
        return disparities[0, 0].nanmedian(dim=1).values.nan_to_num(0).tolist()

    def _clean_prediction(self, index: int) -> Tensor:
        """Return the network's prediction for an unperturbed pair, 1×1×H×W in pixels."""
        left, right, reference = self._pair(index)
        if not valid_pixels(self.pairs[index].disparity).any():
            return reference
        return repeatable_prediction(self.network, left, right, as_evaluated=self._as_evaluated)

    def whole(self, tiles: Tensor) -> Tensor:
        """Repeat 2×3×h×w tiles to the image size, and return them on the network's device: 2×3×H×W."""
        tiles = upload(tiles, self.network.device).clamp(-self.epsilon, self.epsilon)
        return fitted(tiles, self.size)

    def errors(self, trials: Sequence[tuple[Tensor, Mix]]) -> list[float]:
        """Return the :meth:`error` of each trial, which consists of a :meth:`whole` perturbation and a ``Mix``."""
        errors_of = partial(self._passes.errors, seed=0, exact=False)
        if not self._with_margin:
            return [d1 for (d1,) in self._measured(trials, errors_of)]
        metrics = [d1_error, partial(bad_pixels, limit=CLEARLY_WRONG)]
        return [(d1 + clearly) / 2 for d1, clearly in self._measured(trials, partial(errors_of, metrics=metrics))]

    def reported_errors(self, trials: Sequence[tuple[Tensor, Mix]]) -> list[tuple[float, float]]:
        """Return D1 and bad-1 in percent for trials as in :meth:`errors`, predicting as a regular evaluation does."""

        def errors_of(left: Tensor, right: Tensor, reference: Tensor) -> Tensor:
            disparity = self._passes.reported(left, right).disparity
            return Passes.measure(disparity, reference, [d1_error, partial(bad_pixels, limit=1)])

        return [(d1, bad1) for d1, bad1 in self._measured(trials, errors_of)]

    def _measured(self, trials: Sequence[tuple[Tensor, Mix]], errors_of: Callable[..., Tensor]) -> list[list[float]]:
        """Return the M errors of each trial. ``errors_of`` maps the views and references of N pairs to N×M errors."""
        with self._passes:
            rows = self._batches.map(lambda batch: list(errors_of(*self._perturbed(batch))), trials)
        return torch.stack(rows).tolist() if rows else []

    @property
    def batch(self) -> int:
        """The number of composite pairs (collages) that are predicted in one batch."""
        return self._batches.size

    def _perturbed(self, trials: Sequence[tuple[Tensor, Mix]]) -> SearchPair:
        """Return the perturbed composite pairs of N trials as one batch."""
        left, right, reference = map(torch.cat, zip(*(self.scene(mix) for _, mix in trials), strict=True))
        for number, (perturbation, _) in enumerate(trials):
            left[number] += perturbation[0]
            right[number] += perturbation[1]
        return SearchPair(left.clamp_(0, 1), right.clamp_(0, 1), reference)

    def _pair(self, index: int) -> SearchPair:
        """Return a pair with its ground truth, or else its clean prediction. The result is cached on the device."""
        if index not in self._on_device:
            device = self.network.device
            pair = self.pairs[index]
            left, right = pair.views(device)
            reference = upload(pair.disparity[None], device)
            if not valid_pixels(pair.disparity).any():
                # Use a fixed seed, because a resumed run reaches this point with a different random state.
                reference = repeatable_prediction(self.network, left, right, as_evaluated=self._as_evaluated)
            self._on_device[index] = SearchPair(left, right, reference)
        return self._on_device[index]


class Screening[Candidate: Hashable]:
    """Ranks candidate perturbations on the first composite pairs of a list, and caches every error.

    Args:
        scenes: the network and its pairs.
        course: the composite pairs, in the order in which candidates are evaluated on them.
        tiles_of: returns the 2×3×h×w tiles of a candidate.
    """

    def __init__(self, scenes: SearchContext, course: Sequence[Mix], tiles_of: Callable[[Candidate], Tensor]) -> None:
        self._scenes = scenes
        self._course = course
        self._whole = lru_cache(KEPT_TILES)(lambda candidate: scenes.whole(tiles_of(candidate)))
        self._errors: dict[Candidate, list[float]] = {}

    def error(self, candidate: Candidate, length: int) -> float:
        """Return the mean D1 of a candidate on the first ``length`` composite pairs, in percent."""
        self._measure([candidate], length)
        return fmean(self._errors[candidate][:length])

    def _measure(self, candidates: Iterable[Candidate], length: int) -> None:
        """Evaluate the candidates on the first ``length`` composite pairs, skipping cached results."""
        missing = []
        for candidate in candidates:
            known = self._errors.setdefault(candidate, [])
            missing += [(candidate, mix) for mix in self._course[len(known) : length]]
        size = self._scenes.batch  # limits how many full-size perturbations are generated at once
        for first in range(0, len(missing), size):
            batch = missing[first : first + size]
            errors = self._scenes.errors([(self._whole(candidate), mix) for candidate, mix in batch])
            for (candidate, _), error in zip(batch, errors, strict=True):
                self._errors[candidate].append(error)

    def ranked(self, candidates: Iterable[Candidate], length: int) -> list[Candidate]:
        """Sort the distinct candidates by their :meth:`error`, the strongest first. Ties keep their order."""
        distinct = list(dict.fromkeys(candidates))
        self._measure(distinct, length)
        return sorted(distinct, key=lambda candidate: -self.error(candidate, length))


def scale_by_effort(count: int, factor: float) -> int:
    """Multiply a number of candidates, steps or pairs by an effort factor, and round it to at least one."""
    return max(1, round(count * factor))
