"""Compare tiles with whole images and designs with each other, image by image."""

import pandas as pd

from supcore.files import read_json
from supcore.reporting._contrasts import COLUMNS, design_contrasts, design_records, tile_contrasts
from supcore.reporting._image_errors import usable
from supcore.reporting.stored_tables import read_records
from supcore.reporting.summary import write_csv
from supcore.studies.corruptions import Corruptions
from supcore.workflow.jobs.job import job

with job(snakemake):
    files = snakemake.input
    params = snakemake.params

    # Tiles against whole images.
    transfer = usable(read_records(files.transfer))
    rows = list(tile_contrasts(transfer, params.contrasts["sources"]))
    errors = transfer[["dataset", "target", "source", "size", "epsilon", "seed", "image", "d1"]]

    # Paired designs.
    if params.contrasts["designs"]:
        corruptions = usable(read_records(files.corruptions, Corruptions.labels)) if files.corruptions else None
        errors = design_records(transfer, corruptions, [read_json(file) for file in files.rows])
        rows += design_contrasts(errors, params.contrasts["designs"], params.contrasts["architectures"])

    write_csv(pd.DataFrame(rows, columns=COLUMNS), snakemake.output.table)
    write_csv(errors, snakemake.output.errors)
