"""Perturbed images and disparities in files are what the network saw and predicted."""

import shutil
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

from supcore.data.dataset import StereoDataset
from supcore.data.image_io import read_image
from supcore.data.manifest import StereoSample
from supcore.errors import SupError
from supcore.evaluation.outputs import write_outputs, write_perturbed
from supcore.perturbation import StereoPerturbation


# ---- a user's images -------------------------------------------------------------------------------------------------
def test_written_images_are_the_perturbed_ones(sup, make_samples, tmp_path):
    """The SUP adds 0.1 to the left image, which is 25.5 gray levels, and no file changes by more than that."""
    (sample,) = make_samples(1)
    write_perturbed(sup, [sample], tmp_path)
    left = read_image(sample.left).astype(int)
    right = read_image(sample.right).astype(int)
    assert np.array_equal(read_image(tmp_path / "left/0_left.png"), np.minimum(left + 25, 255))
    assert np.array_equal(read_image(tmp_path / "right/0_right.png"), right)


def test_images_of_the_same_name_are_written_below_their_folders(sup, make_samples, tmp_path):
    samples = []
    for scene, sample in zip(("forest", "street"), make_samples(2), strict=True):
        folder = tmp_path / scene
        folder.mkdir()
        left = shutil.copy(sample.left, folder / "im0.png")
        right = shutil.copy(sample.right, folder / "im1.png")
        samples.append(StereoSample(str(left), str(right)))
    write_perturbed(sup, samples, tmp_path / "out")
    written = {file.relative_to(tmp_path / "out").as_posix() for file in tmp_path.glob("out/**/*.png")}
    assert written == {
        "left/forest/im0.png",
        "left/street/im0.png",
        "right/forest/im1.png",
        "right/street/im1.png",
    }


def test_the_images_to_perturb_are_never_overwritten(sup, make_samples, tmp_path):
    (sample,) = make_samples(1)
    (tmp_path / "left").mkdir()
    original = Path(shutil.copy(sample.left, tmp_path / "left/a.png"))
    content = original.read_bytes()
    with pytest.raises(SupError, match=r"left/a\.png: is one of the images to perturb; choose another output folder"):
        write_perturbed(sup, [StereoSample(str(original), sample.right)], tmp_path)
    assert original.read_bytes() == content


def test_images_of_another_sup_in_the_folder_are_refused(sup, make_samples, tmp_path):
    """Somebody could measure all images in the folder, and would get the errors of a mixture."""
    first, second = make_samples(2)
    write_perturbed(sup, [first, second], tmp_path)
    write_perturbed(sup, [first, second], tmp_path)  # the same again
    write_perturbed(sup, [first], tmp_path)  # the other pair has the same SUP

    # A refused or interrupted run leaves what was there.
    old = {file: file.read_bytes() for file in tmp_path.rglob("*.png")}
    sup.left = -sup.left
    with pytest.raises(SupError, match=r"left/1_left\.png: was not written with this SUP"):
        write_perturbed(sup, [first], tmp_path)
    broken = StereoSample(second.left, str(tmp_path / "absent/1_right.png"))
    with pytest.raises(SupError, match="not found"):
        write_perturbed(sup, [first, broken], tmp_path)
    sup.left = -sup.left
    assert {file: file.read_bytes() for file in tmp_path.rglob("*") if file.is_file()} == old


def test_an_epsilon_below_a_gray_level_is_refused(make_samples, tmp_path):
    sup = StereoPerturbation((16, 16), (32, 64), 0.002)
    with pytest.raises(SupError, match=r"epsilon 0\.002 is below one gray level"):
        write_perturbed(sup, make_samples(1), tmp_path / "out")
    assert not (tmp_path / "out").exists()


# ---- in the format of the paper's code -------------------------------------------------------------------------------
@pytest.fixture(scope="module")
def network(make_small_network):
    return make_small_network()


@pytest.fixture(scope="module")
def pairs(make_samples):
    return StereoDataset(make_samples(2, seed=4), keep_in_memory=True)


@pytest.fixture(scope="module")
def folder(network, pairs, noise, tmp_path_factory):
    """What the network predicts for two pairs under noise."""
    folder = tmp_path_factory.mktemp("outputs")
    write_outputs(network, pairs, noise, folder)
    return folder


def read_png(file):
    return np.asarray(Image.open(file))


def gray_levels(image):
    """A 1×3×H×W image in [0, 1] as H×W×3, from 0 to 255 with fractions."""
    return image[0].permute(1, 2, 0).numpy() * np.float32(255)


@pytest.mark.parametrize("index", [0, 1])
@pytest.mark.parametrize("view", [0, 1], ids=["left", "right"])
def test_images_come_back_and_the_perturbed_ones_are_cut_off_to_whole_numbers(folder, pairs, noise, index, view):
    clean = pairs[index].views()
    perturbed = noise(*clean)
    image = read_png(folder / f"image{view}" / f"{index:05d}.png")
    output = read_png(folder / f"image{view}_output" / f"{index:05d}.png")
    np.testing.assert_array_equal(image, np.rint(gray_levels(clean[view])))
    np.testing.assert_array_equal(output, np.floor(gray_levels(perturbed[view])))


def test_disparities_truth_and_tiles_are_plain_arrays_of_every_pair(folder, network, pairs, noise):
    clean = pairs[1].views()
    expected = {
        "disparity_origin": network.predict(*clean)[0, 0],
        "disparity_output": network.predict(*noise(*clean))[0, 0],
        "ground_truth": pairs[1].disparity[0],
        "perturb0": noise.left.permute(1, 2, 0),
        "perturb1": noise.right.permute(1, 2, 0),
    }
    for name, values in expected.items():
        np.testing.assert_array_equal(np.load(folder / name / "00001.npy"), values.numpy())


def test_every_pair_has_a_file_in_every_folder(folder):
    files = {}
    for subfolder in folder.iterdir():
        files[subfolder.name] = sorted(file.name for file in subfolder.iterdir())
    images = ["00000.png", "00001.png"]
    arrays = ["00000.npy", "00001.npy"]
    assert files == {
        "image0": images,
        "image1": images,
        "image0_output": images,
        "image1_output": images,
        "disparity_origin": arrays,
        "disparity_output": arrays,
        "ground_truth": arrays,
        "perturb0": arrays,
        "perturb1": arrays,
    }
