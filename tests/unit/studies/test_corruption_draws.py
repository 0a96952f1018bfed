"""The study of corruptions averages each image's errors over the draws of the random ones."""

from dataclasses import replace

import pandas as pd
import torch

from supcore.data.dataset import StereoPair
from supcore.evaluation.predictions import Target
from supcore.evaluation.study_job import StudyJob
from supcore.networks import load_pretrained
from supcore.studies import make_study
from supcore.utils.runtime.seeding import derived_seed
from tests.unit.attack.streets import streets


def test_draws_give_the_mean_of_whole_runs_with_their_seeds():
    network = load_pretrained("psmnet", "demo")
    truths = (torch.full((1, 64, 64), 5.0), torch.zeros(1, 64, 64))  # the second image has no valid pixel
    classes = torch.full((1, 64, 64), 255, dtype=torch.uint8)
    views = zip(*streets(2), truths, strict=True)
    pairs = [StereoPair(left[:, :64, :64], right[:, :64, :64], truth, classes) for left, right, truth in views]
    target = Target(network, pairs, clean_predictions=True, dataset="streets", name="psmnet")
    job = StudyJob("psmnet", lambda: network, [], lambda: iter([target]), (64, 64), [0.02], 0, torch.device("cpu"))

    def records(job, draws):
        settings = {"corruptions": ["shot_noise", "pixelate"], "severities": [], "shared_draws": False, "draws": draws}
        return make_study("corruptions", settings).records(job).astype({"d1": float, "epe": float})

    passes = []
    network.dres1.register_forward_hook(lambda *_: passes.append(1))
    first = records(job, 1)
    assert len(passes) == 2 * 3, "each clean pair is predicted once"
    assert first.query("corruption == 'none' and reference == 'clean'")["d1"].tolist() == [0, 0]
    second = records(replace(job, seed=derived_seed(0, "draw", 1)), 1)
    assert not first.equals(second)
    expected = first.assign(d1=(first["d1"] + second["d1"]) / 2, epe=(first["epe"] + second["epe"]) / 2)
    pd.testing.assert_frame_equal(records(job, 2), expected)
