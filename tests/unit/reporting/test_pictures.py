"""Which scenes are shown, and what pictures and figures of the transfer table show."""

import matplotlib
import numpy as np
import pandas as pd
import pytest
from matplotlib.figure import Figure

from supcore.errors import SupError
from supcore.reporting.plots.bars import transfer_bars, transfer_heatmap
from supcore.reporting.plots.curves import error_against_epsilon
from supcore.reporting.plots.pictures import Scene, chosen_scenes, qualitative_panel, sup_preview
from supcore.reporting.plots.style import save_figure
from tests.unit.studies.rows import inside, legend

pytestmark = pytest.mark.thorough

SUP = {"source": "psmnet", "size": "tile64", "epsilon": 0.02, "seed": 0}


def records(d1, reference="ground_truth", **other):
    rows = SUP | {"reference": reference, "n_valid": 100} | other
    return pd.DataFrame([rows | {"image": str(image), "d1": value} for image, value in enumerate(d1)])


CLEAN = records([1, 2, 3, 4], size="", epsilon=0.0, seed=None)


def choose(*attacked):
    return chosen_scenes(CLEAN, pd.concat(attacked), SUP)


def test_the_lower_median_and_the_largest_error_are_chosen():
    assert choose(records([40, 10, 30, 20])) == {
        "median": Scene(3, "ground_truth", 4.0, 20.0),
        "worst": Scene(0, "ground_truth", 1.0, 40.0),
    }


def test_other_perturbations_references_and_images_without_truth_do_not_count():
    others = [records([99], **change) for change in ({"epsilon": 0.01}, {"size": "full"}, {"seed": 1}, {"n_valid": 0})]
    scenes = choose(records([10, 30, 20]), records([50, 60, 70], "clean"), *others)
    assert [scene.attacked for scene in scenes.values()] == [20, 30]


def test_without_ground_truth_the_clean_prediction_counts():
    scenes = choose(records([0, 0], n_valid=0), records([50, 60], "clean"))
    assert scenes["worst"] == Scene(1, "clean", None, 60.0)
    assert "against the clean prediction 60.0" in scenes["worst"].describe()


def test_records_without_this_perturbation_are_named():
    with pytest.raises(SupError, match=r"size tile64, epsilon 0\.02, seed 0"):
        choose(records([40], seed=1))


TILE = np.random.default_rng(0).uniform(-0.02, 0.02, size=(2, 3, 16, 16))
IMAGES = np.random.default_rng(1).random((2, 3, 32, 80))


def pictures():
    truth = np.full((32, 80), 20.0)
    truth[:10] = 0
    tiled = np.tile(TILE[0], (1, 2, 5))
    yield sup_preview(tiled, tiled, 0.02, image_size=(32, 80))
    yield sup_preview(0 * TILE[0], 0 * TILE[1], 0.02, image_size=(32, 80))
    yield qualitative_panel(*IMAGES, tiled, truth + 0.5, truth + 6, truth)
    yield qualitative_panel(*IMAGES, 0 * tiled, truth + 0.5, truth + 6, 0 * truth)


def test_pictures_are_drawn_whole():
    assert all(inside(figure) for figure in pictures())


def test_a_preview_shows_the_tiles_centered_on_gray_and_laid_out():
    figure = sup_preview(*TILE, 0.02, image_size=(20, 40))
    shown = {axes.get_title(): axes.images[0].get_array() for axes in figure.axes if axes.get_title()}
    for side, tile in zip(("left", "right"), TILE, strict=True):
        gray = np.moveaxis(0.5 + tile / 0.04, 0, -1)
        np.testing.assert_allclose(shown[f"{side} tile"], gray)
        np.testing.assert_allclose(shown[f"{side}, tiled"], np.tile(gray, (2, 3, 1))[:20, :40])


def test_the_same_figure_gives_the_same_bytes_at_any_time(tmp_path, monkeypatch):
    for name in "ab":
        monkeypatch.setenv("SOURCE_DATE_EPOCH", str(ord(name)))  # the time that matplotlib writes
        figure = Figure(figsize=(1, 1))
        figure.subplots().plot([1, 2])
        save_figure(figure, [tmp_path / f"{name}.{suffix}" for suffix in ("pdf", "png", "svg")])
    for suffix in ("pdf", "png", "svg"):
        assert (tmp_path / f"a.{suffix}").read_bytes() == (tmp_path / f"b.{suffix}").read_bytes()
    with pytest.raises(SupError, match=r"figure\.jpg"):
        save_figure(figure, [tmp_path / "figure.jpg"])


