"""The stereoscopic universal perturbation: projection, tiling, clamping, files, state."""

import re

import numpy as np
import pytest
import torch

from supcore.errors import SupError
from supcore.perturbation import StereoPerturbation


def random_sup(size=(4, 8), image_size=(16, 32), epsilon=0.02, seed=0):
    sup = StereoPerturbation(size, image_size, epsilon)
    generator = torch.Generator().manual_seed(seed)
    for view in ("left", "right"):
        setattr(sup, view, (torch.rand(getattr(sup, view).shape, generator=generator) * 2 - 1) * epsilon)
    return sup


@pytest.mark.parametrize(
    ("sizes", "message"),
    [
        ({"size": 64}, 'size must be (height, width), or "full", got 64'),
        ({"size": "tile64"}, "size must be (height, width), or \"full\", got 'tile64'"),
        ({"image_size": (3, 128, 256)}, "image_size must be (height, width), got (3, 128, 256)"),
    ],
)
def test_sizes_that_are_no_height_and_width_are_refused(sizes, message):
    with pytest.raises(SupError, match=f"^{re.escape(message)}$"):
        StereoPerturbation(**{"size": (64, 64), "image_size": (128, 256), "epsilon": 0.02, **sizes})


def test_tile_repeats_from_the_top_left_corner():
    sup = random_sup()
    image = torch.full((2, 3, 16, 32), 0.5)
    left, right = sup(image, image)
    for view, tile in ((left, sup.left), (right, sup.right)):
        for row in range(4):
            for column in range(4):
                window = view[:, :, 4 * row : 4 * row + 4, 8 * column : 8 * column + 8]
                assert torch.equal(window, (image[..., :4, :8] + tile).expand(2, 3, 4, 8))


def test_each_view_is_projected_on_its_own():
    """When it is applied, too; the stored tile does not change by that."""
    sup = StereoPerturbation((4, 8), (16, 32), 0.02)
    sup.left, sup.right = left, right = torch.full((3, 4, 8), 0.5), torch.full((3, 4, 8), -0.25)
    image = torch.full((1, 3, 16, 32), 0.5)
    for found, expected in zip(sup(image, image), (0.52, 0.48), strict=True):
        torch.testing.assert_close(found, torch.full_like(image, expected))
    assert (float(sup.left.min()), float(sup.right.max())) == (0.5, -0.25)
    sup.project()
    assert torch.equal(sup.left, left.clamp(max=0.02))
    assert torch.equal(sup.right, right.clamp(min=-0.02))


def test_zero_perturbation_leaves_images_bit_identical(images):
    """Otherwise the clean row of a table would not be clean. Others stay in the range of intensities."""
    for found, image in zip(StereoPerturbation((8, 16), (32, 64), 0.02)(*images), images, strict=True):
        assert torch.equal(found, image)
    for found in random_sup((8, 16), (32, 64), 0.5)(*images):
        assert (found.min(), found.max()) == (0, 1)


def test_random_signs_are_plus_or_minus_epsilon_drawn_for_the_left_view_first():
    noise = StereoPerturbation.random_signs((4, 8), (16, 32), 0.02, torch.Generator().manual_seed(3))
    generator = torch.Generator().manual_seed(3)
    for tile in (noise.left, noise.right):
        positive = torch.randint(0, 2, (3, 4, 8), generator=generator).bool()
        assert torch.equal(tile, torch.where(positive, 0.02, -0.02))


@pytest.mark.parametrize("size", [(14, 32), (16, 28), (5, 9), (4, 8)])
def test_tiles_are_cut_off_at_the_right_and_lower_border(size):
    """28 is a multiple of the tile's height only; every pixel is perturbed, as in the larger image."""
    sup = random_sup()
    smaller = sup(*[torch.full((1, 3, *size), 0.5)] * 2)[0]
    larger = sup(*[torch.full((1, 3, 16, 32), 0.5)] * 2)[0]
    assert torch.equal(smaller, larger[..., : size[0], : size[1]])


@pytest.mark.parametrize(
    ("tile", "size", "what"),
    [
        *(((4, 8), size, "tile of 4x8") for size in ((3, 8), (4, 7))),
        *(("full", size, "perturbation of whole images of 16x32") for size in ((17, 32), (16, 40), (12, 32))),
    ],
)
def test_an_image_that_the_perturbation_does_not_fit_is_refused(tile, size, what):
    sup = StereoPerturbation(tile, (16, 32), 0.02)
    assert sup(*[torch.zeros(1, 3, 32, 32)] * 2)[0].shape == (1, 3, 32, 32)
    with pytest.raises(SupError, match=f"a {what} does not fit an image of {size[0]}x{size[1]}"):
        sup(*[torch.zeros(1, 3, *size)] * 2)


@pytest.mark.parametrize("suffix", [".safetensors", ".pth"])
def test_saved_and_loaded_bit_for_bit(tmp_path, suffix):
    """A file of ours knows its own epsilon and image size, whatever its path says."""
    sup = random_sup(image_size=(48, 64), epsilon=0.013)
    path = tmp_path / f"ünï code norm002{suffix}"
    for step, read in ((14000, 14000), (None, None if suffix == ".safetensors" else 0)):
        sup.train_step = step
        sup.save(path, {"network": "psmnet"})
        loaded = StereoPerturbation.load(path)
        assert torch.equal(loaded.left, sup.left)
        assert torch.equal(loaded.right, sup.right)
        assert (loaded.size, loaded.image_size, loaded.epsilon) == ((4, 8), (48, 64), 0.013)
        assert loaded.train_step == read, "the authors' format has no other way to say that nobody noted it"


