"""Your own pairs: by names, path patterns or a table, at the size that they have."""

import re
from pathlib import Path

import cv2
import numpy as np
import pytest
import torch
from PIL import Image

from supcore.data import find_pairs, match_pairs, read_pair
from supcore.data.dataset import StereoDataset, cropped, read_ground_truth, whole_tiles
from supcore.data.extract_pairs import cut_frames
from supcore.data.image_io import read_image, write_image
from supcore.data.indexing import index_pairs
from supcore.data.layouts import check_layout_options
from supcore.data.manifest import read_manifest, write_manifest
from supcore.errors import SupError


def write(path, height=20, width=30):
    """Write an image whose pixels differ from their neighbors."""
    values = np.arange(height * width * 3, dtype=np.int64).reshape(height, width, 3) % 256
    write_image(path, values.astype(np.uint8))
    return path


def names(samples):
    """The names of the left and the right image of each pair."""
    return [(Path(sample.left).name, Path(sample.right).name) for sample in samples]


def test_patterns_find_pairs_in_one_folder(tmp_path, monkeypatch):
    """The patterns may be relative. Brackets in the name of a folder are no pattern."""
    monkeypatch.chdir(tmp_path)
    for name in ("cam0_0007.png", "cam1_0007.png", "cam0_0012.png", "cam1_0012.png"):
        write(tmp_path / "shots [2]" / name)
    pairs = [("cam0_0007.png", "cam1_0007.png"), ("cam0_0012.png", "cam1_0012.png")]
    assert names(find_pairs("shots [2]/cam0_{frame}.png", "shots [2]/cam1_{frame}.png")) == pairs
    assert names(find_pairs("shots [2]/cam0_*7.png", "shots [2]/cam1_*7.png")) == pairs[:1]


DEPTH = {"focal_length": 320, "baseline": 0.25}


@pytest.mark.parametrize(
    ("stored", "options", "expected"),
    [
        (np.array([[0, 4, np.inf, 10_000]], np.float32), DEPTH, [[0, 20, 0, 0.008]]),  # TartanAir
        (np.array([[0, 4000, 65535, 500]], np.uint16), DEPTH | {"disparity_scale": 1000}, [[0, 20, 0, 160]]),
        (np.array([[0, 4000, 65535, 500]], np.uint16), DEPTH, "value for 1 m, such as 1000, with --disparity-scale"),
        (np.array([[1.0]]), {"focal_length": 320}, "depth needs both focal_length (px) and baseline (m)"),
        (np.array([[1.0]]), {**DEPTH, "baseline": -0.25}, "baseline must be a positive number, got -0.25"),
    ],
)
def test_depth_is_converted_to_disparity(stored, options, expected, tmp_path):
    for view in ("left", "right"):
        write(tmp_path / f"{view}.png", *stored.shape)
    truth = tmp_path / ("truth.png" if stored.dtype == np.uint16 else "truth.npy")
    Image.fromarray(stored).save(truth) if truth.suffix == ".png" else np.save(truth, stored)

    def read():
        (pair,) = find_pairs(tmp_path / "left.png", tmp_path / "right.png", truth, **options)
        return read_ground_truth(pair)

    if isinstance(expected, str):
        with pytest.raises(SupError, match=re.escape(expected)):
            read()
    else:
        np.testing.assert_allclose(read(), expected, rtol=1e-6)


def test_pairs_are_cropped_to_whole_tiles(tmp_path):
    for view in ("left", "right"):
        write(tmp_path / view / "a.png")
        write(tmp_path / view / "b.png", 25, 18)
    samples = find_pairs(tmp_path / "left", tmp_path / "right")
    assert whole_tiles(samples, (4, 8)) == (20, 16)
    pairs = StereoDataset(cropped(samples), (20, 16))
    assert torch.equal(pairs[0].views()[0], read_pair(samples[0].left, samples[0].right)[0][..., :20, :16])
    with pytest.raises(SupError, match=r"b.png: is smaller than a tile of 4x20"):
        whole_tiles(samples, (4, 20))


