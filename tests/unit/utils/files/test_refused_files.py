"""Files from outside that are refused: each with one line that names it, soon, in little memory, and unexecuted.

``data/test_image_io.py`` has such a table of images and maps, ``workflow/test_wrong_configurations.py`` one of keys.
"""

import json
import lzma
import os
import pickle
import random
import shutil
import struct
import tarfile
import tempfile
import warnings
import zipfile
from contextlib import contextmanager
from functools import partial
from pathlib import Path

import pytest
import torch

from supcore import load_pretrained
from supcore.attack.sup.snapshots import load_snapshots
from supcore.cli.run import config_file
from supcore.data.dataset import find_pairs, load_pair
from supcore.data.download import extract_member, load_registry, unpack
from supcore.data.file_hashes import listed_digest
from supcore.data.image_io import read_class_map, read_disparity, read_image
from supcore.data.indexing import index_pairs, read_exclusions
from supcore.data.manifest import StereoSample, read_manifest
from supcore.errors import SupError, UnreadableError
from supcore.networks import load_weights
from supcore.perturbation import StereoPerturbation
from supcore.plan.configured_files import declared_contents, file_content
from supcore.utils.cache.hashing import HashCache
from supcore.utils.cache.record import read_record
from supcore.utils.files import write_text
from supcore.utils.files.tensors import read_torch, write_tensors
from supcore.utils.runtime.resume import load_checkpoint, save_checkpoint
from tests.conftest import build_small
from tests.refusal import check_line, check_refusal
from tests.rehearsal.trees import write_kitti
from tests.unit.data.download.test_obtain import make_tar, make_zip
from tests.unit.utils.files.test_torch_files import old_file, tensor

LEGACY = {"_use_new_zipfile_serialization": False}
NETWORK = build_small()
STATE = {name: value.clone() for name, value in NETWORK.state_dict().items()}
FIRST = "feature_extraction.firstconv.0.0.weight"
TILES = {"left": torch.zeros(3, 64, 64), "right": torch.zeros(3, 64, 64)}
HEADER = {"epsilon": 0.02, "image_size": [256, 640], "train_step": 1}

weights, sup, resume = partial(load_weights, NETWORK), StereoPerturbation.load, partial(load_checkpoint, job={})


def unpacked(path, **options):
    return unpack(path, path.with_name("out"), **options)


# ---- how they are made -----------------------------------------------------------------------------------------------


def nothing(path):
    pass


def raw(content):
    return lambda path: path.write_bytes(content)


def saved(content, **options):
    return lambda path: torch.save(content, path, **options)


def entry(name, value):
    """The network's weights with one entry more, or replaced."""
    return saved(STATE | {name: value})


def cut(write, kept):
    def make(path):
        write(path)
        path.write_bytes(path.read_bytes()[:kept])

    return make


def zip_bomb(path):
    """A third of a gigabyte of zeros in little more than a megabyte, in place of the first tensor."""
    torch.save(STATE, path)
    with zipfile.ZipFile(path) as archive:
        parts = {info.filename: archive.read(info) for info in archive.infolist()}
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED, compresslevel=1) as archive:
        for name, content in parts.items():
            archive.writestr(name, bytes(320 << 20) if name.endswith("data/0") else content)


def two_lists(path):
    """The list that PyTorch reads is that of the bomb; the 64-bit record that Python reads has an empty one."""
    zip_bomb(path)
    body = path.read_bytes()
    entries, length, offset = struct.unpack("<H2I", body[-12:-2])
    body = body[:-22]

    def record(count, length, offset):
        return struct.pack("<4sQ2H2I4Q", b"PK\6\6", 44, 45, 45, 0, 0, count, count, length, offset)

    locator = struct.pack("<4sIQI", b"PK\6\7", 0, len(body), 1)
    end = struct.pack("<4s4H2IH", b"PK\5\6", 0, 0, *[0xFFFF] * 2, *[0xFFFFFFFF] * 2, 0)
    path.write_bytes(body + record(entries, length, offset) + record(0, 0, len(body) + 56) + locator + end)


def with_pickle(content):
    """A file of the old format that holds this pickle."""

    def make(path):
        torch.save({"a": 1}, path, **LEGACY)
        path.write_bytes(path.read_bytes().replace(pickle.dumps({"a": 1}, 2), content))

    return make


