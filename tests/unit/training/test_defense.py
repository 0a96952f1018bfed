"""``supcore.defend`` trains a user's model in place, and measures the result with attacks that matter."""

import copy

import pytest
import torch
from torch import nn

from docs.extensions.stored_runs import RUNS, plan_of
from supcore import accelerate, defend, from_module, load_pretrained
from supcore.data import StereoDataset, find_pairs
from supcore.errors import SupError
from supcore.metrics import d1_error
from supcore.networks import build_network, save_weights
from supcore.training import TrainingOptions, check_budget
from supcore.training.defaults import CHECKPOINT_EVERY, CROP_SIZES, FOR_LARGE, FOR_SMALL, THOROUGH, default_settings
from supcore.training.defense import _training_options
from supcore.training.time_left import TimeLeft
from supcore.utils.files.tensors import read_tensors
from supcore.utils.validation.plausibility import noting_doubts
from tests.configurations import REPOSITORY
from tests.toy_network import build_toy

pytestmark = pytest.mark.thorough

STREETS = REPOSITORY / "resources/streets"
SIZE = (32, 64)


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


def wrapped(model):
    return from_module(model, values="0..1", output=0, factor=1, padding_unit=2)


def test_a_users_model_is_trained_in_place_and_keeps_its_modes_and_flags(items, tmp_path):
    model = Model().train()
    frozen = model.matcher.aggregation.requires_grad_(False)
    before = copy.deepcopy(model)
    random_state = torch.get_rng_state()
    network = wrapped(model)
    with torch.inference_mode():
        result = defend(network, items, read=read, steps=3)

    assert (result.method, result.reference, result.pairs) == ("alternating", "clean", 1)
    assert result.before.clean == 0
    assert result.blends[result.original_share] == result.after
    assert not model.matcher.features[0][0].weight.equal(before.matcher.features[0][0].weight)
    torch.testing.assert_close(frozen.state_dict(), before.matcher.aggregation.state_dict(), rtol=0, atol=0)
    assert all(module.training for module in model.modules())
    assert [each.requires_grad for each in model.parameters()] == [each.requires_grad for each in before.parameters()]
    assert all(parameter.grad is None for parameter in model.parameters())
    assert torch.get_rng_state().equal(random_state)

    save_weights(network, tmp_path / "robust.safetensors")
    tensors, header = read_tensors(tmp_path / "robust.safetensors")
    before.load_state_dict(tensors)
    torch.testing.assert_close(before.state_dict(), model.state_dict(), rtol=0, atol=0)
    assert (header["defense"], len(header["seen_pairs"])) == ("alternating", 3)
    assert header["original_share"] == result.original_share


def assert_same_weights(first, second):
    torch.testing.assert_close(first.state_dict(), second.state_dict(), rtol=0, atol=0)


def test_a_single_step_inside_autocast_is_taken_and_measured_with_the_new_weights(items):
    model = Model()
    pair = [view[None] / 255 for view in read(items[-1])]
    original = wrapped(model).predict(*pair)
    with torch.autocast("cpu", torch.bfloat16):
        wrapped(model).predict(*pair)  # fills the cache of autocast
        result = defend(wrapped(model), items, read=read, steps=1, learning_rate=2)
        assert torch.is_autocast_enabled("cpu")
        inside = wrapped(model).predict(*pair)
    with torch.autocast("cpu", torch.bfloat16):
        assert inside.equal(wrapped(model).predict(*pair))
    assert result.before.changed == 0 < result.after.changed
    assert result.after.changed == pytest.approx(float(d1_error(wrapped(model).predict(*pair), original)), abs=0.1)
    assert result.before.dark > result.before.clean


def test_a_call_that_stops_in_the_check_keeps_its_training_and_the_original_weights(items, tmp_path):
    def stop(line):
        if line.startswith("Attacking"):
            raise KeyboardInterrupt

    model = Model()
    settings = {"read": read, "steps": 3, "checkpoint": tmp_path / "work"}
    with pytest.raises(KeyboardInterrupt):
        defend(wrapped(model), items, **settings, log=stop)
    assert_same_weights(model, Model())
    lines = []
    defend(wrapped(model), items, **settings, log=lines.append)
    assert not any(line.startswith("step") for line in lines)
    assert not model.matcher.features[0][0].weight.equal(Model().matcher.features[0][0].weight)
    assert not list(tmp_path.iterdir())


class WithSquareRoot(Model):
    def forward(self, left, right):
        return super().forward(left, right) + (0 * self.matcher.features[0][0].weight.sum()).sqrt()


class WithAdapter(Model):
    """Adds its adapter to a frozen gain in ``eval()``. Its ``head`` is never used."""

    def __init__(self):
        super().__init__()
        self.gain = nn.Parameter(torch.ones(()), requires_grad=False)
        self.adapter = nn.Parameter(torch.tensor(0.125))
        self.head = nn.Parameter(torch.ones(()))

    def train(self, mode=True):
        if mode != self.training:
            self.gain.data += -self.adapter.data if mode else self.adapter.data
        return super().train(mode)

    def forward(self, left, right):
        return super().forward(left, right) * (self.gain + self.adapter if self.training else self.gain)


