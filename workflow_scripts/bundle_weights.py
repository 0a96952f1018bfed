"""Copy newly trained demo weights and their metadata files to the folder of the bundled weights."""

import shutil
from pathlib import Path

from supcore.utils.files import atomic_path
from supcore.workflow.jobs.job import job

with job(snakemake) as running:
    folder = Path(snakemake.params.folder)
    for weights in map(Path, snakemake.input):
        network = weights.parent.name
        for source in (weights, weights.with_suffix(".json")):
            destination = folder / f"{network}{source.suffix}"
            with atomic_path(destination) as temporary:
                shutil.copyfile(source, temporary)
            running.log.info("%s", destination)
