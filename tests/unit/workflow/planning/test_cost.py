"""The estimate of what a configuration costs follows its jobs, steps and sizes."""

import copy
import csv

import pytest
import yaml

from supcore.workflow.config.configuration import checked_plan
from supcore.workflow.planning.cost import CostEstimate, write_costs
from tests.configurations import REPOSITORY, planned

TIMES = REPOSITORY / "resources/step_times.csv"
# PSMNet's milliseconds for two pairs of 256×640.
_, _STEP, _PREDICTION = (row for row in csv.DictReader(TIMES.read_text().splitlines()) if row["network"] == "psmnet")
STEP, PLAIN_STEP, PREDICTION = map(float, (_STEP["supcore_ms"], _STEP["plain_ms"], _PREDICTION["supcore_ms"]))
CONFIG = yaml.safe_load("""
mode: corrected
image_size: [256, 640]
weights_registry: config/weights.yaml
datasets:
  raw: {layout: kitti_raw, root: /nowhere, splits: {train: ":", named: [a, b, c]}}
  kitti: {layout: kitti2015, root: /nowhere, splits: {train: ":160", validation: "160:"}}
networks:
  psmnet: {weights: {mine: {train: recipe}}}
sups:
  training: {dataset: raw, split: train}
  validation: {dataset: kitti, split: validation}
  weights: [mine]
  sizes: [tile64]
  epsilons: [0.02, 0.01]
  seeds: [0]
  alpha: 0.0001
  batch: 2
  steps: null
  checkpoint_every: 500
evaluation:
  datasets:
    kitti: {split: validation, weights: [mine]}
training:
  recipe:
    datasets: [{dataset: kitti, split: train}]
    validation: [{dataset: kitti, split: validation}]
    crop_size: [128, 640]
    epochs: 300
    batch: 12
""")


def estimated(**changes):
    """Costs by stage of the configuration with other values of ``sups``."""
    config = copy.deepcopy(CONFIG)
    config["sups"] |= changes
    return {cost.stage: cost for cost in CostEstimate(checked_plan(config), TIMES).rows()}


def test_the_times_are_those_of_the_stored_gpu_check():
    assert TIMES.read_text() == (REPOSITORY / "reference_results/gpu/times.csv").read_text()


def test_sups_cost_one_pass_over_the_complete_data_set_each():
    """However large the batch is; stored clean predictions cost a pass forward and save a third of every step."""
    small, large, stored = estimated(), estimated(batch=4), estimated(store_clean=True)
    cost, larger, faster = (costs["optimizing SUPs"] for costs in (small, large, stored))
    assert (cost.jobs, cost.steps) == (2, 2 * 23945)
    assert cost.hours == pytest.approx(2 * 23945 * 1.5 * STEP / 3.6e6, abs=0.01)
    assert larger.milliseconds == pytest.approx(2 * 1.5 * STEP, abs=0.05)
    assert larger.hours == pytest.approx(cost.hours, rel=0.001)
    assert faster.milliseconds == pytest.approx(STEP, abs=0.05)
    assert "predicting training pairs" not in small
    assert (stored["predicting training pairs"].jobs, stored["predicting training pairs"].steps) == (1, 47890)
    assert stored["predicting training pairs"].gigabytes == 31.4  # 4 bytes for each of 256×640 pixels


def test_validation_and_evaluation_cost_their_looks_at_every_pair():
    """A run is validated at its checkpoints and without a perturbation; every SUP, its noise and clean images count."""
    assert estimated(steps=1000)["validating SUPs"].steps == 2 * 40 * (1 + 2)
    assert estimated(steps=1000, further_steps=500)["validating SUPs"].steps == 40 * (1 + 2) + 40 * (1 + 1)
    cost = estimated()["evaluating on kitti"]
    assert (cost.jobs, cost.steps) == (2, 40 * (1 + 2 + 2))
    assert cost.milliseconds == pytest.approx(PREDICTION / 2, abs=0.05)


def test_a_job_that_works_on_two_networks_counts_once():
    config = copy.deepcopy(CONFIG)
    config["networks"]["aanet"] = config["networks"]["psmnet"]
    config["sups"]["sources"] = {"both": {"networks": ["psmnet", "aanet"]}}
    costs = [cost for cost in CostEstimate(checked_plan(config), TIMES).rows() if cost.stage.endswith("SUPs")]
    assert [cost.jobs for cost in costs] == [2, 0, 0, 0]
    assert all(cost.steps > 0 for cost in costs)


def test_studies_cost_their_conditions_and_attacks_on_single_pairs():
    """Two corruptions and none, each on clean images, noise and the SUP; 1 and 3·40 gradient steps at two epsilons."""
    config = copy.deepcopy(CONFIG)
    config["studies"] = {
        "corruptions": {"corruptions": ["jpeg", "brightness"], "sources": ["psmnet"]},
        "per_image": {"sources": ["psmnet"], "attacks": ["fgsm", "pgd"]},
    }
    config["training"]["recipe"]["learning_rate"] = 0.001
    costs = {cost.stage: cost for cost in CostEstimate(planned(config), TIMES).rows()}
    assert costs["evaluating (corruptions)"].steps == 40 * (3 * 3 - 1), "clean predictions are read"
    attack, evaluation = costs["attacking single pairs (per_image)"], costs["evaluating (per_image)"]
    assert (attack.jobs, attack.steps, evaluation.steps) == (1, 40 * 2 * 121, 40 * 2 * 2)
    assert attack.milliseconds == pytest.approx(STEP / 2, abs=0.05)


def test_a_training_costs_its_pairs_by_the_size_of_their_crops():
    cost = estimated()["training networks"]
    assert cost.steps == 300 * 14  # the last batch of an epoch is a small one
    assert cost.hours == pytest.approx(300 * 160 * 1.5 * PLAIN_STEP / 2 / 2 / 3.6e6, abs=0.01)


def test_weights_that_nothing_uses_cost_no_training():
    config = copy.deepcopy(CONFIG)
    config["networks"]["psmnet"]["weights"] |= {"first": {"train": "other"}, "spare": {"train": "recipe"}}
    config["training"]["other"] = config["training"]["recipe"] | {"epochs": 1}
    config["training"]["recipe"] = config["training"]["recipe"] | {"start": {"weights": "first"}}
    rows = CostEstimate(checked_plan(config), TIMES).rows()
    assert [cost.steps for cost in rows if cost.stage == "training networks"] == [300 * 14, 14]


def test_the_sum_names_networks_that_were_not_timed(tmp_path):
    (tmp_path / "times.csv").write_text(TIMES.read_text().replace("psmnet,", "other,"))
    estimate = CostEstimate(checked_plan(CONFIG), tmp_path / "times.csv")
    assert estimate.pairs("raw", "named") == 3
    costs = estimate.rows()
    write_costs(tmp_path / "cost.csv", costs)
    first, *_, last = csv.DictReader((tmp_path / "cost.csv").read_text().splitlines())
    assert (first["hours"], first["basis"]) == ("", "not timed")
    assert (last["hours"], last["basis"]) == ("0", "without psmnet")
