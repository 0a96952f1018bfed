"""Networks give the maps, losses and image gradients of their authors' code; of DeepPruner, see test_deeppruner.py."""

import gzip
import json
import math
from functools import cache

import pytest
import torch

from supcore.networks import build_network
from tests.parity.golden import outcome, pair, published, relative_error, stored_part, tensors

pytestmark = pytest.mark.parity

# Of maps, in pixels: two correct implementations differ by 2e-4 to 5e-4.
TOLERANCE = {"psmnet": 1e-3, "aanet": 2e-3, "gwcnet": 3e-3, "raft": 1e-3, "igev": 1e-3}
ALIGNED, FOUR = {"align_corners": True}, {"iterations": 4}


def tolerance(name):
    return {"atol": next(value for family, value in TOLERANCE.items() if name.startswith(family)), "rtol": 0}


@pytest.mark.parametrize(
    ("name", "file", "case", "size", "seeds", "options"),
    [
        *(
            pytest.param(name, "networks", name, (256, 272), (1, 7), {}, marks=pytest.mark.promise)
            for name in ("psmnet", "psmnet_deform6", "psmnet_deform25")
        ),
        ("aanet", "networks", "aanet", (64, 128), (1, 7), {}),
        ("aanet", "networks_other", "aanet_64x128_align_corners", (64, 128), (1, 7), ALIGNED),
        ("aanet", "networks_other", "aanet_72x136", (72, 136), (2, 8), {}),
        ("aanet_plus", "networks", "aanet_plus", (64, 160), (1, 7), {}),
        ("aanet_plus", "networks_other", "aanet_plus_64x160_align_corners", (64, 160), (1, 7), ALIGNED),
        ("aanet_plus", "networks_other", "aanet_plus_72x164", (72, 164), (2, 8), {}),
        ("gwcnet_g", "networks_modern", "gwcnet_g", (64, 128), (1, 7), {}),
        ("raft_stereo_realtime", "networks_modern", "raft_stereo_realtime", (64, 128), (1, 7), FOUR),
        ("igev_stereo", "networks_modern", "igev_stereo", (64, 160), (1, 7), FOUR),
    ],
)
def test_maps_loss_and_gradients(golden, name, file, case, size, seeds, options):
    expected = tensors(golden / f"{file}.npz", f"{case}/")
    maps, loss, gradients = outcome(published(name, **options), size, seeds)
    assert len(maps) == sum(key.startswith("out_") for key in expected)
    for number, disparity in enumerate(maps):
        wanted = expected[f"out_{number}"]
        if name.startswith("aanet") and number < 2:  # the release cuts too much off the top and the right of these
            found = disparity[..., disparity.shape[-2] - wanted.shape[-2] :, : wanted.shape[-1]]
        else:
            found = stored_part(disparity, wanted)
        torch.testing.assert_close(found, wanted, **tolerance(name))
    torch.testing.assert_close(loss, expected["loss"], rtol=1e-5, atol=0)
    for number, gradient in enumerate(gradients):
        if (wanted := expected.get(f"grad{number}")) is not None:
            bound = 2e-2 if file == "networks_modern" else 1e-2
            assert relative_error(stored_part(gradient, wanted), wanted) < bound


@pytest.mark.parametrize(
    ("name", "size", "iterations"),
    [
        ("gwcnet_gc", (64, 128), None),
        ("raft_stereo", (71, 133), 4),
        ("raft_stereo", (64, 128), 12),
        ("raft_stereo_realtime", (71, 133), 12),
        ("raft_stereo_rvc", (64, 128), 4),
        ("igev_stereo", (71, 133), 4),
    ],
)
@pytest.mark.promise
def test_disparity_loss_and_gradients_in_float64(golden, name, size, iterations):
    """The strict test: rounding hides no wrong gradient. With padding on all sides, and many iterations."""
    case = f"{name}_{size[0]}x{size[1]}" + (f"_iters{iterations}" if iterations else "")
    expected = tensors(golden / "networks_modern.npz", f"{case}/")
    network = published(name, **({"iterations": iterations} if iterations else {}))
    maps, loss, gradients = outcome(network, size, (1, 7) if size == (64, 128) else (2, 8), torch.float64)
    disparity = expected["disparity"].double()
    torch.testing.assert_close(stored_part(maps[-1], disparity), disparity, atol=1e-5, rtol=0)
    torch.testing.assert_close(loss, expected["loss"], rtol=1e-9, atol=0)
    for number, gradient in enumerate(gradients):
        wanted = expected[f"grad{number}"].double()
        assert relative_error(stored_part(gradient, wanted), wanted) < 1e-6


