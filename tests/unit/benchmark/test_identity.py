"""What makes two results those of one network: for resuming, for merging, and for names."""

import pytest

from supcore.benchmark import benchmark
from supcore.errors import SupError
from supcore.networks import build_network
from supcore.reporting.leaderboards.benchmark_table import STORED_ON_OPEN_DATA
from supcore.reporting.leaderboards.merging import merged_leaderboard
from supcore.reporting.leaderboards.printing import printed, to_table
from supcore.utils.files import read_json, write_json
from supcore.utils.files.package_files import SHIPPED
from supcore.utils.imports import code_of
from supcore.utils.validation.plausibility import noting_doubts

ROW = next(row for row in read_json(SHIPPED / STORED_ON_OPEN_DATA) if row["target"] == "hitnet.onnx")
EARLIER = SHIPPED / "tests/migrations/leaderboards/supcore_benchmark_2.json"


@pytest.mark.parametrize("edited", ["wrapper", "helper"])
def test_edited_code_does_not_resume_with_the_attacks_on_its_predecessor(edited, make_pairs, tmp_path, monkeypatch):
    code = f"import helper_for_{edited}\nfrom tests.toy_network import Toy\nclass Mine(Toy): pass\n"
    (tmp_path / f"wrapper_for_{edited}.py").write_text(code)
    (tmp_path / f"helper_for_{edited}.py").write_text("")
    monkeypatch.syspath_prepend(tmp_path)
    pairs = make_pairs(2)

    def line_with(word):
        def log(line):
            if word in line:
                raise KeyboardInterrupt(line)

        code_of.cache_clear()  # as in a new process
        network = build_network(f"wrapper_for_{edited}:Mine")
        with pytest.raises(KeyboardInterrupt) as stop, noting_doubts(True):
            benchmark(network, pairs, checkpoint=tmp_path / "work", log=log, effort=0.05)
        return str(stop.value)

    line_with("finished")
    assert line_with("expected").startswith("resuming")
    with (tmp_path / f"{edited}_for_{edited}.py").open("a") as file:
        file.write("STRENGTH = 2\n")
    assert line_with("expected").startswith("expected")


def merged(folder, *rows):
    files = [folder / f"{number}.json" for number in range(len(rows))]
    for file, row in zip(files, rows, strict=True):
        write_json(file, row)
    return merged_leaderboard(files)


@pytest.mark.parametrize("change", [{"precision": "bfloat16"}, {"code_hash": "edited"}, {"weights_hash": "tuned"}])
def test_another_network_of_the_same_name_gets_a_row_and_a_name_of_its_own(change, tmp_path):
    (table,) = printed(merged(tmp_path, ROW, ROW | change | {"seed": 1})).values()
    assert table["network"].nunique() == 2


def test_a_repetition_with_a_stronger_perturbation_corrects_its_row(tmp_path):
    (row,) = merged(tmp_path, ROW, ROW | {"worst": 99.0, "options": ROW["options"] | {"path": "elsewhere"}})
    assert (row["worst"], row.get("n_seeds")) == (99, None)


def test_versions_are_not_ranked_together_but_keep_the_places_of_their_columns(tmp_path):
    earlier = next(row for row in read_json(EARLIER) if row["target"] == "hitnet.onnx")
    for files in ([ROW, earlier], [[ROW, earlier | {"target": "other"}]]):
        with pytest.raises(SupError, match="supcore benchmark 2"):
            merged(tmp_path, *files)
    before, today = (list(to_table(merged(tmp_path, row))) for row in (earlier, ROW))
    assert today[: len(before)] == before


@pytest.mark.parametrize(
    ("targets", "code_hash", "count"),
    [
        (("job_1/model.onnx", "job_2/copy.onnx"), None, 1),
        (("job_1/mine.py:build", "job_2/mine.py:build"), "same", 1),
        (("job_1/mine.py:build", "job_2/mine.py:build"), None, 2),
        (("mine.py:plain", "mine.py:defended"), "same", 2),
    ],
)
def test_one_network_is_one_row_wherever_its_file_lay(targets, code_hash, count, tmp_path):
    rows = [ROW | {"target": target, "code_hash": code_hash, "seed": seed} for seed, target in enumerate(targets)]
    assert len(merged(tmp_path, *rows)) == count


def with_curve(row, *errors):
    points = [{"worst": error, "worst_ci": None, "proofs": [{"file": str(error)}]} for error in errors]
    curve = [point | {"epsilon": epsilon} for point, epsilon in zip(points, ("0.005", "0.01", "0.02"), strict=True)]
    return row | points[-1] | {"curve": curve}


def test_of_several_runs_the_largest_error_counts_at_each_epsilon_with_its_proof(tmp_path):
    earlier = {key: value for key, value in ROW.items() if key != "curve"} | {"worst": 70.0, "seed": 2}
    (row,) = merged(tmp_path, with_curve(ROW, 9.0, 20.0, 60.0), with_curve(ROW, 5.0, 30.0, 50.0) | {"seed": 1}, earlier)
    assert [point["worst"] for point in row["curve"]] == [9, 30, 70]
    assert [point["proofs"] for point in row["curve"]] == [[{"file": "9.0"}], [{"file": "30.0"}], ROW["proofs"]]
    assert to_table([row])[["worst_0.005", "worst_0.01", "worst"]].to_numpy().tolist() == [[9, 30, 70]]
    with pytest.raises(SupError, match=r"curve\.0\.worst"):
        merged(tmp_path, with_curve(ROW, -1.0, 20.0, 60.0))
