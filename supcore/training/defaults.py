"""The default settings of :func:`supcore.defend`, and of the recipe ``alternating``.

This module does not import PyTorch, so that ``supcore defend --help`` and the workflow's planning can use it.
"""

from dataclasses import dataclass, replace

EPSILONS = (0.018, 0.021, 0.024)  # of the perturbations in a training, for images in [0, 1]
SHORT_TRAINING = 150  # a training with fewer steps is a trial, and its check is shortened in proportion

# The training of a guard.
MOST_HELD_OUT = 10  # the largest default number of pairs on which the result is checked
THOROUGH = 4  # `thorough` multiplies the number of steps by this factor
CROP_SIZE = (256, 384)  # (h, w) in pixels
CHECKPOINT_EVERY = 30  # steps
GUARD_ROUNDS = 4  # between the rounds of its training, a guard is frozen and attacked

# The attacks during an alternating training.
STEPS_PER_ATTACK = 50  # the number of training steps between two attacks; many short attacks beat a few long ones
ATTACK_STEPS = 48  # the number of gradient steps of each SUP
STRIPE_EFFORT = 0.2  # the effort of the stripe search, relative to that of the template `compare`
PREDICTIONS_PER_ATTACK = 100  # the approximate number of predictions in the stripe search and the validations


@dataclass(frozen=True)
class Settings:
    """The settings of a guard's training, which :func:`supcore.defend` documents."""

    steps: int
    batch: int
    learning_rate: float
    epsilons: tuple[float, ...] = EPSILONS
    clean_share: float = 0.35


FOR_GUARD = Settings(steps=2000, batch=8, learning_rate=0.001)
FOR_NEW_GUARD = Settings(steps=4000, batch=32, learning_rate=0.003)


def guard_settings(from_scratch: bool, thorough: bool = False) -> Settings:
    """Return the default settings for a guard that is adapted, or trained from random weights."""
    settings = FOR_NEW_GUARD if from_scratch else FOR_GUARD
    return replace(settings, steps=THOROUGH * settings.steps if thorough else settings.steps)


def attack_count(steps: int) -> int:
    """Return the default number of attacks in an alternating training of this many steps."""
    return max(1, steps // STEPS_PER_ATTACK - 1)
