"""The paper's experiments, with their evaluations, tables and figures.

Each study is one subclass of :class:`Study`, in its own file, and is registered in :data:`STUDIES`. Snakemake imports
all studies at every start, so importing a study must not load PyTorch, pandas or Matplotlib. The studies import PyTorch
inside the methods that evaluate networks. They use pandas through a lazy module, and Matplotlib through the lazy names
of :mod:`supcore.reporting`.
"""

from collections.abc import Mapping
from typing import Any

from supcore.errors import SupError, known_names
from supcore.studies.base import DerivedStudy, Study
from supcore.studies.study_plan import COMMON_KEYS, Drawing, StudyPlan
from supcore.utils.imports import import_from

__all__ = ["COMMON_KEYS", "STUDIES", "DerivedStudy", "Drawing", "Study", "StudyPlan", "make_study"]

STUDIES = {
    "transfer": "supcore.studies.transfer:Transfer",
    "ranking": "supcore.studies.ranking:Ranking",
    "corruptions": "supcore.studies.corruptions:Corruptions",
    "corruption_scores": "supcore.studies.corruption_scores:CorruptionScores",
    "rig_tolerance": "supcore.studies.rig_tolerance:RigTolerance",
    "classes": "supcore.studies.classes:Classes",
    "geometry": "supcore.studies.geometry:Geometry",
    "features": "supcore.studies.features:Features",
    "sampling_efficiency": "supcore.studies.sampling_efficiency:SamplingEfficiency",
    "per_image": "supcore.studies.per_image:PerImage",
    "robust_design": "supcore.studies.robust_design:RobustDesign",
    "offsets": "supcore.studies.offsets:Offsets",
    "finetuning": "supcore.studies.finetuning:Finetuning",
    "stripes": "supcore.studies.stripes:StripesStudy",
    "targeted": "supcore.studies.targeted:Targeted",
    "tile_sizes": "supcore.studies.tile_sizes:TileSizes",
    "across_datasets": "supcore.studies.across_datasets:AcrossDatasets",
}
"""Import paths of the paper's studies, in the order in which their results are listed."""


def study_path(name: str, settings: Mapping[str, Any]) -> str:
    """Return a study's import path: its ``study`` setting, or else the path of the built-in study ``name``.

    Raises:
        SupError: ``study`` is not set and no built-in study has this name.
    """
    path = settings.get("study", STUDIES.get(name))
    if path is None:
        known = known_names(name, [*STUDIES, "or give its class as study"])
        raise SupError(f"config key studies.{name}: unknown study; {known}")

    # Built-in studies are identified by class name, because stored tables may name a module that has since moved.
    module, _, class_name = str(path).partition(":")
    if module.startswith("supcore.studies."):
        for known_path in STUDIES.values():
            if known_path.endswith(f":{class_name}"):
                return known_path
    return str(path)


def find_study(name: str, settings: Mapping[str, Any]) -> type[Study]:
    """Import the class of a study. See :func:`study_path`.

    Raises:
        SupError: there is no such study, or its class is not a subclass of ``Study``.
    """
    path = study_path(name, settings)
    try:
        found = import_from(path)
    except SupError as error:
        raise SupError(f"config key studies.{name}.study: {error}") from error
    if not (isinstance(found, type) and issubclass(found, Study)):
        raise SupError(f"config key studies.{name}.study: {path} is not a subclass of supcore.studies.Study")
    return found


def make_study(name: str, settings: Mapping[str, Any]) -> Study:
    """Instantiate the built-in study ``name``, or the class whose import path is the setting ``study``.

    Raises:
        SupError: there is no such study.
    """
    return find_study(name, settings)(name, settings)
