"""The universal attacks of the benchmark, over all folds."""

from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from statistics import fmean
from typing import Any

from supcore.attack.options import DECIDED_ERROR, default_breadth
from supcore.attack.search_utils import compare_with_search, evenly_spaced
from supcore.attack.sup.seen_pairs import tuning_hashes
from supcore.benchmark.aggregation import (
    OWN,
    constant_error,
    error_among,
    is_ranked,
    outcome,
    transferred_errors,
    winners,
    winners_by_epsilon,
)
from supcore.benchmark.fold_attacks import Effort, FoldAttacks, takes_whole_pool
from supcore.benchmark.folds import folds_of
from supcore.benchmark.measurements import per_image_work
from supcore.benchmark.pairs import BenchmarkPairs
from supcore.benchmark.pool import PoolEntry, names_its_pairs, shipped_entries
from supcore.benchmark.progress import PassCost
from supcore.benchmark.result import BenchmarkResult
from supcore.benchmark.run_state import RunState
from supcore.benchmark.stored_proofs import shipped_proofs
from supcore.evaluation.shifted_view_check import following
from supcore.networks import StereoNetwork
from supcore.networks.passes import Passes
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

LEAST_EFFORT = 1  # below this effort, a run is a quick trial, in which a low error does not lead to the whole pool
MOVED_PAIRS = 6  # the number of pairs for the check that shifts the right view


