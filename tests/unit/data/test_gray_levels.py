"""Images of more than 8 bits keep their content, or a warning names the range of values with which they do."""

import re

import cv2
import numpy as np
import pytest
import torch

from supcore import StereoPerturbation
from supcore.data import StereoDataset, StereoSample, find_pairs, read_image, read_manifest, read_pair, write_manifest
from supcore.data.dataset import pairs_digest
from supcore.data.image_cache import open_pairs, write_cache
from supcore.data.overlap import shared_images
from supcore.errors import SupError
from supcore.evaluation.pair_hashes import pair_hash, pixel_hash
from supcore.evaluation.published.paper_datasets import paper_pairs
from supcore.utils.files import write_json
from supcore.utils.validation.plausibility import noting_doubts
from tests.unit.cli.command import STREETS, TOY, refused, run, supcore

SIDES = ("left", "right")
VIEWS = [read_image(STREETS / side / "street_0.png") for side in SIDES]


def band(image, low=51241, width=940):
    return np.rint(low + image * (width / 255)).astype(np.uint16)


def hot_pixel(bits):
    def store(image):
        stored = band(image, 0, 2**bits - 1)
        stored[5, 5] = 65535
        return stored

    return store


def black_border(image):
    stored = band(image)
    stored[:, :20] = 0
    return stored


def write_pair(folder, store, name="0.png", *, is_gray=True):
    """Write the street as a camera would store it, and return its two files."""
    files = [folder / side / name for side in SIDES]
    for file, view in zip(files, VIEWS, strict=True):
        file.parent.mkdir(parents=True, exist_ok=True)
        stored = store(view[..., 1] if is_gray else view)
        if name.endswith(".ppm"):  # with a header that states 14 bits
            header = f"P{5 if is_gray else 6}\n{view.shape[1]} {view.shape[0]}\n16383\n"
            file.write_bytes(header.encode() + stored.astype(">u2").tobytes())
        else:
            cv2.imwrite(str(file), stored if is_gray else stored[..., ::-1])
    return files


def doubts_of(function, *arguments, **options):
    with noting_doubts(despite_doubts=True) as doubts:
        function(*arguments, **options)
    return doubts


def advised_range(text):
    return tuple(map(float, re.search(r"--value-range ([\d.]+):([\d.]+)", text).groups()))


CAMERAS = {
    "narrow band": (band, "0.png"),
    "narrow band in a TIFF": (band, "0.tif"),
    "narrow band below a header": (lambda image: band(image, 8000, 400), "0.ppm"),
    "band within one level": (lambda image: band(image, 51200, 255), "0.png"),
    "band with a black border": (black_border, "0.png"),
    **{f"hot pixel in {bits} bits": (hot_pixel(bits), "0.png") for bits in (8, 10, 12, 14)},
}


@pytest.mark.parametrize("is_gray", [True, False])
@pytest.mark.parametrize("camera", CAMERAS)
def test_the_range_in_the_warning_restores_the_content(tmp_path, camera, is_gray):
    files = write_pair(tmp_path, *CAMERAS[camera], is_gray=is_gray)
    (warning,) = doubts_of(find_pairs, *files)
    assert doubts_of(read_pair, *files) == [warning]
    value_range = advised_range(warning)
    assert not doubts_of(find_pairs, *files, value_range=value_range)

    # Both views have the same linear scale.
    read = (255 * torch.cat(read_pair(*files, value_range=value_range))[:, 1, 8:, 20:]).numpy().ravel()
    original = np.stack(VIEWS)[:, 8:, 20:, 1].ravel()
    assert np.corrcoef(read, original)[0, 1] > 0.999
    assert read.std() > 0.99 * original.std()


