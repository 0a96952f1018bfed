"""Fine-tuning against random stripes: which pairs are perturbed, by how much, and which weights are kept."""

from collections import Counter
from copy import deepcopy
from dataclasses import replace

import numpy as np
import pytest
import torch

from supcore.attack.stripe.stripe_patterns import fixed_stripes
from supcore.attack.stripe.stripes import draw_stripes
from supcore.errors import SupError
from supcore.training import StripeFinetuning, train_stereo, validate
from supcore.training.distributed import Shard
from supcore.training.finetuning.stripes import add_random_stripes

TRUTH = torch.full((2, 1, 32, 64), 5.0)


@pytest.mark.parametrize("size", [(32, 64), (7, 5), (1, 1), (97, 331)])
def test_stripes_change_every_value_by_epsilon_and_stay_in_range(size):
    random = np.random.default_rng(0)
    pair = torch.from_numpy(random.uniform(0, 1, (2, 3, *size)).astype(np.float32))
    for _ in range(20):
        for clean, striped in zip(pair, add_random_stripes(*pair, 0.03, random), strict=True):
            inside = (clean > 0.03) & (clean < 0.97)
            torch.testing.assert_close((striped - clean).abs()[inside], torch.full_like(clean, 0.03)[inside])
            assert (striped - clean).abs().max() <= 0.03 + 1e-6
            assert striped.min() >= 0
            assert striped.max() <= 1


def test_stripes_differ_between_draws_and_between_the_views():
    gray = torch.full((3, 64, 128), 0.5)
    random = np.random.default_rng(0)
    pairs = [add_random_stripes(gray, gray, 0.02, random) for _ in range(20)]
    assert len({left.numpy().tobytes() for left, _ in pairs}) == 20
    assert not any(torch.equal(left, right) for left, right in pairs)


def changes(finetuning, network, steps):
    """The largest change of each pair of gray batches, rounded."""
    gray = torch.full((2, 3, 32, 64), 0.5)
    found = []
    for step in range(steps):
        views = torch.stack(finetuning.perturb(network, step, gray, gray, TRUTH))
        found += [round(change, 3) for change in (views - 0.5).abs().amax(dim=(0, 2, 3, 4)).tolist()]
    return Counter(found)


def test_pairs_are_perturbed_with_the_given_probability_by_all_epsilons(toy_network):
    counts = changes(StripeFinetuning((0.01, 0.04), probability=0.75, fgsm=0), toy_network, steps=500)
    assert counts.keys() == {0, 0.01, 0.04}
    assert counts[0] == pytest.approx(250, abs=50)
    assert counts[0.01] == pytest.approx(375, abs=60)


def test_fgsm_raises_the_loss_within_the_bound_and_leaves_the_network_alone(toy_network, images):
    """More than stripes do, on average."""
    before = {name: value.clone() for name, value in toy_network.state_dict().items()}
    stripes = StripeFinetuning((0.02,), probability=1, fgsm=0)
    losses = {}
    for name, finetuning in {"stripes": stripes, "fgsm": replace(stripes, fgsm=1)}.items():
        views = finetuning.perturb(toy_network, 0, *images, TRUTH)
        assert all((view - clean).abs().max() <= 0.02 + 1e-6 for view, clean in zip(views, images, strict=True))
        with torch.no_grad():
            losses[name] = float(toy_network.eval().loss(toy_network(*views), TRUTH))
    assert losses["fgsm"] > losses["stripes"]
    assert all(torch.equal(value, before[name]) for name, value in toy_network.state_dict().items())
    assert all(parameter.requires_grad for parameter in toy_network.parameters())


def test_a_batch_depends_only_on_seed_and_step_and_is_shared_by_the_processes(toy_network, images, monkeypatch):
    finetuning = StripeFinetuning(probability=1)
    left, right = finetuning.perturb(toy_network, 3, *images, TRUTH)
    assert torch.equal(left, finetuning.perturb(toy_network, 3, *images, TRUTH)[0])
    assert not torch.equal(left, finetuning.perturb(toy_network, 4, *images, TRUTH)[0])
    assert not torch.equal(left, replace(finetuning, seed=1).perturb(toy_network, 3, *images, TRUTH)[0])
    for rank in (0, 1):
        monkeypatch.setattr(Shard, "current", lambda rank=rank: Shard(rank, 2))
        part = finetuning.perturb(toy_network, 3, *(view[rank::2] for view in images), TRUTH[rank::2])
        assert torch.equal(part[0], left[rank::2])
        assert torch.equal(part[1], right[rank::2])