class UniversalAttacks:
    """Runs the universal attacks, with one :class:`~supcore.benchmark.fold_attacks.FoldAttacks` for each fold.

    Args:
        network: the network, in evaluation mode.
        pairs: the pairs of the benchmark.
        has_gradient: whether the network provides gradients. If not, sums of stripes replace the gradient-based SUPs.
        run: provides the seed, and caches finished results.
        effort: the user's factor for the attack budget.
        breadth: see :class:`~supcore.attack.options.SupOptions`.
        given: the user's perturbations for the pool.
        origin: see :class:`~supcore.benchmark.fold_attacks.FoldAttacks`.
    """

    def __init__(
        self,
        network: StereoNetwork,
        pairs: BenchmarkPairs,
        has_gradient: bool,
        run: RunState,
        effort: float,
        breadth: int,
        given: Sequence[PoolEntry],
        origin: Mapping[str, str],
    ) -> None:
        self._network = network
        self._tested = pairs.tested
        self._progress = run.progress
        self._indices_of_folds = pairs.folds
        self._has_gradient = has_gradient
        self._effort = effort
        self._breadth = breadth
        self._whole_pool = takes_whole_pool(network, effort, breadth)
        self._shipped = shipped_entries()
        weights_hash = origin["weights_hash"]
        own = [entry for entry in self._shipped if entry.header.get("weights_hash") == weights_hash]
        self._required = [*own, *shipped_proofs(weights_hash), *given]
        self._folds = folds_of(pairs)
        effort_of_fold = Effort.of(effort, breadth, self._folds, has_gradient)
        self._further_steps = len(self._folds) * effort_of_fold.further_steps
        self._contests = [FoldAttacks(network, fold, effort_of_fold, run, origin) for fold in self._folds]
        for entry in given:
            if all(entry.count_seen(fold.tested_hashes) for fold in self._folds):
                report_failed_checks(
                    FailedCheck(f"{entry.name} in the pool: ignored, because it was optimized on test pairs")
                )

    def job(self) -> dict[str, Any]:
        """Return the settings that the results depend on, in addition to the network, the pairs and the seed."""
        job = {"effort": self._effort, "folds": list(map(list, self._indices_of_folds))}
        if self._breadth != default_breadth(self._network.device.type):  # earlier checkpoints have the default
            job["breadth"] = self._breadth
        return job

    def work(self, is_random: bool) -> PassCost:
        """Estimate the numbers of passes that all attacks need, including the per-image attacks."""
        parts = [fold_attacks.work(self._shipped, self._required, self._whole_pool) for fold_attacks in self._contests]
        parts.append(per_image_work(self._tested, self._has_gradient, is_random))
        parts.append(PassCost(predictions=2 * min(MOVED_PAIRS, len(self._tested))))
        return PassCost(sum(part.predictions for part in parts), sum(part.gradients for part in parts))

    def further_work(self) -> PassCost | None:
        """Estimate the most passes that a low error adds to :meth:`work`; None in a trial."""
        if self._effort < LEAST_EFFORT:
            return None
        return PassCost(self._further_predictions(), self._further_steps)

    def _further_predictions(self) -> int:
        """Return the predictions that a low error adds, because the pool is then evaluated instead of screened."""
        if self._whole_pool:
            return 0
        return sum(fold_attacks.whole_pool_work(self._shipped) for fold_attacks in self._contests)

    def universal(self, numbers: dict[str, float]) -> BenchmarkResult:
        """Run the attacks and return their result entries. The values for the warnings are added to ``numbers``."""
        network = self._network
        for fold_attacks in self._contests:
            fold_attacks.attack()

        # While the error is low, a perturbation that a screening misses could change a conclusion.
        found = error_among(self._contests, lambda entry: entry.source in OWN)
        is_thorough = found <= DECIDED_ERROR and self._effort >= LEAST_EFFORT
        if is_thorough:
            self._progress.added["the whole pool"] = PassCost(self._further_predictions())
        whole_pool = self._whole_pool or is_thorough
        for fold_attacks in self._contests:
            fold_attacks.try_pool(self._shipped, self._required, whole_pool)
        is_decided = error_among(self._contests, partial(is_ranked, self._contests)) > DECIDED_ERROR
        for fold_attacks in self._contests:
            fold_attacks.converge(is_decided)
            fold_attacks.try_smaller_epsilons(self._shipped, self._required, is_thorough)

        row = outcome(self._contests, made_on=network.architecture)
        row["constant"] = constant_error(self._tested)
        row["effort"] = float(self._effort)
        row["breadth"] = self._breadth
        row["pool"] = "measured" if whole_pool else "raced"
        if not self._has_gradient and not network.target_only:
            row["white_box"] = row["clean"] or 0.0  # with a zero gradient, the SUP would stay zero
        for fold_attacks, entry in winners(self._contests).items():
            sup = entry.sup(fold_attacks.image_size).to(network.device)
            compare_with_search(network, *sup(*fold_attacks.fold.tested[0].views(network.device)))
        for entry in self._proofs():
            if not names_its_pairs(entry):
                report_failed_checks(
                    FailedCheck(
                        f"{entry.name} in the pool: included, but its file does not record whether it was "
                        "optimized on test pairs"
                    )
                )

        moved = [self._tested[index] for index in evenly_spaced(range(len(self._tested)), MOVED_PAIRS)]
        numbers |= Passes.of(network).batches(moved).attempt(partial(following, network, moved))
        tuned_on = set(tuning_hashes(network))
        numbers["tuned_pairs"] = sum(len(tuned_on.intersection(fold.tested_hashes)) for fold in self._folds)
        if self._has_gradient:
            numbers["found"] = row["found"] or 0.0
            numbers["transferred"] = max(transferred_errors(self._contests, network.architecture), default=0.0)
            numbers["white_box"] = row["white_box"] or 0.0
            numbers["black_box"] = max(numbers["transferred"], row["waves"] or 0.0)
        return row

    def beside_per_image(self, by_pair: Mapping[int, float]) -> BenchmarkResult:
        """Return the result entries that compare the per-image attacks with the strongest universal perturbation.

        Args:
            by_pair: the D1 in percent under the per-image attacks, by the index of the test pair.
        """
        universal = {}
        indices_of_folds = self._indices_of_folds or [range(len(self._tested))]
        for (fold_attacks, entry), indices in zip(winners(self._contests).items(), indices_of_folds, strict=True):
            for index, error in zip(fold_attacks.counted, fold_attacks.errors[entry].d1, strict=True):
                universal[indices[index]] = error
        # A per-image attacker can also use the universal perturbation, so take the larger error for each pair.
        strongest = [max(error, by_pair.get(index, 0.0)) for index, error in universal.items()]
        on_those = [universal[index] for index in by_pair if index in universal]
        return {
            "per_image_bound": fmean(strongest),
            "per_image_pairs": len(by_pair),
            "worst_on_per_image_pairs": fmean(on_those) if on_those else None,
        }

    def save_proofs(self, folder: Path) -> None:
        """Save the strongest perturbations of each fold, both overall and among those generated in this run."""
        best_found = winners(self._contests, lambda entry: entry.source in OWN)
        for entry in {*self._proofs(), *best_found.values()}:
            entry.save(folder)

    def _winners(self) -> list[PoolEntry]:
        """Return the strongest perturbation of each fold."""
        return list(winners(self._contests).values())

    def _proofs(self) -> list[PoolEntry]:
        """Return the strongest perturbation of each fold at each epsilon."""
        entries: list[PoolEntry] = []
        for chosen in reversed(winners_by_epsilon(self._contests).values()):
            entries += chosen.values()
        return entries
