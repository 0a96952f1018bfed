"""Accelerated networks give the results of ordinary ones, up to rounding."""

import copy

import pytest
import torch
from torch import nn

from supcore.networks.acceleration import accelerate
from supcore.networks.acceleration.batch_norm import fold_batch_norm
from supcore.utils.runtime.resume import network_identity
from tests.unit.networks.small import NORMS, RICHEST, SMALL, random_pair, untrained, with_random_norms

CONVOLUTIONS = (nn.Conv2d, nn.Conv3d, nn.ConvTranspose2d, nn.ConvTranspose3d)


def disparity_and_gradient(network):
    """The disparity and its gradient at the left image, in float64 after a pass in the network's own precision."""
    dtype = next(network.parameters()).dtype
    left, right = (view.to(dtype).requires_grad_() for view in random_pair(64, 64))
    torch.manual_seed(0)
    disparity = network(left, right).disparity
    (gradient,) = torch.autograd.grad(disparity.square().mean(), left)
    return [disparity.detach().double(), gradient.double()]


@pytest.mark.thorough
@pytest.mark.parametrize("name", RICHEST)
@pytest.mark.promise
def test_accelerated_networks_predict_the_same(name):
    """In float64 with the same gradients; in float32, where rounding changes them, with errors of the same size."""
    network = with_random_norms(untrained(name))
    exact = disparity_and_gradient(copy.deepcopy(network).double())
    accelerated = disparity_and_gradient(accelerate(copy.deepcopy(network).double()))
    torch.testing.assert_close(accelerated, exact, rtol=1e-6, atol=1e-8)

    torch.manual_seed(0)
    error_before = network.predict(*random_pair(64, 64)) - exact[0]
    error_after = disparity_and_gradient(accelerate(network))[0] - exact[0]
    assert error_after.norm() <= 10 * error_before.norm()


@pytest.mark.parametrize("name", SMALL)
def test_accelerated_networks_have_no_batch_norm_and_weights_in_their_plain_layout(name):
    """A norm that does not follow its convolution in a Sequential must be in the attribute ``norms`` of its module."""
    modules = dict(accelerate(untrained(name)).named_modules())
    norms = {path for path, module in modules.items() if isinstance(module, NORMS)}
    norms.discard("cost_agg.conv1_up.bn")  # of IGEV-Stereo, never used
    if name in ("anynet", "rtstereonet"):  # the first layer of a block: before its convolution, with a ReLU between
        norms = {path for path in norms if not path.endswith(".0")}
    assert not {path for path in norms if not path.endswith(".norm3")}  # downsample.1, by another name
    weights = [module.weight for module in modules.values() if isinstance(module, CONVOLUTIONS)]
    assert weights
    assert len(nn.utils.parameters_to_vector(weights))  # which takes a view, as pruning does


def test_networks_from_elsewhere_stay_as_they_are():
    network = untrained("psmnet")
    network.architecture = "their_module:TheirNetwork"
    types_before = [type(module) for module in network.modules()]
    accelerate(network)
    assert [type(module) for module in network.modules()] == types_before
    weights = [module.weight for module in network.modules() if isinstance(module, nn.Conv3d)]
    assert not any(weight.is_contiguous(memory_format=torch.channels_last_3d) for weight in weights)


@pytest.mark.parametrize("name", ["anynet", "rtstereonet"])
def test_folding_nested_norms_keeps_the_identity_in_stored_checkpoints(name):
    network = with_random_norms(untrained(name))
    as_released = fold_batch_norm(copy.deepcopy(network), nested=False)
    accelerate(accelerate(network))
    assert len(network.state_dict()) < len(as_released.state_dict())
    assert network_identity(network) == network_identity(as_released)