@pytest.mark.parametrize(
    "store",
    [
        lambda image: image // 32,  # dark, but reading loses nothing
        lambda image: (image // 32).astype(np.uint16) * 257 + 30000,
        *(lambda image, bits=bits: band(image, 0, 2**bits - 1) for bits in (10, 12, 14, 16)),
    ],
)
def test_images_that_keep_their_content_get_no_warning_and_keep_their_hash(tmp_path, store):
    files = write_pair(tmp_path, store)
    assert not doubts_of(read_pair, *files)
    assert pair_hash(StereoSample(*map(str, files))) == pixel_hash(read_image(files[0]))


def test_the_ends_of_a_range_are_black_and_white(tmp_path):
    stored = np.array([[-30, -20, 0, 60, 70, np.nan, np.inf]], np.float32)
    cv2.imwrite(str(tmp_path / "celsius.tif"), stored)
    assert read_image(tmp_path / "celsius.tif", value_range=(-20, 60))[0, :, 0].tolist() == [0, 0, 64, 255, 255, 0, 255]
    with pytest.raises(SupError, match=r"has floating-point values from -30 to 70; specify .* --value-range"):
        read_image(tmp_path / "celsius.tif")


@pytest.mark.parametrize("value_range", [(5, 5), (9, 1), (0, np.inf), (np.nan, 1), (1,), 4095, "09"])
def test_an_impossible_range_is_refused(value_range):
    with pytest.raises(SupError, match="must be two numbers, the lower one first"):
        read_image(STREETS / "left/street_0.png", value_range=value_range)


@pytest.mark.parametrize(
    ("value_range", "words"), [((0, 65535), "leaves only"), ((0, 4095), "for 100 % of"), ((51000, 51600), "% of its")]
)
def test_a_wrong_range_gets_a_warning(tmp_path, value_range, words):
    (warning,) = doubts_of(read_pair, *write_pair(tmp_path, band), value_range=value_range)
    assert words in warning


def test_the_advice_is_for_all_pairs_of_a_drifting_camera(tmp_path):
    for number in range(6):
        write_pair(tmp_path, lambda image, low=50000 + 200 * number: band(image, low), f"{number}.png")
    folders = [tmp_path / side for side in SIDES]
    (warning,) = doubts_of(find_pairs, *folders)
    assert not doubts_of(find_pairs, *folders, value_range=advised_range(warning))

    write_pair(tmp_path, lambda image: band(image, 20000), "6.png")
    (warning,) = doubts_of(find_pairs, *folders)
    assert "no --value-range suits all images" in warning


def test_a_data_set_refuses_every_time_and_warns_once(tmp_path, caplog):
    pairs = StereoDataset([StereoSample(*map(str, write_pair(tmp_path, band)))] * 2)
    for index in (0, 1):
        with pytest.raises(SupError, match="gray levels"):
            pairs[index]
    with noting_doubts(despite_doubts=True):
        _ = pairs[0], pairs[1]
    assert caplog.text.count("gray levels") == 1


def test_jobs_do_not_repeat_the_warning_of_their_manifest(tmp_path):
    left, right = map(str, write_pair(tmp_path, band))
    write_manifest(tmp_path / "test.csv", [{"left": left, "right": right}])
    (warning,) = doubts_of(open_pairs(tmp_path / "test.csv", (32, 64)).__getitem__, 0)
    write_json(tmp_path / "test.json", {"settings": {"warnings": [warning]}})
    assert not doubts_of(open_pairs(tmp_path / "test.csv", (32, 64)).__getitem__, 0)


def test_a_cache_of_another_range_is_not_taken(tmp_path):
    left, right = map(str, write_pair(tmp_path, band))
    digests = set()
    doubts_of(write_cache, [StereoSample(left, right)], (32, 64), tmp_path / "cache")
    for value_range in ("", "51241:52181", "51000:52181"):
        write_manifest(tmp_path / "pairs.csv", [{"left": left, "right": right, "value_range": value_range}])
        samples = read_manifest(tmp_path / "pairs.csv")
        digests.add(pairs_digest(samples))
        pairs = open_pairs(tmp_path / "pairs.csv", (32, 64), tmp_path / "cache")
        assert (len(pairs[0].left.unique()) > 50) == bool(value_range)
    assert len(digests) == 3


@pytest.mark.parametrize(
    "store", [lambda image: band(image, 51200, 255), lambda image: (image / 255).astype(np.float32)]
)
def test_images_are_told_apart_without_their_range(tmp_path, store):
    left, right = map(str, write_pair(tmp_path, store, "0.tif"))
    copy, _ = map(str, write_pair(tmp_path, store, "1.tif"))
    first, other, same = (StereoSample(file, right) for file in (left, right, copy))
    assert pair_hash(first) == pair_hash(same) != pair_hash(other)
    assert shared_images([other, same], [first]) == [copy]


def test_a_thermal_video_is_cut_with_its_range(tmp_path):
    frame = np.hstack(VIEWS)[..., 1]
    for name, stored, depth in (("deep.mkv", band(frame), cv2.CV_16U), ("plain.mkv", frame, cv2.CV_8U)):
        options = [cv2.VIDEOWRITER_PROP_DEPTH, depth, cv2.VIDEOWRITER_PROP_IS_COLOR, 0]
        codec = cv2.VideoWriter.fourcc(*"FFV1")
        video = cv2.VideoWriter(str(tmp_path / name), cv2.CAP_FFMPEG, codec, 1, frame.shape[::-1], options)
        video.write(np.ascontiguousarray(stored))
        video.release()
    named = ("--value-range", "51241:52181")
    assert "gray levels" in refused("cut", tmp_path / "deep.mkv", "-o", tmp_path / "poor")
    supcore("cut", tmp_path / "deep.mkv", *named, "-o", tmp_path / "pairs")
    assert np.array_equal(read_image(tmp_path / "pairs/right/000000.png")[..., 1], VIEWS[1][..., 1])
    assert "is decoded in 8 bits" in refused("cut", tmp_path / "plain.mkv", *named, "-o", tmp_path / "refused")


def test_commands_read_a_band_like_the_same_pair_in_8_bits(tmp_path):
    write_pair(tmp_path / "plain", lambda image: image)
    write_pair(tmp_path / "deep", band)
    sup = tmp_path / "sup.safetensors"
    StereoPerturbation.random_signs((16, 16), (32, 64), 0.02, torch.Generator()).save(sup)
    named = ("--value-range", "51241:52181")

    def folders(name):
        return "--left", tmp_path / name / "left", "--right", tmp_path / name / "right"

    def files(folder):
        return [(folder / side / "0.png").read_bytes() for side in SIDES]

    evaluate = ("evaluate", *TOY, "--sup", sup)
    expected = supcore(*evaluate, *folders("plain"))
    assert supcore(*evaluate, *folders("deep"), *named) == expected
    dataset = ("--dataset", "pairs", "--root", tmp_path / "deep", "--image-size", "stored")
    assert supcore(*evaluate, *dataset, *named) == expected
    assert "--value-range" in refused(*evaluate, *folders("deep"))
    supcore(*evaluate, *folders("deep"), "--despite-doubts", "-o", tmp_path / "errors.csv")
    assert "gray levels" in (tmp_path / "errors.csv").read_text()
    assert "write 51200:52200" in run(*evaluate, *folders("deep"), "--value-range", "9:1").stderr

    for name, options in (("plain", ()), ("deep", named)):
        supcore("apply", sup, *folders(name), *options, "-o", tmp_path / "apply" / name)
        supcore("cut", *folders(name)[1::2], *options, "-o", tmp_path / "cut" / name)
    for command in ("apply", "cut"):
        assert files(tmp_path / command / "deep") == files(tmp_path / command / "plain")


def test_a_dim_pair_of_a_recording_is_not_brightened(tmp_path):
    write_pair(tmp_path, lambda view: 16 * view.astype(np.uint16), "0.png")
    write_pair(tmp_path, lambda view: 4 * view.astype(np.uint16), "1.png")
    folders = [tmp_path / side for side in SIDES]
    with pytest.raises(SupError, match=r"1\.png: uses only 10 bits, but .*0\.png uses 12.* --value-range 0:4095"):
        find_pairs(*folders)
    bright, dim = StereoDataset(find_pairs(*folders, value_range=(0, 4095)))
    assert float(dim.left.float().mean() / bright.left.float().mean()) == pytest.approx(0.25, abs=0.01)


def test_a_dim_split_of_a_recording_is_not_brightened(tmp_path):
    write_pair(tmp_path, lambda view: 16 * view.astype(np.uint16), "0.png")
    write_pair(tmp_path, lambda view: 4 * view.astype(np.uint16), "1.png")
    with pytest.raises(SupError, match=r"1\.png: uses only 10 bits, but .*0\.png uses 12"):
        paper_pairs("pairs", tmp_path, "1:")
