"""Iterations, cost lookup, frozen batch norm and weights of RAFT-Stereo and IGEV-Stereo; the gradient of RAFT small."""

import pytest
import torch

from supcore.networks import build_network, load_weights, save_weights
from supcore.networks.finite_differences import slope_ratio
from supcore.networks.layers.cost_lookup import CostPyramid
from tests.unit.networks.small import random_pair, untrained


@pytest.mark.parametrize(("name", "count"), [("raft_stereo", 32), ("raft_stereo_realtime", 7), ("igev_stereo", 32)])
def test_training_has_iterations_of_its_own(name, count):
    with torch.device("meta"):
        network = build_network(name)
    assert network.iterations == count
    assert network.train().iterations == 22


@pytest.mark.parametrize("name", ["raft_stereo", "igev_stereo"])
def test_recomputing_iterations_changes_nothing_but_memory(name):
    gradients = []
    for recompute in (False, True):
        network = untrained(name, recompute=recompute, iterations=2)
        left, right = (view.clone().requires_grad_() for view in random_pair(64, 64))
        network.loss(network(left, right), torch.full((1, 1, 64, 64), 5.0)).backward()
        gradients.append([left.grad, right.grad, *(p.grad for p in network.parameters() if p.grad is not None)])
    assert len(gradients[0]) == len(gradients[1]) > 20
    assert all(map(torch.equal, *gradients, strict=True))


@pytest.mark.parametrize(("name", "moving"), [("raft_stereo", set()), ("igev_stereo", {"corr_stem", "cost_agg"})])
def test_training_updates_only_the_statistics_of_3d_batch_norm(name, moving):
    network = untrained(name).train()
    before = {key: value.clone() for key, value in network.state_dict().items() if "running" in key}
    network(*random_pair(64, 64, batch=2))
    state = network.state_dict()
    assert {key.partition(".")[0] for key, value in before.items() if not torch.equal(value, state[key])} == moving


def test_of_a_norm_with_two_names_the_last_one_is_loaded(tmp_path):
    network = untrained("raft_stereo")
    other = untrained("raft_stereo")
    state = {key: value.clone() for key, value in network.state_dict().items()}
    state["cnet.layer2.0.norm3.weight"] += 1
    state["cnet.layer2.0.downsample.1.weight"] += 2
    torch.save(state, tmp_path / "released.pth")
    load_weights(network, tmp_path / "released.pth")
    save_weights(network, tmp_path / "own.safetensors")
    load_weights(other, tmp_path / "own.safetensors")
    for loaded in (network.state_dict(), other.state_dict()):
        for name in ("norm3", "downsample.1"):
            found = loaded[f"cnet.layer2.0.{name}.weight"]
            assert torch.equal(found, state["cnet.layer2.0.downsample.1.weight"])


@pytest.mark.parametrize("position", [float("nan"), float("inf")])
def test_a_network_that_diverges_gives_nan_and_no_error(position):
    costs = CostPyramid(torch.ones(1, 3, 4, 2, 11), levels=1, radius=2)
    window = costs.window(torch.full((1, 1, 3, 4), position), level=0)
    assert window.isnan().all()


@pytest.mark.parametrize(
    ("name", "side", "options"),
    [
        ("raft_small", 128, {}),
        ("raft_stereo", 64, {"base_channels": 8}),
        ("igev_stereo", 64, {"base_channels": 8, "max_disparity": 32}),
    ],
)
@pytest.mark.slow
def test_the_same_predictions_have_a_true_gradient_if_the_flow_is_not_detached(name, side, options):
    torch.manual_seed(0)
    published = build_network(name, **options, iterations=3).eval().requires_grad_(False).double()
    undetached = build_network(name, **options, iterations=3, detach_flow=False).eval().requires_grad_(False).double()
    undetached.load_state_dict(published.state_dict())
    views = torch.rand(2, 1, 3, side, side, dtype=torch.float64, requires_grad=True)

    maps = [network(*views).disparity for network in (published, undetached)]
    cut, true = (torch.autograd.grad(disparity.mean(), views)[0] for disparity in maps)
    assert torch.equal(*maps)
    assert slope_ratio(undetached.predict, views, true, true - cut, 1e-8) == pytest.approx(1, abs=1e-3)
    assert slope_ratio(published.predict, views, cut, true - cut, 1e-8) != pytest.approx(1, abs=0.1)
