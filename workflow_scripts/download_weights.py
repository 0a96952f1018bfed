"""Download and verify one pretrained checkpoint in its original format, or unpack a bundled distilled network."""

from functools import partial
from pathlib import Path

from supcore.data.download import load_registry, obtain_checkpoint
from supcore.networks.loading.distilled import obtain_weights
from supcore.networks.loading.pretrained import default_cache
from supcore.networks.spec.loader import check_download
from supcore.networks.spec.resolution import planned_spec
from supcore.networks.spec.weights import Weights, WeightsKind
from supcore.workflow.jobs.detours import downloading, without_network
from supcore.workflow.jobs.job import job

with job(snakemake):
    places = snakemake.params.places
    spec = planned_spec(places["network"], Weights(WeightsKind.RELEASE))
    checkpoint = load_registry(places["registry"]).entry(spec.architecture.name, places["entry"])
    trial = partial(check_download, spec, checkpoint)
    destination = Path(snakemake.output[0])
    downloads = Path(places["downloads"])
    with downloading(without_network(snakemake.config, snakemake.wildcards.network), checkpoint):
        if spec.architecture.is_onnx:
            obtain_checkpoint(checkpoint, destination, downloads=downloads, trial=trial, cache=default_cache())
        else:
            obtain_weights(checkpoint, destination, downloads, trial, default_cache())
