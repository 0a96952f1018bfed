"""Estimate how long the planned jobs will take on a CPU.

``resources/cpu_times.csv`` lists measured times for the pretrained networks. Other networks can be timed on demand.
"""

import math
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from supcore.attack.options import SCENE_BUDGETS
from supcore.errors import SupError
from supcore.evaluation.miniatures import find_miniature
from supcore.plan.sup_sources import Source
from supcore.utils.files.package_files import shipped_file
from supcore.utils.files.tables import read_rows
from supcore.workflow.planning.cost import (
    CHOOSING_PREDICTIONS,
    CostEstimate,
    describe_continuation,
    sup_work,
)
from supcore.workflow.planning.planned_studies import PlannedStudies

STEP_SIZE = (256, 640)  # (H, W) of the timed pair
# Single-core seconds per prediction and per SUP step on one pair of STEP_SIZE, from tests/benchmarks/cpu_times.py.
TIMES = "resources/cpu_times.csv"
# The time that every job needs to import its libraries and read its files.
START_SECONDS = 8
# Other CPUs may be faster or slower than the measured CPU by about this factor.
SPREAD = 1.5
# The epsilon of the paper's main table, to which a user may restrict a stored experiment.
_MAIN_EPSILON = 0.02
# Timing a network delays the run by ten seconds or more. If more networks than this lack times, none of them is timed.
_MOST_TIMED = 3
# The times that are assumed for an unknown network, only to decide whether a run is long enough to time that network.
_FAST_NETWORK = {"prediction": 0.2, "step": 0.6}

Wildcards = Mapping[str, str]


class UnknownTimeError(Exception):
    """Raised for a job that trains or benchmarks a network, because no timings exist for these jobs."""