SETTINGS = {
    "text.usetex": True,  # there may be no LaTeX, and a % would start a comment
    "image.origin": "lower",
    "axes.xmargin": 0.4,
    "font.size": 30,
    "savefig.bbox": "tight",
}


def test_the_user_s_settings_do_not_change_figures(table, tmp_path):
    """The settings may come from a matplotlibrc or from a notebook."""
    contents = set()
    for settings in ({}, SETTINGS):
        with matplotlib.rc_context(settings):
            figures = [transfer_bars(table), sup_preview(*TILE, 0.02, image_size=(20, 40))]
            for number, figure in enumerate(figures):
                save_figure(figure, [tmp_path / f"{number}.png"])
        contents.add(b"".join((tmp_path / f"{number}.png").read_bytes() for number in range(2)))
    assert len(contents) == 1


def test_figures_show_the_rows_that_one_asks_for(table):
    """Notebooks draw a stored table again, for one epsilon."""
    smaller = table.assign(size=table["size"].replace("tile64", "tile32"), d1_mean=table["d1_mean"] / 2)
    both = pd.concat([table, smaller[smaller["size"] != ""]])
    chosen = table.query("source == 'aanet' and target == 'psmnet' and epsilon == 0.01 and reference == 'clean'")
    expected = f"{chosen['d1_mean'].mean() / 2:.1f}"

    heatmap = transfer_heatmap(both, "clean", size="tile32", epsilon=0.01)
    assert heatmap.get_suptitle().startswith("tiles of 32 × 32, ε = 0.01,")
    assert any(text.get_text().startswith(expected) for text in heatmap.axes[0].texts)

    options = {"targets": ["psmnet"], "reference": "clean", "size": "tile32", "epsilon": 0.01}
    bars = transfer_bars(both, "kitti2015", **options).axes[0]
    assert [name.get_text() for name in bars.get_yticklabels()] == ["PSMNet"]
    assert expected in [text.get_text() for text in bars.texts]

    curves = error_against_epsilon(both, "kitti2015", reference="clean", size="tile32")
    assert any(line.get_ydata()[1] == pytest.approx(chosen["d1_mean"].mean() / 2) for line in curves.axes[0].lines)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"epsilon": 0.03}, "the table has no tile64 perturbations with epsilon 0.03, only 0.01, 0.02"),
        ({"size": "tile32"}, "the table has no perturbations of size tile32, only tile64"),
        ({"targets": ["psmnte"]}, "the table has no target psmnte, only psmnet, aanet"),
    ],
)
def test_the_error_names_the_option_whose_value_the_table_lacks(table, options, message):
    with pytest.raises(SupError, match=f"^{message}$"):
        transfer_bars(table, **options)


def test_a_heatmap_has_a_panel_for_each_data_set_with_spread_and_published_values(table):
    before = dict(matplotlib.rcParams)
    weaker = table.assign(dataset="kitti2012", published_d1=np.nan, d1_mean=table["d1_mean"] / 2)
    figure = transfer_heatmap(pd.concat([table, weaker]))
    assert dict(matplotlib.rcParams) == before, "figures leave global settings alone"
    assert [axes.get_title() for axes in figure.axes[:2]] == ["KITTI 2012", "KITTI 2015"]
    worst = table[table["reference"] == "ground_truth"].groupby(["target", "source", "epsilon"])["d1_mean"].mean().max()
    scales = [axes.collections[0].get_clim() for axes in figure.axes[:2]]
    assert scales == [(0, pytest.approx(worst))] * 2, "one scale for all"
    printed = [text.get_text() for text in figure.axes[1].texts]
    assert any("(87.7)" in text for text in printed)
    assert sum("±" in text for text in printed) == 2 * 2  # two sources on two networks; the controls have one seed here


@pytest.mark.parametrize("metric", ["d1", "epe"])
def test_bars_have_the_means_of_the_table(table, metric):
    figure = transfer_bars(table[table["target"] == "psmnet"], metric=metric)
    widths = [bar.get_width() for bar in figure.axes[0].patches]
    rows = table.query("target == 'psmnet' and reference == 'ground_truth' and epsilon in (0, 0.02)")
    assert widths == pytest.approx(list(rows.groupby("source", sort=False)[f"{metric}_mean"].mean()))
    assert legend(figure) == ["clean", "random noise", "SUP from PSMNet", "SUP from AANet"]
