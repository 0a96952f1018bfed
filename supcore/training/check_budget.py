"""Choose the lengths of the attacks in the closing check, and estimate its work.

The short attacks take at most a fifth of the time of a default training. The strongest of them is then continued.
Work is counted in predicted pixels instead of seconds, so that the result does not depend on the load of the computer.
"""

import math
from typing import NamedTuple

from supcore.attack.options import MOST_FURTHER_STEPS, MULTISTART_STEPS, SCENE_BUDGETS
from supcore.networks import StereoNetwork
from supcore.networks.registry import NETWORKS
from supcore.training.defaults import ATTACK_STEPS, CROP_SIZES, PREDICTIONS_PER_ATTACK, attack_count, default_settings

CROP_WIDTH = 320  # px; the width of the crops on which the check optimizes its SUPs, as in the template `compare`
MOST_WIDTH = 640  # px; the attacks use only this many columns of wider images
SELECTING_PAIRS = 4  # the number of pairs on which a SUP optimization selects its strongest initialization
FOLLOWED_PAIRS = 4  # the number of pairs in the tests for guessing

SHARE_OF_TRAINING = 0.2
SHORT_TRAINING = 150  # a training with fewer steps is a trial, and its check is shortened in proportion
LEAST_RESULT_EFFORT = 0.5  # the lowest effort for the new weights, except after a trial
LEAST_EFFORT = 0.1  # the same for the other weights; the check of a trial omits some attacks below this effort
FURTHER_STEPS_PER_STEP = 5  # limits the continuation of the attack, relative to the steps of the training
USUAL_FURTHER_STEPS = 5000  # for the time estimate; more pairs take longer to converge
OTHER_WEIGHTS = 3  # the original weights and two blends
# The costs of a training step and of an attack step, in predictions of the same pixels. On a CPU, the predictions of
# built-in networks gain most from the compiled kernels, which makes their training steps expensive in comparison.
STEP_COSTS = {"built in": (8.0, 2.5), "other": (3.0, 2.0)}
VALIDATIONS = 16  # the approximate number of validations in a `multistart` optimization of the default length


class Efforts(NamedTuple):
    """The lengths of the check's attacks, as fractions of their lengths in the template ``compare``.

    Attributes:
        result: for the new weights.
        others: for the original weights, and for each blend.
        is_shortened: whether the attack on the new weights is too short to be trusted.
        further_steps: the limit on the steps that continue the attack on the new weights; 0 after a trial.
        pauses: the expected work of the whole check, as a multiple of the work of one pause of the training.
    """

    result: float
    others: float
    is_shortened: bool
    further_steps: int
    pauses: float

    @property
    def is_trial(self) -> bool:
        """Whether the training is too short to defend the network."""
        return self.further_steps == 0


def check_efforts(network: StereoNetwork, size: tuple[int, int], pairs: int, steps: int) -> Efforts:
    """Return the efforts for a check on ``pairs`` pairs of ``size`` (H, W), after a training of ``steps`` steps."""
    height, width = size
    training_step, attack_step = STEP_COSTS["built in" if network.architecture in NETWORKS else "other"]
    stripes = SCENE_BUDGETS["wide"]

    # The work of a default training.
    default = default_settings(sum(parameter.numel() for parameter in network.parameters()))
    crop_height, crop_width = map(min, CROP_SIZES[0], size, strict=True)
    training = default.steps * default.batch * crop_height * crop_width * training_step
    one_pause = ATTACK_STEPS * attack_step + PREDICTIONS_PER_ATTACK
    training += attack_count(default.steps) * one_pause * height * crop_width

    # The work of the check: three to five predictions per pair for each set of weights, and the attacks.
    measuring = (16 * pairs + 8 * FOLLOWED_PAIRS) * math.prod(size)
    attack: float = (stripes + VALIDATIONS * SELECTING_PAIRS) * height * min(width, MOST_WIDTH)
    attack += MULTISTART_STEPS * attack_step * height * min(width, CROP_WIDTH)
    affordable = (SHARE_OF_TRAINING * training - measuring) / attack

    # The new weights have priority.
    result = min(max(affordable - OTHER_WEIGHTS * LEAST_EFFORT, LEAST_RESULT_EFFORT), 1.0)
    others = min(max((affordable - result) / OTHER_WEIGHTS, LEAST_EFFORT), 1.0)
    trial = min(1.0, steps / SHORT_TRAINING)
    is_shortened = trial < 1 or result == LEAST_RESULT_EFFORT
    further_steps = 0 if trial < 1 else min(MOST_FURTHER_STEPS, FURTHER_STEPS_PER_STEP * steps)

    # A pause does the same kinds of work as the check, so its measured time predicts that of the check.
    work = measuring + trial * (result + OTHER_WEIGHTS * others) * attack
    work += min(further_steps, USUAL_FURTHER_STEPS) * attack_step * height * min(width, CROP_WIDTH)
    pause = min(1.0, steps / (2 * ATTACK_STEPS)) * one_pause * height * crop_width
    return Efforts(trial * result, trial * others, is_shortened, further_steps, work / pause)
