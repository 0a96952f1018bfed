"""Writing files so that a reader never meets half of one."""

import json
import os
import stat
import sys
from pathlib import Path

import pytest

from supcore.errors import SupError
from supcore.utils.files import atomic_folder, atomic_path, checked_writes, remove_leftovers, write_json, write_text


def test_a_file_changes_as_a_whole_or_not_at_all(tmp_path):
    """A reader sees the old content or the new one, never a mixture."""
    target = tmp_path / "table.csv"
    write_text(target, "old")

    def write(text, error=None):
        with atomic_path(target) as temporary:
            temporary.write_text(text)
            assert target.read_text() == "old"
            if error:
                raise error

    with pytest.raises(KeyboardInterrupt):
        write("ne", KeyboardInterrupt())
    assert [(path.name, path.read_text()) for path in tmp_path.iterdir()] == [("table.csv", "old")]
    write("new")
    assert [(path.name, path.read_text()) for path in tmp_path.iterdir()] == [("table.csv", "new")]


def test_parent_folders_are_made_and_permissions_follow_the_umask(tmp_path):
    """A temporary file's 0600 would lock colleagues out of shared results."""
    old = os.umask(0o027)
    try:
        write_text(tmp_path / "a" / "b.txt", "x")
    finally:
        os.umask(old)
    assert stat.S_IMODE((tmp_path / "a" / "b.txt").stat().st_mode) == 0o640


@pytest.mark.skipif(not Path("/dev/full").exists(), reason="needs /dev/full")
def test_a_full_disk_is_named_as_the_reason(tmp_path):
    def fill():
        with atomic_path(tmp_path / "a.txt"), Path("/dev/full").open("w") as device:
            device.write("x")
            device.flush()

    with pytest.raises(SupError, match=r"a\.txt: writing failed \(No space left on device\)"):
        fill()
    assert not list(tmp_path.iterdir())


def test_a_new_file_keeps_the_links_the_group_and_the_permissions_of_the_old_one(tmp_path):
    group = max(os.getgroups(), default=os.getgid())
    for name in ("a.txt", "b.txt"):
        (tmp_path / name).write_text("old")
        os.chown(tmp_path / name, -1, group)
        (tmp_path / name).chmod(0o604)
    (tmp_path / "folder").mkdir()
    (tmp_path / "folder/link.txt").symlink_to("../other.txt")
    (tmp_path / "other.txt").symlink_to(tmp_path / "b.txt")
    (tmp_path / "new.txt").symlink_to("folder/new.txt")
    for name in ("a.txt", "folder/link.txt", "new.txt"):
        write_text(tmp_path / name, "new")
        assert (tmp_path / name).read_text() == "new"
    assert sorted(path.name for path in tmp_path.rglob("*") if path.is_symlink()) == [
        "link.txt",
        "new.txt",
        "other.txt",
    ]
    for name in ("a.txt", "b.txt"):
        status = (tmp_path / name).stat()
        assert (stat.S_IMODE(status.st_mode), status.st_gid) == (0o604, group)


def test_links_in_a_circle_are_an_error_of_one_line(tmp_path):
    (tmp_path / "a.txt").symlink_to("b.txt")
    (tmp_path / "b.txt").symlink_to("a.txt")
    with pytest.raises(SupError, match=r"a\.txt: cannot write here \(Too many levels of symbolic links\)"):
        write_text(tmp_path / "a.txt", "x")


def test_devices_pipes_and_open_files_are_written_to_and_not_replaced(tmp_path):
    """Renaming a file onto them would replace them, for all other programs too."""
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    (tmp_path / "link").symlink_to(pipe)
    reader = os.open(pipe, os.O_RDWR | os.O_NONBLOCK)
    for name in ("pipe", "link"):
        write_text(tmp_path / name, "text")
        assert os.read(reader, 100) == b"text"
    assert pipe.is_fifo()

    with (tmp_path / "log").open("a") as log:
        log.write("before ")
        log.flush()
        write_text(f"/dev/fd/{log.fileno()}", "text")
        log.write(" after")
    assert (tmp_path / "log").read_text() == "before text after"

    if os.getuid() == 0 and sys.platform == "linux":  # who alone may make devices, and could replace one
        os.mknod(tmp_path / "null", 0o666 | stat.S_IFCHR, os.makedev(1, 3))
        write_text(tmp_path / "null", "text")
        assert (tmp_path / "null").is_char_device()


