"""What the base class does for every network: normalization, padding, cropping, precision and export."""

import pytest
import torch

from supcore.data.dataset import load_pair, to_unit_range
from supcore.data.manifest import StereoSample
from supcore.data.synthetic import write_scenes
from supcore.metrics import d1_error
from supcore.networks import StereoNetwork, StereoOutput, load_pretrained
from tests.unit.networks.small import random_pair, untrained


class Recording(StereoNetwork):
    """Records its input, whose red channel is its disparity; takes values from -1 to 1."""

    image_mean = image_std = (0.5, 0.5, 0.5)
    padding_unit = 12

    def estimate(self, left, right, *, finest_only):
        self.seen = left
        return [left[:, :1], left[:, :1, ::3, ::3]]

    def loss(self, output, target):
        return output.disparity.mean()


@pytest.mark.parametrize("mode", ["zeros", "replicate"])
@pytest.mark.parametrize(
    ("side", "padded", "column", "row"), [("top right", (0, 7, 5, 0), 0, 2), ("centered", (3, 4, 2, 3), 1, 1)]
)
def test_images_are_normalized_and_padded_and_maps_are_cropped(mode, side, padded, column, row, monkeypatch):
    """Centered, odd pixels are at the right and the bottom; a coarser map is cropped to the nearest pixel."""
    monkeypatch.setattr(Recording, "padding_mode", mode)
    monkeypatch.setattr(Recording, "padding_side", side)
    network = Recording()
    image = random_pair(7, 17)[0]
    output = network(image, image)
    scaled = 2 * image - 1
    pad = torch.nn.ZeroPad2d(padded) if mode == "zeros" else torch.nn.ReplicationPad2d(padded)
    torch.testing.assert_close(network.seen, pad(scaled))
    torch.testing.assert_close(output.disparity, scaled[:, :1])
    coarse = network.seen[:, :1, ::3, ::3]
    torch.testing.assert_close(output.auxiliary[0], coarse[..., row : row + 2, column : column + 6])


@pytest.mark.parametrize(
    ("name", "extra", "side", "padded"),
    [
        ("deeppruner", True, 64, 96),
        ("deeppruner", False, 64, 64),
        ("deeppruner_fast", True, 64, 128),
        ("aanet", True, 72, 84),
        ("aanet", False, 72, 72),
        ("psmnet", None, 64, 64),
    ],
)
def test_the_extra_block_can_be_left_out(name, extra, side, padded, monkeypatch):
    """Always by an option; and for training crops, whose batch-norm statistics would include the zeros."""
    options = {} if extra is None else {"extra_padding_block": extra}
    network = untrained(name, **options)
    whole = random_pair(side, side)[0]
    sizes = []

    def estimate(left, right, finest_only):
        sizes.append(left.shape[-1])
        return [left[:, :1]]

    monkeypatch.setattr(network, "estimate", estimate)
    network(whole, whole)
    network.predict(whole, whole)
    network(whole, whole, extra_block=False)
    network(whole[..., 1:], whole[..., 1:], extra_block=False)
    assert sizes == [padded, padded, side, side]


@pytest.fixture(scope="module")
def scenes(tmp_path_factory):
    """Left, right and true disparity of two street scenes, 64×128."""
    rows = write_scenes(tmp_path_factory.mktemp("scenes"), "driving", count=2, image_size=(64, 128), seed=5)
    pairs = [load_pair(StereoSample(**row)) for row in rows]
    left, right = (torch.stack([to_unit_range(getattr(p, view)) for p in pairs]) for view in ("left", "right"))
    return left, right, torch.stack([p.disparity for p in pairs])


@pytest.mark.parametrize("name", ["psmnet", "psmnet_deform25", "aanet", "raft_stereo"])
@pytest.mark.slow
def test_bfloat16_changes_trained_networks_by_less_than_a_twentieth_of_a_pixel(scenes, name):
    """The documented tolerance: 0.05 px on average, 0.1 points of D1. Measured: 0.01 px, 0.01 points."""
    left, right, truth = scenes
    network = load_pretrained(name, "demo")
    full = network.predict(left, right)
    network.precision = "bfloat16"
    half = network.predict(left, right)
    assert half.dtype == torch.float32
    assert 0 < (half - full).abs().mean() < 0.05
    assert (d1_error(half, truth) - d1_error(full, truth)).abs().mean() < 0.1


