"""A short training as by `supcore defend` defends."""

from dataclasses import replace

import pytest
import torch

from supcore import StereoPerturbation, UniversalAttack, load_pretrained
from supcore.data import StereoDataset, find_pairs
from supcore.data.augmentation import AugmentationOptions
from supcore.data.dataset import stack_pairs
from supcore.metrics import d1_error
from supcore.networks.guard import FALLBACK_WEIGHTS
from supcore.networks.passes import Passes
from supcore.training import AlternatingFinetuning, TrainingOptions, train_stereo
from supcore.training.finetuning.pool import cut_out
from supcore.training.finetuning.running_attack import SIDES, RunningAttack
from tests.configurations import REPOSITORY

pytestmark = pytest.mark.thorough


SIZE = (64, 128)
CROPS = AugmentationOptions(SIZE, vertical_flip=0, color=0, view_color=0)
OPTIONS = TrainingOptions(
    steps=22, batch=1, learning_rate=0.001, augmentation=CROPS, gradient_clip=1.0, freeze_batch_norm_from=0
)


def pairs_in(folder):
    return StereoDataset(find_pairs(*(REPOSITORY / folder / part for part in ("left", "right"))), SIZE)


def share_moved(network, change, pairs):
    left, right = stack_pairs([pairs[index] for index in range(len(pairs))]).views()
    return float(d1_error(network.predict(*change(left, right)), network.predict(left, right)).mean())


def error_under_new_sup(network):
    pairs = pairs_in("resources/streets")
    attack = UniversalAttack(network, StereoPerturbation((32, 32), SIZE, 0.02))
    for step in range(8):
        attack.step(*pairs[step % len(pairs)].views())
    return share_moved(network, attack.perturbation, pairs_in("resources/streets/held_out"))


def test_a_short_training_halves_the_error_under_a_new_sup(tmp_path):
    network = load_pretrained("psmnet", "demo")
    before = error_under_new_sup(network)
    defense = AlternatingFinetuning(probability=1.0)
    train_stereo(network, pairs_in("resources/streets"), OPTIONS, checkpoint=tmp_path / "work", extension=defense)
    assert error_under_new_sup(network.eval()) < before / 2


def test_the_running_tiles_and_the_step_of_a_crop_raise_the_error():
    network = load_pretrained("psmnet", "demo")
    views = torch.stack(pairs_in("resources/streets")[0].views(), dim=1)
    clean = network.predict(*views.unbind(1))
    attack = RunningAttack(SIZE[0], seed=0)

    def error(signs):
        return d1_error(network.predict(*(views + 0.02 * signs.detach()).clamp(0, 1).unbind(1)), clean)

    errors = []
    for step in range(8):
        attack.begin_step(step)
        signs = cut_out(attack.tiles[0], torch.arange(SIZE[0]), torch.arange(SIZE[1]), torch.zeros(SIZE[0]).long())[
            None
        ]
        stepped = attack.climb(Passes.of(network), views, signs, torch.full((1, 1, 1, 1, 1), 0.02), clean, SIDES[:1])
        errors.append((error(signs), error(stepped)))
    assert stepped.abs().max() <= 1
    assert errors[0][0] + 10 < errors[-1][0]
    assert sum(own for _, own in errors) > sum(shared for shared, _ in errors)


def test_attacks_in_every_step_resume_to_the_same_weights(tmp_path):
    options = replace(OPTIONS, steps=6, batch=2, checkpoint_every=3)

    def train(name, progress=None):
        network = load_pretrained("fallback", REPOSITORY / FALLBACK_WEIGHTS)
        defense = AlternatingFinetuning(probability=1.0, every_step=True)
        pairs = pairs_in("resources/streets")
        train_stereo(network, pairs, options, checkpoint=tmp_path / name, extension=defense, progress=progress)
        return network.state_dict()

    def interrupt(step, row):
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        train("stopped", interrupt)
    torch.testing.assert_close(train("stopped"), train("whole"), rtol=0, atol=0)
