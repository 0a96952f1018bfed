"""The ranking for a paper: one row per network, in CSV, Markdown and LaTeX."""

import re
import shutil
import subprocess

import pytest

from supcore.evaluation import display_names
from supcore.reporting.leaderboards.merging import merged_leaderboard
from supcore.reporting.leaderboards.ranking import leaderboard
from supcore.reporting.leaderboards.reservations import UNRECORDED
from supcore.reporting.statistics.summary import write_csv
from supcore.reporting.tabular.latex_tables import to_latex
from supcore.reporting.tabular.printed_protocol import Protocol, with_protocol
from supcore.reporting.tabular.printed_tables import document, to_markdown
from supcore.studies import make_study
from supcore.utils.files import write_json
from tests.unit.reporting.test_printed_tables import NAMES
from tests.unit.studies.rows import frame, row

METHODS = {}
for network in ("psmnet", "aanet"):
    METHODS[network] = {"converges": [0.02]}
    METHODS[f"{network}_scene_stripes"] = {"is_scene": True}
STUDY = make_study("ranking", {"methods": METHODS})
SQUARE = frame(
    [
        row("psmnet", "none", 2.0),
        row("psmnet", "noise", 2.5),
        row("psmnet", "psmnet", 50.0, seed=0, epe_mean=9.0, epe_ci_low=8.0, epe_ci_high=10.0),
        row("psmnet", "psmnet", 60.0, seed=1),
        row("psmnet", "aanet", 10.0, seed=0),
        row("psmnet", "aanet", 20.0, seed=1),
        row("psmnet", "psmnet_stripes", 30.0),
        row("aanet", "none", 3.0),
        row("aanet", "noise", 3.5),
        row("aanet", "aanet", 35.0),
        row("aanet", "psmnet", 40.0, epe_mean=12.0, epe_ci_low=11.0, epe_ci_high=13.0),
        row("aanet", "aanet_stripes", 25.0),
        row("blind", "none", 1.0),
        row("blind", "psmnet", 4.0),
        row("blind", "blind_stripes", 5.0),
        row("idle", "psmnet", 3.0),
    ]
)


def weak_shapes(network, **place):
    """A tall tile and stripes that follow the scene, which a rank requires. They change no highest error."""
    return [
        row(network, f"{network}_tall", 6.0, size="tall64", **place),
        row(network, f"{network}_scene_stripes", 6.0, size="full", **place),
    ]


TABLE = frame([*SQUARE.to_dict("records"), *weak_shapes("psmnet"), *weak_shapes("aanet")])


@pytest.fixture(autouse=True)
def _without_a_run(monkeypatch):
    monkeypatch.setattr(display_names, "RUN", {})


def cells(matrix):
    """The rows of a Markdown table, with single spaces."""
    lines = to_markdown(matrix).split("\n\n")[1].splitlines()
    return [" ".join(line.replace("|", " ").split()) for line in lines if ":--" not in line]


def test_each_metric_has_its_own_maximum_and_nothing_is_bold_if_the_lowest_error_is_marked():
    d1, epe = STUDY.matrices(TABLE)
    assert cells(d1) == [
        "network clean noise stripes transfer white-box worst rank",
        "AANet 3.0 3.5 25.0 40.0 35.0† 40.0 1",
        "PSMNet 2.0 **2.5** 30.0 15.0 60.0 60.0 2",
        "blind **1.0** – 5.0 4.0 – at least 5.0 –",
        "idle (transfer only) – – – 3.0 – 3.0 –",
    ]
    assert cells(epe)[1:3] == [
        "PSMNet 0.20 **0.25** 3.00 1.50 9.00 9.00 1",
        "AANet 0.30 0.35 2.50 12.00 3.50† 12.00 2",
    ]
    assert "& -- & 5.0 & 4.0 & -- & $\\geq$5.0 & -- \\\\" in to_latex(d1)
    assert "The SUPs maximize D1, and † is decided on D1." in to_markdown(epe)
    assert "worst take the strongest seed, whereas the transfer table shows means over seeds" in to_latex(d1)


