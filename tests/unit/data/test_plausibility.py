"""The pairs tell whether their views and their ground truth can be meant, and where the views of a recording are."""

import cv2
import numpy as np
import pytest
from PIL import Image

from supcore.data import StereoDataset, StereoSample, find_pairs, read_disparity, read_image
from supcore.data.extract_pairs import cut_frames
from supcore.data.sequences import are_frames_of_a_video
from supcore.data.synthetic.surfaces import photograph_file
from supcore.errors import SupError
from supcore.evaluation import evaluate_pairs
from supcore.utils.validation.plausibility import noting_doubts
from tests.unit.cli.command import DEMO, refused, supcore

# Middlebury's motorcycle at half of its size.
LEFT, RIGHT = (read_image(photograph_file(f"motorcycle_{view}.png"))[::2, :740:2] for view in ("left", "right"))
TRUTH = np.load(photograph_file("motorcycle_disp.npz"))["arr_0"][::2, :740:2] / 2
MILLIMETERS = 500 * 120 / TRUTH
BARE_WALL = np.random.default_rng(0).normal(180, 3, (2, *LEFT.shape)).astype(np.uint8)
CAMERA = {"focal_length": 500, "baseline": 0.12}


@pytest.fixture
def found(tmp_path, caplog):
    """Writes a pair, and returns the warnings of ``find_pairs``."""

    def find(truth=TRUTH, left=LEFT, right=RIGHT, **options):
        files = [tmp_path / "left.png", tmp_path / "right.png", tmp_path / "truth.npy"]
        Image.fromarray(left).save(files[0])
        Image.fromarray(right).save(files[1])
        if truth.dtype == np.uint16:
            files[2] = tmp_path / "truth.png"
            Image.fromarray(truth).save(files[2])
        else:
            np.save(files[2], truth)
        find_pairs(*files, **options)
        return caplog.text

    return find


def of_right_view(truth):
    rows, columns = np.nonzero(np.isfinite(truth) & (truth < np.arange(truth.shape[1])))
    moved = np.zeros_like(truth)
    np.maximum.at(moved, (rows, (columns - truth[rows, columns]).round().astype(int)), truth[rows, columns])
    return moved


def as_png(values):
    return np.nan_to_num(values, posinf=0).round().astype(np.uint16)


@pytest.mark.parametrize(
    "given",
    [
        {},
        {"truth": MILLIMETERS / 1000, **CAMERA},
        {"truth": as_png(MILLIMETERS), "disparity_scale": 1000, **CAMERA},
        {"truth": np.where(np.random.default_rng(0).random(TRUTH.shape) < 0.01, TRUTH, 0)},
        {"right": RIGHT // 2},
        {"left": 0 * LEFT, "right": 0 * RIGHT},
        {"left": BARE_WALL[0], "right": BARE_WALL[1]},
    ],
    ids=["pixels", "meters", "millimeters", "sparse", "darker view", "black", "noise"],
)
def test_what_is_right_gets_no_warning(found, given):
    assert found(**given) == ""


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ({"truth": MILLIMETERS, **CAMERA}, "multiplied by 1000; pass --baseline in meters"),
        ({"truth": MILLIMETERS / 1000, "focal_length": 500, "baseline": 120}, "divided by 1000; pass --baseline"),
        ({"truth": as_png(MILLIMETERS), "disparity_scale": 0.001, **CAMERA}, "multiplied by 1000000"),
        (
            {"truth": MILLIMETERS[::-1] / 10, "focal_length": 0.004, "baseline": 0.12},
            "all disparities are below 0.1 px",
        ),
        ({"truth": as_png(TRUTH)}, "multiplied by 256; specify the stored value for 1 px with --disparity-scale"),
        ({"truth": as_png(16 * TRUTH)}, "multiplied by 16"),
        ({"truth": 16 * TRUTH}, "divided by 16"),
        ({"truth": 43 * TRUTH}, "divided by about 43"),
        ({"truth": 100 * TRUTH[::-1]}, "most disparities exceed the width"),
    ],
)
def test_a_unit_that_cannot_be_meant_is_refused_with_its_option(found, given, message):
    with pytest.raises(SupError, match=message):
        found(**given)


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ({"truth": 2 * TRUTH}, "only if it is divided by 2"),
        ({"truth": 3 * TRUTH}, "only if it is divided by 3;"),
        ({"truth": TRUTH / 1.4}, "only if it is multiplied by about 1.4;"),
        ({"truth": MILLIMETERS / 1000}, "but about 60 divided by it does"),
        ({"truth": of_right_view(TRUTH)}, "but fits as the disparity of the right view"),
        ({"truth": TRUTH[::-1]}, "does not take the left view to the right view"),
        ({"left": RIGHT, "right": LEFT}, "left and right seem to be swapped"),
        ({"right": np.roll(RIGHT, 3, axis=0)}, "the views are not rectified"),
        ({"right": np.roll(RIGHT, 3, axis=0), "truth": 3 * TRUTH}, "only if it is divided by 3;"),
        ({"left": RIGHT, "right": LEFT, "truth": 3 * TRUTH}, "only if it is divided by 3;"),
        ({"right": LEFT}, "both views seem to be the same picture"),
        ({"right": RIGHT[::-1]}, "the views seem to show different scenes"),
    ],
)
def test_what_is_known_to_be_wrong_is_refused_unless_the_user_insists(found, given, message):
    with pytest.raises(SupError, match=message):
        found(**given)
    with noting_doubts(despite_doubts=True):
        assert message in found(**given)


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ({"truth": np.zeros_like(TRUTH)}, "has no valid pixel of ground truth"),
        ({"right": np.roll(RIGHT, 2, axis=0)}, "the views are not rectified"),
    ],
)
def test_what_gives_no_wrong_number_gets_a_warning(found, given, message):
    assert message in found(**given)


