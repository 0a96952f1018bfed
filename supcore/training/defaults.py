"""The default settings of :func:`supcore.defend`.

This module does not import PyTorch, so that ``supcore defend --help`` and the workflow's planning can use it.
"""

from dataclasses import dataclass, replace

METHOD = "alternating"  # the name of the method in weights files, results and recipes

SMALL = 200_000  # the parameter count below which a network is small
MOST_HELD_OUT = 10  # the largest default number of pairs on which the result is checked
THOROUGH = 4  # `thorough` multiplies the number of steps by this factor
# The default learning rate is at most this value divided by the square root of the parameter count. The optimizer
# updates every weight by a similar amount, which changes a larger network more.
RATE_SCALE = 1.2
# (h, w) in pixels. The default crop is the first size that the network accepts; PSMNet's pooling needs 256 rows.
CROP_SIZES = ((128, 320), (256, 320))
CHECKPOINT_EVERY = 30  # steps

# The attacks during the training.
STEPS_PER_ATTACK = 50  # the number of training steps between two attacks; many short attacks beat a few long ones
ATTACK_STEPS = 48  # the number of gradient steps of each SUP
STRIPE_EFFORT = 0.2  # the effort of the stripe search, relative to that of the template `compare`
PREDICTIONS_PER_ATTACK = 100  # the approximate number of predictions in the stripe search and the validations


@dataclass(frozen=True)
class Settings:
    """The settings of one training run, which :func:`supcore.defend` documents."""

    steps: int
    batch: int = 2
    learning_rate: float = 0.01
    epsilons: tuple[float, ...] = (0.018, 0.021, 0.024)
    clean_share: float = 0.15
    original_share: float = 0.0


FOR_SMALL = Settings(steps=4000)
FOR_LARGE = Settings(steps=2000)


def default_settings(parameter_count: int, thorough: bool = False) -> Settings:
    """Return the default settings for a network with this many parameters."""
    settings = FOR_SMALL if parameter_count < SMALL else FOR_LARGE
    rate = min(settings.learning_rate, RATE_SCALE / max(1, parameter_count) ** 0.5)
    steps = THOROUGH * settings.steps if thorough else settings.steps
    return replace(settings, steps=steps, learning_rate=float(f"{rate:.1g}"))


def attack_count(steps: int) -> int:
    """Return the default number of attacks in a training of this many steps."""
    return max(1, steps // STEPS_PER_ATTACK - 1)
