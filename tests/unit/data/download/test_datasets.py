"""Open data sets: archives in the layout on record, from a local server or from the user."""

import io
import zipfile

import py7zr
import pytest

from supcore.data.download import Registry
from supcore.data.download.archives import unpack_together
from supcore.data.download.datasets import OPEN_DATASETS, obtain_dataset
from supcore.errors import SupError
from tests.unit.data.download.conftest import digest, remote, visible

IMAGES = {"forest_1s/im0.png": b"left", "forest_1s/im1.png": b"right", "terrains_2l/im0.png": b"another"}
TRUTH = {"forest_1s/disp0GT.pfm": b"truth"}
ARCHIVES = dict(zip(OPEN_DATASETS["eth3d"].archives, (IMAGES, TRUTH), strict=True))


def seven_zip(members, parent=""):
    stream = io.BytesIO()
    with py7zr.SevenZipFile(stream, "w") as archive:
        for name, content in members.items():
            archive.writestr(content, parent + name)
    return stream.getvalue()


def contents(folder):
    return {file.relative_to(folder).as_posix(): file.read_bytes() for file in folder.rglob("*") if file.is_file()}


def published(server, tmp_path, parents=("", "")):
    registry = Registry(tmp_path / "weights.yaml")
    for (name, members), parent in zip(ARCHIVES.items(), parents, strict=True):
        content = seven_zip(members, parent)
        server.serve(f"/{name}", content)
        registry.files[name] = remote(server, name, sha256=digest(content), size=len(content))
    return registry


@pytest.mark.parametrize("parents", [("", ""), ("two_view_training/", "data/two_view_training_gt/")])
def test_both_archives_are_unpacked_into_one_folder_and_the_terms_are_said_once(
    server, tmp_path, downloads, caplog, parents
):
    registry = published(server, tmp_path, parents)
    for _ in range(2):
        folder = obtain_dataset("eth3d", downloads=downloads, registry=registry)
    assert (folder, contents(folder)) == (downloads / "eth3d", IMAGES | TRUTH)
    assert len(server.requests) == 2
    assert caplog.text.count("Terms: MIT. Cite Schöps") == 1


def test_an_archive_with_another_hash_leaves_no_data_set(server, tmp_path, downloads):
    registry = published(server, tmp_path)
    server.serve("/two_view_training_gt.7z", seven_zip({"forest_1s/disp0GT.pfm": b"other"}))
    with pytest.raises(
        SupError, match=r"^two_view_training_gt\.7z: it.* instead of .* the dataset root to your own copy"
    ):
        obtain_dataset("eth3d", downloads=downloads, registry=registry)
    assert visible(downloads) == ["two_view_training.7z"]


def test_a_wrong_archive_that_is_there_and_a_missing_one_are_named_together(server, tmp_path, downloads):
    registry = published(server, tmp_path)
    downloads.mkdir(exist_ok=True)
    (downloads / "two_view_training.7z").write_bytes(seven_zip({"forest_1s/im0.png": b"other"}))
    address = server.serve("/two_view_training_gt.7z", b"", status=404)
    with pytest.raises(SupError, match=rf"training\.7z: it.* instead of .* yourself, from {address}"):
        obtain_dataset("eth3d", downloads=downloads, registry=registry)
    assert [headers["user-agent"] for _, headers in server.requests] == ["supcore"]


@pytest.mark.parametrize("named", ["", "sets/KITTI", "sets/KITTI/training"])
def test_a_data_set_with_an_account_is_found_from_above_and_from_within(tmp_path, downloads, named):
    (tmp_path / "sets/KITTI/training/disp_occ_0").mkdir(parents=True)
    assert obtain_dataset("kitti2015", downloads=downloads, root=tmp_path / named) == tmp_path / "sets/KITTI"


@pytest.mark.parametrize("named", ["", "two_view_training_gt.7z"])
def test_the_user_s_latest_archives_win_whatever_their_hashes(server, tmp_path, downloads, named):
    registry = published(server, tmp_path)
    own = tmp_path / "own"
    own.mkdir()
    (own / "two_view_training.7z").write_bytes(seven_zip(IMAGES))
    for truth in (b"mine", b"mine, corrected" * 9):
        (own / "two_view_training_gt.7z").write_bytes(seven_zip({"forest_1s/disp0GT.pfm": truth}))
        folder = obtain_dataset("eth3d", downloads=downloads, registry=registry, root=own / named)
        assert contents(folder) == IMAGES | {"forest_1s/disp0GT.pfm": truth}
    assert server.requests == []


def test_an_unpacked_copy_is_found_below_its_parent_folder(tmp_path, downloads):
    for top, root in ((tmp_path / "own", tmp_path / "own"), (downloads / "middeval3", None)):
        (top / "MiddEval3/trainingQ/Teddy").mkdir(parents=True)
        (top / "MiddEval3/trainingQ/Teddy/im0.png").touch()
        (top / "MiddEval3-data-Q.zip").touch()
        assert obtain_dataset("middeval3", downloads=downloads, root=root) == top / "MiddEval3"


def test_two_unpacked_sizes_are_refused(tmp_path, downloads):
    for size in ("half", "third"):
        (tmp_path / size / "Aloe").mkdir(parents=True)
        (tmp_path / size / "Aloe/disp1.png").touch()
    with pytest.raises(SupError, match=r"both \S+half and \S+third have Aloe"):
        obtain_dataset("middlebury2006", downloads=downloads, root=tmp_path)


def test_other_data_sets_need_a_root(tmp_path, downloads):
    assert obtain_dataset("kitti2015", downloads=downloads, root=tmp_path) == tmp_path
    with pytest.raises(SupError, match="kitti2015: specify its folder; only eth3d, "):
        obtain_dataset("kitti2015", downloads=downloads)


def test_an_archive_with_two_scales_is_refused(tmp_path):
    with zipfile.ZipFile(tmp_path / "both.zip", "w") as archive:
        for name in ("half/Aloe/disp1.png", "third/Aloe/disp1.png"):
            archive.writestr(name, b"1")
    with pytest.raises(SupError, match=r"contains both half/Aloe/disp1\.png and third/"):
        unpack_together([tmp_path / "both.zip"], tmp_path / "out", "*/*.png")
    assert visible(tmp_path) == ["both.zip"]


@pytest.mark.parametrize("fault", ["cut", "changed", "large"])
def test_a_bad_7z_is_one_line_and_leaves_nothing(tmp_path, fault):
    content = bytearray(seven_zip({"a/b.png": bytes(range(256)) * 20}))
    if fault == "changed":
        content[60] ^= 255
    (tmp_path / "x.7z").write_bytes(content[:80] if fault == "cut" else content)
    with pytest.raises(SupError, match=r"^\S+x\.7z: cannot be unpacked [^\n]*$"):
        unpack_together([tmp_path / "x.7z"], tmp_path / "out", "*/*", limit=5000 if fault == "large" else 9000)
    assert visible(tmp_path) == ["x.7z"]


def test_links_in_a_7z_stay_there(tmp_path):
    (tmp_path / "in/a").mkdir(parents=True)
    (tmp_path / "in/a/file").write_bytes(b"1")
    (tmp_path / "in/a/link").symlink_to("file")
    with py7zr.SevenZipFile(tmp_path / "x.7z", "w") as archive:
        archive.writeall(tmp_path / "in/a", "a")
    unpack_together([tmp_path / "x.7z"], tmp_path / "out", "*/*")
    assert contents(tmp_path / "out") == {"a/file": b"1"}
