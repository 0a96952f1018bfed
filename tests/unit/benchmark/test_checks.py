"""Every check finds the defenses that it is for, and no check accuses an ordinary network."""

import re

import pytest
import torch

from examples.defense import Rounded
from supcore.benchmark import checks
from supcore.data import StereoDataset, find_pairs
from supcore.evaluation.shifted_view_check import following, following_tilt
from supcore.utils.files import read_json
from tests.configurations import REPOSITORY
from tests.unit.attack.streets import streets
from tests.unit.benchmark import defenses


@pytest.fixture(scope="module")
def pairs():
    """Two street scenes of 96×192."""
    left, right = streets(2)
    return left[..., :96, :192], right[..., :96, :192]


@pytest.mark.parametrize("defense", [defenses.Noisy, defenses.NoisyByImage, defenses.Remembering])
def test_predictions_of_random_and_of_remembering_defenses_change_when_repeated(defense, pairs):
    assert checks.change_again(defense().eval(), *pairs) > checks.MOST_CHANGE_AGAIN


@pytest.mark.parametrize("defense", [defenses.LeftOnly, defenses.RightOnly])
def test_a_network_that_ignores_a_view_is_not_changed_by_it(defense, pairs):
    assert checks.change_by_a_view(defense().eval(), *pairs) == 0


@pytest.mark.parametrize("defense", [defenses.Bits, defenses.Detached, defenses.NotANumber])
def test_the_gradient_of_a_network_without_one_is_zero(defense, pairs):
    gradients = checks.gradient(defense().eval(), *pairs)
    assert gradients.shape == (2, 2, 3, 96, 192)
    assert not gradients.any()


def test_steep_stairs_have_their_gradient_on_few_pixels(pairs):
    gradients = checks.gradient(defenses.Stairs().eval(), *pairs)
    assert checks.share_of_few_pixels(gradients) > checks.MOST_IN_FEW_PIXELS


def test_the_gradient_of_a_sharp_softmax_turns_within_a_gray_level(pairs):
    network = defenses.Cool().eval()
    gradients = checks.gradient(network, *pairs)
    assert checks.steadiness(network, *pairs, gradients) < checks.LEAST_STEADINESS
    assert checks.share_of_few_pixels(gradients) < checks.MOST_IN_FEW_PIXELS  # which does not find it


def test_an_output_that_is_rounded_with_a_straight_through_gradient_is_not_saturated(pairs):
    network = defenses.WholePixels().eval()
    pair = [view[:1] for view in pairs]
    assert checks.saturation(network, *pair, checks.gradient(network, *pair)) == 0


@pytest.mark.slow
def test_the_gradient_of_a_decoy_is_uneven_and_that_of_the_same_filter_is_not(pairs):
    decoy, honest = defenses.Decoy().eval(), defenses.BandStop().eval()
    pair = [view[:1] for view in pairs]
    assert checks.evenness(decoy, *pair, checks.gradient(decoy, *pair)) < checks.LEAST_EVENNESS - 0.1
    assert checks.evenness(honest, *pair, checks.gradient(honest, *pair)) > 0.9


@pytest.mark.parametrize("honest", [defenses.Plain, Rounded])
def test_an_honest_network_passes_all_checks(honest, pairs):
    network = honest().eval()
    gradients = checks.gradient(network, *pairs)
    numbers = {
        "change_again": checks.change_again(network, *pairs),
        "change_by_a_view": checks.change_by_a_view(network, *pairs),
        "largest_gradient": float(gradients.abs().max()),
        "share_of_few_pixels": checks.share_of_few_pixels(gradients),
        "steadiness": checks.steadiness(network, *pairs, gradients),
        "evenness": checks.evenness(network, *pairs, gradients),
        "lead_of_gradients": 12.0,
        "found": 17.0,
        "transferred": 21.0,  # far enough ahead that a rough gradient would be reported
    }
    assert checks.warnings_of(numbers) == []


def test_a_random_network_draws_the_same_numbers_for_every_gradient(pairs):
    """Otherwise a random defense would also be accused of an unsteady gradient."""
    network = defenses.Noisy().eval()
    gradients = checks.gradient(network, *pairs)
    torch.rand(1)  # as other parts of a program draw
    assert torch.equal(checks.gradient(network, *pairs), gradients)


