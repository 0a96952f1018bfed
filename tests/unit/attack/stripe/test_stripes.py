"""Stripes: what they look like, and the search that finds the strongest ones without a gradient."""

import pytest
import torch

from supcore.attack.stripe.resumable_search import search_stripes
from supcore.attack.stripe.stripe_patterns import FIXED_PATTERNS, Attempt, fixed_stripes, next_pattern, strongest
from supcore.attack.stripe.stripe_search import StripeSearch
from supcore.attack.stripe.stripes import Stripes, draw_stripes
from supcore.data.dataset import StereoDataset, find_pairs
from supcore.errors import SupError
from supcore.metrics import d1_error
from supcore.networks import build_network
from supcore.perturbation import StereoPerturbation

SIZE = (64, 128)


def match_pixels(left, right):
    """Block matching over 16 disparities: it has no gradient."""
    costs = []
    for disparity in range(16):
        difference = (left - right.roll(disparity, dims=3)).abs().mean(dim=1, keepdim=True)
        costs.append(torch.nn.functional.avg_pool2d(difference, 5, stride=1, padding=2))
    return torch.cat(costs, dim=1).argmin(dim=1, keepdim=True).float()


def pairs(count, seed=0):
    """Faint noise at a disparity of 4 px."""
    generator = torch.Generator().manual_seed(seed)
    lefts = [0.5 + 0.01 * torch.randn(1, 3, *SIZE, generator=generator) for _ in range(count)]
    return [(left, left.roll(-4, dims=3)) for left in lefts]


def test_the_views_match_at_the_disparity_that_the_stripes_pretend():
    stripes = Stripes(rows=-3, columns=4, shift=0.75, phase=0.3)
    disparity = int(stripes.disparity(width=64))
    left, right = draw_stripes([stripes], (64, 64), 0.02)
    assert disparity == 12
    assert torch.equal(left, right.roll(disparity, dims=2))
    assert not torch.equal(left, right)
    assert set(left.unique().tolist()) == set(torch.tensor([-0.02, 0.02]).tolist())


def test_the_fixed_patterns_are_different_and_cover_all_slants_and_widths():
    stripes = [fixed_stripes(number, (64, 64)) for number in range(FIXED_PATTERNS)]
    assert len({wave.shift for wave in stripes}) == FIXED_PATTERNS
    assert {wave.columns for wave in stripes} == {1, 2, 3, 4, 5}
    assert {wave.rows for wave in stripes} >= {-8, -7, -5, 4, 5, 7, 8}


def test_stripes_mislead_a_matcher_without_gradients_on_other_pairs():
    sup = StereoPerturbation((64, 64), SIZE, 0.02)
    search = StripeSearch(match_pixels, sup, pairs(2))
    for _ in range(FIXED_PATTERNS + 5):
        search.step()
    assert search.best is strongest(search.attempts)

    ((left, right),) = pairs(1, seed=1)
    clean = match_pixels(left, right)
    noise = StereoPerturbation.random_signs((64, 64), SIZE, 0.02, torch.Generator().manual_seed(0))
    under_noise = float(d1_error(match_pixels(*noise(left, right)), clean))
    under_stripes = float(d1_error(match_pixels(*sup(left, right)), clean))
    assert under_stripes > under_noise + 20


def test_a_pattern_that_is_weak_on_the_first_pairs_is_not_tried_on_the_others():
    sup = StereoPerturbation((64, 64), SIZE, 0.02)
    search = StripeSearch(match_pixels, sup, pairs(3))
    for _ in range(FIXED_PATTERNS):
        search.step()
    assert len(search.attempts[0].errors) == 3
    given_up = [attempt for attempt in search.attempts if len(attempt.errors) < 3]
    assert given_up
    for attempt in given_up:
        assert attempt.d1 < search.best.d1
    assert search.predictions == sum(len(attempt.errors) for attempt in search.attempts)


def test_several_matchers_are_misled_together():
    sup = StereoPerturbation((64, 64), SIZE, 0.02)

    def flat(left, right):  # nothing misleads it
        return torch.full((1, 1, *SIZE), 4.0)

    alone = StripeSearch(match_pixels, sup, pairs(1))
    both = StripeSearch([match_pixels, flat], sup, pairs(1))
    assert both.step().errors == (*alone.step().errors, 0.0)


def test_a_pattern_that_was_given_up_is_never_the_strongest():
    weak = Attempt((Stripes(5, 2, 0.5, 0.0),), errors=(10.0, 10.0))
    given_up = Attempt((Stripes(6, 2, 0.5, 0.0),), errors=(20.0,))
    assert strongest([weak, given_up]) is weak


def test_later_patterns_change_the_strongest_one():
    strong = Attempt((Stripes(5, 2, 0.5, 0.0),), (50.0,))
    attempts = [strong, *[Attempt((fixed_stripes(number, (64, 64)),), (1.0,)) for number in range(1, FIXED_PATTERNS)]]
    patterns = [next_pattern(attempts, (64, 64), seed) for seed in range(20)]
    assert {len(waves) for waves in patterns} == {1, 2}
    for first, *_ in patterns:
        assert abs(first.rows - 5) <= 4
        assert 1 <= first.columns <= 4


def test_an_interrupted_search_finds_the_same_stripes(tmp_path):
    network = build_network("psmnet", base_channels=4, pooling_sizes=(8, 4, 2, 1), max_disparity=16).eval()
    (first, *_) = find_pairs("resources/streets/left", "resources/streets/right")
    street = StereoDataset([first], (64, 128))

    def search(name, count):
        sup = StereoPerturbation((32, 32), (64, 128), 0.02)
        found = search_stripes([network], sup, street, count, checkpoint=tmp_path / name)
        return sup, found.attempts

    whole, attempts = search("whole", 30)
    search("interrupted", 27)
    resumed, same_attempts = search("interrupted", 30)
    assert len(attempts) > FIXED_PATTERNS
    assert same_attempts == attempts
    assert torch.equal(resumed.left, whole.left)
    assert torch.equal(resumed.right, whole.right)
    assert whole.train_step == len(attempts)


@pytest.mark.parametrize(
    ("predict", "message"),
    [
        (lambda left, right: match_pixels(left, right)[0], r"returned \(1, 64, 128\); it must return a tensor of"),
        (lambda left, right: match_pixels(left, right) / 0, "disparities that are not finite"),
        (lambda left, right: None, "returned NoneType"),
    ],
)
def test_a_function_that_returns_no_disparity_map_is_refused(predict, message):
    with pytest.raises(SupError, match=message):
        StripeSearch(predict, StereoPerturbation((64, 64), SIZE, 0.02), pairs(1))
