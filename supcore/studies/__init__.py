"""The paper's experiments, with their evaluations, tables and figures.

Each study consists of two classes. A plan class, such as ``PerImagePlan`` in ``plans/per_image.py``, declares the
settings, jobs, SUPs and figure names. Snakemake imports the plans at every start, so ``plans/`` imports neither PyTorch
nor pandas. A subclass, such as ``PerImage`` in ``per_image.py``, computes the errors, tables and figures.
To add a study, write both classes, and register them in :data:`STUDIES` and in ``PLANS`` of ``plans/__init__.py``.
If the evaluation needs PyTorch, put the tables and figures into an intermediate class in ``_reports/``.
A user-defined study is a single subclass of :class:`Study`.
"""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from supcore.errors import SupError, known_names
from supcore.studies.plans import PLANS
from supcore.studies.plans.base import COMMON_KEYS, Drawing, StudyPlan
from supcore.utils.imports import import_from, lazy_names

if TYPE_CHECKING:  # imported lazily, because importing pandas would slow down workflow planning
    from supcore.studies.base import DerivedStudy, Study

__all__ = ["COMMON_KEYS", "STUDIES", "DerivedStudy", "Drawing", "Study", "StudyPlan", "make_study"]

STUDIES = {
    "transfer": "supcore.studies.transfer:Transfer",
    "ranking": "supcore.studies.ranking:Ranking",
    "corruptions": "supcore.studies.corruptions:Corruptions",
    "corruption_scores": "supcore.studies.corruption_scores:CorruptionScores",
    "rig_tolerance": "supcore.studies._rig_tolerance:RigTolerance",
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

    # Built-in studies are identified by class name, regardless of the module in the import path.
    module, _, class_name = str(path).partition(":")
    if module.startswith("supcore.studies."):
        for known_path in STUDIES.values():
            if known_path.endswith(f":{class_name}"):
                return known_path
    return str(path)


def find_study(name: str, settings: Mapping[str, Any]) -> type[StudyPlan]:
    """Return the plan class of a study, which declares its settings, jobs and figures. See :func:`study_path`.

    Raises:
        SupError: there is no such study.
    """
    path = study_path(name, settings)
    for known_name, known_path in STUDIES.items():
        if path == known_path:
            return PLANS[known_name]
    return _import_study(name, path)


def make_study(name: str, settings: Mapping[str, Any]) -> "Study":
    """Instantiate a study that computes per-image errors, tables and figures. See :func:`study_path`.

    Raises:
        SupError: there is no such study.
    """
    study = _import_study(name, study_path(name, settings))
    return study(name, settings)


def _import_study(name: str, path: str) -> "type[Study]":
    """Import the class of a study.

    Args:
        name: the name of the study in the configuration.
        path: the import path of the class.

    Raises:
        SupError: the class does not exist or is not a subclass of ``Study``.
    """
    from supcore.studies.base import Study

    try:
        found = import_from(path)
    except SupError as error:
        raise SupError(f"config key studies.{name}.study: {error}") from error
    if not (isinstance(found, type) and issubclass(found, Study)):
        raise SupError(f"config key studies.{name}.study: {path} is not a subclass of supcore.studies.Study")
    return found


__getattr__ = lazy_names(__name__)