def test_only_the_lowest_error_of_a_column_is_bold():
    d1, _ = STUDY.matrices(TABLE[TABLE["target"].isin(["psmnet", "aanet"])])
    assert cells(d1)[1:] == [
        "AANet 3.0 3.5 **25.0** 40.0 35.0† **40.0** 1",
        "PSMNet **2.0** **2.5** 30.0 15.0 60.0 60.0 2",
    ]


def test_a_weak_sup_on_a_second_dataset_is_no_failed_attack():
    errors = {"kitti2015": (50.0, 20.0), "eth3d": (10.0, 60.0)}
    rows = []
    for dataset, (white_box, stripes) in errors.items():
        rows += [row("psmnet", "psmnet", white_box, dataset=dataset), row("psmnet", "aanet", 30.0, dataset=dataset)]
        rows += [
            row("aanet", "aanet", white_box, dataset=dataset),
            row("aanet", "aanet_stripes", stripes, dataset=dataset),
        ]
        rows += weak_shapes("psmnet", dataset=dataset)
    images = {"size": "small", "truth": "all pixels", "unlike_paper": []}
    settings = {"images": dict.fromkeys(errors, images), "methods": dict(METHODS)}
    settings["methods"]["psmnet"] = {"dataset": "kitti2015", "converges": [0.02]}
    for name in ("ranking", "transfer"):
        matrices = make_study(name, settings).matrices(frame(rows))
        texts = {matrix._dataset: to_markdown(matrix) for matrix in matrices if "D1 error" in matrix.caption}
        assert "were optimized on" not in texts["kitti2015"]
        assert "The SUPs were optimized on KITTI 2015." in texts["eth3d"]
        assert "transfer poorly to this dataset" in texts["eth3d"]
        assert "failed" not in texts["eth3d"]
    assert make_study("transfer", settings).failed_attacks(frame(rows)) == []

    # If the SUPs' own dataset is not evaluated, only the other datasets can reveal a failed attack.
    settings["methods"] = {"psmnet": {"dataset": "kitti_raw"}}
    assert len(make_study("transfer", settings).failed_attacks(frame(rows))) == 2


def test_bad1_is_ranked_where_it_was_measured_and_a_single_seed_is_not_mentioned():
    other = frame([row("psmnet", "psmnet", 9.0, dataset="street")])
    measured = TABLE[TABLE["seed"].fillna(0) == 0].assign(
        bad1_mean=100 - TABLE["d1_mean"], bad1_ci_low=0, bad1_ci_high=100
    )
    matrices = list(STUDY.matrices(frame([*measured.to_dict("records"), *other.to_dict("records")])))
    (bad1,) = (matrix for matrix in matrices if matrix.label.endswith("bad1"))
    assert bad1.cells.loc["psmnet", "worst"] == "98.0"  # on clean images
    assert "seed" not in "".join(map(to_markdown, matrices))


def test_the_csv_file_has_the_same_numbers_and_ranks_only_unmarked_networks():
    ranking = STUDY.derive({"transfer": TABLE}).set_index(["metric", "target"])
    assert ranking.loc["d1", ["stripes", "worst", "worst_seed"]].loc["psmnet"].tolist() == [30, 60, 1]
    assert ranking.loc["epe", ["stripes", "worst", "worst_seed"]].loc["psmnet"].tolist() == [3, 9, 0]
    assert ranking.loc["d1", "rank"].dropna().to_dict() == {"aanet": 1, "psmnet": 2}
    assert ranking.loc["d1", "mark"].tolist() == ["", "", "at least", "transfer only"]


def ranked_networks(table, **settings):
    ranking = make_study("ranking", {"methods": METHODS} | settings).derive({"transfer": table})
    return {metric: set(rows.dropna(subset="rank")["target"]) for metric, rows in ranking.groupby("metric")}


