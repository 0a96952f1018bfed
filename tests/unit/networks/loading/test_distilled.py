"""Packed students load by name, from any file that has the tensors of their teacher."""

import tarfile

import pytest
import torch
import yaml
from safetensors.torch import save_file

from supcore import load_pretrained
from supcore.data import read_disparity, read_pair
from supcore.data.download import load_registry
from supcore.errors import SupError
from supcore.metrics import d1_error
from supcore.networks.loading.distilled import _pack, _tensors_hash
from supcore.utils.files.package_files import shipped_file
from tests.conftest import SMALL, build_small

OPTIONS = SMALL | {"base_channels": 8}
FEATURE, LARGE = "feature_extraction.layer4.0.conv2.0.weight", "dres2.conv2.0.weight"


@pytest.fixture
def states(tmp_path, monkeypatch):
    """Of a teacher and its student. The teacher's download is in the folder `cache`."""
    monkeypatch.chdir(tmp_path)
    teacher, student = (build_small(seed=seed, **OPTIONS).state_dict() for seed in (0, 1))
    student[FEATURE] = teacher[FEATURE]
    (tmp_path / "cache").mkdir()
    torch.save({"state_dict": {f"module.{name}": value for name, value in teacher.items()}}, "cache/authors.tar")
    save_file({name: value.contiguous() for name, value in teacher.items() if value.dim()}, "copy")
    size = (tmp_path / "copy").stat().st_size
    entry = {
        "file": "authors.tar",
        "tensors": {"sha256": _tensors_hash(teacher), "network": "psmnet", "weights": "copy", "size": size},
        "student": {"path": "packed", "sha256": _pack(student, teacher, tmp_path / "packed", {})},
    }
    entry["tensors"] |= {"file": "package.tar", "member": "copy"}
    of_teacher = {"file": "authors.tar", "tensors": entry["tensors"], "corrected": {"align_corners": True}}
    files = {"authors.tar": {"url": "https://example.invalid/never-asked", "license": "MIT"}}
    weights = {"psmnet": {"distilled": entry, "teacher": of_teacher, "copy": {"path": "copy"}}}
    (tmp_path / "weights.yaml").write_text(yaml.safe_dump({"files": files, "weights": weights}))
    return teacher, student


def load(weights="distilled"):
    return load_pretrained("psmnet", weights, registry="weights.yaml", cache="cache", **OPTIONS).state_dict()


def test_large_tensors_are_within_half_a_step_and_all_others_exact(states):
    _, student = states
    for loaded in (load(), load("cache/checkpoints/psmnet_distilled.checkpoint")):
        assert all(loaded[name].equal(value) for name, value in student.items() if value.numel() <= 4096)
        assert loaded[FEATURE].equal(student[FEATURE])
        steps = (loaded[LARGE] - student[LARGE]).flatten(1).abs().amax(1) / student[LARGE].flatten(1).abs().amax(1)
        assert 0.4 < 127 * steps.min() <= 127 * steps.max() < 0.501
    with pytest.raises(SupError, match="contains packed weights; load the weights by name"):
        load("packed")


def test_another_teacher_is_refused_and_the_known_copy_gives_the_same_bytes(states, tmp_path):
    load()
    unpacked = tmp_path / "cache/checkpoints/psmnet_distilled.checkpoint"
    before = unpacked.read_bytes()
    unpacked.unlink()
    (tmp_path / "cache/pinned.json").unlink()
    torch.save(states[1], "cache/authors.tar")
    with pytest.raises(SupError, match=r"""authors.tar: its tensors differ .*"psmnet", "copy", cache="cache"\)'$"""):
        load()
    assert not unpacked.exists()
    load("copy")
    load()
    assert unpacked.read_bytes() == before
    assert "authors" not in str(load_registry("weights.yaml").entry("psmnet", "distilled").plain())


def test_a_changed_bit_of_a_student_is_noticed(states, tmp_path):
    content = bytearray((tmp_path / "packed").read_bytes())
    content[-1] ^= 1
    (tmp_path / "packed").write_bytes(content)
    with pytest.raises(SupError, match="packed: lacks the tensors of psmnet/distilled"):
        load()


def test_the_shipped_aanet_matches_a_street_without_any_download(tmp_path):
    left, right, truth = (
        shipped_file(f"resources/streets/{kind}/street_0.png") for kind in ("left", "right", "disparity")
    )
    disparity = load_pretrained("aanet", "distilled", cache=tmp_path).predict(*read_pair(left, right))
    assert d1_error(disparity, torch.from_numpy(read_disparity(truth))[None, None]) < 15


def test_the_archive_of_the_known_copy_serves_as_the_teacher(states, tmp_path):
    torch.save(states[1], "cache/authors.tar")  # which has other tensors
    with tarfile.open("cache/package.tar", "w") as archive:
        archive.add("copy")
    assert load()[FEATURE].equal(states[0][FEATURE])


def test_the_file_of_a_teacher_is_known_under_any_name(states, tmp_path):
    load("teacher")
    file = (tmp_path / "cache/checkpoints/psmnet_teacher.checkpoint").rename("moved.checkpoint")
    assert load_pretrained("psmnet", file, registry="weights.yaml", **OPTIONS).options.align_corners
    file = file.rename("mine.safetensors")
    assert load_pretrained("psmnet", file, registry="weights.yaml", **OPTIONS).options.align_corners