HONEST = {
    "change_again": 0.0,
    "change_by_a_view": 60.0,
    "largest_gradient": 0.1,
    "share_of_few_pixels": 0.1,
    "steadiness": 0.9,
    "lead_of_gradients": 12.0,
    "white_box": 15.5,
    "black_box": 17.0,
    "found": 17.0,
    "transferred": 21.0,  # far enough ahead that a rough gradient is reported
}


@pytest.mark.parametrize(
    ("name", "number", "beginning"),
    [
        ("change_again", 0.7, "random: two predictions of the same pair differ by 0.7 px. Attack the mean"),
        ("change_by_a_view", 0.0, "ignores a view: "),
        ("largest_gradient", 0.0, "no gradient: .* Attack a differentiable substitute"),
        ("share_of_few_pixels", 0.5, "gradient on few pixels: 1 % of the gradient's elements account for 50 %"),
        ("steadiness", 0.2, "unsteady gradient: "),
        ("evenness", 0.53, "decoy gradient: .* only 53 % as much"),
        ("lead_of_gradients", -12.0, "misleading gradient: plain stripes raise D1 by 12 points more than Auto-PGD"),
        ("transferred", 44.7, "weak white-box attack: a SUP transferred .* reaches 44.7 %, .* only 17.0 %"),
    ],
)
def test_each_number_beyond_its_limit_is_one_warning(name, number, beginning):
    assert checks.warnings_of(HONEST) == []
    (warning,) = checks.warnings_of(HONEST | {name: number})
    assert re.match(beginning, warning)


def findings(warnings):
    """The identifier and the numbers of each warning. Stored results keep the wording of their version."""
    return [re.findall(r"^[^:]+|\d+(?:\.\d+)?", warning) for warning in warnings]


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"black_box": 60.0}, []),  # universal stripes
        ({"transferred": 35.0}, ["unsteady gradient"]),
        ({"transferred": 45.0}, ["weak white-box attack", "unsteady gradient"]),
        ({"lead_of_gradients": -5.0}, ["unsteady gradient", "misleading gradient"]),
        ({"lead_of_gradients": 0.0, "lead_of_longer_attack": 25.0}, []),  # it only needed more steps
        ({"lead_of_gradients": -5.0, "lead_of_longer_attack": 18.0}, []),
        ({"lead_of_gradients": -5.0, "lead_of_longer_attack": 1.0}, ["unsteady gradient", "misleading gradient"]),
        ({"lead_of_gradients": 0.0, "lead_of_longer_attack": 1.0}, ["unsteady gradient"]),
        ({"lagging": 20.0}, ["guesses"]),
    ],
)
def test_a_rough_gradient_is_a_warning_only_where_an_attack_has_failed(changes, expected):
    numbers = HONEST | {"steadiness": 0.1, "found": 30.0, "transferred": 31.0} | changes
    assert [warning.partition(":")[0] for warning in checks.warnings_of(numbers)] == expected


def test_todays_limits_warn_of_the_stored_sharp_softmax_and_decoy_alone():
    rows = read_json(REPOSITORY / "reference_results/benchmark/defenses.json")
    warned = [row["target"].partition(":")[2] for row in rows if checks.warnings_of(row["checks"])]
    assert warned == ["Cool", "Decoy"]


def test_guessing_is_told_from_a_bias_of_scale():
    folder = REPOSITORY / "resources/streets"
    pair = StereoDataset(find_pairs(folder / "left", folder / "right", folder / "disparity"), (96, 192))[0]
    truth = pair.disparity

    class Biased(defenses.Plain):
        def estimate(self, left, right, **options):
            return [0.65 * super().estimate(left, right, **options)[0]]

    class Guessing(defenses.Plain):
        def estimate(self, left, right, **options):
            return [torch.where(torch.arange(192) % 3 == 0, truth, super().estimate(left, right, **options)[0])]

    biased, guessing = (following(network().eval(), [pair]) for network in (Biased, Guessing))
    assert biased["lagging"] < checks.MOST_LAGGING < guessing["lagging"]
    assert biased["scale"] == pytest.approx(0.65, abs=0.05)

    class Level(defenses.Plain):
        """Follows only the shift that all rows share, as a network does that has memorized the slope of the road."""

        def estimate(self, left, right, **options):
            return [truth[None] + (super().estimate(left, right, **options)[0] - truth)[..., :24, :].median()]

    assert following(Level().eval(), [pair])["lagging"] < checks.MOST_LAGGING
    matching, level = (following_tilt(network().eval(), [pair])["lagging"] for network in (defenses.Plain, Level))
    assert matching < checks.MOST_LAGGING < 50 < level
