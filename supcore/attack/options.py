"""Options of the attacks. This module does not import PyTorch, so that configurations can be validated quickly."""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping
from dataclasses import dataclass, fields, replace
from typing import TYPE_CHECKING, Literal, get_args

from supcore.errors import SupError
from supcore.utils.plain_numbers import make_fields_plain
from supcore.utils.validation.limits import LARGEST_BATCH, LONGEST_SIDE, MOST_BREADTH, MOST_STEPS, check_limit

if TYPE_CHECKING:
    from torch import Tensor

StepRule = Literal["spectral", "clip", "multistart"]
Selection = Literal["last", "best"]
Norm = Literal["linf", "l2"]
# Why a continued attack has ended: its error exceeds `DECIDED_ERROR`, has stopped growing, or was growing at the limit.
Convergence = Literal["decided", "converged", "growing"]

DECIDED_ERROR = 50.0  # a network with a higher D1, in percent, is broken, so its attack takes only one long round
# The limit on the steps that continue an attack. It counts steps instead of seconds, so that results are repeatable.
MOST_FURTHER_STEPS = 18_500
FIRST_ROUND = 64  # the steps of the first long round of `multistart`, which is also all that a decided error receives
# The optimizers that only earlier releases have, with the last of these releases.
REMOVED_OPTIMIZERS = dict.fromkeys(("sign", "clipped_sign", "normalized", "two_stage"), "0.14.0")
STILL_GROWING = "the error was still growing when the attack reached its limit, so the worst error may be far higher"


@dataclass(frozen=True)
class Goal:
    """The target disparity of a targeted SUP, defined as a shift or scaling of the network's clean prediction.

    Attributes:
        shift: the disparity to add, in pixels. Positive values make objects appear nearer.
        scale: the factor applied to the disparity. Values above 1 make objects appear nearer.

    Examples:
        >>> Goal(shift=5.0).disparity(20.0), Goal(scale=0.5).disparity(20.0)
        (25.0, 10.0)
        >>> str(Goal(shift=5.0)), str(Goal(scale=0.5))
        ('shift 5', 'scale 0.5')
    """

    shift: float = 0.0
    scale: float = 1.0

    def __post_init__(self) -> None:
        make_fields_plain(self)
        if not (math.isfinite(self.shift) and math.isfinite(self.scale) and self.scale > 0):
            raise ValueError(f"shift must be finite and scale positive, got {self.shift} and {self.scale}")
        if (self.shift == 0) == (self.scale == 1):
            raise ValueError(
                "a target needs either a shift other than 0 or a scale other than 1, "
                f"got shift {self.shift:g} and scale {self.scale:g}"
            )

    @classmethod
    def of(cls, settings: Mapping[str, float] | None) -> Goal | None:
        """Create a goal from the configuration key ``target``. Return None if ``settings`` is None."""
        if settings is None:
            return None
        return cls(**{name: float(value) for name, value in settings.items()})

    def disparity(self, clean: Tensor) -> Tensor:
        """Return the target disparity for a clean prediction. The target may lie outside the network's range."""
        return self.scale * clean + self.shift

    def __str__(self) -> str:
        return f"scale {self.scale:.12g}" if self.shift == 0 else f"shift {self.shift:.12g}"


def default_breadth(device: str) -> int:
    """Return the default of :attr:`SupOptions.breadth` for a type of device, such as ``cpu`` or ``cuda``."""
    return 1 if device == "cpu" else 2


def check_breadth(breadth: object) -> None:
    """Raise a SupError unless a value is None or a valid :attr:`SupOptions.breadth`."""
    if breadth is not None and not (type(breadth) is int and 1 <= breadth <= MOST_BREADTH):
        raise SupError(f"breadth: {breadth!r} is invalid; choose an integer from 1 to {MOST_BREADTH}")


def removed_optimizer_text(step_rule: str) -> str:
    """Return the problem and the remedy for one of :data:`REMOVED_OPTIMIZERS`."""
    return f"{step_rule} was removed; use multistart, which is stronger, or supcore {REMOVED_OPTIMIZERS[step_rule]}"


