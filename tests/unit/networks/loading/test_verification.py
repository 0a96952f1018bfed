"""Every load gives the file's values, as the module's hooks and types convert them, or reports a problem."""

import copy
import random

import pytest
import torch
from torch import nn

from supcore.errors import SupError
from supcore.networks import build_network, load_pretrained, load_weights, save_weights
from supcore.utils.validation.plausibility import DoubtError, noting_doubts


# ---- kinds of modules ------------------------------------------------------------------------------------------------
class Plain(nn.Module):
    def __init__(self):
        super().__init__()
        self.feature = nn.Sequential(nn.Linear(2, 2), nn.BatchNorm1d(2))
        self.head = nn.Linear(2, 2)
        self.register_buffer("order", torch.arange(2))

    def forward(self, left, right):
        return left[:, :1]


class Merging(Plain):
    def load_state_dict(self, state, strict=True):
        own = self.state_dict()
        own.update({name: value for name, value in state.items() if name in own and value.shape == own[name].shape})
        return super().load_state_dict(own)


class NotStrict(Plain):
    def load_state_dict(self, state, strict=True):
        super().load_state_dict(state, strict=False)


class Stripping(Plain):
    """Assumes that every name begins with `module.`."""

    def load_state_dict(self, state, strict=True):
        return super().load_state_dict({name[7:]: value for name, value in state.items()}, strict=False)


class Resetting(Merging):
    def load_state_dict(self, state, strict=True):
        self.feature[0].reset_parameters()
        self.head.reset_parameters()
        return super().load_state_dict(state)


class Remembering(Plain):
    """Falls back to a copy of its initial weights."""

    def __init__(self):
        super().__init__()
        self.initial = copy.deepcopy(self.state_dict())

    def load_state_dict(self, state, strict=True):
        super().load_state_dict({name: state.get(name, value) for name, value in self.initial.items()})


class Patched(Plain):
    def __init__(self):
        super().__init__()
        self.load_state_dict = lambda state: nn.Module.load_state_dict(self, state, strict=False)


class Excusing(Plain):
    def __init__(self):
        super().__init__()
        self.register_load_state_dict_post_hook(self.excuse)

    @staticmethod
    def excuse(module, keys):
        keys.missing_keys.clear()
        keys.unexpected_keys.clear()


class Skipping(Excusing):
    """Never loads its head."""

    def _load_from_state_dict(self, state, prefix, *arguments):
        state.pop(f"{prefix}head.weight", None)
        super()._load_from_state_dict(state, prefix, *arguments)


class Renaming(Merging):
    def load_state_dict(self, state, strict=True):
        return super().load_state_dict({name.replace("old_", ""): value for name, value in state.items()})


class Negating(Merging):
    """Its files store the head's weight with the opposite sign."""

    def _load_from_state_dict(self, state, prefix, *arguments):
        state[f"{prefix}head.weight"].neg_()
        super()._load_from_state_dict(state, prefix, *arguments)


class Scaling(Plain):
    """Its files may store a factor next to the head's weight."""

    def load_state_dict(self, state, strict=True):
        state["head.weight"] = state["head.weight"] * state.pop("scale", 1)
        return super().load_state_dict(state)


LENIENT = [Merging, NotStrict, Resetting, Remembering, Patched, Excusing, Renaming]
KINDS = [Plain, *LENIENT, Stripping, Skipping, Negating]


# ---- kinds of files --------------------------------------------------------------------------------------------------
def trained():
    """A state dict in which every verified entry differs from its initial value."""
    state = {name: torch.rand(value.shape) + 2 for name, value in Plain().state_dict().items()}
    return state | {"order": torch.tensor([1, 0]), "feature.1.num_batches_tracked": torch.tensor(5)}


def renamed(state):
    return {f"old_{name}" if name.startswith(("head", "order")) else name: value for name, value in state.items()}


