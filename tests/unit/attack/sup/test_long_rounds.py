"""The long rounds of ``multistart``: their schedule, when they end, and that they resume to the same bytes."""

import copy

import pytest
import torch
from safetensors import safe_open

from supcore import StereoPerturbation, make_sup
from supcore.attack.options import Goal, SupOptions
from supcore.attack.sup import schedule
from supcore.attack.sup.multistart import Multistart
from supcore.attack.sup.optimization import optimize_sup
from supcore.attack.sup.reference_pairs import ReferencePairs, usable_pairs
from supcore.attack.sup.starts import one_period
from supcore.data.dataset import StereoPair
from supcore.data.given_pairs import given_pairs
from supcore.errors import SupError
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
        change = left.mean(1, keepdim=True) * (torch.arange(left.shape[2], device=left.device) < self.rows)[:, None]
        return [4 + change * torch.where(change > 0, *self.gains)]

    def loss(self, output, target):
        return (output.disparity - target).abs().mean()


def gray_pairs(count, size=SIZE):
    views = torch.full((3, *size), 128, dtype=torch.uint8)
    return [StereoPair(views, views, torch.zeros(1, *size), torch.zeros(1, *size, dtype=torch.uint8))] * count


def long_rounds(network, state, given=None, scope="long rounds", **options):
    sup = StereoPerturbation((8, 4), SIZE, EPSILON)
    given = {"given": torch.zeros(2, 3, 8, 4)} if given is None else given
    arguments = (gray_pairs(2), gray_pairs(1), SupOptions(**options), state)
    return Multistart([network], sup, *arguments, candidates=lambda: given, scope=scope).run()


@pytest.fixture(autouse=True)
def quick_rounds(monkeypatch):
    monkeypatch.setattr(schedule, "FIRST_ROUND", 16)
    monkeypatch.setattr(schedule, "PATIENCE", 96)
    monkeypatch.setattr("supcore.attack.sup.long_rounds.FIRST_ROUND", 16)


@pytest.mark.parametrize(("gains", "sign"), [((4.0, 1.0), 1), ((1.0, 4.0), -1)])
def test_it_finds_the_direction_in_which_a_network_can_be_misled(gains, sign):
    result = long_rounds(Linear(2, *gains), {})
    assert (result.score, result.convergence) == (25.0, "converged")
    assert result.tiles[0, :, :2].eq(sign * torch.tensor(EPSILON)).all()
    assert result.effort == {"steps": 5 * 16 + 5 * 32 + 2 * 64, "starts": 6, "batch": 1}


def test_it_ends_after_the_round_in_which_the_error_exceeds_50_percent():
    result = long_rounds(Linear(rows=6), {})
    assert (result.score, result.effort["steps"], result.convergence) == (75.0, 5 * 16, "decided")


def test_the_strongest_candidate_of_a_decided_error_takes_one_round():
    state = {}
    given = {"weak": torch.zeros(2, 3, 8, 4), "strong": torch.full((2, 3, 4, 2), EPSILON)}
    result = long_rounds(Linear(rows=6), state, given, "candidate")
    assert (result.root, result.effort["steps"], result.convergence) == ("strong", 16, "decided")
    assert state["starts"][-1]["origin"] == "start 2 continued"


def test_a_higher_limit_extends_an_attack_that_was_still_growing():
    state, complete = {}, {}
    result = long_rounds(Linear(), state, continued_steps=120)
    assert (result.effort["steps"], result.convergence) == (5 * 16 + 32, "growing")
    extended, expected = long_rounds(Linear(), state), long_rounds(Linear(), complete)
    assert (extended.header(), state["history"]) == (expected.header(), complete["history"])
    assert extended.tiles.equal(expected.tiles)


def test_a_greater_breadth_repeats_the_starts_from_zero_and_takes_more_crops():
    result = long_rounds(Linear(), {}, breadth=3, continued_steps=16)
    assert (result.effort, result.header()["breadth"]) == ({"steps": 16, "starts": 4 + 3 * 2, "batch": 9}, 3)


@pytest.mark.parametrize("breadth", [0, 9, 1.5, True])
def test_an_invalid_breadth_is_refused(breadth):
    with pytest.raises(SupError, match="choose an integer from 1 to 8"):
        SupOptions(breadth=breadth)


@pytest.mark.parametrize("breadth", [1, 2])
def test_a_state_of_0_15_0_resumes_with_the_breadth_that_its_device_chose(breadth):
    """That release stored no breadth, and a score of -1 for the starts that it had not yet validated."""
    state = {}
    long_rounds(Linear(), state, breadth=breadth, batch=2, continued_steps=16)
    earlier = copy.deepcopy(state)
    del earlier["long"]["breadth"]
    for start in earlier["starts"]:
        start["score"] = -1.0 if start["score"] is None else start["score"]
    found, expected = (long_rounds(Linear(), each, batch=2, continued_steps=32) for each in (earlier, state))
    assert found.breadth == breadth
    assert (found.header(), earlier["history"]) == (expected.header(), state["history"])
    assert [start["score"] for start in earlier["starts"]] == [start["score"] for start in state["starts"]]


def test_given_tiles_are_kept_if_nothing_is_stronger():
    result = long_rounds(Linear(2, 1.0, 1.0), {})
    assert (result.step, result.score) == (0, 0.0)
    assert not result.tiles.any()


def test_it_resumes_within_a_round_to_the_same_bytes(toy_network, make_pairs, tmp_path):
    pairs = make_pairs(2, seed=1)
    sup = StereoPerturbation((16, 16), (32, 64), 0.005)
    options = SupOptions(seed=3, continued_steps=32, batch=2, checkpoint_every=8)

    def ascent(state):
        given = {"zero": torch.zeros(2, 3, 16, 16)}
        return Multistart([toy_network], sup, pairs, pairs, options, state, candidates=given.copy, scope="candidate")

    complete = {}

    def save():
        if complete["round"]:
            save_checkpoint(tmp_path / "state.pt", complete)

    ascent(complete).run(save)
    resumed = read_state(tmp_path / "state.pt")
    steps = []
    ascent(resumed).run(progress=lambda step, _: steps.append(step))
    assert steps == list(range(25, 33))
    assert resumed["history"] == complete["history"]
    for start, expected in zip(resumed["starts"], complete["starts"], strict=True):
        assert start["tiles"].equal(expected["tiles"])


def test_only_tiles_that_repeat_are_cropped_to_one_period():
    stripes = EPSILON * torch.where(torch.arange(200) % 37 < 18, 1.0, -1.0).expand(2, 3, 8, 200)
    assert one_period(stripes).shape[3] == 37
    assert one_period(torch.randn(2, 3, 8, 200, generator=torch.Generator().manual_seed(0))).shape[3] == 200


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


@pytest.mark.parametrize(("options", "is_continued"), [({"steps": 14}, False), ({"target": Goal(shift=5)}, True)])
def test_only_explicit_steps_are_not_continued(options, is_continued, tmp_path):
    sup = make_sup(Linear(), gray_pairs(1), size=(8, 4), progress=False, **options)
    assert ("convergence" in header_of(sup, tmp_path)) == is_continued


def test_the_limit_of_the_options_ends_the_continuation(tmp_path, caplog):
    options = SupOptions(continued_steps=40)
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
    assert network.passes < complete / 3
    assert resumed.left.equal(expected.left)
    assert header_of(resumed, tmp_path) == header_of(expected, tmp_path)
