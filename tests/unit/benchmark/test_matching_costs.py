"""The starts on the matching costs."""

import numpy as np
import pytest
import torch

from supcore import StereoPerturbation, load_pretrained
from supcore.attack.screening import SearchContext, SearchPair
from supcore.benchmark.screening.matching_costs import _lead_of_false_match, _moved, has_matching_costs, mislead_costs
from supcore.networks import build_network
from supcore.networks.passes import frozen
from tests.unit.benchmark.test_runner import held_out

pytestmark = pytest.mark.thorough


@pytest.mark.parametrize("move", [-2, 5])
def test_the_views_of_a_moved_scene_match_at_its_reference(move):
    left = torch.rand(1, 3, 2, 40)
    reference = torch.tensor([4.0, 0.0]).view(1, 1, 2, 1).expand(1, 1, 2, 40)
    moved = _moved(SearchPair(left, left.roll(-4, dims=3), reference), move)
    assert moved.reference[0, 0, :, 0].tolist() == [4 + move, 0]
    assert moved.right.roll(4 + move, dims=3)[..., 10:30].equal(left[..., 10:30])


@pytest.mark.slow
def test_the_matching_costs_alone_lead_a_network_too_near_on_another_scene():
    network = load_pretrained("raft_stereo", "demo")
    pairs = held_out((96, 192))
    context = SearchContext(network, [pairs[0]], 0.02)
    tiles, _ = mislead_costs(context, 0.05**0.5, np.random.default_rng(0))
    views = pairs[1].views()
    sup = StereoPerturbation.from_tiles(*tiles, context.size, 0.02)
    change = network.predict(*sup(*views)) - network.predict(*views)
    assert (change > 3).float().mean() > 0.2


@pytest.mark.parametrize("name", ["aanet", "gwcnet_g", "igev_stereo", "mccnn", "nvresnet2d", "raft_small"])
def test_every_network_that_correlates_features_gives_a_gradient_for_both_views(name):
    network = build_network(name)
    assert has_matching_costs(network)
    views = torch.rand(2, 3, 30, 70, requires_grad=True)
    with frozen(network):
        _lead_of_false_match(network, views, torch.full((1, 1, 30, 70), 9.0)).backward()
    assert views.grad.abs().sum(dim=(1, 2, 3)).min() > 0
