"""Estimate the GPU hours of a configuration from its number of steps and the measured time per step."""

import csv
import math
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import astuple, dataclass, fields, replace
from pathlib import Path
from typing import Any

from supcore.attack.options import (
    DECIDED_ERROR,
    FIRST_ROUND,
    QUICK_PREDICTIONS,
    SCENE_BUDGETS,
    SEARCHED_PAIRS,
)
from supcore.data.indexing import index_pairs
from supcore.data.layouts import find_layout
from supcore.evaluation.sup_names import tile_size
from supcore.plan.plan import Plan
from supcore.plan.recipes import ancestry
from supcore.plan.sup_sources import Source
from supcore.studies import StudyPlan
from supcore.training.defaults import ATTACK_STEPS, PREDICTIONS_PER_ATTACK, attack_count
from supcore.utils.files import atomic_path
from supcore.utils.files.tables import read_rows
from supcore.workflow.planning.planned_studies import PlannedStudies

# The timed step has a forward and a backward pass, and knows its clean predictions. Computing these, or the gradients
# of the weights, is assumed to add this fraction of its time.
THIRD_PASS = 0.5
# For each kind of work: the task and the column of the timing file, and the basis of the estimate.
TIMED = {
    "step": ("clip step", "supcore_ms", "the timed step"),
    "prediction": ("prediction", "supcore_ms", "the timed prediction"),
    "training": ("clip step", "plain_ms", "the timed step of plain PyTorch"),
}
# The approximate number of predictions in the search among plain stripes, including those of the clean pairs.
CHOOSING_PREDICTIONS = QUICK_PREDICTIONS + 5
# A stored disparity is a float32.
BYTES_PER_PIXEL = 4
# The stage names in the cost table for trained and fine-tuned weights.
STAGES = {"train": "training networks", "finetune": "fine-tuning networks"}
# The number of pairs in each real-image dataset that the workflow downloads itself, by layout.
FETCHED = {"motorcycle": 1, "oak_d": 12}


@dataclass(frozen=True)
class _SupWork:
    """The work of optimizing one SUP, for each attacked network.

    Attributes:
        steps: the number of steps.
        clean_predictions: the number of steps that also compute the clean prediction of their batch.
        validations: the number of passes over the validation pairs, including the one over the clean pairs.
    """

    steps: int
    clean_predictions: int
    validations: int


def describe_continuation(limit: int) -> str:
    """Describe the work that no estimate includes, because it depends on the errors, given its limit in steps."""
    return f"each SUP takes {FIRST_ROUND} more steps or, if its error stays below {DECIDED_ERROR:g} %, up to {limit}"


def sup_work(source: Source, epsilon: float, training_pairs: int) -> _SupWork:
    """Count the work for the source's SUP with this epsilon, without a continuation, whose length is unknown."""
    one_pass = math.ceil(training_pairs / source.settings["batch"])
    steps = source.options(epsilon)["steps"] or source._optimizer.steps or one_pass
    batches = source._optimizer.batch_count(steps)
    clean_predictions = 0 if source.store_clean else batches
    validations = 1
    for starts, length in source._optimizer.schedule(steps):
        validations += starts * math.ceil(length / source.settings["checkpoint_every"])
    return _SupWork(steps, clean_predictions, validations)


@dataclass(frozen=True)
class Cost:
    """The estimated cost of one stage of a run for one network.

    Attributes:
        stage: the stage of the run, such as ``optimizing SUPs``.
        network: the network name in the configuration.
        jobs: the number of jobs. If several rows describe the same jobs, all rows but the first contain 0.
        steps: the total number of steps of these jobs. In an evaluation, a step is one prediction for one pair.
        milliseconds: the time of a step; None for a network that was not timed.
        hours: the time of all steps; None for a network that was not timed.
        basis: how the time per step was measured or estimated.
        gigabytes: the disk space that these jobs use; None if it is small.
    """

    stage: str
    network: str
    jobs: int
    steps: int
    milliseconds: float | None
    hours: float | None
    basis: str
    gigabytes: float | None = None


