"""Download and verify one pretrained checkpoint in its original format, or unpack a bundled distilled network."""

from pathlib import Path

from supcore.data.download import load_registry, obtain_checkpoint
from supcore.networks.loading.distilled import obtain_weights
from supcore.networks.spec.architecture import Architecture
from supcore.workflow.jobs.job import job

with job(snakemake):
    places = snakemake.params.places
    checkpoint = load_registry(places["registry"]).entry(places["architecture"], places["entry"])
    destination = Path(snakemake.output[0])
    downloads = Path(places["downloads"])
    if Architecture(places["architecture"]).is_onnx:
        obtain_checkpoint(checkpoint, destination, downloads=downloads)
    else:
        obtain_weights(checkpoint, destination, downloads)
