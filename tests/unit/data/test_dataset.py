"""Stereo pairs at the working size: equal to the release's loader, with ground truth in pixels, also from workers."""

import subprocess
import sys
from copy import deepcopy
from dataclasses import replace

import numpy as np
import pytest
import torch
from PIL import Image

from supcore.data import encodings
from supcore.data.dataset import StereoDataset, load_batches, load_pair, pairs_digest, read_ground_truth
from supcore.data.image_cache import CachedStereoDataset, write_cache
from supcore.data.image_io import write_disparity, write_image
from supcore.data.manifest import CROP, StereoSample
from supcore.errors import SupError


@pytest.fixture
def sample(make_samples):
    return make_samples(1)[0]


@pytest.mark.parametrize(("size", "cached"), [((32, 48), False), ((32, 48), True), (None, False)])
def test_loaded_pairs_equal_those_of_the_release_byte_by_byte(golden, size, cached, tmp_path):
    """Without a working size, pairs keep their own, 37×53."""
    files = golden / "files"
    samples = [StereoSample(str(files / "rgb.png"), str(files / "rgb_right.png"), str(files / "disp16.png"))]
    if cached:
        write_cache(samples, size, tmp_path)
        (pair,) = CachedStereoDataset(tmp_path, samples, size)
    else:
        (pair,) = StereoDataset(samples, size)
    stored = np.load(golden / "data_loading.npz")
    size_name = "32x48" if size else "37x53"
    for name, tensor in (("image0", pair.left), ("image1", pair.right), ("ground_truth", pair.disparity)):
        expected = stored[f"StereoDataset__{size_name}__{name}"]
        assert tensor.numpy().dtype == expected.dtype
        assert tensor.numpy().tobytes() == expected.tobytes()


def test_cropped_pairs_keep_their_pixels_and_disparities(sample, tmp_path):
    mask = np.zeros((32, 64), np.uint8)
    mask[3, 5] = 255
    Image.fromarray(mask).save(tmp_path / "seen.png")
    sample = replace(sample, visible=str(tmp_path / "seen.png"))
    cropped = replace(sample, fit=CROP)
    whole, part = load_pair(sample), load_pair(cropped, (24, 40))
    for name in ("left", "right", "disparity", "classes"):
        assert torch.equal(getattr(part, name), getattr(whole, name)[:, :24, :40]), name
    assert torch.equal(load_pair(cropped).left, whole.left)
    assert StereoDataset([cropped], (24, 40)).visible(0).nonzero().tolist() == [[0, 3, 5]]
    for size in ((33, 64), (32, 65)):
        with pytest.raises(SupError, match=rf"{sample.left}: is 64x32 px, too small for a crop of {size[1]}x{size[0]}"):
            load_pair(cropped, size)


def test_classes_are_resized_by_nearest_neighbor_and_unknown_without_a_map(tmp_path, sample):
    ids = np.arange(32, dtype=np.uint8).reshape(4, 8) % 19
    classes = np.repeat(np.repeat(ids, 8, axis=0), 8, axis=1)
    write_image(tmp_path / "classes.png", classes)
    pair = load_pair(StereoSample(sample.left, sample.right, segmentation=str(tmp_path / "classes.png")), (16, 32))
    np.testing.assert_array_equal(pair.classes[0].numpy(), classes[::2, ::2])
    assert pair.disparity.unique().tolist() == [0]
    assert load_pair(sample, (16, 32)).classes.unique().tolist() == [255]


@pytest.mark.parametrize("column", ["right", "disparity", "segmentation", "mask", "visible"])
def test_a_file_whose_size_differs_from_its_pair_is_named(tmp_path, sample, column):
    path = str(tmp_path / "odd.png")
    if column == "disparity":
        write_disparity(path, np.ones((30, 64)))
    else:
        shape = (30, 64, 3) if column == "right" else (30, 64)
        write_image(path, np.zeros(shape, np.uint8))
    pairs = StereoDataset([replace(sample, **{column: path})], (16, 32))
    other = "disparity map" if column == "mask" else "left image"
    with pytest.raises(SupError, match=rf"odd\.png: is 64x30 px, but its {other} is 64x32; correct the pairs"):
        pairs.visible(0) if column == "visible" else pairs[0]


@pytest.fixture
def truth(tmp_path):
    """Writes a ground-truth file, as npy for an array and as 16-bit PNG for a list, and returns a pair with it."""

    def make(values, encoding="", mask=""):
        if isinstance(values, np.ndarray):
            path = tmp_path / "map.npy"
            np.save(path, values)
        else:
            path = tmp_path / "map.png"
            Image.fromarray(np.array(values, np.uint16)).save(path)
        return StereoSample("l", "r", str(path), encoding=encoding, mask=mask)

    return make


