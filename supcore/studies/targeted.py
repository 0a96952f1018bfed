"""The evaluation of the study of targeted SUPs."""

from collections.abc import Sequence
from dataclasses import replace

import pandas as pd

from supcore.attack.options import Goal
from supcore.evaluation.conditions import Condition
from supcore.evaluation.predictions import Target
from supcore.evaluation.study_job import StudyJob
from supcore.studies._reports.targeted import TargetedReport


class Targeted(TargetedReport):
    """Percentage of pixels at which targeted SUPs reach their target disparity."""

    def goals(self) -> dict[str, Goal]:
        """Return the target disparity of each targeted source."""
        return {source: Goal(**target) for source, target in self.settings["targets"].items()}

    def conditions(self, job: StudyJob) -> list[Condition]:
        """Return, for each target disparity, the conditions for clean images, noise and the SUPs with that target."""
        goal_of = self.goals()
        conditions = []
        for goal in dict.fromkeys(goal_of.values()):
            sups = [sup for sup in job.sups if goal_of[sup.source] == goal]
            for condition in replace(job, sups=sups).clean_noise_and_sups():
                conditions.append(replace(condition, labels={"goal": str(goal)}, goal=goal))
        return conditions

    def measure(self, target: Target, conditions: Sequence[Condition]) -> pd.DataFrame:
        """Compute the per-image errors against the target disparity only."""
        records = super().measure(target, conditions)
        order = ["goal", "source", "size", "epsilon", "seed", "image"]
        return records[records["reference"] == "goal"].sort_values(order, kind="stable", ignore_index=True)
