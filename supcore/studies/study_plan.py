"""What a study declares before any job runs: its settings, jobs, SUPs and figures."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, ClassVar

from supcore.evaluation.columns import PaperCell
from supcore.evaluation.sup_names import SupName
from supcore.utils.validation.options import check_names

if TYPE_CHECKING:
    from supcore.plan.plan import Plan

_NAMES = {"type": "array", "uniqueItems": True, "items": {"type": "string", "pattern": "^[A-Za-z0-9_-]+$"}}
COMMON_KEYS: dict[str, dict[str, Any]] = {
    "datasets": {
        **_NAMES,
        "minItems": 1,
        "description": "Datasets on which the study runs. The default is all datasets of the transfer table",
    },
    "networks": {
        **_NAMES,
        "minItems": 1,
        "description": "Networks that the study evaluates. The default is all networks evaluated on the dataset",
    },
    "sources": {
        **_NAMES,
        "description": "Sources whose strongest SUP is applied. With `[]`, no SUP is applied, and a study that "
        "requires this key is skipped",
    },
}
"""JSON schema of the keys that most studies have."""


@dataclass(frozen=True)
class Drawing:
    """One figure of a study.

    Attributes:
        caption: the figure's caption in the report.
        labels: the figure's labels in the report's list of results.
        options: the arguments of :meth:`Study.draw`.
        resists: whether the figure is about robustness to SUPs. These figures appear on the overview page.
    """

    caption: str
    labels: Mapping[str, str]
    options: Mapping[str, Any] = field(default_factory=dict)
    resists: bool = False


class StudyPlan:
    """The part of a study that is needed to plan the workflow: its settings, jobs, SUPs and figures.

    Subclasses override the attributes and methods that differ from the defaults. The argument ``plan`` of the methods
    is the configuration, as a :class:`~supcore.plan.plan.Plan`.

    Attributes:
        name: the name of the study in the configuration.
        settings: the study's section of the configuration.
        keys: JSON schema of the keys of ``studies.<name>``, each with a ``description``.
        required: keys that must be given.
        attack_file: the file that the study reads from the folder of each SUP.
        evaluates: whether the study evaluates networks. If not, its table is derived from the studies in ``reads``.
        reads: the names of the studies whose tables this study needs.
        caption: the caption of the study's figures.
        resists: whether the study's figures are about robustness to SUPs, and so appear on the overview page.
        category: the category of the study's results in the report.
        table_labels: the labels of the study's table in the report's list of results; by default the study's name.

    Examples:
        >>> from supcore.studies import make_study
        >>> study = make_study("per_image", {"sources": ["psmnet"], "attacks": ["fgsm"]})
        >>> study.required, study.reads
        (('attacks',), ('transfer',))
    """

    keys: ClassVar[Mapping[str, Any]] = COMMON_KEYS
    required: ClassVar[Sequence[str]] = ()
    attack_file: ClassVar[str] = "sup.safetensors"
    evaluates: ClassVar[bool] = True
    reads: ClassVar[tuple[str, ...]] = ()
    caption: ClassVar[str] = ""
    resists: ClassVar[bool] = False
    category: ClassVar[str] = "Studies"
    table_labels: ClassVar[Mapping[str, str]] = {}

    def __init__(self, name: str, settings: Mapping[str, Any]) -> None:
        self.name = name
        self.settings = settings

    # ---- settings ----------------------------------------------------------------------------------------------------

    @classmethod
    def schema(cls) -> dict[str, Any]:
        """Return the JSON schema of the study's settings. Its description is the first line of the class docstring."""
        description = cls.__doc__ or cls.__name__
        return {
            "description": description.strip().splitlines()[0].rstrip("."),
            "type": "object",
            "additionalProperties": False,
            "required": list(cls.required),
            "properties": dict(cls.keys),
        }

    @classmethod
    def settings_in(cls, name: str, plan: Plan) -> Mapping[str, Any] | None:
        """Return the study's settings, or None if the study is not configured or its required ``sources`` are empty."""
        settings: Mapping[str, Any] | None = plan.config.get("studies", {}).get(name)
        if settings is None:
            return None
        if "sources" in cls.required and settings.get("sources") == []:
            return None
        return settings

    def check(self, plan: Plan) -> None:
        """Check that the datasets, networks and sources in the settings exist.

        Raises:
            SupError: a name is unknown. The message includes the configuration key.
        """
        key = f"studies.{self.name}"
        check_names(f"{key}.datasets", "name", self.settings.get("datasets", []), plan.evaluated)
        check_names(f"{key}.networks", "name", self.settings.get("networks", []), plan.networks)
        check_names(f"{key}.sources", "name", self.settings.get("sources", []), plan.sources)

    def modules(self) -> list[str]:
        """Return the import paths of user code that the settings refer to and that the evaluations run."""
        return []

    # ---- evaluation jobs ---------------------------------------------------------------------------------------------

    def datasets(self, plan: Plan) -> list[str]:
        """Return the datasets that the study is evaluated on."""
        return list(self.settings.get("datasets", plan.transfer_datasets))

    def networks(self, plan: Plan, dataset: str) -> list[str]:
        """Return the networks that the study evaluates on a dataset."""
        chosen = self.settings.get("networks", plan.networks)
        return [network for network in plan.targets(dataset) if network in chosen]

    def jobs(self, plan: Plan, dataset: str) -> list[str]:
        """Return the networks that each get an evaluation job; by default all networks that the study evaluates."""
        return self.networks(plan, dataset)

    def job_settings(self, network: str) -> dict[str, Any]:
        """Return the settings that are passed to a network's job and determine its result; by default all settings."""
        return dict(self.settings)

    def evaluated_by(self, plan: Plan, dataset: str, network: str) -> list[str]:
        """Return the networks that are evaluated in the job of ``network``."""
        return [network]

    def attacks(self, plan: Plan, network: str) -> list[tuple[str, SupName]]:
        """Return the source and name of each SUP that the job of ``network`` needs."""
        return [(source, plan.strongest(source)) for source in self.settings.get("sources", [])]

    def looks(self, plan: Plan, network: str) -> int:
        """Return the number of predictions per pair and network in a job, excluding the clean prediction."""
        attacks = self.attacks(plan, network)
        noises = {name for _, name in attacks}  # SUPs of the same size, epsilon and seed share their noise
        return len(attacks) + len(noises)

    def gradients(self, plan: Plan) -> int:
        """Return the number of gradient steps per pair in a job."""
        return 0

    # ---- figures -----------------------------------------------------------------------------------------------------

    def figures(self, plan: Plan) -> dict[str, Drawing]:
        """Return the study's figures, keyed by file name; by default one figure per dataset."""
        figures = {}
        for dataset in self.drawn(plan):
            figures[f"{self.name}_{dataset}"] = Drawing(
                caption=self.caption,
                labels={"study": self.name, "shown": dataset},
                options={"dataset": dataset},
                resists=self.resists,
            )
        return figures

    def drawn(self, plan: Plan) -> list[str]:
        """Return the datasets that get a figure; by default all datasets with an evaluation job."""
        return [dataset for dataset in self.datasets(plan) if self.jobs(plan, dataset)]

    # ---- published numbers -------------------------------------------------------------------------------------------

    def asked(self, plan: Plan) -> Iterator[PaperCell]:
        """Yield the keys of the published numbers that the study measures, used to explain missing comparisons."""
        for dataset in self.datasets(plan):
            for network in self.networks(plan, dataset):
                yield from self.paper_cells(plan, dataset, network)

    def paper_cells(self, plan: Plan, dataset: str, network: str) -> Iterable[PaperCell]:
        """Return the keys of the published numbers that are measured on one dataset and network; by default none."""
        return ()