# NumPy's type of two gigabytes as a scalar, and one with a state of which NumPy would read beyond the end.
LARGE_TYPE = b"\x80\x02cnumpy.core.multiarray\nscalar\ncnumpy\ndtype\nX\x0b\x00\x00\x00V2000000000\x85R\x85R."
SHORT_STATE = b"\x80\x02cnumpy\ndtype\nX\x02\x00\x00\x00f8\x89\x88\x87R("
SHORT_STATE += b"K\x03X\x01\x00\x00\x00<NJ\xff\xff\xff\xffJ\xff\xff\xff\xffK\x00tb."


def old(content):
    """A file of the old format with these instructions, and a storage of four numbers."""
    return raw(old_file(content, a=[1, 2, 3, 4]))


def flipped(path):
    torch.save(STATE, path)
    content = bytearray(path.read_bytes())
    content[content.index(WEIGHT.numpy().tobytes())] ^= 1
    path.write_bytes(content)


HUGE = b"\x8a\x06\0\0\0\0\0\x01"  # 2 ** 40
LONG_LIST = b"](" + b"".join(b"M" + struct.pack("<H", number) for number in range(20_000)) + b"eq\0"
# The instructions of a pickle, and why it is damaged.
HOSTILE = {
    "storage of terabytes": (tensor(count=HUGE), "its tensors are larger than the file"),
    "storage of another size": (tensor(count=b"K\x03"), "a storage differs in size"),
    "storage without a tensor": (b"N", "its storages are not those of its tensors"),
    "part beyond a storage": (tensor(part=b"U\x01bK\x02K\x03\x87"), "a storage reaches beyond its end"),
    "one element too many": (tensor(size=b"K\x04"), "a tensor reaches beyond its storage"),
    "stride of terabytes": (tensor(stride=HUGE), "a tensor reaches beyond its storage"),
    "offset of terabytes": (tensor(offset=HUGE), "a tensor reaches beyond its storage"),
    "negative stride": (tensor(stride=b"J\xff\xff\xff\xff"), "a size, stride or offset is not an integer"),
    "text of gigabytes": (b"X\xff\xff\xff\x7fa", "expected 2147483647 bytes"),
    "array of terabytes": (b"c__builtin__\nbytearray\n" + HUGE + b"\x85R", "wrong values for bytearray"),
    "key that doubles": (b"})" + b"q\0h\0\x86" * 99 + b"Ns", "a key is too large"),
    "many copies": (LONG_LIST + b"c__builtin__\nset\nq\x01" + b"h\x01h\0\x85R" * 9999, "it would unpack to far more"),
    "path that doubles": (b"cpathlib\nPosixPath\nq\0h\0U\x01a\x85Rq\x01h\x01\x86R", "wrong values for"),
}


def safetensors(metadata):
    text = json.dumps({"__metadata__": {"supcore": metadata}}).encode()
    return raw(struct.pack("<Q", len(text)) + text)


def ours(tiles=None, **header):
    """A SUP as the library stores it."""
    return lambda path: write_tensors(path, TILES | (tiles or {}), HEADER | header)


def authors(tile, **entries):
    """A SUP as the authors' code stores it."""
    return saved({f"perturb{number}_state_dict": {"weights": tile} for number in (0, 1)} | entries)


def tile_with(value):
    tile = torch.zeros(3, 64, 64)
    tile[1, 2, 3] = value
    return tile


def zipped(**members):
    return lambda path: make_zip(path, members)


def tarred(members, **header):
    return lambda path: make_tar(path, members, **header)


def false_size(path):
    """A zip that calls a megabyte ten bytes."""
    zipped(bomb=bytes(1 << 20))(path)
    path.write_bytes(path.read_bytes().replace((1 << 20).to_bytes(4, "little"), (10).to_bytes(4, "little")))


# ---- what is said ----------------------------------------------------------------------------------------------------

