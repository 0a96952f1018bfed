"""The rule ``two_stage``: a repeated square first, then rows of their own; stronger, and it resumes exactly."""

import pytest
import torch

from supcore import StereoPerturbation, UniversalAttack, load_pretrained
from supcore.attack import Goal, SupOptions, TwoStageAttack, optimize_sup
from supcore.metrics import d1_error, target_success
from supcore.networks.acceleration import accelerate
from tests.unit.attack.streets import streets
from tests.unit.cli.command import PAIR, TOY, supcore

SIZE = (96, 192)


@pytest.fixture(scope="module")
def network():
    return accelerate(load_pretrained("psmnet", "demo"))


@pytest.fixture(scope="module")
def pairs():
    return [view[..., -96:, :192] for view in streets(4)]


@pytest.fixture(scope="module")
def clean(network, pairs):
    return network.predict(*pairs)


def run(attack, pairs, steps, clean=None):
    for step in range(steps):
        left, right = (views[step % 3, None] for views in pairs)
        attack.step(left, right, clean=None if clean is None else [clean[step % 3, None]])
    return attack.perturbation


def test_the_first_stage_is_spectral_on_a_square_and_the_second_frees_the_rows(network, pairs):
    square = run(UniversalAttack(network, StereoPerturbation((40, 40), SIZE, 0.02)), pairs, 2)
    attack = TwoStageAttack(network, StereoPerturbation((96, 40), SIZE, 0.02), steps=8)
    tall = run(attack, pairs, 2)
    assert (tall.left == square.left.repeat(1, 3, 1)[:, :96]).float().mean() > 0.99
    run(attack, pairs, 1)
    assert not tall.left[:, :40].equal(tall.left[:, 40:80])
    assert tall.left.abs().max() <= 0.02


def test_the_steps_of_the_second_stage_shrink_evenly_from_twice_epsilon(toy_network, images):
    start = torch.full((3, 32, 16), 0.001)  # in place of the first stage
    attack = TwoStageAttack(toy_network, StereoPerturbation.from_tiles(start, start, (32, 64), 0.02), steps=4)
    lengths = []
    for _ in range(4):
        lengths.append(attack._rule_of_next_step().alpha)
        attack.step(*images)
    assert lengths == pytest.approx([0.04, 0.03, 0.02, 0.01])


@pytest.mark.slow
def test_it_beats_as_many_spectral_steps(network, pairs, clean):
    square = run(UniversalAttack(network, StereoPerturbation((48, 48), SIZE, 0.02)), pairs, 16, clean)
    tall = run(TwoStageAttack(network, StereoPerturbation((96, 48), SIZE, 0.02), steps=16), pairs, 16, clean)
    weaker, stronger = (float(d1_error(network.predict(*sup(*pairs)), clean).mean()) for sup in (square, tall))
    assert stronger > weaker + 2


def test_its_second_stage_leads_to_a_goal(network, pairs, clean):
    goal = Goal(shift=6.0)
    attack = TwoStageAttack(network, StereoPerturbation((96, 48), SIZE, 0.02), steps=16, goal=goal)
    target = goal.disparity(clean)
    first, second = (
        target_success(network.predict(*run(attack, pairs, steps, clean)(*pairs)), target).mean() for steps in (4, 12)
    )
    assert second > first


def test_an_interrupted_run_ends_with_the_same_tiles(toy_network, make_pairs, kill_after, tmp_path):
    """In the first stage, at its end, and in the second."""
    data = make_pairs(2)
    options = SupOptions(step_rule="two_stage", steps=8, batch=1, checkpoint_every=1)

    def optimized(name, progress=None):
        sup = StereoPerturbation((32, 16), (32, 64), 0.02)
        optimize_sup(toy_network, sup, data, data, options, checkpoint=tmp_path / name, progress=progress)
        return torch.stack((sup.left, sup.right))

    for last_step in (1, 2, 5):
        kill_after(last_step, optimized, "interrupted")
    assert optimized("interrupted").equal(optimized("undisturbed"))


def test_the_command_takes_a_tile_as_tall_as_the_images_unless_one_is_given(tmp_path):
    file = tmp_path / "sup.safetensors"
    for options, size in (((), (128, 64)), (("--tile", "32"), (32, 32))):
        supcore("attack", *TOY, *PAIR, "--step-rule", "two_stage", "--steps", 2, *options, "-o", file)
        assert StereoPerturbation.load(file).size == size
