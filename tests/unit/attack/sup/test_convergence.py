"""The continuation of an attack: its schedule, when it ends, and that it resumes to the same bytes."""

import pytest
import torch
from safetensors import safe_open

from supcore import StereoPerturbation, make_sup
from supcore.attack.options import Goal, SupOptions
from supcore.attack.sup import convergence
from supcore.attack.sup.convergence import Continuation
from supcore.attack.sup.optimization import optimize_sup
from supcore.attack.sup.reference_pairs import ReferencePairs, usable_pairs
from supcore.data.dataset import StereoPair
from supcore.data.given_pairs import given_pairs
from supcore.networks import StereoNetwork
from supcore.utils.runtime.resume import read_state, save_checkpoint

SIZE = (8, 16)
EPSILON = 0.02


class Linear(StereoNetwork):
    """Its disparity is 4 px, plus a multiple of the left view's deviation from gray in the first `rows` rows.

    The strongest perturbation is known: ±epsilon everywhere, with the sign of the larger gain.
    """

    image_mean = (0.5, 0.5, 0.5)
    image_std = (EPSILON,) * 3

    def __init__(self, rows=2, nearer=4.0, farther=4.0):
        super().__init__()
        self.rows, self.gains, self.passes, self.last_pass = rows, (nearer, farther), 0, None

    def estimate(self, left, right, *, finest_only, **options):
        self.passes += 1
        if self.passes == self.last_pass:
            raise KeyboardInterrupt
        change = left.mean(1, keepdim=True) * (torch.arange(left.shape[2]) < self.rows)[:, None]
        return [4 + change * torch.where(change > 0, *self.gains)]

    def loss(self, output, target):
        return (output.disparity - target).abs().mean()


def gray_pairs(count, size=SIZE):
    views = torch.full((3, *size), 128, dtype=torch.uint8)
    return [StereoPair(views, views, torch.zeros(1, *size), torch.zeros(1, *size, dtype=torch.uint8))] * count


def continuation(network, state, **options):
    given = StereoPerturbation((8, 4), SIZE, EPSILON)
    return Continuation([network], given, gray_pairs(2), gray_pairs(1), state, seed=0, **options)


@pytest.fixture(autouse=True)
def short_rounds(monkeypatch):
    for name, value in {"FIRST_ROUND": 16, "PATIENCE": 96, "CHECKPOINT_EVERY": 8}.items():
        monkeypatch.setattr(convergence, name, value)


@pytest.mark.parametrize(("start", "gains", "sign"), [("nearer", (4.0, 1.0), 1), ("farther", (1.0, 4.0), -1)])
def test_it_finds_the_direction_in_which_a_network_can_be_misled(start, gains, sign):
    result = continuation(Linear(2, *gains), {}).run()
    assert (result.start, result.error, result.convergence) == (start, 25.0, "converged")
    assert result.tiles[0, :, :2].eq(sign * torch.tensor(EPSILON)).all()
    assert result.steps == 3 * 16 + 3 * 32 + 2 * 64


def test_it_ends_as_soon_as_the_error_exceeds_50_percent():
    result = continuation(Linear(rows=6), {}).run()
    assert (result.error, result.steps, result.convergence) == (75.0, 16, "decided")


def test_an_attack_that_reaches_its_limit_is_still_growing():
    result = continuation(Linear(), {}, most_steps=100).run()
    assert (result.steps, result.convergence) == (3 * 16 + 32, "growing")


def test_given_tiles_are_kept_if_nothing_is_stronger():
    result = continuation(Linear(2, 1.0, 1.0), {}).run()
    assert (result.start, result.error) == (None, 0.0)
    assert not result.tiles.any()


def test_it_resumes_within_a_round_to_the_same_bytes(toy_network, make_pairs, tmp_path):
    pairs = make_pairs(2, seed=1)
    given = StereoPerturbation((16, 16), (32, 64), 0.005)

    def run(state, report=lambda step: None):
        return Continuation([toy_network], given, pairs, pairs, state, seed=3, most_steps=48, batch=2).run(report)

    complete = {}

    def save(step):
        if step.number == 24:
            assert step.is_checkpoint
            save_checkpoint(tmp_path / "state.pt", complete)

    run(complete, save)
    resumed = read_state(tmp_path / "state.pt")
    steps = []
    run(resumed, lambda step: steps.append(step.number))
    assert steps == list(range(25, 49))
    assert resumed["errors"] == complete["errors"]
    assert all(resumed["tiles"][start].equal(tiles) for start, tiles in complete["tiles"].items())


