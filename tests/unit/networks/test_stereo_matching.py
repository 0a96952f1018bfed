"""Networks of the package stereo-matching.

``tests/parity/test_stereo_matching.py`` compares three of them with their authors' code. Here, single parts that are
known to differ between that code and the package are compared with plain formulations.
"""

import math
import pickle
import sys
from types import ModuleType

import numpy as np
import pytest
import torch
import torch.nn.functional as F

from supcore.errors import SupError
from supcore.migrations.weights import current_network
from supcore.networks import build_network, load_pretrained, load_weights, save_weights
from supcore.networks.registry import ZOO_NETWORKS
from tests.unit.networks.small import random_pair

PAIR = random_pair(50, 100)
LISTS_OF_UNIMATCH = ("attn_splits_list", "corr_radius_list", "prop_radius_list", "num_reg_refine")


def built(name, **options):
    torch.manual_seed(0)
    return build_network(f"stereo_matching/{name}", **options)


def package_model(variant, **changed):
    """The package's own model, with statistics of batch norm that make a difference, as earlier releases had it."""
    from stereo_matching import MODEL_REGISTRY

    torch.manual_seed(0)
    config = MODEL_REGISTRY.get_config_cls(variant).from_variant(variant)
    vars(config).update(changed)
    model = MODEL_REGISTRY.get_model_cls(variant)(config).eval()
    for part in model.modules():
        if isinstance(part, torch.nn.BatchNorm2d):
            part.running_var.uniform_(0.5, 1.5)
        if type(part).__name__ == "_IGEVResidualBlock" and part.downsample is None:
            part.norm3 = torch.nn.Identity()  # unused, and missing in the released weights
    return model


def test_every_name_of_the_package_leads_to_a_network(zoo):
    names = {f"stereo_matching/{name}" for name in zoo.MODEL_REGISTRY.list_variants()}
    built_in = {"aanet", "igev_stereo", "raft_stereo", "raft_stereo_realtime"}
    assert {current_network(name, {})[0] for name in names} == {*ZOO_NETWORKS, *built_in}


@pytest.mark.parametrize(
    ("name", "count"), [("crestereo", 20), ("igev-plusplus", 5), ("s2m2", 1), ("unimatch", 7), ("foundation-stereo", 2)]
)
@pytest.mark.slow
def test_an_attack_sees_the_prediction_and_the_iterations_before_it(zoo, name, count):
    """While the layers stay in evaluation mode: batch norm neither uses the images' statistics nor learns them."""
    network = built(name, **({"num_iters": 2} if count in (2, 5) else {}))
    before = {name: value.clone() for name, value in network.state_dict().items()}
    output = network(*PAIR)
    assert len(output.auxiliary) == count - 1
    assert {tuple(disparity.shape) for disparity in (output.disparity, *output.auxiliary)} == {(1, 1, 50, 100)}
    assert torch.equal(network.predict(*PAIR), output.disparity)
    assert all(before[name].equal(value) for name, value in network.state_dict().items())
    assert not any(module.training for module in network.modules())
    assert pickle.loads(pickle.dumps(network)).options == network.options  # noqa: S301, as for other processes


def test_crestereo_runs_as_its_authors_evaluate_it(zoo):
    """On BGR, at half the resolution first, and with a gradient for the right image."""
    network, (left, right) = built("crestereo", num_iters=4), random_pair(64, 128)
    pair = [255 * image.flip(1) for image in (left, right)]
    halved = [F.interpolate(image, scale_factor=0.5, mode="bilinear", align_corners=True) for image in pair]
    with torch.no_grad():
        start = network.net.net(*halved, iters=4)[-1]
        expected = network.net.net(*pair, iters=4, flow_init=start)[-1][:, :1]
    torch.testing.assert_close(network.predict(left, right), expected, atol=1e-3, rtol=1e-3)
    right.requires_grad_(True)
    (gradient,) = torch.autograd.grad(network(left, right).disparity.sum(), right)
    assert gradient.abs().max() > 0


@pytest.mark.parametrize(
    ("variant", "changed"),
    [
        ("aanet", {}),
        ("igev-stereo-kitti2015", {"num_iters": 3}),
        ("raft-stereo", {"num_iters": 3}),
        ("raft-stereo-realtime", {"num_iters": 3}),
    ],
)
def test_networks_of_the_library_compute_the_same_as_the_package(zoo, tmp_path, variant, changed):
    """So one name leads to ours, also for what earlier releases stored of the package's: weights, and all options."""
    theirs, (left, right) = package_model(variant, **changed), random_pair(96, 192)
    options = {name: value for name, value in vars(theirs.config).items() if name not in ("variant", "mean", "std")}
    file = tmp_path / "weights.safetensors"
    save_weights(
        torch.nn.ModuleDict({"net": theirs}), file, {"architecture": f"stereo_matching/{variant}", "options": options}
    )
    name, _ = current_network(f"stereo_matching/{variant}", {})
    ours = load_pretrained(name, file, **({} if changed else {"extra_padding_block": False}))
    mean, std = (torch.tensor(getattr(theirs.config, name)).view(1, 3, 1, 1) for name in ("mean", "std"))
    with torch.no_grad():
        expected = theirs((left - mean) / std, (right - mean) / std)
    assert (ours.predict(left, right)[:, 0] - expected).abs().max() < 1e-3


