"""If ``load_state_dict(strict=True)`` accepts the dense weights of a file, ``load_weights`` gives the same network."""

import copy

import numpy as np
import pytest
import torch
from hypothesis import given
from hypothesis import strategies as st
from safetensors.torch import save_file
from torch import nn
from torch.nn.utils import parametrizations

from supcore.errors import SupError
from supcore.networks import load_pretrained, load_weights, save_weights
from supcore.utils.validation.plausibility import noting_doubts
from tests.unit.utils.files.test_torch_files import DTYPES, SEEDED

pytestmark = pytest.mark.filterwarnings("ignore::FutureWarning")  # the old weight_norm is deprecated


@pytest.fixture
def load(tmp_path):
    """Saves some content, loads it into a network, and returns the warnings."""

    def load(network, content, **options):
        torch.save(content, tmp_path / "w.pth")
        with noting_doubts() as doubts:
            load_weights(network, tmp_path / "w.pth", **options)
        return doubts

    return load


def assert_same(network, reference):
    state, expected = network.state_dict(), reference.state_dict()
    assert list(state) == list(expected)
    for name, value in expected.items():
        if isinstance(value, torch.Tensor):
            torch.testing.assert_close(state[name], value, rtol=0, atol=0)
        else:
            assert repr(state[name]) == repr(value)


def with_buffer(value):
    network = nn.Module()
    network.register_buffer("value", value)
    return network


# ---- types and layouts -----------------------------------------------------------------------------------------------
STORED_TYPES = [*DTYPES, torch.float8_e4m3fn, torch.float8_e5m2, torch.uint16, torch.complex64]
LAYOUTS = [lambda value: value, lambda value: value.T, lambda value: value[:1].expand(2, 2)]


@SEEDED
@given(
    stored=st.sampled_from(STORED_TYPES),
    needed=st.sampled_from([*DTYPES, torch.complex64]),
    layout=st.sampled_from(LAYOUTS),
)
def test_a_buffer_of_any_type_and_layout_loads_without_a_warning(load, stored, needed, layout):
    value = layout(torch.tensor([[0.0, 1.0], [0.0, 0.0]]).to(stored))
    network = with_buffer(torch.ones(2, 2, dtype=needed))
    assert not load(network, {"value": value})
    assert network.value.dtype == needed
    assert network.value.tolist() == value.tolist()


@pytest.mark.parametrize(
    ("value", "dtype", "result"),
    [(1.5, torch.int64, 1), (300, torch.uint8, 44), (2, torch.bool, True), (1 + 1j, torch.float32, 1)],
)
def test_values_that_change_in_the_type_of_the_network_are_reported(load, value, dtype, result):
    network = with_buffer(torch.tensor(0, dtype=dtype))
    (doubt,) = load(network, {"value": torch.tensor(value)})
    assert "the values of 1 entries change" in doubt
    assert network.value.item() == result


def test_integers_for_a_parameter_and_nan_for_integers_are_refused(load):
    with pytest.raises(SupError, match="1 parameters are stored as integers"):
        load(nn.Linear(1, 1, bias=False), {"weight": torch.ones(1, 1, dtype=torch.int8)})
    with pytest.raises(SupError, match="1 entries are not finite"):
        load(with_buffer(torch.tensor(0)), {"value": torch.tensor(torch.nan)})


def test_an_averaged_batch_counter_and_a_scalar_with_one_dimension_load(load):
    network = nn.BatchNorm1d(1)
    assert not load(network, network.state_dict() | {"num_batches_tracked": torch.tensor([7.5])})
    assert network.num_batches_tracked.tolist() == 7


def test_safetensors_of_eight_bits_load(tmp_path):
    save_file({"value": torch.tensor([1.5]).to(torch.float8_e4m3fn)}, tmp_path / "w.safetensors")
    network = with_buffer(torch.zeros(1))
    load_weights(network, tmp_path / "w.safetensors")
    assert network.value.item() == 1.5