OTHER = "weights of another network or other options: {} entries, e.g. {}; check the network's name and options"
UNUSUAL = "refused, it contains a tensor of an unusual kind (…{}…); save plain numbers"
UNREAD = f"refused, {FIRST} is a tensor of an unusual kind (…{{}}…); save the weights as dense tensors"
NO_STATE = "contains no state dict (a mapping of names to tensors); is it a weights file?"
DAMAGED = "damaged or not a PyTorch file (…); download it again"
FOREIGN = "is neither a PyTorch nor a safetensors file; choose another, or …"
DAMAGED_TENSORS = "damaged safetensors file (…{}…); create or download it again"
CODE = "refused, … could run code; save the tensors alone, as torch.save(network.state_dict(), FILE) does"
NOT_FINITE = "1 entries are not finite, e.g. …; download or train the weights again"
NOT_OURS = "not a perturbation file (without tiles, epsilon or image_size); choose a SUP file"
NOT_THEIRS = "not a perturbation file (no perturb0_state_dict / perturb1_state_dict); choose a SUP file"
TOO_LARGE = "tile {} does not fit into the image {}; choose a tile whose sides are from 1 to the image's"
BEYOND = "elements reach {}, beyond its epsilon {}; correct one of them"
TILE = "tiles must both be 3×h×w, found {} and {}; choose a SUP file"
UNREADABLE = "unreadable checkpoint (…); delete it"
UNPACKED = "cannot be unpacked (…{}…); choose another folder, or delete it"
WEB_PAGE = b"<!DOCTYPE html><title>Google Drive - Quota exceeded</title>"
WEIGHT = STATE[FIRST]
with warnings.catch_warnings(action="ignore"):
    QUANTIZED = torch.quantize_per_tensor(WEIGHT, 0.1, 0, torch.qint8)