@pytest.mark.parametrize("name", ["psmnet_deform25", "deeppruner", "aanet", "raft_stereo", "igev_stereo"])
def test_disparities_are_not_rounded_to_bfloat16(name):
    """Which has steps of 1/8 px from 16 px on."""
    network = untrained(name)
    network.precision = "bfloat16"
    output = network(*random_pair(64, 64))
    for disparity in (output.disparity, *output.auxiliary):
        assert disparity.dtype == torch.float32
        assert disparity.isfinite().all()
    positive = output.disparity[output.disparity > 0]
    assert len(positive) > output.disparity.numel() / 4
    assert (positive != positive.to(torch.bfloat16).to(torch.float32)).float().mean() > 0.5


@pytest.mark.parametrize("precision", ["float32", "bfloat16"])
def test_auto_is_the_precision_that_suits_the_device(monkeypatch, precision):
    monkeypatch.setattr(torch.cpu, "get_capabilities", lambda: {"amx_bf16": precision == "bfloat16"}, raising=False)
    network = untrained("mccnn")
    pair = random_pair(16, 40)
    network.precision = precision
    expected = network.predict(*pair)
    network.precision = "auto"
    assert torch.equal(network.predict(*pair), expected)


def test_float32_leaves_a_callers_own_autocast_alone():
    network = untrained("mccnn")
    pair = random_pair(16, 40)
    plain = network.predict(*pair)
    with torch.autocast("cpu", torch.bfloat16):
        assert not torch.equal(network.predict(*pair), plain)


@pytest.mark.slow
def test_an_exported_network_gives_the_same_from_its_file(images, tmp_path):
    network = untrained("mccnn")
    torch.export.save(torch.export.export(network, tuple(images)), tmp_path / "network.pt2")
    output = torch.export.load(tmp_path / "network.pt2").module()(*images)
    assert isinstance(output, StereoOutput)
    assert torch.equal(output.disparity, network(*images).disparity)


@pytest.mark.parametrize(
    ("images", "weights", "tolerance"),
    [
        (torch.float64, torch.float32, 1e-5),
        (torch.float16, torch.float32, 0.5),
        (torch.float32, torch.float64, 1e-4),
        (torch.float16, torch.float16, 0.5),
        (torch.float32, torch.bfloat16, 0.5),
    ],
)
def test_images_and_weights_may_have_any_precision(images, weights, tolerance):
    """NumPy computes in double precision, and people call network.half()."""
    network = load_pretrained("aanet", "demo")
    left, right = random_pair(32, 64)
    expected = network.predict(left, right)
    found = network.to(weights).predict(left.to(images), right.to(images))
    assert (found - expected).abs().median() < tolerance


class OddSides(Recording):
    padding_unit = 8
    padding_remainder = 1
    padding_mode = "replicate"
    padding_side = "bottom right"


@pytest.mark.parametrize(("side", "padded"), [(1, 1), (8, 9), (9, 9), (10, 17)])
def test_a_network_may_ask_for_sides_of_8n_plus_1(side, padded):
    network = OddSides()
    image = random_pair(side, side + 8)[0]
    disparity = network.predict(image, image)
    assert network.seen.shape[-2:] == (padded, padded + 8)
    torch.testing.assert_close(network.seen[..., :side, : side + 8], 2 * image - 1)
    torch.testing.assert_close(disparity, 2 * image[:, :1] - 1)


@pytest.mark.parametrize("sides", [(24, 48), (13, 24), (50, 144)])
def test_a_network_may_have_one_size_and_its_disparities_are_in_pixels_of_the_images(sides):
    network = Recording()
    network.fixed_image_size = (24, 48)
    image = torch.full((1, 3, *sides), 0.75, requires_grad=True)
    disparity = network(image, image).disparity
    assert network.seen.shape[-2:] == (24, 48)
    torch.testing.assert_close(disparity, torch.full((1, 1, *sides), 0.5 * sides[1] / 48))
    assert torch.autograd.grad(disparity.sum(), image)[0][:, 0].all()
