"""A disparity map is judged by the pixels whose match lies inside the right view."""

import numpy as np
import pytest

from supcore.utils.validation.correspondence import fit_of
from tests.unit.networks.guard.test_guard import textured


@pytest.mark.parametrize(("told", "fits"), [(160, True), (190, False), (2560, False)])
def test_the_truth_of_near_objects_fits_although_most_matches_are_outside(told, fits):
    *views, _ = textured(96, 256, disparity=160)
    left, right = ((255 * view[0]).permute(1, 2, 0).byte().numpy() for view in views)
    assert fit_of(left, right, np.full((96, 256), told, np.float32)).fits == fits
