"""The closing check rejects weights that keep their clean error, but fail in any other measurement."""

import pytest
import torch

from supcore.data.given_pairs import given_pairs
from supcore.networks import StereoNetwork
from supcore.training.before_after import DefenseCheck, RejectedError
from supcore.training.check_budget import check_efforts

SIZE = (64, 128)
DISPARITY = 6


class Matcher(StereoNetwork):
    """Finds the shift of each row. While ``harm`` exceeds 0.4, it has the given fault."""

    image_mean, image_std = (0.0, 0.0, 0.0), (1.0, 1.0, 1.0)

    def __init__(self, fault):
        super().__init__()
        self.fault = fault
        self.harm = torch.nn.Parameter(torch.zeros(1))

    def loss(self, output, target):
        raise NotImplementedError

    def estimate(self, left, right, **_):
        costs = [(left - right.roll(shift, 3))[..., 48:80].abs().mean((1, 3)) for shift in range(48)]
        disparity = torch.stack(costs).argmin(0).float()[:, None, :, None].repeat(1, 1, 1, left.shape[3])
        if self.harm <= 0.4:
            return [disparity]
        if self.fault == "dim" and left.max() < 0.5:
            disparity += 10
        elif self.fault == "sky":  # which has no ground truth
            disparity[:, :, :16] += 10
        elif self.fault == "guess":
            disparity[:] = DISPARITY
        elif self.fault == "flat road":
            disparity[:] = disparity[:, :, :1].clone()
        return [disparity]


def check_of(fault, harm):
    left = torch.rand(3, *SIZE, generator=torch.Generator().manual_seed(0))
    truth = torch.full((1, *SIZE), float(DISPARITY))
    truth[:, :16] = 0
    pairs = given_pairs([(left, left.roll(-DISPARITY, 2), truth)])
    network = Matcher(fault).eval()
    check = DefenseCheck(network, pairs, pairs, SIZE, check_efforts(network, SIZE, 1, 1000), seed=0)
    network.harm.data.fill_(harm)
    return check


@pytest.mark.parametrize(
    ("fault", "reason"),
    [
        ("dim", "a quarter of the brightness to 100.0 %, above its limit of 1.0 %"),
        ("sky", "changed on clean images to 25.0 %, above its limit of 10.0 %"),
        ("guess", "a shifted view to 100.0 %, above its limit of 12.0 %"),
        ("flat road", "a tilted view to "),
    ],
)
def test_every_measurement_decides_the_blend(tmp_path, fault, reason):
    check = check_of(fault, harm=0.7)
    assert check.choose_blend(0.0, {}, None) == 0.5
    assert check.failed == {0.0: 0.0, 0.25: 0.0}, "the clean error alone would have passed"
    assert reason in check.reasons[0.0]

    with pytest.raises(RejectedError, match=reason):
        check_of(fault, harm=2.0).choose_blend(0.0, {}, tmp_path / "rejected.safetensors")


def test_weights_without_a_fault_are_not_blended():
    assert check_of("none", harm=2.0).choose_blend(0.0, {}, None) == 0
