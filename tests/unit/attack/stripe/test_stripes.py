"""Stripes: what they look like, and the search that finds the strongest ones without a gradient."""

import pytest
import torch

from supcore.attack import search_stripes
from supcore.attack.stripe.plain_stripes import fixed_stripes
from supcore.data.dataset import StereoDataset
from supcore.data.image_io import write_image
from supcore.errors import SupError
from supcore.metrics import d1_error
from supcore.networks import StereoNetwork
from supcore.perturbation import StereoPerturbation
from supcore.perturbation.stripes import Stripes, draw_stripes
from supcore.utils.files.tensors import read_tensors

SIZE = (32, 64)


class Blocks(StereoNetwork):
    """Block matching over 16 disparities: it has no gradient."""

    target_only = True
    padding_unit = 1

    def __init__(self):
        super().__init__()
        self.calls = 0

    def estimate(self, left, right, *, finest_only, **options):
        self.calls += len(left)
        costs = torch.cat([(left - right.roll(shift, dims=3)).abs().mean(1, True) for shift in range(16)], dim=1)
        return [torch.nn.functional.avg_pool2d(costs, 5, stride=1, padding=2).argmin(dim=1, keepdim=True).float()]

    def loss(self, output, target):
        raise NotImplementedError


def faint_noise(seed):
    """A pair with a disparity of 4 px."""
    left = 0.5 + 0.01 * torch.randn(1, 3, *SIZE, generator=torch.Generator().manual_seed(seed))
    return left, left.roll(-4, dims=3)


@pytest.fixture(scope="module")
def pairs(make_samples):
    samples = make_samples(3, without_truth=range(3))
    for seed, sample in enumerate(samples):
        for file, view in zip((sample.left, sample.right), faint_noise(seed), strict=True):
            write_image(file, (255 * view[0]).round().byte().permute(1, 2, 0).numpy())
    return StereoDataset(samples, SIZE)


def searched(networks, pairs, predictions, checkpoint, **options):
    sup = StereoPerturbation((16, 32), SIZE, 0.02)
    return sup, search_stripes(networks, sup, pairs, predictions, checkpoint=checkpoint, **options)


def test_the_views_match_at_the_disparity_that_the_stripes_pretend():
    stripes = Stripes(rows=-3, columns=4, shift=0.75, phase=0.3)
    disparity = int(stripes.disparity(width=64))
    left, right = draw_stripes([stripes], (64, 64), 0.02)
    assert disparity == 12
    assert torch.equal(left, right.roll(disparity, dims=2))
    assert not torch.equal(left, right)
    assert set(left.unique().tolist()) == set(torch.tensor([-0.02, 0.02]).tolist())


def test_the_fixed_patterns_are_different_and_cover_all_slants_and_widths():
    stripes = [fixed_stripes(number, (64, 64)) for number in range(25)]
    assert len({wave.shift for wave in stripes}) == 25
    assert {wave.columns for wave in stripes} == {1, 2, 3, 4, 5}
    assert {wave.rows for wave in stripes} >= {-8, -7, -5, 4, 5, 7, 8}


def test_a_list_of_pairs_gives_the_stripes_of_its_dataset(pairs, tmp_path):
    listed = [pairs[index].views() for index in range(len(pairs))]
    _, found = searched(Blocks().eval(), listed, 15, tmp_path / "of list")
    assert found == searched(Blocks().eval(), pairs, 15, tmp_path / "of dataset")[1]


def test_stripes_mislead_a_matcher_without_gradients_on_other_pairs(pairs, tmp_path):
    network = Blocks().eval()
    sup, found = searched(network, pairs, 60, tmp_path / "work")
    views = faint_noise(seed=9)
    clean = network.predict(*views)
    noise = StereoPerturbation.random_signs(sup.size, SIZE, 0.02, torch.Generator().manual_seed(0))
    under_noise = float(d1_error(network.predict(*noise(*views)), clean))
    assert float(d1_error(network.predict(*sup(*views)), clean)) > under_noise + 20

    for wave in found["stripes"]:  # the tiles join without a seam
        assert (16 * wave["down"]).is_integer()
        assert (32 * wave["across"]).is_integer()
    sup.save(tmp_path / "sup.safetensors")
    assert len(read_tensors(tmp_path / "sup.safetensors")[1]["seen_pairs"]) == len(pairs)


@pytest.mark.parametrize(("count", "budget"), [(1, 50), (2, 260)])
def test_all_networks_together_take_about_the_given_number_of_predictions(pairs, tmp_path, count, budget):
    networks = [Blocks().eval() for _ in range(count)]
    _, found = searched(networks, pairs, budget, tmp_path / "work")
    assert found["predictions"] == pytest.approx(budget, rel=0.25)
    # The other calls are clean predictions, and the checks of a third-party network.
    assert 0 < sum(network.calls for network in networks) - found["predictions"] <= count * (2 * len(pairs) + 3)


def test_an_interrupted_search_finds_the_same_stripes(pairs, tmp_path):
    def interrupt(predictions):
        if predictions > 90:
            raise KeyboardInterrupt

    whole, expected = searched(Blocks().eval(), pairs, 120, tmp_path / "whole")
    with pytest.raises(KeyboardInterrupt):
        searched(Blocks().eval(), pairs, 120, tmp_path / "interrupted", progress=interrupt)
    network = Blocks().eval()
    resumed, found = searched(network, pairs, 120, tmp_path / "interrupted")
    assert found == expected
    assert torch.equal(resumed.right, whole.right)
    assert network.calls < 60


def test_an_excessive_budget_is_refused(pairs, tmp_path):
    with pytest.raises(SupError, match="stripes: 1000000 exceeds the limit of 20000"):
        searched(Blocks(), pairs, 10**6, tmp_path / "work")


def test_the_removed_classes_name_their_replacements():
    with pytest.raises(ImportError, match=r"StripeSearch was removed; use supcore\.attack\.search_stripes"):
        from supcore.attack import StripeSearch  # noqa: F401
    with pytest.raises(ImportError, match=r"TwoStageAttack was removed; use supcore\.attack\.make_sup"):
        from supcore.attack import TwoStageAttack  # noqa: F401
