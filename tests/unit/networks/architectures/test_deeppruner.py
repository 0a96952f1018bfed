"""DeepPruner's random positions and smoothing; tests/parity compares the network given these with the release."""

import pytest
import torch

from supcore.errors import SupError
from tests.unit.networks.small import random_pair, untrained


def generator(seed=5):
    return torch.Generator().manual_seed(seed)


def test_prediction_depends_on_nothing_but_the_pair():
    network = untrained("deeppruner")
    left, right = random_pair(32, 64)
    before = torch.get_rng_state()
    first = network.predict(left, right)
    assert torch.equal(torch.get_rng_state(), before)
    with torch.random.fork_rng(devices=[]):
        torch.manual_seed(17)
        assert torch.equal(network.predict(left, right), first)
    twins = network.predict(left.expand(2, -1, -1, -1), right.expand(2, -1, -1, -1))
    assert torch.equal(twins[0], twins[1])


def test_a_generator_gives_every_image_new_positions():
    network = untrained("deeppruner")
    left, right = (view.expand(2, -1, -1, -1) for view in random_pair(32, 64))  # the same pair twice
    source = generator()
    first = network.predict(left, right, generator=source)
    second = network.predict(left, right, generator=source)
    assert not torch.equal(first, second)
    assert not torch.equal(first[0], first[1])

    same_source = generator()
    noise = [torch.rand(2, count, 16, 24, generator=same_source) for count in (12, 7)]
    assert torch.equal(network.predict(left, right, noise=noise), first)


@pytest.mark.parametrize(
    "option",
    [{"noise_seed": 1}, {"redraw": True}, {"patch_match_iterations": 1}, {"post_crp_sampler": "uniform"}],
    ids=str,
)
def test_options_of_the_search_change_the_prediction(option):
    pair = random_pair(32, 64)
    default = untrained("deeppruner").predict(*pair)
    changed = untrained("deeppruner", **option).predict(*pair)
    assert not torch.equal(default, changed)


def test_redrawn_positions_depend_on_the_image_alone():
    network = untrained("deeppruner", redraw=True)
    left, other = random_pair(32, 64)

    def positions(*images):
        """Those of both searches, each with one entry per image."""
        return network._positions(torch.cat(images), None, None)

    for search in (0, 1):
        of_left, of_left_again = positions(left, left)[search]
        assert torch.equal(of_left, of_left_again)
        of_left_beside_other, of_other = positions(left, other)[search]
        assert torch.equal(of_left, of_left_beside_other)
        assert not torch.equal(of_left, of_other)
        of_nearly_left = positions(left + 1e-3)[search][0]
        assert not torch.equal(of_left, of_nearly_left)


def test_invalid_random_arguments_are_named():
    network = untrained("deeppruner")
    pair = random_pair(32, 64)
    noise = [torch.rand(1, count, 16, 24) for count in (12, 7)]
    with pytest.raises(ValueError, match="exclude each other"):
        network.predict(*pair, noise=noise, generator=generator())
    for wrong in (noise[:1], noise[::-1], [n[..., 1:] for n in noise]):
        with pytest.raises(ValueError, match=r"noise must have the shapes .*12, 16, 24"):
            network.predict(*pair, noise=wrong)
    with pytest.raises(TypeError, match="no option nosie"):
        network.predict(*pair, nosie=noise)


def test_disparity_smoothing_may_start_as_the_identity():
    network = untrained("deeppruner", identity_smoothing=True)
    disparity = 50 * torch.rand(1, 1, 8, 9, generator=torch.Generator().manual_seed(0))
    for smoothing in (network.min_disparity_conv, network.max_disparity_conv, network.ca_disparity_conv):
        assert torch.equal(smoothing(disparity), disparity)


@pytest.mark.parametrize("precision", [torch.float16, torch.bfloat16])
def test_weights_may_have_half_the_precision(precision):
    """Disparities are smoothed in single precision, also then."""
    network = untrained("deeppruner")
    left, right = random_pair(32, 64)
    expected = network.predict(left, right)
    found = network.to(precision).predict(left.to(precision), right.to(precision))
    assert (found - expected).abs().median() < 0.5


class Positions(torch.nn.Module):
    def __init__(self, **options):
        super().__init__()
        self.network = untrained("deeppruner", **options)

    def forward(self, images):
        return self.network._positions(images, None, None)


@pytest.mark.thorough
def test_an_export_contains_the_seeded_positions_unless_they_depend_on_the_image():
    images = torch.cat(random_pair(32, 64))
    positions = Positions(noise_seed=3)
    exported = torch.export.export(positions, (images,)).module()
    torch.testing.assert_close(exported(images), positions(images), rtol=0, atol=0)
    with pytest.raises(SupError, match="set the option redraw"):
        torch.export.export(Positions(redraw=True), (images,))