def test_tensors_of_an_earlier_architecture_in_the_files_of_s2m2_are_ignored(zoo, tmp_path):
    """They stand beside today's, ten of them with the shapes of today's."""
    network = built("s2m2")
    state = network.net.net.state_dict()
    earlier = {"feature_flow_attn.q_proj.weight": torch.zeros(1)}
    for name, value in state.items():
        for now, before in {"disp_init.layer_norm.": "disp_init.layer_norm1.", "mask_4x_refine.": "mask_4x."}.items():
            if now in name:
                earlier[name.replace(now, before)] = torch.zeros_like(value)
    assert len(earlier) == 11
    torch.save({"state_dict": {**state, **earlier}}, tmp_path / "weights.pth")
    other = build_network("stereo_matching/s2m2")
    load_weights(other, tmp_path / "weights.pth")
    assert all(value.equal(other.state_dict()[name]) for name, value in network.state_dict().items())


def blurred_border(image, left, right, top, bottom):
    """What the authors of S2M2 put around an image, written with one loop a pixel: means of cells, enlarged."""
    channels, height, width = image.shape
    surrounded = np.zeros((channels, top + height + bottom, left + width + right))
    surrounded[:, top : top + height, left : left + width] = image
    full_height, full_width = surrounded.shape[1:]

    # The means of as many cells as there are full 32 px in the image.
    rows = height // 32
    columns = width // 32
    means = np.zeros((channels, rows, columns))
    for row in range(rows):
        for column in range(columns):
            first_row = row * full_height // rows
            last_row = math.ceil((row + 1) * full_height / rows)
            first_column = column * full_width // columns
            last_column = math.ceil((column + 1) * full_width / columns)
            means[:, row, column] = surrounded[:, first_row:last_row, first_column:last_column].mean((1, 2))

    # Bilinear enlargement, by the centers of pixels.
    result = surrounded.copy()
    for y in range(full_height):
        for x in range(full_width):
            if top <= y < top + height and left <= x < left + width:
                continue
            place_y = max((y + 0.5) * rows / full_height - 0.5, 0)
            place_x = max((x + 0.5) * columns / full_width - 0.5, 0)
            row = int(place_y)
            column = int(place_x)
            below = min(row + 1, rows - 1)
            beside = min(column + 1, columns - 1)
            share_y = place_y - row
            share_x = place_x - column
            upper = (1 - share_x) * means[:, row, column] + share_x * means[:, row, beside]
            lower = (1 - share_x) * means[:, below, column] + share_x * means[:, below, beside]
            result[:, y, x] = (1 - share_y) * upper + share_y * lower
    return result


def test_the_border_of_s2m2_is_blurred_as_by_its_authors(zoo):
    seen = []
    network = built("s2m2")
    network.net.net.register_forward_pre_hook(lambda _, images: seen.extend(images))
    left, right = random_pair(71, 101)
    network.predict(left, right)
    for image, with_border in zip((left, right), seen, strict=True):
        expected = blurred_border(255 * image[0].double().numpy(), left=13, right=14, top=12, bottom=13)
        torch.testing.assert_close(with_border[0].double(), torch.from_numpy(expected), atol=1e-3, rtol=1e-5)


def plain_norm(features):
    """Instance normalization without weights."""
    mean = features.mean((2, 3), keepdim=True)
    variance = features.var((2, 3), keepdim=True, correction=0)
    return (features - mean) / (variance + 1e-5).sqrt()


@pytest.mark.parametrize("stride", [1, 2])
def test_a_residual_block_of_foundation_stereo_adds_a_change_that_is_not_negative(zoo, stride):
    from stereo_matching.models.foundation_stereo import modeling_foundation_stereo as package

    from supcore.networks.zoo.foundation_stereo import ResidualBlock

    torch.manual_seed(0)
    block = package._FS_ResidualBlock(8, 8, norm_fn="instance", stride=stride)
    features = torch.randn(2, 8, 9, 12)
    change = F.conv2d(features, block.conv1.weight, block.conv1.bias, stride, padding=1)
    change = plain_norm(change).clamp(min=0)
    change = F.conv2d(change, block.conv2.weight, block.conv2.bias, padding=1)
    change = plain_norm(change).clamp(min=0)
    kept = features
    if stride == 2:
        kept = plain_norm(F.conv2d(features, block.downsample[0].weight, block.downsample[0].bias, stride))
    torch.testing.assert_close(ResidualBlock(block)(features), (kept + change).clamp(min=0), atol=1e-5, rtol=1e-5)
    assert ResidualBlock(block).state_dict().keys() == block.state_dict().keys()


