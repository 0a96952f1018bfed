"""Compute paired per-image differences between tiled and full-size SUPs, and between network designs."""

import pandas as pd

from supcore.reporting.reproduction.contrasts import COLUMNS, design_contrasts, design_records, tile_contrasts
from supcore.reporting.reproduction.image_errors import usable
from supcore.reporting.statistics.summary import write_csv
from supcore.reporting.tabular.stored_tables import read_records
from supcore.studies.corruptions import Corruptions
from supcore.utils.files import read_json
from supcore.workflow.jobs.job import job
from supcore.workflow.jobs.tables import read_image_errors, with_detected_sequences

with job(snakemake):
    files = snakemake.input
    params = snakemake.params

    # Compare tiled with full-size SUPs. Skip video sequences, whose correlated frames give no confidence interval.
    errors = read_image_errors(snakemake)
    sequences = with_detected_sequences(snakemake, params.contrasts["sequences"])
    rows = list(tile_contrasts(errors[~errors["dataset"].isin(sequences)], params.contrasts["sources"]))

    # Compare pairs of network designs.
    if params.contrasts["designs"]:
        transfer = usable(read_records(files.transfer))
        corruptions = usable(read_records(files.corruptions, Corruptions.labels)) if files.corruptions else None
        errors = design_records(transfer, corruptions, [read_json(file) for file in files.rows])
        independent = errors[~errors["dataset"].isin(sequences)]
        rows += design_contrasts(independent, params.contrasts["designs"], params.contrasts["architectures"])

    write_csv(pd.DataFrame(rows, columns=COLUMNS), snakemake.output.table)
    write_csv(errors, snakemake.output.errors)
