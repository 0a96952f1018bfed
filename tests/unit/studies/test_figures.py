"""Figures of the studies and the paper's plots show the numbers of the tables."""

import numpy as np
import pandas as pd
import pytest

from supcore.errors import SupError
from supcore.reporting.reproduction.comparison import compare
from supcore.reporting.reproduction.paper_figures import paper_plot, plot_ids
from supcore.studies import make_study
from tests.unit.studies.rows import corruption_rows, figure_of, frame, inside, legend, row, study_rows, transfer_rows

pytestmark = pytest.mark.thorough

DRAWN = {name: rows for name, *rows in study_rows()}


@pytest.fixture(scope="module")
def figures(published):
    """The figure of every study."""
    return {
        name: figure_of(name, table, transfer, published, settings)
        for name, (table, transfer, settings) in DRAWN.items()
    }


def groups(axes):
    return [text.get_text() for text in axes.get_yticklabels()]


@pytest.mark.parametrize("study", DRAWN)
def test_every_study_is_drawn_with_no_text_cut(figures, study):
    assert inside(figures[study])


def test_a_data_set_without_rows_is_named(published):
    table, transfer, settings = DRAWN["classes"]
    with pytest.raises(SupError, match="no rows for middlebury against ground truth; evaluate it"):
        figure_of("classes", table, transfer, published, settings, "middlebury")


@pytest.mark.parametrize("study", ["corruptions", "robust_design"])
def test_without_ground_truth_the_errors_are_against_the_clean_prediction(published, study):
    table, transfer, settings = DRAWN[study]
    transfer = transfer.replace("ground_truth", "clean")
    if table is not None:
        table = table.replace("ground_truth", "clean").assign(d1_change=np.nan, epe_change=np.nan)
    drawn = figure_of(study, table, transfer, published, settings)
    assert drawn.get_suptitle() == "KITTI 2015, against the clean prediction"
    assert {axes.get_xlabel() for axes in drawn.axes} <= {"D1 error (%)", "EPE (px)"}


@pytest.mark.parametrize(
    ("study", "names"),
    {
        "corruptions": ["no corruption", "Gaussian blur", "JPEG"],
        "classes": ["sky", "car", "road"],  # the largest error on top
        "per_image": [
            "none (clean)",
            "SUP, tiles of 16 × 16",
            "SUP, tiles of 64 × 64",
            "SUP, full image",
            "per image, I-FGSM",
        ],
        "targeted": ["PSMNet", "AANet"],
        "robust_design": ["none (clean)", "random noise", "white-box SUP", "transferred SUPs"],
    }.items(),
)
def test_groups_of_bars_have_an_order_from_top_to_bottom(figures, study, names):
    axes = figures[study].axes[0]
    assert groups(axes)[: len(names)] == names
    assert axes.get_ylim()[0] > axes.get_ylim()[1]


def test_the_published_figure_of_classes_sorts_by_error_and_drops_the_last_five(published):
    """One of the eight classes is too rare, so its error counts as 0. The five smallest errors are left out."""
    errors = (5.0, 80.0, 7.0, 6.0, 90.0, 1.0, 2.0, 3.0)
    rows = [
        row("aanet", "aanet", d1, **{"class": f"c{n}"}, class_id=n, n_images=4 if n == 4 else 9)
        for n, d1 in enumerate(errors)
    ]
    settings = {"as_published": True, "min_images": 5}
    (axes,) = figure_of("classes", frame(rows), transfer_rows(), published, settings).axes
    assert groups(axes) == ["c1", "c2", "c3"]


def test_targeted_bars_are_the_share_that_reached_the_target(figures):
    axes = figures["targeted"].axes[1]
    assert (axes.get_title().splitlines()[0], axes.get_xlabel()) == ("scale 0.5", "Within 3 px of the target (%)")
    widths = [bars[0].get_width() for bars in axes.containers if len(bars) == 2]
    assert sorted(width for width in widths if np.isfinite(width)) == [1, 2, 40]


