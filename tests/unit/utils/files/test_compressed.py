"""Compressed safetensors files are read like their originals, and damaged or oversized ones are refused."""

import pytest
import torch

from supcore.errors import SupError
from supcore.utils.cache.hashing import HashCache
from supcore.utils.files import sha256
from supcore.utils.files.compressed import compressed, decompressed, is_compressed
from supcore.utils.files.tensors import read_tensors, write_tensors

TILE = torch.linspace(-0.02, 0.02, 48).view(3, 4, 4)
HEADER = {"seen_pairs": ["94e2d541012b"]}


@pytest.fixture
def files(tmp_path):
    original = tmp_path / "original.safetensors"
    write_tensors(original, {"left": TILE}, HEADER)
    small = tmp_path / "small.safetensors"
    small.write_bytes(compressed(original.read_bytes()))
    return original, small


def test_a_compressed_file_has_the_tensors_header_and_hash_of_its_original(files):
    original, small = files
    assert (is_compressed(original), is_compressed(small)) == (False, True)
    assert decompressed(small) == original.read_bytes()
    tensors, header = read_tensors(small)
    assert (list(tensors), header) == (["left"], HEADER)
    assert tensors["left"].equal(TILE)
    assert read_tensors(small, only_header=True) == ({}, HEADER)
    assert HashCache().of(str(small)) == sha256(original)


@pytest.mark.parametrize("ending", [b"", b"\0\0\0\0"], ids=["truncated", "wrong checksum"])
def test_a_damaged_file_is_refused_and_has_another_hash(files, ending):
    original, small = files
    small.write_bytes(small.read_bytes()[:-4] + ending)
    for read in (decompressed, read_tensors):
        with pytest.raises(SupError, match=r"small\.safetensors: .*(damaged|incomplete).* again"):
            read(small)
    assert HashCache().of(str(small)) not in (None, sha256(original))


def test_decompression_has_a_size_limit(files, monkeypatch):
    original, small = files
    monkeypatch.setattr("supcore.utils.files.compressed.MOST_BYTES", original.stat().st_size - 1)
    with pytest.raises(SupError, match="would decompress to more than"):
        read_tensors(small)