@pytest.mark.parametrize(
    ("values", "encoding", "disparity"),
    [
        ([[0, 384, 65535]], "", [[0, 1.5, 65535 / 256]]),
        ([[0, 150, 200]], encodings.scale(100), [[0, 1.5, 2]]),
        (np.array([[24, 16, -16]], np.int16), encodings.scale(16), [[1.5, 1, 0]]),  # of OpenCV
        ([[24, 16, 65520]], encodings.scale(16), [[1.5, 1, 0]]),  # the same in a PNG
        (np.array([[384, np.inf, 256]], np.float32), encodings.scale(256), [[1.5, 0, 1]]),
        ([[0, 100, 386, 65534, 65535]], encodings.depth(386.0), [[0, 3.86, 1, 386 / 65534, 0]]),  # 65535 is the sky
        (np.array([[1.999, 255.99, 700.3]]), encodings.SATURATED, [[1.99609375, 255.98828125, 255.99609375]]),
    ],
)
def test_ground_truth_is_in_pixels_whatever_its_encoding(truth, values, encoding, disparity):
    found = read_ground_truth(truth(values, encoding))
    assert found.dtype == np.float32
    np.testing.assert_allclose(found, disparity, rtol=1e-6)


def test_pixels_outside_the_mask_have_no_ground_truth(truth, tmp_path):
    """The mask has 255 where both cameras see a pixel, and 128 where one does."""
    Image.fromarray(np.array([[255, 128, 0]], np.uint8)).save(tmp_path / "mask.png")
    assert read_ground_truth(truth([[256, 512, 768]], mask=str(tmp_path / "mask.png"))).tolist() == [[1, 0, 0]]


def test_pairs_with_another_encoding_mask_or_fit_have_another_digest(truth):
    """Otherwise, a cache or a checkpoint would be used for pairs that it was not made from."""
    plain = truth([[1]])
    scaled = truth([[1]], "scale 2")
    cropped = replace(plain, fit=CROP)
    masked = replace(plain, mask=plain.disparity)
    visible = replace(plain, visible=plain.disparity)  # the same file as in `masked`, for another purpose
    digests = {pairs_digest([sample]) for sample in (plain, scaled, cropped, masked, visible)}
    assert len(digests) == 5
    assert pairs_digest([scaled, plain]) != pairs_digest([scaled, scaled])


def test_a_map_of_8_bits_is_read_with_its_scale(tmp_path):
    for name in ("d.png", "d.pgm", "d.tif"):
        Image.fromarray(np.array([[4, 0, 10]], np.uint8)).save(tmp_path / name)
        sample = StereoSample("l.png", "r.png", str(tmp_path / name), encoding="scale 4")
        assert read_ground_truth(sample).tolist() == [[1, 0, 2.5]]


BATCHES = [[2, 0], [1], [3, 1]]


@pytest.mark.parametrize("workers", [0, 2])
def test_batches_are_loaded_in_the_order_that_was_asked_for(make_samples, workers):
    pairs = StereoDataset(make_samples(4), (16, 32))
    for batch, indices in zip(load_batches(pairs, BATCHES, workers=workers), BATCHES, strict=True):
        for name in ("left", "right", "disparity", "classes"):
            assert torch.equal(getattr(batch, name), torch.stack([getattr(pairs[i], name) for i in indices]))


def test_pairs_in_memory_need_their_files_only_once_and_can_be_pickled(make_samples):
    samples = make_samples(1)
    expected = load_pair(samples[0], (15, 33))
    pairs = StereoDataset(samples, (15, 33), keep_in_memory=True)
    assert pairs[0].left.shape == (3, 15, 33)
    pairs.samples = [StereoSample("missing.png", "missing.png")]
    for kept in (pairs, deepcopy(pairs)):
        torch.testing.assert_close(vars(kept[0]), vars(expected), rtol=0, atol=0)


@pytest.mark.promise
def test_a_pair_in_memory_occupies_about_its_size(tmp_path):
    """With the allocator settings of an evaluation, and images of KITTI's size."""
    write_image(tmp_path / "view.png", np.random.default_rng(0).integers(0, 256, (375, 1242, 3), np.uint8))
    write_disparity(tmp_path / "truth.png", np.ones((375, 1242), np.float32))
    script = """
import psutil
from supcore.data.dataset import StereoDataset, load_batches
from supcore.data.manifest import StereoSample
from supcore.workflow.jobs.malloc_settings import keep_freed_memory

keep_freed_memory(of_any_size=True)
pairs = StereoDataset([StereoSample("view.png", "view.png", "truth.png")] * 60, (256, 640), keep_in_memory=True)
for batch in load_batches(pairs, [[index] for index in range(60)]):
    batch.views()
    print(psutil.Process().memory_info().rss)
"""
    done = subprocess.run([sys.executable, "-c", script], cwd=tmp_path, capture_output=True, text=True, check=True)
    sizes = list(map(int, done.stdout.split()))
    assert (sizes[59] - sizes[9]) / 50 < 1.25 * 11 * 256 * 640
