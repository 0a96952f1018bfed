"""The tables and figures of the studies whose evaluations need PyTorch.

Importing PyTorch takes seconds, and jobs that only read CSV files do not need it. Each such study is therefore split in
two: the class here has its tables and figures, and its public subclass in ``studies/`` adds the evaluation.
Nothing in this package may import PyTorch.
"""

from collections.abc import Mapping
from typing import Any, cast

from supcore.studies import STUDIES, Study, make_study, study_path
from supcore.utils.imports import import_from

# The report class of each study, keyed by the study's import path.
_REPORTS = {
    STUDIES["corruptions"]: "corruptions:CorruptionsReport",
    STUDIES["classes"]: "classes:ClassesReport",
    STUDIES["geometry"]: "geometry:GeometryReport",
    STUDIES["features"]: "features:FeaturesReport",
    STUDIES["sampling_efficiency"]: "sampling_efficiency:SamplingEfficiencyReport",
    STUDIES["per_image"]: "per_image:PerImageReport",
    STUDIES["offsets"]: "offsets:OffsetsReport",
    STUDIES["stripes"]: "stripes:StripesReport",
    STUDIES["targeted"]: "targeted:TargetedReport",
}


def make_report(name: str, settings: Mapping[str, Any]) -> Study:
    """Build a study for its tables and figures only. Use :func:`~supcore.studies.make_study` for its evaluation.

    Raises:
        SupError: there is no such study.
    """
    path = study_path(name, settings)
    if path not in _REPORTS:  # a user-defined study, or a study without a separate report class
        return make_study(name, settings)
    report = cast(type[Study], import_from(f"{__name__}.{_REPORTS[path]}"))
    return report(name, settings)
