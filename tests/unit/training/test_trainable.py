"""Only the named layers learn, and get the gradients that they would get in a training of all."""

import copy

import pytest
import torch

from supcore.errors import SupError
from supcore.networks import build_network, load_pretrained
from supcore.training.distributed import freeze_batch_norm
from supcore.training.trainable import freeze_all_but
from tests.unit.networks.small import random_pair, untrained, with_random_norms


@pytest.mark.parametrize("has_frozen_norms", [False, True])
@pytest.mark.parametrize(
    ("name", "layer"), [("psmnet", "feature_extraction.layer1"), ("anynet", "feature_extraction.block0")]
)
def test_named_layers_keep_their_gradients_and_the_others_get_none(name, layer, has_frozen_norms):
    whole = load_pretrained(name, "demo") if name == "psmnet" else with_random_norms(untrained(name))
    partial = copy.deepcopy(whole.requires_grad_())
    freeze_all_but(partial, [f"{layer[:-2]}?{layer[-1]}"])
    views = [view.repeat(2, 1, 1, 1) for view in random_pair(64, 128)]
    for network in (whole, partial):
        network.train()
        if has_frozen_norms:
            freeze_batch_norm(network)
        network(*views).disparity.square().mean().backward()

    learning = [key for key, _ in whole.named_parameters() if key.startswith(layer)]
    assert [key for key, weight in partial.named_parameters() if weight.grad is not None] == learning
    found, expected = (
        torch.cat([each.get_parameter(key).grad.flatten() for key in learning]) for each in (partial, whole)
    )
    assert (found - expected).norm() < 0.03 * expected.norm()  # a few values cross the kink of a ReLU
    torch.testing.assert_close(partial.state_dict(), whole.state_dict(), rtol=1e-3, atol=1e-3)


def test_a_pattern_without_a_layer_is_refused():
    with pytest.raises(SupError, match="'typo' matches no layer with weights; the first ones are: "):
        freeze_all_but(build_network("rtstereonet"), ["typo"])
