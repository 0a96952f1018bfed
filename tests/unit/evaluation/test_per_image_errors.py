"""Per-image records: what they hold is what the tables are made of."""

import re
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
import torch

from supcore.attack.options import Goal
from supcore.errors import SupError
from supcore.evaluation.columns import CONDITION
from supcore.evaluation.conditions import Condition, universal
from supcore.evaluation.per_image_errors import ERRORS, evaluate, write_records
from supcore.evaluation.predictions import predict_clean
from supcore.metrics import d1_error, end_point_error, target_success, valid_pixels

pytestmark = pytest.mark.thorough

WITHOUT_TRUTH = 2  # index of a pair


@pytest.fixture(scope="module")
def target(make_target, make_samples):
    """A network, five pairs of which one has no ground truth, and the clean predictions."""
    return make_target(make_samples(5, seed=4, without_truth=(WITHOUT_TRUTH,)))


@pytest.fixture(scope="module")
def records(target, attack):
    """The errors of clean and of attacked images, which are evaluated in batches of two."""
    return evaluate(target, [Condition("none"), attack])


def test_clean_images_are_compared_with_the_ground_truth_only(records):
    assert list(records.columns) == [*CONDITION, *ERRORS]
    images = records.groupby(["source", "reference"])["image"].apply(list).to_dict()
    assert images == {
        ("none", "ground_truth"): [0, 1, 2, 3, 4],
        ("noise", "ground_truth"): [0, 1, 2, 3, 4],
        ("noise", "clean"): [0, 1, 2, 3, 4],
    }
    assert set(records["dataset"]) == {"street"}
    assert set(records["target"]) == {"psmnet"}


def test_records_equal_the_metrics_against_every_reference(target, attack, noise):
    records = evaluate(replace(target, batch=1), [Condition("none"), attack])
    clean_predictions = torch.from_numpy(np.load(target.clean_predictions))
    for row in records.to_dict("records"):
        pair = target.pairs[row["image"]]
        clean = clean_predictions[row["image"]][None]
        disparity = clean if row["source"] == "none" else target.network.predict(*noise(*pair.views()))
        reference = clean if row["reference"] == "clean" else pair.disparity[None]
        assert row["n_valid"] == int(valid_pixels(reference).sum())
        if row["n_valid"] > 0:
            assert row["d1"] == d1_error(disparity, reference).item()
            assert row["epe"] == end_point_error(disparity, reference).item()
        else:  # 0 would pull the mean down, and a missing row would shift images against each other
            assert np.isnan(row["d1"])
            assert np.isnan(row["epe"])
    assert records.loc[records["reference"] == "clean", "epe"].min() > 0


def test_rows_go_by_label_then_reference_then_image_whatever_the_order_of_conditions(target, attack):
    """The labels of a study have columns of their own, before the errors."""
    snow = replace(attack, labels={"corruption": "snow"})
    fog = replace(attack, labels={"corruption": "fog"})
    records = evaluate(target, [snow, fog])
    assert list(records.columns) == [*CONDITION, "corruption", *ERRORS]
    assert records["corruption"].tolist() == ["fog"] * 10 + ["snow"] * 10
    assert records["reference"].tolist() == (["clean"] * 5 + ["ground_truth"] * 5) * 2
    assert records["image"].tolist() == [0, 1, 2, 3, 4] * 4
    pd.testing.assert_frame_equal(records, evaluate(target, [fog, snow]))


def test_written_records_repeat_byte_by_byte_with_six_decimals(target, attack, records, tmp_path):
    write_records(records, tmp_path / "a.csv")
    write_records(evaluate(target, [Condition("none"), attack]), tmp_path / "b.csv")
    text = (tmp_path / "a.csv").read_text()
    assert text == (tmp_path / "b.csv").read_text()
    assert text.startswith("dataset,target,source,size,epsilon,seed,reference,image,d1,epe,n_valid\n")
    assert ",ground_truth,2,,,0\n" in text
    assert re.search(r"^street,psmnet,noise,tile8x16,0\.05,0,clean,0,\d+\.\d{6},\d+\.\d{6},2048$", text, re.MULTILINE)


