"""Pairs of one's own are measured one by one, beside both controls."""

import math
from dataclasses import replace

import pytest
import torch

from supcore.data import read_pair
from supcore.errors import SupError
from supcore.evaluation.conditions import Condition, corrupted, universal, unperturbed
from supcore.evaluation.own_pairs import evaluate_pairs
from supcore.evaluation.own_pairs_summary import summary
from supcore.evaluation.per_image_errors import evaluate
from supcore.metrics import d1_error
from supcore.utils.validation.plausibility import noting_doubts
from tests.toy_network import build_toy


def test_errors_are_those_of_each_pair_and_means_leave_out_those_without_ground_truth(small_network, sup, make_samples):
    samples = [*make_samples(1), *make_samples(2, size=(40, 72), without_truth=(1,))]
    records = evaluate_pairs(small_network, sup, samples)
    rows_per_pair = 1 + 2 + 2  # clean images against ground truth; noise and SUP also against the clean prediction
    assert len(records) == 3 * rows_per_pair
    assert (records["n_valid"] == 0).sum() == 3  # the pair without ground truth

    left, right = read_pair(samples[0].left, samples[0].right)
    clean = small_network.predict(left, right)
    attacked = small_network.predict(*sup(left, right))
    under_sup = records[records["source"] == "sup"]
    first = under_sup[under_sup["reference"] == "clean"].iloc[0]
    assert first["image"].endswith("/0_left.png")  # another pair has the same name
    assert first["d1"] == pytest.approx(float(d1_error(attacked, clean)), abs=1e-4)

    table = summary(records)
    assert table.index.tolist() == ["clean images", "random noise", "SUP"]
    assert math.isnan(table.loc["clean images", ("clean prediction", "D1 (%)")])
    against_truth = under_sup[(under_sup["reference"] == "ground_truth") & (under_sup["n_valid"] > 0)]
    assert len(against_truth) == 2
    assert table.loc["SUP", ("ground truth", "EPE (px)")] == pytest.approx(against_truth["epe"].mean())


def test_a_network_whose_disparities_are_not_finite_is_refused(small_network, sup, make_samples):
    with torch.no_grad():
        small_network.dres0[0][0].weight.fill_(float("nan"))
    with pytest.raises(SupError, match=r"predicts disparities that are not finite .*; check its weights"):
        evaluate_pairs(small_network, sup, make_samples(1))


def test_the_seed_decides_the_noise(small_network, sup, make_samples):
    samples = make_samples(1)
    first = evaluate_pairs(small_network, sup, samples, seed=0)
    again = evaluate_pairs(small_network, sup, samples, seed=0)
    other = evaluate_pairs(small_network, sup, samples, seed=1)
    assert first.equals(again)
    assert errors_under_noise(first) != errors_under_noise(other)


def errors_under_noise(records):
    return records.loc[records["source"] == "noise", "epe"].tolist()


def test_further_metrics_are_shown_once(small_network, sup, make_samples):
    records = evaluate_pairs(small_network, sup, make_samples(1), metrics=["bad1", "bad3", "bad1"])
    table = summary(records)
    names = table.columns.get_level_values(1).unique().tolist()
    assert names == ["D1 (%)", "EPE (px)", "bad1 (%)", "bad3 (%)"]
    attacked = table.loc["SUP", "clean prediction"]
    assert attacked["bad1 (%)"] >= attacked["bad3 (%)"] >= attacked["D1 (%)"]


def test_a_corruption_is_that_of_a_whole_data_set(small_network, sup, make_samples, make_target):
    """Each pair has draws of its own, the same here as in the workflow; clean images stand beside them."""
    samples = make_samples(3)
    records = evaluate_pairs(small_network, sup, samples, corruption=("shot_noise", 5), seed=3)
    corrupted_records = records[records["corruption"] == "shot_noise"]

    target = replace(make_target(samples), network=small_network)
    for source, perturb in {"none": unperturbed, "sup": universal(sup)}.items():
        condition = Condition(source, perturb=corrupted(perturb, "shot_noise", 5, seed=3))
        of_data_set = evaluate(target, [condition])
        of_pairs = corrupted_records[corrupted_records["source"] == source]
        for reference in ("clean", "ground_truth"):
            expected = of_data_set.loc[of_data_set["reference"] == reference, "epe"].tolist()
            measured = of_pairs.loc[of_pairs["reference"] == reference, "epe"].tolist()
            assert measured == pytest.approx(expected, rel=1e-5)

    rows = summary(records).index.tolist()
    assert rows == ["clean images", "shot_noise", "random noise, shot_noise", "SUP, shot_noise"]


def test_a_network_in_training_mode_learns_nothing_from_its_evaluation(sup, make_samples):
    samples = make_samples(1)
    network = build_toy().train()
    with noting_doubts(despite_doubts=True):
        assert evaluate_pairs(network, sup, samples).equals(evaluate_pairs(build_toy(), sup, samples))
    assert network.training
