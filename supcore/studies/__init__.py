"""The paper's experiments, with their evaluations, tables and figures.

A study has two classes. ``PerImagePlan`` in ``plans/per_image.py`` answers what the plan of a run asks: the settings,
jobs, SUPs and names of figures. Every start of Snakemake asks this, so ``plans/`` imports neither PyTorch nor pandas.
``PerImage`` in ``per_image.py`` inherits these answers, and makes the records, tables and figures of the study.
To add a study, write both classes, and name them in :data:`STUDIES` below and in ``PLANS`` of ``plans/__init__.py``.
If the evaluation needs PyTorch, put the tables and figures into a third class between the two, in ``_reports/``.
A study from outside the library is a single class, a subclass of :class:`Study`.
"""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from supcore.errors import SupError, known_names
from supcore.imports import import_from, lazy_names
from supcore.studies.plans import PLANS
from supcore.studies.plans.base import COMMON_KEYS, Drawing, StudyPlan

if TYPE_CHECKING:  # imported at first use, since pandas would slow down every plan
    from supcore.studies.base import DerivedStudy, Study

__all__ = ["COMMON_KEYS", "STUDIES", "DerivedStudy", "Drawing", "Study", "StudyPlan", "make_study"]

STUDIES = {
    "transfer": "supcore.studies.transfer:Transfer",
    "ranking": "supcore.studies.ranking:Ranking",
    "corruptions": "supcore.studies.corruptions:Corruptions",
    "corruption_scores": "supcore.studies.corruption_scores:CorruptionScores",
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
    """Import path of a study: ``study`` in its settings, or that of the library's study with this name.

    Raises:
        SupError: there is neither.
    """
    path = settings.get("study", STUDIES.get(name))
    if path is None:
        known = known_names(name, [*STUDIES, "or give its class as study"])
        raise SupError(f"config key studies.{name}: unknown study; {known}")

    # The library's studies are known by the names of their classes, whichever module these are taken from.
    module, _, class_name = str(path).partition(":")
    if module.startswith("supcore.studies."):
        for known_path in STUDIES.values():
            if known_path.endswith(f":{class_name}"):
                return known_path
    return str(path)


def find_study(name: str, settings: Mapping[str, Any]) -> type[StudyPlan]:
    """The class that answers what the plan of a run asks a study, see :func:`study_path`.

    Raises:
        SupError: there is no such study.
    """
    path = study_path(name, settings)
    for known_name, known_path in STUDIES.items():
        if path == known_path:
            return PLANS[known_name]
    return _import_study(name, path)


def make_study(name: str, settings: Mapping[str, Any]) -> "Study":
    """A study with its settings, which makes records, tables and figures, see :func:`study_path`.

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
        SupError: there is no such class, or it is no study.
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
