"""Files are identified by their content, not by their age or location."""

import os
import shutil
from pathlib import Path

import pytest

from supcore.compat.first_pairs import cached_change, changed_contents, record_contents
from supcore.data import file_hashes
from supcore.data.file_hashes import contents_digest, known_contents
from supcore.data.manifest import write_manifest


@pytest.fixture
def files(tmp_path):
    names = ("left.png", "right.png", "disparity.png")
    for name in names:
        (tmp_path / name).write_bytes(name.encode())
    return [str(tmp_path / name) for name in names]


@pytest.fixture
def manifest(tmp_path, files):
    path = tmp_path / "manifests" / "train.csv"
    write_manifest(path, [dict(zip(("left", "right", "disparity"), files, strict=True))])
    record_contents(path)
    return path


def test_content_and_order_count_but_names_and_times_do_not(files, tmp_path):
    first, *others = files
    digest = contents_digest(files)
    copy = shutil.copy(first, tmp_path / "copy.png")
    assert contents_digest([copy, *others]) == digest

    # Other content of the same length, and with the same time.
    status = Path(copy).stat()
    Path(copy).write_bytes(b"LEFT.png")
    os.utime(copy, ns=(status.st_atime_ns, status.st_mtime_ns))
    changed = contents_digest([copy, *others])

    without_a_file = contents_digest(["", *others])
    with_a_missing_file = contents_digest([f"{first}.gone", *others])
    in_another_order = contents_digest(reversed(files))
    assert len({digest, changed, without_a_file, with_a_missing_file, in_another_order}) == 5
    assert contents_digest([f"{first}\0", *others]) == with_a_missing_file, "no file can have this name"


def test_a_known_file_is_not_read_again_until_it_changes(files, monkeypatch):
    known = {}
    read = []

    def counted(file):
        read.append(file)
        return f"hash {len(read)}"

    monkeypatch.setattr(file_hashes, "sha256", counted)
    first = contents_digest(files, known)
    assert contents_digest(files, known) == first
    assert sorted(read) == sorted(files)
    os.utime(files[0])
    contents_digest(files, known)
    assert read[3:] == [files[0]]


def test_the_workflow_asks_the_disk_once_until_pairs_are_listed_again(manifest, files):
    """Every job asks; KITTI raw has 96,000 files."""
    assert cached_change(manifest) == ""
    with Path(files[2]).open("ab") as stream:
        stream.write(b"!")
    assert cached_change(manifest) == ""
    os.utime(manifest)
    assert cached_change(manifest) == changed_contents(manifest) != ""
    record_contents(manifest)
    assert cached_change(manifest) == ""


@pytest.mark.parametrize("wrong", ["damaged", "[]"])
def test_a_damaged_record_is_as_good_as_none(manifest, wrong):
    manifest.with_suffix(".contents").write_text(wrong)
    assert changed_contents(manifest) == ""
    assert known_contents(manifest) == known_contents(manifest.with_name("none.csv")) == {}


@pytest.mark.parametrize("damaged", [b"left,right,disparity\n\xff,b,\n", b"left,right,disparity\n" + b"a" * 200_000])
def test_a_damaged_manifest_has_changed(manifest, damaged):
    """So that it is made again: this is asked before the workflow begins."""
    manifest.write_bytes(damaged)
    assert changed_contents(manifest) != ""
    manifest.unlink()
    assert changed_contents(manifest) == ""
