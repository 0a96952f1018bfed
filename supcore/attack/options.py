"""Options of the attacks. Without PyTorch, so that checking a configuration is quick."""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import dataclass, fields, replace
from typing import TYPE_CHECKING, Literal, get_args

if TYPE_CHECKING:
    from torch import Tensor

StepRule = Literal["spectral", "clip", "sign", "clipped_sign", "normalized", "two_stage", "multistart"]
RULES_WITHOUT_ALPHA = ("spectral", "two_stage", "multistart")  # optimizers without a step size
Selection = Literal["last", "best"]
Norm = Literal["linf", "l2"]


@dataclass(frozen=True)
class Goal:
    """The disparity that a targeted SUP leads to, computed from a network's clean prediction.

    Attributes:
        shift: pixels to add; positive is nearer.
        scale: factor; above 1 is nearer.

    Examples:
        >>> Goal(shift=5.0).disparity(20.0), Goal(scale=0.5).disparity(20.0)
        (25.0, 10.0)
        >>> str(Goal(shift=5.0)), str(Goal(scale=0.5))
        ('shift 5', 'scale 0.5')
    """

    shift: float = 0.0
    scale: float = 1.0

    def __post_init__(self) -> None:
        if not (math.isfinite(self.shift) and math.isfinite(self.scale) and self.scale > 0):
            raise ValueError(f"shift must be finite and scale positive, got {self.shift} and {self.scale}")
        if (self.shift == 0) == (self.scale == 1):
            raise ValueError(
                "a target needs either a shift other than 0 or a scale other than 1, "
                f"got shift {self.shift:g} and scale {self.scale:g}"
            )

    @classmethod
    def of(cls, settings: Mapping[str, float] | None) -> Goal | None:
        """The goal for the key ``target`` of a configuration, or None without one."""
        if settings is None:
            return None
        return cls(**{name: float(value) for name, value in settings.items()})

    def disparity(self, clean: Tensor) -> Tensor:
        """The target for a clean prediction; it may lie outside the network's range."""
        return self.scale * clean + self.shift

    def __str__(self) -> str:
        return f"scale {self.scale:.12g}" if self.shift == 0 else f"shift {self.shift:.12g}"


def step_settings(alpha: float | None, step_rule: StepRule | None, momentum: float | None) -> tuple[StepRule, float]:
    """Step rule and momentum, with defaults in place of None.

    The default rule is ``clip``, the published one, if there is an alpha, and otherwise ``spectral``.

    Examples:
        >>> step_settings(None, None, None), step_settings(0.0001, None, None)
        (('spectral', 0.95), ('clip', 0))
    """
    if not step_rule:
        step_rule = "spectral" if alpha is None else "clip"
    if momentum is None:
        momentum = 0.95 if step_rule in RULES_WITHOUT_ALPHA else 0
    return step_rule, momentum


@dataclass(frozen=True)
class SupOptions:
    """Options for optimizing a SUP.

    Attributes:
        alpha: the step size, in intensity units. ``spectral``, ``two_stage`` and ``multistart`` do not use it.
        step_rule: the optimizer. This is a step rule of :class:`~supcore.attack.UniversalAttack`, ``two_stage`` for
            :class:`~supcore.attack.TwoStageAttack`, or ``multistart``, which optimizes several initializations and
            keeps the SUP that is strongest on the validation pairs. None selects ``clip`` if ``alpha`` is set, and
            ``spectral`` otherwise.
        momentum: decay of the accumulated directions; None is 0.95 for the rules without alpha and 0 for the others.
        batch: stereo pairs per step.
        steps: the number of steps. None selects one pass over the training pairs, as in the paper. With ``multistart``,
            this is the total over all starts, and None selects 160.
        seed: the seed of the order of the pairs, their crops and the target noise.
        checkpoint_every: steps between validations, rows of the history and checkpoints.
        snapshot_steps: also keep the SUPs after these steps, to show how the error grows with the number of pairs. For
            steps after the end of the run, the last SUP is kept.
        selection: keep the SUP of the ``last`` step, or the ``best`` by validation D1 (as published) or, with a target,
            by success. ``multistart`` always keeps the best.
        target: the target of a targeted SUP, whose history has ``target_success``; None is untargeted.
        workers: threads that decode images ahead; 0 for none.
        crop_size: (h, w) of the random crop that a step takes of each pair; None takes whole pairs. The validation
            always does.
        second_start: also start from the strongest plain stripes, which about 60 predictions on training pairs choose,
            and take up to 16 steps from them. The validation pairs then choose the result: the SUP of the first start,
            the plain stripes, or the refined ones. So these pairs must not be those that are reported.
    """

    alpha: float | None = None
    step_rule: StepRule | None = None
    momentum: float | None = None
    batch: int = 2
    steps: int | None = None
    seed: int = 0
    checkpoint_every: int = 500
    snapshot_steps: tuple[int, ...] = ()
    selection: Selection = "last"
    target: Goal | None = None
    workers: int = 0
    crop_size: tuple[int, int] | None = None
    second_start: bool = False

    def length(self, count: int) -> int:
        """Number of steps with ``count`` training pairs."""
        if self.steps is not None:
            return self.steps
        if self.step_rule == "multistart":
            return MULTISTART_STEPS
        return math.ceil(count / self.batch)

    def stage(self, step: int) -> str:
        """Return the round of ``multistart`` that a step belongs to, for a log. It is empty for other optimizers.

        Examples:
            >>> SupOptions(step_rule="multistart").stage(1)
            'round 1 of 5 (screening)'
        """
        if self.step_rule != "multistart":
            return ""
        rounds = multistart_rounds(self.steps or MULTISTART_STEPS)
        for number, (name, (starts, length)) in enumerate(rounds.items(), start=1):
            step -= starts * length
            if step <= 0:
                return f"round {number} of {len(rounds)} ({name})"
        return ""

    @property
    def selects_on_validation(self) -> bool:
        """Whether the validation pairs choose among several initializations, so that they must be held out."""
        return self.second_start or self.step_rule == "multistart"