def step_settings(alpha: float | None, step_rule: StepRule | None, momentum: float | None) -> tuple[StepRule, float]:
    """Return the optimizer of a single step and its momentum, with defaults in place of None.

    The default optimizer is ``clip``, as in the paper, if ``alpha`` is set, and ``spectral`` otherwise.

    Examples:
        >>> step_settings(None, None, None), step_settings(0.0001, None, None)
        (('spectral', 0.95), ('clip', 0))
    """
    if not step_rule:
        step_rule = "spectral" if alpha is None else "clip"
    if momentum is None:
        momentum = 0 if optimizer_named(step_rule).uses_alpha else 0.95
    return step_rule, momentum


@dataclass(frozen=True)
class SupOptions:
    """Options for optimizing a SUP.

    Attributes:
        alpha: the step size of ``clip``, in intensity units.
        step_rule: the optimizer: ``multistart``, which optimizes several initializations and keeps the SUP that is
            strongest on the validation pairs, or a ``step_rule`` of :class:`~supcore.attack.UniversalAttack`. None
            selects ``clip`` if ``alpha`` is set, and ``multistart`` otherwise.
        momentum: the decay factor of the accumulated gradient directions. None selects 0 for ``clip``, and else 0.95.
        batch: stereo pairs per step. 0 selects 1 for ``multistart``, as in :func:`~supcore.make_sup`, and else 2.
        steps: the number of steps. None selects one pass over the training pairs, as in the paper. With ``multistart``,
            this is the total over all initializations. None then selects 144, after which the attack is continued until
            its error has stopped growing.
        seed: the seed of the order of the pairs, their crops and the target noise.
        checkpoint_every: the number of steps between validations. Each one adds a history row and saves a checkpoint.
            ``multistart`` validates after each round, and only saves at this interval.
        snapshot_steps: also keep the SUPs after these steps, to show how the error grows with the number of pairs. For
            steps after the end of the run, the last SUP is kept.
        selection: ``last`` keeps the SUP of the last step. ``best`` keeps the SUP with the highest validation D1 (as in
            the paper) or, if targeted, with the highest ``target_success``. ``multistart`` always keeps the best.
        target: the target of a targeted SUP; adds ``target_success`` to the history. None is untargeted.
        workers: the number of threads that decode images in advance; 0 disables prefetching.
        crop_size: (h, w) of the random crops used in each step. None uses whole pairs, as validation always does.
        continued_steps: the limit on the steps that continue ``multistart``. If the limit ends the attack, its error is
            only a lower bound, and a higher limit extends the attack from its checkpoint.
        breadth: the effort of the steps that continue ``multistart``. Each start from zero runs this many times, and a
            step uses ``batch`` times the square of this many crops. None selects 1 on a CPU, and 2 on a GPU.
    """

    alpha: float | None = None
    step_rule: StepRule | None = None
    momentum: float | None = None
    batch: int = 0
    steps: int | None = None
    seed: int = 0
    checkpoint_every: int = 500
    snapshot_steps: tuple[int, ...] = ()
    selection: Selection = "last"
    target: Goal | None = None
    workers: int = 0
    crop_size: tuple[int, int] | None = None
    continued_steps: int = MOST_FURTHER_STEPS
    breadth: int | None = None

    def __post_init__(self) -> None:
        make_fields_plain(self)
        if self.step_rule in REMOVED_OPTIMIZERS:
            raise ValueError(f"step_rule: {removed_optimizer_text(self.step_rule)}")
        if not self.step_rule and self.alpha is None:
            object.__setattr__(self, "step_rule", "multistart")
        if self.batch == 0:
            object.__setattr__(self, "batch", 1 if self.step_rule == "multistart" else 2)
        check_limit("steps", self.steps, MOST_STEPS)
        check_limit("continued_steps", self.continued_steps, MOST_STEPS)
        check_breadth(self.breadth)
        check_limit("batch", self.batch, LARGEST_BATCH)
        check_limit("crop_size", self.crop_size, LONGEST_SIDE)

    @property
    def _optimizer(self) -> Optimizer:
        """The record of the optimizer. An unknown name is rejected only by the attack."""
        return optimizer_named(self.step_rule or "clip")

    def length(self, count: int) -> int:
        """Return the number of optimization steps for ``count`` training pairs."""
        if self.steps is not None:
            return self.steps
        return self._optimizer.steps or math.ceil(count / self.batch)

    def stage(self, step: int) -> str:
        """Return a log label for the ``multistart`` round that contains a step; empty for other optimizers.

        Examples:
            >>> SupOptions(step_rule="multistart").stage(1)
            'round 1 of 5 (screening)'
        """
        optimizer = self._optimizer
        if optimizer.rounds is None:
            return ""
        if step > self.length(0):
            return "the continuation, which ends when the error stops growing"
        rounds = optimizer.rounds(self.length(0))
        for number, (name, (starts, length)) in enumerate(rounds.items(), start=1):
            step -= starts * length
            if step <= 0:
                return f"round {number} of {len(rounds)} ({name})"
        return ""

    @property
    def converges(self) -> bool:
        """Whether the attack is continued after :meth:`length` steps, until its error has stopped growing."""
        return self.step_rule == "multistart" and self.steps is None

    @property
    def selects_on_validation(self) -> bool:
        """Whether the validation pairs are used to select among initializations, and must therefore be held out."""
        return self._optimizer.selects_on_validation


