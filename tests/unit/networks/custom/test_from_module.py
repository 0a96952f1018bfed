"""``from_module`` attacks a module in memory, and leaves it as it was."""

import copy

import pytest
import torch
from torch import nn

from examples.foreign_network import BlockMatcher
from supcore import from_module, load_pretrained, make_sup, read_pair
from supcore.benchmark import benchmark
from supcore.errors import SupError
from supcore.evaluation import evaluate_pairs
from supcore.networks.custom.wrappers import forward_parameters
from tests.configurations import REPOSITORY

OPTIONS = {"values": "0..255", "output": 0, "factor": 1, "padding_unit": 1}
STREETS = REPOSITORY / "resources/streets"
PAIRS = [read_pair(STREETS / "left/street_0.png", STREETS / "right/street_0.png", image_size=(32, 64))]
IMAGES = torch.cat(PAIRS[0])


class Merging(nn.Conv2d):
    """Changes its weight in evaluation mode, as LoRA layers do."""

    def train(self, mode=True):
        if mode != self.training:
            self.weight.data += -0.1 if mode else 0.1
        return super().train(mode)


@pytest.mark.parametrize("layer", [nn.Conv2d, Merging])
@pytest.mark.parametrize("wrapped", [lambda module: module, nn.DataParallel])
def test_a_module_in_training_is_left_as_it_was(layer, wrapped):
    torch.manual_seed(0)
    module = BlockMatcher(8)
    module.filters = nn.Sequential(layer(3, 4, 3, padding=1), nn.BatchNorm2d(4), nn.Dropout(), nn.BatchNorm2d(4))
    module.filters[0].weight.data *= 10  # sharpens the matching
    module.filters[3].eval().requires_grad_(False)
    module.filters[0].weight.grad = gradient = torch.ones(4, 3, 3, 3)
    before = copy.deepcopy(module)

    network = from_module(wrapped(module), **OPTIONS)
    sup = make_sup(network, PAIRS, size=(16, 16), steps=2, progress=False)
    evaluate_pairs(network, sup, [IMAGES.flip(2).unbind()])
    prediction = network.predict(IMAGES, IMAGES)

    assert all(value.equal(before.state_dict()[name]) for name, value in module.state_dict().items())
    assert [layer.training for layer in module.modules()] == [layer.training for layer in before.modules()]
    assert [each.requires_grad for each in module.parameters()] == [each.requires_grad for each in before.parameters()]
    assert module.filters[0].weight.grad is gradient
    assert (gradient == 1).all()
    assert module.filters[0].bias.grad is None
    torch.testing.assert_close(prediction[:, 0], before.eval()(255 * IMAGES, 255 * IMAGES), atol=1e-3, rtol=0)


def test_the_network_follows_later_changes_of_the_module():
    module = BlockMatcher(8)
    network = from_module(module, **OPTIONS)
    network.predict(IMAGES, IMAGES)
    nn.init.zeros_(module.double().filters.weight)
    assert network.predict(IMAGES, IMAGES)[..., 16:].unique().tolist() == [3.5]
    assert module.filters.weight.dtype == torch.float64


@pytest.mark.parametrize(
    "call",
    [
        load_pretrained,
        benchmark,
        lambda module: make_sup(module, PAIRS),
        lambda module: evaluate_pairs(module, None, PAIRS),
    ],
)
def test_a_bare_module_is_refused_with_the_remedy(call):
    with pytest.raises(SupError, match="from_module"):
        call(BlockMatcher(8))


def test_annotations_may_use_names_that_only_a_type_checker_imports():
    class Annotated(BlockMatcher):
        def forward(self, left: Images, right: Images, offset=0) -> Images:  # noqa: F821
            return super().forward(left, right) + offset

    assert forward_parameters(Annotated(8)) == (["offset"], False)