MULTISTART_STEPS = 160

# The rounds of `multistart` before the last one, at its default budget: the fewest useful starts, the number of starts,
# and the steps of each start. See supcore/attack/sup/_multistart.py.
_ROUNDS = {"screening": (1, 6, 8), "objectives": (2, 3, 10), "variations": (1, 3, 8), "finalists": (2, 2, 20)}
_FEWEST_STEPS = 6  # a start needs about this many steps to settle on a frequency


def multistart_rounds(steps: int) -> dict[str, tuple[int, int]]:
    """Divide a budget of steps among the rounds of the optimizer ``multistart``.

    Above the default budget, the number of starts and their lengths both grow with the square root of the budget. A
    smaller budget omits the later rounds, except for the last one.

    Returns:
        The number of starts and the steps of each start, by the name of the round, in the order of the rounds.

    Examples:
        >>> multistart_rounds(64)
        {'screening': (6, 6), 'objectives': (2, 6), 'refinement': (1, 16)}
    """
    if steps <= _FEWEST_STEPS:
        return {"screening": (1, steps)}
    scale = math.sqrt(steps / MULTISTART_STEPS)
    reserved = max(steps // 9, min(steps // 3, 16))  # for the last round
    remaining = steps
    rounds = {}
    for name, (fewest_starts, default_starts, default_length) in _ROUNDS.items():
        length = max(_FEWEST_STEPS, round(scale * default_length))
        starts = min(math.floor(max(scale, 1) * default_starts), (remaining - reserved) // length)
        if starts < fewest_starts:
            break
        rounds[name] = (starts, length)
        remaining -= starts * length
    rounds["refinement"] = (1, remaining)
    return rounds


def multistart_batches(steps: int) -> int:
    """Return the number of different batches in this budget. All starts share them, with their clean predictions."""
    lengths = [length for _, length in multistart_rounds(steps).values()]
    return min(sum(lengths), 2 * max(lengths))


# The number of pairs on which patterns of stripes are tried. With more pairs, there would be time for fewer patterns.
SEARCHED_PAIRS = 8

# Of a second start: how many patterns each pair after the first one tries, and the most steps from the strongest.
STRIPE_ROUNDS = (8, 5, 3, 2)
REFINING_STEPS = 16


# The length of all 40 steps of PGD (Madry et al., ICLR 2018) and of one of them, as shares of epsilon.
PGD_PATH = 2.5
PGD_STEP = PGD_PATH / 40


@dataclass(frozen=True)
class PerImageOptions:
    """Options of a per-image attack.

    Attributes:
        steps: gradient steps per restart; with ``stripes``, the number of patterns to try.
        alpha_of_epsilon: step length as a share of epsilon. None is the length that follows from the number of steps,
            see :func:`~supcore.attack.image_specific.per_image.step_length`.
        momentum: decay of the accumulated gradients, each divided by its L1 norm; 0 uses the last one only.
        diversity_probability: the probability that a pair is resized and padded before a step.
        random_start: start from uniform noise within epsilon instead of the clean pair.
        restarts: independent runs; the one with the highest loss counts. Stripes have no random start, and run once.
        adaptive: use the steps of Auto-PGD, see :func:`~supcore.attack.image_specific.apgd.ascend`, which ignore
            ``alpha_of_epsilon`` and ``momentum``.
        cosine_weights: weight pixels as CosPGD does, see
            :func:`~supcore.attack.image_specific.cospgd.cosine_similarity`.
        path_of_epsilon: length of all steps together as a share of epsilon, unless ``alpha_of_epsilon`` has another
            value than PGD's. None takes the length of the 40 steps of "Stereopagnosia".
        draws: passes over which every gradient and every loss is averaged, for networks that draw random numbers
            (expectation over transformation, Athalye et al., ICML 2018). Each pass draws new ones.
        norm: what epsilon bounds. ``linf``: the change of every element. ``l2``: the root mean square of the changes,
            over all elements of a view, so that single elements may change more. Every perturbation within the first
            bound is also within the second. The L2 norm of a view's perturbation is then at most
            epsilon · sqrt(3 · height · width).
        stripes: try patterns of stripes by predictions alone instead of following gradients, see
            :class:`~supcore.attack.image_specific.per_image_stripes.PerImageStripes`. Options of gradients are refused.
    """

    steps: int = 40
    alpha_of_epsilon: float | None = None
    momentum: float = 0.0
    diversity_probability: float = 0.0
    random_start: bool = False
    restarts: int = 1
    adaptive: bool = False
    cosine_weights: bool = False
    path_of_epsilon: float | None = None
    draws: int = 1
    norm: Norm = "linf"
    stripes: bool = False

    def __post_init__(self) -> None:
        if self.steps < 1 or self.restarts < 1 or self.draws < 1:
            raise ValueError(
                f"steps, restarts and draws must be positive, got {self.steps}, {self.restarts} and {self.draws}"
            )
        if self.norm not in get_args(Norm):
            raise ValueError(f"norm must be one of {', '.join(get_args(Norm))}, got {self.norm!r}")
        for name in ("alpha_of_epsilon", "path_of_epsilon"):
            length = getattr(self, name)
            if length is not None and not length > 0:
                raise ValueError(f"{name} must be positive, got {length}")
        if not 0 <= self.momentum <= 1 or not 0 <= self.diversity_probability <= 1:
            raise ValueError(
                f"momentum and diversity_probability must be in [0, 1], got {self.momentum} "
                f"and {self.diversity_probability}"
            )
        # The lengths of PGD may stay, so that `replace` makes an adaptive attack of its options.
        has_length = self.alpha_of_epsilon not in (None, PGD_STEP) or self.path_of_epsilon not in (None, PGD_PATH)
        if self.adaptive and (self.momentum or has_length):
            raise ValueError(
                "an adaptive attack sets its own step sizes; remove momentum, alpha_of_epsilon and path_of_epsilon"
            )
        if self.stripes:
            self._refuse_options_of_gradients()

    def _refuse_options_of_gradients(self) -> None:
        """Stop if an option was given that stripes would ignore."""
        ignored = []
        for field in fields(self):
            if field.name not in ("steps", "stripes", "restarts") and getattr(self, field.name) != field.default:
                ignored.append(field.name)
        if ignored:
            raise ValueError(f"a stripe search uses no gradients; remove {', '.join(ignored)}")


_PGD = PerImageOptions(alpha_of_epsilon=PGD_STEP, path_of_epsilon=PGD_PATH, random_start=True, restarts=3)

PER_IMAGE_ATTACKS = {
    # The attacks of "Stereopagnosia" (Wong et al., AAAI 2021).
    "fgsm": PerImageOptions(steps=1, alpha_of_epsilon=1.0),
    "ifgsm": PerImageOptions(),
    "mifgsm": PerImageOptions(momentum=0.47),
    "di2fgsm": PerImageOptions(diversity_probability=0.5),
    "mdi2fgsm": PerImageOptions(momentum=0.47, diversity_probability=0.5),
    # Projected gradient descent.
    "pgd": _PGD,
    "cospgd": replace(_PGD, cosine_weights=True),
    "apgd": PerImageOptions(random_start=True, restarts=3, adaptive=True),
    # An attack without gradients.
    "stripes": PerImageOptions(steps=25, stripes=True),
}
"""Options of the common attacks by name."""


def per_image_options(
    name: str, steps: int | None = None, draws: int | None = None, norm: Norm | None = None
) -> PerImageOptions:
    """Options of one of :data:`PER_IMAGE_ATTACKS`, optionally with other steps, draws or another norm.

    FGSM keeps its single step. Stripes keep their options, whatever is given here, and are within both norms.

    Args:
        name: the name of the attack.
        steps: the number of steps. Fewer than 40 are longer.
        draws: see :class:`PerImageOptions`.
        norm: see :class:`PerImageOptions`.
    """
    options = PER_IMAGE_ATTACKS[name]
    if options.stripes:
        return options
    if steps is not None and options.steps > 1:
        options = replace(options, steps=steps)
    if draws is not None:
        options = replace(options, draws=draws)
    if norm is not None:
        options = replace(options, norm=norm)
    return options
