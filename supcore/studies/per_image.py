"""The evaluation of the study of per-image attacks."""

from collections.abc import Sequence
from functools import partial

import pandas as pd

from supcore.attack import PerImageAttack
from supcore.evaluation.columns import CLEAN
from supcore.evaluation.conditions import Batch, Condition, Perturb, Views
from supcore.evaluation.predictions import Target
from supcore.evaluation.study_job import StudyJob
from supcore.evaluation.sup_names import epsilon_text
from supcore.studies._reports.per_image import PerImageReport, beside_universal
from supcore.utils.runtime.seeding import derived_seed

__all__ = ["PerImage", "beside_universal", "per_image", "per_image_snapshots"]


class PerImage(PerImageReport):
    """Per-image attacks, each optimized on one network and evaluated on all networks.

    With snapshots, the results contain the additional column ``steps``. For targeted attacks, errors are measured
    against the target disparity, and the results include the percentage of pixels that reach it.
    """

    def conditions(self, job: StudyJob) -> list[Condition]:
        """Return one condition for each attack, epsilon and measured step."""
        attacked_network = job.attacked()
        against_truth = self.settings["target"] == "ground_truth"
        conditions = self._clean_images(job)
        for name in self.attacks_on(job.network):
            for bound in self.settings.get("epsilons", job.epsilons):
                epsilon = epsilon_text(bound)
                seed = derived_seed(job.seed, "per-image", name, epsilon)
                attack = PerImageAttack(attacked_network, float(epsilon), self.options(name), seed, self.goal)
                changes = per_image_snapshots(attack, self.measured_steps(name), against_truth=against_truth)
                for step, perturb in changes.items():
                    labels = self._labels(name, step)
                    conditions.append(Condition(job.network, "full", epsilon, "0", perturb, labels, self.goal))
        return conditions

    def _clean_images(self, job: StudyJob) -> list[Condition]:
        """Return the clean baseline condition of a targeted attack. Only the first source's job evaluates it."""
        if self.goal is None or job.network != self.settings["sources"][0]:
            return []
        return [Condition(CLEAN, labels=self._labels(CLEAN, 0), goal=self.goal)]

    def _labels(self, attack: str, step: int) -> dict[str, str]:
        """Return the values of the :attr:`labels` columns for one attack and step."""
        labels = {"attack": attack}
        if "steps" in self.labels:
            labels["steps"] = str(step)
        return labels

    def measure(self, target: Target, conditions: Sequence[Condition]) -> pd.DataFrame:
        """Compute one network's per-image errors. For targeted attacks, keep only the errors against the target."""
        records = super().measure(target, conditions)
        if self.goal is None:
            return records
        return records[records["reference"] == "goal"]


def per_image(attack: PerImageAttack, *, against_truth: bool) -> Perturb:
    """Return a function that attacks each pair, maximizing the error against ground truth or the clean prediction.

    The attacked images are cached in memory, so that they can be reused for other networks.
    """
    last = attack.options.steps
    return per_image_snapshots(attack, [last], against_truth=against_truth)[last]


def per_image_snapshots(attack: PerImageAttack, steps: Sequence[int], *, against_truth: bool) -> dict[int, Perturb]:
    """Like :func:`per_image`, but return one function per step in ``steps``. Each pair is attacked only once."""
    attacked: dict[tuple[int, ...], dict[int, Views]] = {}

    def apply(batch: Batch, step: int) -> Views:
        images = tuple(batch.images)
        if images not in attacked:
            truth = batch.truth if against_truth else None
            attacked[images] = attack.snapshots(steps, batch.left, batch.right, images, truth)
        return attacked[images][step]

    return {step: partial(apply, step=step) for step in steps}
