"""What a foreign matcher returns is a disparity in pixels, or the evaluation says what else it is."""

import pytest
import torch

from supcore import StereoPerturbation, load_pretrained
from supcore.attack import search_stripes
from supcore.data import find_pairs
from supcore.data.dataset import StereoDataset
from supcore.errors import SupError
from supcore.evaluation import evaluate_pairs
from supcore.networks import StereoNetwork
from supcore.networks.output_checks import OutputCheck
from tests.unit.attack.streets import streets
from tests.unit.cli.command import STREETS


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


@pytest.fixture(scope="module")
def samples():
    return find_pairs(*(STREETS / kind / "street_0.png" for kind in ("left", "right", "disparity")))


def marked(value):
    return lambda disparity: torch.where(disparity < disparity.quantile(0.1), value, disparity)


@pytest.mark.parametrize(
    ("change", "message"),
    [
        (lambda d: 16 * d, "only if it is divided by 16; return disparity in pixels"),
        (lambda d: 77 * d, "only if it is divided by about 7[5-9]"),
        (lambda d: 50 / d.clamp(min=0.1), "seems to be a depth"),
        (lambda d: d / 4, "only if it is multiplied by 4"),
        (lambda d: d / d.shape[3], "only if it is multiplied by 256"),
        (lambda d: -d, "only if it is with the other sign"),
        (marked(65535), "predicts 65535 for pixels with no disparity"),
        (marked(torch.nan), r"not finite \(NaN or infinite\)"),
        (lambda d: [d, None], "returned None as element 1"),
        (lambda d: [d, [d]], "returned a list as element 1"),
        (lambda d: [], "returned an empty list"),
    ],
)
def test_a_wrong_output_is_refused_with_its_cause(change, message, samples):
    with pytest.raises(SupError, match=message):
        evaluate_pairs(Changed(change), None, samples)


@pytest.mark.parametrize(
    ("change", "message"),
    [(marked(-1), "predicts -1 for pixels with no disparity"), (lambda d: 1.5 * d, "divided by about 1.5")],
)
def test_gaps_and_a_strong_bias_are_measured_with_a_warning(change, message, samples, caplog):
    assert evaluate_pairs(Changed(change), None, 2 * samples)["d1"].min() > 3
    assert message in caplog.text


def test_a_small_factor_stops_only_if_two_pairs_agree(samples, caplog):
    evaluate_pairs(Changed(lambda d: 1.5 * d), None, samples)
    assert caplog.text == ""
    evaluate_pairs(Changed(lambda d: 3 * d), None, samples)
    assert "divided by 3;" in caplog.text
    with pytest.raises(SupError, match="divided by 3;"):
        evaluate_pairs(Changed(lambda d: 3 * d), None, 2 * samples)


def test_a_prediction_is_returned_as_it_was_estimated():
    assert Changed(marked(torch.nan)).predict(*streets(1)).isnan().any()


def test_nan_under_a_perturbation_counts_as_wrong_and_stops_nothing(samples, caplog):
    changes = iter([lambda d: d, lambda d: d, lambda d: d * torch.nan])  # clean, under noise, under the SUP
    network = Changed(lambda d: next(changes)(d))
    network._foreign.was_repeated = True  # it counts its calls
    records = evaluate_pairs(network, StereoPerturbation((32, 32), (128, 256), 0.02), samples)
    attacked = records[records["source"] == "sup"]
    assert (attacked["d1"] == 100).all()
    assert attacked["epe"].between(1, 50).all()
    assert "NaN or infinite values for perturbed pairs" in caplog.text


@pytest.mark.parametrize("change", [lambda d: d, marked(0), torch.round, lambda d: d + 30, lambda d: 0 * d + 96])
def test_the_output_of_a_matcher_that_is_right_or_merely_bad_passes(change, samples, caplog):
    evaluate_pairs(Changed(change), None, samples)
    assert caplog.text == ""


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize(("unmatched", "left_border"), [(1e-40, 12), (0.01, 12), (14.0, 0)])
@pytest.mark.parametrize("shift", [4, 9])
def test_a_flat_scene_with_unmatched_borders_passes(shift, unmatched, left_border, caplog):
    left = 0.45 + 0.1 * torch.rand(1, 3, 64, 64, generator=torch.Generator().manual_seed(0))
    disparity = torch.full((1, 1, 64, 64), unmatched)
    disparity[..., left_border:-4] = shift
    OutputCheck()("network", left, left.roll(-shift, 3), disparity, is_foreign=True)
    assert caplog.text == ""


def test_no_stripes_are_searched_on_a_matcher_that_finds_nothing(make_samples, tmp_path):
    sup = StereoPerturbation((32, 32), (64, 128), 0.02)
    pairs = StereoDataset(make_samples(1, without_truth=[0]), (64, 128))
    with pytest.raises(SupError, match="predicts no positive disparity"):
        search_stripes(Changed(torch.zeros_like), sup, pairs, 20, checkpoint=tmp_path / "work")
