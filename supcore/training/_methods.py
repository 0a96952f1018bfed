"""The methods of :func:`supcore.defend`, and their defaults.

This module does not import PyTorch, so that ``supcore defend --help`` and the workflow's planning can use it.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Literal

SMALL = 200_000  # the parameter count below which a network is small
MOST_HELD_OUT = 10  # the largest default number of pairs on which the result is checked
THOROUGH = 4  # `thorough` multiplies the number of steps by this factor

# The attacks of the method `alternating`.
STEPS_PER_ATTACK = 50  # the number of training steps between two attacks; many short attacks beat a few long ones
ATTACK_STEPS = 48  # the number of gradient steps of each SUP
STRIPE_EFFORT = 0.2  # the effort of the stripe search, relative to that of the template `compare`
PREDICTIONS_PER_ATTACK = 100  # the approximate number of predictions in the stripe search and the validations


def attack_count(steps: int) -> int:
    """Return the default number of attacks in an ``alternating`` training of this many steps."""
    return max(1, steps // STEPS_PER_ATTACK - 1)


@dataclass(frozen=True)
class Settings:
    """The settings of one training run. :func:`supcore.defend` documents those that a user can change.

    Attributes:
        learning_rate: the peak learning rate, or its upper limit if ``Method.rate_scale`` is set.
        extension: further arguments of the method's class.
    """

    steps: int
    batch: int
    learning_rate: float
    epsilons: tuple[float, ...]
    original_share: float = 0.0
    clean_share: float = 0.0
    fgsm: float = 0.0
    extension: Mapping[str, Any] = field(default_factory=dict)


@dataclass(frozen=True)
class Method:
    """A fine-tuning method.

    Attributes:
        summary: a sentence for the help text.
        class_name: the class in :mod:`supcore.training` that perturbs the crops.
        small: the defaults for networks with fewer than ``SMALL`` parameters.
        large: the defaults for the other networks.
        options: those of ``clean_share``, ``fgsm`` and ``thorough`` that the method accepts.
        thorough: further arguments of the method's class in a ``thorough`` run.
        rate_scale: if set, the default learning rate is at most this value divided by the square root of the parameter
            count. The optimizers update every weight by a similar amount, which changes a larger network more.
        crop_sizes: (h, w) in pixels. The default crop is the first of these sizes that the network accepts.
        needs_truth: whether the method trains on ground truth alone. Otherwise, the network labels the pairs.
        optimizer: see :class:`~supcore.training.TrainingOptions`, also for the next two attributes.
    """

    summary: str
    class_name: str
    small: Settings
    large: Settings
    options: tuple[str, ...]
    thorough: Mapping[str, Any] = field(default_factory=dict)
    rate_scale: float | None = None
    crop_sizes: tuple[tuple[int, int], ...] = ((128, 320), (256, 320))  # pyramid pooling, as in PSMNet, needs 256 rows
    needs_truth: bool = False
    optimizer: Literal["adam", "soap"] = "adam"
    gradient_clip: float = 1.0
    checkpoint_every: int = 30

    def defaults(self, parameter_count: int, thorough: bool = False) -> Settings:
        """Return the default settings for a network with this many parameters."""
        settings = self.small if parameter_count < SMALL else self.large
        if self.rate_scale is not None:
            rate = min(settings.learning_rate, self.rate_scale / max(1, parameter_count) ** 0.5)
            settings = replace(settings, learning_rate=float(f"{rate:.1g}"))
        if thorough:
            extension = {**settings.extension, **self.thorough}
            settings = replace(settings, steps=THOROUGH * settings.steps, extension=extension)
        return settings


ALTERNATING = Settings(steps=4000, batch=2, learning_rate=0.01, epsilons=(0.018, 0.021, 0.024), clean_share=0.15)
_UNIVERSAL = Settings(steps=2100, batch=2, learning_rate=0.001, epsilons=(0.015, 0.02, 0.025), clean_share=0.5)
_STRIPES = Settings(steps=150, batch=1, learning_rate=2e-4, epsilons=(0.01, 0.02, 0.03), original_share=0.25, fgsm=0.5)

METHODS = {
    "alternating": Method(
        "pauses the training regularly to attack the network, and trains against all attacks so far.",
        "AlternatingFinetuning",
        small=ALTERNATING,
        large=replace(ALTERNATING, steps=2000),
        options=("clean_share", "thorough"),
        rate_scale=1.2,
        optimizer="soap",
    ),
    "universal": Method(
        "trains against SUPs that are optimized together with the network.",
        "UniversalFinetuning",
        small=_UNIVERSAL,
        large=replace(
            _UNIVERSAL, steps=1200, epsilons=(0.02, 0.025, 0.03), clean_share=0.25, extension={"gray_share": 0.5}
        ),
        options=("clean_share", "thorough"),
        thorough={"stripe_share": 0.5},
        rate_scale=0.17,
    ),
    "stripes": Method(
        "trains briefly against random stripes, and requires ground truth.",
        "StripeFinetuning",
        small=_STRIPES,
        large=_STRIPES,
        options=("fgsm",),
        crop_sizes=((256, 320),),
        needs_truth=True,
        gradient_clip=5.0,
        checkpoint_every=10,
    ),
}
"""The methods by name. A run uses the first method that accepts its options, unless it selects another one."""
