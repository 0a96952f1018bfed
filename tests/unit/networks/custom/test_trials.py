"""Calls that only try a user's module out leave no trace in counters, random numbers or batch-norm statistics."""

from copy import deepcopy

import pytest
import torch
from torch import nn

from supcore.benchmark.progress import PassCost, Progress, counting_passes
from supcore.networks.acceleration import accelerate
from supcore.networks.passes import Passes
from tests.toy_network import gradients_of_mean
from tests.unit.networks.custom.plain import as_users_module


class Noisy(nn.Module):
    """Draws random numbers in every mode, and counts its calls."""

    def __init__(self):
        super().__init__()
        self.layers = nn.Sequential(nn.Conv2d(6, 4, 3, padding=1), nn.BatchNorm2d(4), nn.Conv2d(4, 1, 1))
        self.calls = 0

    def forward(self, left, right):
        self.calls += 1
        return 5 + self.layers(torch.cat((left, right), 1)) + 1e-4 * torch.rand(())


@pytest.fixture
def views():
    torch.manual_seed(0)
    return torch.rand(2, 2, 3, 16, 32)


@pytest.mark.parametrize("is_training", [False, True])
def test_the_first_call_has_the_effects_of_one_plain_call(views, is_training):
    plain = Noisy().train(is_training)
    network = as_users_module(deepcopy(plain)).train(is_training)
    effects = []
    for function, module in ((plain, plain), (network, network.net)):
        torch.manual_seed(1)
        function(*views)
        effects.append((torch.get_rng_state(), module.state_dict()))
    assert network.net.calls > 1
    torch.testing.assert_close(*effects, rtol=0, atol=0)


def test_the_benchmark_does_not_count_the_comparison_of_kernels(views):
    network = accelerate(as_users_module(Noisy()).requires_grad_(False))
    progress = Progress()
    with counting_passes(network, progress):
        Passes.of(network).errors(*views, torch.ones_like(views[0, :, :1]), seed=0, exact=False)
        gradients_of_mean(network, *views)
    assert progress.done == PassCost(predictions=2, gradients=2)