@pytest.mark.parametrize(
    ("build", "message"),
    [
        (lambda: Model().half(), "cannot be trained in float16"),
        (lambda: Model().bfloat16(), "cannot be trained in bfloat16"),
        (WithSquareRoot, "its gradient is not finite"),
        (WithAdapter, "weights adapter, head get no gradient"),
    ],
)
def test_a_model_that_cannot_be_trained_is_refused_and_unchanged(items, build, message):
    model = build()
    with pytest.raises(SupError, match=message):
        defend(wrapped(model), items, read=read, steps=3)
    assert_same_weights(model, build())


def test_a_frozen_adapter_and_an_unused_weight_are_accepted_and_the_adapter_is_unmerged_again(items):
    model = WithAdapter()
    model.adapter.requires_grad_(False)
    before = {name: weight.detach().clone() for name, weight in model.named_parameters() if weight.requires_grad}
    defend(wrapped(model), items, read=read, steps=1)
    assert (model.training, float(model.gain)) == (True, 1)
    assert any(not model.get_parameter(name).equal(weight) for name, weight in before.items())


def test_the_time_left_includes_the_pauses_and_is_unknown_before_the_first():
    now = 0
    time_left = TimeLeft(200, [50, 100, 150], clock=lambda: now)
    time_left.begin_step(0)
    now = 30
    assert time_left.seconds(30) is None
    with time_left.pause():
        now += 400
    now += 30
    assert time_left.seconds(60) == 140 + 2 * 400
    assert time_left.seconds(60, closing_pauses=2.5) == 140 + 4.5 * 400


class Interrupted(Model):
    """Stops at its n-th pass in an attack."""

    passes_left = None

    def forward(self, left, right):
        if left.requires_grad and self.passes_left is not None:
            self.passes_left -= 1
            if not self.passes_left:
                raise KeyboardInterrupt
        return super().forward(left, right)


def test_a_run_that_stops_during_an_attack_resumes_to_the_same_weights(items, tmp_path, monkeypatch):
    monkeypatch.setattr("supcore.training.defaults.STEPS_PER_ATTACK", 11)
    monkeypatch.setattr("supcore.training.check_budget.SHORT_TRAINING", 10_000)
    # The attacks of 22 steps follow the training steps 11, 22 and 33, and the checkpoint follows step 30.
    settings = {"read": read, "steps": 44, "batch": 1, "checkpoint": tmp_path / "work"}
    whole, stopped, resumed = Interrupted(), Interrupted(), Interrupted()
    defend(wrapped(whole), items, **settings)
    stopped.passes_left = 2 * 22 + 5
    with pytest.raises(KeyboardInterrupt):
        defend(wrapped(stopped), items, **settings)
    assert_same_weights(stopped, Interrupted())
    lines = []
    defend(wrapped(resumed), items, **settings, log=lines.append)
    assert "resuming from step 30" in lines
    torch.testing.assert_close(resumed.state_dict(), whole.state_dict(), rtol=0, atol=0)
    assert not list(tmp_path.iterdir())


class WithoutImageGradients(Model):
    def forward(self, left, right):
        return super().forward(left.detach(), right.detach())


def test_a_network_without_image_gradients_is_trained_against_stripes_with_a_warning(items):
    model = WithoutImageGradients()
    with noting_doubts() as doubts:
        defend(wrapped(model), items, read=read, steps=2)
    assert any("attacked only with stripes" in text for text in doubts)


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"method": "best"}, "method must be alternating, got 'best'"),
        ({"steps": 0}, "steps must be a positive integer"),
        ({"epsilons": 0.02}, "epsilons must be a list"),
        ({"held_out": 4}, "use a number from 0 to 3"),
    ],
)
def test_invalid_arguments_are_named_in_the_words_of_python(items, arguments, message):
    with pytest.raises(SupError, match=message):
        defend(build_toy(), items, read=read, **arguments)


def test_networks_that_cannot_be_trained_are_refused(items):
    with pytest.raises(SupError, match="from_module"):
        defend(Model(), items, read=read)
    with pytest.raises(SupError, match="accelerate has folded"):
        defend(accelerate(load_pretrained("psmnet", "demo")), items, read=read)


def test_a_thorough_training_is_longer():
    assert default_settings(100, thorough=True).steps == THOROUGH * default_settings(100).steps


def test_the_check_is_shortened_only_after_a_trial():
    network = build_toy()
    for settings in (FOR_SMALL, FOR_LARGE):
        efforts = check_budget.check_efforts(network, (256, 640), 10, settings.steps)
        assert (efforts.result, efforts.is_shortened) == (1, False)
        assert efforts.further_steps >= 10_000
    trial = check_budget.check_efforts(network, (256, 640), 10, 15)
    assert (trial.is_shortened, trial.further_steps) == (True, 0)
    assert trial.result == pytest.approx(0.1)
    assert 1 < trial.pauses < efforts.pauses


def test_the_recipes_of_the_experiment_are_the_defaults():
    plan = plan_of(*RUNS["defense_kitti"])
    for network in plan.networks:
        recipe = plan.recipe(network, "tuned")
        count = sum(weight.numel() for weight in build_network(plan.architecture(network)).parameters())
        defaults = default_settings(count)
        options = _training_options(build_toy(), defaults, CROP_SIZES[0], seed=0)
        assert TrainingOptions.of_recipe(recipe | {"checkpoint_every": CHECKPOINT_EVERY}) == options