def test_an_attack_that_was_still_growing_has_no_rank():
    recorded = {"growing": [["psmnet", "tile64", 0.02, 1]]}
    assert ranked_networks(TABLE, recorded=recorded) == {"d1": {"aanet"}, "epe": {"aanet"}}


def test_a_fixed_number_of_steps_has_a_rank_only_above_50_percent():
    methods = METHODS | {"psmnet": {}, "aanet": {"converges": [0.01]}}
    assert ranked_networks(TABLE, methods=methods) == {"d1": {"psmnet"}, "epe": {"psmnet"}}
    d1, _ = make_study("ranking", {"methods": methods}).matrices(TABLE)
    assert "AANet, because the attacks took a fixed number of steps" in to_markdown(d1)


def test_without_ground_truth_there_are_no_ranks():
    assert ranked_networks(TABLE.assign(reference="clean")) == {"d1": set(), "epe": set()}


@pytest.mark.parametrize("missing", ["aanet_tall", "aanet_scene_stripes"])
def test_no_column_is_called_worst_unless_every_network_faced_all_shapes(missing):
    table = TABLE[TABLE["source"] != missing]
    assert ranked_networks(table)["d1"] == {"psmnet"}
    d1, _ = STUDY.matrices(table)
    assert cells(d1)[0] == "network clean noise stripes transfer white-box highest"


def test_each_dataset_and_epsilon_has_a_table_even_without_ground_truth():
    rows = [row("psmnet", "psmnet", 9.0, epsilon=epsilon) for epsilon in (0.01, 0.02)]
    rows.append(row("psmnet", "psmnet", 9.0, dataset="street", reference="clean"))
    matrices = list(STUDY.matrices(frame(rows)))
    places = ["0.02-kitti2015-ground-truth", "0.01-kitti2015-ground-truth", "0.02-street-clean"]
    assert [matrix.label for matrix in matrices] == [
        f"ranking-{place}-{metric}" for metric in ("d1", "epe") for place in places
    ]
    assert "against the clean prediction" in matrices[2].caption


def test_the_command_leaderboard_takes_a_networks_stripes_for_no_transferred_sup(tmp_path):
    write_csv(TABLE, tmp_path / "transfer.csv")
    rows = {row["target"]: row for row in merged_leaderboard([tmp_path / "transfer.csv"])}
    assert (rows["psmnet"]["waves"], rows["psmnet"]["transfer"]) == (30, 15)


TALL = [
    row("aanet", "aanet_tall", 70.0, size="tall64"),
    row("aanet", "aanet_scene_stripes", 65.0, size="full"),
    row("psmnet", "psmnet_tall", 20.0, size="tall64"),
    row("psmnet", "psmnet_scene_stripes", 64.0, size="full", half=5),
]
WITH_TALL = frame([*SQUARE.to_dict("records"), *TALL])


def test_the_ranking_and_its_marks_take_the_strongest_shape(tmp_path):
    square, _ = STUDY.matrices(SQUARE)
    tall, _ = STUDY.matrices(WITH_TALL)
    assert [line.replace("*", "") for line in cells(tall)[1:3]] == [
        "PSMNet 2.0 2.5 64.0 15.0 60.0† 64.0 1–2",
        "AANet 3.0 3.5 65.0 40.0 70.0 70.0 1–2",
    ]
    assert "The attacks use only tiles of 64 × 64" in to_markdown(square)
    assert "× 64 or full-image stripes that follow the scene" in to_markdown(tall)

    write_csv(WITH_TALL, tmp_path / "transfer.csv")
    (aanet,) = (row for row in merged_leaderboard([tmp_path / "transfer.csv"]) if row["target"] == "aanet")
    assert (aanet["waves"], aanet["white_box"], aanet["transfer"]) == (65, 70, 40)


