"""Write the metrics on corrupted images in the text format of the paper's code, for comparison with its README."""

from supcore.evaluation.columns import CLEAN
from supcore.reporting.reproduction.published import validation_block
from supcore.reporting.tabular.stored_tables import read_records
from supcore.utils.files import write_text
from supcore.workflow.jobs.job import job

with job(snakemake):
    records = read_records([snakemake.input.records], ["corruption", "severity"])
    without_sup = records[records["source"] == CLEAN]

    # Write one block per corruption and severity, in the order of the input rows.
    blocks = []
    for (corruption, severity), rows in without_sup.groupby(["corruption", "severity"], sort=False):
        blocks.append(f"{corruption}, severity {severity}\n{validation_block(rows, None)}")
    write_text(snakemake.output[0], "\n".join(blocks))