@pytest.mark.parametrize("selection", ["last", "best"])
def test_the_result_has_its_share_of_the_original_weights(toy_network, pairs, passes, make_pairs, tmp_path, selection):
    """And the history has the errors of these weights."""
    original = deepcopy(toy_network.state_dict())
    finetuning = StripeFinetuning(validation=make_pairs(2, seed=9), selection=selection, fgsm=0, original_share=0)
    options = passes(learning_rate=0.02, epochs=None, steps=2, checkpoint_every=2)
    results = []
    for share in (0, 0.25):
        toy_network.load_state_dict(original)
        extension = replace(finetuning, original_share=share)
        history = train_stereo(toy_network, pairs, options, checkpoint=tmp_path / f"{share}.pt", extension=extension)
        assert history[-1]["d1_perturbed"] == finetuning.assess(toy_network)["d1_perturbed"]
        results.append(deepcopy(toy_network.state_dict()))
    trained, mixed = results
    for name, value in mixed.items():
        if value.is_floating_point():
            torch.testing.assert_close(value, 0.75 * trained[name] + 0.25 * original[name])


@pytest.mark.thorough
def test_best_selection_keeps_the_weights_of_the_lowest_d1_under_stripes(
    toy_network, pairs, passes, make_pairs, tmp_path
):
    validation = make_pairs(2, seed=9)
    finetuning = StripeFinetuning(validation=validation, selection="best")
    options = passes(learning_rate=0.02, epochs=None, steps=8, checkpoint_every=1)
    history = train_stereo(toy_network, pairs, options, checkpoint=tmp_path / "a.pt", extension=finetuning)
    lowest = min(row["d1_perturbed"] for row in history)
    assert lowest < history[-1]["d1_perturbed"]  # otherwise this tells nothing
    errors = finetuning.assess(toy_network)
    assert errors["d1_perturbed"] == lowest
    assert errors["epe_clean"] == validate(toy_network, validation)["epe"] != errors["epe_perturbed"]


def test_each_view_of_a_validation_pair_gets_its_fixed_stripes_of_the_largest_epsilon(toy_network, make_pairs):
    validation = make_pairs(2, seed=9)
    errors = []
    for number in range(2):
        stripes = draw_stripes([fixed_stripes(number, (32, 64))], (32, 64), 0.5)  # so strong that values are cut off
        views = (torch.stack(validation[number].views()) + stripes[:, None]).clamp(0, 1)
        errors.append(float((toy_network.predict(*views) - validation[number].disparity).abs().mean()))
    found = StripeFinetuning((0.01, 0.5), validation=validation).assess(toy_network)
    assert found["epe_perturbed"] == pytest.approx(np.mean(errors), rel=1e-5)


def test_every_setting_is_part_of_the_identity(make_pairs):
    """Else a checkpoint of another job goes on."""
    common = StripeFinetuning()
    validated = replace(common, validation=make_pairs(2))
    jobs = [common, validated, replace(validated, selection="best")]
    jobs += [replace(common, **change) for change in ({"epsilons": (0.01,)}, {"fgsm": 0.1}, {"seed": 1})]
    jobs += [replace(common, probability=0.5), replace(common, original_share=0.5)]
    assert len({str(job.identity()) for job in jobs}) == len(jobs)


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"epsilons": ()}, "need epsilons above 0"),
        ({"epsilons": (0.02, 8)}, "need epsilons above 0"),
        ({"selection": "best"}, "needs validation pairs"),
        ({"fgsm": 50}, "fgsm must be from 0 to 1"),
        ({"probability": -0.1}, "probability must be from 0 to 1"),
        ({"original_share": 1}, "at least 0 and below 1"),
    ],
)
def test_impossible_settings_are_refused(settings, message):
    with pytest.raises(SupError, match=message):
        StripeFinetuning(**settings)