def test_a_thumbnail_that_would_decide_the_size_is_refused(tmp_path, caplog):
    for view in ("left", "right"):
        write(tmp_path / view / "a.png", 60, 40)
        write(tmp_path / view / "b.png", 50, 45)
    whole_tiles(find_pairs(tmp_path / "left", tmp_path / "right"), (1, 1))
    assert not caplog.messages
    for view in ("left", "right"):
        write(tmp_path / view / "thumb.png", 16, 12)
    with pytest.raises(SupError, match=r"thumb\.png: is 12x16 px, to which all pairs are cropped"):
        whole_tiles(find_pairs(tmp_path / "left", tmp_path / "right"), (1, 1))


def lefts(pairs, root):
    """The paths of the left images below the root."""
    return [pair.left.removeprefix(f"{root}/") for pair in pairs]


def test_stars_stand_for_the_same_text_in_both_patterns(root, touch):
    touch("forest/im0.png", "forest/im1.png", "street/im0.png", "street/im1.png")
    pairs = find_pairs(root / "*/im0.png", root / "*/im1.png")
    assert lefts(pairs, root) == ["forest/im0.png", "street/im0.png"]
    assert all(pair.right == pair.left.replace("im0", "im1") for pair in pairs)


def test_two_stars_look_behind_links_to_folders(root, touch):
    touch("own/monday/l/1.png", "own/monday/r/1.png", "disk/rig/l/2.png", "disk/rig/r/2.png")
    (root / "own/tuesday").symlink_to(root / "disk")
    (root / "disk/rig/back").symlink_to(root / "own")  # a circle
    pairs = find_pairs(root / "own/**/l/{n}.png", root / "own/**/r/{n}.png")
    assert lefts(pairs, root) == ["own/monday/l/1.png", "own/tuesday/rig/l/2.png"]


@pytest.mark.parametrize("pattern", ["{side}/**/*.png", "{side}/{{folders/}}{{frame}}.png"])
def test_wildcards_leave_out_hidden_folders_but_a_pattern_may_name_one(root, touch, pattern):
    for side in ("l", "r"):
        touch(f"{side}/1.png", f"{side}/.ipynb_checkpoints/1-checkpoint.png", f".data/{side}/2.png")
    left, right = (pattern.format(side=side) for side in ("l", "r"))
    assert lefts(find_pairs(root / left, root / right), root) == ["l/1.png"]
    assert lefts(find_pairs(root / ".data" / left, root / ".data" / right), root) == [".data/l/2.png"]


def test_patterns_with_different_numbers_of_stars_are_refused(root, touch):
    touch("l/a_1.png", "r/a_1.png")
    with pytest.raises(SupError, match="another pattern has fewer placeholders or stars"):
        match_pairs(root, {"left": "l/*_*.png", "right": "r/*.png"})


def test_a_folder_may_have_braces_in_its_name(root, touch):
    touch("{drive}/l/1.png", "{drive}/r/1.png")
    assert lefts(find_pairs(root / "{drive}/l", root / "{drive}/r"), root) == ["{drive}/l/1.png"]


def test_the_home_folder_may_be_written_as_a_tilde(root, touch, monkeypatch):
    touch("l/1.png", "r/1.png")
    monkeypatch.setenv("HOME", str(root))
    assert len(find_pairs("~/l", "$HOME/r")) == 1
    assert len(index_pairs("pairs", "~", left="l", right="r").rows) == 1


def test_umlauts_match_however_they_are_written(root, touch):
    one, two = "M\u00fcnchen", "Mu\u0308nchen"
    touch(f"l/{one}.png", f"r/{two}.png", f"l/{one}2.png", f"r/{two}2.png")
    assert len(find_pairs(root / "l", root / "r")) == 2
    assert len(find_pairs(root / "l/{name}.png", root / "r/{name}.png")) == 2
    (root / "pairs.csv").write_text(f"left,right\nl/{two}.png,r/{one}.png\n")
    assert len(index_pairs("pairs", root, csv="pairs.csv").rows) == 1