class CostEstimate:
    """The estimated cost of a configuration, assuming that all its datasets are available and complete.

    Args:
        plan: the plan of the configuration.
        times: a CSV file with the times of each network, as ``make gpu-check`` writes it.
    """

    def __init__(self, plan: Plan, times: str | Path) -> None:
        self.plan = plan
        rows = read_rows(times, ("network", "task", "pairs", "height", "width", "plain_ms", "supcore_ms")).values()
        self.times = {(row["network"], row["task"]): row for row in rows}

    def rows(self) -> list[Cost]:
        """Return the costs of all stages, in the order of a run."""
        return [
            *self._trainings(),
            *self._stored_predictions(),
            *self._sups(),
            *self._stripes(),
            *self._evaluations(),
            *self._studies(),
        ]

    # ---- the stages of a run ---------------------------------------------------------------------------------------

    def _trainings(self) -> Iterator[Cost]:
        """Yield the costs of training all evaluated or attacked weights, and the weights that they derive from."""
        # Each entry is a network name and the name of its weights.
        trained: list[tuple[str, str]] = []
        for used in self.plan.used_weights:
            trained += ancestry(self.plan.config, used)
        for network, weights in dict.fromkeys(trained):
            entry = self.plan.config["networks"][network]["weights"][weights]
            for kind, stage in STAGES.items():
                if kind in entry:
                    yield self._training(stage, network, self.plan.recipe(network, weights))

    def _training(self, stage: str, network: str, recipe: Mapping[str, Any]) -> Cost:
        """Estimate the cost of one training run from its recipe."""
        pairs = sum(self.pairs(split["dataset"], split["split"]) for split in recipe["datasets"])
        if "steps" in recipe:
            steps = recipe["steps"]
            crops = steps * recipe["batch"]
        else:
            steps = recipe["epochs"] * math.ceil(pairs / recipe["batch"])
            crops = recipe["epochs"] * pairs  # the last batch of an epoch may be incomplete
        size = recipe.get("crop_size") or recipe.get("image_size") or self.plan.config["image_size"]
        if recipe.get("alternating", {}).get("every_step"):
            crops *= 2
        elif "alternating" in recipe:
            # The attacks use windows that are as wide as the crops, and as tall as the images. A prediction
            # has one of the three passes of a training step.
            height, _ = recipe.get("image_size") or self.plan.config["image_size"]
            attacks = recipe["alternating"].get("attacks", attack_count(steps))
            crops += attacks * (ATTACK_STEPS + PREDICTIONS_PER_ATTACK / 3) * height / size[0]
        return self._cost(stage, network, 1, steps, "training", (1 + THIRD_PASS) * crops / steps, size)

    def _stored_predictions(self) -> Iterator[Cost]:
        """Yield the costs of predicting the clean training pairs, which is done once for all SUPs of a network."""
        for dataset, split, network, _ in self.plan.stored_predictions:
            pairs = self.pairs(dataset, split)
            size = pairs * math.prod(self.plan.image_size(dataset)) * BYTES_PER_PIXEL
            cost = self._predictions("predicting training pairs", network, 1, pairs, self.plan.image_size(dataset))
            yield replace(cost, gigabytes=round(size / 1e9, 1))

    def _sups(self) -> Iterator[Cost]:
        """Yield the costs of optimizing and validating the gradient-based SUPs."""
        for name in self.plan.sources_made_by("gradients"):
            source = self.plan.source(name)
            jobs = len(source.grid)
            batch = source.settings["batch"]
            work = [sup_work(source, float(sup.epsilon), self.pairs(**source.training)) for sup in source.grid]
            all_steps = sum(each.steps for each in work)
            validated_pairs = sum(each.validations for each in work) * self.pairs(**source.validation)

            with_clean = sum(each.clean_predictions for each in work) / all_steps
            pairs = (1 + THIRD_PASS * with_clean) * batch
            # A job optimizes a SUP on all networks of the source, and validates it.
            for network in source.networks:
                cost = self._cost(
                    "optimizing SUPs", network, jobs, all_steps, "step", pairs, self._cropped_size(source)
                )
                if any(source.converges(float(sup.epsilon)) for sup in source.grid):
                    cost = replace(cost, basis=f"{cost.basis}; {describe_continuation(source.continued_steps)}")
                yield cost
                yield self._predictions("validating SUPs", network, 0, validated_pairs, self.plan.source_size(name))
                jobs = 0

    def _stripes(self) -> Iterator[Cost]:
        """Yield the costs of the stripe searches. A source's prediction budget is split equally among its networks."""
        for name in self.plan.sources_made_by("stripes"):
            source = self.plan.source(name)
            jobs = len(source.grid)
            predictions = jobs * SCENE_BUDGETS.get(source.stripes, CHOOSING_PREDICTIONS)
            if isinstance(source.stripes, int):
                clean_predictions = min(SEARCHED_PAIRS, self.pairs(**source.training))
                predictions = jobs * (clean_predictions + round(source.stripes / len(source.networks)))
            for network in source.networks:
                yield self._predictions("searching stripes", network, jobs, predictions, self._cropped_size(source))
                jobs = 0  # the same jobs search on all networks, so they are counted once

    def _evaluations(self) -> Iterator[Cost]:
        """Yield the costs of the evaluations for the transfer table: clean images, every SUP, and matching noise."""
        for dataset in self.plan.evaluated:
            entry = self.plan.config["evaluation"]["datasets"][dataset]
            for network in self.plan.targets(dataset):
                jobs = 1
                # Every network is evaluated at least once, on the clean images.
                conditions = 1
                if not entry.get("studies_only"):
                    jobs += 1  # one job evaluates all perturbations
                    conditions += len(self.plan.perturbations(dataset, network))
                predictions = conditions * self.pairs(dataset, entry["split"])
                size = self.plan.image_size(dataset)
                yield self._predictions(f"evaluating on {dataset}", network, jobs, predictions, size)

    def _studies(self) -> Iterator[Cost]:
        """Yield the costs of the studies that evaluate networks."""
        for study in PlannedStudies(self.plan).by_name.values():
            if study.evaluates:
                yield from self._study(study)

    def _study(self, study: StudyPlan) -> Iterator[Cost]:
        """Yield the costs of one study: its per-image attacks, if any, and its predictions."""
        # Each counter is keyed by network.
        jobs = Counter[str]()
        gradients = Counter[str]()
        predictions = Counter[str]()
        for dataset in study.datasets(self.plan):
            split = self.plan.config["evaluation"]["datasets"][dataset]["split"]
            # If a dataset has its own image size, its pairs are weighted by their area.
            area = math.prod(self.plan.image_size(dataset)) / math.prod(self.plan.config["image_size"])
            pairs = round(area * self.pairs(dataset, split))
            for network in study.jobs(self.plan, dataset):
                jobs[network] += 1
                gradients[network] += pairs * study.gradients(self.plan)
                for target in study.evaluated_by(self.plan, dataset, network):
                    predictions[target] += pairs * study.looks(self.plan, network)
        for network, steps in gradients.items():
            if steps:
                stage = f"attacking single pairs ({study.name})"
                yield self._cost(stage, network, jobs[network], steps, "step", 1)
                jobs[network] = 0  # the same jobs also evaluate, so they are counted once
        for network, count in predictions.items():
            yield self._predictions(f"evaluating ({study.name})", network, jobs[network], count)

    # ---- the time of a stage ---------------------------------------------------------------------------------------

    def pairs(self, dataset: str, split: str) -> int:
        """Return the number of pairs in a split, assuming that its dataset is complete.

        If the size of the complete dataset is unknown, or the split lists folders, the pairs on disk are counted.
        """
        entry = self.plan.dataset_entry(dataset)
        layout = entry["layout"]
        frames = entry["splits"][split]
        if isinstance(frames, list) and not any(str(name).endswith("/") for name in frames):
            return len(frames)
        if layout == "synthetic":
            return int(frames["count"] if isinstance(frames, Mapping) else frames)
        total = FETCHED.get(layout) or find_layout(layout).expected(entry.get("layout_options", {}))
        if total is None or isinstance(frames, list):
            options = self.plan.layout_options(dataset)
            indexed = index_pairs(layout, entry["root"], frames, exclude=entry.get("exclude"), **options)
            return len(indexed.rows)

        # The frames are a slice of all pairs, such as `:160` or `160:`.
        first, end = frames.split(":")
        start = int(first) if first else 0
        stop = int(end) if end else total
        return len(range(total)[start:stop])

    def _cropped_size(self, source: Source) -> list[int]:
        """Return the input size (h, w) for a source's SUPs: the whole image, or a crop that fits the largest tile."""
        height, width = self.plan.source_size(source.name)
        image_size = (height, width)
        crop_size = source.crop_size or image_size
        tiles = [tile_size(size, image_size) for size in source.settings["sizes"]]
        sides = []
        for axis in (0, 1):
            largest_tile = max(tile[axis] for tile in tiles)
            sides.append(min(max(crop_size[axis], largest_tile), image_size[axis]))
        return sides

    def _predictions(self, stage: str, network: str, jobs: int, pairs: int, size: Sequence[int] | None = None) -> Cost:
        """Return the cost of one forward pass per pair; see :meth:`_cost`."""
        return self._cost(stage, network, jobs, pairs, "prediction", 1, size)

    def _cost(
        self,
        stage: str,
        network: str,
        jobs: int,
        steps: int,
        work: str,
        pairs: float,
        size: Sequence[int] | None = None,
    ) -> Cost:
        """Estimate the cost of ``steps`` steps by scaling one of the network's measured times.

        Args:
            stage: as in :class:`Cost`.
            network: as in :class:`Cost`.
            jobs: as in :class:`Cost`.
            steps: the number of steps of all jobs.
            work: the kind of the steps, a key of ``TIMED``.
            pairs: the number of pairs per step, weighted by any additional passes.
            size: height and width of the images; by default ``image_size`` of the configuration.
        """
        task, column, basis = TIMED[work]
        timed = self.times.get((self.plan.architecture(network), task))
        if timed is None:
            return Cost(stage, network, jobs, steps, None, None, "not timed")
        pixels = pairs * math.prod(size or self.plan.config["image_size"])
        timed_pixels = int(timed["pairs"]) * int(timed["height"]) * int(timed["width"])
        milliseconds = float(timed[column]) * pixels / timed_pixels
        hours = steps * milliseconds / 3.6e6
        return Cost(stage, network, jobs, steps, round(milliseconds, 1), round(hours, 2), basis)