# Reader, name of the file, how it is made, and how the message goes on after the name.
REFUSED = [
    (weights, "none.pth", nothing, "file not found; check the path"),
    (weights, "n" * 300 + ".pth", nothing, "file not found; check the path"),
    (weights, "\0.pth", nothing, "file not found; check the path"),
    (weights, "missing.tar", saved({k: v for k, v in STATE.items() if k != FIRST}), OTHER.format("1 missing", FIRST)),
    (weights, "extra.tar", entry("extra", torch.zeros(2)), OTHER.format("1 unexpected", "extra")),
    (weights, "shape.tar", entry(FIRST, WEIGHT[:1]), OTHER.format("1 differently shaped", "…")),
    (weights, "NaN.tar", entry(FIRST, WEIGHT * torch.nan), NOT_FINITE),
    (weights, "finite in 64 bits only.tar", entry(FIRST, WEIGHT.double() + 1e300), NOT_FINITE),
    (weights, "NaN in 8 bits.tar", entry(FIRST, (WEIGHT * torch.nan).to(torch.float8_e4m3fn)), NOT_FINITE),
    (weights, "twice.tar", entry(f"module.{FIRST}", WEIGHT), f"contains {FIRST} with and without 'module.' before"),
    (weights, "two lines.tar", entry("a\n\x1b[31m", torch.zeros(2)), OTHER.format("1 unexpected", r"a\n\x1b[31m")),
    (weights, "name of 3 MB.tar", entry("name" * 750_000, torch.zeros(2)), OTHER.format("1 unexpected", "name…")),
    (weights, "nested.tar", entry(FIRST, torch.nested.nested_tensor([WEIGHT, WEIGHT[:1]])), UNREAD.format("nested")),
    (read_torch, "complex.tar", entry(FIRST, WEIGHT.to(torch.complex64)), UNUSUAL.format("complex64")),
    (weights, "sparse.tar", entry(FIRST, WEIGHT.to_sparse()), UNREAD.format("sparse")),
    (read_torch, "sparse.tar", entry(FIRST, WEIGHT.to_sparse()), UNUSUAL.format("sparse")),
    (weights, "quantized.tar", entry(FIRST, QUANTIZED), UNREAD.format("quantized")),
    (read_torch, "quantized.tar", entry(FIRST, QUANTIZED), UNUSUAL.format("quantized")),
    (weights, "without content.tar", entry(FIRST, WEIGHT.to("meta")), UNREAD.format("")),
    (weights, "terabytes.tar", entry(FIRST, torch.zeros(1).expand(10**6, 10**7)), UNREAD.format("would expand")),
    (read_torch, "terabytes.tar", entry("extra", torch.zeros(1).expand(10**6, 10**7)), UNUSUAL.format("10000000")),
    *(
        (weights, "no state dict.tar", saved(content), NO_STATE)
        for content in ([1], {}, {1: torch.zeros(3)}, {"state_dict": {"a": 1}}, torch.zeros(3))
    ),
    (weights, "empty.tar", raw(b""), FOREIGN),
    (weights, "web page.tar", raw(WEB_PAGE), FOREIGN),
    (weights, "cut zip.tar", cut(saved(STATE), -1), DAMAGED),
    (weights, "cut file of the old format.tar", cut(saved(STATE, **LEGACY), -2000), DAMAGED),
    (weights, "zip bomb.tar", zip_bomb, "refused, it would unpack to 33…; save it without compression"),
    (weights, "two lists.tar", two_lists, "damaged or not a PyTorch file (its table of contents is not at its end); "),
    (read_torch, "scalar of two gigabytes.tar", with_pickle(LARGE_TYPE), "damaged … unknown data type …"),
    (weights, "short state.tar", with_pickle(SHORT_STATE), NO_STATE),
    (weights, "flipped bit.tar", flipped, "damaged or not a PyTorch file (Bad CRC-32 …); download it again"),
    *((read_torch, name, old(content), f"damaged … ({why}…") for name, (content, why) in HOSTILE.items()),
    # Where weights are read, some of these become placeholders, and the file then lacks a state dict.
    *((weights, name, old(content), "…") for name, (content, _) in HOSTILE.items()),
    (weights, "scalar of two gigabytes.tar", with_pickle(LARGE_TYPE), NO_STATE),
    (read_torch, "changes a class.tar", old(b"cargparse\nNamespace\nN}U\x01aNs\x86b"), CODE),
    (read_torch, "calls an object.tar", old(tensor() + b")R"), CODE),
    (weights, "calls an object.tar", old(tensor() + b")R"), NO_STATE),
    (weights, "memo of gigabytes.tar", old(tensor() + b"r\xff\xff\xff\x7f"), NO_STATE),
    (weights, "web page.safetensors", raw(WEB_PAGE), DAMAGED_TENSORS.format("")),
    (weights, "cut.safetensors", cut(ours(), -1), DAMAGED_TENSORS.format("")),
    (weights, "deep header.safetensors", safetensors("[" * 100_000), DAMAGED_TENSORS.format("Stack overflow")),
    (weights, "extra state.safetensors", ours(plain_entries={"a": ["dtype", "load"]}), "the entry plain_entries of"),
    (weights, "a list.safetensors", safetensors("[1]"), DAMAGED_TENSORS.format("its header contains no names")),
    # ---- perturbations ----
    (sup, "large tile.safetensors", ours(image_size=[100, 63]), TOO_LARGE.format("64x64", "100x63")),
    (sup, "no size.safetensors", ours(image_size=[0, 0]), TOO_LARGE.format("64x64", "0x0")),
    (sup, "infinite size.safetensors", ours(image_size=[float("inf"), 640]), NOT_OURS),
    (sup, "text.safetensors", ours(epsilon="large"), NOT_OURS),
    (sup, "8 bits.safetensors", ours(epsilon=5), "epsilon must be in (0, 1] (image intensities are in [0, 1]), got 5"),
    (sup, "above epsilon.safetensors", ours({"left": tile_with(0.03)}), BEYOND.format("0.03", "0.02")),
    (sup, "below.safetensors", ours({"right": tile_with(-1.0)}), BEYOND.format("1", "0.02")),
    (sup, "NaN.safetensors", ours({"left": tile_with(torch.nan)}), BEYOND.format("nan", "0.02")),
    (sup, "two sizes.safetensors", ours({"left": torch.zeros(3, 64, 32)}), TILE.format("(3, 64, 32)", "(3, 64, 64)")),
    (sup, "whole numbers.safetensors", ours({"left": TILES["left"].long()}), "tiles are of torch.int64 and … float32"),
    (sup, "no header.safetensors", lambda path: write_tensors(path, TILES, {}), NOT_OURS),
    (sup, "weights.pth", saved({"state_dict": TILES}), NOT_THEIRS),
    (sup, "text.pth", authors(tile_with(0.02), epsilon="large"), NOT_THEIRS),
    (sup, "above.pth", authors(tile_with(0.02), epsilon=0.001), BEYOND.format("0.02", "0.001")),
    (sup, "norm002.pth", authors(tile_with(0.5)), BEYOND.format("0.5", "0.02")),
    (sup, "no channels.pth", authors(torch.zeros(64, 64)), TILE.format("(64, 64)", "(64, 64)")),
    (sup, "empty tile.pth", authors(torch.zeros(3, 0, 0)), TILE.format("(3, 0, 0)", "(3, 0, 0)")),
    (sup, "finite in 64 bits.pth", authors(tile_with(1.0).double() * 1e300), "elements … are not finite"),
    (sup, "sup.npy", raw(b"\x93NUMPY"), FOREIGN),
    (load_snapshots, "sup.safetensors", ours(), "not a valid snapshot file"),
    # ---- checkpoints ----
    (resume, "half.pt", raw(b"PK\x03\x04 half a file"), UNREADABLE),
    *(
        (resume, "other.pt", saved(content), UNREADABLE)
        for content in ({}, [1], {"job": 1}, {"job": {}, "tiles": torch.rand(2, 2).to_sparse()})
    ),
    # ---- archives ----
    (unpacked, "missing.zip", nothing, UNPACKED.format("No such file")),
    (unpacked, "pipe.zip", os.mkfifo, UNPACKED.format("not a regular file")),
    (unpacked, "half.zip", cut(zipped(a=random.Random(1).randbytes(99_999)), 50_000), UNPACKED.format("")),
    (unpacked, "half.tar", cut(tarred({"a": random.Random(1).randbytes(99_999)}), 50_000), UNPACKED.format("")),
    (unpacked, "file and folder.zip", zipped(**{"a": b"", "a/b": b""}), UNPACKED.format("File exists")),
    (unpacked, "1500 folders.zip", zipped(**{"a/" * 1500 + "b": b""}), UNPACKED.format("")),
    (unpacked, "false size.zip", false_size, UNPACKED.format("Bad CRC")),
    (unpacked, "may ask for gigabytes.xz", raw(lzma.compress(b"content")), UNPACKED.format("")),
    (unpacked, "CVE-2025-8194.tar", tarred({"a": b""}, pax_headers={"size": "-1024"}), UNPACKED.format("header of")),
    *(
        (unpacked, "link or device.tar", tarred({"a": b""}, type=kind, linkname="/etc/passwd"), "… no file matches *")
        for kind in (tarfile.SYMTYPE, tarfile.LNKTYPE, tarfile.CHRTYPE, tarfile.FIFOTYPE)
    ),
    *(
        (partial(unpacked, limit=1_000_000), "large", make, "cannot be unpacked (it unpacks to more than is allowed)")
        for make in (zipped(a=bytes(600_000), b=bytes(600_000)), tarred({"a": bytes(1_200_000)}))
    ),
    *(
        (read, "outside", make({"good": b"1", name: b"2"}), f"… {name!r} is not a path below its folder")
        for name in ("../evil", "top/../../evil", "/evil", "C:evil", "top\\..\\evil", "a\nb", ".")
        for make in (lambda members: zipped(**members), tarred)
        for read in (unpacked, lambda path: extract_member(path, "good", path.with_name("one")))
    ),
]