def test_slices_go_by_the_numbers_in_names_or_by_the_rows_of_a_table(root, touch):
    """Earlier releases sorted the names as text. Where the order differs, the digest of a slice does, too.

    This makes the workflow list the pairs of the slice again.
    """
    touch(*(f"{side}/a{number}.png" for side in ("left", "right") for number in (1, 10, 2, 9)))
    (root / "pairs.csv").write_text("left,right\nleft/a9.png,right/a9.png\nleft/a1.png,right/a1.png\n")
    from_folders = index_pairs("pairs", root, ":2").rows
    assert [Path(row["left"]).name for row in from_folders] == ["a1.png", "a2.png"]
    from_table = index_pairs("pairs", root, ":2", csv="pairs.csv").rows
    assert [Path(row["left"]).name for row in from_table] == ["a9.png", "a1.png"]


def test_a_placeholder_that_stands_for_two_things_is_refused(root, touch):
    touch("day0/cam0/1.png", "day0/cam1/1.png")
    with pytest.raises(SupError, match="no files match; a repeated placeholder must have one value"):
        find_pairs(root / "{n}/cam0/{n}.png", root / "{n}/cam1/{n}.png")


ROLES = ("left", "right", "disparity", "segmentation", "visible")
SCENES = {"left": "{scene}/cam0/{frame}.png", "right": "{scene}/cam1/*_{frame}.jpg"}


@pytest.mark.parametrize(
    ("files", "options", "pairs"),
    [
        (  # two folders need no option
            "left/b.png left/a.jpg right/a.png right/b.png left/._a.jpg left/notes.txt",
            {},
            ["left/a.jpg right/a.png", "left/b.png right/b.png"],
        ),
        (  # names with the same digits belong together
            "views/L_2.png views/L_10.png views/R_10.png views/R_2.png truth/2.npy truth/10.pfm",
            {"left": "views/L_*", "right": "views/R_*.png", "disparity": "truth"},
            ["views/L_10.png views/R_10.png truth/10.pfm", "views/L_2.png views/R_2.png truth/2.npy"],
        ),
        (  # placeholders tell which files belong together, also those of ground truth, classes and masks
            "a/cam0/1.png a/cam1/x_1.jpg b/cam0/1.png b/cam1/y_1.jpg maps/a-1.png maps/b-1.png",
            SCENES | dict.fromkeys(("disparity", "segmentation", "visible"), "maps/{scene}-{frame}.png"),
            [
                "a/cam0/1.png a/cam1/x_1.jpg maps/a-1.png maps/a-1.png maps/a-1.png",
                "b/cam0/1.png b/cam1/y_1.jpg maps/b-1.png maps/b-1.png maps/b-1.png",
            ],
        ),
        # A placeholder stands for the same text everywhere.
        ("a/a.png a/b.png c/a.png", {"left": "{frame}/{frame}.png", "right": "c/{frame}.png"}, ["a/a.png c/a.png"]),
        (  # also for several folders, or none
            "a/b/l/1.png a/b/r/1.png l/1.png r/1.png",
            {"left": "{part/}l/{frame}.png", "right": "{part/}r/{frame}.png"},
            ["a/b/l/1.png a/b/r/1.png", "l/1.png r/1.png"],
        ),
        (  # brackets and dots have no other meaning
            "set[1]/l.1.png set[1]/lx1.png deep/er/right/1.png",
            {"left": "./set[1]/l.{frame}.png", "right": "**/right/{frame}.png"},
            ["set[1]/l.1.png deep/er/right/1.png"],
        ),
    ],
)
def test_matching_files_are_pairs(root, touch, files, options, pairs):
    touch(*files.split())
    rows = index_pairs("pairs", root, **options).rows
    found = [[row[role].removeprefix(f"{root}/") for role in ROLES if row.get(role)] for row in rows]
    assert [" ".join(paths) for paths in found] == pairs