def test_json_is_sorted_so_that_equal_content_gives_equal_bytes(tmp_path):
    write_json(tmp_path / "a.json", {"b": 1, "a": {"d": Path("x"), "c": 2}})
    write_json(tmp_path / "b.json", {"a": {"c": 2, "d": Path("x")}, "b": 1})
    assert (tmp_path / "a.json").read_bytes() == (tmp_path / "b.json").read_bytes()
    assert json.loads((tmp_path / "a.json").read_text()) == {"a": {"c": 2, "d": "x"}, "b": 1}


def test_the_content_of_a_file_is_on_the_disk_before_its_name(tmp_path, monkeypatch):
    """The program may delete an older checkpoint right after, and the power may fail then."""
    happened = []
    fsync = os.fsync

    def watched(handle):
        happened.append("folder" if stat.S_ISDIR(os.fstat(handle).st_mode) else "file")
        happened.append("named" if (tmp_path / "a.txt").exists() else "not named")
        fsync(handle)

    monkeypatch.setattr(os, "fsync", watched)
    write_text(tmp_path / "a.txt", "x")
    assert happened == ["file", "not named", "folder", "named"]


def test_a_failed_check_leaves_the_old_file(tmp_path):
    def refuse():
        raise SupError("no longer wanted")

    write_text(tmp_path / "a.txt", "old")
    with checked_writes(refuse), pytest.raises(SupError, match="no longer wanted"):
        write_text(tmp_path / "a.txt", "new")
    assert [(path.name, path.read_text()) for path in tmp_path.iterdir()] == [("a.txt", "old")]
    write_text(tmp_path / "a.txt", "new")
    assert (tmp_path / "a.txt").read_text() == "new"


def test_a_folder_appears_as_a_whole_and_replaces_no_other(tmp_path):
    folder = tmp_path / "new" / "folder"
    with atomic_folder(folder) as temporary:
        (temporary / "a").touch()
        assert not folder.exists()
    assert stat.S_IMODE(folder.stat().st_mode) == stat.S_IMODE(tmp_path.joinpath("new").stat().st_mode)
    with pytest.raises(OSError, match="not empty"), atomic_folder(folder):
        pass
    with checked_writes(lambda: 1 / 0), pytest.raises(ZeroDivisionError), atomic_folder(tmp_path / "other"):
        pass
    assert [path.name for path in tmp_path.rglob("*")] == ["new", "folder", "a"]


def test_an_existing_folder_is_filled_and_stays_the_same(tmp_path):
    """The folder may have permissions for a group, lie behind a link, or be where a disk is mounted."""
    (tmp_path / "there").mkdir(0o700)
    (tmp_path / "there/.hidden").touch()
    (tmp_path / "link").symlink_to("there")
    before = (tmp_path / "there").stat()
    with atomic_folder(tmp_path / "link") as temporary:
        (temporary / "left").mkdir()
        (temporary / "left/a").touch()
        assert not (tmp_path / "there/left").exists()
    after = (tmp_path / "link").stat()
    assert (after.st_ino, after.st_mode) == (before.st_ino, before.st_mode)
    assert sorted(path.name for path in (tmp_path / "there").rglob("*")) == [".hidden", "a", "left"]


def test_only_the_leftovers_of_killed_processes_are_deleted(tmp_path):
    kept = ["a.npy", ".a.npy", ".a.12345678.json", ".a.b.12345678.npy", ".ab.12345678.npy", ".a.1234567.npy"]
    for name in (*kept, ".a.12345678.npy", ".a._bcde_8x.npy"):
        (tmp_path / name).touch()
    (tmp_path / ".a.87654321.npy/folder").mkdir(parents=True)
    remove_leftovers(tmp_path / "a.npy")
    assert sorted(path.name for path in tmp_path.iterdir()) == sorted(kept)
    remove_leftovers(tmp_path / "absent/a.npy")
