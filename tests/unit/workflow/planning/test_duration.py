"""The time that a run announces follows the jobs that are left, the size of their pairs, and the cores."""

import re

import pytest

from supcore.workflow.launch.timing import timed
from supcore.workflow.planning.duration import Duration
from supcore.workflow.planning.planned_studies import PlannedStudies
from tests.configurations import merged, planned

FILES = ["config/released.yaml", "config/overlays/released/open_data.yaml"]
JOB = ("evaluate_perturbed", {"dataset": "eth3d", "network": "psmnet", "weights": "released"})


def longest(folder, jobs, cores, files=FILES, **changes):
    duration = Duration(PlannedStudies(planned(merged(files, **changes))), lambda **_: folder)
    duration.times["psmnet"] = {"prediction": "10"}
    sentence = duration.sentence(jobs, cores)
    return sentence and int(re.search(r"to (\d+) minutes", sentence)[1])


def test_only_what_is_left_counts(tmp_path):
    paper_size = {"datasets": {"eth3d": {"image_size": [256, 640]}}}
    # 15 pairs under 8 perturbations are 20 minutes, and a slow processor takes half as long again.
    assert longest(tmp_path, [JOB], 2, **paper_size) == 31
    assert longest(tmp_path, [JOB] * 4, 2, **paper_size) == 61
    assert longest(tmp_path, [JOB], 2) == 54
    for number in range(4):
        (tmp_path / f"{number}.cell").touch()
    assert longest(tmp_path, [JOB], 2, **paper_size) == 16


def test_nothing_is_said_of_miniatures_or_of_a_gpu(tmp_path):
    demo = ("evaluate_perturbed", {"dataset": "synthetic_driving", "network": "psmnet", "weights": "demo"})
    assert longest(tmp_path, [demo], 2, files=["config/config.yaml"]) is None
    assert longest(tmp_path, [JOB], 2, device="cuda") is None


@pytest.mark.promise
def test_a_network_of_the_user_is_timed_or_named(tmp_path):
    def said(architecture):
        config = merged(FILES)
        config["networks"]["mine"] = {"architecture": architecture, "weights": {"mine": {"untrained": True}}}
        config["networks"]["mine"]["options"] = {"max_disparity": 4, "values": "0..1"}
        config["evaluation"]["datasets"]["eth3d"]["weights"] = ["released", "mine"]
        config["sups"]["weights"] = ["released", "mine"]
        duration = Duration(PlannedStudies(planned(config)), lambda **_: tmp_path, timed)
        return duration.sentence([JOB, (JOB[0], JOB[1] | {"network": "mine", "weights": "mine"})], 1)

    (tmp_path / "broken.py").write_text("def build(max_disparity=4):\n    raise ValueError\n")
    assert said(f"{tmp_path}/broken.py:build").endswith("plus an unknown time for mine")
    assert said("examples.foreign_network:build").endswith("depending on the CPU")


def test_weights_given_by_path_take_as_long_as_the_same_weights_given_by_name(tmp_path):
    def said(weights):
        config = merged(["examples/compare.yaml"])
        config["networks"] = {"psmnet": {"weights": weights}}
        plan = planned(config)
        jobs = [("train_sup", sup) for sup in plan.all_sups if sup["source"] == "psmnet"]
        return Duration(PlannedStudies(plan), lambda **_: tmp_path).sentence(jobs, 1)

    assert "In addition, each SUP takes 64 more steps or, if its error stays below 50 %, up to 18500" in said("kitti15")
    assert said(str(tmp_path / "psmnet.tar")) == said("kitti15")


def test_the_template_needs_no_timing_and_many_untimed_networks_are_named(tmp_path):
    def said(config):
        timings = []
        plan = planned(config)
        jobs = [("train_sup", sup) for sup in plan.all_sups if sup["source"] in plan.networks]
        sentence = Duration(PlannedStudies(plan), lambda **_: tmp_path, timings.append).sentence(jobs, 1)
        assert not timings
        return sentence

    config = merged(["examples/compare.yaml"])
    config["sups"]["steps"] = 144
    assert said(config).endswith("depending on the CPU")
    config = merged(["examples/compare.yaml"], sups={"steps": 144})
    config["networks"] |= {name: {"architecture": "psmnet", "weights": "demo"} for name in "abcd"}
    assert said(config).endswith("plus an unknown time for a, b, c, d")