@pytest.mark.parametrize(
    ("files", "options", "message"),
    [
        ("left/a.png", {}, r"right: no \.png, .* files there; check the path or the pattern"),
        ("left/a.png left/b.png right/a.png", {}, r"right/b\.png: the right file of b\.png is missing; complete"),
        ("left/l1.png left/l2.png right/r1.png", {}, "the right file of l2.png is missing"),
        ("left/a.png right/a.png right/b.png", {}, "right/b.png: right image without a left one"),
        ("left/a.png left/b.png right/c.png right/d.png", {}, "its 2 files do not match .*a.png has no counterpart"),
        ("left/l1.png left/m1.png right/r1.png right/s1.png", {}, "no counterpart"),  # the digits are ambiguous
        ("a/cam0/1.png a/cam1/x_1.jpg b/cam1/x_1.jpg", SCENES, r"b/cam1/x_1\.jpg: right image without a left one"),
        ("a/cam0/1.png a/cam0/2.png a/cam1/x_1.jpg", SCENES, r"a/cam1/\*_2\.jpg: the right file of 2\.png is missing"),
        ("a/cam0/1.png a/cam1/x_1.jpg a/cam1/y_1.jpg", SCENES, r"y_1\.jpg: has frame 1, scene a, like .*x_1\.jpg"),
    ],
)
def test_a_file_without_a_counterpart_is_named(root, touch, files, options, message):
    touch(*files.split())
    with pytest.raises(SupError, match=message):
        index_pairs("pairs", root, **options)


@pytest.mark.parametrize(
    "options", [{}, {"left": "left/*", "right": "right/*"}, {"left": "left/{n}.png", "right": "right/{n}.png"}]
)
def test_an_excluded_pair_may_lack_a_file(root, touch, tmp_path, options):
    touch("left/1.png", "left/2.png", "right/1.png", "right/3.png")
    (tmp_path / "list.txt").write_text("left/2.png\nleft/3.png\n")
    assert len(index_pairs("pairs", root, exclude=tmp_path / "list.txt", **options).rows) == 1


def test_a_folder_of_ground_truth_may_have_more_files_than_there_are_images(root, touch):
    touch(*(f"truth/{n}.png" for n in range(9)), *(f"{side}/x{n}.png" for side in ("left", "right") for n in (3, 7)))
    rows = index_pairs("pairs", root, disparity="truth").rows
    assert [row["disparity"] for row in rows] == [f"{root}/truth/{n}.png" for n in (3, 7)]


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"csv": "a.csv", "left": "l", "disparity": "d"}, "csv lists all files; leave out left, disparity"),
        ({"left": "right"}, "left and right are both right; give a folder or pattern for each"),
        ({"left": "/data/left"}, "left must be a path below the root, got '/data/left'"),
        ({"csv": "/a.csv"}, "csv must be a path below the root, got '/a.csv'"),
        ({"left": "l/{frame}.png"}, r"right must have the same placeholders as left \(\{frame\}\), got 'right'"),
        ({"right": "r/{frame}.png"}, r"right must have the same placeholders as left \(no placeholder\), got 'r/"),
        ({**SCENES, "segmentation": "{frame}.npy"}, r"segmentation must have .* as left \(\{frame\}, \{scene\}\), got"),
        ({"disparity_scale": 0}, "disparity_scale must be a positive number, got 0"),
        ({"disparity_scale": float("inf")}, "disparity_scale must be a positive number, got inf"),
        ({"disparity_scale": "256"}, "disparity_scale must be a number or null, got '256'"),
        ({"bits": 11}, "bits must be one of 8, 10, 12, 14, 16, got 11"),
    ],
)
def test_options_that_contradict_each_other_are_refused_without_looking_at_the_data(options, message):
    with pytest.raises(SupError, match=f"layout pairs: {message}"):
        check_layout_options("pairs", options)


def test_a_dark_pair_stays_dark_if_the_bits_are_known(tmp_path):
    """Its largest value fits 10 bits, but the cameras have 12."""
    for side in ("left", "right"):
        (tmp_path / side).mkdir()
        Image.fromarray(np.array([[160, 1000]], np.uint16)).save(tmp_path / side / "1.png")
    for options, expected in (({}, [40, 250]), ({"bits": 12}, [10, 62])):
        write_manifest(tmp_path / "pairs.csv", index_pairs("pairs", tmp_path, **options).rows)
        samples = read_manifest(tmp_path / "pairs.csv")
        assert StereoDataset(samples)[0].right[0, 0].tolist() == expected
        assert samples[0].reading == (("12 bits",) if options else ())


@pytest.fixture
def table(root, touch):
    """Writes a table in a folder below the root, next to four images."""
    touch(*(f"my pairs/{name}.png" for name in "abcd"))

    def write(text):
        (root / "my pairs/list.csv").write_bytes(text.encode())
        return {"csv": "my pairs/list.csv"}

    return write


