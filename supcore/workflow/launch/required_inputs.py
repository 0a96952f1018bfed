"""Determine which datasets, weights and downloads the planned jobs need, and stop early if any is unavailable."""

from collections.abc import Mapping, Sequence
from pathlib import Path

from supcore.errors import SupError
from supcore.plan.configured_files import class_maps_lie_in, listed_pairs
from supcore.plan.plan import Plan
from supcore.utils.cache.kind import Kind
from supcore.workflow.config.checks import missing_files
from supcore.workflow.launch.downloads import MissingFilesError, Need, fetch_all, needed_checkpoint, needed_dataset
from supcore.workflow.launch.skip_unavailable import ask_to_go_on, ask_to_keep_stored
from supcore.workflow.snakemake_internals import LOGGER, Invocation, PlannedJob, workflow_error

# Maps each result type that reads a user's files to the configuration key that specifies their path.
_KEYS = {
    "listed pairs": "datasets.{dataset}.root",
    "user's weights": "networks.{network}.weights.{weights}.bundled",
}
# Maps each result type that is a download to the rule name that `needed_checkpoint` expects.
_DOWNLOADS = {
    "downloaded weights": "download_weights",
    "downloaded SUP": "download_sup",
    "downloaded class maps": "download_class_maps",
    "downloaded pairs": "export_oak_d",
}
_WILDCARD_OF_SECTION = {"networks": "network", "sups": "source", "datasets": "dataset"}


def kind_of(job: PlannedJob) -> str:
    """Return the name of the result type (kind) that a job's rule declares, or "" if it declares none."""
    params, _, _ = job.named_lists()
    return next((value.name for value in params if isinstance(value, Kind)), "")


class Fetching:
    """Checks and downloads the external files that a run needs.

    Args:
        call: the current Snakemake invocation.
        plan: the plan of the configuration.
        class_maps: the folder into which a job unpacks the class maps.
    """

    def __init__(self, call: Invocation, plan: Plan, class_maps: str) -> None:
        self._call = call
        self._plan = plan
        self._class_maps = class_maps
        self._results = call.place("<results>")
        self._shared = call.place("<shared>")
        self._missing = missing_files(plan)
        self._warned = ""

    def warn_of_missing_files(self) -> None:
        """Warn about configured datasets and weights that are missing, whether or not a job needs them."""
        # A stored run is meant to work without its datasets, and the planner already reports them as missing.
        datasets = self._plan.config["datasets"]
        stored = {f"datasets.{name}.root" for name in datasets if self._plan.is_stored(f"manifests/{name}")}
        missing = {key: path for key, path in self._missing.items() if key not in stored}
        if missing:
            self._warned = _not_found(missing)
            LOGGER.warning(f"Warning: {self._warned}")

    def unreadable_files(self, jobs: Sequence[PlannedJob]) -> str | None:
        """Return a message listing the missing datasets and weights that the jobs read, or None if all exist."""
        keys = {_KEYS.get(kind_of(job), "").format_map(job.wildcards) for job in jobs}
        needed = {key: path for key, path in self._missing.items() if key in keys}
        return _not_found(needed) if needed else None

    def missing_frames(self, jobs: Sequence[PlannedJob], *, of_fetched: bool) -> list[str]:
        """Return a message for each dataset that lacks pairs of a split. Its manifest job might fail only hours later.

        Args:
            jobs: the planned jobs.
            of_fetched: whether to check the datasets that the run downloads, or those that the user provides.
        """
        problems: dict[str, str] = {}
        for job in jobs:
            dataset = job.wildcards.get("dataset", "")
            if kind_of(job) != "listed pairs" or (dataset in self._plan.fetched_datasets) != of_fetched:
                continue
            entry = self._plan.dataset_entry(dataset)
            is_reported = dataset in problems or f"datasets.{dataset}.root" in self._missing
            if is_reported or class_maps_lie_in(self._class_maps, entry):  # the maps may not be unpacked yet
                continue
            try:
                listed_pairs(entry, job.wildcards["split"], self._plan.layout_options(dataset))
            except SupError as error:
                problems[dataset] = str(error)
        return list(problems.values())

    def warn_of_needed_files(self, jobs: Sequence[PlannedJob]) -> None:
        """In a dry run, warn about problems with datasets and weights that would stop a real run."""
        problems = self.missing_frames(jobs, of_fetched=False)
        unreadable = self.unreadable_files(jobs)
        if unreadable and unreadable != self._warned:
            problems.insert(0, unreadable)
        for problem in problems:
            LOGGER.warning(f"Warning: a real run would stop: {problem}")

    def fetch_released_files(self, jobs: Sequence[PlannedJob]) -> None:
        """Download the files that the jobs need, and report all files that cannot be obtained.

        ``supcore run`` then continues without these files. Plain Snakemake stops, unless ``--keep-going`` is passed.
        """
        downloads = self._plan.config["downloads"]
        if any(kind_of(job) in (*_DOWNLOADS, "downloaded data set") for job in jobs):
            LOGGER.info(f"Fetching pretrained weights and other required files into {downloads}")
        needs = self._needs(jobs)
        try:
            fetch_all(needs, Path(downloads))
        except MissingFilesError as error:
            overlay = Path(self._results, "left_out.yaml")
            stored_sources = self._stored_sources(error.needs)
            if stored_sources:
                ask_to_keep_stored(error, stored_sources, overlay)
            elif self._has_remaining_work(error.needs):
                ask_to_go_on(error, _results_about(jobs, error.needs), overlay)
            if not self._call.keeps_going:
                raise workflow_error(error) from None
            heading = "Some jobs will fail, because they require files that could not be obtained:"
            LOGGER.warning("\n".join([heading, *error.lines]))
        except SupError as error:
            raise workflow_error(error) from None

    def _needs(self, jobs: Sequence[PlannedJob]) -> list[Need]:
        needs = []
        for job in jobs:
            if kind_of(job) in _DOWNLOADS:
                released = needed_checkpoint(self._plan, _DOWNLOADS[kind_of(job)], job.wildcards)
                network = None
                if kind_of(job) == "downloaded weights":
                    network = self._plan.built(job.wildcards["network"], job.wildcards["weights"])
                needs.append(Need(released, _dependent_results(job), _needing_entries(job), network))
        # Check every job that reads the pairs, because the folder may have been deleted after its manifest was written.
        for dataset in self._plan.fetched_datasets:
            readers = [job for job in jobs if self._reads_dataset(job, dataset)]
            if readers:
                needs.append(needed_dataset(self._plan, dataset, _dependent_results(readers[0])))
        return needs

    def _reads_dataset(self, job: PlannedJob, dataset: str) -> bool:
        """Return whether a job unpacks a dataset, or reads the pairs in one of its manifests."""
        if kind_of(job) in ("downloaded data set", "listed pairs"):
            return job.wildcards["dataset"] == dataset
        manifests = Path(self._shared, "manifests", dataset)
        return kind_of(job) != "summary" and any(Path(path).parent == manifests for path in job.inputs)

    def _stored_sources(self, needs: Sequence[Need]) -> dict[str, dict[str, list[str]]]:
        """Return the SUP sources whose metrics a stored run provides, by dataset and network.

        The result is empty unless every missing file belongs to a network that the stored run has evaluated.
        """
        plan = self._plan
        sources: dict[str, dict[str, list[str]]] = {}
        for need in needs:
            section, *_, network = need.entries[0] if need.entries else ("", "")
            datasets = [name for name in plan.evaluated if plan.is_stored(f"evaluations/{name}/{network}")]
            if section != "networks" or not datasets:
                return {}
            for dataset in datasets:
                stored = [name for name in plan.sources if plan.is_stored(f"sups/{name}")]
                if stored == plan.sources:  # no source is new, so the network itself needs to be reevaluated
                    return {}
                sources.setdefault(dataset, {})[network] = stored
        return sources

    def _has_remaining_work(self, needs: Sequence[Need]) -> bool:
        """Return whether a SUP source, a network and an evaluation dataset remain without the missing files."""
        lost: set[tuple[str, ...]] = set()
        for need in needs:
            lost.update(need.entries)
        # A fixed pattern needs no network, so it remains even if there is no network left to evaluate.
        has_evaluation = False
        for dataset in self._plan.evaluated:
            has_network = any(("networks", network) not in lost for network in self._plan.targets(dataset))
            if has_network and ("datasets", dataset) not in lost:
                has_evaluation = True
        for name in self._plan.sources:
            entries = [("networks", network) for network in self._plan.source(name).networks]
            if lost.isdisjoint([*entries, ("sups", "sources", name)]):
                return has_evaluation
        return False


