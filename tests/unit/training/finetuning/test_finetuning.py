"""Adversarial fine-tuning: which batches are perturbed, by what, and which weights are kept."""

from collections import Counter

import pytest
import torch

from supcore.errors import SupError
from supcore.perturbation import StereoPerturbation
from supcore.training import AdversarialFinetuning, train_stereo, validate
from supcore.utils.runtime.seeding import torch_generator
from tests.unit.networks.small import untrained

pytestmark = pytest.mark.thorough


def make_sup(epsilon, seed=0):
    return StereoPerturbation.random_signs((8, 16), (32, 64), epsilon, torch_generator(seed, "sup"))


@pytest.fixture
def sups():
    return [make_sup(0.01), make_sup(0.04, 1), make_sup(0.02, 2)]


@pytest.fixture(scope="module")
def validation(make_pairs):
    return make_pairs(2, seed=9)


def test_fine_tuning_needs_sups_and_validation_pairs_to_select_the_best_weights(sups):
    with pytest.raises(SupError, match="at least one SUP"):
        AdversarialFinetuning([])
    with pytest.raises(SupError, match="needs validation pairs"):
        AdversarialFinetuning(sups, selection="best")


def test_a_probability_in_percent_is_refused(sups):
    with pytest.raises(SupError, match="probability must be from 0 to 1, got 50"):
        AdversarialFinetuning(sups, probability=50)


def test_batches_are_perturbed_with_the_given_probability_by_all_sups(sups):
    extension = AdversarialFinetuning(sups, probability=0.75)
    counts = Counter(sup and sup.epsilon for sup in map(extension.chosen, range(2000)))
    assert sorted(counts, key=str) == [0.01, 0.02, 0.04, None]
    assert all(count == pytest.approx(500, abs=80) for count in counts.values())


def test_the_choice_depends_only_on_seed_and_step(sups):
    first, again, other = (
        [AdversarialFinetuning(sups, seed=seed).chosen(step) for step in range(50)] for seed in (1, 1, 2)
    )
    assert first == again
    assert first != other


def test_the_whole_batch_is_perturbed_by_the_chosen_sup_or_left_alone(sups, images):
    always, never = (AdversarialFinetuning(sups, probability=probability) for probability in (1, 0))
    for step in range(20):
        assert all(map(torch.equal, always.change(step, *images), always.chosen(step)(*images), strict=True))
        assert never.change(step, *images) == images


def test_validation_is_clean_and_under_the_strongest_sup(sups, small_network, validation):
    row = AdversarialFinetuning(sups, validation).assess(small_network)
    clean, perturbed = validate(small_network, validation), validate(small_network, validation, perturbation=sups[1])
    assert row == {
        "d1_clean": clean["d1"],
        "epe_clean": clean["epe"],
        "d1_perturbed": perturbed["d1"],
        "epe_perturbed": perturbed["epe"],
    }
    assert row["epe_clean"] != row["epe_perturbed"]


@pytest.mark.parametrize("adversarial", [False, True])
def test_images_are_padded_by_an_extra_block_in_fine_tuning_only(sups, pairs, passes, tmp_path, adversarial):
    """The release's trainers show the network the crop as it is; it fine-tunes with the code that it evaluates with."""
    sizes = []
    network = untrained("deeppruner")
    network.feature_extraction.firstconv.register_forward_pre_hook(
        lambda module, inputs: sizes.append(tuple(inputs[0].shape[-2:]))
    )
    extension = AdversarialFinetuning(sups) if adversarial else None
    train_stereo(network, pairs, passes(epochs=None, steps=1), checkpoint=tmp_path / "a.pt", extension=extension)
    assert set(sizes) == {(64, 96) if adversarial else (32, 64)}


def test_best_selection_keeps_the_weights_of_the_lowest_perturbed_d1(
    sups, small_network, pairs, passes, validation, tmp_path
):
    """Fine-tuning changes the network, and never the SUPs."""
    before = [(sup.left.clone(), sup.right.clone()) for sup in sups]
    extension = AdversarialFinetuning(sups, validation, selection="best")
    options = passes(learning_rate=0.02, epochs=None, steps=8, checkpoint_every=1)
    history = train_stereo(small_network, pairs, options, checkpoint=tmp_path / "a.pt", extension=extension)
    lowest = min(row["d1_perturbed"] for row in history)
    assert lowest < history[-1]["d1_perturbed"]  # otherwise this tells nothing
    assert extension.assess(small_network)["d1_perturbed"] == lowest
    assert all(torch.equal(s.left, b[0]) and torch.equal(s.right, b[1]) for s, b in zip(sups, before, strict=True))


def test_sups_and_settings_are_part_of_the_identity(sups, validation):
    """Either tile, the epsilon, the order of the SUPs and every setting; else a checkpoint of another job goes on."""
    other_left, other_right = make_sup(0.01), make_sup(0.01)
    other_left.left, other_right.right = -other_left.left, -other_right.right
    wider = StereoPerturbation.from_tiles(sups[0].left, sups[0].right, (32, 64), 0.03)
    jobs = [AdversarialFinetuning(chosen) for chosen in (sups[:1], [other_left], [other_right], [wider])]
    jobs += [AdversarialFinetuning(sups), AdversarialFinetuning(sups[::-1])]
    validated = {"validation": validation}
    changes = ({"probability": 0.6}, {"seed": 1}, validated, validated | {"selection": "best"})
    jobs += [AdversarialFinetuning(sups, **change) for change in changes]
    assert len({str(job.identity()) for job in jobs}) == len(jobs)
    assert AdversarialFinetuning(sups).identity() == AdversarialFinetuning(list(sups)).identity()