CHANGES = {
    "complete": dict,
    "further entry": lambda state: state | {"auxiliary.weight": torch.rand(2, 2)},
    "missing parameter": lambda state: {name: state[name] for name in state if name != "head.weight"},
    "missing buffer": lambda state: {name: state[name] for name in state if name != "feature.1.running_var"},
    "other shape": lambda state: state | {"head.weight": torch.rand(3, 2)},
    "renamed": renamed,
    "other network": lambda state: {f"{name}_": value for name, value in state.items()},
}
PREFIXES = ["", "module.", "model._orig_mod."]


def write(path, state, prefix=""):
    torch.save({"state_dict": {prefix + name: value for name, value in state.items()}}, path)
    return path


def users_network(kind):
    """The network that supcore builds around a user's module, and that module."""
    network = build_network(f"{__name__}:{kind.__name__}")
    return network, network.net


def reports_of(network, path):
    """The warnings of a load, or its error."""
    try:
        with noting_doubts() as doubts:
            load_weights(network, path)
    except SupError as error:
        return [f"error: {error}"]
    return doubts


def has_values(module, state):
    names = [name for name in state if not name.endswith("num_batches_tracked")]
    found = module.state_dict()
    return all(found[name].equal(state[name].to(found[name].dtype)) for name in names)


# ---- the property ----------------------------------------------------------------------------------------------------
@pytest.mark.parametrize("kind", KINDS)
def test_a_load_gives_the_values_of_the_file_or_reports_a_problem(kind, tmp_path):
    draws = random.Random(kind.__name__)
    torch.manual_seed(0)
    for change in CHANGES:
        prefix = draws.choice(PREFIXES)
        dtype = draws.choice([torch.float32, torch.float16, torch.float64])
        state = {name: value.to(dtype) if value.is_floating_point() else value for name, value in trained().items()}
        path = write(tmp_path / "w.pth", CHANGES[change](state), prefix)
        network = module = kind()
        if draws.random() < 0.5:
            network = nn.ModuleDict({"net": module})
        before = copy.deepcopy(module.state_dict())
        if kind is Negating:
            state["head.weight"] = -state["head.weight"]

        reports = reports_of(network, path)
        case = (change, prefix, dtype, network is module, reports)
        if any(text.startswith("error") for text in reports):
            assert has_values(module, before), case
        elif not any("keep their initial values" in text for text in reports):
            assert has_values(module, state), case
        if change == "complete" and kind not in (Stripping, Skipping):
            assert not reports, case
            assert not reports_of(network, path), case  # although this load changes no value
            assert has_values(module, state), case


@pytest.mark.parametrize("change", ["further entry", "missing parameter", "missing buffer", "other shape"])
def test_a_user_s_module_with_lenient_hooks_is_reported_like_one_without(change, tmp_path):
    state = trained()
    path = write(tmp_path / "w.pth", CHANGES[change](state), "module.")
    expected = reports_of(users_network(Plain)[0], path)
    assert len(expected) == 1
    for kind in (Merging, NotStrict, Stripping, Excusing):
        network, module = users_network(kind)
        assert reports_of(network, path) == expected, kind
        assert has_values(module, state) == (change == "further entry"), kind


@pytest.mark.parametrize("change", ["missing parameter", "other shape", "other network"])
@pytest.mark.parametrize("kind", [kind for kind in LENIENT if kind is not Remembering])
def test_hooks_do_not_turn_an_error_into_a_warning(kind, change, tmp_path):
    path = write(tmp_path / "w.pth", CHANGES[change](trained()))
    (error,) = reports_of(Plain(), path)
    assert error.startswith("error")
    assert reports_of(kind(), path) == [error]


# ---- single cases ----------------------------------------------------------------------------------------------------
def test_a_parameter_that_a_hook_skips_stops_the_load_although_all_names_fit(tmp_path):
    with pytest.raises(DoubtError, match=r"1 missing entries stay random, net\.head\.weight"):
        load_pretrained(f"{__name__}:Skipping", write(tmp_path / "w.pth", trained()))


def test_renamed_entries_that_equal_the_initial_values_are_loaded(tmp_path):
    module = Renaming()
    state = renamed(module.state_dict()) | {"auxiliary.weight": torch.rand(2, 2)}
    (doubt,) = reports_of(module, write(tmp_path / "w.pth", state))
    assert "does not use 1 of its entries, auxiliary.weight;" in doubt


