"""Every data set layout finds the right files, in trees of empty files, and names what is missing."""

import json
import re
from pathlib import Path

import numpy as np
import pytest

from supcore.data.extract_pairs import CALIBRATION, write_oak_d
from supcore.data.image_io import read_image, write_image
from supcore.data.indexing import index_pairs
from supcore.data.layouts import LAYOUTS, find_layout
from supcore.data.layouts.datasets import class_map
from supcore.errors import SupError


def tree(layout, *pairs, others=""):
    """A data set: its layout, the pairs that its options choose, and other files that must not be taken for pairs."""
    return layout, pairs, others


def pair(files, columns=None, **options):
    """The files of a pair (left image, right image, disparity), its other columns, and the options that choose it.

    Braces stand for several files, as in a shell.
    """
    return options, files, columns or {}


DRIVE = "2011_09_26/2011_09_26_drive_0001"
SCENE = "{im0.png,im1.png,disp0GT.pfm}"
SPRING = "frame_left/frame_left,frame_right/frame_right"
TREES = [
    tree(
        "kitti_raw",
        pair(f"{DRIVE}_sync/{{image_02,image_03}}/data/7.png"),
        others=f"{DRIVE}_extract/{{image_02,image_03}}/data/7.png {DRIVE}_sync/image_03/data/._8.png",
    ),
    tree(
        "kitti2015",
        pair("training/{image_2,image_3,disp_occ_0}/7_10.png"),
        pair(
            "training/{image_2,image_3,disp_noc_0}/7_10.png",
            {"visible": "training/disp_noc_0/7_10.png", "segmentation": "training/classes/7_10.png"},
            disparity="disp_noc_0",
            visible="disp_noc_0",
            segmentation="classes",
        ),
        others="training/{image_2,image_3}/7_11.png",
    ),
    tree(
        "kitti2012",
        pair("training/{colored_0,colored_1,disp_occ}/7_10.png"),
        pair("training/{image_0,image_1,disp_occ}/7_10.png", gray=True),
        others="training/{image_2,image_3}/7_10.png",
    ),
    tree("kitti2012", pair("training/{image_2,image_3,disp_occ}/7_10.png"), others="training/colored_0/7_11.png"),
    tree(
        "flyingthings3d",
        pair("frames_finalpass/TEST/A/0/{left,right}/7.png disparity/TEST/A/0/left/7.pfm"),
        pair(
            "frames_cleanpass/TRAIN/B/1/{left,right}/7.webp other/TRAIN/B/1/left/7.pfm",
            {"encoding": "saturated"},
            rendering="cleanpass",
            subset="TRAIN",
            disparity="other",
            saturated=True,
        ),
    ),
    tree(  # the official formats come first
        "monkaa",
        pair("frames_finalpass/s/{left,right}/7.png disparity/s/left/7.pfm"),
        others="frames_finalpass_webp/s/{left,right}/7.webp disparity/s/left/7.png",
    ),
    tree("monkaa", pair("frames_finalpass_webp/s/{left,right}/7.webp disparity/s/left/7.png")),
    tree(  # as the SUP authors' release links them into one folder
        "monkaa",
        pair("monkaa_frames_finalpass/s/{left,right}/7.png monkaa_disparity/s/left/7.pfm"),
        others="frames_finalpass/TEST/A/0/{left,right}/7.png",
    ),
    tree("driving", pair("frames_finalpass/a/b/fast/{left,right}/7.png disparity/a/b/fast/left/7.pfm")),
    tree("driving", pair("driving_frames_finalpass/a/b/c/{left,right}/7.png driving_disparity/a/b/c/left/7.pfm")),
    tree(
        "eth3d",
        pair(f"scene7/{SCENE}"),
        pair(f"scene7/{SCENE}", {"mask": "scene7/mask0nocc.png"}, occlusions="noc"),
        pair(f"scene7/{SCENE}", {"visible": "scene7/mask0nocc.png"}, occlusions="split"),
    ),
    tree("eth3d", pair("two_view_training/s7/{im0,im1}.png two_view_training_gt/s7/disp0GT.pfm")),
    tree(
        "middlebury2014",
        pair("Scene7-perfect/{im0.png,im1.png,disp0.pfm}"),
        pair("train/Scene7-imperfect/{im0.png,im1.png,disp0.pfm}", rectification="imperfect"),
        others="Scene7-perfect/im1E.png",
    ),
    tree(
        "middeval3",
        pair(f"trainingQ/S7/{SCENE}"),
        pair(f"trainingH/S7/{SCENE}", {"mask": "trainingH/S7/mask0nocc.png"}, resolution="H", occlusions="noc"),
    ),
    tree(
        "driving_stereo",
        pair("rainy/{left,right}-image-half-size/7.jpg rainy/disparity-map-half-size/7.png", subset="rainy"),
        pair(
            "rainy/{left-image,right-image,disparity-map}-full-size/7.png",
            {"encoding": "scale 128"},
            subset="rainy",
            size="full",
        ),
        pair(
            "test-left-image/left-image-half-size/a/7.png test-right-image/right-image-half-size/a/7.png "
            "test-disparity-map/disparity-map-half-size/a/7.png",
            subset="test",
        ),
        pair("train-{left-image,right-image,disparity-map}/a/7.png", subset="train"),
    ),
    tree(
        "virtual_kitti2",
        pair(
            "Scene01/fog/frames/rgb/{Camera_0,Camera_1}/rgb_7.jpg Scene01/fog/frames/depth/Camera_0/depth_7.png",
            {"encoding": "depth 38623.02597075"},  # 725.0087 px × 53.2725 cm
            scenes=["Scene01"],
            variations=["fog", "rain"],
        ),
        others="{Scene01/clone,Scene20/fog}/frames/rgb/Camera_0/rgb_7.jpg",
    ),
    tree(
        "spring",
        pair(f"train/1/{{{SPRING}}}_7.png"),
        pair(f"train/1/{{{SPRING}}}_7.png train/1/disp1_left/disp1_left_7.npy", disparity="npy"),
        pair(f"test/2/{{{SPRING}}}_7.png", subset="test"),
    ),
]


