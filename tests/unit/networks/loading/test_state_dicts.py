"""The weights are found in checkpoints as training code writes them, whatever else these contain."""

import argparse
import collections
import datetime
import enum
import functools
import io
import sys
import warnings
from pathlib import Path

import numpy as np
import pytest
import torch
from hypothesis import given
from hypothesis import strategies as st
from torch import nn

from supcore.errors import SupError
from supcore.networks.loading.state_dicts import USUAL_ENTRY, read_state_dict
from supcore.utils.files.tensors import read_torch
from tests.refusal import check_refusal
from tests.unit.utils.files.test_torch_files import CONTENTS, SEEDED, old_file, saved, tensor, views

pytestmark = pytest.mark.filterwarnings("ignore")  # PyTorch warns of much that is saved here

WEIGHTS = {"conv.weight": torch.arange(6.0).view(2, 3), "conv.bias": torch.tensor([7.0, 8.0])}
OTHER_WEIGHTS = {name: value + 1 for name, value in WEIGHTS.items()}
FORMATS = pytest.mark.parametrize("is_zip", [True, False], ids=["zip", "legacy"])


class Object:
    def __init__(self, **attributes):
        vars(self).update(attributes)

    def method(self):
        pass


class Slots:
    __slots__ = ("value",)

    def __init__(self, value):
        self.value = value


class Keywords:
    def __new__(cls, *, value):
        return super().__new__(cls)

    def __getnewargs_ex__(self):
        return (), {"value": 1}


class Dictionary(dict):
    pass


class Ordered(collections.OrderedDict):
    pass


class Attributes(dict):
    """Like EasyDict, which stores every item as an attribute, too."""

    def __init__(self, items):
        super().__init__(items)
        vars(self).update(items)


class List(list):
    pass


class Set(set):
    pass


class Subclass(torch.Tensor):
    pass


class Color(enum.Enum):
    RED = 1


Pair = collections.namedtuple("Pair", "first second")


def cycles():
    owner = Object()
    owner.itself = owner
    members = []
    group = (members, 1, 2, 3)
    members.append(group)
    short = ([],)
    short[0].append(short)
    return [owner, group, short]


def unknown_objects():
    layer = nn.Linear(1, 1)
    optimizer = torch.optim.AdamW(layer.parameters())
    layer(torch.ones(1)).backward()
    optimizer.step()
    with warnings.catch_warnings(action="ignore"):
        tensors = [torch.eye(2).to_sparse(), torch.eye(2).to_sparse_csr(), nn.Parameter(torch.eye(2).to_sparse())]
        tensors += [torch.nested.nested_tensor([torch.ones(1), torch.ones(2)]), torch.empty(3, device="meta")]
        tensors += [torch.quantize_per_tensor(torch.ones(5), 0.1, 0, kind) for kind in (torch.qint8, torch.qint32)]
    tensors += [torch.zeros(1).expand(10**6, 10**7), torch.ones(2, dtype=torch.cfloat), nn.UninitializedParameter()]
    arrays = [np.arange(3.0), np.array([Object(), None]), np.zeros(2, "f4,U3"), np.str_("a"), np.complex64(1)]
    arrays += [np.datetime64("2020"), np.random.default_rng(0), np.random.RandomState(0).get_state()]
    code = [Object, Object().method, nn.functional.l1_loss, functools.partial(torch.optim.Adam, lr=0.1), len]
    objects = [Object(a=1), Slots(1), Keywords(value=1), Color.RED, Pair(1, 2), torch.__version__, optimizer]
    objects += [datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC), range(3), Path("runs"), nn.ReLU(), io.BytesIO()]
    containers = [Dictionary(a=1), List([1]), Set([1]), collections.deque([1]), collections.defaultdict(list, a=[1])]
    containers += [{Object(): 1, Color.RED: 2, None: 3, 2**80: 4, tuple(range(99)): 5}, {Object(), frozenset({1})}]
    return [*tensors, *arrays, *code, *objects, *containers, *cycles(), 2**3000]


UNKNOWN = unknown_objects()


@pytest.fixture
def read(tmp_path):
    def read(content, key=None, is_zip=True, protocol=2):
        (tmp_path / "file.pth").write_bytes(content if isinstance(content, bytes) else saved(content, is_zip, protocol))
        return read_state_dict(tmp_path / "file.pth", key)

    return read


def assert_same(found, expected):
    assert list(found) == list(expected)
    for name, value in expected.items():
        assert type(found[name]) is torch.Tensor
        assert found[name].dtype == value.dtype
        assert found[name].tolist() == value.tolist()


# ---- objects next to the weights -------------------------------------------------------------------------------------
@FORMATS
@pytest.mark.parametrize("protocol", [2, 3, 4, 5])
def test_objects_of_every_form_are_ignored(read, is_zip, protocol):
    content = {"before": UNKNOWN, "state_dict": WEIGHTS, "after": unknown_objects()}
    assert_same(read(content, None, is_zip, protocol), WEIGHTS)


