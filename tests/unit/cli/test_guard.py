"""``--guard`` in the commands."""

import json

import pandas as pd
import pytest
from safetensors.torch import load_file

from supcore.networks.guard import FALLBACK_WEIGHTS
from supcore.perturbation import StereoPerturbation
from supcore.utils.files.package_files import shipped_file
from tests.unit.cli.command import DEMO, PAIR, PAIRS, STREETS, refused, supcore

SMALL = ("--image-size", "64x128")
TRUTH = ("--disparity", STREETS / "disparity")


def test_the_guard_lowers_the_error_under_a_sup_of_the_unguarded_network(tmp_path):
    sup = "resources/benchmark_sups/psmnet_tile48_norm002.safetensors"
    errors, clean = {}, {}
    for guard in (), ("--guard",):
        printed = supcore("evaluate", *DEMO, *guard, *PAIRS, *TRUTH, "--sup", sup, "-o", tmp_path / "errors.csv")
        assert ("guarded" in printed.splitlines()[0]) == bool(guard)
        rows = pd.read_csv(tmp_path / "errors.csv").query("reference == 'ground_truth'")
        errors[guard] = rows.groupby("image")["d1"].max()
        clean[guard] = rows.query("source == 'none'")["d1"].mean()
    assert f"Clean D1: {clean[()]:.2f} % without the guard, and {clean['--guard',]:.2f} % with it." in printed
    replaced = rows.groupby("source")["replaced"].mean()
    assert replaced["sup"] > replaced["none"] + 0.2
    assert (errors["--guard",] < errors[()]).all()
    assert errors["--guard",].mean() < errors[()].mean() / 2


def test_the_state_of_each_pair_is_written_without_ground_truth(tmp_path):
    options = ("--corruption", "rig_offset_down:5", "-o", tmp_path / "errors.csv")
    assert "offset (px)" in supcore("evaluate", *DEMO, "--guard", *PAIR, *options)
    offsets = pd.read_csv(tmp_path / "errors.csv").groupby("corruption")["offset"].mean()
    assert offsets.to_dict() == pytest.approx({"none": 0, "rig_offset_down": 2}, abs=0.25)
    assert "give --disparity" in supcore("evaluate", *DEMO, "--guard", *PAIR, *SMALL)


def test_a_sup_records_the_guard(tmp_path):
    supcore("attack", *DEMO, "--guard", *PAIR, *SMALL, "--steps", 2, "-o", tmp_path / "sup.safetensors")
    assert StereoPerturbation.load(tmp_path / "sup.safetensors").left.any()
    assert b"least_range" in (tmp_path / "sup.safetensors").read_bytes()


def test_defend_writes_a_fallback_that_other_commands_accept(tmp_path):
    file, mixed = tmp_path / "fallback.safetensors", tmp_path / "mixed.safetensors"
    supcore("defend", *DEMO, "--guard", *PAIRS, *SMALL, "--steps", 2, "-o", file)
    included, trained = load_file(shipped_file(FALLBACK_WEIGHTS)), load_file(file)
    assert trained.keys() == included.keys()
    assert not trained["filters"].equal(included["filters"])

    supcore("defend", *DEMO, "--guard", "--finished", file, "--original-share", 0.5, "-o", mixed)
    assert load_file(mixed)["filters"].allclose((trained["filters"] + included["filters"]) / 2)
    assert "fallback was trained on" in supcore("evaluate", *DEMO, "--guard", file, *PAIRS, *TRUTH, *SMALL)
    assert all(b"non-commercial" in each.read_bytes() for each in (file, mixed))
    assert "none.safetensors" in refused("evaluate", *DEMO, "--guard", tmp_path / "none.safetensors", *PAIRS, *TRUTH)


def test_a_benchmark_names_the_guard(tmp_path):
    options = ("--image-size", "64x64", "--effort", 0.01, "-o", tmp_path / "result.json")
    said = supcore("benchmark", *DEMO, "--guard", *PAIRS, *TRUTH, *options)
    assert "PSMNet, guarded" in said
    assert "psmnet, guarded: tested by" in said
    assert "--guard" in json.loads((tmp_path / "result.json").read_text())["command"]
