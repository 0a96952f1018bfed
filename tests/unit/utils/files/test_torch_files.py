"""Our reader gives back what ``torch.save`` was given. ``test_refused_files.py`` has its refusals."""

import argparse
import io
import pickle
import struct
import sys
import zipfile
from collections import Counter, OrderedDict
from pathlib import Path, PurePosixPath

import numpy as np
import pytest
import torch
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from supcore.errors import SupError
from supcore.utils.files.tensors import read_torch

DTYPES = [torch.float64, torch.float32, torch.float16, torch.bfloat16, torch.int64, torch.int32, torch.int16]
DTYPES += [torch.int8, torch.uint8, torch.bool]
SEEDED = settings(derandomize=True, max_examples=40, database=None, suppress_health_check=list(HealthCheck))


def saved(content, is_zip, protocol=2):
    stream = io.BytesIO()
    torch.save(content, stream, pickle_protocol=protocol, _use_new_zipfile_serialization=is_zip)
    return stream.getvalue()


@pytest.fixture
def read(tmp_path):
    def read(content):
        (tmp_path / "file.pth").write_bytes(content)
        return read_torch(tmp_path / "file.pth")

    return read


def described(value, storages):
    """A value as plain data, with the layout of each tensor and the number of its storage."""
    if isinstance(value, torch.Tensor):
        storage = storages.setdefault(value.untyped_storage().data_ptr(), len(storages)) if value.numel() else None
        layout = (value.shape, value.stride(), value.storage_offset(), storage)
        return type(value), value.dtype, value.requires_grad, layout, value.tolist(), vars(value)
    if isinstance(value, argparse.Namespace):
        return "settings", described(vars(value), storages)
    if isinstance(value, dict):
        entries = [(key, described(each, storages)) for key, each in value.items()]
        return type(value), entries, getattr(value, "__dict__", None)
    if type(value) in (list, tuple):
        return type(value), [described(each, storages) for each in value]
    return type(value), value


@st.composite
def views(draw):
    """Some tensors of one storage."""
    shape = draw(st.lists(st.integers(0, 4), max_size=3))
    generator = torch.Generator().manual_seed(draw(st.integers(0, 9)))
    whole = (torch.rand(shape, generator=generator) * 100).to(draw(st.sampled_from(DTYPES)))
    found = [whole, whole.permute(draw(st.permutations(range(len(shape)))))]
    if shape:
        found.append(whole[draw(st.integers(0, 2)) :: draw(st.integers(1, 2))])
    if whole.is_floating_point():
        found += [torch.nn.Parameter(whole, draw(st.booleans())), whole.detach().requires_grad_()]
    if draw(st.booleans()):
        found[-1].note = "an attribute"
    return draw(st.lists(st.sampled_from(found), min_size=1, max_size=3))


KEYS = st.text(max_size=3) | st.integers(-(2**63), 2**63) | st.tuples(st.integers(0, 9), st.none())
OTHERS = [
    np.float64(0.1),
    np.float32(-2),
    np.int64(7),
    np.uint8(200),
    np.bool_(True),
    1 + 2j,
    {1, "a"},
    Counter([3, 3]),
]
OTHERS += [b"\xff\0", bytearray(b"\x80"), torch.Size([2, 3]), torch.device("cuda:1"), torch.float16, 2**70]
CONTENTS = st.recursive(
    views() | KEYS | st.floats(allow_nan=False) | st.sampled_from(OTHERS),
    lambda inner: (
        st.lists(inner, max_size=4).map(tuple)
        | st.dictionaries(KEYS, inner, max_size=4)
        | st.dictionaries(KEYS, inner, max_size=4).map(OrderedDict)
        | inner.map(lambda value: argparse.Namespace(value=value))
    ),
    max_leaves=8,
)


@SEEDED
@given(content=CONTENTS, tensors=views(), is_zip=st.booleans(), protocol=st.sampled_from([2, 2, 3, 4]))
def test_what_pytorch_saves_is_read_as_it_was(read, content, tensors, is_zip, protocol):
    both = [content, tensors]
    assert described(read(saved(both, is_zip, protocol)), {}) == described(both, {})


@SEEDED
@given(tensors=views(), is_zip=st.booleans(), data=st.data())
def test_a_file_that_is_cut_anywhere_is_refused(read, tensors, is_zip, data):
    content = saved(tensors, is_zip)
    with pytest.raises(SupError):
        read(content[: data.draw(st.integers(0, len(content) - 1))])