SURROUNDINGS = st.recursive(
    st.sampled_from(UNKNOWN) | CONTENTS,
    lambda inner: (
        st.lists(inner, max_size=3).map(List)
        | inner.map(Slots)
        | inner.map(lambda value: Object(value=value).method)
        | st.dictionaries(st.sampled_from(["a", 1, Color.RED, Object]), inner, max_size=3).map(Dictionary)
    ),
    max_leaves=4,
)


@SEEDED
@given(other=SURROUNDINGS, tensors=views(), is_zip=st.booleans(), protocol=st.sampled_from([2, 4]))
def test_weights_are_read_as_they_were_next_to_anything(read, other, tensors, is_zip, protocol):
    weights = {f"layer.{number}": value for number, value in enumerate(tensors)}
    assert_same(read({"other": other, "state_dict": weights}, None, is_zip, protocol), weights)


@SEEDED
@given(other=SURROUNDINGS, data=st.data())
def test_a_changed_byte_gives_tensors_or_an_error_of_one_line(read, other, data):
    content = bytearray(saved({"other": other, "model": nn.BatchNorm1d(1)}, False))
    content[data.draw(st.integers(0, len(content) - 1))] = data.draw(st.integers(0, 255))
    try:
        assert all(type(value) is torch.Tensor for value in read(bytes(content)).values())
    except SupError as error:
        assert len(str(error).splitlines()) == 1  # noqa: PT017, either outcome is right


@FORMATS
def test_nothing_that_a_file_names_is_called(read, trap, is_zip):
    layer = nn.Linear(1, 1)
    layer.trap = trap
    assert_same(read({"loss": trap, trap: {trap}, "model": layer}, is_zip=is_zip), layer.state_dict())
    assert not trap.sprung.exists()


@pytest.mark.parametrize(
    "unknown",
    [b"cthis\ns\n", b"c_codecs\nencode\nU\x01aU\x08punycode\x86R", b"(cthis\nOld\nK\x01o}b", b"\x82\x01)R"],
    ids=["name", "encoding", "old-style class", "extension"],
)
def test_nothing_that_a_file_names_is_imported(read, unknown):
    content = old_file(b"}(U\x01a" + unknown + b"U\x05model}U\x01w" + tensor() + b"su", a=[1, 2, 3, 4])
    before = set(sys.modules)
    assert read(content)["w"].tolist() == [2, 3]
    assert set(sys.modules) == before


@pytest.mark.parametrize("unknown", [Object(), np.arange(2), torch.eye(2).to_sparse()], ids=type)
def test_other_readers_never_receive_a_placeholder(read, unknown, tmp_path):
    assert_same(read({"state_dict": WEIGHTS, "other": unknown}), WEIGHTS)
    with pytest.raises(SupError, match="refused"):
        read_torch(tmp_path / "file.pth")


# ---- where the weights are -------------------------------------------------------------------------------------------
GROUPS = [{"lr": torch.tensor(0.1), "params": [0]}]
MOMENTS = {"exp_avg": torch.ones(2, 3)}
PLACES = {
    "a subclass of dict": Dictionary(WEIGHTS),
    "a subclass of OrderedDict": Dictionary(model=Ordered(WEIGHTS)),
    "items that are attributes": Attributes({"net": Attributes(WEIGHTS)}),
    "a defaultdict": collections.defaultdict(list, WEIGHTS),
    "a UserDict": collections.UserDict(WEIGHTS),
    "a namespace": argparse.Namespace(epoch=1, net=WEIGHTS),
    "an object": {"trainer": Object(epoch=1, net=Slots(WEIGHTS))},
    "a list": [3, WEIGHTS, None],
    "a named tuple": Pair(WEIGHTS, 3),
    "a number as key": {0: WEIGHTS, Object(): 1},
    "deep": {"run": {"last": {"ema": OTHER_WEIGHTS, "state_dict": WEIGHTS}}},
    "next to param_groups": {"state_dict": WEIGHTS, "param_groups": GROUPS},
    "called state, next to param_groups": {"state": WEIGHTS, "param_groups": GROUPS},
    "nested next to param_groups": {"model": {"net": WEIGHTS}, "param_groups": GROUPS},
    "in an optimizer's state dict": {"run": {"net": WEIGHTS}, "state": {"a": MOMENTS}, "param_groups": GROUPS},
    "next to further moments": {"run": {"net": WEIGHTS}, "slow_state": {0: MOMENTS}, "param_groups": GROUPS},
    "between other values": WEIGHTS | {"epoch": 3, "args": Object()},
    "subclasses of tensors": {name: value.as_subclass(Subclass) for name, value in WEIGHTS.items()},
    "with extra state": {"model": WEIGHTS | {"_extra_state": Object()}, "ema": OTHER_WEIGHTS},
}


