"""The settings, jobs and figures of the library's studies: one file for each.

Snakemake imports all these modules at every start, so they must not import PyTorch, pandas or Matplotlib.
"""

from supcore.studies.plans.across_datasets import AcrossDatasetsPlan
from supcore.studies.plans.base import StudyPlan
from supcore.studies.plans.classes import ClassesPlan
from supcore.studies.plans.corruption_scores import CorruptionScoresPlan
from supcore.studies.plans.corruptions import CorruptionsPlan
from supcore.studies.plans.features import FeaturesPlan
from supcore.studies.plans.finetuning import FinetuningPlan
from supcore.studies.plans.geometry import GeometryPlan
from supcore.studies.plans.offsets import OffsetsPlan
from supcore.studies.plans.per_image import PerImagePlan
from supcore.studies.plans.ranking import RankingPlan
from supcore.studies.plans.rig_tolerance import RigTolerancePlan
from supcore.studies.plans.robust_design import RobustDesignPlan
from supcore.studies.plans.sampling_efficiency import SamplingEfficiencyPlan
from supcore.studies.plans.stripes import StripesPlan
from supcore.studies.plans.targeted import TargetedPlan
from supcore.studies.plans.tile_sizes import TileSizesPlan
from supcore.studies.plans.transfer import TransferPlan

PLANS: dict[str, type[StudyPlan]] = {
    "transfer": TransferPlan,
    "ranking": RankingPlan,
    "corruptions": CorruptionsPlan,
    "corruption_scores": CorruptionScoresPlan,
    "rig_tolerance": RigTolerancePlan,
    "classes": ClassesPlan,
    "geometry": GeometryPlan,
    "features": FeaturesPlan,
    "sampling_efficiency": SamplingEfficiencyPlan,
    "per_image": PerImagePlan,
    "robust_design": RobustDesignPlan,
    "offsets": OffsetsPlan,
    "finetuning": FinetuningPlan,
    "stripes": StripesPlan,
    "targeted": TargetedPlan,
    "tile_sizes": TileSizesPlan,
    "across_datasets": AcrossDatasetsPlan,
}
"""The plan class of each study, keyed by the study's name in the configuration."""
