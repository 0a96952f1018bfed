"""The crops of a guard's training have the right labels, its attacks climb, and it resumes exactly."""

from dataclasses import replace

import numpy as np
import pytest
import torch

from supcore import defend, guard, load_pretrained
from supcore.data import StereoDataset, find_pairs
from supcore.data.augmentation import AugmentationOptions
from supcore.errors import SupError
from supcore.networks import build_network
from supcore.networks.layers.warping import sample_at_disparity
from supcore.networks.spec.origin_and_options import origin_of
from supcore.training import TrainingOptions
from supcore.training.cameras import Camera, Sensor
from supcore.training.guard.attackers import Attackers
from supcore.training.guard.proposals import RealProposals, filled
from supcore.training.guard.scenes import Scenes
from supcore.training.guard.training import GuardOptions, train_guard
from tests.configurations import REPOSITORY
from tests.toy_network import build_toy

pytestmark = pytest.mark.thorough

CPU = torch.device("cpu")
OPTIONS = TrainingOptions(3, 0.003, AugmentationOptions((32, 64)), steps=4, optimizer="soap", checkpoint_every=2)


@pytest.fixture(scope="module")
def pairs():
    folders = (REPOSITORY / "resources/streets" / part for part in ("left", "right", "disparity"))
    return StereoDataset(find_pairs(*folders), keep_in_memory=True)


@pytest.mark.parametrize(
    "camera", [Camera(), Camera(zoom=0.0), Camera(zoom=0.6, shift=20), Camera(shift=-12, tilt=0.1), Camera(tilt=-0.05)]
)
def test_the_views_of_real_and_rendered_crops_match_best_under_their_labels(pairs, camera):
    scenes, generator = Scenes(pairs, (48, 96), (64, 160), CPU), np.random.default_rng(0)
    best = []
    for _ in range(20):
        crop = scenes.crop(camera, generator)
        left, right = crop.views[:, None]
        counts = crop.is_known & (crop.label < torch.arange(96))
        aligned = [sample_at_disparity(right, crop.label[None] + change) for change in (-1, 0, 1)]
        best.append(np.argmin([((left - view).abs() * counts).sum() for view in aligned]))
    assert best.count(1) >= 19


def test_the_cameras_include_every_known_harm_but_attacks_get_no_hopeless_ones():
    generator = np.random.default_rng(0)
    clean, attacked = ([Camera.drawn(generator, 384, is_attacked=each) for _ in range(400)] for each in (False, True))
    for is_hopeless in (lambda each: each.blindness, lambda each: abs(each.offset) > 7, lambda each: each.stretch):
        assert any(map(is_hopeless, clean))
        assert not any(map(is_hopeless, attacked))
    assert min(each.shift for each in clean) < -20
    assert min(each.sensor.gain for each in attacked) < 0.2
    assert max(each.zoom or 0 for each in attacked) > 0.9


def test_a_sensor_records_whole_gray_levels_and_the_default_changes_nothing(pairs):
    views = torch.cat(pairs[0].views())
    assert Sensor().record(views).equal(views)
    dim = 255 * Sensor(gain=0.25, noise=2.0).record(views)
    assert dim.allclose(dim.round())
    assert float((dim - 255 * views / 4).std()) == pytest.approx(2, abs=0.2)


def test_gaps_in_the_labels_are_filled_from_their_neighbors():
    label = torch.tensor([10.0, -5]).repeat_interleave(64).expand(1, 1, 32, 128)
    is_known = torch.rand(label.shape) < 0.2
    assert (filled(label * is_known, is_known) - label)[..., [*range(48), *range(80, 128)]].abs().max() < 0.5


def test_a_running_attack_raises_the_disparities_of_the_network_whose_turn_it_is(pairs):
    proposals = RealProposals([load_pretrained("psmnet", "demo")])
    attackers = Attackers((64, 128), (0.02,), 100, CPU)
    attackers.renew(1, np.random.default_rng(0))
    (attack,) = attackers.running
    clean = torch.stack(pairs[0].views(), dim=1)[..., -64:, :128].expand(2, -1, -1, -1, -1)
    made, means = torch.zeros(2, 1, 64, 128), []
    for _ in range(8):
        views = (clean + 0.02 * attack.repeated(128)).clamp(0, 1)
        means.append(proposals.predict(views, made, [1, 0]).mean(dim=(1, 2, 3)))
        of_made, gradient = proposals.backward(views, made + 1, [1, 0])
        attack.climb(gradient)
    assert not of_made.any()
    assert means[-1][0] == 0
    assert means[-1][1] > means[0][1] + 1
    assert attack.tiles.abs().max() <= 1


def test_an_interrupted_training_ends_with_the_same_weights(pairs, tmp_path):
    def train(name, progress=None):
        torch.manual_seed(0)
        fallback = build_network("fallback", max_disparity=32, arbiter=True)
        arguments = (fallback, [build_toy()], pairs, OPTIONS, GuardOptions())
        return train_guard(*arguments, checkpoint=tmp_path / name, progress=progress), fallback.state_dict()

    def interrupt(step, row):
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        train("stopped", interrupt)
    torch.testing.assert_close(train("stopped"), train("whole"), rtol=0, atol=0)


def test_what_cannot_be_trained_as_a_guard_is_refused(pairs, tmp_path):
    arguments = {"mains": [build_toy()], "pairs": pairs, "against": GuardOptions(), "checkpoint": tmp_path / "work"}
    with pytest.raises(SupError, match="set its option arbiter"):
        train_guard(build_network("fallback"), options=OPTIONS, **arguments)
    with pytest.raises(SupError, match="remove processes"):
        train_guard(build_network("fallback", arbiter=True), options=replace(OPTIONS, processes=2), **arguments)


def test_a_guard_from_scratch_has_nothing_of_the_included_one(pairs):
    guarded = guard(load_pretrained("psmnet", "demo"))
    included = {name: weight.clone() for name, weight in guarded.fallback.state_dict().items()}
    small = StereoDataset(pairs.samples, (64, 128))
    result = defend(guarded, small, from_scratch=True, steps=1, batch=2)
    assert result.original_share == 0
    assert origin_of(guarded.fallback).terms is None
    assert len(origin_of(guarded.fallback).seen_pairs) == len(small) - 1
    for name, weight in guarded.fallback.state_dict().items():
        assert (weight - included[name]).abs().max() > 1e-3, name