@pytest.mark.parametrize(("growing", "rank"), [([], 1), ([["aanet_tall", "tall64", 0.02, 0]], None)])
def test_the_command_leaderboard_ranks_no_attack_that_was_still_growing(tmp_path, growing, rank):
    write_csv(WITH_TALL, tmp_path / "transfer.csv")
    names = {source: [source.partition("_")[0]] for source in WITH_TALL["source"]}
    params = {"names": names, "study": {"methods": METHODS}}
    write_json(tmp_path / "transfer.json", {"settings": {"params": params, "recorded": {"growing": growing}}})
    (aanet,) = (row for row in merged_leaderboard([tmp_path / "transfer.csv"]) if row["target"] == "aanet")
    assert aanet["rank"] == rank


def test_a_table_without_its_metadata_ranks_no_attacked_network(tmp_path):
    write_csv(WITH_TALL, tmp_path / "transfer.csv")
    rows = merged_leaderboard([tmp_path / "transfer.csv"])
    assert {(row["rank"], row["warnings"][-1]) for row in rows if row["white_box"]} == {(None, UNRECORDED)}


def test_the_function_leaderboard_needs_no_arguments_to_agree_with_the_ranking():
    table = frame([*WITH_TALL.to_dict("records"), row("aanet", "horizontal_stripes", 4.0)])
    (aanet,) = (row for row in leaderboard(table) if row["target"] == "aanet")
    assert (aanet["waves"], aanet["white_box"], aanet["transfer"]) == (65, 70, 40)
    # A run may state that a source with such a name is no search.
    (aanet,) = (row for row in leaderboard(table, stripes=[]) if row["target"] == "aanet")
    assert aanet["waves"] is None


def test_tall_sups_change_no_printed_transfer_table_unless_they_are_all_that_is_selected():
    transfer = make_study("transfer", {})
    assert list(map(cells, transfer.all_matrices(WITH_TALL))) == list(map(cells, transfer.all_matrices(SQUARE)))
    assert len(list(transfer.matrices(frame(TALL[:1])))) == 2


@pytest.mark.slow
@pytest.mark.skipif(not shutil.which("pdflatex"), reason="needs texlive-latex-recommended")
def test_many_networks_with_any_names_fit_one_column_without_scaling(monkeypatch, tmp_path):
    names = [
        *NAMES,
        "FoundationStereoViTLargeWithMoreWords",
        "WWWWMMMM",
        "网络网络网络",
        "a name of several long words",
    ] * 3
    monkeypatch.setattr(display_names, "CHOSEN", {f"net{number}": name for number, name in enumerate(names)})
    rows = []
    for network in display_names.CHOSEN:
        rows += [row(network, source, 100.0, epe_mean=54.32) for source in ("none", "noise", "net0", "net1")]
        rows.append(row(network, f"{network}_stripes", 100.0, epe_mean=54.32))
    tables = with_protocol(
        document(STUDY.matrices(frame(rows)), to_latex),
        Protocol(" ".join(NAMES), {"Names": [{"name": name, "again": name} for name in NAMES]}),
    )
    assert "resizebox" not in tables
    paper = (
        f"\\documentclass[twocolumn]{{article}}\\usepackage{{booktabs}}\\begin{{document}}\n{tables}\\end{{document}}"
    )
    (tmp_path / "paper.tex").write_text(paper)
    done = subprocess.run(["pdflatex", "-halt-on-error", "paper.tex"], cwd=tmp_path, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout[-2000:]
    assert not re.findall(r"Overfull .*|Float too large.*", done.stdout)


def test_a_row_shows_the_effort_of_its_strongest_white_box_sup():
    efforts = []
    for seed, steps in enumerate((208, 976)):
        efforts.append(["psmnet", "tile64", 0.02, seed, {"steps": steps, "starts": 12, "batch": 1}])
    study = make_study("ranking", {"methods": METHODS, "recorded": {"efforts": efforts}})
    rows = study.derive({"transfer": SQUARE}).query("metric == 'd1'").set_index("target")
    assert rows["steps"].dropna().to_dict() == {"psmnet": 976}
    matrix, *_ = study.matrices(SQUARE)
    assert "took 976 steps with batch size 1 from 12 starts for PSMNet." in to_markdown(matrix)
