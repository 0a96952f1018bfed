"""Five small networks, with their weights as released, give the disparities and gradients of their authors' code."""

import numpy as np
import pytest
import torch

from supcore.data import StereoDataset, StereoSample, read_pair
from supcore.data.download import load_registry
from supcore.evaluation.disparity_range import disparity_limit
from supcore.metrics import d1_error
from supcore.networks import build_network, load_pretrained, load_weights, save_weights
from supcore.networks.acceleration import accelerate
from supcore.utils.validation.plausibility import noting_doubts
from tests.configurations import REPOSITORY
from tests.released import FILES, released_folders

pytestmark = pytest.mark.parity

REGISTRY = load_registry(REPOSITORY / "config/weights.yaml")


@pytest.mark.parametrize("name", FILES)
def test_disparities_and_gradients_are_the_authors(name, tmp_path):
    """As the workflow runs the network: saved in our format, loaded again, accelerated and frozen."""
    weights, frames = released_folders()
    golden = np.load(weights / f"{name}.golden.npz")
    network = build_network(name)
    with noting_doubts(despite_doubts=True):  # the authors' code lacks the options that we have fitted
        assert load_weights(network, weights / FILES[name]) == []
    save_weights(network, tmp_path / "converted.safetensors")
    network = accelerate(load_pretrained(name, tmp_path / "converted.safetensors")).requires_grad_(False)
    if name == "anynet":
        network.double()  # in float32, some processors round to the other side of a kink: 1.4 % of the gradient

    top, first_column, height, width = golden["crop"]
    files = [frames / f"kitti2015/training/{view}/{golden['frame']}.png" for view in ("image_2", "image_3")]
    views = [view[..., top : top + height, first_column : first_column + width] for view in read_pair(*files)]
    views = [view.clone().requires_grad_() for view in views]
    disparity = network(*views).disparity[0, 0]
    assert np.abs(disparity.detach().numpy() - golden["disparity"]).max() < 0.005

    phase = 0.1 * torch.arange(width) + 0.2 * torch.arange(height).view(-1, 1)
    gradients = torch.autograd.grad((disparity * (1 + 0.5 * torch.sin(phase))).mean(), views)
    for gradient, expected in zip(gradients, (golden["gradient_left"], golden["gradient_right"]), strict=True):
        assert np.linalg.norm(gradient[0].numpy() - expected) < 0.01 * np.linalg.norm(expected)


@pytest.fixture(scope="module")
def cache(tmp_path_factory):
    """A folder of downloads with a link to the user's copies, whose names are not those of the registry."""
    folder = tmp_path_factory.mktemp("downloads")
    (folder / "mine").symlink_to(released_folders()[0])
    return folder


@pytest.fixture(scope="module")
def street():
    """A frame of KITTI 2015 that no table reports, at a size that every network has to pad."""
    folder = released_folders()[1] / "kitti2015/training"
    files = [str(folder / kind / "000002_10.png") for kind in ("image_2", "image_3", "disp_noc_0")]
    pair = StereoDataset([StereoSample(*files)], (158, 516))[0]
    return *pair.views(), pair.disparity[None]


@pytest.mark.parametrize(
    ("name", "weights"),
    [(name, weights) for name in FILES for weights in REGISTRY.weights[name]],
)
def test_every_entry_of_the_registry_finds_its_copy_and_matches_a_street(name, weights, cache, street):
    left, right, truth = street
    disparity = load_pretrained(name, weights, cache=cache).predict(left, right)
    assert d1_error(disparity, truth) < (45 if weights == "sceneflow" else 15)


def test_the_corrected_factor_of_resnet_18_2d_fits_the_ground_truth(cache, street):
    left, right, truth = street

    def median_ratio(**mode):
        disparity = load_pretrained("nvresnet2d", "kitti_raw", cache=cache, **mode).predict(left, right)
        return float((disparity / truth)[truth > 0].median())

    assert median_ratio() == pytest.approx(1, abs=0.02)
    assert median_ratio(as_published=True) == pytest.approx(0.85, abs=0.02)


@pytest.mark.parametrize("name", ["anynet", "rtstereonet"])
def test_align_corners_is_an_option(name, cache, street):
    left, right, _ = street
    maps = []
    for align_corners in (True, False):
        maps.append(load_pretrained(name, "kitti15", cache=cache, align_corners=align_corners).predict(left, right))
    assert (maps[0] - maps[1]).abs().mean() > 0.05


def test_weights_that_have_learned_a_limited_range_are_known(cache):
    assert disparity_limit(load_pretrained("nvresnet2d", "kitti_raw", cache=cache, max_disparity=192)) == 96
