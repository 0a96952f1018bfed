"""The study of offsets reports how far each deformable convolution moves its samples."""

from dataclasses import replace

import pytest
import torch
from torch import nn

from supcore.data.dataset import StereoDataset, find_pairs
from supcore.evaluation.predictions import Target, with_clean
from supcore.networks import build_network
from supcore.networks.acceleration import accelerate
from supcore.networks.layers.blocks import DeformableConvolution
from supcore.studies import make_study
from tests.configurations import REPOSITORY
from tests.unit.networks.custom.plain import as_users_module

STREETS = REPOSITORY / "resources/streets"
SMALL = {"base_channels": 2, "block_counts": (1, 1, 1, 1), "pooling_sizes": (8, 4, 2, 1), "max_disparity": 16}


def offsets(network):
    """The offsets in the records of the first of two images, by layer."""
    pairs = StereoDataset(find_pairs(STREETS / "left", STREETS / "right")[:2], (32, 64))
    study = make_study("offsets", {})
    target = with_clean(Target(accelerate(network), pairs, batch=2))
    records = study.measure(target, study.conditions(None))
    return records[records["image"] == 0].set_index("layer")["offset"].to_dict()


def test_offsets_are_lengths_in_the_order_of_the_layers_and_masks_do_not_count():
    network = build_network("psmnet_deform6", **SMALL)
    layers = [module for module in network.modules() if isinstance(module, DeformableConvolution)]
    with torch.no_grad():
        for layer, offset in zip(layers, ([3.0, -4.0], [0.0, 1.0]), strict=True):
            layer.offset_conv.weight.zero_()
            layer.offset_conv.bias.copy_(torch.tensor(18 * offset + 18 * [7.0]))
    assert offsets(network) == pytest.approx({0: 3, 1: 5, 2: 1})
    assert offsets(build_network("psmnet", **SMALL)) == {0: 0}


class Deforming(nn.Module):
    """Its offsets depend on the images."""

    def __init__(self):
        super().__init__()
        self.layer = DeformableConvolution(6, 1)

    def forward(self, left, right):
        return 5 + self.layer(torch.cat((left, right), 1))


@pytest.mark.parametrize("predicts_clean", [False, True])
def test_trial_calls_of_a_users_module_do_not_count(predicts_clean):
    torch.manual_seed(0)
    pairs = StereoDataset(find_pairs(STREETS / "left", STREETS / "right")[:1], (32, 64))
    study = make_study("offsets", {})
    module = Deforming()
    target = with_clean(Target(as_users_module(module), pairs))
    target = replace(target, network=as_users_module(module))  # as in a job, it has not been called yet
    if predicts_clean:
        target = replace(target, clean_predictions=True)
    first, second = (study.measure(target, study.conditions(None))["offset"].tolist() for _ in range(2))
    assert first == second