def write_costs(path: str | Path, costs: Iterable[Cost]) -> None:
    """Write costs as CSV. The sum of each stage follows its rows, and the sum of all stages is at the end."""
    rows = list(costs)
    stages = dict.fromkeys(cost.stage for cost in rows)
    with atomic_path(path) as temporary, Path(temporary).open("w", newline="", encoding="utf-8") as stream:
        writer = csv.writer(stream, lineterminator="\n")
        writer.writerow([field.name for field in fields(Cost)])
        for stage in stages:
            costs_of_stage = [cost for cost in rows if cost.stage == stage]
            writer.writerows(astuple(cost) for cost in costs_of_stage)
            writer.writerow(_total(stage, costs_of_stage))
        writer.writerow(_total("all", rows))


def _total(stage: str, costs: Sequence[Cost]) -> list[Any]:
    """Return a row with the totals. Networks that were not timed are excluded from the hours and listed in the row."""
    jobs = sum(cost.jobs for cost in costs)
    steps = sum(cost.steps for cost in costs)
    hours = sum(cost.hours or 0 for cost in costs)
    not_timed = dict.fromkeys(cost.network for cost in costs if cost.hours is None)
    basis = f"without {', '.join(not_timed)}" if not_timed else ""
    gigabytes = sum(cost.gigabytes or 0 for cost in costs)
    return [stage, "all", jobs, steps, "", round(hours, 1), basis, round(gigabytes, 1) or ""]
