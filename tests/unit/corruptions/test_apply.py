"""Results, shapes, ranges and seeds of all corruptions, and errors about wrong arguments."""

import cv2
import numpy as np
import pytest
import torch

from supcore.corruptions import CORRUPTIONS, GROUPS, chosen_corruptions, corrupt, corrupt_pair
from supcore.errors import SupError

# A number for every severity, in which all pixels count. They are those of code that agreed with SciPy, ImageMagick and
# the formulas of ImageNet-C step by step; tests/parity has the images of the authors' release.
STORED = {
    "brightness": [73.916],
    "contrast": [71.27],
    "gaussian_noise": [71.492, 71.426, 71.375, 71.324, 71.299, 71.275],
    "shot_noise": [70.99, 70.713, 70.274, 69.961, 69.68],
    "pixelate": [71.718],
    "defocus_blur": [71.526, 71.548, 71.565, 71.591, 71.595],
    "motion_blur": [71.283, 71.213, 71.164, 71.164, 71.136],
    "imagenet_c_gaussian_noise": [71.324, 71.222, 71.063, 70.837, 70.486],
    "imagenet_c_shot_noise": [69.619, 68.617, 66.785, 63.48, 59.372],
    "imagenet_c_impulse_noise": [71.523, 71.432, 71.487, 70.989, 70.914],
    "imagenet_c_defocus_blur": [71.444, 71.427, 71.412, 72.338, 72.167],
    "imagenet_c_glass_blur": [71.14, 71.272, 71.363, 70.984, 71.31],
    "imagenet_c_motion_blur": [71.103, 70.999, 71.043, 71.329, 71.628],
    "imagenet_c_zoom_blur": [71.51, 71.457, 71.434, 71.421, 71.412],
    "imagenet_c_snow": [90.627, 101.506, 99.242, 104.9, 115.044],
    "imagenet_c_frost": [84.613, 82.365, 80.007, 76.683, 75.333],
    "imagenet_c_fog": [62.66, 61.676, 61.625, 62.384, 62.513],
    "imagenet_c_brightness": [75.286, 78.147, 80.349, 82.147, 83.657],
    "imagenet_c_contrast": [71.393, 71.373, 71.354, 71.334, 71.324],
    "imagenet_c_elastic_transform": [70.23, 76.191, 70.505, 70.385, 70.09],
    "imagenet_c_pixelate": [71.65, 71.718, 71.667, 71.615, 71.767],
    "imagenet_c_jpeg_compression": [71.422, 71.587, 71.355, 71.771, 71.466],
    "gaussian_k9_s2.5": [71.441],
}


def seeded(seed=0):
    return torch.Generator().manual_seed(seed)