@pytest.mark.parametrize(("read", "name", "make", "line"), REFUSED, ids=[f"{name[:40]!r}" for _, name, *_ in REFUSED])
@pytest.mark.filterwarnings("ignore")  # PyTorch warns of what it is asked to save here
def test_the_error_for_an_unusable_file_names_it_and_nothing_changes(read, name, make, line, tmp_path):
    path = tmp_path / name
    make(path)
    check_refusal(lambda: read(path), tmp_path, f"{path}: {line}")
    assert all(torch.equal(STATE[key], value) for key, value in NETWORK.state_dict().items())


@pytest.mark.filterwarnings("ignore:Detected pickle protocol")
@pytest.mark.parametrize(
    ("read", "save", "line"),
    [
        (weights, lambda trap, path: path.write_bytes(pickle.dumps(trap)), CODE),
        (read_torch, lambda trap, path: torch.save({"state_dict": {"a": torch.zeros(1)}, "loss": trap}, path), CODE),
        (weights, lambda trap, path: torch.save({"loss": trap}, path, **LEGACY), NO_STATE),
        (sup, lambda trap, path: authors(trap)(path), CODE),
        (resume, lambda trap, path: torch.save({"job": trap}, path), UNREADABLE),
    ],
    ids=["bare pickle", "zip", "old format", "SUP", "checkpoint"],
)
def test_code_in_a_file_of_tensors_is_not_executed(read, save, line, tmp_path, trap):
    path = tmp_path / "w.pth"
    save(trap, path)
    check_refusal(lambda: read(path), tmp_path, f"{path}: {line}")
    assert not trap.sprung.exists()
    if line == CODE and path.read_bytes()[:2] == b"PK":
        torch.load(path, weights_only=False)
        assert trap.sprung.exists(), "the trap itself does not work"