def test_swapped_views_are_refused_in_every_form(toy_network, tmp_path):
    files = [str(tmp_path / name) for name in ("left.png", "right.png")]
    for file, view in zip(files, (RIGHT, LEFT), strict=True):
        Image.fromarray(view).save(file)
    sample = StereoSample(*files)
    for pairs in ([(RIGHT, LEFT)], [files], [sample], StereoDataset([sample])):
        with pytest.raises(SupError, match="seem to be swapped"):
            evaluate_pairs(toy_network, None, pairs)


def test_frames_of_a_video_are_told_from_separate_scenes():
    def panning(index):
        return LEFT[:150, 10 * index :][:, :200]

    def separate(index):
        return cv2.GaussianBlur(np.random.default_rng(index).integers(0, 256, (64, 96, 3), np.uint8), (0, 0), 1)

    assert are_frames_of_a_video(12, panning)
    assert not are_frames_of_a_video(12, panning, "training/image_2/000160_10.png")
    assert not are_frames_of_a_video(12, separate)
    assert are_frames_of_a_video(12, separate, "2011_09_26_drive_0001_sync/image_02/data/0000000000.png")


def test_commands_stop_before_any_number(found, tmp_path):
    found()
    np.save(tmp_path / "truth.npy", 16 * read_disparity(tmp_path / "truth.npy"))
    pairs = ("--left", tmp_path / "left.png", "--right", tmp_path / "right.png", "--disparity", tmp_path / "truth.npy")
    for command in (("evaluate",), ("benchmark",), ("defend", "-o", tmp_path / "robust.safetensors")):
        assert "divided by 16" in refused(*command, *DEMO, *pairs)


# ---- recordings ------------------------------------------------------------------------------------------------------
def write_video(path, frame, count=2, rate=1):
    path.parent.mkdir(exist_ok=True)
    video = cv2.VideoWriter(str(path), cv2.VideoWriter.fourcc(*"MJPG"), rate, frame.shape[1::-1])
    for _ in range(count):
        video.write(np.ascontiguousarray(frame[..., ::-1]))
    video.release()
    return path


def check_views(folder, count):
    for view, expected in (("left", LEFT), ("right", RIGHT)):
        files = list((folder / view).iterdir())
        assert len(files) == count
        assert all(np.abs(read_image(file).astype(int) - expected).mean() < 8 for file in files)  # JPEG loses some


