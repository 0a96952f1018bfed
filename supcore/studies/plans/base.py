"""The base class of what the workflow knows of a study before any job runs: its settings, jobs, SUPs and figures."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, ClassVar

from supcore.checking.options import check_names
from supcore.evaluation.columns import PaperCell
from supcore.sup_names import SupName
from supcore.workflow.planning.plan import Plan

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
        caption: its caption in the report.
        labels: its entry in the report's list of results.
        options: the arguments of :meth:`Study.draw`.
        resists: whether it shows what resists SUPs; such figures are on the landing page.
    """

    caption: str
    labels: Mapping[str, str]
    options: Mapping[str, Any] = field(default_factory=dict)
    resists: bool = False


class StudyPlan:
    """What the plan of a run asks a study.

    A subclass overrides what differs from the defaults. Every method that takes ``plan`` gets the configuration as a
    :class:`~supcore.workflow.planning.plan.Plan`.

    Attributes:
        name: the name of the study in the configuration.
        settings: its section of the configuration.
        keys: JSON schema of the keys of ``studies.<name>``, each with a ``description``.
        required: keys that must be given.
        attack_file: file that it reads from the folder of each SUP.
        evaluates: whether it evaluates networks; if not, its table is made from the tables that it ``reads``.
        reads: names of studies whose tables it needs.
        caption: the caption of its figures.
        resists: whether its figures show what resists SUPs.
        category: the category of its results in the report.
        table_labels: entry of its table in the report's list of results; by default the study's name.

    Examples:
        >>> from supcore.studies.plans import PLANS
        >>> study = PLANS["per_image"]("per_image", {"sources": ["psmnet"], "attacks": ["fgsm"]})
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
        """JSON schema of the study's section of the configuration. The first line of its docstring describes it."""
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
        """The study's settings in a configuration; None if it is not asked for, or needs SUPs and has none."""
        settings: Mapping[str, Any] | None = plan.config.get("studies", {}).get(name)
        if settings is None:
            return None
        if "sources" in cls.required and settings.get("sources") == []:
            return None
        return settings

    def check(self, plan: Plan) -> None:
        """Check that the data sets, networks and sources in the settings exist.

        Raises:
            SupError: the message names the key.
        """
        key = f"studies.{self.name}"
        check_names(f"{key}.datasets", "name", self.settings.get("datasets", []), plan.evaluated)
        check_names(f"{key}.networks", "name", self.settings.get("networks", []), plan.networks)
        check_names(f"{key}.sources", "name", self.settings.get("sources", []), plan.sources)

    def modules(self) -> list[str]:
        """Import paths of the user's code in the settings, which the evaluations run."""
        return []

    # ---- evaluation jobs ---------------------------------------------------------------------------------------------

    def datasets(self, plan: Plan) -> list[str]:
        """Data sets that the study is evaluated on."""
        return list(self.settings.get("datasets", plan.transfer_datasets))

    def networks(self, plan: Plan, dataset: str) -> list[str]:
        """Networks that the study evaluates on a data set."""
        chosen = self.settings.get("networks", plan.networks)
        return [network for network in plan.targets(dataset) if network in chosen]

    def jobs(self, plan: Plan, dataset: str) -> list[str]:
        """Networks that have an evaluation job; by default all that the study evaluates."""
        return self.networks(plan, dataset)

    def job_settings(self, network: str) -> dict[str, Any]:
        """The settings that the job of a network gets, and that decide its result; by default all."""
        return dict(self.settings)

    def evaluated_by(self, plan: Plan, dataset: str, network: str) -> list[str]:
        """Networks that the job of a network evaluates."""
        return [network]

    def attacks(self, plan: Plan, network: str) -> list[tuple[str, SupName]]:
        """Source and name of each SUP that the job of a network needs."""
        return [(source, plan.strongest(source)) for source in self.settings.get("sources", [])]

    def looks(self, plan: Plan, network: str) -> int:
        """How many predictions each network in a job makes for a pair, besides the clean one."""
        attacks = self.attacks(plan, network)
        noises = {name for _, name in attacks}  # SUPs of the same size, epsilon and seed share their noise
        return len(attacks) + len(noises)

    def gradients(self, plan: Plan) -> int:
        """How many gradient steps a job takes for a pair."""
        return 0

    # ---- figures -----------------------------------------------------------------------------------------------------

    def figures(self, plan: Plan) -> dict[str, Drawing]:
        """The study's figures by file name; by default one per data set."""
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
        """Data sets that have a figure: those with an evaluation job."""
        return [dataset for dataset in self.datasets(plan) if self.jobs(plan, dataset)]

    # ---- published numbers -------------------------------------------------------------------------------------------

    def asked(self, plan: Plan) -> Iterator[PaperCell]:
        """The paper's numbers that the study measures. The comparison with the paper says why others are missing."""
        for dataset in self.datasets(plan):
            for network in self.networks(plan, dataset):
                yield from self.paper_cells(plan, dataset, network)

    def paper_cells(self, plan: Plan, dataset: str, network: str) -> Iterable[PaperCell]:
        """The paper's numbers that the study measures on one data set and network; by default none."""
        return ()