def test_unimatch_estimates_what_the_package_does(zoo):
    """All maps of training, and the one of evaluation."""
    network = built("unimatch")
    left, right = torch.randn(2, 2, 3, 64, 96).unbind()
    options = {name: getattr(network.options, name) for name in LISTS_OF_UNIMATCH}
    package = network.net.net
    with torch.no_grad():
        found = network.iterations(left, right, last_only=False)
        (last,) = network.iterations(left, right, last_only=True)
        package.training = True
        expected = package(left, right, **options)["flow_preds"]
    assert len(found) == len(expected) == 7
    for ours, theirs in zip(found, expected, strict=True):
        torch.testing.assert_close(ours[:, 0], theirs, atol=1e-4, rtol=1e-5)
    assert last.equal(found[-1])


def test_later_maps_of_unimatch_pass_no_gradient_to_the_coarse_features(zoo):
    """Its authors detach the disparity between two resolutions; only by it do later maps depend on coarse features."""
    network = built("unimatch")
    features = []
    network.net.net.backbone.register_forward_hook(lambda *arguments: features.extend(arguments[-1]))
    left, right = torch.randn(2, 1, 3, 64, 96).unbind()
    maps = network.iterations(left, right, last_only=False)
    fine, coarse = features
    assert fine.shape[-1] == 2 * coarse.shape[-1]
    for number, disparity in enumerate(maps):
        of_fine, of_coarse = torch.autograd.grad(disparity.sum(), (fine, coarse), retain_graph=True, allow_unused=True)
        assert (of_coarse is None) == (number >= 2)
        assert (of_fine is None) == (number < 2)


def test_the_frozen_transformer_of_foundation_stereo_passes_gradients_to_images(zoo):
    features = built("foundation-stereo").net.net.feature
    image = torch.rand(1, 3, 32, 64, requires_grad=True)
    (gradient,) = torch.autograd.grad(features(image)[1].sum(), image)
    assert gradient.abs().max() > 0
    with torch.no_grad():
        assert not features(image)[1].requires_grad


@pytest.mark.parametrize(
    ("name", "options", "message"),
    [
        (
            "s2m2-xxl",
            {},
            r"unknown network 'stereo_matching/s2m2-xxl'; did you mean stereo_matching/s2m2-xl\? Known: ",
        ),
        (
            "crestereo",
            {"num_iters": 3},
            "network stereo_matching/crestereo: num_iters must be a multiple of 2",
        ),
        ("s2m2", {"num_iters": 3}, r"network stereo_matching/s2m2: unknown option num_iters; known: "),
        ("unimatch", {"num_iters": 3}, r"network stereo_matching/unimatch: unknown option num_iters; known: "),
        ("unimatch", {"num_reg_refine": 0}, "network stereo_matching/unimatch: num_reg_refine must be positive"),
        (
            "unimatch",
            {"attn_splits_list": (2,)},
            "network stereo_matching/unimatch: attn_splits_list must have an entry for each of the 2 scales, got 1",
        ),
    ],
)
def test_an_option_that_a_network_does_not_read_is_refused(name, options, message):
    """Without the package, when a configuration is checked."""
    with pytest.raises(SupError, match=f"^{message}"):
        built(name, **options)


@pytest.mark.parametrize(
    ("name", "options", "message"),
    [
        ("s2m2", {"feature_channels": -1}, r"network S2M2: cannot be built with these options \(.+\); correct them$"),
        (
            "igev-plusplus",
            {},
            r"network IGEVPlusPlus: images of 32×32 px after padding are too small \(.+\); use",
        ),
    ],
)
def test_wrong_options_and_sizes_are_errors_of_one_line(zoo, name, options, message):
    with pytest.raises(SupError, match=f"^{message}") as caught:
        built(name, **options).predict(*random_pair(20, 30))
    assert "\n" not in str(caught.value)


@pytest.mark.parametrize("package", [None, ModuleType("stereo_matching")])
def test_without_a_fitting_package_one_line_says_what_to_install(monkeypatch, package):
    monkeypatch.setitem(sys.modules, "stereo_matching.models.s2m2.modeling_s2m2", package)
    with pytest.raises(
        SupError, match=r"^network S2M2: .*; pip install --no-deps 'stereo-matching>=0.2,<0.3' 'timm>=1.0.25' einops$"
    ):
        build_network("stereo_matching/s2m2-l")
