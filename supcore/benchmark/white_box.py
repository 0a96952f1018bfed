"""The gradient attacks of a fold: the short rounds of ``multistart``, and its long rounds for the strongest result."""

from typing import Any

from torch import Tensor

from supcore.attack.options import MOST_FURTHER_STEPS, SupOptions
from supcore.attack.search_utils import evenly_spaced
from supcore.attack.sup.multistart import Multistart, Scope
from supcore.benchmark.attacks import EPSILON
from supcore.benchmark.folds import Fold
from supcore.benchmark.pairs import image_size_of
from supcore.benchmark.progress import PassCost, duration
from supcore.benchmark.run_state import RunState
from supcore.networks import StereoNetwork
from supcore.perturbation import StereoPerturbation
from supcore.utils.runtime.seeding import derived_seed

TILE_WIDTH = 64  # px, of the starts from zero in the long rounds, which are as tall as the images
SHORT_STEPS = 72  # the steps of the short rounds, at an effort of 1
JUDGED = 4  # the number of training pairs on which the starts of the short rounds are compared
_GIVEN = "the strongest perturbation"


def further_steps(effort: float) -> int:
    """Return the limit on the steps. Below an effort of 1 it falls steeply, so that a quick trial stays quick.

    Examples:
        >>> [further_steps(effort) for effort in (0.1, 0.5, 1, 2)]
        [19, 2312, 18500, 37000]
    """
    return round(MOST_FURTHER_STEPS * min(effort, effort**3))


def short_attack(
    network: StereoNetwork, stripes: Tensor, fold: Fold, steps: int, run: RunState, state: dict[str, Any]
) -> dict[str, Any]:
    """Take the short rounds on the attacked pairs of a fold, from zero and from 2×3×H×w ``stripes``.

    Returns:
        The strongest 2×3×H×w ``tiles``, and the ``effort``. See :func:`continue_attack` for the other arguments.
    """
    sup = StereoPerturbation.from_tiles(stripes[0], stripes[1], image_size_of(fold.tested), EPSILON)
    options = SupOptions(steps=steps, seed=derived_seed(run.seed, "benchmark", fold.number, "short rounds"))
    judged = [fold.attacked[index] for index in evenly_spaced(range(len(fold.attacked)), JUDGED)]
    outcome = Multistart([network], sup, fold.attacked, judged, options, state).run(run.save)
    return {"tiles": outcome.tiles, "effort": outcome.effort}


def continue_attack(
    network: StereoNetwork,
    given: Tensor,
    fold: Fold,
    most_steps: int,
    breadth: int,
    scope: Scope,
    stage: str,
    run: RunState,
    state: dict[str, Any],
) -> dict[str, Any]:
    """Take the long rounds on all training pairs of a fold.

    The test pairs only select among the finished rounds and end the attack, as they select among all other candidates.
    Held-out training pairs could end it while the reported error still grows, because they show other locations.

    Args:
        network: the network, in evaluation mode.
        given: the 2×3×h×w tiles to continue.
        fold: the training and test pairs.
        most_steps: the limit on the steps.
        breadth: see :class:`~supcore.attack.options.SupOptions`.
        scope: see :class:`~supcore.attack.sup.multistart.Multistart`.
        stage: the name under which the work is counted.
        run: provides the seed, counts the work, and saves ``state``.
        state: the progress of an interrupted call, or an empty dictionary. It is updated in place.

    Returns:
        The ``convergence``, the ``effort``, the 2×3×h×w ``tiles``, which are None if ``given`` remains the strongest,
        and whether they derive from ``given`` (``is_derived``).
    """
    other_predictions = run.progress.done.predictions - run.progress.added.get(stage, PassCost()).predictions

    def expect(steps: int) -> None:
        # The number of validations is not known in advance, so their predictions are added as they occur.
        run.progress.added[stage] = PassCost(run.progress.done.predictions - other_predictions, steps)

    expect(most_steps)
    remaining = PassCost(gradients=most_steps - state.get("steps", 0))
    run.progress.say(
        f"continuing the attack of fold {fold.number} on {len(fold.trained)} pairs, which takes at most about "
        f"{duration(run.progress.seconds(remaining))}"
    )

    height, width = image_size_of(fold.tested)
    sup = StereoPerturbation((height, min(TILE_WIDTH, width)), (height, width), EPSILON)
    seed = derived_seed(run.seed, "benchmark", fold.number, "continuation")
    options = SupOptions(seed=seed, continued_steps=most_steps, breadth=breadth)
    ascent = Multistart(
        [network], sup, fold.trained, fold.tested, options, state, candidates=lambda: {_GIVEN: given}, scope=scope
    )
    outcome = ascent.run(run.save, lambda step, row: expect(most_steps))
    expect(outcome.effort["steps"])
    return {
        "convergence": outcome.convergence,
        "effort": outcome.effort,
        "tiles": outcome.tiles if outcome.step else None,
        "is_derived": outcome.root == _GIVEN,
    }
