"""SUPs from random crops, by gradients and as stripes."""

from dataclasses import replace

import pytest
import torch

from supcore.attack.crops import RandomCrops
from supcore.attack.options import SupOptions
from supcore.attack.stripe.resumable_search import search_stripes
from supcore.attack.sup.optimization import optimize_sup
from supcore.attack.sup.universal import UniversalAttack
from supcore.errors import SupError
from supcore.networks import StereoNetwork
from supcore.perturbation import StereoPerturbation


def seeded(seed=0):
    return torch.Generator().manual_seed(seed)


def test_every_pair_gets_a_window_of_its_own_and_every_place_is_drawn():
    places = torch.arange(12.0).view(1, 1, 3, 4).expand(200, -1, -1, -1)
    windows = RandomCrops(places.shape, (2, 2), (1, 1), seeded())(places)
    assert set(windows[:, 0, 0, 0].tolist()) == {0, 1, 2, 4, 5, 6}
    assert (windows - windows[..., :1, :1] == torch.tensor([[0, 1], [4, 5]])).all()


@pytest.mark.parametrize("crop_size", [64, (0, 64), (64, 64, 64), "64x64", (32.0, 64)])
def test_sizes_that_are_no_height_and_width_are_refused(crop_size):
    with pytest.raises(SupError, match=r"^crop_size must be \(height, width\)"):
        RandomCrops(torch.Size((1, 3, 64, 64)), crop_size, (8, 8), None)


@pytest.mark.parametrize("given", ["nothing", "target", "clean"])
def test_a_step_with_crops_is_a_step_on_the_same_window_of_both_views_and_the_target(toy_network, given):
    """A stored prediction of the whole pair changes nothing."""
    left, right = torch.rand(2, 2, 3, 48, 100, generator=seeded())
    disparity = toy_network.predict(left, right) + 1

    def tiles(cut, **options):
        sup = StereoPerturbation((16, 16), (48, 100), 0.02)
        maps = {"target": cut(disparity)} if given == "target" else {}
        if given == "clean" and options:
            maps["clean"] = [disparity]
        UniversalAttack(toy_network, sup, generator=seeded(1), **options).step(cut(left), cut(right), **maps)
        return torch.stack((sup.left, sup.right))

    by_hand = tiles(RandomCrops(left.shape, (32, 40), (16, 16), seeded(1)))
    assert torch.equal(tiles(torch.clone, crop_size=(32, 40)), by_hand)
    assert not torch.equal(tiles(torch.clone), by_hand)


@pytest.mark.parametrize(("size", "crop_size"), [((16, 16), (100, 100)), ("full", (8, 8))])
def test_crops_are_no_larger_than_the_images_and_no_smaller_than_the_tile(toy_network, images, size, crop_size):
    sups = []
    for options in ({}, {"crop_size": crop_size}):
        sups.append(StereoPerturbation(size, (32, 64), 0.02))
        UniversalAttack(toy_network, sups[-1], 0.01, seeded(), "clip", **options).step(*images)
    assert torch.equal(sups[0].left, sups[1].left)


def test_an_optimization_resumes_with_the_same_crops_and_only_with_their_size(toy_network, make_pairs, tmp_path):
    pairs = make_pairs(2)
    options = SupOptions(batch=1, steps=3, checkpoint_every=1, crop_size=(32, 32))

    def optimized(name, options, last_step=None):
        def stop(step, _):
            if step == last_step:
                raise KeyboardInterrupt

        sup = StereoPerturbation((16, 16), (32, 64), 0.02)
        optimize_sup(toy_network, sup, pairs, pairs, options, checkpoint=tmp_path / name, progress=stop)
        return sup.left

    undisturbed = optimized("undisturbed", options)
    assert not torch.equal(undisturbed, optimized("whole", replace(options, crop_size=None)))
    for name, first_options in (("same", options), ("other", replace(options, crop_size=(32, 48)))):
        with pytest.raises(KeyboardInterrupt):
            optimized(name, first_options, last_step=2)
        assert torch.equal(optimized(name, options), undisturbed)


class Recording(StereoNetwork):
    """Notes the shape of every image, and its disparity is the difference of the views."""

    def __init__(self):
        super().__init__()
        self.shapes = []

    def estimate(self, left, right, *, finest_only):
        self.shapes.append(tuple(left.shape[-2:]))
        return [20 + 100 * (left - right)[:, :1]]

    def loss(self, output, target):
        raise NotImplementedError


def test_stripes_are_searched_on_crops_and_resume_only_with_their_size(make_pairs, tmp_path):
    pairs = make_pairs(2)
    for crop_size in ((20, 30), (24, 30)):
        network = Recording()
        sup = StereoPerturbation((16, 16), (32, 64), 0.02)
        search = search_stripes([network], sup, pairs, 4, checkpoint=tmp_path / "work", crop_size=crop_size)
        judged = [(32, 64)] * (len(pairs) + 3)  # the matcher itself on clean pairs, and whether it repeats one
        assert network.shapes == judged + [crop_size] * search["predictions"]


def test_a_network_with_a_fixed_size_gets_whole_pairs(make_pairs, images, tmp_path):
    """It would stretch a crop, and the tiles with it."""
    network = Recording()
    network.fixed_image_size = (32, 64)
    tiles = []
    for options in ({}, {"crop_size": (16, 32)}):
        by_gradients, stripes = (StereoPerturbation((16, 16), (32, 64), 0.02) for _ in range(2))
        UniversalAttack(network, by_gradients, **options).step(*images)
        search = search_stripes([network], stripes, make_pairs(1), 2, checkpoint=tmp_path / str(len(tiles)), **options)
        tiles.append((by_gradients.left.tolist(), search))
    assert tiles[0] == tiles[1]
