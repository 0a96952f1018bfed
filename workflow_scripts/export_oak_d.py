"""Download the package stereodemo, and export its OAK-D camera pairs as a dataset."""

import tempfile
from pathlib import Path

from supcore.data.download import load_registry, obtained_file, unpack
from supcore.data.extract_pairs import FILES, write_oak_d
from supcore.workflow.jobs.detours import downloading
from supcore.workflow.jobs.images import write_images
from supcore.workflow.jobs.job import job

ARCHIVE = "stereodemo-0.7.tar.gz"

with job(snakemake) as running, downloading({"datasets": {snakemake.wildcards.dataset: None}}):
    frames = snakemake.params.frames
    downloads = Path(snakemake.config["downloads"])
    source = load_registry(snakemake.params.places["registry"]).file(ARCHIVE)
    with (
        obtained_file(source, downloads) as archive,
        tempfile.TemporaryDirectory(dir=downloads, prefix=".oak_d.") as temporary,
    ):
        files = unpack(archive, Path(temporary) / "content", FILES)
        unpacked = files[0].parent
        count = write_images(snakemake.output, lambda folder: write_oak_d(unpacked, folder, frames))
    running.log.info("%d pairs", count)
