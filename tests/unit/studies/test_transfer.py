"""What the transfer table says beyond its cells: failed white-box attacks, stand-ins, and all epsilons at once."""

import pytest

from supcore.evaluation import display_names
from supcore.reporting.leaderboards.ranking import leaderboard
from supcore.reporting.plots.curves import error_against_epsilon
from supcore.reporting.statistics.summary import sort_table
from supcore.reporting.tabular.latex_tables import to_latex
from supcore.reporting.tabular.printed_tables import to_markdown
from supcore.studies import make_study
from tests.unit.studies.rows import frame, row

NAMES = {"psmnet": ["psmnet"], "student": ["student"], "lines": [], "both": ["psmnet", "student"], "nearer": ["psmnet"]}


@pytest.fixture(autouse=True)
def _run(monkeypatch):
    monkeypatch.setattr(display_names, "RUN", NAMES)


def table(*cells, **common):
    """From (target, source, D1) and perhaps an epsilon and a seed."""
    rows = []
    for target, source, d1, *more in cells:
        place = dict(zip(("epsilon", "seed"), more, strict=False))
        rows.append(row(target, source, d1) | common | place)
    return frame(rows).assign(published_d1=float("nan"), published_epe=float("nan"))


@pytest.mark.parametrize(
    ("own", "source", "other", "has_failed"),
    [
        ([40], "student", 43, True),
        ([40], "student", 42, False),  # within a twentieth
        ([4], "student", 4.4, False),  # within half a point
        ([40, 60], "student", 55, True),  # one lucky seed does not help
        ([4], "noise", 5, True),
        ([40], "lines", 50, True),
        ([40], "both", 50, True),
        ([40], "nearer", 50, True),
    ],
)
def test_a_clearly_beaten_own_sup_is_named_in_the_warnings_and_in_both_prints(own, source, other, has_failed):
    seeds = [("psmnet", "psmnet", d1, 0.02, seed) for seed, d1 in enumerate(own)]
    errors = table(*seeds, ("psmnet", source, other), ("student", "psmnet", 9))
    study = make_study("transfer", {"other_attacks": ["nearer"]})
    matrix, _ = study.matrices(errors)
    for text in (" ".join(study.failed_attacks(errors)), to_markdown(matrix), to_latex(matrix)):
        assert ("PSMNet" in text and "has failed" in text) == has_failed
    assert ("multistart" in " ".join(study.failed_attacks(errors))) == has_failed
    assert "multistart" not in to_latex(matrix)  # advice is for the user, not for the paper's reader


def test_the_remedy_is_not_what_has_been_tried():
    errors = table(("psmnet", "psmnet", 10), ("psmnet", "lines", 30), ("psmnet", "psmnet", 5, 0.01))
    assert make_study("transfer", {}).failed_attacks(errors) == [
        f"the white-box attack on PSMNet has failed: on {display_names.display_name(errors['dataset'][0])} at "
        "epsilon 0.02, D1 is 10.0 % under the white-box SUP, but 30.0 % under lines; set sups.step_rule: multistart"
        " and sups.steps: null"
    ]
    assert "judge the network" in make_study("transfer", {"multistarts": ["psmnet"]}).failed_attacks(errors)[0]


def test_one_table_has_all_epsilons_with_the_papers_numbers_beside_a_stand_in(published):
    cells = [("student", "psmnet", 13), ("student", "psmnet", 5, 0.005), ("student", "student", 70)]
    errors = table(*cells, ("idle", "noise", 2), ("idle", "noise", 1, 0.005), dataset="kitti2015", size="tile64")
    study = make_study("transfer", {"stand_ins": {"student": "aanet"}})
    whole, *others = study.all_matrices(study.shown(errors, {}, published))

    assert "| 0.02 | PSMNet, published | 19.72 |" in " ".join(to_markdown(whole).split())
    assert (
        "0.02 & PSMNet & 13.0 \\\\\n & \\quad published & 19.7 \\\\\n"
        " & student & 70.0$^*$ \\\\\n & \\quad published & 48.4 \\\\\n"
        "\\cmidrule{2-3}\n & highest & 70.0 \\\\\n\\bottomrule"
    ) in to_latex(whole)
    assert " & highest & 5.0 " in to_latex(whole)
    assert [matrix.label.rpartition("-")[2] for matrix in others] == ["d1", "d1", "epe", "epe", "epe"]
    assert "student for the paper's AANet" in whole.caption
    assert set(study.numbers(errors)["target"]) == {"aanet", "idle"}
    assert [list(matrix.cells) for matrix in (whole, *others)] == [["student"]] * 6, "no empty column"
    assert [axes.get_title() for axes in error_against_epsilon(errors, "kitti2015").axes] == ["student"]