MULTISTART_STEPS = 144

# For each `multistart` round except the last: the minimum useful number of initializations, their number at the default
# budget, and the steps per initialization. See supcore/attack/sup/multistart.py.
_ROUNDS = {"screening": (1, 6, 8), "contenders": (2, 3, 12), "variations": (1, 3, 8), "finalists": (2, 2, 10)}
_FEWEST_STEPS = 6  # an optimization needs about this many steps to settle on a frequency


def multistart_rounds(steps: int) -> dict[str, tuple[int, int]]:
    """Divide a budget of steps among the rounds of the optimizer ``multistart``.

    Above the default budget, the number of initializations and their step counts both grow with the square root of the
    budget. A smaller budget omits the later rounds, except for the last one.

    Returns:
        For each round, by name and in order: the number of initializations, and the steps per initialization.

    Examples:
        >>> multistart_rounds(72)
        {'screening': (6, 6), 'contenders': (2, 8), 'refinement': (1, 20)}
    """
    reserved = max(steps // 9, min(steps // 3, 16))  # the number of steps reserved for the last round
    if steps - reserved < _FEWEST_STEPS:
        return {"screening": (1, steps)}
    scale = math.sqrt(steps / MULTISTART_STEPS)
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
    """Return the number of distinct batches that the initializations of ``multistart`` share, for a step budget."""
    lengths = [length for _, length in multistart_rounds(steps).values()]
    return min(sum(lengths), 2 * max(lengths))


@dataclass(frozen=True)
class Optimizer:
    """What the commands, the workflow and the tables need to know about a SUP optimizer.

    Attributes:
        uses_alpha: whether the optimizer has a step size.
        steps: the default number of steps; None selects one pass over the training pairs.
        selects_on_validation: whether the optimizer always keeps the SUP that is strongest on the validation pairs. The
            option ``selection`` is then ignored, and these pairs must be held out.
        rounds: divides a budget of steps among several initializations, see :func:`multistart_rounds`. None means that
            there is one initialization.
        batches: returns the number of distinct batches for a budget of steps. None means one batch per step.
        entry_point: how to run an optimizer that is not a step rule of :class:`~supcore.attack.UniversalAttack`.
    """

    uses_alpha: bool = True
    steps: int | None = None
    selects_on_validation: bool = False
    rounds: Callable[[int], dict[str, tuple[int, int]]] | None = None
    batches: Callable[[int], int] | None = None
    entry_point: str = ""

    def schedule(self, steps: int) -> list[tuple[int, int]]:
        """Return the number of initializations and the steps of each of them, for every round."""
        return list(self.rounds(steps).values()) if self.rounds else [(1, steps)]

    def batch_count(self, steps: int) -> int:
        """Return the number of distinct batches that this number of steps uses."""
        return self.batches(steps) if self.batches else steps


OPTIMIZERS: dict[str, Optimizer] = {
    "spectral": Optimizer(uses_alpha=False),
    "clip": Optimizer(),
    "multistart": Optimizer(
        uses_alpha=False,
        steps=MULTISTART_STEPS,
        selects_on_validation=True,
        rounds=multistart_rounds,
        batches=multistart_batches,
        entry_point="needs validation pairs; use supcore.make_sup",
    ),
}
"""The SUP optimizers, by the value of ``step_rule``."""

RULES_WITHOUT_ALPHA = tuple(name for name, optimizer in OPTIMIZERS.items() if not optimizer.uses_alpha)


def optimizer_named(step_rule: str) -> Optimizer:
    """Return the record of an optimizer, also of a removed one, whose finished SUPs are still reused and described."""
    return OPTIMIZERS.get(step_rule) or Optimizer(uses_alpha=step_rule != "two_stage")


# The number of pairs on which stripe patterns are evaluated. More pairs would leave time for fewer patterns.
SEARCHED_PAIRS = 8
MOST_PREDICTIONS = 20_000  # the largest budget of a stripe search, whose gain ends far earlier
# The most predictions of each network in a search for stripes that follow the scene, by the value of the key `stripes`.
SCENE_BUDGETS: Mapping[object, int] = {"scene": 300, "wide": 470}
# The approximate number of predictions in the search among plain stripes, without those of the five clean pairs.
QUICK_PREDICTIONS = 60

# The number of plain stripe patterns that the quick search evaluates on each pair after the first pair.
STRIPE_ROUNDS = (8, 5, 3, 2)


# The total length of the 40 steps of PGD (Madry et al., ICLR 2018) and the size of one step, in units of epsilon.
PGD_PATH = 2.5
PGD_STEP = PGD_PATH / 40


@dataclass(frozen=True)
class PerImageOptions:
    """Options of a per-image attack.

    Attributes:
        steps: gradient steps per restart; with ``stripes``, the number of patterns to try.
        alpha_of_epsilon: the step size as a fraction of epsilon. None derives the step size from the number of steps,
            see :func:`~supcore.attack.image_specific.per_image.step_length`.
        momentum: the decay factor of the accumulated L1-normalized gradients; 0 uses only the latest gradient.
        diversity_probability: the probability that a pair is resized and padded before a step.
        random_start: start from uniform noise within epsilon instead of the clean pair.
        restarts: the number of independent runs; the run with the highest loss is kept. The stripe search runs once.
        adaptive: use the steps of Auto-PGD, see :func:`~supcore.attack.image_specific.apgd.ascend`, which ignore
            ``alpha_of_epsilon`` and ``momentum``.
        cosine_weights: weight pixels as CosPGD does, see
            :func:`~supcore.attack.image_specific.cospgd.cosine_similarity`.
        path_of_epsilon: the total length of all steps, in units of epsilon. An ``alpha_of_epsilon`` other than PGD's
            default takes precedence. None uses the total length of the 40 steps of "Stereopagnosia".
        draws: the number of passes over which each gradient and loss is averaged, for stochastic networks (expectation
            over transformation, Athalye et al., ICML 2018). Each pass samples new random numbers.
        norm: the norm that epsilon bounds. ``linf`` bounds the change of every element. ``l2`` bounds the root mean
            square of the changes over all elements of a view, so that single elements may change more. Every
            perturbation within the ``linf`` bound is also within the ``l2`` bound. The L2 norm of a view's perturbation
            is at most epsilon · sqrt(3 · height · width).
        stripes: use the gradient-free :class:`~supcore.attack.image_specific.per_image_stripes.PerImageStripes` search.
            Setting an option of the gradient-based attacks then raises an error.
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
        make_fields_plain(self)
        for name in ("steps", "restarts", "draws"):
            check_limit(name, getattr(self, name), MOST_STEPS)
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
        # Accept PGD's default step sizes, so that `replace` can turn the PGD options into an adaptive attack.
        has_length = self.alpha_of_epsilon not in (None, PGD_STEP) or self.path_of_epsilon not in (None, PGD_PATH)
        if self.adaptive and (self.momentum or has_length):
            raise ValueError(
                "an adaptive attack sets its own step sizes; remove momentum, alpha_of_epsilon and path_of_epsilon"
            )
        if self.stripes:
            self._refuse_options_of_gradients()

    def _refuse_options_of_gradients(self) -> None:
        """Raise a ValueError if an option is set that the stripe search would ignore."""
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
    """Return an entry of :data:`PER_IMAGE_ATTACKS`, optionally overriding ``steps``, ``draws`` or ``norm``.

    FGSM keeps its single step. The stripe search ignores all overrides; its stripes satisfy both norms.

    Args:
        name: the name of the attack.
        steps: the number of steps. With fewer than 40 steps, the step size grows.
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
