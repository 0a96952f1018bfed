"""Files are identified by their content, not by their age or location."""

import os
import shutil
from pathlib import Path

import pytest

from supcore.data import file_hashes
from supcore.data.file_hashes import contents_digest, known_contents, listed_digest, remember_contents
from supcore.data.manifest import read_manifest, write_manifest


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
    known = {}
    listed_digest(read_manifest(path), known)
    remember_contents(path, known)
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


@pytest.mark.parametrize("wrong", ["damaged", "[]"])
def test_a_damaged_record_is_as_good_as_none(manifest, wrong):
    assert known_contents(manifest)
    manifest.with_suffix(".contents").write_text(wrong)
    assert known_contents(manifest) == known_contents(manifest.with_name("none.csv")) == {}
