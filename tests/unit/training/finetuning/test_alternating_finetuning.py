"""A short alternating training defends."""

import pytest

from supcore import StereoPerturbation, UniversalAttack, load_pretrained
from supcore.data import StereoDataset, find_pairs
from supcore.data.augmentation import AugmentationOptions
from supcore.data.dataset import stack_pairs
from supcore.metrics import d1_error
from supcore.training import AlternatingFinetuning, TrainingOptions, train_stereo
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