def make_image(height, width, seed=0):
    """3×H×W on the 8-bit grid: flat areas, edges, texture and saturated pixels."""
    random = np.random.default_rng(seed)
    coarse = random.integers(-60, 316, (height // 8 + 1, width // 8 + 1, 3)).astype(np.float32)
    blocks = cv2.resize(coarse, (width, height), interpolation=cv2.INTER_NEAREST)
    grain = random.normal(0, 12, blocks.shape) * (np.arange(width)[:, None] >= width // 3)
    return torch.from_numpy((blocks + grain).clip(0, 255).astype(np.uint8)).permute(2, 0, 1) / 255


def make_batch(count, height, width):
    return torch.stack([make_image(height, width, seed) for seed in range(count)])


def weighted_sum(image):
    weights = 1 + np.random.default_rng(1).standard_normal(image.shape)
    return float((image.numpy() * weights).sum() / image.numel() ** 0.5)


@pytest.mark.parametrize("name", STORED)
def test_every_severity_gives_the_stored_result(name):
    if name == "imagenet_c_elastic_transform" and int(cv2.__version__.split(".")[0]) < 5:
        pytest.skip("the stored result has the affine warp of OpenCV 5, which earlier versions round otherwise")
    image = make_image(65, 97)
    severities = range(1, 1 + len(CORRUPTIONS[name].severities)) if name in CORRUPTIONS else [1]
    found = [weighted_sum(corrupt(image, name, severity, generator=seeded())) for severity in severities]
    assert found == pytest.approx(STORED[name], abs=2e-3)


def test_severities_are_those_of_the_release_and_the_middle_of_the_common_ones():
    expected = {**dict.fromkeys(GROUPS["release"], 1), "defocus_blur": 5, **dict.fromkeys(GROUPS["common"], 3)}
    expected |= dict.fromkeys((*GROUPS["sensor"], *GROUPS["rig"]), 3)
    assert {name: entry.default_severity for name, entry in CORRUPTIONS.items()} == expected


@pytest.mark.parametrize("size", [(65, 97), (9, 8)])
@pytest.mark.parametrize("name", CORRUPTIONS)
def test_every_severity_gives_a_new_image_of_the_same_size(name, size):
    image = make_batch(1, *size)[0]
    before = image.clone()
    for severity in range(1, len(CORRUPTIONS[name].severities) + 1):
        result = corrupt(image, name, severity, generator=seeded())
        assert result.shape == image.shape
        assert result.dtype == torch.float32
        assert 0 <= result.min() <= result.max() <= 1  # also fails for NaN
    assert torch.equal(image, before)


@pytest.mark.parametrize("name", ["gaussian_noise", "jpeg"])
def test_a_batch_equals_its_images_one_after_the_other(name):
    """And a corruption that draws nothing leaves the generator alone."""
    batch = make_batch(3, 33, 50)
    together, one_by_one = seeded(), seeded()
    result = corrupt(batch, name, generator=together)
    single = torch.stack([corrupt(image, name, generator=one_by_one) for image in batch])
    assert torch.equal(result, single)
    assert torch.equal(together.get_state(), one_by_one.get_state())
    assert torch.equal(together.get_state(), seeded().get_state()) == (name == "jpeg")


def sensor_patterns(name, severity):
    """What a corruption adds to both views of a gray pair, in gray levels: each 3×256×256."""
    gray = torch.full((3, 256, 256), 0.5)
    return [255 * (view - gray) for view in corrupt_pair(gray, gray, name, severity, generator=seeded())]


@pytest.mark.parametrize(("name", "constant"), [("white", [0]), ("columns", [0, 1]), ("rows", [0, 2])])
@pytest.mark.parametrize(("severity", "levels"), [(1, 0.5), (2, 1), (3, 2), (4, 5)])
def test_noise_of_a_sensor_has_its_direction_and_gray_levels_and_differs_between_views(
    name, constant, severity, levels
):
    left, right = sensor_patterns(f"sensor_{name}", severity)
    assert [axis for axis in range(3) if not left.diff(dim=axis).any()] == constant
    assert float(left.std()) == pytest.approx(levels, rel=0.15)  # of 256 values or more
    assert float((left - right).std()) == pytest.approx(2**0.5 * levels, rel=0.15)


@pytest.mark.parametrize(
    ("name", "cycles"), [("bands", (16, 0)), ("ripple", (16, 4)), ("ripple_y0_x8", (0, 32)), ("ripple_y4_x32", (64, 8))]
)
def test_interference_is_one_wave_with_another_phase_in_each_view(name, cycles):
    left, right = sensor_patterns(f"sensor_{name}", 4)
    amplitudes = [2 * torch.fft.fft2(view[0], norm="forward")[cycles] for view in (left, right)]
    assert [float(amplitude.abs()) for amplitude in amplitudes] == pytest.approx([5, 5], rel=1e-4)
    assert float(left.std()) == pytest.approx(5 / 2**0.5, rel=1e-4), "there is nothing else"
    assert abs(amplitudes[0] - amplitudes[1]) > 0.1


def test_layout_and_precision_of_the_image_do_not_matter():
    image = make_batch(1, 40, 60)[0]
    turned = image.double().transpose(1, 2).contiguous().transpose(1, 2).requires_grad_()
    result = corrupt(turned, "gaussian")
    assert torch.equal(result, corrupt(image, "gaussian"))
    assert not result.requires_grad
    assert corrupt(torch.zeros(0, 3, 8, 8), "jpeg").shape == (0, 3, 8, 8)


@pytest.mark.parametrize("shared", [False, True])
def test_pairs_equal_single_views_one_after_the_other_the_left_one_first(shared):
    """Views that share their draws begin with the same state of the generator."""
    views, one_by_one, expected = make_batch(2, 33, 50), seeded(), []
    for view in views:
        state = one_by_one.get_state()
        expected.append(corrupt(view, "gaussian_noise", 3, generator=one_by_one))
        one_by_one.set_state(state if shared else one_by_one.get_state())
        expected.append(corrupt(view, "gaussian_noise", 3, generator=one_by_one))
    left, right = corrupt_pair(views, views, "gaussian_noise", 3, generator=seeded(), shared_draws=shared)
    assert torch.equal(torch.stack((left, right), dim=1).flatten(0, 1), torch.stack(expected))


IMAGE = torch.zeros(3, 8, 8)


@pytest.mark.parametrize(
    ("image", "name", "severity", "message"),
    [
        # The plain impulse noise has no code in the release, where it silently does nothing.
        (IMAGE, "impulse_noise", None, "unknown corruption 'impulse_noise'.*shot_noise.*imagenet_c_impulse_noise"),
        *((IMAGE, "shot_noise", wrong, f"shot_noise: severity {wrong} is not in 1 to 5") for wrong in (0, 6, 1.5)),
        (IMAGE, "shot_noise", 1, "shot_noise is random; pass generator="),
        (torch.zeros(8, 8, 3), "jpeg", None, "needs 3×H×W"),
        (torch.zeros(8, 8), "jpeg", None, "needs 3×H×W"),
        (torch.zeros(3, 8, 0), "jpeg", None, "needs 3×H×W"),
        (IMAGE.byte(), "jpeg", None, "floating point"),
        (IMAGE + 255, "jpeg", None, r"in \[0, 1\]"),
        (IMAGE - 0.1, "jpeg", None, r"in \[0, 1\]"),
        (IMAGE + torch.nan, "jpeg", None, r"in \[0, 1\]"),
        (np.zeros((8, 8, 3), np.float32), "jpeg", None, "is a numpy ndarray"),
        *(
            (IMAGE, f"gaussian_{k}", None, "specify an odd kernel width.*gaussian_k9_s2.5")
            for k in ("k4_s1", "k5_s0", "k5")
        ),
        *(
            (
                IMAGE,
                f"sensor_ripple_{periods}",
                None,
                "specify the vertical and horizontal periods.*sensor_ripple_y8_x32",
            )
            for periods in ("y0_x0", "y1_x8", "y8_x1.5", "y8")
        ),
    ],
)
def test_wrong_arguments_are_named(image, name, severity, message):
    with pytest.raises(SupError, match=message):
        corrupt(image, name, severity)


def test_views_of_different_shapes_are_refused():
    with pytest.raises(SupError, match="views differ in shape"):
        corrupt_pair(IMAGE, torch.zeros(3, 8, 9), "jpeg")


def test_a_listed_name_that_does_not_exist_is_one_line():
    """A study's list is checked before the first image is corrupted."""
    with pytest.raises(SupError, match=r"unknown corruption 'gama'; known: jpeg"):
        chosen_corruptions(["jpeg", "gama"])
    with pytest.raises(SupError, match=r"unknown group of corruptions 'jpeg'; use published.* or a list"):
        chosen_corruptions("jpeg")
    assert chosen_corruptions("published") == GROUPS["published"]
