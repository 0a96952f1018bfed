"""Continue the strongest attack of a fold until its error has stopped growing."""

from typing import Any

from supcore.attack.options import MOST_FURTHER_STEPS
from supcore.attack.sup.convergence import Continuation, Step
from supcore.benchmark.folds import Fold
from supcore.benchmark.progress import PassCost, duration
from supcore.benchmark.run_state import RunState
from supcore.networks import StereoNetwork
from supcore.perturbation import StereoPerturbation
from supcore.utils.runtime.seeding import derived_seed

TILE_WIDTH = 64  # px, of the starts from zero, which are as tall as the images


def further_steps(effort: float) -> int:
    """Return the limit on the steps. Below an effort of 1 it falls steeply, so that a quick trial stays quick.

    Examples:
        >>> [further_steps(effort) for effort in (0.1, 0.5, 1, 2)]
        [19, 2312, 18500, 37000]
    """
    return round(MOST_FURTHER_STEPS * min(effort, effort**3))


def continue_attack(
    network: StereoNetwork, given: StereoPerturbation, fold: Fold, most_steps: int, run: RunState, state: dict[str, Any]
) -> dict[str, Any]:
    """Continue a perturbation on all training pairs of a fold.

    The test pairs only select among the finished rounds and end the attack, as they select among all other candidates.
    Held-out training pairs could end it while the reported error still grows, because they show other locations.

    Args:
        network: the network, in evaluation mode.
        given: the strongest perturbation so far.
        fold: the training and test pairs.
        most_steps: the limit on the steps.
        run: provides the seed, counts the work, and saves ``state``.
        state: the progress of an interrupted call, or an empty dictionary. It is updated in place.

    Returns:
        ``convergence``, and the 2×3×h×w ``tiles``, which are None if ``given`` remains the strongest.
    """
    stage = f"continued attack, fold {fold.number}"
    other_predictions = run.progress.done.predictions - run.progress.added.get(stage, PassCost()).predictions

    def expect(steps: int) -> None:
        # The number of validations is not known in advance, so their predictions are added as they occur.
        run.progress.added[stage] = PassCost(run.progress.done.predictions - other_predictions, steps)

    def report(step: Step) -> None:
        expect(most_steps)
        if step.is_checkpoint:
            run.save()

    expect(most_steps)
    remaining = PassCost(gradients=most_steps - state.get("steps", 0))
    run.progress.say(
        f"continuing the attack on {len(fold.trained)} pairs until the error of fold {fold.number} stops growing, "
        f"which takes at most about {duration(run.progress.seconds(remaining))}"
    )

    height, width = given.image_size
    continuation = Continuation(
        [network],
        given,
        fold.trained,
        fold.tested,
        state,
        seed=derived_seed(run.seed, "benchmark", fold.number, "continuation"),
        tile_size=(height, min(TILE_WIDTH, width)),
        most_steps=most_steps,
    )
    continued = continuation.run(report)
    expect(continued.steps)
    return {"convergence": continued.convergence, "tiles": None if continued.start is None else continued.tiles}
