"""Search for the stripes that mislead a stereo matcher most, by its predictions alone.

The matcher may be a network, a program or a classical method: anything that makes a disparity map of two images.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

import torch
from torch import Tensor

from supcore.attack.stripe.stripe_patterns import Attempt, next_pattern, strongest
from supcore.attack.stripe.stripes import draw_stripes
from supcore.checking.inputs import PairCheck
from supcore.errors import SupError
from supcore.metrics import d1_error
from supcore.networks.output_checks import check_any_positive, check_finite
from supcore.perturbation import StereoPerturbation

Predict = Callable[[Tensor, Tensor], Tensor]

# A search gives a pattern up if its D1 is this many points below that of the strongest pattern on the same pairs.
_MARGIN = 3.0


@dataclass(frozen=True)
class _Trial:
    """What every pattern is tried on: a matcher and a stereo pair, with its disparity on the clean images."""

    predict: Predict
    left: Tensor
    right: Tensor
    clean: Tensor


class StripeSearch:
    """Tries one pattern of stripes after the other. The perturbation always has the strongest one so far.

    The first 25 patterns are a fixed list. The later ones change the strongest so far: they turn, widen or move its
    stripes, or add another wave. A pattern that is clearly weaker on the first pairs is not tried on the others.

    Args:
        predict: takes left and right images, 1×3×H×W in [0, 1], and returns disparities in pixels, 1×1×H×W, all finite.
            It needs no gradient. With a list of functions, the mean of their errors counts.
        perturbation: gets the strongest stripes so far.
        pairs: left and right images to search on, 1×3×H×W each. Eight pairs are enough. Measure the result on other
            pairs, because the stripes are chosen to fit these.
        seed: the seed of the changes.
        attempts: the attempts of an earlier search on the same pairs, to go on with it.

    Attributes:
        attempts: all patterns that were tried, in their order.

    Examples:
        >>> def predict(left, right):  # the shift at which single pixels fit best: a matcher without gradients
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
        """The strongest pattern so far; the first of equal ones."""
        return strongest(self.attempts)

    @property
    def predictions(self) -> int:
        """How many predictions the patterns took. Besides, there is one of each pair without stripes."""
        return sum(len(attempt.errors) for attempt in self.attempts)

    def step(self) -> Attempt:
        """Try the next pattern, with at most one prediction for each matcher and pair."""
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
        """Whether a pattern is clearly weaker than the strongest one, on the pairs that both were tried on."""
        if not self.attempts:
            return False
        highest_errors = self.best.errors[: len(errors)]
        return sum(errors) < sum(highest_errors) - _MARGIN * len(errors)

    def _show(self, attempt: Attempt) -> None:
        """Put a pattern into the perturbation."""
        sup = self.perturbation
        sup.left, sup.right = draw_stripes(attempt.waves, sup.size, sup.epsilon).to(sup.left.device)
        sup.train_step = len(self.attempts)

    def _error(self, tiles: Tensor, trial: _Trial) -> float:
        """D1 of one trial with these tiles, against its clean prediction, in percent."""
        sup = self.perturbation
        striped = StereoPerturbation.from_tiles(tiles[0], tiles[1], sup.image_size, sup.epsilon)
        disparity = disparity_of(trial.predict, *striped(trial.left, trial.right))
        return float(d1_error(disparity, trial.clean))


@torch.no_grad()
def disparity_of(predict: Predict, left: Tensor, right: Tensor) -> Tensor:
    """What a function predicts for a pair, 1×1×H×W in pixels.

    Raises:
        SupError: it returns something else.
    """
    disparity = predict(left, right)
    expected = (1, 1, *left.shape[-2:])
    if not isinstance(disparity, Tensor) or tuple(disparity.shape) != expected:
        found = tuple(disparity.shape) if isinstance(disparity, Tensor) else type(disparity).__name__
        raise SupError(f"the attacked function returned {found}; it must return a tensor of {expected}")
    return disparity


def try_patterns(search: StripeSearch, predictions: int) -> Iterator[Attempt]:
    """Try one pattern after another, until the search has taken this number of predictions."""
    while search.predictions < predictions:
        yield search.step()
