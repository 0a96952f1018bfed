"""Find the datasets and weights of the user that are missing, before a job fails on them hours later."""

from collections.abc import Mapping, Sequence

from supcore.errors import SupError
from supcore.plan.configured_files import class_maps_lie_in, listed_pairs
from supcore.plan.plan import Plan
from supcore.workflow.config.checks import missing_files
from supcore.workflow.fingerprints.planned_job import PlannedJob

# Maps each result type that reads a user's files to the configuration key that specifies their path.
_KEYS = {
    "listed pairs": "datasets.{dataset}.root",
    "user's weights": "networks.{network}.weights.{weights}.bundled",
}


def absent_files(plan: Plan) -> str | None:
    """Return a message listing the configured files that are missing, whether or not a job needs them."""
    # A stored run is meant to work without its datasets, and the cache already reports them as missing.
    stored = {f"datasets.{name}.root" for name in plan.config["datasets"] if plan.is_stored(f"manifests/{name}")}
    return _not_found({key: path for key, path in missing_files(plan).items() if key not in stored})


def unreadable_files(plan: Plan, jobs: Sequence[PlannedJob]) -> str | None:
    """Return a message listing the missing datasets and weights that the jobs read, or None if all exist."""
    keys = {_KEYS.get(job.kind, "").format_map(job.wildcards) for job in jobs}
    return _not_found({key: path for key, path in missing_files(plan).items() if key in keys})


def missing_frames(plan: Plan, jobs: Sequence[PlannedJob]) -> list[str]:
    """Return a message for each of the user's datasets that lacks pairs of a split that a job will list."""
    problems: dict[str, str] = {}
    missing = missing_files(plan)
    for job in jobs:
        dataset = job.wildcards.get("dataset", "")
        if job.kind != "listed pairs" or dataset in plan.fetched_datasets or dataset in problems:
            continue
        entry = plan.dataset_entry(dataset)
        # The class maps may not be unpacked yet.
        if f"datasets.{dataset}.root" in missing or class_maps_lie_in(plan.class_maps, entry):
            continue
        try:
            listed_pairs(entry, job.wildcards["split"], plan.layout_options(dataset))
        except SupError as error:
            problems[dataset] = str(error)
    return list(problems.values())


def _not_found(missing: Mapping[str, str]) -> str | None:
    if not missing:
        return None
    lines = [f"  {key}: {path or '(not set)'}" for key, path in missing.items()]
    return (
        "these paths were not found or cannot be read; correct the configuration, create links at these paths, "
        "or remove a dataset or network with `NAME: null`:\n" + "\n".join(lines)
    )