# ---- stored clean predictions ----------------------------------------------------------------------------------------
def replace_bytes(before, after):
    """Damage to a file."""
    return lambda path: path.write_bytes(path.read_bytes().replace(before, after, 1))


def save_ones(*shape):
    return lambda path: np.save(path, np.ones(shape, np.float32))


@pytest.mark.parametrize(
    ("damage", "message"),
    [
        (lambda path: path.unlink(), "clean predictions cannot be read"),
        (lambda path: path.write_bytes(b"text"), "clean predictions cannot be read"),
        (lambda path: path.write_bytes(path.read_bytes()[:-100]), "clean predictions cannot be read"),
        (replace_bytes(b"}", b"]"), "clean predictions cannot be read"),
        (replace_bytes(b"<f4", b"<,4"), "clean predictions cannot be read"),
        (lambda path: np.savez(path.open("wb"), a=np.zeros(3)), "clean predictions cannot be read"),
        # Left over from an earlier split; images would be compared with those of other scenes.
        (save_ones(4, 1, 32, 64), r"contains float32 \(4, 1, 32, 64\), not predictions \(5, 1, 32, 64\)"),
        (save_ones(5, 32, 64), r"contains float32 \(5, 32, 64\), not predictions"),
    ],
)
def test_missing_damaged_or_other_predictions_are_refused(target, tmp_path, damage, message):
    path = tmp_path / "clean.npy"
    path.write_bytes(target.clean_predictions.read_bytes())
    damage(path)
    with pytest.raises(SupError, match=rf"clean\.npy: {message}"):
        evaluate(replace(target, clean_predictions=path), [Condition("none")])


def test_prediction_that_fails_leaves_no_file(target, tmp_path):
    broken = replace(target, pairs=[target.pairs[0], None], clean_predictions=tmp_path / "new.npy", batch=1)
    with pytest.raises(AttributeError):
        predict_clean(broken)
    assert not list(tmp_path.iterdir())


# ---- targeted SUPs ---------------------------------------------------------------------------------------------------
NEARER = Goal(shift=5.0)
TWICE = Goal(scale=2.0)
BEHIND_THE_CAMERA = Goal(shift=-99.0)  # no disparity is positive


def test_predictions_are_compared_with_what_the_goal_makes_of_the_clean_one(make_target, make_samples, noise):
    target = make_target(make_samples(2, seed=4))
    conditions = [
        Condition("none", labels={"goal": str(goal)}, goal=goal) for goal in (NEARER, TWICE, BEHIND_THE_CAMERA)
    ]
    conditions.append(Condition("x", "tile8x16", "0.05", "0", universal(noise), {"goal": str(NEARER)}, NEARER))
    records = evaluate(target, conditions)
    records = records[records["reference"] == "goal"].set_index(["goal", "source", "image"])

    clean_predictions = torch.from_numpy(np.load(target.clean_predictions))
    for index in range(2):
        clean = clean_predictions[index][None]
        for goal in (NEARER, TWICE):
            row = records.loc[(str(goal), "none", index)]
            assert row["success"] == target_success(clean, goal.disparity(clean)).item()
            assert row["epe"] == end_point_error(clean, goal.disparity(clean)).item()

        row = records.loc[(str(NEARER), "none", index)]
        assert row["success"] == 0
        assert row["epe"] == pytest.approx(5)

        row = records.loc[(str(BEHIND_THE_CAMERA), "none", index)]
        assert row["n_valid"] == 0
        assert pd.isna(row["success"])

        attacked = target.network.predict(*noise(*target.pairs[index].views()))
        row = records.loc[(str(NEARER), "x", index)]
        assert row["epe"] == pytest.approx(end_point_error(attacked, clean + 5).item(), abs=1e-3)
