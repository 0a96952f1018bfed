"""Determine the evaluations, SUPs and figures that each configured study needs.

A *study* is an analysis with its own result table, such as ``transfer`` or ``corruptions``.
"""

from dataclasses import dataclass
from functools import cached_property

from supcore.plan.plan import Plan, Row
from supcore.studies import STUDIES, Drawing, StudyPlan, find_study, study_path
from supcore.utils.imports import code_of


@dataclass(frozen=True)
class PlannedStudies:
    """The studies that a configuration requests.

    Args:
        plan: the plan of the configuration.
    """

    plan: Plan

    @cached_property
    def by_name(self) -> dict[str, StudyPlan]:
        """The studies by name. Some of them, such as ``transfer``, run without a section in the configuration.

        Raises:
            SupError: a study does not exist, or refers to an undefined entry.
        """
        sections = self.plan.config.get("studies", {})
        names = dict.fromkeys([*STUDIES, *sections])
        studies: dict[str, StudyPlan] = {}
        for name in names:
            study_class = find_study(name, sections.get(name, {}))
            settings = study_class.settings_in(name, self.plan)
            if settings is None:
                continue  # the configuration does not request this study
            study = study_class(name, settings)
            study.check(self.plan)
            studies[name] = study
        return studies

    @cached_property
    def figures(self) -> dict[str, dict[str, Drawing]]:
        """The figures of every study, by the names of their files."""
        return {name: study.figures(self.plan) for name, study in self.by_name.items()}

    def evaluations(self, name: str) -> list[Row]:
        """Return the evaluations of a study; [] if its table is derived from the tables of other studies."""
        study = self.by_name[name]
        if not study.evaluates:
            return []
        rows = []
        for dataset in study.datasets(self.plan):
            rows += self.plan.evaluations(dataset, study.jobs(self.plan, dataset))
        return rows

    def sups(self, name: str, network: str) -> list[Row]:
        """Return the SUPs that a study needs to evaluate a network.

        Each row also contains ``file``, the file that the study reads from the SUP's folder, and ``batch``, the batch
        size of the SUP's optimization.
        """
        study = self.by_name[name]
        rows = []
        for source, sup_name in study.attacks(self.plan, network):
            batch = self.plan.source(source).settings["batch"]
            for row in self.plan.sups(source, [sup_name]):
                rows.append(row | {"file": study.attack_file, "batch": batch})
        return rows

    def epsilons(self, name: str) -> list[float]:
        """Return the epsilons that a study inherits from ``sups.epsilons``, in descending order.

        The list is empty if the study does not accept ``epsilons``, or if its own section sets them.
        """
        study = self.by_name[name]
        if "epsilons" not in study.keys or "epsilons" in study.settings:
            return []
        return sorted(self.plan.config["sups"]["epsilons"], reverse=True)

    def own_code(self, *names: str) -> list[str]:
        """Return the hashes of the user code that these studies run: their classes and their configured modules."""
        # Keep this order, all classes before all modules: Snakemake runs jobs again if the list changes.
        paths = []
        for name in names:
            paths.append(study_path(name, self.by_name[name].settings))
        for name in names:
            paths += self.by_name[name].modules()

        # Built-in studies are not hashed, because they have version numbers in stage_versions.py.
        own_paths = [path for path in paths if path not in STUDIES.values()]
        return [code_of(path) for path in own_paths]
