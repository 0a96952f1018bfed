"""Intervals contain the true mean about as often as they say."""

import numpy as np
import pytest

from supcore.evaluation.intervals import FEWEST_IMAGES, mean_interval


def skewed_errors(count, mean=8.0, samples=20000):
    """D1 (%) of ``count`` images, many times: as skewed as under SUPs, few images have large errors."""
    generator = np.random.default_rng(0)
    errors = generator.lognormal(np.log(mean) - 0.125, 0.5, size=(count, samples))
    return np.minimum(errors, 100)


def interval_of(errors, highest=100):
    """The limits of each column."""
    return mean_interval(errors.mean(axis=0), errors.std(axis=0), len(errors), highest)


@pytest.mark.parametrize("count", [10, 16, 40])
def test_intervals_contain_the_true_mean(count):
    """They do in 93 to 94 % of all samples. For 10 images, a percentile bootstrap does in 88 %, Student's in 92 %."""
    low, high = interval_of(skewed_errors(count))
    assert 93 < 100 * ((low <= 8) & (high >= 8)).mean() < 96


def test_few_images_have_no_interval():
    assert np.isnan(interval_of(skewed_errors(FEWEST_IMAGES - 1))).all()
    assert FEWEST_IMAGES == 10


def test_intervals_of_right_and_of_wrong_pixels_mirror_each_other():
    """The limits of the pixels that are right are 100 % less those of the wrong ones, so both lie within 0 and 100."""
    errors = skewed_errors(10, mean=80, samples=100)
    wrong, right = interval_of(errors), interval_of(100 - errors)
    np.testing.assert_allclose(wrong, 100 - right[::-1])
    assert wrong.max() < 100


def test_images_with_the_same_error_give_an_interval_without_width():
    errors = np.tile([0.0, 3.0, 100.0], (10, 1))
    assert interval_of(errors, [np.inf, np.inf, 100]).tolist() == [[0, 3, 100]] * 2