def test_corruption_bars_carry_the_published_change(figures):
    panels = figures["corruptions"].axes
    assert [axes.get_xlabel() for axes in panels] == ["Change of D1 (%)", "Change of EPE (%)", "D1 error (%)"]
    assert legend(figures["corruptions"])[-1] == "published"
    changes = [line.get_xdata() for line in panels[0].lines if line.get_marker() == "D"]
    assert np.concatenate(changes)[1] == pytest.approx(26.53022774)
    assert [bar.get_width() for bar in panels[0].containers[0]] == pytest.approx([0, 30, 200])


def test_a_bar_is_the_mean_over_several_severities(published):
    axes = figure_of("corruptions", corruption_rows(severities=(1, 3)), transfer_rows(), published, {}).axes[0]
    assert axes.containers[0][2].get_width() == pytest.approx((200 + 800) / 2)


def test_bars_of_designs_have_a_ring_for_every_network(figures):
    (axes,) = figures["robust_design"].axes
    rings = np.concatenate([line.get_xdata() for line in axes.lines if line.get_marker() == "o"])
    controls_and_transfer = [2, 3, 3, 4, 10.5, 11.5]
    assert sorted(rings) == sorted([*2 * controls_and_transfer, 60, 61, 20, 21])


def test_fine_tuning_has_three_series_and_their_published_ones(figures):
    states = ["before fine-tuning", "fine-tuned, original SUP", "fine-tuned, new SUP"]
    assert legend(figures["finetuning"]) == [*states, "published"]
    ours = [line for line in figures["finetuning"].axes[0].lines if line.get_linestyle() == "-"]
    assert [list(line.get_ydata()) for line in ours] == [[2, 20, 40], [3, 2, 4], [3, 10, 20]]


def test_lines_of_all_tile_sizes_begin_at_the_clean_error(figures):
    figure = figures["tile_sizes"]
    assert legend(figure) == ["tiles of 16 × 16", "tiles of 64 × 64", "full image"]
    assert [axes.get_title() for axes in figure.axes] == ["AANet → PSMNet", "AANet → AANet"]
    assert {line.get_ydata()[0] for line in figure.axes[0].lines} == {2.0}


@pytest.mark.parametrize("plot", ["P09", "P11", "P15"])  # the longest title, one of EPE, the longest names
def test_paper_plots_show_all_published_series_even_if_nothing_was_run(published, plot):
    figure = paper_plot(plot, published, compare(published, []))
    points = published.line_plots.query("plot_id == @plot")
    (axes,) = figure.axes
    drawn = [line for line in axes.lines if line.get_linestyle() == "--"]
    assert [line.get_ydata().tolist() for line in drawn] == [
        rows["mean"].tolist() for _, rows in points.groupby("series", sort=False)
    ]
    assert axes.get_ylim() == (points["y_min"].iloc[0], points["y_max"].iloc[0])
    assert axes.get_title().replace("\n", " ") == points["title"].iloc[0]
    assert not any(entry.startswith("ours") for entry in legend(figure))
    assert inside(figure)


def test_a_plot_of_the_paper_shows_our_numbers_in_their_series_and_an_unknown_plot_is_refused(published):
    comparison = compare(published, [make_study("transfer", {}).numbers(transfer_rows())])
    figure = paper_plot("P07", published, comparison)
    ours = {line.get_ydata()[-1] for line in figure.axes[0].lines if line.get_linestyle() == "-"}
    assert {20.0, 30.0, 40.0} <= ours
    assert "ours, 40 images" in legend(figure)
    assert plot_ids(published) == [f"P{number:02d}" for number in range(1, 25)]
    with pytest.raises(SupError, match="no plot P25"):
        paper_plot("P25", published, comparison)
    with pytest.raises(SupError, match="delete it and run again"):
        paper_plot("P04", published, pd.DataFrame(comparison.iloc[:3]))
