"""Faults of the right camera, checked against formulas that do not use their implementation."""

import math

import pytest
import torch

from supcore.corruptions import GROUPS, chosen_corruptions, corrupt, corrupt_pair
from supcore.data.given_pairs import given_pairs
from supcore.errors import SupError
from supcore.evaluation.conditions import corrupted, unperturbed
from supcore.evaluation.predictions import Target
from supcore.studies.corruptions import Corruptions
from tests.toy_network import build_toy

HEIGHT, WIDTH = 81, 161
IMAGE = torch.randint(0, 256, (3, HEIGHT, WIDTH), generator=torch.Generator().manual_seed(0)) / 255
ROWS, COLUMNS = torch.meshgrid(torch.arange(HEIGHT) - 40.0, torch.arange(WIDTH) - 80.0, indexing="ij")


def spot(x, y):
    """A Gaussian spot at a position relative to the image center. y grows downward."""
    return (0.9 * torch.exp(-((COLUMNS - x) ** 2 + (ROWS - y) ** 2) / 18)).expand(3, -1, -1)


def mean(values, image):
    return float((values * image[0]).sum() / image[0].sum())


def test_an_integer_offset_shifts_rows_and_repeats_the_border():
    torch.testing.assert_close(corrupt(IMAGE, "rig_offset_down_2"), IMAGE[:, [0, 0, *range(HEIGHT - 2)]])
    torch.testing.assert_close(corrupt(IMAGE, "rig_offset_up_1"), IMAGE[:, [*range(1, HEIGHT), -1]])


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("rig_offset_down_0.25", (60, 20.25)),
        ("rig_offset_up_0.5", (60, 19.5)),
        ("rig_scale_larger_5", (63, 21)),
        ("rig_scale_smaller_5", (57, 19)),
        # Counterclockwise, a point to the right of the center moves up.
        ("rig_roll_counterclockwise_3", (60 * math.cos(math.pi / 60) + 20 * math.sin(math.pi / 60), 16.832)),
        ("rig_roll_clockwise_3", (60 * math.cos(math.pi / 60) - 20 * math.sin(math.pi / 60), 23.113)),
    ],
)
def test_a_marked_point_lands_where_the_formula_says(name, expected):
    moved = corrupt(spot(60, 20), name)
    assert (mean(COLUMNS, moved), mean(ROWS, moved)) == pytest.approx(expected, abs=0.04)


def test_exposure_scales_linear_light_and_blur_adds_its_variance():
    gray = torch.full((3, 8, 8), 0.6)
    for name, gain in (("rig_exposure_brighter_1", 2), ("rig_exposure_darker_2", 0.25)):
        assert float(corrupt(gray, name).mean()) ** 2.2 / 0.6**2.2 == pytest.approx(gain, rel=0.02)
    assert mean(COLUMNS**2, corrupt(spot(0, 0), "rig_blur_2")) == pytest.approx(9 + 4, rel=0.04)


@pytest.mark.parametrize(
    ("name", "down"),
    [
        ("rig_offset_down_0.01", 0.01),
        ("rig_offset_up_0.05", -0.05),
        ("rig_scale_larger_0.05", 0.01),
        ("rig_roll_clockwise_0.01", 60 * math.radians(0.01)),
    ],
)
def test_a_tiny_geometric_fault_has_its_magnitude(name, down):
    image = spot(60, 20)
    assert mean(ROWS.double(), corrupt(image, name)) - mean(ROWS.double(), image) == pytest.approx(down, rel=0.03)


@pytest.mark.parametrize("sigma", [0.05, 0.25, 0.5, 0.99, 1])
def test_a_narrow_blur_has_its_standard_deviation(sigma):
    line = (COLUMNS == 0).float().expand(3, -1, -1)
    assert mean(COLUMNS**2, corrupt(line, f"rig_blur_{sigma}")) ** 0.5 == pytest.approx(sigma, rel=0.01)


def test_a_roll_of_a_resized_pair_is_that_of_the_camera():
    image = spot(60, 20)
    pairs = given_pairs([(image, image)], image_size=(HEIGHT, WIDTH // 2))
    (batch,) = Target(build_toy(), pairs).batches()
    _, simulated = corrupted(unperturbed, "rig_roll_clockwise_3")(batch)
    rolled = corrupt(image, "rig_roll_clockwise_3")
    _, expected = given_pairs([(rolled, rolled)], image_size=(HEIGHT, WIDTH // 2))[0].views()
    torch.testing.assert_close(simulated, expected, atol=0.02, rtol=0)


@pytest.mark.parametrize("name", GROUPS["rig"])
def test_only_the_right_view_changes(name):
    left, right = corrupt_pair(IMAGE, IMAGE, name, 5)
    assert left.equal(IMAGE)
    assert not right.equal(IMAGE)


def test_groups_can_be_listed_and_the_rig_uses_all_severities():
    rig = list(chosen_corruptions("rig"))
    assert len(Corruptions("corruptions", {"corruptions": "rig"}).chosen()) == 1 + 9 * 5
    assert list(chosen_corruptions(["published", "rig"])) == [*chosen_corruptions("published"), *rig]


@pytest.mark.parametrize("name", ["rig_offset", "rig_offset_up_0", "rig_offset_up_-1", "rig_scale_smaller_100"])
def test_an_invalid_fault_is_refused(name):
    with pytest.raises(SupError, match=name):
        corrupt(IMAGE, name)
