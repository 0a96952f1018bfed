"""A whole run gives each warning to a small network that deserves it. For `no gradient`, see test_verdict.py."""

import pytest
import torch.nn.functional as F

from supcore import accelerate
from supcore.attack.sup.seen_pairs import tuning_header
from supcore.benchmark import attacks, benchmark, pool
from supcore.networks import load_weights, save_weights
from supcore.utils.validation.plausibility import noting_doubts
from tests.unit.benchmark import defenses
from tests.unit.benchmark.test_runner import held_out

pytestmark = pytest.mark.thorough
PAIRS = held_out((64, 128))


class Cliffs(defenses.Stairs):
    slope = 400


class HiddenBlur(defenses.Plain):
    def defend(self, image):
        return image + (F.avg_pool2d(image, (5, 1), 1, (2, 0), count_include_pad=False) - image).detach()


@pytest.fixture(autouse=True)
def short_attacks(monkeypatch):
    monkeypatch.setattr(pool, "FOLDERS", pool.FOLDERS[:1])
    monkeypatch.setattr(attacks, "PATTERNS", 3)
    monkeypatch.setattr(attacks, "APGD", attacks.replace(attacks.APGD, steps=2))


def warnings_for(network):
    with noting_doubts(True, lambda text: None):
        row = benchmark(accelerate(network.eval()), PAIRS, effort=0.002)
    return {warning.partition(":")[0] for warning in row["warnings"]}


@pytest.mark.promise
def test_steep_stairs_get_all_warnings_of_a_failed_attack():
    deserved = {"weak white-box attack", "gradient on few pixels", "unsteady gradient", "misleading gradient"}
    assert warnings_for(Cliffs()) == deserved


@pytest.mark.slow
def test_a_very_sharp_softmax_gets_its_warning():
    assert "vanishing gradient" in warnings_for(defenses.Cool())


def test_a_filter_that_the_gradient_leaves_out_gets_its_warning(toy_network):
    network = HiddenBlur()
    network.network = toy_network
    assert "decoy gradient" in warnings_for(network)


@pytest.mark.parametrize(
    ("defense", "deserved"),
    [(defenses.Noisy, "random"), (defenses.LeftOnly, "ignores a view"), (defenses.Plain, "guesses")],
)
def test_a_network_that_does_not_simply_match_gets_its_warning(defense, deserved, toy_network):
    network = defense()
    network.network = toy_network  # which is untrained, and so guesses
    assert deserved in warnings_for(network)


def test_weights_that_were_tuned_on_the_tested_pairs_get_their_warning(toy_network, tmp_path):
    save_weights(toy_network, tmp_path / "tuned.safetensors", tuning_header(toy_network, PAIRS.samples))
    load_weights(toy_network, tmp_path / "tuned.safetensors")
    assert "has seen the pairs" in warnings_for(toy_network)
