"""Draw the figures of a study."""

from supcore.evaluation.display_names import print_run
from supcore.reporting.plots.style import save_figure
from supcore.studies import make_study
from supcore.workflow.jobs.job import job
from supcore.workflow.jobs.tables import published_numbers, read_table, read_tables

with job(snakemake) as running:
    params = snakemake.params
    outputs = snakemake.output
    print_run(params.names)

    # Collect the rows to plot: the study's table, plus related rows from other tables and from the paper.
    study = make_study(*params.study)
    table = read_table(study, snakemake.input.table)
    other_tables = read_tables(snakemake)
    rows = study.shown(table, other_tables, published_numbers(snakemake))

    # Draw one figure for each set of plot options.
    for options, pdf, png in zip(params.options, outputs.pdf, outputs.png, strict=True):
        save_figure(study.draw(rows, other_tables, **options), [pdf, png])
        running.log.info("%s", png)
