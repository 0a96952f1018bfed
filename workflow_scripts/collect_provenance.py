"""Put the provenance of every weights file, SUP, evaluation and table into one file."""

import json
from pathlib import Path

from supcore.utils.files import write_json
from supcore.utils.files.private_paths import PathMask, folders_of_run
from supcore.workflow.jobs.job import job

with job(snakemake) as running:
    collected = {path: json.loads(Path(path).read_text(encoding="utf-8")) for path in snakemake.input.records}
    write_json(snakemake.output[0], PathMask(folders_of_run(snakemake.config)).value(collected))
    running.log.info("%d artifacts", len(collected))
