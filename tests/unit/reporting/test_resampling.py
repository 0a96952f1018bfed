"""The intervals of contrasts contain the true effect as often as they say, and gain from the pairing."""

from itertools import permutations, product

import numpy as np
import pandas as pd
import pytest
from scipy import stats

from supcore.reporting.reproduction.contrasts import design_contrasts, tile_contrasts
from supcore.reporting.statistics.resampling import Comparison, Estimate, estimate, limiting_factor, verdict_on

RATIO = 0.7
MEAN = 30.0


def skewed(random, spread, *shape):
    """Factors with the mean 1."""
    return random.lognormal(-(spread**2) / 2, spread, shape)


def simulated(random, networks, seeds, images, of_networks):
    """Images differ much, alike on both sides. The effect itself varies with image, seed and network."""
    difficulty, effect_of_image = skewed(random, 0.6, images), skewed(random, 0.15, images)
    comparisons = []
    for network in map(str, range(networks)):
        more = MEAN * difficulty * skewed(random, 0.15, seeds, 1) * skewed(random, 0.1, seeds, images)
        less = RATIO * more * effect_of_image * skewed(random, 0.2, seeds, 1) * skewed(random, of_networks)
        comparisons.append(Comparison(more, less, "frames", network, network))
    return comparisons


@pytest.mark.parametrize(
    ("measure", "networks", "seeds", "images"),
    [("difference", 5, 3, 10), ("difference", 1, 3, 21), ("reduction", 1, 5, 16), ("reduction of the mean", 1, 3, 21)],
)
def test_intervals_cover_the_true_effect(measure, networks, seeds, images):
    random = np.random.default_rng(0)
    truth = (1 - RATIO) * (MEAN if measure == "difference" else 100)
    covered = []
    for _ in range(100 if networks > 1 else 300):
        ours, _ = estimate(simulated(random, networks, seeds, images, 0.4 * (networks > 1)), measure)
        covered.append(ours.low < truth < ours.high)
    print(measure, networks, np.mean(covered))
    assert 0.9 <= np.mean(covered) < 1


def test_the_reduction_of_a_mean_ends_where_the_paired_t_test_rejects():
    random = np.random.default_rng(0)
    more, less = random.normal(10, 15, (1, 25)), random.normal(4, 3, (1, 25))
    ours, _ = estimate([Comparison(more, less, "frames", "a", "a")], "reduction of the mean")
    assert ours.low < ours.value < ours.high
    for end in (ours.low, ours.high):
        assert stats.ttest_rel((1 - end / 100) * more[0], less[0]).pvalue == pytest.approx(0.05)


@pytest.mark.parametrize("spreads", [(8, 0, 0), (0, 8, 0), (0, 0, 8)], ids=["sources", "targets", "pairs"])
@pytest.mark.slow
def test_intervals_of_transfer_cover_the_true_effect_wherever_the_networks_differ(spreads):
    random = np.random.default_rng(0)
    covered = []
    for _ in range(200):
        sources, targets, pairs = (random.normal(0, spread, (8, 8)) for spread in spreads)
        effects = MEAN + sources[:, :1] + targets[:1] + pairs
        comparisons = []
        for source, target in permutations(range(8), 2):
            more = effects[source, target].reshape(1, 1)
            comparisons.append(Comparison(more, np.zeros((1, 1)), "frames", str(target), str(source)))
        ours, _ = estimate(comparisons, "difference")
        covered.append(ours.low < MEAN < ours.high)
    assert np.mean(covered) >= 0.9


def test_over_images_alone_the_interval_is_that_of_the_paired_t_test():
    more, less = np.random.default_rng(0).gamma(2, 10, (2, 1, 12))
    ours, _ = estimate([Comparison(more, less, "frames", "a", "a")], "difference")
    assert ours[1:] == pytest.approx(stats.ttest_rel(more[0], less[0]).confidence_interval())


@pytest.mark.parametrize("networks", [2, 5])
@pytest.mark.parametrize("kind", ["networks", "trainings", "seeds", "images"])
def test_the_advice_names_what_varies(kind, networks):
    random = np.random.default_rng(0)
    shape = {"networks": (networks, 1, 1, 1), "trainings": (1, 3, 1, 1), "seeds": (1, 1, 3, 1), "images": (1, 1, 1, 10)}
    errors = random.normal(MEAN, 0.1, (networks, 3, 3, 10)) + random.normal(0, 5, shape[kind])
    comparisons = [Comparison(more, more * 0, "frames", str(name), str(name)) for name, more in enumerate(errors)]
    assert limiting_factor(comparisons, "difference") == kind