def test_a_type_that_safetensors_lacks_is_an_error_of_one_line(tmp_path):
    with pytest.raises(SupError, match=r"not written, because safetensors cannot store torch\.complex128"):
        save_weights(with_buffer(torch.zeros(1, dtype=torch.complex128)), tmp_path / "w.safetensors")
    assert not list(tmp_path.iterdir())


# ---- modules with their own rules ------------------------------------------------------------------------------------
class WithExtraState(nn.Linear):
    def __init__(self, extra=None):
        super().__init__(1, 1)
        self.extra = extra

    def get_extra_state(self):
        return self.extra

    def set_extra_state(self, state):
        self.extra = state


class Versioned(nn.Linear):
    """Version 1 stored half of the weight."""

    _version = 2

    def _load_from_state_dict(self, state, prefix, metadata, *arguments):
        if metadata.get("version", 1) < 2:
            state[f"{prefix}weight"] = 2 * state[f"{prefix}weight"]
        super()._load_from_state_dict(state, prefix, metadata, *arguments)


class Resizing(nn.Linear):
    """Takes the size of its table from the file, and ignores an entry of an earlier version."""

    def __init__(self, size=0):
        super().__init__(1, 1)
        self.register_buffer("table", torch.rand(size))

    def load_state_dict(self, state, strict=True):
        self.table = torch.empty_like(state["table"])
        return super().load_state_dict({name: state[name] for name in state if name != "format"}, strict)


class WithModule(nn.Linear):
    def __init__(self):
        super().__init__(1, 1)
        self.module = nn.Linear(1, 1)


def layers(*modules):
    return nn.Sequential(*modules, nn.Linear(2, 2))


def first_version():
    state = layers(Versioned(2, 2)).state_dict()
    state._metadata["0"]["version"] = 1
    return state


def first_spectral_norm():
    layer = nn.utils.spectral_norm(nn.Linear(2, 2))
    layer(torch.ones(2))
    state = layers(layer).state_dict()
    del state["0.weight_v"], state._metadata["0"]["spectral_norm"]
    state["0.weight"] = layer.weight.detach()
    return state


def new_weight_norm():
    return layers(parametrizations.weight_norm(nn.Linear(2, 2)))


def old_weight_norm():
    return layers(nn.utils.weight_norm(nn.Linear(2, 2))).state_dict()


EXTRA = {"range": (0, 192), 3: [torch.ones(2, dtype=torch.half), None, b"\xff", {1.5}], "type": torch.int8}
# How to build a network, and a state dict that it accepts.
ACCEPTED = {
    "extra state": (WithExtraState, lambda: WithExtraState(EXTRA).state_dict()),
    "a tensor as extra state": (
        lambda: WithExtraState(torch.ones(1)),
        lambda: WithExtraState(torch.ones(3)).state_dict(),
    ),
    "lazy": (
        lambda: layers(nn.LazyLinear(2), nn.LazyBatchNorm1d()),
        lambda: layers(nn.Linear(3, 2), nn.BatchNorm1d(2)).state_dict(),
    ),
    "old weight_norm": (new_weight_norm, old_weight_norm),
    "old spectral_norm": (lambda: layers(nn.utils.spectral_norm(nn.Linear(2, 2))), first_spectral_norm),
    "today's version": (lambda: layers(Versioned(2, 2)), lambda: layers(Versioned(2, 2)).state_dict()),
    "an earlier version": (lambda: layers(Versioned(2, 2)), first_version),
    "a resized buffer": (Resizing, lambda: Resizing(3).state_dict() | {"format": 2}),
    "a submodule called module": (WithModule, lambda: WithModule().state_dict()),
}


def prefixed(state, prefix):
    """A state dict as a wrapper would have saved it."""
    renamed = type(state)((prefix + name, value) for name, value in state.items())
    metadata = getattr(state, "_metadata", {})
    renamed._metadata = {(prefix + name).removesuffix("."): values for name, values in metadata.items()}
    return renamed