def test_wide_stripes_are_continued_on_one_period():
    stripes = EPSILON * torch.where(torch.arange(200) % 37 < 18, 1.0, -1.0).expand(2, 3, 8, 200)
    given = StereoPerturbation.from_tiles(*stripes, (8, 200), EPSILON)
    pairs = gray_pairs(1, (8, 200))
    state = {}
    Continuation([Linear()], given, pairs, pairs, state, seed=0, tile_size=(8, 64), most_steps=0).run()
    assert state["tiles"]["continued"].shape[3] == 37


def test_crops_are_wide_enough_for_large_disparities():
    (pair,) = gray_pairs(1, (8, 2000))
    pair = StereoPair(pair.left, pair.right, torch.full((1, 8, 2000), 400.0), pair.classes)
    assert ReferencePairs([Linear()], [pair], (8, 2000)).default_crop_size() == (8, 1600)


def test_training_pairs_with_ground_truth_replace_validation_pairs_without_it():
    (plain,) = gray_pairs(1)
    labeled = StereoPair(plain.left, plain.right, torch.ones(1, *SIZE), plain.classes)
    training, validation = usable_pairs([labeled] * 2 + [plain] * 10, [plain, labeled, plain, plain, plain])
    assert [pair is labeled for pair in validation] == [True] * 3
    assert [training[index] is plain for index in range(len(training))] == [True] * 10


def header_of(sup, folder):
    sup.save(folder / "sup.safetensors")
    return str(safe_open(folder / "sup.safetensors", "pt").metadata())


class Counted(list):
    def __getitem__(self, index):
        self.read.add(index)
        return super().__getitem__(index)


@pytest.mark.parametrize(("rows", "outcome", "reads"), [(2, "converged", 60), (8, "decided", 40)])
def test_make_sup_reads_all_pairs_only_if_it_continues(rows, outcome, reads, tmp_path):
    pairs = Counted(gray_pairs(59) + gray_pairs(1, (9, 20)))
    pairs.read = set()
    sup = make_sup(Linear(rows), pairs, size=(8, 4), progress=False)
    assert outcome in header_of(sup, tmp_path)
    assert len(pairs.read) == reads


@pytest.mark.parametrize("options", [{"steps": 14}, {"target": Goal(shift=5)}])
def test_explicit_steps_and_targets_are_not_continued(options, tmp_path):
    sup = make_sup(Linear(), gray_pairs(1), size=(8, 4), progress=False, **options)
    assert "convergence" not in header_of(sup, tmp_path)


def test_the_limit_of_the_options_ends_the_continuation(tmp_path, caplog):
    options = SupOptions(step_rule="multistart", batch=1, continued_steps=40)
    pairs = given_pairs(gray_pairs(1))
    sup = StereoPerturbation((8, 4), SIZE, EPSILON)
    result = optimize_sup(Linear(), sup, pairs, pairs, options, checkpoint=tmp_path / "work.pt")
    assert result.header["convergence"] == "growing"
    assert result.history[-1]["step"] == 144 + 2 * 16  # a third round would exceed the limit
    assert "still growing" in caplog.text


def test_make_sup_resumes_in_its_continuation(tmp_path):
    network = Linear()
    expected = make_sup(network, gray_pairs(1), size=(8, 4), progress=False)
    complete = network.passes
    network.passes, network.last_pass = 0, complete - 20
    with pytest.raises(KeyboardInterrupt):
        make_sup(network, gray_pairs(1), size=(8, 4), progress=False, checkpoint=tmp_path / "work.pt")
    network.passes, network.last_pass = 0, None
    resumed = make_sup(network, gray_pairs(1), size=(8, 4), progress=False, checkpoint=tmp_path / "work.pt")
    assert network.passes < 40
    assert resumed.left.equal(expected.left)
    assert header_of(resumed, tmp_path) == header_of(expected, tmp_path)
