"""``supcore.defend`` trains the guard of a user's model in place, and leaves everything else as it was."""

import copy

import pytest
import torch
from torch import nn

from supcore import defend, from_module, guard
from supcore.data import StereoDataset, find_pairs
from supcore.errors import SupError
from supcore.networks import save_weights
from supcore.training.defaults import THOROUGH, guard_settings
from supcore.utils.files.tensors import read_tensors
from supcore.utils.validation.plausibility import noting_doubts
from tests.configurations import REPOSITORY
from tests.toy_network import build_toy

pytestmark = pytest.mark.thorough

STREETS = REPOSITORY / "resources/streets"
SIZE = (32, 64)
GENTLE = {"batch": 2, "learning_rate": 1e-5}  # the labels of an untrained model would harm the guard


@pytest.fixture(autouse=True)
def _despite_doubts():
    with noting_doubts(despite_doubts=True, warn=lambda text: None):
        yield


@pytest.fixture(scope="module")
def items():
    pairs = StereoDataset(find_pairs(STREETS / "left", STREETS / "right"), SIZE)
    return [{"a": pairs[index].left, "b": pairs[index].right} for index in range(len(pairs))]


def read(item):
    return item["a"], item["b"]


class Model(nn.Module):
    def __init__(self):
        super().__init__()
        self.matcher = build_toy()

    def forward(self, left, right):
        return self.matcher(left, right).disparity


def guarded(model):
    return guard(from_module(model, values="0..1", output=0, factor=1, padding_unit=2))


def assert_same_weights(first, second):
    torch.testing.assert_close(first.state_dict(), second.state_dict(), rtol=0, atol=0)


def test_only_the_guard_is_trained_and_all_modes_and_flags_stay(items, tmp_path):
    model = Model().train()
    network = guarded(model)
    network.fallback.requires_grad_(False)
    before = copy.deepcopy(network.fallback)
    random_state = torch.get_rng_state()
    with torch.inference_mode():
        result = defend(network, items, read=read, steps=3, **GENTLE)

    assert (result.reference, result.pairs) == ("clean", 1)
    assert_same_weights(model, Model())
    assert not network.fallback.filters.equal(before.filters)
    assert not network.arbiter.head.weight.equal(before.arbiter.head.weight)
    assert all(module.training for module in model.modules())
    assert not any(each.requires_grad or each.grad is not None for each in network.fallback.parameters())
    assert torch.get_rng_state().equal(random_state)

    save_weights(network.fallback, tmp_path / "fallback.safetensors")
    assert_same_weights(guard(build_toy(), tmp_path / "fallback.safetensors").fallback, network.fallback)
    _, header = read_tensors(tmp_path / "fallback.safetensors")
    assert header["original_share"] == result.original_share


def test_autocast_does_not_change_the_training(items):
    plain, inside = guarded(Model()), guarded(Model())
    defend(plain, items, read=read, steps=1, **GENTLE)
    with torch.autocast("cpu", torch.bfloat16):
        defend(inside, items, read=read, steps=1, **GENTLE)
        assert torch.is_autocast_enabled("cpu")
    assert_same_weights(plain, inside)


def test_a_call_that_stops_in_the_check_keeps_its_training_and_the_original_weights(items, tmp_path):
    def stop(line):
        if line.startswith("Attacking"):
            raise KeyboardInterrupt

    network, included = guarded(Model()), guarded(Model())
    settings = {"read": read, "steps": 3, "checkpoint": tmp_path / "work"} | GENTLE
    with pytest.raises(KeyboardInterrupt):
        defend(network, items, **settings, log=stop)
    assert_same_weights(network, included)
    lines = []
    defend(network, items, **settings, log=lines.append)
    assert not any(line.startswith("step") for line in lines)
    assert not network.fallback.filters.equal(included.fallback.filters)
    assert not list(tmp_path.iterdir())


class WithoutImageGradients(Model):
    def forward(self, left, right):
        return super().forward(left.detach(), right.detach())


def test_a_guard_is_trained_around_a_network_without_image_gradients(items):
    network = guarded(WithoutImageGradients())
    defend(network, items, read=read, steps=2, **GENTLE)
    assert not network.fallback.filters.equal(guarded(Model()).fallback.filters)


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"steps": 0}, "steps must be a positive integer"),
        ({"epsilons": 0.02}, "epsilons must be a list"),
        ({"held_out": 4}, "use a number from 0 to 3"),
    ],
)
def test_invalid_arguments_are_named_in_the_words_of_python(items, arguments, message):
    with pytest.raises(SupError, match=message):
        defend(guard(build_toy()), items, read=read, **arguments)


def test_networks_that_cannot_be_trained_are_refused(items):
    with pytest.raises(SupError, match="from_module"):
        defend(Model(), items, read=read)
    with pytest.raises(SupError, match=r"pass supcore\.guard\(network\).* a recipe with `alternating`"):
        defend(build_toy(), items, read=read)
    network = guard(build_toy())
    network.fallback.half()
    with pytest.raises(SupError, match="cannot be trained in float16"):
        defend(network, items, read=read)


def test_a_thorough_training_is_longer():
    assert guard_settings(False, thorough=True).steps == THOROUGH * guard_settings(False).steps