def _needing_entries(job: PlannedJob) -> list[tuple[str, ...]]:
    """Return the key paths of the configuration entries that need the file that a job downloads."""
    if kind_of(job) == "downloaded weights":
        return [("networks", job.wildcards["network"])]
    if kind_of(job) == "downloaded SUP":
        return [("sups", "sources", job.wildcards["source"])]
    entries: list[tuple[str, ...]] = []
    for later_job in job.dependents():
        if kind_of(later_job) in ("downloaded pairs", "listed pairs"):
            entries.append(("datasets", later_job.wildcards["dataset"]))
    return entries


def _results_about(jobs: Sequence[PlannedJob], needs: Sequence[Need]) -> set[str]:
    """Return the outputs of the jobs for any network, source or dataset that needs one of these files."""
    lost: set[str] = set()
    for need in needs:
        for section, *_, name in need.entries:
            for job in jobs:
                if job.wildcards.get(_WILDCARD_OF_SECTION[section]) == name:
                    lost.update(job.outputs)
    return lost


def _dependent_results(job: PlannedJob) -> list[str]:
    """Return the tables that depend on a job, with the transfer table first, or else the job's first output."""
    tables = [Path(later_job.outputs[0]).name for later_job in job.dependents() if kind_of(later_job) == "table"]
    tables.sort(key=lambda name: (name != "transfer.csv", name))
    return tables or job.outputs[:1]


def _not_found(missing: Mapping[str, str | None]) -> str:
    """Format an error message that lists each missing file or folder with its configuration key."""
    lines = [f"  {key}: {path or '(not set)'}" for key, path in missing.items()]
    return (
        "these paths were not found or cannot be read; correct the configuration, create links at these paths, "
        "or remove a dataset or network with `NAME: null`:\n" + "\n".join(lines)
    )
