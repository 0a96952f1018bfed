"""A few numbers of each stage, stored with its version: if they move, finished results are stale."""

import numpy as np
import pytest
import torch

from supcore import StereoPerturbation, UniversalAttack, load_pretrained, read_pair
from supcore.attack import PerImageAttack
from supcore.attack.options import per_image_options
from supcore.corruptions import corrupt
from supcore.data.dataset import StereoDataset, find_pairs
from supcore.data.synthetic import render_scene
from supcore.evaluation.intervals import mean_interval
from supcore.metrics import d1_error, end_point_error
from supcore.training import TrainingOptions, train_stereo
from supcore.utils.runtime.stage_versions import VERSIONS
from tests.configurations import REPOSITORY
from tests.toy_network import gradients_of_mean
from tests.unit.networks.custom.test_habits import NAME
from tests.unit.networks.onnx.test_network import export, match

STREETS = REPOSITORY / "resources/streets"
SIZE = (96, 96)


def pair():
    return read_pair(STREETS / "left/street_0.png", STREETS / "right/street_0.png", SIZE)


def images(folder):
    scenes = [render_scene(kind, image_size=(32, 64), seed=0, index=0) for kind in ("driving", "things")]
    left, _ = pair()
    return [*(scene.disparity.mean() for scene in scenes), *(scene.left.std() for scene in scenes), left.diff().std()]


def networks(folder):
    numbers = []
    for name in ("psmnet", "aanet", "raft_stereo"):
        left, right = pair()
        disparity = load_pretrained(name, "demo")(left.requires_grad_(), right).disparity
        (gradient,) = torch.autograd.grad(disparity.mean(), left)
        numbers += [disparity.detach().mean(), gradient.abs().sum()]
    return numbers


def of_foreign(network):
    """The conventions are probed, and the size needs padding."""
    left, right = (view[..., 5:, 3:] for view in pair())
    gradient, _ = gradients_of_mean(network, left, right)
    return [network.predict(left, right).mean(), network.predict(left, right).std(), gradient.abs().sum()]


def modules(folder):
    return of_foreign(load_pretrained(NAME, habits=["own mode", "cuda"], unit="share", values="0..1", bgr=False))


def onnx(folder):
    path = export(lambda left, right: match(right, left) / 16, [(1, 3, 64, 128)] * 2, folder / "model.onnx")
    return of_foreign(load_pretrained(path, values="0..1", bgr=False))


def training(folder):
    pairs = StereoDataset(find_pairs(STREETS / "left", STREETS / "right", STREETS / "disparity"), SIZE)
    recipe = {"steps": 2, "batch": 2, "crop_size": [64, 96], "learning_rate": 1e-4, "checkpoint_every": 1}
    options = TrainingOptions.of_recipe(recipe)
    history = train_stereo(load_pretrained("psmnet", "demo"), pairs, options, checkpoint=folder / "checkpoint")
    return [row["loss"] for row in history]


def attack(folder):
    numbers = []
    for alpha in (None, 0.002):
        sup = StereoPerturbation((16, 16), SIZE, 0.02)
        steps = UniversalAttack(load_pretrained("psmnet", "demo"), sup, alpha, torch.Generator().manual_seed(0))
        numbers += [steps.step(*pair()), steps.step(*pair()), sup.left.abs().mean()]
    return numbers


def evaluation(folder):
    truth = torch.linspace(-10, 150, 400).view(1, 1, 20, 20)
    prediction = truth + 8 * torch.arange(400).sin().view_as(truth)
    return [d1_error(prediction, truth), end_point_error(prediction, truth)]


def studies(folder):
    left, right = pair()
    numbers = []
    for name in ("gaussian_noise", "brightness", "jpeg"):
        numbers.append((corrupt(left[0], name, generator=torch.Generator().manual_seed(0)) - left[0]).abs().mean())
    for name in ("ifgsm", "pgd"):
        perturbed, _ = PerImageAttack(load_pretrained("psmnet", "demo"), 0.02, per_image_options(name, 1))(
            left, right, [0]
        )
        numbers.append((perturbed - left).abs().mean())
    return numbers


def tables(folder):
    return list(mean_interval(np.array([20.0]), np.array([8.0]), 10, highest=100).flatten())


# By stage: its version, and its numbers with that version. Figures have none.
FINGERPRINTS = {
    images: (1, [2.2562, 2.781, 42.52, 40.146, 0.10282]),
    networks: (1, [3.593, 89.567, 3.4598, 68.928, 3.4473, 29.823]),
    modules: (1, [4.2517, 3.2729, 57.838]),
    onnx: (1, [3.7506, 2.5145, 25.822]),
    training: (1, [0.42854, 0.39421]),
    attack: (1, [0.0, 0.14655, 0.02, 0.88354, 0.88483, 0.0001092]),
    evaluation: (1, [62.133, 5.0827]),
    studies: (1, [0.0079736, 0.026699, 0.01665, 0.019964, 0.019969]),
    tables: (16, [14.637, 26.712]),
}


@pytest.mark.parametrize("stage", FINGERPRINTS, ids=lambda stage: stage.__name__)
def test_the_numbers_of_a_stage_move_only_with_its_version(stage, tmp_path):
    version, numbers = FINGERPRINTS[stage]
    measured = [float(number) for number in stage(tmp_path)]
    assert VERSIONS[stage.__name__] == version, f"store the new version here, with {measured}"
    # Processors round differently, and the sign of a small gradient may follow.
    assert measured == pytest.approx(numbers, rel=5e-3), "raise the version in supcore/utils/runtime/stage_versions.py"
