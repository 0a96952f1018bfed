"""The printed table: what could not be attacked like the others stands below them."""

from supcore.benchmark.version import VERSION
from supcore.reporting.leaderboards.benchmark_table import STORED, for_terminal, printed, stored_rows
from supcore.utils.files import read_json
from supcore.utils.files.package_files import shipped_file

ROW = {
    "target": "my_module:MyDefense",
    "worst": 30.0,
    "worst_ci": [25.0, 35.0],
    "clean": 2.0,
    "noise": 2.1,
    "white_box": 30.0,
    "transfer": 20.0,
    "waves": 25.0,
    "per_image": 70.0,
    "n_sups": 10,
    "warnings": [],
}


def test_networks_with_a_warning_or_without_gradients_stand_below_the_others():
    masked = ROW | {"target": "my_module:Masked", "worst": 5.0, "warnings": ["no gradient: …"]}
    matcher = ROW | {"target": "my_module:Matcher", "worst": 6.0, "worst_ci": None, "white_box": None}
    table = printed([masked, matcher, ROW], [ROW | {"target": "psmnet", "worst": 40.0}])
    assert table["network"].tolist() == ["* MyDefense", "PSMNet", "* Masked", "* Matcher"]
    assert table["worst"].tolist() == [
        "30.0 [25.0, 35.0]",
        "40.0 [25.0, 35.0]",
        "at least 5.0 [25.0, 35.0]",
        "at least 6.0",
    ]
    assert table["caveat"].tolist() == ["–", "–", "warning", "no gradients"]
    assert table["white-box"].tolist() == ["30.0", "30.0", "30.0", "–"]


def test_only_stored_results_from_the_same_test_are_printed_for_comparison():
    rows = stored_rows({"conditions": {"benchmark": VERSION, "pairs": "synthetic_driving"}})
    table = printed([], rows)
    assert set(table["network"]) >= {"PSMNet", "PSMNet +5 DC", "AANet", "RAFT-Stereo"}
    assert set(table.iloc[:, 11]) == {"miniature"}
    assert stored_rows({"conditions": {"benchmark": VERSION, "pairs": "others"}}) == []


def test_the_path_of_a_file_is_printed_as_it_was_given():
    row = read_json(shipped_file(STORED))[0] | {"target": "my_models/hit_net.onnx"}
    assert printed([row])["network"].tolist() == ["* my_models/hit_net.onnx", "constant map"]


def test_retrained_weights_do_not_pass_for_those_of_the_authors():
    rows = [ROW | {"target": "aanet", "weights": weights} for weights in ("kitti15", "distilled", "runs/best")]
    assert for_terminal(rows, [], 200)["network"].tolist() == ["* AANet", "* AANet, distilled", "* AANet, best"]
    assert printed(rows[:2])["variant"].tolist() == ["–", "distilled"]
