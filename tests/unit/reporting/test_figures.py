"""Line plots and the paper's main result: every point is where its table has it; and data sets without ground truth."""

import numpy as np
import pandas as pd
import pytest

from supcore.evaluation import display_names
from supcore.reporting.html.rendering import closing_lines, to_html
from supcore.reporting.leaderboards.ranking import leaderboard
from supcore.reporting.plots.bars import transfer_bars, transfer_heatmap
from supcore.reporting.plots.curves import error_against_epsilon, sup_curves, training_curves
from supcore.reporting.plots.pictures import qualitative_panel
from supcore.reporting.plots.style import series_looks
from supcore.reporting.reproduction.comparison import compare
from supcore.reporting.reproduction.paper_figures import paper_summary, summary_rows
from supcore.reporting.tabular.selection import by_best_reference, reference_note
from supcore.studies import make_study
from supcore.utils.files import write_json
from tests.unit.reporting.conftest import make_records
from tests.unit.studies.rows import frame, inside, legend, row

SUP = pd.DataFrame({"step": [20, 40], "d1_clean": [5.0, 30.0], "clipped_fraction": [0.2, 0.9]})
TRAINING = pd.DataFrame({"step": [50, 100], "loss": [1.2, 0.8]})


def lines(axes):
    return [list(line.get_ydata()) for line in axes.lines]


def test_lines_have_a_gap_where_an_epsilon_was_not_measured():
    bounds = {"psmnet": (0.01, 0.02), "aanet": (0.005, 0.02), "gwcnet_g": (0.02,)}
    rows = [row("psmnet")]
    for source, epsilons in bounds.items():
        rows += [row("psmnet", source, 100 * epsilon, epsilon=epsilon) for epsilon in epsilons]
    figure = error_against_epsilon(frame(rows), "kitti2015")
    gap = pytest.approx(float("nan"), nan_ok=True)
    assert lines(figure.axes[0]) == [[2, gap, 1, 2], [2, 0.5, gap, 2]]
    assert legend(figure) == ["SUP from PSMNet", "SUP from AANet"]  # one value is no line


def test_a_network_has_one_color_in_all_figures_and_a_sup_for_several_is_named_after_them(monkeypatch):
    monkeypatch.setattr(display_names, "RUN", {})
    assert series_looks(["aanet", "SUP from PSMNet"])["aanet"] == series_looks(["SUP from AANet"])["SUP from AANet"]
    ensembles = {"left": ["mine", "aanet"], "right": ["mine", "aanet"], "all": ["mine", "aanet", "psmnet"]}
    display_names.print_run({"aanet": ["aanet"], "mine": ["mine"], **ensembles})
    assert display_names.display_name("all") == "mine + AANet + PSMNet"
    assert display_names.display_name("left") == "mine + AANet (left)"
    shown = [series_looks(names) for names in (["mine"], ["tile16", "SUP from mine", "aanet"])]
    assert shown[0]["mine"] == shown[1]["SUP from mine"]
    assert len({look["color"] for look in shown[1].values()}) == 3


def test_optimizations_are_drawn_with_their_error_and_clipping_in_percent():
    figure = sup_curves({"PSMNet": SUP, "AANet": SUP.assign(d1_clean=[1.0, 2.0])})
    error, clipped = figure.axes
    assert lines(error) == [[5, 30], [1, 2]]
    assert lines(clipped) == [pytest.approx([20, 90])] * 2
    assert legend(figure) == ["PSMNet", "AANet"]
    assert len(sup_curves({"PSMNet": SUP.assign(clipped_fraction=0.0)}).axes) == 1, "the rule spectral clips nothing"


def test_trainings_are_drawn_with_their_loss_and_fine_tunings_also_with_their_errors():
    (loss,) = training_curves({"trained": TRAINING}).axes
    assert lines(loss) == [[1.2, 0.8]]
    assert loss.get_yscale() == "log"
    finetuning = TRAINING.assign(d1_clean=[2.5, 2.4], d1_perturbed=[8.0, 4.0])
    figure = training_curves({"trained": TRAINING, "finetuned": finetuning})
    loss, error = figure.axes
    assert len(lines(loss)) == 2
    assert lines(error) == [[2.5, 2.4], [8, 4]]
    assert [line.get_linestyle() for line in error.lines] == ["-", "--"]


OWN_DATA = frame([row("psmnet"), row("psmnet", "psmnet", 48.0, half=4.0)]).assign(dataset="street")
KITTI = frame([row("psmnet", d1=3.0), row("psmnet", "psmnet", 40.0), row("psmnet", "deeppruner", 50.0, half=5.0)])
KITTI = KITTI.assign(dataset="kitti2012")
OURS = ["ours_clean", "ours_worst", "ours_low", "ours_high"]


def comparison(published, table):
    return compare(published, [make_study("transfer", {}).numbers(table)])


def test_a_run_without_the_paper_s_data_sets_is_shown_beside_the_paper_s_kitti_2015(published):
    """The run's error is that at its largest epsilon."""
    weak = OWN_DATA[OWN_DATA["source"] == "psmnet"].assign(epsilon=0.002, d1_mean=99.0)
    table = pd.concat([OWN_DATA, weak])
    rows = summary_rows(comparison(published, table), table)
    paper, ours = (rows[rows["dataset"] == name] for name in ("kitti2015", "street"))
    assert len(paper) + len(ours) == len(rows)
    psmnet = paper.set_index("target").loc["psmnet"]
    assert [psmnet["clean"], psmnet["worst"]] == pytest.approx([4.2461, 87.7183])
    assert paper["ours_worst"].isna().all()
    assert ours[OURS].to_numpy().tolist() == [[2, 48, 44, 52]]
    assert ours["worst"].isna().all()


