"""Download and unpack an open dataset, and record its location and terms of use."""

from pathlib import Path

from supcore.data.download import load_registry
from supcore.data.download.datasets import OPEN_DATASETS, dataset_terms, obtain_dataset
from supcore.utils.files import write_json
from supcore.workflow.jobs.detours import downloading
from supcore.workflow.jobs.job import job

with job(snakemake), downloading({"datasets": {snakemake.wildcards.dataset: None}}):
    params = snakemake.params
    registry = load_registry(params.places["registry"])
    folder = obtain_dataset(
        params.layout, downloads=Path(params.places["downloads"]), registry=registry, root=params.places["root"]
    )

    dataset = OPEN_DATASETS[params.layout]
    record = {
        "dataset": dataset.title,
        "folder": str(folder),
        "terms": dataset_terms(params.layout, registry),
        "citation": dataset.citation,
    }
    write_json(snakemake.output.record, record)
