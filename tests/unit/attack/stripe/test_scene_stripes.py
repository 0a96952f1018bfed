"""Stripes that follow the scene: their geometry, and the search that finds them."""

import pytest
import torch

from supcore.attack.options import SCENE_BUDGETS
from supcore.attack.screening import SearchContext
from supcore.attack.stripe.resumable_search import search_scene_stripes
from supcore.data.dataset import StereoDataset
from supcore.data.image_io import write_image
from supcore.networks import StereoNetwork
from supcore.perturbation.compact import Wave

SIZE = (32, 64)
ROAD = torch.arange(4.0, 4 + SIZE[0])  # the disparity of each row


class Credulous(StereoNetwork):
    """Predicts a road, and is wrong in the rows in which the views match 4 to 12 px in front of ``weakness``."""

    target_only = True
    padding_unit = 1

    def __init__(self, weakness):
        super().__init__()
        self.weakness = weakness
        self.calls = 0

    def estimate(self, left, right, *, finest_only, **options):
        self.calls += len(left)
        columns = torch.arange(SIZE[1]) - self.weakness.long().view(-1, 1)
        shifted = [right.gather(3, (columns - offset).clamp(0).expand_as(right)) for offset in range(4, 13)]
        matches = [(left - view)[..., 48:].abs().mean(dim=(1, 3), keepdim=True) < 0.004 for view in shifted]
        is_fooled = torch.stack(matches).any(dim=0) & (left[:, :1].std(dim=3, keepdim=True) > 0.01)
        return [(ROAD.view(-1, 1) + 10 * is_fooled).expand(-1, -1, -1, SIZE[1])]

    def loss(self, output, target):
        raise NotImplementedError


@pytest.fixture(scope="module")
def gray_pairs(make_samples):
    samples = make_samples(9, without_truth=range(9))
    for sample in samples:
        for file in (sample.left, sample.right):
            write_image(file, torch.full((*SIZE, 3), 128, dtype=torch.uint8).numpy())
    return StereoDataset(samples, keep_in_memory=True)


def test_each_row_of_the_views_matches_at_its_disparity_plus_the_offset():
    left, right = Wave(down=1 / 11, across=1 / 16, shift=0.25, phase=0.01).tiles(SIZE, 0.02, ROAD.tolist())
    for row, disparity in enumerate(ROAD.long() + 4):
        assert left[:, row, disparity:].equal(right[:, row, :-disparity])


def test_the_profile_is_the_prediction_of_each_row_and_not_the_ground_truth(make_pairs):
    assert SearchContext(Credulous(ROAD), make_pairs(2), 0.02).profile() == ROAD.tolist()


@pytest.mark.parametrize(("weakness", "follows_scene"), [(ROAD, True), (torch.zeros(SIZE[0]), False)])
def test_it_finds_the_kind_of_stripes_that_fools_a_network_within_its_budget(
    gray_pairs, tmp_path, weakness, follows_scene
):
    network = Credulous(weakness)
    sup, header = search_scene_stripes([network], gray_pairs, 0.02, checkpoint=tmp_path / "search")
    assert network.calls <= SCENE_BUDGETS["scene"]
    assert header["scene_stripes"]["follows_scene"] is follows_scene
    assert sup.size == sup.image_size == SIZE
    assert (network.predict(*sup(*gray_pairs[0].views())) > ROAD.view(-1, 1)).all()


def test_a_wide_search_keeps_its_budget_and_is_at_least_as_strong(make_pairs, tmp_path):
    network, pairs, counts = Credulous(ROAD), make_pairs(2), []
    _, narrow = search_scene_stripes([network], pairs, 0.02, checkpoint=tmp_path / "narrow")
    _, wide = search_scene_stripes(
        [network], pairs, 0.02, checkpoint=tmp_path / "wide", progress=counts.append, wide=True
    )
    assert narrow["predictions"] < counts[-1] <= SCENE_BUDGETS["wide"]
    assert wide["scene_stripes"]["search_error"] >= narrow["scene_stripes"]["search_error"]


def test_an_interrupted_search_on_two_networks_repeats_no_prediction_of_stripes(toy_network, make_pairs, tmp_path):
    pairs = make_pairs(2)
    networks = [toy_network, Credulous(ROAD)]
    whole, header = search_scene_stripes(networks, pairs, 0.02, checkpoint=tmp_path / "whole")

    def interrupt(count):
        if count >= 170:
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        search_scene_stripes(networks, pairs, 0.02, checkpoint=tmp_path / "killed", progress=interrupt)
    counts = []
    resumed, same = search_scene_stripes(networks, pairs, 0.02, checkpoint=tmp_path / "killed", progress=counts.append)
    assert counts[0] == 171
    assert same == header
    assert resumed.right.equal(whole.right)