@pytest.mark.parametrize("is_zip", [False, True])
def test_a_state_dict_keeps_its_versions_and_a_large_tensor_all_its_pieces(read, is_zip):
    state = torch.nn.BatchNorm2d(300_000).state_dict()
    state["weight"].copy_(torch.arange(300_000))
    content = read(saved({"state": state, "folder": Path("runs")}, is_zip))
    assert content["state"]._metadata == state._metadata
    assert content["state"]["weight"].equal(state["weight"])
    assert content["folder"] == PurePosixPath("runs")


def old_file(content, **storages):
    """A file of the old format around a pickle, with storages of float32."""
    parts = [pickle.dumps(value, 2) for value in (0x1950A86A20F9469CFC6C, 1001, {})]
    parts += [b"\x80\x02" + content + b".", pickle.dumps(list(storages), 2)]
    parts += [struct.pack(f"<q{len(numbers)}f", len(numbers), *numbers) for numbers in storages.values()]
    return b"".join(parts)


def storage(count=b"K\x04", part=b"N"):
    """How Python 2 refers to the storage ``a`` on a GPU."""
    return b"(U\x07storagectorch.cuda\nFloatStorage\nU\x01aU\x06cuda:0" + count + part + b"tQ"


def tensor(offset=b"K\x01", size=b"K\x02", stride=b"K\x01", **options):
    return b"ctorch._utils\n_rebuild_tensor\n(" + storage(**options) + offset + size + b"\x85" + stride + b"\x85tR"


EARLIEST = {
    "0.1": b"ctorch.cuda\nFloatTensor\n)R(" + storage() + b"K\x01K\x02\x85K\x01\x85tb",
    "0.3": tensor(),
    "0.3, a part of a storage": tensor(offset=b"K\0", part=b"U\x01bK\x01K\x02\x87"),
    "0.3, a parameter": b"ctorch.nn.parameter\nParameter\n)\x81(" + tensor() + b"NN\x88\x89tb",
}


@pytest.mark.parametrize("content", EARLIEST.values(), ids=EARLIEST)
def test_tensors_of_the_earliest_versions_are_read(read, content):
    assert read(old_file(content, a=[1, 2, 3, 4])).tolist() == [2, 3]


def test_text_and_numbers_of_python_2_are_read(read):
    """The bytes of this number are partly UTF-8."""
    number = b"\xc3\xa9\xff\x3f"
    kind = b"cnumpy\ndtype\nU\x02f4K\0K\x01\x87R(K\x03U\x01<tb"
    scalar = b"cnumpy.core.multiarray\nscalar\n" + kind + b"U\x04" + number + b"\x86R"
    assert read(old_file(b"U\x02\xc3\xa9" + scalar + b"\x86")) == ("é", np.frombuffer(number, "<f4")[0])


def test_an_archive_of_a_big_endian_machine_without_checksums_is_read(read):
    numbers = torch.tensor([1.5, -2.0])
    stream = io.BytesIO()
    with zipfile.ZipFile(io.BytesIO(saved(numbers, True))) as little, zipfile.ZipFile(stream, "w") as big:
        for name in little.namelist():
            replaced = {"byteorder": b"big", "data/0": struct.pack(">2f", *numbers)}
            big.writestr(name, replaced.get(name.split("/", 1)[1], little.read(name)))
            big.getinfo(name).CRC = 0
    assert read(stream.getvalue()).equal(numbers)


class Schedule:
    pass


def test_a_class_is_read_only_while_the_user_allows_it(read):
    schedule = Schedule()
    schedule.rate = 0.1
    with torch.serialization.safe_globals([Schedule, np.dtype]):
        assert read(saved(schedule, False)).rate == 0.1
        assert read(saved(np.float32(1.5), True)) == 1.5
    with pytest.raises(SupError, match="Schedule in it could run code"):
        read(saved(schedule, False))


def test_nothing_that_a_file_names_is_imported(read):
    for content in (b"cthis\ns\n", b"c_codecs\nencode\nU\x01aU\x08punycode\x86R"):
        before = set(sys.modules)
        with pytest.raises(SupError, match="could run code"):
            read(old_file(content))
        assert set(sys.modules) == before


def test_an_attribute_hides_no_method(read):
    assert list(read(old_file(b"ccollections\nOrderedDict\n)R}U\x05itemsK\x01sb")).items()) == []