@pytest.mark.parametrize("wrapper", [None, "net"])
@pytest.mark.parametrize("prefix", ["", "module.", "model._orig_mod."])
@pytest.mark.parametrize(("build", "make_state"), ACCEPTED.values(), ids=ACCEPTED)
def test_the_network_equals_that_of_pytorch(load, build, make_state, prefix, wrapper):
    torch.manual_seed(0)
    state = make_state()
    reference, network = build(), build()
    reference.load_state_dict(copy.deepcopy(state), strict=True)
    outer = nn.ModuleDict({wrapper: network}) if wrapper else network
    assert not load(outer, {"state_dict": prefixed(state, prefix)})
    assert_same(network, reference)


@pytest.mark.parametrize(("build", "make_state"), ACCEPTED.values(), ids=ACCEPTED)
def test_the_network_stays_the_same_when_it_is_saved_and_loaded(load, build, make_state, tmp_path):
    """The workflow converts every file in this way."""
    network, again = build(), build()
    load(network, make_state())
    save_weights(network, tmp_path / "w.safetensors", {"architecture": "mine"})
    load_weights(again, tmp_path / "w.safetensors")
    assert_same(again, network)


@pytest.mark.parametrize(
    ("change", "message"),
    [({"1.bias": torch.ones(3)}, "weights of another network"), ({"0.weight_g": torch.ones(2, 1) / 0}, "not finite")],
)
def test_a_load_through_hooks_that_fails_is_undone(load, change, message):
    network = new_weight_norm()
    before = copy.deepcopy(network)
    with pytest.raises(SupError, match=message):
        load(network, old_weight_norm() | change)
    assert_same(network, before)


@pytest.mark.parametrize("is_whole", [False, True])
def test_an_extra_state_that_is_not_read_is_reported(load, is_whole):
    trained, network = WithExtraState({"bins": np.arange(3)}), WithExtraState("as built")
    (doubt,) = load(network, trained if is_whole else trained.state_dict())
    assert "1 extra states are missing or unreadable" in doubt
    assert network.extra == "as built"
    assert network.weight.equal(trained.weight)


def test_an_extra_state_that_would_be_saved_as_gigabytes_is_not_loaded(load):
    network = WithExtraState("as built")
    (doubt,) = load(network, WithExtraState(["a" * 100_000] * 10_000).state_dict())
    assert "1 extra states are missing or unreadable" in doubt
    assert network.extra == "as built"


# ---- other tensors in the file ---------------------------------------------------------------------------------------
def test_tensors_of_metrics_and_losses_are_not_taken_for_the_weights(load):
    trained, network = layers(nn.Conv2d(1, 2, 1)), layers(nn.Conv2d(1, 2, 1))
    loss = nn.CrossEntropyLoss(torch.ones(2))
    assert not load(network, {"metrics": {"epe": torch.tensor(1.0)}, "run": {"loss": loss, "net": trained}})
    assert_same(network, trained)


def test_a_sparse_tensor_in_another_part_of_a_wrapper_is_ignored(load):
    trained, network = layers(), layers()
    load(network, trained.state_dict(prefix="model.") | {"loss.neighbors": torch.eye(2).to_sparse()})
    assert_same(network, trained)


USERS_MODULE = """
import torch

class Matcher(torch.nn.Module):
    def __init__(self):
        super().__init__()
        self.head = torch.nn.LazyConv2d(1, 1)
        self.module = torch.nn.utils.parametrizations.weight_norm(torch.nn.Conv2d(1, 1, 1))

    def forward(self, left, right):
        return self.module(self.head(left - right))
"""


def test_a_user_s_module_takes_a_pickled_module_of_an_earlier_version(tmp_path):
    (tmp_path / "earlier.py").write_text(USERS_MODULE)
    trained = nn.ModuleDict({"head": nn.Conv2d(3, 1, 1), "module": nn.utils.weight_norm(nn.Conv2d(1, 1, 1))})
    torch.save({"model": nn.DataParallel(trained)}, tmp_path / "w.pth")
    with noting_doubts() as doubts:
        network = load_pretrained(f"{tmp_path}/earlier.py:Matcher", tmp_path / "w.pth")
    assert not doubts
    assert network.net.head.weight.equal(trained["head"].weight)
    torch.testing.assert_close(network.net.module.weight, trained["module"].weight)