def test_a_further_entry_that_an_override_applies_is_not_dropped(tmp_path):
    state = trained()
    network, module = users_network(Scaling)
    assert not reports_of(network, write(tmp_path / "w.pth", state | {"scale": torch.tensor(2.0)}, "module."))
    assert module.head.weight.equal(2 * state["head.weight"])


@pytest.mark.parametrize(("initial", "count"), [(0.0, 0), (1.0, 1)])
def test_a_hook_may_supply_a_constant_for_a_missing_parameter(initial, count, tmp_path):
    module = nn.Linear(1, 1)
    nn.init.constant_(module.bias, initial)
    module._register_load_state_dict_pre_hook(lambda state, *_: state.setdefault("bias", torch.ones(1)))
    reports = reports_of(module, write(tmp_path / "w.pth", {"weight": torch.ones(1, 1)}))
    assert [text.endswith("keep their initial values: bias") for text in reports] == [True] * count
    assert module.bias.item() == 1


def test_the_trials_leave_no_trace_in_what_a_hook_derives(tmp_path):
    def derive(module, keys):
        module.derived = [*module.derived, module.head.weight.sum().item()]

    module = Negating()
    module.derived = []
    module.register_load_state_dict_post_hook(derive)
    state = trained()
    assert not reports_of(module, write(tmp_path / "w.pth", state))
    assert module.derived == [-state["head.weight"].sum().item()]


def test_a_lazy_layer_that_a_failed_load_has_filled_is_lazy_again(tmp_path):
    module = Excusing()
    module.head = nn.LazyLinear(2)
    state = trained()
    del state["feature.0.weight"]
    (error,) = reports_of(module, write(tmp_path / "w.pth", state))
    assert "1 missing entries, e.g. feature.0.weight" in error
    assert module.head.has_uninitialized_params()


def test_different_values_for_a_shared_tensor_are_reported(tmp_path):
    module = Plain()
    module.head.weight = module.feature[0].weight
    (doubt,) = reports_of(module, write(tmp_path / "w.pth", trained()))
    assert "share one tensor in the network, feature.0.weight" in doubt


def test_an_override_for_the_authors_names_does_not_spoil_saved_weights(tmp_path):
    """The workflow converts every file, and its jobs load the result."""
    module, again = Stripping(), Stripping()
    state = trained()
    assert not reports_of(module, write(tmp_path / "w.pth", state, "module."))
    save_weights(module, tmp_path / "w.safetensors", {"architecture": "mine"})
    assert not reports_of(again, tmp_path / "w.safetensors")
    assert has_values(again, state)


def test_a_hook_that_converts_saved_weights_a_second_time_is_reported(tmp_path):
    conventions = {"values": "0..1", "output": 0, "factor": 1, "padding_unit": 1}
    network = build_network(f"{__name__}:Negating", **conventions)
    save_weights(network, tmp_path / "w.safetensors")
    (doubt,) = reports_of(network, tmp_path / "w.safetensors")
    assert "its load hooks change 1 entries again, net.head.weight" in doubt


class WithGain(Plain):
    """Reads one entry into a buffer that its state dict lacks, and counts its loads."""

    def __init__(self):
        super().__init__()
        self.register_buffer("gain", torch.ones(1), persistent=False)
        self.loads = []

    def load_state_dict(self, state, strict=True):
        self.loads.append(len(state))
        self.gain *= state.get("gain", 1)
        return super().load_state_dict(state, strict=False)


def test_a_module_has_the_state_of_one_call_of_its_own_method_and_keeps_it_when_saved(tmp_path):
    state = trained() | {"gain": torch.tensor([3.0])}
    network = load_pretrained(
        f"{__name__}:WithGain", write(tmp_path / "w.pth", state), values="0..1", output=0, factor=1, padding_unit=1
    )
    assert (network.net.gain.item(), network.net.loads) == (3, [len(state)])
    save_weights(network, tmp_path / "saved.safetensors")
    assert load_pretrained(f"{__name__}:WithGain", tmp_path / "saved.safetensors").net.gain.item() == 3