@pytest.mark.parametrize("name", ["sup", "sup.pt", "sup.safetensors.bak"])
def test_another_suffix_is_refused_and_nothing_written(tmp_path, name):
    with pytest.raises(SupError, match=rf"{name}: a perturbation is saved as .safetensors, or as .pth"):
        random_sup().save(tmp_path / name)
    assert not list(tmp_path.iterdir())


def test_pth_files_have_the_authors_layout(tmp_path):
    """Their scripts read these keys."""
    sup = random_sup()
    sup.save(tmp_path / "sup.pth")
    content = torch.load(tmp_path / "sup.pth", weights_only=True)
    assert set(content) == {"train_step", "perturb0_state_dict", "perturb1_state_dict", "epsilon", "image_size"}
    assert all(set(content[f"perturb{view}_state_dict"]) == {"weights"} for view in (0, 1))
    assert torch.equal(content["perturb0_state_dict"]["weights"], sup.left)
    assert torch.equal(content["perturb1_state_dict"]["weights"], sup.right)


@pytest.mark.parametrize("network", ["psmnet", "aanet"])
def test_authors_files_load_and_equal_the_stored_tiles(golden, network):
    sup = StereoPerturbation.load(golden / "files" / f"perturb_{network}_tile16.pth", epsilon=0.02)
    stored = np.load(golden / "attack.npz")
    assert (sup.size, sup.image_size, sup.epsilon) == ((16, 16), (256, 640), 0.02)
    assert sup.train_step == 3
    for number, tile in enumerate((sup.left, sup.right)):
        np.testing.assert_array_equal(tile.numpy(), stored[f"{network}/tile_gs1e-4/step3_perturb{number}"])


def save_as_the_authors(path, largest=0.004, **entries):
    """Their format states no epsilon."""
    tile = torch.zeros(3, 4, 8)
    tile[2, 1, 3] = -largest
    path.parent.mkdir(parents=True, exist_ok=True)
    torch.save({f"perturb{view}_state_dict": {"weights": tile} for view in (0, 1)} | entries, path)


@pytest.mark.parametrize(
    ("folder", "largest", "epsilon"),
    [
        ("tile64_norm002", 0.004, 0.02),
        ("full_norm0005", 0.004, 0.005),
        ("norm002/norm001", 0.004, 0.01),
        ("x", 0.004, 0.004),
        ("x", 2e-5, 2e-5),
        ("x", 0.0, 1e-8),  # one of zeros still needs an epsilon above 0
    ],
)
def test_epsilon_of_an_authors_file_comes_from_its_folder_or_its_largest_element(tmp_path, folder, largest, epsilon):
    path = tmp_path / folder / "perturb.pth"
    save_as_the_authors(path, largest)
    assert StereoPerturbation.load(path, image_size=(16, 32)).epsilon == pytest.approx(epsilon, rel=1e-6)
    assert StereoPerturbation.load(path, image_size=(16, 32), epsilon=0.3).epsilon == 0.3


@pytest.mark.parametrize("step", [None, "14000", 1.5])
def test_step_of_an_authors_file_that_is_no_number_is_unknown(tmp_path, step):
    save_as_the_authors(tmp_path / "sup.pth", train_step=step)
    assert StereoPerturbation.load(tmp_path / "sup.pth", image_size=(16, 32)).train_step is None


@pytest.mark.parametrize("suffix", [".safetensors", ".pth"])
@pytest.mark.parametrize("epsilon", [0.02, 0.01, 0.005, 0.002, 0.1])
def test_elements_may_exceed_the_bound_by_rounding_only(tmp_path, suffix, epsilon):
    """The next larger float32 may come out of another order of operations, as in the release."""
    sup, path = StereoPerturbation((4, 8), (16, 32), epsilon), tmp_path / f"sup{suffix}"
    above = float(torch.nextafter(torch.tensor(epsilon), torch.tensor(2.0)))
    for reached in (epsilon, above):
        sup.right[2, 1, 3] = -reached
        sup.save(path)
        assert StereoPerturbation.load(path).right.min() == -torch.tensor(reached)
    sup.right[2, 1, 3] = -epsilon * (1 + 1e-5)  # another epsilon, though it prints alike
    sup.save(path)
    with pytest.raises(SupError, match=rf"elements reach {epsilon}\d*, beyond its epsilon {epsilon}"):
        StereoPerturbation.load(path)


@pytest.fixture
def sup():
    sup = StereoPerturbation((4, 8), (16, 32), 0.02)
    sup.left, sup.right, sup.train_step = torch.full((3, 4, 8), 0.02), torch.full((3, 4, 8), -0.01), 7
    return sup


def test_state_goes_through_a_file_into_another_perturbation(sup, tmp_path):
    torch.save(sup.state_dict(), tmp_path / "state.pt")
    other = StereoPerturbation((4, 8), (32, 64), 0.5)
    other.load_state_dict(torch.load(tmp_path / "state.pt", weights_only=True))
    assert repr(other) == repr(sup)
    assert torch.equal(other.left, sup.left)
    assert torch.equal(other.right, sup.right)
    other.load_state_dict(sup.state_dict())
    sup.left += 1  # the loaded state has its own memory
    assert float(other.left.max()) == pytest.approx(0.02)


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"left": torch.zeros(3, 8, 8), "right": torch.zeros(3, 8, 8)}, r"tiles of \(8, 8\), .* has \(4, 8\)"),
        ({"left": torch.ones(3, 4, 8)}, "beyond its epsilon"),
        ({"more": 1}, "has the entries left, right, epsilon, image_size, train_step, got .*more"),
    ],
)
def test_state_of_another_kind_is_refused_and_nothing_changes(sup, change, message):
    before = sup.left.clone()
    with pytest.raises(SupError, match=message):
        sup.load_state_dict(sup.state_dict() | change)
    assert torch.equal(sup.left, before)
