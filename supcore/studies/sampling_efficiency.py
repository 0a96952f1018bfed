"""The evaluation of the study of sampling efficiency."""

from supcore.attack.sup.snapshots import load_snapshots
from supcore.evaluation.conditions import Condition, universal
from supcore.evaluation.study_job import StudyJob
from supcore.studies._reports.sampling_efficiency import SamplingEfficiencyReport


class SamplingEfficiency(SamplingEfficiencyReport):
    """Errors under a SUP as a function of the number of training samples used to optimize it."""

    def conditions(self, job: StudyJob) -> list[Condition]:
        """Return one condition per SUP snapshot, labeled with the number of training samples used up to that step."""
        conditions = []
        for sup in job.sups:
            for step, snapshot in load_snapshots(sup.file).items():
                perturb = universal(snapshot.to(job.device))
                labels = {"samples": str(step * sup.batch)}
                conditions.append(Condition(sup.source, sup.size, sup.epsilon, str(sup.seed), perturb, labels))
        return conditions
