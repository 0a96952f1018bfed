"""A user's network keeps the modes of its modules, and its constants may be whole numbers."""

import torch

from supcore import StereoPerturbation, UniversalAttack
from supcore.attack import SupOptions, optimize_sup
from supcore.data import StereoDataset, find_pairs
from tests.toy_network import Toy
from tests.unit.attack.streets import streets
from tests.unit.cli.command import PAIR


def test_attacks_leave_frozen_batch_norms_frozen_and_the_others_in_training(tmp_path):
    network = Toy().train()
    network.features[0][1].eval()
    modes = [module.training for module in network.modules()]
    statistics = [buffer.clone() for buffer in network.buffers()]
    pairs = StereoDataset(find_pairs(PAIR[1], PAIR[3]), (32, 64))
    sup = StereoPerturbation((32, 32), (32, 64), 0.02)

    UniversalAttack(network, sup).step(*pairs[0].views())
    assert [module.training for module in network.modules()] == modes
    optimize_sup(network, sup, pairs, pairs, SupOptions(steps=1, step_rule="spectral"), checkpoint=tmp_path / "state")
    assert [module.training for module in network.modules()] == modes
    assert all(map(torch.equal, statistics, network.buffers(), strict=True))


def test_a_mean_in_whole_numbers_is_the_same_mean():
    def disparity(mean, std):
        return type("Mine", (Toy,), {"image_mean": mean, "image_std": std})().eval().predict(*streets(1))

    assert torch.equal(disparity((0, 0, 0), (1, 1, 1)), disparity((0.0, 0.0, 0.0), (1.0, 1.0, 1.0)))
