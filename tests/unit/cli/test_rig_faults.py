"""``supcore evaluate --corruption rig`` prints the tolerance table of a network."""

import pandas as pd

from tests.unit.cli.command import PAIR, STREETS, TOY, run, supcore

EVALUATE = ("evaluate", *TOY, *PAIR, "--image-size", "32x64", "--despite-doubts")


def test_the_table_needs_neither_a_sup_nor_ground_truth(tmp_path):
    printed = " ".join(supcore(*EVALUATE, "--corruption", "rig", "-o", tmp_path / "errors.csv").split())
    assert "offset (px) roll (°) scale (%) exposure (stops) blur (px)" in printed
    assert "Pixels refer to the resized images of 32 × 64 px." in printed
    assert "ground truth" not in printed
    assert "D1 (%)" not in printed
    errors = pd.read_csv(tmp_path / "errors.csv")
    assert errors[errors["corruption"].str.startswith("rig_")].groupby(["corruption", "severity"]).ngroups == 9 * 5


def test_with_ground_truth_the_table_begins_with_the_error_without_a_fault(tmp_path):
    truth = ("--disparity", STREETS / "disparity/street_0.png")
    printed = supcore(*EVALUATE, *truth, "--corruption", "rig", "-o", tmp_path / "errors.csv")
    clean = pd.read_csv(tmp_path / "errors.csv").query("corruption == 'none' and reference == 'ground_truth'")
    row = printed.partition("blur (px)\n")[2].splitlines()[0]
    assert row.split()[-6] == f"{clean['d1'].item():.1f}"


def test_a_group_has_no_severity():
    assert "rig is a group, which has no severity; remove :2" in run(*EVALUATE, "--corruption", "rig:2").stderr
