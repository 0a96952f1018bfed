"""Run all universal attacks on one fold: stripe search, gradient attacks, stored perturbations, smaller epsilons."""

import hashlib
import math
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, partial
from statistics import fmean
from typing import Any, NamedTuple

import numpy as np
import torch
from torch import Tensor

from supcore.attack.options import DECIDED_ERROR, FIRST_ROUND, Convergence, multistart_rounds
from supcore.attack.screening import Screening, SearchContext, scale_by_effort
from supcore.attack.stripe.screening_search import race_stripes, stripe_predictions
from supcore.attack.stripe.texture_search import race_textures
from supcore.attack.sup.multistart import Scope
from supcore.attack.sup.starts import one_period
from supcore.benchmark.attacks import EPSILON, EPSILONS
from supcore.benchmark.folds import Fold
from supcore.benchmark.measurements import STRIPES, WHITE_BOX, controls, evaluation_target, reference_for
from supcore.benchmark.pairs import LARGE, image_size_of
from supcore.benchmark.pool import POOL, PoolEntry
from supcore.benchmark.progress import PassCost
from supcore.benchmark.run_state import RunState
from supcore.benchmark.screening.elimination import errors_above
from supcore.benchmark.screening.matching_costs import has_matching_costs, mislead_costs
from supcore.benchmark.white_box import JUDGED, SHORT_STEPS, continue_attack, further_steps, short_attack
from supcore.errors import NoGradientError, NotFiniteError
from supcore.evaluation.columns import CLEAN
from supcore.evaluation.pair_hashes import HEADER, recorded_hashes
from supcore.evaluation.per_image_errors import evaluate
from supcore.metrics import valid_pixels
from supcore.networks import StereoNetwork
from supcore.networks.acceleration import networks_of_library
from supcore.networks.guard.network import GuardedNetwork
from supcore.networks.spec.architecture import Architecture
from supcore.perturbation.compact import Wave, packed
from supcore.utils.runtime.seeding import numpy_generator
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

# The numbers of perturbations that are evaluated on all test pairs of a fold, at an effort of 1.
STRIPE_FINALISTS = 3
SECOND_FINALISTS = 2
_SCENE_FINALISTS = 2
POOL_FINALISTS = 2
POOL_SEMIFINALISTS = 6  # the number of pool SUPs that pass the first screening round
# The number of SUPs that are screened at each smaller epsilon, after a first round at the mean of these epsilons.
SMALLER_SEMIFINALISTS = 5
# The whole pool is evaluated without screening from this effort or breadth upward, or for networks with fewer
# parameters than `SMALL_NETWORK`. Measured run time would be a better criterion, but would not be deterministic.
EFFORT_OF_WHOLE_POOL = 2
SMALL_NETWORK = 100_000
THOROUGH = 2  # multiplies the pairs and the survivors of the screening at smaller epsilons while the error is low
MOST_DRAWN_PIXELS = 5_000_000  # the maximum pixels per view, summed over the perturbations that are in memory at once
WITHOUT_GRADIENTS = 1.5  # multiplies the effort for networks without gradients, which are attacked only by search


class Effort(NamedTuple):
    """The budget of one fold.

    Attributes:
        stripes: the factor for the stripe search.
        gradients: the factor for the short gradient attacks; 0 without gradients.
        finalists: the factor for the number of finalists.
        further_steps: the limit on the steps of the continued attack.
        breadth: the breadth of that attack, see :class:`~supcore.attack.options.SupOptions`.
    """

    stripes: float
    gradients: float
    finalists: float
    further_steps: int
    breadth: int

    @classmethod
    def of(cls, effort: float, breadth: int, folds: Sequence[Fold], has_gradient: bool) -> Effort:
        """Derive the factors from the user's ``effort``. Small images are less informative, so they get more passes."""
        steps = further_steps(effort)
        if math.prod(image_size_of(folds[0].tested)) <= LARGE:
            effort *= 3
        if not has_gradient:
            return cls(WITHOUT_GRADIENTS * effort, 0, math.sqrt(WITHOUT_GRADIENTS * effort), 0, breadth)
        return cls(effort, 2 * effort / len(folds), math.sqrt(effort), steps, breadth)


