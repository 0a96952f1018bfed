"""Draw the paper's plots with this run's numbers overlaid, and the paper's main result next to this run's."""

from supcore.evaluation.display_names import print_run
from supcore.reporting.plots.style import save_figure
from supcore.reporting.reproduction.claimed_errors import Run
from supcore.reporting.reproduction.comparison import COLUMNS
from supcore.reporting.reproduction.distilled_table import distilled_figure, distilled_table
from supcore.reporting.reproduction.paper_figures import paper_plot, paper_summary
from supcore.reporting.statistics.summary import read_table
from supcore.reporting.tabular.stored_tables import read_csv
from supcore.workflow.jobs.job import job
from supcore.workflow.jobs.tables import published_numbers

with job(snakemake):
    print_run(snakemake.params.names)
    files = snakemake.input
    outputs = snakemake.output
    comparison = read_csv(files.comparison, COLUMNS)
    published = published_numbers(snakemake)

    # Draw the main result. Distilled networks correspond to no single published number, so show their whole table.
    transfer = read_table(files.transfer)
    distilled = distilled_table(transfer, Run(**snakemake.params.claims), published)
    summary = paper_summary(comparison, transfer) if distilled.empty else distilled_figure(distilled)
    save_figure(summary, [outputs.pdf, outputs.png])

    # Redraw the paper's plots.
    for plot, pdf, png in zip(snakemake.params.plots, outputs.plot_pdfs, outputs.plot_pngs, strict=True):
        save_figure(paper_plot(plot, published, comparison), [pdf, png])