def test_tables_and_figures_follow_the_order_of_the_run_and_csv_files_do_not(monkeypatch):
    monkeypatch.setattr(display_names, "RUN", {})
    display_names.print_run({"psmnet": ["psmnet"]})
    display_names.print_run({"zebra": ["zebra"], "aanet": ["aanet"], "psmnet": ["psmnet"], "lines": []})
    networks = ["psmnet", "aanet", "zebra"]
    errors = table(*[(name, name, 40) for name in networks], ("aanet", "lines", 9), ("aanet", "noise", 3))
    matrix, _ = make_study("transfer", {}).matrices(errors)
    assert list(matrix.cells) == ["zebra", "aanet", "psmnet"]
    assert list(matrix.cells.index) == ["noise", "lines", "zebra", "aanet", "psmnet"]
    assert [axes.get_title() for axes in error_against_epsilon(errors, "kitti2015").axes] == [
        "zebra",
        "AANet",
        "PSMNet",
    ]
    assert list(sort_table(errors, ["target"])["target"].unique()) == networks
    assert "tiles of 64 × 64 with an L∞ bound of ε = 0.02" in matrix.caption


SEARCHES = {"psmnet_stripes": ["psmnet"], "student_stripes": ["student"]}


@pytest.mark.parametrize("settings", [{"searches": SEARCHES, "merged": list(SEARCHES)}, {}], ids=["run", "bare CSV"])
def test_the_stripes_of_all_networks_share_a_row_that_counts_for_the_highest_error(monkeypatch, settings):
    monkeypatch.setattr(display_names, "RUN", NAMES | SEARCHES)
    cells = [("psmnet", "psmnet_stripes", 60), ("student", "student_stripes", 7), ("student", "lines", 5)]
    errors = table(("psmnet", "psmnet", 40), ("student", "psmnet", 9), *cells)
    study = make_study("transfer", settings)
    matrix, _ = study.matrices(errors)
    rows = [[row.name, *(cell.text + "*" * cell.has_asterisk for cell in row.cells)] for row in matrix._rows()]
    assert rows == [
        ["lines", "–", "5.0"],
        ["searched stripes", "60.0", "7.0"],
        ["PSMNet", "40.0*", "9.0"],
        ["highest", "60.0", "9.0"],
    ]
    assert "60.0 % under searched stripes" in study.failed_attacks(errors)[0]
    unmerged = make_study("transfer", {"searches": SEARCHES, "merged": []})
    assert "60.0 % under searched stripes" in unmerged.failed_attacks(errors)[0]
    heatmap = study.draw(errors, {}, kind="heatmap").axes[0]
    assert [name.get_text() for name in heatmap.get_yticklabels()] == ["lines", "searched stripes", "PSMNet"]
    assert len(heatmap.patches) == 1, "only the white-box attack is outlined"


def test_an_ensemble_is_a_white_box_attack_and_transferred_stripes_are_not(monkeypatch):
    monkeypatch.setattr(display_names, "RUN", NAMES | SEARCHES)
    errors = table(*[(target, source, 9) for target in ("psmnet", "student") for source in ("both", "psmnet_stripes")])
    matrix, _ = make_study("transfer", {"searches": SEARCHES, "merged": []}).matrices(errors)
    assert matrix.bold.sum(axis="columns").to_dict() == {"both": 2, "psmnet_stripes": 0}


def test_a_fixed_pattern_counts_for_the_worst_error_but_is_no_transferred_sup():
    errors = table(("psmnet", "psmnet", 40), ("psmnet", "student", 10), ("psmnet", "lines", 50))
    (ranked,) = leaderboard(errors, NAMES)
    assert (ranked["worst"], ranked["transfer"]) == (50, 10)


def test_the_distilled_robust_design_is_printed_by_its_full_name():
    names = ["design_distilled", "design_distilled_0", "robust design (distilled)"]
    printed = ["robust design (distilled)", "robust design (distilled) 0", "robust design (distilled)"]
    assert list(map(display_names.display_name, names)) == printed