def test_paths_in_a_table_are_relative_to_its_folder(root, table, touch, tmp_path):
    """Absolute paths work as well. Exclusion lists and splits can name the files of a table."""
    touch("truth/b.npy")
    (tmp_path / "e.png").touch()
    options = table(f"\ufeffright,left,disparity\r\na.png,b.png,../truth/b.npy\r\nc.png,{tmp_path}/e.png,\r\n")
    folder = root / "my pairs"
    first, second = index_pairs("pairs", root, **options).rows
    assert first == {"left": f"{folder}/b.png", "right": f"{folder}/a.png", "disparity": f"{folder}/../truth/b.npy"}
    assert second == {"left": f"{tmp_path}/e.png", "right": f"{folder}/c.png", "disparity": ""}
    (tmp_path / "list.txt").write_text("my pairs/b.png")
    assert index_pairs("pairs", root, ["e"], exclude=tmp_path / "list.txt", **options).rows == [second]


@pytest.mark.parametrize(
    "text", ["a.png b.png\n", "a.png  b.png\nc.png  d.png\n", "a.png,b.png", "left right\na.png b.png"]
)
def test_lists_of_files_need_no_names_of_columns(root, table, text):
    first = index_pairs("pairs", root, **table(text)).rows[0]
    assert first["right"] == f"{root}/my pairs/b.png"


def test_backslashes_in_tables_and_exclusion_lists_are_read_as_slashes(root, touch, tmp_path):
    touch("l/1.png", "r/1.png", "l/2.png", "r/2.png")
    (root / "pairs.csv").write_text("left,right\nl\\1.png,r\\1.png\nl\\2.png,r\\2.png\n")
    (tmp_path / "list.txt").write_text("l\\2.png")
    (row,) = index_pairs("pairs", root, csv="pairs.csv", exclude=tmp_path / "list.txt").rows
    assert row["left"] == f"{root}/l/1.png"


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("left,right,disparty\na.png,b.png,\n", "unknown column disparty; write disparity"),
        ("left,right\na.png,b.png\n./a.png,c.png\n", "line 3 repeats the left image of an earlier line; list"),
        ("left,right\na.png,a.png\n", "line 2 has the same image as left and right"),
        ("left,right\n\na.png,none.png\n", "line 3: .*none.png not found; correct the path"),
        ('"Pairs of\nleft,right\n"\na.png,b.png\n', "the names of its columns are not on a line of their own; save"),
    ],
)
def test_the_error_for_an_invalid_table_names_the_line_or_column(root, table, text, message):
    with pytest.raises(SupError, match=rf"list\.csv: {message}"):
        index_pairs("pairs", root, **table(text))


def test_images_may_lie_in_the_root_itself(root, touch):
    options = {"left": "l_{frame}.png", "right": "r_{frame}.png"}
    touch("l_1.png", "r_1.png")
    assert len(index_pairs("pairs", root, **options).rows) == 1


@pytest.mark.parametrize("source", ["frames", "*/*.png", "recording.avi"])
def test_frames_with_both_views_are_cut_in_the_middle(source, tmp_path):
    frames = np.zeros((3, 32, 128, 3), np.uint8)
    frames[:, :, 64:] = 200
    frames[:, :, :64, 0] = np.array([40, 80, 120])[:, None, None]  # red, which OpenCV has last
    video = cv2.VideoWriter(str(tmp_path / "recording.avi"), cv2.VideoWriter_fourcc(*"MJPG"), 2, (128, 32))
    for number, frame in enumerate(frames):
        write_image(tmp_path / f"frames/{number}.png", frame)
        video.write(frame[..., ::-1].copy())
    video.release()
    cut = tmp_path / "cut"
    assert cut_frames(tmp_path / source, cut, views="left-right") == (2 if source.endswith("avi") else 3)
    pairs = find_pairs(cut / "left", cut / "right")
    for number, pair in enumerate(pairs):
        expected = frames[number * 2 if len(pairs) == 2 else number]
        np.testing.assert_allclose(read_image(pair.left), expected[:, :64], atol=4)
        np.testing.assert_allclose(read_image(pair.right), expected[:, 64:], atol=4)
    with pytest.raises(SupError, match="already contains files"):
        cut_frames(tmp_path / source, cut)
