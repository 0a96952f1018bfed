"""What a foreign matcher returns is a disparity in pixels, or no number is made from it."""

import pytest
import torch

from supcore import StereoPerturbation, load_pretrained
from supcore.attack import StripeSearch
from supcore.errors import SupError
from supcore.networks import StereoNetwork
from tests.unit.attack.streets import streets


class Changed(StereoNetwork):
    """The demo's PSMNet, with a change of its disparities."""

    image_mean, image_std = (0.0, 0.0, 0.0), (1.0, 1.0, 1.0)
    inner = staticmethod(load_pretrained("psmnet", "demo").predict)

    def __init__(self, change):
        super().__init__()
        self.change = change

    def estimate(self, left, right, *, finest_only, **options):
        maps = self.change(self.inner(left, right))
        return maps if isinstance(maps, list) else [maps]

    def loss(self, output, target):
        raise NotImplementedError


def marked(value):
    return lambda disparity: torch.where(disparity < disparity.quantile(0.1), value, disparity)


@pytest.mark.parametrize(
    ("change", "message"),
    [
        (lambda d: 16 * d, "only if it is divided by 16; return pixels"),
        (lambda d: 256 * d, "only if it is divided by 256"),
        (lambda d: d / 4, "only if it is multiplied by 4"),
        (lambda d: d / d.shape[3], "only if it is multiplied by 256"),
        (lambda d: -d, "only if it is with the other sign"),
        (marked(-1), "predicts -1 where it knows no disparity"),
        (marked(65535), "predicts 65535 where it knows no disparity"),
        (marked(torch.nan), r"not finite \(NaN or infinite\)"),
        (lambda d: [d, None], "returned None as element 1"),
        (lambda d: [d, [d]], "returned a list as element 1"),
        (lambda d: [], "returned an empty list"),
    ],
)
def test_a_wrong_output_is_refused_with_its_cause(change, message):
    with pytest.raises(SupError, match=message):
        Changed(change).predict(*streets(1))


@pytest.mark.parametrize("change", [lambda d: d, marked(0), torch.round, lambda d: d + 30, lambda d: 0 * d + 96])
def test_the_output_of_a_matcher_that_is_right_or_merely_bad_passes(change):
    assert Changed(change).predict(*streets(1)).shape == (1, 1, 128, 256)


def test_no_stripes_are_searched_on_a_matcher_that_finds_nothing():
    sup = StereoPerturbation((32, 32), (128, 256), 0.02)
    with pytest.raises(SupError, match="predicts no positive disparity"):
        StripeSearch(Changed(torch.zeros_like).predict, sup, [streets(1)])
