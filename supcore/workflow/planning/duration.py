"""How long will the planned jobs take on a CPU? Known for released networks, whose times were measured."""

import math
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path

from supcore.attack.options import REFINING_STEPS
from supcore.errors import SupError
from supcore.files.package_files import shipped_file
from supcore.files.tables import read_rows
from supcore.workflow.planning.cost import _CHOOSING_PREDICTIONS, STEP_SIZE, CostEstimate
from supcore.workflow.planning.planned_studies import PlannedStudies

# Seconds of one core for a prediction and for a step of a SUP, on one pair of STEP_SIZE; tests/benchmarks/cpu_times.py.
TIMES = "resources/cpu_times.csv"
# What any job takes to import its libraries and read its files.
START_SECONDS = 8
# Processors differ by about this factor from the measured one, in either direction.
SPREAD = 1.5

Wildcards = Mapping[str, str]


class UnknownTimeError(Exception):
    """A job runs a network that was not timed."""


class Duration:
    """The time of the jobs of a run on a CPU.

    Args:
        studies: the studies of the run, with its plan.
        kept: takes the wildcards of an evaluation, and returns the folder with its errors of earlier runs.
    """

    def __init__(self, studies: PlannedStudies, kept: Callable[..., str]) -> None:
        self.studies = studies
        self.plan = studies.plan
        self.kept = kept
        self.pairs = CostEstimate(self.plan, shipped_file("resources/step_times.csv")).pairs
        rows = read_rows(shipped_file(TIMES), ("network", "prediction", "step")).values()
        self.times = {row["network"]: row for row in rows}

    def sentence(self, jobs: Iterable[tuple[str, Wildcards]], cores: int) -> str | None:
        """What to expect of jobs, each given by its rule and wildcards; None if that is unknown or under a minute."""
        try:
            seconds = [START_SECONDS + self._seconds(rule, wildcards) for rule, wildcards in jobs]
        except (UnknownTimeError, SupError):  # the latter for pairs that cannot be counted; their job says why
            return None
        if self.plan.config["device"] != "cpu" or sum(seconds) - START_SECONDS * len(seconds) < 60:
            return None

        # One job cannot use more cores than its threads.
        threads = min(self.plan.config["threads"], cores)
        minutes = max(sum(seconds) / cores, max(seconds) / threads) / 60
        shortest = minutes / SPREAD
        longest = minutes * SPREAD
        span = f"{math.ceil(shortest)} to {math.ceil(longest)} minutes"
        if longest > 180:
            span = f"{shortest / 60:.0f} to {longest / 60:.0f} hours"
        return f"Expect {span} on {cores} {'core' if cores == 1 else 'cores'}, depending on the processor"

    def _seconds(self, rule: str, wildcards: Wildcards) -> float:
        """The time that one job computes."""
        if rule in ("train_sup", "search_stripes"):
            return self._sup(wildcards)
        if rule in ("train_stereo", "finetune_stereo", "benchmark_network"):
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
            measured = list(Path(self.kept(**wildcards)).glob("*.cell"))
            return pairs * prediction * max(len(self.plan.perturbations(dataset, network)) - len(measured), 0)

        study = self.studies.by_name[wildcards["study"]]
        seconds = study.gradients(self.plan) * self._time(network, "step", size)
        for target in study.evaluated_by(self.plan, dataset, network):
            seconds += study.looks(self.plan, network) * self._time(target, "prediction", size)
        return pairs * seconds

    def _sup(self, wildcards: Wildcards) -> float:
        """The time of optimizing a SUP, or of searching stripes."""
        source = self.plan.source(wildcards["source"])
        options = source.options(float(wildcards["epsilon"]))
        size = self.plan.source_size(source.name)
        crop = [min(sides) for sides in zip(size, source.crop_size or size, strict=True)]
        if source.stripes:
            times = [self._time(network, "prediction", crop) for network in source.networks]
            return source.stripes * sum(times) / len(times)

        steps = options["steps"] or math.ceil(self.pairs(**source.training) / options["batch"])
        validations = 2 + math.ceil(steps / source.settings["checkpoint_every"])  # with clean pairs and step 0
        predictions = 0
        if source.second_start:
            steps += min(steps, REFINING_STEPS)
            validations += 2
            predictions = _CHOOSING_PREDICTIONS
        seconds = 0.0
        for network in source.networks:
            seconds += predictions * self._time(network, "prediction", crop)
            seconds += steps * options["batch"] * self._time(network, "step", crop)
            seconds += validations * self.pairs(**source.validation) * self._time(network, "prediction", size)
        return seconds

    def _time(self, network: str, work: str, size: Sequence[int]) -> float:
        """Seconds of a ``prediction`` or a ``step`` on one pair of a size."""
        timed = self.times.get(self.plan.architecture(network))
        weights = self.plan.config["networks"][network]["weights"].values()
        is_released = any("registry" in entry or "untrained" in entry for entry in weights)
        if timed is None or not is_released:
            raise UnknownTimeError
        return float(timed[work] or 0) * math.prod(size) / math.prod(STEP_SIZE)