def expanded(text):
    """The files of a text with braces, as in a shell."""
    for word in text.split():
        before, names, after = re.fullmatch("([^{]*){?([^}]*)}?(.*)", word).groups()
        yield from (f"{before}{name}{after}" for name in names.split(","))


@pytest.mark.parametrize(("layout", "pairs", "others"), TREES)
def test_options_choose_the_files_of_a_pair(root, touch, layout, pairs, others):
    touch(*expanded(others))
    expected_rows = []
    for _, files, columns in pairs:
        row = dict(zip(("left", "right", "disparity"), expanded(files), strict=False)) | columns
        encoding = row.pop("encoding", None)
        touch(*row.values())
        expected = {"disparity": ""}
        for column, file in row.items():
            expected[column] = f"{root}/{file}"
        if encoding:
            expected["encoding"] = encoding
        expected_rows.append(expected)

    for (options, _, _), expected in zip(pairs, expected_rows, strict=True):
        assert index_pairs(layout, root, **options).rows == [expected]


@pytest.mark.parametrize(("layout", "options", "files"), [(name, *pairs[-1][:2]) for name, pairs, _ in TREES])
def test_a_missing_view_or_ground_truth_is_named(root, touch, layout, options, files):
    left, right, *truth = expanded(files)
    with pytest.raises(SupError, match=r"no files match .*; check the data root and the layout"):
        index_pairs(layout, root, **options)
    touch(left)
    with pytest.raises(SupError, match=r"the folder of the right files is missing|the right file of"):
        index_pairs(layout, root, **options)
    touch(right)
    if truth:
        with pytest.raises(SupError, match=r"folder of the disparity files is missing|disparity file of") as caught:
            index_pairs(layout, root, **options)
        if "folder of" in str(caught.value):
            offered = "set layout_options.disparity" in str(caught.value)
            assert offered == ("disparity" in LAYOUTS[layout].options), "only what the layout has is offered"
    (root / left).unlink()
    touch(left.replace("7", "8"))
    with pytest.raises(SupError, match="right image without a left one"):
        index_pairs(layout, root, **options)


def test_a_link_to_an_image_that_is_gone_is_named(root, touch):
    touch("training/image_2/7_10.png", "training/image_3/7_10.png", "training/disp_occ_0/7_10.png")
    for view in ("image_2", "image_3"):
        (root / f"training/{view}/8_10.png").symlink_to(root / "unmounted.png")
    with pytest.raises(SupError, match=r"image_2/8_10\.png: the left file of 8_10\.png is missing"):
        index_pairs("kitti2015", root)


def test_ground_truth_may_be_outside_the_data_set(root, touch):
    touch("set/frames_finalpass/a/left/7.png", "set/frames_finalpass/a/right/7.png", "truth/a/left/7.png")
    touch(*(f"set/training/{view}/7_10.png" for view in ("image_2", "image_3")), "truth/7_10.png")
    (row,) = index_pairs("monkaa", root / "set", disparity=str(root / "truth")).rows
    assert row["disparity"] == f"{root}/truth/a/left/7.png"
    (row,) = index_pairs("kitti2015", root / "set", disparity="../../truth").rows
    assert row["disparity"] == f"{root}/set/training/../../truth/7_10.png"


def test_a_letter_of_flyingthings3d_that_is_listed_twice_counts_once(root, touch):
    touch(*(f"frames_finalpass/TEST/{letter}/0/{view}/7.png" for letter in "ABC" for view in ("left", "right")))
    touch(*(f"disparity/TEST/{letter}/0/left/7.pfm" for letter in "ABC"))
    rows = index_pairs("flyingthings3d", root, letters=["C", "A", "C"]).rows
    assert [row["left"].split("/TEST/")[1][0] for row in rows] == ["A", "C"]


