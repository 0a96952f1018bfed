"""``supcore benchmark`` writes the verdict, and prints it beside the demo's networks."""

import json
import shlex

import pandas as pd
import pytest

from supcore.benchmark import attacks, pool
from supcore.utils.files.package_files import SHIPPED
from tests.unit.benchmark.test_screening import KEY, Locked
from tests.unit.cli.command import HELD_OUT, PAIRS, STREETS, TOY, run, supcore

BENCHMARK = ("benchmark", "--effort", 0.002)
DEFENSE = "tests.unit.benchmark.defenses:Bits"


@pytest.fixture(autouse=True)
def little_effort(monkeypatch):
    """Short attacks."""
    monkeypatch.setattr(pool, "FOLDERS", pool.FOLDERS[1:2])
    monkeypatch.setattr(attacks, "PATTERNS", 1)


@pytest.mark.slow
def test_the_warning_about_a_hidden_gradient_is_printed(tmp_path):
    file = tmp_path / "verdict.json"
    lines = supcore(*BENCHMARK, "--network", DEFENSE, *HELD_OUT, "--image-size", "96x192", "-o", file).splitlines()
    verdict = json.loads(file.read_text())
    assert f"* Bits at least {verdict['worst']:.1f}" in " ".join(lines[3].split())
    assert "Every worst error is a lower bound: a stronger attack may exist." in lines
    assert f"WARNING {verdict['warnings'][0]}" in lines
    assert verdict["target"] == DEFENSE


def test_a_run_does_not_fall_below_the_proofs_of_the_result_that_it_replaces(tmp_path):
    KEY.save(tmp_path / "key.safetensors")
    command = (*BENCHMARK, "--network", f"{Locked.__module__}:Locked", *PAIRS, "--image-size", "96x40")
    for pool_option in (("--pool", tmp_path / "key.safetensors"), ()):
        supcore(*command, *pool_option, "--despite-doubts", "-o", tmp_path / "row.json")
    row = json.loads((tmp_path / "row.json").read_text())
    assert row["worst_attack"].startswith("pool: key")


def test_the_results_of_several_networks_are_written_as_a_list(tmp_path):
    file = tmp_path / "verdicts.json"
    matcher = "examples.semi_global_matching:SemiGlobalMatching"
    networks = ("--network", matcher, "--network", matcher, "--option", "max_disparity=32")
    shown = supcore(*BENCHMARK, *networks, *PAIRS, "--image-size", "64x100", "-o", file)
    assert f"Its clean predictions differ from those of {matcher} in about 0 % of the pixels" in shown
    assert "so these networks are not ranked" in shown
    assert [verdict["target"] for verdict in json.loads(file.read_text())] == [matcher, matcher]


MATCHER = ("--network", "examples.semi_global_matching:SemiGlobalMatching")


def test_without_ground_truth_there_is_no_clean_error_and_the_output_says_so(tmp_path):
    file = tmp_path / "verdict.json"
    options = (*MATCHER, "--option", "max_disparity=32", *PAIRS, "--image-size", "64x100", "-o", file)
    assert "against the clean prediction on 2 of 4 pairs of 64x100" in supcore(*BENCHMARK, *options)
    assert json.loads(file.read_text())["clean"] is None
    assert "against ground truth" in supcore(*BENCHMARK, *options, "--disparity", STREETS / "disparity")
    assert 0 < json.loads(file.read_text())["clean"] < 50


def test_one_network_is_ranked_with_other_options_or_weights(tmp_path):
    files = [tmp_path / "narrow.json", tmp_path / "wide.json"]
    for file, limit in zip(files, (16, 32), strict=True):
        supcore(*BENCHMARK, *MATCHER, "--option", f"max_disparity={limit}", *HELD_OUT, "-o", file)
    assert [f"({file})" in supcore("leaderboard", *files) for file in files] == [True, True]

    before = json.loads(files[0].read_text())
    files[0].write_text(json.dumps(before | {"weights": "before.pth"}))
    files[1].write_text(json.dumps(before | {"weights": "after.pth", "weights_hash": "other"}))
    assert "SemiGlobalMatching (after.pth)" in supcore("leaderboard", *files)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (PAIRS[:2], "Give both --left and --right, or neither."),
        (("--image-size", "96x192"), "--image-size: applies only to your own pairs; pass --left and --right."),
    ],
)
def test_incomplete_options_for_own_pairs_are_refused(options, message):
    done = run("benchmark", "--network", DEFENSE, *options)
    assert done.exit_code == 2
    assert message in done.output


def test_a_row_has_commands_that_repeat_and_confirm_it_and_knows_the_pairs_of_its_weights(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    common = (*TOY, *PAIRS, "--disparity", STREETS / "disparity", "--image-size", "32x64", "--despite-doubts")
    supcore("defend", *common, "--steps", 1, "-o", "my weights.safetensors")
    done = run(*BENCHMARK, *common, "--weights", "my weights.safetensors", "--seed", 1, "--seed=2", "-o", "a b/1.json")
    assert "--seed is given 2 times; using the last value, 2" in done.stderr
    assert "fine-tuned on 1 of the test pairs" in done.stdout  # the other one was held out
    row = json.loads((tmp_path / "a b/1.json").read_text())
    assert f"constant map {row['constant']:.1f}" in " ".join(done.stdout.split())

    assert done.stdout.endswith(f"from {row['clean']:.1f} % to at least {row['curve'][0]['worst']:.1f} %.\n")
    assert row["curve"][-1]["proofs"] == row["proofs"]
    shown = done.stdout.replace(f"{SHIPPED}/", "")  # the file names the library's images without their location
    for point in (row["curve"][0], row):
        (proof,) = point["proofs"]
        assert proof["command"] in shown
        supcore(*shlex.split(proof["command"])[1:], "-o", "errors.csv")
        errors = pd.read_csv("errors.csv").query("source == 'sup' and reference == 'ground_truth'")
        assert errors[["d1", "bad1"]].mean().tolist() == pytest.approx([point["worst"], point["worst_bad1"]], abs=0.05)

    assert shown.index(row["made_by"]) < shown.index(proof["command"])
    (tmp_path / "my weights.safetensors").unlink()
    supcore(*shlex.split(row["made_by"])[1:])
    supcore(*shlex.split(row["command"])[1:], "-o", "a b/2.json")
    repeated = json.loads((tmp_path / "a b/2.json").read_text())
    assert sorted(shlex.split(repeated.pop("made_by"))) == sorted(shlex.split(row.pop("made_by")))
    assert repeated == row
