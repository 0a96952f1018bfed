"""Search for the stripes that mislead a stereo method most, using only its predictions.

The method may be a network, an external program or a classical algorithm that computes disparities from two images.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

import torch
from torch import Tensor

from supcore.attack.stripe.stripe_patterns import Attempt, next_pattern, strongest
from supcore.attack.stripe.stripes import draw_stripes
from supcore.errors import SupError
from supcore.networks.output_checks import check_any_positive, check_finite
from supcore.networks.passes import Passes
from supcore.perturbation import StereoPerturbation
from supcore.utils.validation.inputs import PairCheck

Predict = Callable[[Tensor, Tensor], Tensor]

# A pattern is abandoned if its D1 is this many percentage points below the strongest pattern's on the same pairs.
_MARGIN = 3.0


@dataclass(frozen=True)
class _Trial:
    """A prediction function and a stereo pair on which patterns are evaluated, with the clean prediction."""

    predict: Predict
    left: Tensor
    right: Tensor
    clean: Tensor


class StripeSearch:
    """Evaluates stripe patterns one at a time, and keeps the strongest pattern so far in ``perturbation``.

    The first 25 patterns come from a fixed list. Later patterns mutate the strongest pattern by rotating, widening or
    shifting its stripes, or by adding a wave. A pattern that is clearly weaker on the first pairs is abandoned early.

    Args:
        predict: takes left and right images, 1×3×H×W in [0, 1], and returns disparities in pixels, 1×1×H×W, all finite.
            It needs no gradient. For a list of functions, the errors are averaged.
        perturbation: updated in place with the strongest stripes so far.
        pairs: left and right images to search on, 1×3×H×W each. Eight pairs are enough. Measure the result on other
            pairs, because the stripes are chosen to fit these.
        seed: the seed of the mutations.
        attempts: the attempts of an earlier search on the same pairs, from which to resume.

    Attributes:
        attempts: all patterns that were tried, in their order.

    Examples:
        >>> def predict(left, right):  # non-differentiable matching: the best shift for each pixel
        ...     costs = [(left - right.roll(shift, dims=3)).abs().sum(dim=1) for shift in range(8)]
        ...     return torch.stack(costs).argmin(dim=0).unsqueeze(1).float()
        >>> left = 0.5 + 0.01 * torch.randn(1, 3, 32, 64, generator=torch.Generator().manual_seed(0))
        >>> sup = StereoPerturbation(size=(32, 32), image_size=(32, 64), epsilon=0.02)
        >>> search = StripeSearch(predict, sup, [(left, left.roll(-4, dims=3))])
        >>> for _ in range(10):
        ...     attempt = search.step()
        >>> search.best.d1 > 20
        True
    """

    def __init__(
        self,
        predict: Predict | Sequence[Predict],
        perturbation: StereoPerturbation,
        pairs: Sequence[tuple[Tensor, Tensor]],
        seed: int = 0,
        attempts: Sequence[Attempt] = (),
    ) -> None:
        if not pairs:
            raise SupError("there are no stereo pairs to search on; give at least one")
        check_pair = PairCheck()
        for left, right in pairs:
            check_pair(left, right)
        self.perturbation = perturbation
        self.seed = seed
        self.attempts = list(attempts)
        self._trials = []
        functions = [predict] if callable(predict) else list(predict)
        for left, right in pairs:
            for function in functions:
                clean = disparity_of(function, left, right)
                check_finite("the attacked network", clean)
                self._trials.append(_Trial(function, left, right, clean))
        for first in range(len(functions)):
            of_function = self._trials[first :: len(functions)]
            check_any_positive("the attacked network", any(bool((trial.clean > 0).any()) for trial in of_function))
        if self.attempts:
            self._show(self.best)

    @property
    def best(self) -> Attempt:
        """The strongest pattern so far. In a tie, the earlier pattern is returned."""
        return strongest(self.attempts)

    @property
    def predictions(self) -> int:
        """The number of predictions spent on patterns, excluding the clean prediction of each pair."""
        return sum(len(attempt.errors) for attempt in self.attempts)

    def step(self) -> Attempt:
        """Evaluate the next pattern, with at most one prediction per function and pair."""
        waves = next_pattern(self.attempts, self.perturbation.size, self.seed)
        tiles = draw_stripes(waves, self.perturbation.size, self.perturbation.epsilon)
        errors: list[float] = []
        for trial in self._trials:
            errors.append(self._error(tiles, trial))
            if self._falls_behind(errors):
                break
        attempt = Attempt(waves, tuple(errors))
        self.attempts.append(attempt)
        self._show(self.best)
        return attempt

    def _falls_behind(self, errors: Sequence[float]) -> bool:
        """Return whether a pattern is clearly weaker than the strongest pattern on the pairs evaluated so far."""
        if not self.attempts:
            return False
        highest_errors = self.best.errors[: len(errors)]
        return sum(errors) < sum(highest_errors) - _MARGIN * len(errors)

    def _show(self, attempt: Attempt) -> None:
        """Write a pattern into ``perturbation``."""
        sup = self.perturbation
        sup.left, sup.right = draw_stripes(attempt.waves, sup.size, sup.epsilon).to(sup.left.device)
        sup.train_step = len(self.attempts)

    def _error(self, tiles: Tensor, trial: _Trial) -> float:
        """Return the D1 of one trial under these tiles, against its clean prediction, in percent."""
        sup = self.perturbation
        striped = StereoPerturbation.from_tiles(tiles[0], tiles[1], sup.image_size, sup.epsilon)
        disparity = disparity_of(trial.predict, *striped(trial.left, trial.right))
        return float(Passes.measure(disparity, trial.clean))


@torch.no_grad()
def disparity_of(predict: Predict, left: Tensor, right: Tensor) -> Tensor:
    """Call ``predict`` on a pair, and return the disparity, 1×1×H×W in pixels.

    Raises:
        SupError: the result is not a tensor of this shape.
    """
    disparity = predict(left, right)
    expected = (1, 1, *left.shape[-2:])
    if not isinstance(disparity, Tensor) or tuple(disparity.shape) != expected:
        found = tuple(disparity.shape) if isinstance(disparity, Tensor) else type(disparity).__name__
        raise SupError(f"the attacked function returned {found}; it must return a tensor of {expected}")
    return disparity


def try_patterns(search: StripeSearch, predictions: int) -> Iterator[Attempt]:
    """Evaluate and yield patterns until the search has used the given number of predictions."""
    while search.predictions < predictions:
        yield search.step()
