"""The option ``second_start``: find the strongest plain stripes, and refine them for a few steps.

An optimization from zero does not reliably find the strongest wave, and an optimization from stripes misses SUPs that
consist of several waves. Neither is better on every network, so the result is selected on the validation pairs.
"""

import logging
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from itertools import chain
from typing import Any

from torch import Tensor

from supcore.attack.options import REFINING_STEPS
from supcore.attack.stripe.plain_stripes import draw_pattern
from supcore.attack.stripe.resumable_search import PlainStripeSearch
from supcore.attack.sup._run import Candidate, Run, take_step, tiles_of, with_tiles
from supcore.attack.sup.two_stages import TwoStageAttack
from supcore.utils.runtime.progress import Pace
from supcore.utils.runtime.seeding import derived_seed

logger = logging.getLogger(__name__)

_SECONDS_BETWEEN_LINES = 10


@dataclass
class SecondStart:
    """The progress of the second initialization (stripes), as stored in the checkpoint.

    Attributes:
        errors: the results of the stripe search so far, in their order.
        steps: the number of finished steps from the selected stripes.
        tiles: 2×3×h×w after these steps, on the CPU; None before the first step.
        velocity: the attack's momentum buffer after these steps; None before the first step.
        scores: the validation score of each candidate by its name, in percent.
    """

    errors: list[float] = field(default_factory=list)
    steps: int = 0
    tiles: Tensor | None = None
    velocity: Tensor | None = None
    scores: dict[str, float] = field(default_factory=dict)

    def progress_note(self, total_steps: int, column: str) -> str:
        """Return a log line with the scores so far. ``column`` is the history column that identifies their metric."""
        stage = f"step {self.steps} of {total_steps}"
        if not self.steps:
            stage = f"choosing stripes, {len(self.errors)} trials so far"
        metric = {"d1_ground_truth": "D1", "d1_clean": "D1 against the clean prediction"}.get(column, "on target")
        scores = ", ".join(f"{score:.1f} % from {name}" for name, score in self.scores.items())
        return f"second initialization: {stage}, {metric} {scores}"


def start_from_stripes(run: Run, earlier: Mapping[str, Candidate]) -> tuple[dict[str, Candidate], dict[str, Any]]:
    """Select plain stripes and refine them, resuming from the checkpoint. ``run.perturbation`` does not change.

    Both stages reuse the first batches of the regular optimization, so the SUP is not optimized on additional pairs.

    Args:
        run: an optimization whose regular steps are finished.
        earlier: the candidates from these steps, by name. The score of the strongest candidate is logged.

    Returns:
        The plain and the refined stripes by name, and the parameters of the pattern.
    """
    sup = run.perturbation
    column = run.state.score_column
    step_count = min(REFINING_STEPS, len(run.batches))
    done = SecondStart(**run.state._starts.get("second_start", {}))
    run.state._starts["second_start"] = vars(done)
    leader = max(earlier, key=lambda name: earlier[name].score)
    done.scores[leader] = earlier[leader].score
    pace = Pace(_SECONDS_BETWEEN_LINES, time.monotonic)

    def save() -> None:
        run.save()
        if pace.takes_line():
            logger.info("%s", done.progress_note(step_count, column))

    logger.info("%s", done.progress_note(step_count, column))
    options = run.options
    indices = list(chain.from_iterable(run.batches[:step_count]))
    search = PlainStripeSearch(
        run.networks, sup, run.training, indices, options.seed, options.crop_size, options.target
    )
    pattern, _ = search.run(done.errors, save)
    stripes = draw_pattern(pattern, sup.size, sup.epsilon)
    refined = _refine(run, stripes, step_count, done, save)

    candidates = {}
    for name, tiles, step in (("stripes", stripes, 0), ("refined stripes", refined, step_count)):
        if name not in done.scores:
            done.scores[name] = run.validate(with_tiles(sup, tiles))[column]
            save()
        candidates[name] = Candidate(tiles, step, done.scores[name])
    return candidates, pattern


def _refine(run: Run, stripes: Tensor, step_count: int, done: SecondStart, save: Callable[[], None]) -> Tensor:
    """Optimize the 2×3×h×w ``stripes``, resuming from ``done``, and return the resulting tiles."""
    refined = with_tiles(run.perturbation, stripes)
    attack = run.new_attack(refined, step_count)
    if done.tiles is not None and done.velocity is not None:
        refined.left, refined.right = done.tiles.to(run.device)
        attack.velocity = done.velocity
    if isinstance(attack, TwoStageAttack):
        attack.finished_steps = done.steps

    seed = derived_seed(run.options.seed, "second start")
    for number, left, right in run.views(range(done.steps + 1, step_count + 1)):
        take_step(attack, seed, number, left, right, None)
        done.steps = number
        done.tiles = tiles_of(refined).cpu()
        done.velocity = attack.velocity.cpu()
        save()
    return tiles_of(refined)