@FORMATS
@pytest.mark.parametrize("content", PLACES.values(), ids=PLACES)
def test_weights_are_found(read, content, is_zip):
    assert_same(read(content, USUAL_ENTRY, is_zip=is_zip), WEIGHTS)


def test_a_nested_alternative_must_be_chosen(read):
    content = {"state_dict": WEIGHTS, "callbacks": [Object(shadow=OTHER_WEIGHTS)], "alias": Object(net=WEIGHTS)}
    with pytest.raises(SupError, match=r"several sets of weights, state_dict, callbacks\.0\.shadow; choose one"):
        read(content)
    assert_same(read(content, USUAL_ENTRY), WEIGHTS)
    assert_same(read({"state_dict": WEIGHTS, "copy": {name: 1 * value for name, value in WEIGHTS.items()}}), WEIGHTS)
    assert_same(read(content, "callbacks"), OTHER_WEIGHTS)
    assert_same(read(content, "callbacks.0.shadow"), OTHER_WEIGHTS)
    assert list(read(content, "callbacks.0.shadow.conv")) == ["weight", "bias"]


@pytest.mark.parametrize(
    ("value", "what"),
    [
        (torch.eye(2).to_sparse(), r"a tensor of an unusual kind \(sparse\)"),
        (nn.Parameter(torch.empty(2, device="meta")), r"a tensor of an unusual kind \(without content\)"),
        (torch.zeros(1).expand(10**6, 10**7), r"a tensor of an unusual kind \(it would expand to"),
        (torch._neg_view(torch.ones(2, dtype=torch.uint8)), r"a tensor of an unusual kind \(negated torch\.uint8"),
        (torch.empty(0, 2**40), r"a tensor of an unusual kind \(it would expand to"),
        (np.ones(2), r"an object of another kind \(numpy"),
    ],
    ids=["sparse", "meta", "expanded", "negated", "empty but long", "NumPy"],
)
@pytest.mark.parametrize("place", ["state_dict", "net"])
def test_an_unreadable_weight_is_an_error_and_no_reason_to_take_others(read, value, what, place):
    with pytest.raises(SupError, match=rf"conv\.bias is {what}"):
        read({place: WEIGHTS | {"conv.bias": value}, "backup": {"ema": OTHER_WEIGHTS}}, USUAL_ENTRY)


# ---- pickled modules -------------------------------------------------------------------------------------------------
class Whole(nn.Module):
    def __init__(self):
        super().__init__()
        self.left = self.right = nn.Sequential(nn.Conv2d(1, 2, 1, bias=False), nn.BatchNorm2d(2), nn.ReLU())
        self.scales = nn.ParameterList([torch.rand(2)])
        self.register_buffer("grid", torch.rand(2))
        self.register_buffer("cache", torch.rand(2), persistent=False)
        self.register_module("absent", None)
        self.unregistered = torch.rand(2)
        self.owner = [self]
        self.register_forward_hook(Object().method)

    def forward(self, image):
        return self.left(image)


@FORMATS
@pytest.mark.parametrize("protocol", [2, 4])
@pytest.mark.parametrize(
    "wrap",
    [lambda net: net, nn.DataParallel, lambda net: {"model": net, "epoch": 1}, lambda net: Object(net=net)],
    ids=["alone", "DataParallel", "under a key", "in an object"],
)
def test_a_pickled_module_gives_its_state_dict(read, wrap, is_zip, protocol):
    network = Whole()
    assert_same(read(wrap(network), None, is_zip, protocol), network.state_dict())


def test_compiled_and_traced_modules_give_their_state_dicts(read):
    network = Whole()
    assert_same(read({"net": torch.compile(network, backend="eager")}), network.state_dict())
    traced = torch.fx.symbolic_trace(network.left)
    outer = nn.ModuleDict({"compiled": torch.compile(network.left, backend="eager"), "traced": traced})
    assert_same(read(outer), nn.ModuleDict({"compiled": network.left, "traced": traced}).state_dict())


def test_a_module_that_contains_its_parent_is_read_once(read):
    network = nn.Sequential(nn.Linear(1, 1))
    expected = network.state_dict()
    network[0].parent = network
    assert_same(read(network), expected)


def test_modules_that_double_at_every_level_are_refused(read, tmp_path):
    network = nn.Linear(1, 1)
    for _ in range(40):
        network = nn.ModuleDict({"a" * 999: network, "b" * 999: network})
    torch.save(network, tmp_path / "file.pth")
    line = f"{tmp_path / 'file.pth'}: refused, its pickled modules are too large or too deeply nested"
    check_refusal(lambda: read_state_dict(tmp_path / "file.pth"), tmp_path, line)


def test_containers_that_double_at_every_level_are_searched_once(read):
    content = []
    for _ in range(60):
        content = [content, content]
    assert_same(read({"log": content, "net": WEIGHTS | {"_extra_state": content}}), WEIGHTS)