@pytest.mark.parametrize("stack", [np.hstack, np.vstack])
def test_both_views_are_found_in_a_frame(stack, tmp_path, caplog):
    Image.fromarray(stack([LEFT, RIGHT])).save(tmp_path / "frame.png")
    cut_frames(tmp_path / "frame.png", tmp_path / "pairs")
    check_views(tmp_path / "pairs", 1)
    assert caplog.text == ""


@pytest.mark.parametrize("title", [0 * LEFT, LEFT], ids=["black", "picture"])
def test_the_first_frames_do_not_decide_where_the_views_are(title, tmp_path, caplog):
    (tmp_path / "frames").mkdir()
    frames = [cv2.resize(title, (370, 500))] * 3 + [np.vstack([LEFT, RIGHT])] * 4
    for number, frame in enumerate(frames):
        Image.fromarray(frame).save(tmp_path / f"frames/{number}.bmp")
    cut_frames(tmp_path / "frames", tmp_path / "pairs")
    assert np.array_equal(read_image(tmp_path / "pairs/left/6.png"), LEFT)
    assert "--views" not in caplog.text


def test_the_user_says_where_the_views_are(tmp_path):
    Image.fromarray(np.vstack([RIGHT, LEFT])).save(tmp_path / "frame.png")
    supcore("cut", tmp_path / "frame.png", "--views", "bottom-top", "-o", tmp_path / "pairs")
    check_views(tmp_path / "pairs", 1)


def test_an_mpo_file_has_both_views_unless_its_second_picture_is_a_preview(tmp_path):
    for name, first, second in (("stereo", LEFT, RIGHT), ("phone", np.hstack([LEFT, RIGHT]), LEFT[::4, ::4])):
        file = tmp_path / f"{name}.mpo"
        Image.fromarray(first).save(file, save_all=True, append_images=[Image.fromarray(second)])
        cut_frames(file, tmp_path / name)
        check_views(tmp_path / name, 1)


@pytest.mark.slow
def test_videos_are_cut_by_folder_or_one_for_each_view(tmp_path):
    for name in ("one", "two"):
        write_video(tmp_path / f"takes/{name}.avi", np.hstack([LEFT, RIGHT]))
    cut_frames(tmp_path / "takes", tmp_path / "both")
    check_views(tmp_path / "both", 4)

    left, right = write_video(tmp_path / "left.avi", LEFT), write_video(tmp_path / "right.avi", RIGHT)
    cut_frames(left, tmp_path / "each", right=right)
    check_views(tmp_path / "each", 2)
    with pytest.raises(SupError, match="has a different number of frames"):
        cut_frames(left, tmp_path / "none", every=2, right=write_video(tmp_path / "long.avi", RIGHT, 3))
    with noting_doubts() as doubts:
        cut_frames(left, tmp_path / "a", every=5, right=tmp_path / "long.avi")
    assert "a different number of frames" in doubts[0]
    check_views(tmp_path / "a", 1)
    cut_frames(left, tmp_path / "two rates", right=write_video(tmp_path / "fast.avi", RIGHT, 4, rate=2))
    check_views(tmp_path / "two rates", 2)
    supcore("cut", left, tmp_path / "long.avi", "--despite-doubts", "-o", tmp_path / "shorter")
    check_views(tmp_path / "shorter", 2)
    with pytest.raises(SupError, match="has only one view"):
        cut_frames(left, tmp_path / "none")
    assert not (tmp_path / "none").exists()

    with pytest.raises(SupError, match="contains video, but images are needed; extract them with supcore cut"):
        find_pairs(left, right)
    with pytest.raises(SupError, match="it does not exist"):
        cut_frames(tmp_path / "takes/on.avi", tmp_path / "none")


def test_every_takes_frames_in_the_order_of_their_numbers(tmp_path):
    (tmp_path / "frames").mkdir()
    for number in range(8, 13):
        Image.fromarray(np.zeros((4, 8, 3), np.uint8)).save(tmp_path / f"frames/{number}.png")
    with pytest.raises(SupError, match="could not be detected; specify it with --views"):
        cut_frames(tmp_path / "frames", tmp_path / "pairs", every=3)
    cut_frames(tmp_path / "frames", tmp_path / "pairs", every=3, views="left-right")
    assert {file.name for file in (tmp_path / "pairs/left").iterdir()} == {"8.png", "11.png"}
