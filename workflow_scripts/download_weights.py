"""Fetch one released checkpoint, check it, and leave the raw file."""

from pathlib import Path

from supcore.download import load_registry, obtain_checkpoint
from supcore.networks.loading.checkpoints import read_state_dict
from supcore.networks.registry import is_onnx_file
from supcore.workflow.jobs.job import job

with job(snakemake):
    places = snakemake.params.places
    checkpoint = load_registry(places["registry"]).entry(places["architecture"], places["entry"])
    destination = Path(snakemake.output[0])
    downloads = Path(places["downloads"])
    read = None if is_onnx_file(places["architecture"]) else read_state_dict
    obtain_checkpoint(checkpoint, destination, downloads=downloads, read=read)