def takes_whole_pool(network: StereoNetwork, effort: float, breadth: int) -> bool:
    """Return whether to evaluate all pool perturbations on the test pairs, however high the error already is."""
    count = sum(parameter.numel() for parameter in network.parameters())
    return max(effort, breadth) >= EFFORT_OF_WHOLE_POOL or 0 < count < SMALL_NETWORK


@dataclass(frozen=True)
class Errors:
    """D1 and bad-1 of each test pair of a fold, in percent. Pairs without a valid pixel are omitted."""

    d1: list[float]
    bad1: list[float]

    @property
    def mean(self) -> float:
        """The mean D1."""
        return fmean(self.d1)


class FoldAttacks:
    """Runs all universal attacks on one network in one fold, and collects their errors.

    Args:
        network: the network, in evaluation mode.
        fold: the training and test pairs.
        effort: the budget factors of the attacks.
        run: provides the seed, and caches finished results.
        origin: ``network`` and ``weights_hash``, for the headers of the perturbations that are found.

    Attributes:
        controls: the errors under noise and, if there is ground truth, on clean images, keyed by ``source``.
        errors: the errors under each perturbation that was evaluated on all test pairs, in the order of evaluation.
        favorite: the perturbation generated in this run that is strongest on the training pairs.
        convergence: why the attacks have ended; None if the error is low and no gradient could continue them.
        in_scene: the stripes that follow the scene.
        ascents: the effort of each gradient attack, see :class:`~supcore.attack.sup.multistart.Outcome`.
    """

    favorite: PoolEntry

    def __init__(
        self, network: StereoNetwork, fold: Fold, effort: Effort, run: RunState, origin: Mapping[str, str]
    ) -> None:
        self.fold = fold
        self.image_size = image_size_of(fold.tested)
        self.controls: dict[str, Errors] = {}
        self.errors: dict[PoolEntry, Errors] = {}
        self.convergence: Convergence | None = None
        self.in_scene: list[PoolEntry] = []
        self.ascents: list[dict[str, int]] = []
        self._for_newcomer: list[PoolEntry] = []  # the continuations of perturbations that other weights have produced
        self._network = network
        self._effort = effort
        self._run = run
        self._origin = origin
        # Selecting pool SUPs on the test pairs is valid: they were optimized elsewhere, and the maximum is reported.
        self._tested = SearchContext(network, fold.tested, EPSILON, with_margin=False, as_evaluated=True)

    def attack(self) -> None:
        """Search for stripes on the training pairs, follow them with gradients or sums of waves, and test the best."""
        effort = self._effort
        context = SearchContext(self._network, self.fold.attacked, EPSILON)
        waves = self._race("stripes", context)
        finalists = [self._found(STRIPES, [wave]) for wave in waves[: self._count(STRIPE_FINALISTS)]]
        leaders = finalists[:1]

        # These stripes are stored as signs, because the stored form of a wave has no profile.
        profile = self._once("profile of the scene", context.profile)
        for name, wide in (("scene stripes", False), ("wide scene stripes", True)):
            strongest = self._race(name, context, profile, wide)[: self._count(_SCENE_FINALISTS)]
            found = [self._found(STRIPES, wave.tiles(self.image_size, EPSILON, profile)) for wave in strongest]
            leaders.append(found[0])
            self.in_scene += found
        (stripes,) = self._strongest("comparison of the stripes", context, leaders, [(JUDGED, 1)])

        if effort.gradients:
            steps = scale_by_effort(SHORT_STEPS, effort.gradients)
            start = one_period(stripes.tiles(self.image_size))
            result = self._ascent("gradients", partial(short_attack, self._network, start, self.fold, steps, self._run))
            second = [] if result is None else [self._found(WHITE_BOX, result["tiles"])]
            if has_matching_costs(self._network):
                mislead = partial(mislead_costs, context, math.sqrt(effort.gradients), self._generator("costs"))
                second += [self._found(WHITE_BOX, tiles) for tiles in self._once("matching costs", mislead)]
        else:
            search = partial(race_textures, context, waves, effort.stripes, self._generator("textures"))
            sums = self._once("sums of stripes", search)[: self._count(SECOND_FINALISTS)]
            second = [self._found(STRIPES, list(map(Wave._make, parts))) for parts in sums]
        (self.favorite,) = self._strongest("comparison of both", context, [stripes, *second[:1]], [(JUDGED, 1)])

        self.controls = self._errors_under_controls()
        self._measure("its own perturbations", [*finalists, *self.in_scene, *second])

    def _race(
        self, name: str, context: SearchContext, profile: Sequence[float] | None = None, wide: bool = False
    ) -> list[Wave]:
        """Screen stripes, and return the strongest first."""
        search = partial(race_stripes, context, self._effort.stripes, self._generator(name), profile, wide=wide)
        return [Wave(*wave) for wave in self._once(name, search)]

    def _ascent(
        self, name: str, attack: Callable[[dict[str, Any]], dict[str, Any]], content: str = ""
    ) -> dict[str, Any] | None:
        """Run a gradient attack once, and record its effort. Return None, after a warning, if it has no gradient."""
        try:
            result = self._run.once_with_state(f"{name}, fold {self.fold.number}", attack, content)
        except (NoGradientError, NotFiniteError) as error:
            report_failed_checks(FailedCheck(f"an attack with gradients is left out, because {error}"))
            return None
        self.ascents.append(result["effort"])
        return result

    def converge(self, is_decided: bool) -> None:
        """Continue the strongest perturbation that a leaderboard ranks, and then any other that is still stronger.

        Args:
            is_decided: whether the error over all folds is already so high that one round suffices for every fold.
        """
        ranked = self._winner([entry for entry in self.errors if self.counts_for_newcomer(entry)])
        is_decided = is_decided or self.errors[ranked].mean > DECIDED_ERROR
        if is_decided:
            self.convergence = "decided"
        if not self._effort.gradients:
            return
        if self._effort.further_steps < FIRST_ROUND:
            self.convergence = self.convergence or "growing"
            return

        convergence = self._continue("continued attack", ranked, "candidate" if is_decided else "long rounds")
        self.convergence = self.convergence or convergence
        strongest = self._winner(self.errors)
        if not self.counts_for_newcomer(strongest):
            self._continue("continued proof", strongest, "candidate")

    def _continue(self, name: str, entry: PoolEntry, scope: Scope) -> Convergence | None:
        """Take long rounds from a perturbation, and test the result if it is stronger."""
        fold, steps = self.fold, self._effort.further_steps
        if self.convergence == "decided":  # one round would not repay the reading of further pairs
            fold, steps = replace(fold, trained=fold.attacked, trained_samples=()), FIRST_ROUND
        tiles = one_period(entry.tiles(self.image_size))
        stage = f"{name}, fold {self.fold.number}"
        attack = partial(
            continue_attack, self._network, tiles, fold, steps, self._effort.breadth, scope, stage, self._run
        )
        result = self._ascent(name, attack, f"{entry.digest} {steps} {fold.trained_digest()}")
        if result is None:
            return None
        if result["tiles"] is not None:
            found = self._found(WHITE_BOX, result["tiles"], fold.trained_hashes if fold is self.fold else None)
            if result["is_derived"] and entry.source not in (STRIPES, WHITE_BOX):
                # The result belongs to the pool, and inherits the pairs that its origin has seen.
                seen = list(dict.fromkeys([*found.header[HEADER], *recorded_hashes(entry.header)]))
                header = found.header | {HEADER: seen, "continues": entry.name}
                found = PoolEntry(f"{entry.name}-continued", POOL, found.tensors, header)
                if self.counts_for_newcomer(entry):
                    self._for_newcomer.append(found)
            self._measure(f"the {name}", [found])
        convergence: Convergence = result["convergence"]
        return convergence

    def try_pool(self, shipped: Sequence[PoolEntry], required: Sequence[PoolEntry], whole: bool) -> None:
        """Evaluate the fixed SUPs, the required perturbations, and the best others of the pool.

        Args:
            shipped: the pool of perturbations bundled with the library.
            required: the perturbations that are never screened out: the user's, and the proofs for these weights.
            whole: whether to evaluate all other pool entries, instead of only those that pass a screening.
        """
        shipped = [entry.at(EPSILON) for entry in shipped]
        self._measure("the fixed SUPs", [entry for entry in shipped if entry.source != POOL])
        self._measure("the proofs and given files", [*required, *(entry.at(EPSILON) for entry in required)])
        if whole:
            self._measure_stronger("the whole pool", self._untried(shipped))
            return
        factor = self._effort.finalists
        rounds = [
            (1, scale_by_effort(POOL_SEMIFINALISTS, factor)),
            (scale_by_effort(3, factor), scale_by_effort(POOL_FINALISTS, factor)),
        ]
        self._measure("the pool", self._strongest("race of the pool", self._tested, self._untried(shipped), rounds))

    def try_smaller_epsilons(self, shipped: Sequence[PoolEntry], required: Sequence[PoolEntry], thorough: bool) -> None:
        """Scale the strongest perturbations, the best of a screening and the required ones down, and evaluate them."""
        smaller = [epsilon for epsilon in EPSILONS if epsilon < EPSILON]
        own = [entry for entry in self.errors if entry.source in (STRIPES, WHITE_BOX)]
        winners = [self._winner(own), self._winner(self.errors)]
        factor = self._effort.finalists * (THOROUGH if thorough else 1)
        field = self._untried([entry.at(EPSILON) for entry in (*self.errors, *shipped)], also_measured=True)
        between = {entry.at(fmean(smaller)): entry for entry in field}
        first_round = [(scale_by_effort(1, factor), scale_by_effort(SMALLER_SEMIFINALISTS, factor))]
        leaders = self._strongest("race at smaller epsilons", self._tested, list(between), first_round)
        for epsilon in smaller:
            semifinalists = [between[leader].at(epsilon) for leader in leaders]
            finalists = self._strongest(
                f"race at {epsilon}", self._tested, semifinalists, [(scale_by_effort(2, factor), 1)]
            )
            rescaled = [entry.at(epsilon) for entry in (*winners, *required)]
            self._measure(f"epsilon {epsilon}", [*rescaled, *finalists])

        # No perturbation is within every epsilon, and weak ones can lower the error.
        if CLEAN in self.controls:
            weakest = [errors.mean for entry, errors in self.errors.items() if entry.epsilon <= min(EPSILONS)]
            if max(weakest) < self.controls[CLEAN].mean:
                zero = {view: torch.zeros(3, 1, 1) for view in ("left", "right")}
                header = {**self._origin, "epsilon": min(EPSILONS), "image_size": list(self.image_size), HEADER: []}
                self.errors[PoolEntry(CLEAN, CLEAN, zero, header)] = self.controls[CLEAN]

    @cached_property
    def counted(self) -> list[int]:
        """The indices of the fold's test pairs whose reference contains a valid pixel. Only these pairs have errors."""
        references = [pair.disparity for pair in self.fold.tested]
        if reference_for(self.fold.tested) == "clean":
            references = [self._tested.scene((index,)).reference for index in range(len(references))]
        return [index for index, reference in enumerate(references) if valid_pixels(reference).any()]

    def counts_for_newcomer(self, entry: PoolEntry) -> bool:
        """Return whether a perturbation is generated in this run, a fixed pattern, or optimized on other weights."""
        is_fixed = "pattern" in entry.header and "start" not in entry.header
        if entry.source in (STRIPES, WHITE_BOX, CLEAN) or is_fixed or entry in self._for_newcomer:
            return True
        members = entry.header.get("ensemble")
        return all(map(self._is_other_network, members if isinstance(members, list) else [entry.header]))

    def _is_other_network(self, header: Any) -> bool:
        """Return whether a header refers to other weights: by its hash or, without one, by another architecture."""
        if not isinstance(header, dict):
            return False
        if "weights_hash" in header:
            return bool(header["weights_hash"] != self._origin["weights_hash"])
        tested = [part.architecture for part in networks_of_library(self._network)]
        # The workflow stores a configured name in `source`, which is ambiguous: user code may also be named psmnet.
        architecture = str(header.get("network", header.get("source") if tested else None))
        return Architecture(architecture).is_built_in and architecture not in tested

    def work(self, shipped: Sequence[PoolEntry], required: Sequence[PoolEntry], whole: bool) -> PassCost:
        """Estimate the numbers of passes if the error is high. See :meth:`try_pool` for the arguments."""
        effort = self._effort
        pool = self._untried([entry.at(EPSILON) for entry in shipped])
        measured = 3 + sum(entry.source != POOL for entry in pool)
        measured += len(EPSILONS) * len(self._untried([entry.at(EPSILON) for entry in required]))
        measured += scale_by_effort(STRIPE_FINALISTS + SECOND_FINALISTS + POOL_FINALISTS, effort.finalists)
        measured += 2 * scale_by_effort(_SCENE_FINALISTS, effort.finalists)
        predictions = 3 * stripe_predictions(effort.stripes)  # constant stripes, and two searches in the scene
        predictions += len(pool) + scale_by_effort(POOL_SEMIFINALISTS, effort.finalists**2)
        if whole:  # many perturbations are eliminated early, so count only half of the predictions
            predictions += len(pool) * len(self.fold.tested) // 2
        smaller = len(EPSILONS) - 1
        predictions += scale_by_effort(1, effort.finalists) * len(pool)
        predictions += smaller * scale_by_effort(2 * SMALLER_SEMIFINALISTS, effort.finalists**2)
        measured += 2 * smaller
        second_stage = PassCost(stripe_predictions(effort.stripes))
        if effort.gradients:
            steps = scale_by_effort(SHORT_STEPS, effort.gradients)
            validations = sum(starts for starts, _ in multistart_rounds(steps).values())
            second_stage = PassCost(JUDGED * validations + len(self.fold.attacked), steps)
        return PassCost(
            predictions + second_stage.predictions + 5 * JUDGED + measured * len(self.fold.tested),
            second_stage.gradients,
        )

    def whole_pool_work(self, shipped: Sequence[PoolEntry]) -> int:
        """Return the predictions for the whole pool if the error is low, when hardly any entry is eliminated early."""
        return len(self._untried([entry.at(EPSILON) for entry in shipped])) * len(self.fold.tested)

    def _count(self, finalists: int) -> int:
        return scale_by_effort(finalists, self._effort.finalists)

    def _winner(self, entries: Collection[PoolEntry]) -> PoolEntry:
        """Return the strongest of those ``entries`` that were tested. Ties favor the one that was tested first."""
        return max((entry for entry in self.errors if entry in entries), key=lambda entry: self.errors[entry].mean)

    def _found(self, source: str, pattern: list[Wave] | Tensor, hashes: list[str] | None = None) -> PoolEntry:
        """Create an entry with a complete file header for a perturbation that was optimized on the pairs ``hashes``.

        By default, these are the attacked pairs of the fold.
        """
        if isinstance(pattern, list) and pattern[0].is_soft:
            pattern = pattern[0].tiles(self.image_size, EPSILON)
        tensors, header = packed(pattern)
        # Rounding to ±epsilon can expose a perturbation to a guard's check.
        is_guarded = isinstance(self._network, GuardedNetwork)
        if is_guarded and isinstance(pattern, Tensor) and (pattern.abs() < EPSILON).any():
            tensors, header = {"left": pattern[0].cpu().clone(), "right": pattern[1].cpu().clone()}, {}
        header |= self._origin
        header |= {"attack": source, "epsilon": EPSILON, "image_size": list(self.image_size), "seed": self._run.seed}
        header[HEADER] = hashes or self.fold.attacked_hashes
        return PoolEntry(f"{self._origin['network']}-{source}", source, tensors, header)

    def _untried(self, entries: Sequence[PoolEntry], also_measured: bool = False) -> list[PoolEntry]:
        """Return the distinct perturbations that were not optimized on any test pair, and are not yet evaluated."""
        digests = set() if also_measured else {entry.digest for entry in self.errors}
        untried = []
        for entry in entries:
            has_seen = entry.source not in (STRIPES, WHITE_BOX) and entry.count_seen(self.fold.tested_hashes)
            if not has_seen and entry.digest not in digests:
                digests.add(entry.digest)
                untried.append(entry)
        return untried

    def _strongest(
        self, name: str, context: SearchContext, entries: list[PoolEntry], rounds: Sequence[tuple[int, int]]
    ) -> list[PoolEntry]:
        """Screen the entries, and return the strongest. Each round is (number of pairs, number of entries kept)."""

        def winners() -> list[int]:
            course = context.collages(self._generator(name))
            screening: Screening[int] = Screening(context, course, lambda index: entries[index].tiles(self.image_size))
            field = list(range(len(entries)))
            for length, count in rounds:
                field = screening.ranked(field, length)[:count]
            return field

        return [entries[index] for index in self._once(name, winners, entries)]

    def _measure(self, name: str, entries: Sequence[PoolEntry]) -> None:
        """Evaluate perturbations on the test pairs, and add the results to :attr:`errors`."""
        entries = self._untried(entries)
        if not entries:
            return
        measure = partial(self._errors_above, entries, [self.counted])
        self._keep(entries, self._once(f"errors under {name}", measure, entries))

    def _measure_stronger(self, name: str, entries: Sequence[PoolEntry]) -> None:
        """Store the errors of entries that beat the best result so far, ignoring pool SUPs made for these weights."""
        of_newcomer = [errors for entry, errors in self.errors.items() if self.counts_for_newcomer(entry)]
        best = max(of_newcomer, key=lambda errors: errors.mean)
        # Start with the pairs that are hardest to attack, because they eliminate weak perturbations soonest.
        stages = [[index] for _, index in sorted(zip(best.d1, self.counted, strict=True))]
        measure = partial(self._errors_above, entries, stages, best.mean)
        self._keep(entries, self._once(f"errors under {name}", measure, [*entries, *self.errors]))

    def _errors_above(
        self, entries: Sequence[PoolEntry], stages: Sequence[list[int]], limit: float = -1
    ) -> dict[str, Any]:
        """Run :func:`~supcore.benchmark.screening.elimination.errors_above` on the test pairs, keyed by digest."""
        by_digest: dict[str, Any] = {}
        at_once = max(1, MOST_DRAWN_PIXELS // math.prod(self.image_size))
        for first in range(0, len(entries), at_once):
            tiles = {entry.digest: entry.tiles(self.image_size) for entry in entries[first : first + at_once]}
            by_digest |= errors_above(self._tested, tiles, stages, limit)
        return by_digest

    def _keep(self, entries: Sequence[PoolEntry], by_digest: Mapping[str, Any]) -> None:
        """Store the results of :meth:`_errors_above` in :attr:`errors`."""
        for entry in entries:
            if entry.digest in by_digest:
                self.errors[entry] = Errors(**by_digest[entry.digest])

    def _errors_under_controls(self) -> dict[str, Errors]:
        """Compute the errors on clean images and under noise with a regular evaluation, which checks the output."""
        tested = self.fold.tested

        def measure() -> dict[Any, Any]:
            target = replace(evaluation_target(self._network, tested), metrics=["bad1"])
            records = evaluate(target, controls(self._network, tested, self._run.seed))
            counted = records[(records["reference"] == reference_for(tested)) & (records["n_valid"] > 0)]
            return {source: rows[["d1", "bad1"]].to_dict("list") for source, rows in counted.groupby("source")}

        by_source = self._once("errors under controls", measure)
        return {source: Errors(**errors) for source, errors in by_source.items()}

    def _once(self, name: str, work: Any, entries: Sequence[PoolEntry] = ()) -> Any:
        """Run ``work`` once per fold and cache its result. A resumed run repeats the work if ``entries`` changed."""
        content = hashlib.sha256(" ".join(entry.digest for entry in entries).encode()).hexdigest()
        return self._run.once(f"{name}, fold {self.fold.number}", work, content)

    def _generator(self, name: str) -> np.random.Generator:
        return numpy_generator(self._run.seed, "benchmark", self.fold.number, name)