def test_a_checkpoint_with_one_flipped_bit_is_refused(tmp_path):
    """PyTorch would read the other number."""
    path, values = tmp_path / "job.pt", torch.rand(4, 4)
    save_checkpoint(path, {"job": {}, "values": values})
    content = bytearray(path.read_bytes())
    content[content.index(values.numpy().tobytes()) + 5] ^= 1
    path.write_bytes(content)
    check_refusal(lambda: resume(path), tmp_path, f"{path}: unreadable checkpoint (its part … is damaged); delete it")


def test_an_undamaged_perturbation_is_read_in_both_formats(tmp_path):
    """Safetensors by any name, and the authors' format."""
    ours({"left": tile_with(0.02)})(tmp_path / "mine.pth")
    authors(tile_with(0.02))(tmp_path / "theirs.pth")
    assert [sup(tmp_path / f"{whose}.pth").epsilon for whose in ("mine", "theirs")] == pytest.approx([0.02, 0.02])
    mine = sup(tmp_path / "mine.pth", image_size=(64, 128), epsilon=0.05)
    assert (mine.train_step, mine.image_size, mine.epsilon) == (1, (64, 128), 0.05)


# ---- closed places ---------------------------------------------------------------------------------------------------

DENIED = "… Permission denied … "
SMALL = StereoPerturbation("full", (64, 64), 0.1)
# Place, what is tried with it, and how the line goes on behind its name.
CLOSED = [
    ("closed folder", lambda p: index_pairs("kitti2015", p), f"{DENIED}fix its permissions"),
    ("closed images", lambda p: index_pairs("kitti2015", p), f"{DENIED}fix its permissions"),
    ("closed/image.png", read_image, f"{DENIED}replace the file"),
    ("closed/disparity.pfm", read_disparity, f"{DENIED}check the data root"),
    ("closed/classes.npy", read_class_map, f"{DENIED}replace the file"),
    ("closed/pairs.csv", read_manifest, f"{DENIED}correct the path or the permissions"),
    ("closed/weights.pth", weights, f"{DENIED}check the path and its permissions"),
    ("closed/list.txt", read_exclusions, f"{DENIED}correct the path or the permissions"),
    ("closed/weights.yaml", load_registry, f"{DENIED}correct the path"),
    ("closed folder/mine.py", lambda p: load_pretrained(f"{p}:build"), f"{DENIED}correct the path or the permissions"),
    ("closed/a.zip", unpacked, f"{DENIED}delete it"),
    ("read only/a.csv", lambda p: write_text(p, "x"), f"{DENIED}choose another folder"),
    ("read only/a.safetensors", SMALL.save, f"{DENIED}choose another folder"),
    ("read only/out", lambda p: unpack(p.parents[1] / "good.zip", p), f"{DENIED}choose another folder"),
]


@contextmanager
def ordinary_user():
    """The administrator becomes one, since no permission stops that one."""
    if root := os.getuid() == 0:
        os.setresuid(65534, 65534, 0)
    try:
        yield
    finally:
        if root:
            os.setresuid(0, 0, 0)