def test_few_networks_keep_their_own_intervals():
    errors = np.arange(10.0, 40).reshape(3, 10)
    comparisons = [Comparison(errors + lead, errors, "frames", name, name) for name, lead in {"a": 2, "b": 8}.items()]
    overall, each = estimate(comparisons, "difference")
    assert [*overall, *each["a"]] == pytest.approx([5, 2, 8, 2, 2, 2])


@pytest.mark.parametrize(
    ("ours", "verdict", "reason"),
    [
        ((9, 1, 12), "seen", ""),
        ((3, 1, 5), "seen", "less than half of the paper's effect"),
        ((3, -1, 7), "inconclusive", ""),
        ((-3, -7, -1), "not seen", ""),
        ((0, 0, 0), "inconclusive", ""),
        ((7, 5, 9), "seen", "smaller than the paper's effect"),
        ((6, -12, 24), "inconclusive", ""),
    ],
)
def test_verdicts(ours, verdict, reason):
    assert verdict_on(Estimate(*ours), published=10) == (verdict, reason)


@pytest.mark.parametrize(
    ("clean", "trainings", "verdict"), [(2.4, 3, "finding"), (2.6, 3, "not tested"), (2.4, 2, "not tested")]
)
def test_designs_are_paired_by_their_places(clean, trainings, verdict):
    means = {"z": (2, 20), "a": (2, 80), "y": (2, 50), "b": (clean, 10), "c": (clean, 40), "d": (clean, 25)}
    rows = []
    for target, place, image in product(means, (0, 1), range(10)):
        rows.append(("frames", target, ("none", "attack")[place], image, means[target][place]))
    records = pd.DataFrame(rows, columns=["dataset", "target", "condition", "image", "d1"])
    designs = {"plain": ["z", "a", "y"][:trainings], "new": ["b", "c", "d"][:trainings]}
    _, row = design_contrasts(records, designs, {"z": "psmnet"})
    assert (row["effect_ci_low"], row["d1"], row["verdict"]) == (pytest.approx(50), 25, verdict)


def test_tiles_are_compared_by_where_they_are_measured():
    leads = {("seen", "a"): 1, ("other", "a"): 2, ("other", "b"): 3}
    rows = []
    for place, size, image in product(leads, ("full", "tile64"), range(10)):
        rows.append((*place, "a_short", size, 0.01, 0, image, image + leads[place] * (size != "full")))
    records = pd.DataFrame(rows, columns=["dataset", "target", "source", "size", "epsilon", "seed", "image", "d1"])
    contrasts = tile_contrasts(records, {"a_short": ["a", 20, ["seen"]]})
    effects = {row["condition"].partition(",")[0]: row["effect"] for row in contrasts}
    assert effects == {"the same data set": 1, "other data sets": 2, "other networks": 3}

    # A second source of the same network has seen the other data set.
    both = pd.concat([records, records.assign(source="a_long")])
    contrasts = tile_contrasts(both, {"a_short": ["a", 20, ["seen"]], "a_long": ["a", 100, ["other"]]})
    effects = {row["condition"].rpartition(",")[0]: row["effect"] for row in contrasts}
    assert (effects["the same data set, 20 steps"], effects["the same data set, 100 steps"]) == (1, 2)


def test_own_and_other_networks_weigh_alike_when_a_network_is_left_out():
    effects = np.random.default_rng(0).normal(size=(5, 5)) + np.diag([0, 5, 10, 20, 40])
    comparisons = [
        Comparison(effects[source, target].reshape(1, 1), np.zeros((1, 1)), "frames", str(target), str(source))
        for source, target in product(range(5), repeat=2)
    ]
    without = [np.delete(np.delete(effects, network, 0), network, 1).mean() for network in range(5)]
    interval = stats.t.interval(0.95, 4, effects.mean(), 2 * np.std(without))
    assert estimate(comparisons, "difference")[0] == pytest.approx((effects.mean(), *interval))


def test_with_one_source_the_interval_is_student_s_over_the_targets():
    effects = [1.0, 4.0, 9.0, 16.0, 25.0]
    comparisons = [Comparison(np.full((1, 1), rise), np.zeros((1, 1)), "frames", str(rise), "a") for rise in effects]
    interval = stats.t.interval(0.95, 4, 11, stats.sem(effects))
    assert estimate(comparisons, "difference")[0] == pytest.approx((11, *interval))