class Duration:
    """Estimates how long the jobs of a run take on a CPU.

    Args:
        studies: the planned studies, which also provide the plan.
        kept: maps the wildcards of an evaluation to the folder with its cached metrics.
        timer: maps a network description to a row like those in ``TIMES``, or to None. It is called for networks
            missing from that table, but only if one is added to a stored run or the run may take over a minute.
    """

    def __init__(
        self,
        studies: PlannedStudies,
        kept: Callable[..., str],
        timer: Callable[[Mapping[str, Any]], Mapping[str, float] | None] = lambda _: None,
    ) -> None:
        self.studies = studies
        self.plan = studies.plan
        self.kept = kept
        self.pairs = CostEstimate(self.plan, shipped_file("resources/step_times.csv")).pairs
        rows = read_rows(shipped_file(TIMES), ("network", "prediction", "step")).values()
        self.times = {row["network"]: row for row in rows}
        self._timer = timer
        self._other_times: dict[str, Mapping[str, float] | None] = {}
        self._assumed: Mapping[str, float] = {}  # the times of full-size networks that are not timed

    def sentence(self, jobs: Iterable[tuple[str, Wildcards]], cores: int) -> str | None:
        """Return a sentence with the expected time of (rule, wildcards) jobs; None if unknown or under a minute."""
        jobs = list(jobs)
        self._assumed = _FAST_NETWORK
        try:
            is_long = sum(self._seconds(*job) for job in jobs) >= 60
        except UnknownTimeError, SupError:  # SupError: the pairs cannot be counted; a job reports the reason
            return None
        finally:
            self._assumed = {}
        has_stored_run = self.plan.is_stored("sups")
        is_new = any(not self.plan.is_stored(f"evaluations/*/{network}") for network in self._other_times)
        if self.plan.config["device"] == "cuda" or not (is_long or (has_stored_run and is_new)):
            return None
        for network in self._other_times if len(self._other_times) <= _MOST_TIMED else ():
            weights, entry = next(iter(self.plan.config["networks"][network]["weights"].items()))
            self._other_times[network] = self._timer(self.plan.built(network, weights) | {"weights": entry})

        minutes = self._minutes(jobs, cores)
        text = f"Expect {_span(minutes)} on {cores} {'core' if cores == 1 else 'cores'}, depending on the CPU"
        untimed = [network for network, row in self._other_times.items() if row is None]
        if untimed:
            text += f", plus an unknown time for {', '.join(untimed)}"
        if has_stored_run and _MAIN_EPSILON in self.plan.config["sups"]["epsilons"]:
            fewer = self._minutes(jobs, cores, only=_MAIN_EPSILON)
            if fewer < 0.8 * minutes:
                text += f". With sups.epsilons set to [{_MAIN_EPSILON}], expect {_span(fewer)}"
        continued = [wildcards for rule, wildcards in jobs if rule == "train_sup" and self._continued_step(wildcards)]
        if continued:
            limit = max(self.plan.source(wildcards["source"]).continued_steps for wildcards in continued)
            seconds = max(map(self._continued_step, continued))
            text += f". In addition, {describe_continuation(limit)}, of up to {seconds:.2g} s each"
        return text

    def _continued_step(self, wildcards: Wildcards) -> float:
        """Estimate the single-core seconds of one step that continues a SUP; 0 if its number of steps is fixed."""
        source = self.plan.source(wildcards["source"])
        if not source.converges(float(wildcards["epsilon"])):
            return 0
        step = sum(self._time(network, "step", self._crop(source)) for network in source.networks)
        return float(source.settings["batch"] * step)

    def _crop(self, source: Source) -> list[int]:
        """Return the size (h, w) of the images in the steps of a source."""
        size = self.plan.source_size(source.name)
        return [min(sides) for sides in zip(size, source.crop_size or size, strict=True)]

    def _minutes(self, jobs: Sequence[tuple[str, Wildcards]], cores: int, only: float | None = None) -> float:
        """Estimate the minutes until the last job ends. With ``only``, include only the work for that epsilon."""
        seconds = [
            START_SECONDS + self._seconds(rule, wildcards, only)
            for rule, wildcards in jobs
            if only is None or float(wildcards.get("epsilon", only)) == only
        ]
        # One job cannot use more cores than its threads.
        threads = min(self.plan.config["threads"], cores)
        return float(max(sum(seconds) / cores, max(seconds, default=0) / threads) / 60)

    def _seconds(self, rule: str, wildcards: Wildcards, only: float | None = None) -> float:
        """Estimate the compute time of one job, in single-core seconds."""
        if rule in ("train_sup", "search_stripes"):
            return self._sup(wildcards)
        if rule in ("train_stereo", "finetune_stereo", "benchmark_network", "own_attack"):
            raise UnknownTimeError
        if rule not in ("evaluate_clean", "evaluate_perturbed", "evaluate_study"):
            return 0

        dataset = wildcards["dataset"]
        network = wildcards["network"]
        size = self.plan.image_size(dataset)
        pairs = self.pairs(dataset, self.plan.config["evaluation"]["datasets"][dataset]["split"])
        prediction = self._time(network, "prediction", size)
        if rule == "evaluate_clean":
            return pairs * prediction
        if rule == "evaluate_perturbed":
            return pairs * prediction * self._new_cells(wildcards, only)

        study = self.studies.by_name[wildcards["study"]]
        seconds = study.gradients(self.plan) * self._time(network, "step", size)
        for target in study.evaluated_by(self.plan, dataset, network):
            seconds += study.looks(self.plan, network) * self._time(target, "prediction", size)
        return pairs * seconds

    def _new_cells(self, wildcards: Wildcards, only: float | None) -> int:
        """Count the perturbations of an evaluation whose metrics are neither cached nor in a stored run."""
        dataset, network = wildcards["dataset"], wildcards["network"]
        is_stored = self.plan.is_stored(f"evaluations/{dataset}/{network}")
        count = 0
        for source, _, epsilon, _ in self.plan.perturbations(dataset, network):
            is_new = not is_stored or (source in self.plan.sources and not self.plan.is_stored(f"sups/{source}"))
            count += is_new and only in (None, float(epsilon))
        return max(count - len(list(Path(self.kept(**wildcards)).glob("*.cell"))), 0)

    def _sup(self, wildcards: Wildcards) -> float:
        """Estimate the single-core seconds of one SUP optimization or stripe search."""
        source = self.plan.source(wildcards["source"])
        size = self.plan.source_size(source.name)
        crop = self._crop(source)
        on_crop = sum(self._time(network, "prediction", crop) for network in source.networks)
        if source.stripes == "quick":
            return CHOOSING_PREDICTIONS * on_crop
        if isinstance(source.stripes, str):
            return SCENE_BUDGETS[source.stripes] * on_crop
        if source.stripes:
            return source.stripes * on_crop / len(source.networks)

        work = sup_work(source, float(wildcards["epsilon"]), self.pairs(**source.training))
        step = sum(self._time(network, "step", crop) for network in source.networks)
        on_pair = sum(self._time(network, "prediction", size) for network in source.networks)
        # The time of a step includes a clean prediction.
        seconds = source.settings["batch"] * (work.steps * step - (work.steps - work.clean_predictions) * on_crop)
        seconds += work.validations * self.pairs(**source.validation) * on_pair
        return float(seconds)

    def _time(self, network: str, work: str, size: Sequence[int]) -> float:
        """Return the seconds per ``prediction`` or ``step`` on one pair of ``size``; 0 if the network is not timed."""
        architecture = self.plan.architecture(network)
        timed: Mapping[str, Any] | None = None
        is_full_size = False
        for weights, entry in self.plan.config["networks"][network]["weights"].items():
            # The measured times apply only to full-size networks, and other weights may be for a scaled-down one.
            is_listed = "registry" in entry or "untrained" in entry
            if is_listed or not find_miniature(architecture, self.plan.network_options(network, weights)):
                is_full_size = True
                timed = self.times.get(f"{architecture}/{entry.get('registry')}") or self.times.get(architecture)
        timed = timed or self._other_times.setdefault(network, None) or (self._assumed if is_full_size else {})
        return float(timed.get(work) or 0) * math.prod(size) / math.prod(STEP_SIZE)


def _span(minutes: float) -> str:
    """Format an estimate as a range from the time on a fast CPU to the time on a slow CPU."""
    shortest, longest = minutes / SPREAD, minutes * SPREAD
    if longest > 180:
        return f"{shortest / 60:.0f} to {longest / 60:.0f} hours"
    return f"{math.ceil(shortest)} to {math.ceil(longest)} minutes"