def test_ours_is_under_the_worst_published_sup_that_was_measured(published):
    """The paper has 65.2 % for PSMNet under AANet's SUP, and 52.1 % under DeepPruner's, the only one in this run."""
    rows = summary_rows(comparison(published, KITTI), KITTI).set_index("target")
    assert set(rows["dataset"]) == {"kitti2012"}
    assert rows.loc["psmnet", "worst"] == pytest.approx(52.0898)
    assert rows.loc["psmnet", OURS].tolist() == [3, 50, 45, 55]
    assert rows.loc["aanet", "worst"] == pytest.approx(58.0412)
    assert pd.isna(rows.loc["aanet", "ours_worst"])


@pytest.mark.parametrize(
    ("table", "titles"),
    [
        (OWN_DATA, ["KITTI 2015, published", "street, this run"]),
        (pd.concat([OWN_DATA, OWN_DATA.assign(dataset="things")]), ["KITTI 2015, published", "this run"]),
        (pd.concat([OWN_DATA, KITTI]), ["KITTI 2012", "street, this run"]),
    ],
)
def test_panels_say_whose_numbers_they_hold(published, table, titles):
    figure = paper_summary(comparison(published, table), table)
    assert [axes.get_title() for axes in figure.axes] == titles
    assert inside(figure)


ATTACKED = {"psmnet": ["psmnet"], "aanet": ["aanet"]}
NOTE = "against the clean prediction"


@pytest.fixture(scope="module", params=[("mine",), ("kitti2015", "mine")], ids=["alone", "beside another"])
def table(request, transfer_table):
    """The transfer table of a data set without ground truth. Clean images are not compared with themselves."""
    records = make_records(datasets=request.param, seeds=(0,), images=2)
    records = records[(records["source"] != "none") | (records["reference"] == "ground_truth")]
    unknown = (records["dataset"] == "mine") & (records["reference"] == "ground_truth")
    records.loc[unknown, ["d1", "epe"]] = float("nan")
    records.loc[unknown, "n_valid"] = 0
    return transfer_table(records)


def test_each_data_set_has_the_rows_of_its_best_reference(table):
    chosen = by_best_reference(table)
    wanted = {"mine": "clean", "kitti2015": "ground_truth"}
    assert list(chosen["reference"]) == [wanted[dataset] for dataset in chosen["dataset"]]
    assert set(chosen["dataset"]) == set(table["dataset"])
    named = "mine " if table["dataset"].nunique() > 1 else ""
    assert reference_note(chosen) == f"{named}{NOTE}"
    assert reference_note(chosen[chosen["dataset"] != "mine"]) == ""


def test_figures_say_which_errors_are_against_the_clean_prediction(table):
    heatmap = transfer_heatmap(table)
    assert NOTE in heatmap.get_suptitle()
    assert NOTE in transfer_heatmap(table, "clean").get_suptitle()
    assert len(heatmap.axes) == table["dataset"].nunique() + 1  # a panel each, and the bar of colors
    assert NOTE in transfer_bars(table).get_suptitle()
    assert NOTE in error_against_epsilon(table, "mine").get_suptitle()


def test_a_scene_without_ground_truth_has_no_empty_pictures():
    images, disparity = np.zeros((3, 3, 32, 80)), np.full((32, 80), 20.0)
    figure = qualitative_panel(*images, disparity, disparity + 6, 0 * disparity)
    shown = {axes.get_title(): axes.images[0].get_array() for axes in figure.axes if axes.get_title()}
    assert "ground truth" not in shown
    assert len(shown) == 6
    assert set(np.ravel(shown["disparity change"])) == {6.0}


def test_pages_and_last_lines_say_that_errors_are_against_the_clean_prediction(table, tmp_path):
    rows = [row for row in leaderboard(table, ATTACKED) if row["dataset"] == "mine"]
    assert {(row["reference"], row["clean"]) for row in rows} == {("clean", None)}
    assert all(row["worst"] > row["noise"] > 0 for row in rows)
    assert f"mine, ε = 0.02, {NOTE}" in to_html(rows, {"Mode": "corrected"})
    write_json(tmp_path / "leaderboard.json", rows)
    header, *lines = closing_lines(tmp_path)
    assert header.endswith("against the clean prediction where there is no ground truth:")
    assert any("the strongest SUP optimized on the network" in line for line in lines)


def test_the_curves_show_the_error_that_selects_and_mark_what_was_kept():
    history = SUP.assign(clipped_fraction=0.0, d1_ground_truth=[40.0, 30.0], kept=[True, False])
    second_start = pd.concat([history.assign(kept=False), pd.DataFrame({"d1_ground_truth": [70.0], "kept": [True]})])
    (axes,) = sup_curves({"PSMNet": history, "AANet": second_start}).axes
    curve, _, circle, star = axes.lines
    assert list(curve.get_ydata()) == [40, 30]
    assert circle.get_xydata().tolist() == [[SUP["step"][0], 40]]
    assert (star.get_xdata()[0] > SUP["step"].max(), star.get_ydata()[0]) == (True, 70)


def test_the_heat_map_explains_its_parentheses_only_if_it_has_any():
    table = frame([row("psmnet", "psmnet", 80.0), row("aanet", "psmnet", 20.0)])
    assert "In parentheses: published" in transfer_heatmap(table.assign(published_d1=[87.7, None])).get_supxlabel()
    assert transfer_heatmap(table).get_supxlabel() == "Outlined: white-box attack."


def test_dollar_signs_in_a_name_are_no_formula(monkeypatch):
    monkeypatch.setattr(display_names, "CHOSEN", {"mine": "$a^$"})
    figure = transfer_heatmap(frame([row("mine", "mine", 80.0)]))
    assert [name.get_parse_math() for name in figure.axes[0].get_xticklabels()] == [False]
