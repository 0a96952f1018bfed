"""What own studies have asked the ``plan`` of releases up to 0.3.0.

The workflow asks functions of other modules for these today. They import the plan, so they are imported late here.
"""

from functools import cached_property
from typing import Any

from supcore.utils.imports import code_of, is_import_path


class EarlierPlan:
    """Members of :class:`supcore.workflow.planning.plan.Plan`, whose decorator lists them."""

    def made_sources(self: Any, *, released: bool) -> list[str]:
        """Sources whose SUPs are released ones, or are made here; now ``sources_made_by``."""
        return [name for name in self.sources if bool(self.source(name).released) == released]

    @property
    def non_occluded(self: Any) -> list[str]:
        """Now :func:`supcore.workflow.planning.paper.non_occluded`."""
        from supcore.workflow.planning.paper import non_occluded

        return non_occluded(self)

    def missing_files(self: Any) -> dict[str, str]:
        """Now :func:`supcore.workflow.config.checks.missing_files`."""
        from supcore.workflow.config.checks import missing_files

        return missing_files(self)

    def scenes(self: Any) -> list[dict[str, Any]]:
        """Now :func:`supcore.workflow.planning.pictures.scenes`."""
        from supcore.workflow.planning.pictures import scenes

        return scenes(self)

    def featured(self: Any) -> list[dict[str, Any]]:
        """Now :func:`supcore.workflow.planning.pictures.featured_scene`."""
        from supcore.workflow.planning.pictures import featured_scene

        return featured_scene(self)

    @cached_property
    def _planned_studies(self: Any) -> Any:
        from supcore.workflow.planning.planned_studies import PlannedStudies

        return PlannedStudies(self)

    @property
    def studies(self) -> Any:
        """Now ``by_name`` of :class:`supcore.workflow.planning.planned_studies.PlannedStudies`."""
        return self._planned_studies.by_name

    def study_jobs(self, study: str) -> Any:
        """Now ``evaluations`` of that class."""
        return self._planned_studies.evaluations(study)

    def study_sups(self, study: str, network: str) -> Any:
        """Now ``sups`` of that class."""
        return self._planned_studies.sups(study, network)

    def study_epsilons(self, study: str) -> Any:
        """Now ``epsilons`` of that class."""
        return self._planned_studies.epsilons(study)

    @property
    def figures(self) -> Any:
        """Now ``figures`` of that class."""
        return self._planned_studies.figures

    def own_code(self, *studies: str) -> Any:
        """Now ``own_code`` of that class."""
        return self._planned_studies.own_code(*studies)

    def resisting(self) -> dict[str, tuple[str, str]]:
        """Now :func:`supcore.workflow.planning.pictures.resisting_figures`."""
        from supcore.workflow.planning.pictures import resisting_figures

        return resisting_figures(self._planned_studies)

    def paper_cells(self) -> list[list[str]]:
        """Now :func:`supcore.workflow.planning.paper.paper_cells`."""
        from supcore.workflow.planning.paper import paper_cells

        return paper_cells(self._planned_studies)

    def benchmark_conditions(self: Any) -> Any:
        """Now :func:`supcore.workflow.planning.benchmark.benchmark_conditions`."""
        from supcore.workflow.planning.benchmark import benchmark_conditions

        return benchmark_conditions(self)

    def layout_code(self: Any, dataset: str) -> str:
        """Hash of the code of a user's own layout; empty for the library's."""
        layout = self.config["datasets"][dataset]["layout"]
        return code_of(layout) if is_import_path(layout) else ""

    @staticmethod
    def of(config: Any) -> Any:
        """Now :func:`supcore.workflow.config.configuration.checked_plan`."""
        from supcore.workflow.config.configuration import checked_plan

        return checked_plan(config)