def test_patterns_of_class_maps_begin_at_root_working_directory_or_top():
    """``..`` goes up in the text, so that maps are next to a root that is a link, not next to the link's target."""
    root, left = Path("data/kitti"), Path("data/kitti/training/image_2/000001_10.png")
    folders = {"m": "data/kitti/m", "./m": "m", "/m": "/m", "../m": "data/m"}
    assert {folder: str(class_map(root, f"{folder}/{{frame}}")(left).parent) for folder in folders} == folders


@pytest.mark.parametrize(
    ("layout", "options", "total"),
    [
        ("flyingthings3d", {"letters": ["C", "A", "B"]}, 4370),
        ("flyingthings3d", {"letters": ["A", "B"]}, None),
        ("driving_stereo", {"subset": "test", "size": "full"}, 7751),
        ("virtual_kitti2", {}, 21260),
        ("virtual_kitti2", {"scenes": ["Scene01", "Scene18"], "variations": ["fog", "rain", "fog"]}, 1572),
        ("spring", {"subset": "test"}, 1000),
    ],
)
def test_the_number_of_pairs_of_a_complete_data_set_follows_its_options(layout, options, total):
    assert LAYOUTS[layout].expected(options) == total


OWN = """
from supcore.data.layouts import DatasetLayout
from supcore.data.pairing import match_pairs


def stereo(root, *, left: str = "cam0"):
    return match_pairs(root, {"left": f"{left}/*.png", "right": "cam1/*.png"})


STEREO = DatasetLayout(stereo, "{left}/", lambda left="cam0": 3 if left == "cam0" else 1)
NUMBER = 5
"""


@pytest.fixture
def own_layout(tmp_path, monkeypatch):
    """A module outside the library."""
    (tmp_path / "own_layout.py").write_text(OWN)
    monkeypatch.syspath_prepend(tmp_path)


@pytest.mark.usefixtures("own_layout")
def test_your_own_layout_is_indexed_like_the_library_s(root, touch):
    touch("cam0/1.png", "cam1/1.png", "front/1.png")
    pairs = index_pairs("own_layout:STEREO", root)
    assert [row["left"] for row in pairs.rows] == [str(root / "cam0/1.png")]
    assert pairs.warnings == ["1 pairs found, the complete dataset has 3"]
    assert index_pairs("own_layout:STEREO", root, left="front").warnings == []
    with pytest.raises(SupError, match="layout own_layout:STEREO: left must be text, got 1"):
        index_pairs("own_layout:STEREO", root, left=1)


@pytest.mark.usefixtures("own_layout")
@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("kitti", r"unknown dataset layout 'kitti'; did you mean kitti_raw\? Known: kitti_raw, kitti2012"),
        ("own_layout:NUMBER", "own_layout:NUMBER is not a DatasetLayout; define it with supcore.data.layouts"),
        ("own_layout:OTHER", "own_layout:OTHER cannot be imported .*; correct the path or the module"),
    ],
)
def test_an_unknown_layout_is_an_error(name, message):
    with pytest.raises(SupError, match=message):
        find_layout(name)


@pytest.fixture
def oak_d_package(tmp_path):
    """Two pairs of 8×16 px. The value of a pixel is its column, plus 100 in the right view."""
    for name in ("stairs", "desk"):
        for view, more in (("left", 0), ("right", 100)):
            columns = np.arange(16, dtype=np.uint8) + more
            write_image(tmp_path / f"{name}_{view}.png", np.broadcast_to(columns[None, :, None], (8, 16, 3)).copy())
    calibration = {"left_image_rect_normalized": [0.125, 0.25, 0.75, 1]}
    (tmp_path / CALIBRATION).write_text(json.dumps(calibration))
    return tmp_path


def test_the_empty_borders_of_oak_d_images_are_cut_off_alike_in_both_views(oak_d_package):
    rows = write_oak_d(oak_d_package, oak_d_package / "out")
    assert [row["left"].rpartition("/")[2] for row in rows] == ["desk.png", "stairs.png"]
    left, right = (read_image(rows[0][view]) for view in ("left", "right"))
    assert left.shape == (6, 10, 3)
    assert left[0, :, 0].tolist() == list(range(2, 12))
    assert (right - left == 100).all()


def test_an_unknown_frame_of_oak_d_is_named(oak_d_package):
    with pytest.raises(SupError, match="frame 'attic' matches 0 pairs"):
        write_oak_d(oak_d_package, oak_d_package / "out", ["attic"])


@pytest.mark.parametrize(
    ("layout", "missing", "present"),
    [
        ("kitti2015", "disp_occ_0", "disp_noc_0"),
        ("kitti2015", "disp_noc_0", "disp_occ_0"),
        ("kitti2012", "disp_occ", "disp_noc"),
    ],
)
def test_the_other_ground_truth_of_kitti_is_offered_if_it_exists(root, touch, layout, missing, present):
    for folder in ("image_2", "image_3"):
        touch(f"training/{folder}/000000_10.png")
    with pytest.raises(SupError, match=r"or set layout_options\.disparity$"):
        index_pairs(layout, root, disparity=missing)
    touch(f"training/{present}/000000_10.png")
    with pytest.raises(SupError, match=rf"{missing}: .* or set layout_options\.disparity to {present} "):
        index_pairs(layout, root, disparity=missing)
