"""Every layout on miniatures of its publishers' archives: alone, and unpacked into one folder with all others."""

import re

import pytest
from PIL import Image

from supcore.data.download.datasets import dataset_folder
from supcore.data.indexing import index_pairs
from supcore.data.layouts import LAYOUTS
from supcore.errors import SupError


def scene_flow(scene, frames, suffix="png"):
    return f"{frames}/{scene}/{{left,right}}/0006.{suffix} disparity/{scene}/{{left,right}}/0006.pfm"


def driving_stereo(place, suffix="jpg"):
    return f"{place.replace('*', 'left-image')}.{suffix} {place.replace('*', 'right-image')}.{suffix} " + (
        f"{place.replace('*', 'disparity-map')}.png"
    )


SCENE = "{im0.png,im1.png,disp0GT.pfm,mask0nocc.png}"
DRIVE = "15mm_focallength/scene_forwards/fast"
CLEAN = {"rendering": "cleanpass"}
# A layout, its options, and the files of its archives. The first file is the only left image that it must list.
ARCHIVES = [
    ("kitti_raw", {}, "2011_09_26/2011_09_26_drive_0001_{sync,extract}/image_0{2,3,0,1}/data/0000000000.png"),
    ("kitti2015", {}, "{training,testing}/image_{2,3}/000001_{10,11}.png training/disp_{occ,noc}_{0,1}/000001_10.png"),
    ("kitti2012", {}, "{training,testing}/{colored,image}_{0,1}/000000_{10,11}.png training/disp_occ/000000_10.png"),
    ("kitti2012", {"gray": True}, "training/{image,colored}_{0,1}/000000_10.png training/disp_occ/000000_10.png"),
    ("flyingthings3d", {}, scene_flow("{TEST,TRAIN}/A/0000", "frames_finalpass")),
    ("flyingthings3d", {"subset": "TRAIN"}, scene_flow("TRAIN/A/0000", "frames_finalpass")),
    ("flyingthings3d", CLEAN, scene_flow("{TEST,TRAIN}/A/0000", "frames_cleanpass_webp", "webp")),
    ("monkaa", {}, scene_flow("eating_x2", "frames_finalpass_webp", "webp")),
    ("monkaa", CLEAN, scene_flow("eating_x2", "frames_cleanpass")),
    ("driving", {}, scene_flow(DRIVE, "frames_finalpass")),
    ("driving", CLEAN, scene_flow(DRIVE, "frames_cleanpass_webp", "webp")),
    ("eth3d", {}, f"forest_1s/{SCENE} {{lakeside_1l,storage_room_2_1s}}/im{{0,1}}.png"),
    ("middlebury2005", {}, "Art/{view,disp}{1,5}.png Computer/view{1,5}.png"),
    ("middlebury2006", {}, "Aloe/Illum{1,2}/Exp{1,0}/view{1,5,3}.png Aloe/disp{1,5}.png"),
    ("middlebury2014", {}, "Piano-{perfect,imperfect}/{im0.png,im1.png,disp0.pfm} Hoops-perfect/im{0,1}.png"),
    *[("middeval3", {"resolution": size}, f"MiddEval3/training{size}/Teddy/{SCENE}") for size in "QHF"],
    ("middeval3", {"subset": "test"}, "MiddEval3/{testQ/Hoops,trainingQ/Teddy}/im{0,1}.png"),
    ("driving_stereo", {}, driving_stereo("{sunny,rainy}/*-half-size/frame")),
    ("driving_stereo", {"size": "full"}, driving_stereo("sunny/*-full-size/frame", "png")),
    ("driving_stereo", {"subset": "train"}, driving_stereo("train-*/sequence/frame")),
    ("driving_stereo", {"subset": "test"}, driving_stereo("test-*/*-half-size/sequence/frame")),
    (
        "virtual_kitti2",
        {},
        "Scene01/fog/frames/{rgb/Camera_0/rgb_0.jpg,rgb/Camera_1/rgb_0.jpg,depth/Camera_0/depth_0.png}",
    ),
    ("spring", {}, "spring/{train,test}/0001/{frame_left/frame_left,frame_right/frame_right}_0001.png"),
]


def unpack(folder, patterns):
    """Make the files of patterns with a shell's braces, and return the first one."""
    files = []
    for pattern in patterns.split():
        choice = re.search("{(.*?)}", pattern)
        if choice:
            files += [unpack(folder, pattern.replace(choice[0], word, 1)) for word in choice[1].split(",")]
            continue
        files.append(folder / pattern)
        files[-1].parent.mkdir(parents=True, exist_ok=True)
        Image.new("L", (1, 370)).save(files[-1], "PNG")
    return files[0]


@pytest.fixture(scope="module")
def crowded(tmp_path_factory):
    assert {layout for layout, _, _ in ARCHIVES} == LAYOUTS.keys() - {"pairs"}
    folder = tmp_path_factory.mktemp("crowded")
    for _, _, files in ARCHIVES:
        unpack(folder / "unpacked", files)
    return folder


@pytest.mark.parametrize(("layout", "options", "files"), ARCHIVES, ids=[layout for layout, _, _ in ARCHIVES])
def test_a_layout_is_found_from_above_and_lists_only_its_own_pairs(layout, options, files, tmp_path, crowded):
    left = unpack(tmp_path / "unpacked", files).relative_to(tmp_path)
    for top in (tmp_path, crowded):
        root = dataset_folder(layout, downloads=tmp_path, root=top)
        assert [row["left"] for row in index_pairs(layout, root, **options).rows] == [str(top / left)]


@pytest.mark.parametrize(
    ("layout", "files", "message"),
    [
        ("kitti_raw", "day/drive_sync/image_0{2,3}/data/0.jpg", "was converted to JPEG"),
        ("driving", scene_flow("TEST/A/0000", "frames_finalpass"), "has only FlyingThings3D"),
    ],
)
def test_a_folder_that_only_looks_right_is_explained(layout, files, message, tmp_path):
    unpack(tmp_path, files)
    with pytest.raises(SupError, match=message):
        index_pairs(layout, tmp_path)
