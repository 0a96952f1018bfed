"""Reproduce the figures of the paper's three plotting scripts, using only the published numbers."""

from pathlib import Path

import pandas as pd
from matplotlib.figure import Figure

from supcore.evaluation.display_names import display_name
from supcore.reporting.plots.bars import grouped_bars
from supcore.reporting.plots.curves import line_panels
from supcore.reporting.plots.style import save_figure, styled
from supcore.reporting.reproduction.comparison import COLUMNS
from supcore.reporting.reproduction.paper_figures import paper_plot, plot_ids
from supcore.reporting.reproduction.published import published_rows
from supcore.workflow.jobs.job import job
from supcore.workflow.jobs.tables import published_numbers


@styled
def draw_sampling_efficiency(rows: pd.DataFrame) -> Figure:
    """Plot each network's D1 against the number of SUP training samples, with ±1 standard deviation over images."""
    band = rows.assign(d1_ci_low=rows["d1_mean"] - rows["d1_std"], d1_ci_high=rows["d1_mean"] + rows["d1_std"])
    lines = {display_name(str(network)): line for network, line in band.groupby("network", sort=False)}
    return line_panels({"published": lines}, lines, display_name("kitti2015"), x="training_samples")


@styled
def draw_corruptions(rows: pd.DataFrame) -> Figure:
    """Plot the relative change in each network's D1 under each corruption."""
    changes = rows.rename(columns={"percent_change": "d1_change"})
    corruptions = ("corruption", rows["corruption"].unique().tolist())
    networks = ("network", rows["network"].unique().tolist())
    return grouped_bars({"published": changes}, corruptions, networks, numbers=True, first=["d1_change"])


with job(snakemake):
    published = published_numbers(snakemake)
    figures = {}

    # Draw the plots of the paper comparison without any measured values.
    nothing_measured = published_rows(published).reindex(columns=COLUMNS)
    for plot in plot_ids(published):
        figures[plot] = paper_plot(plot, published, nothing_measured)

    figures["sampling_efficiency"] = draw_sampling_efficiency(published.sampling_efficiency)
    figures["corruptions"] = draw_corruptions(published.corruptions)

    folder = Path(snakemake.output[0])
    for name, figure in figures.items():
        save_figure(figure, [folder / f"{name}.png"])