@pytest.mark.parametrize(
    ("name", "file", "case", "size", "seed", "options"),
    [
        ("psmnet", "networks_other", "psmnet_248x264", (248, 264), 2, {}),
        ("psmnet", "networks_other", "psmnet_256x272_align_corners", (256, 272), 1, ALIGNED),
        ("gwcnet_g", "networks_modern", "gwcnet_g_72x136/disparity", (72, 136), 2, {}),
        ("gwcnet_gc", "networks_modern", "gwcnet_gc_72x136/disparity", (72, 136), 2, {}),
    ],
)
@pytest.mark.promise
def test_prediction_with_padding_and_with_align_corners(golden, name, file, case, size, seed, options):
    expected = tensors(golden / f"{file}.npz")[case]
    disparity = published(name, **options).predict(*pair(*size, seed))
    torch.testing.assert_close(stored_part(disparity, expected), expected, **tolerance(name))


@pytest.mark.parametrize(
    "name",
    [
        *("psmnet", "psmnet_deform6", "psmnet_deform25", "deeppruner", "deeppruner_fast", "psmnet_deform25_patchmatch"),
        *("aanet", "aanet_plus", "gwcnet_g", "gwcnet_gc", "igev_stereo"),
        *("raft_stereo", "raft_stereo_realtime", "raft_stereo_rvc"),
    ],
)
def test_names_and_shapes_of_weights_equal_the_release(golden, name):
    expected = json.loads(gzip.decompress((golden / "state_dicts.json.gz").read_bytes()))[name]
    with torch.device("meta"):
        found = {key: list(value.shape) for key, value in build_network(name).state_dict().items()}
    assert found == expected


# ---- initial weights -------------------------------------------------------------------------------------------------
# Standard deviation by the release's rule: normal with variance 2 / (kernel volume × outputs), except for deformable
# kernels, which are uniform within ±1 / sqrt(9 inputs). The last number is the kurtosis minus 1.
WEIGHTS = [
    ("psmnet_deform25", "feature_extraction.firstconv.0.0", 0.0833, 2),
    ("psmnet_deform25", "feature_extraction.layer4.2.conv2.0.offset_conv", 0.0642, 2),
    ("psmnet_deform25", "feature_extraction.layer4.2.conv2.0.deform_conv", 0.0170, 4 / 5),
    ("psmnet_deform25", "classif3.2", 0.2722, 2),
    ("psmnet_deform25_patchmatch", "feature_extraction.layer1.0.conv2.0.deform_conv", 0.0340, 4 / 5),
    ("psmnet_deform25_patchmatch", "ca_disparity_conv.0", 0.2828, 2),
]


@cache
def initial_state(name):
    with torch.random.fork_rng(devices=[]):
        torch.manual_seed(0)
        return build_network(name).state_dict()


@pytest.mark.parametrize(("name", "layer", "std", "spread"), WEIGHTS)
def test_weights_have_the_standard_deviation_of_the_release(name, layer, std, spread):
    """Within four standard errors, each sqrt(spread / n) / 2 of the deviation for n values."""
    weight = initial_state(name)[f"{layer}.weight"]
    tolerance = 4 * math.sqrt(spread / weight.numel()) / 2
    assert float(weight.square().mean().sqrt()) == pytest.approx(std, rel=tolerance + 0.002)


@pytest.mark.parametrize("name", ["psmnet_deform25", "psmnet_deform25_patchmatch"])
def test_only_offsets_start_without_bias(name):
    biases = {key: value.any() for key, value in initial_state(name).items() if key.endswith("offset_conv.bias")}
    assert len(biases) == 25
    assert not any(biases.values())
    others = ("ca_disparity_conv.0", "ca_features_conv.0") if name.endswith("patchmatch") else ()
    assert all(initial_state(name)[f"{layer}.bias"].all() for layer in others)