@pytest.fixture
def places():
    """Not below the folder of pytest, which others may not enter."""
    folder = Path(tempfile.mkdtemp(prefix="closed places "))
    for root in ("read only", "closed images"):
        write_kitti(folder / root, (0,), ("image_2", "image_3"), ("disp_occ_0", "disp_noc_0"), seed=0)
    for name, *_ in CLOSED:
        (folder / name).parent.mkdir(exist_ok=True)
        if name.startswith("closed/"):
            (folder / name).write_text("x")
            (folder / name).chmod(0)
    unpack(make_zip(folder / "good.zip", {"a": b"content"}), folder / "unpacked")  # imports what is closed to others
    load_registry(Path(__file__).parents[4] / "config/weights.yaml")  # likewise
    find_pairs(folder / "read only/training/image_2", folder / "read only/training/image_3")  # likewise
    (folder / "closed folder").chmod(0)
    (folder / "closed images/training/image_2").chmod(0)
    for path in (folder / "read only", *(folder / "read only").rglob("*"), folder):
        path.chmod(0o555 if path.is_dir() else 0o444)
    yield folder
    for path in (folder, *folder.rglob("*")):
        if path.is_dir():
            path.chmod(0o755)
    shutil.rmtree(folder)


def test_the_error_names_the_file_or_folder_without_permission(places):
    for name, action, line in CLOSED:
        with ordinary_user(), pytest.raises(SupError) as refused:
            action(places / name)
        check_line(str(refused.value), f"{places / name}{line}")
    with ordinary_user():
        assert load_pair(StereoSample(**index_pairs("kitti2015", places / "read only").rows[0])), "which may be read"
    places.chmod(0o711)  # as a folder of several users may be
    with ordinary_user():
        assert find_pairs(places / "read only/training/image_2", places / "closed images/training/image_3")


def test_a_bundled_file_does_not_replace_one_in_a_folder_without_permission(places, monkeypatch):
    places.chmod(0o755)
    (places / "config").mkdir()
    (places / "config/paper.yaml").write_text("device: cpu")
    (places / "config").chmod(0)
    monkeypatch.chdir(places)
    with ordinary_user(), pytest.raises(SupError, match=r"config/paper\.yaml: cannot be read \(Permission denied\)"):
        config_file("config/paper.yaml")


@pytest.fixture
def scenes(places):
    """Two scenes with a pair each, next to closed folders that no pattern concerns."""
    places.chmod(0o755)
    for scene in ("a", "b"):
        for view in ("left", "right"):
            (places / "scenes" / scene / view).mkdir(parents=True)
            shutil.copy(places / "read only/training/image_2/000000_10.png", places / "scenes" / scene / view / "0.png")
    for name in ("lost+found", ".Trash-0"):
        (places / "scenes" / name).mkdir(mode=0)
    return places / "scenes"


@pytest.mark.parametrize("scene", ["{scene}/", "*/", "{part/}", "**/"])
@pytest.mark.parametrize(("closed", "mode"), [("b", 0), ("b", 0o444), ("b/left", 0o111), ("b/left", 0o444)])
def test_a_pattern_does_not_omit_the_pairs_of_a_closed_folder(scenes, scene, closed, mode):
    patterns = {"left": f"{scene}left/*.png", "right": f"{scene}right/*.png"}
    if scene == "**/":  # without a placeholder, the names must differ
        for file in list(scenes.glob("b/*/0.png")):
            file.rename(file.with_stem("1"))
    with ordinary_user():
        assert index_pairs("pairs", scenes, **patterns).found == 2
    (scenes / closed).chmod(mode)
    with ordinary_user(), pytest.raises(SupError) as refused:
        index_pairs("pairs", scenes, **patterns)
    check_line(str(refused.value), f"{scenes / closed}{DENIED}fix its permissions")


@pytest.mark.parametrize(("closed", "mode"), [("b", 0), ("b/left", 0o444), ("b/left/0.png", 0)])
def test_an_input_that_cannot_be_read_does_not_get_its_recorded_hash(scenes, closed, mode):
    image = str(scenes / "b/left/0.png")
    pair = StereoSample(image, str(scenes / "a/right/0.png"))
    known = {}
    assert listed_digest([pair], known)
    (scenes / closed).chmod(mode)
    for action in (
        lambda: listed_digest([pair], known),
        lambda: HashCache().of(image),
        lambda: HashCache().of(str(scenes / "b")),
        lambda: file_content(image),
        lambda: declared_contents("files", (str(scenes / "b"),)),
        lambda: read_record(Path(image)),
    ):
        with ordinary_user(), pytest.raises(UnreadableError) as refused:
            action()
        check_line(str(refused.value), f"{scenes / closed}{DENIED}fix its permissions")
