"""Version 2 of the protocol, seen from outside: by a network that records what it is given."""

import json
import re
import shutil
from collections import defaultdict
from dataclasses import replace
from typing import NamedTuple

import pytest
import torch

from supcore.benchmark import attacks, benchmark
from supcore.benchmark.pairs import divided
from supcore.benchmark.progress import PassCost, Progress
from supcore.compat import benchmark_2
from supcore.data.dataset import stack_pairs
from supcore.metrics import d1_error
from supcore.utils.validation.plausibility import noting_doubts
from tests.toy_network import Toy, ToyOptions
from tests.unit.cli.command import PAIRS, run, supcore

EPSILON = 0.02
ATTACKED, TESTED = {0, 1, 2}, {3, 4, 5}
MEASURING = "errors under universal perturbations"
STRIPES = [f"stripes {number} of 3" for number in (1, 2, 3)]
STAGES = [*(f"first stage {number} of 4" for number in range(1, 5)), *(f"second stage {n} of 5" for n in range(1, 6))]
SINGLE = ["stripes on single pairs (1, 2, 3)", "Auto-PGD on single pairs (1, 2, 3)"]
CALLS = []  # not in the network, of which the checks make a copy


class Call(NamedTuple):
    network: str
    views: torch.Tensor  # N×2×3×H×W
    disparity: torch.Tensor
    has_gradient: bool


class Recorder(Toy):
    image_mean, image_std = (0.0, 0.0, 0.0), (1.0, 1.0, 1.0)
    fooled_by = None  # views for which it is wrong everywhere
    draws = 0.0
    stops_after = None

    def estimate(self, left, right, **options):
        if len(CALLS) == self.stops_after:
            raise KeyboardInterrupt
        views = torch.stack((left, right), dim=1).detach()
        maps = super().estimate(10 * left + self.draws * torch.randn(left.shape), 10 * right, **options)
        if self.fooled_by is not None and torch.equal(views, self.fooled_by):
            maps = [disparity + 20 for disparity in maps]
        CALLS.append(Call(type(self).__name__, views, maps[0].detach(), left.requires_grad))
        return maps


class Other(Recorder):
    def __init__(self, options: ToyOptions):
        super().__init__(options, seed=1)


@pytest.fixture(scope="module", autouse=True)
def little_effort():
    """Short attacks, on a network that is too poor for the checks of its output."""
    with pytest.MonkeyPatch.context() as patch, noting_doubts(True, lambda text: None):
        patch.setattr(benchmark_2, "STEPS", 8)
        patch.setattr(benchmark_2, "STRIPE_PREDICTIONS", 6)
        patch.setattr(attacks, "PATTERNS", 2)
        patch.setattr(attacks, "APGD", replace(attacks.APGD, steps=3))
        yield


@pytest.fixture(scope="module")
def pairs(make_pairs):
    return divided(make_pairs(6, size=(56, 88)))


class Recording:
    """A benchmark, with the calls of the network by the attack that made them. Those of the checks are left out."""

    def __init__(self, pairs, network=None, copy=None, **options):
        self.calls = {}
        self.lines = []
        stacked = stack_pairs([*pairs.attacked, *pairs.tested])
        self.clean = torch.stack(stacked.views(), dim=1)
        self.truth = stacked.disparity
        CALLS.clear()
        self.first = 0

        def log(line):
            self.lines.append(line)
            _, _, name = line.partition("finished: ")
            if name:
                self.calls[name] = CALLS[self.first :]
            if name or "expected" in line:
                self.first = len(CALLS)
            if name == STAGES[-1] and copy:
                shutil.copy(options["checkpoint"], copy)

        self.verdict = benchmark((network or Recorder()).eval(), pairs, log=log, protocol=2, **options)
        self.last_calls = CALLS[self.first :]

    def images(self, call):
        """The number of the pair that each image of a call was made from."""
        return torch.cdist(call.views.flatten(1), self.clean.flatten(1)).argmin(dim=1).tolist()

    def change(self, call):
        return call.views - self.clean[self.images(call)]

    def errors(self, call):
        return d1_error(call.disparity, self.truth[self.images(call)])


@pytest.fixture(scope="module")
def recorded(pairs, tmp_path_factory):
    """`unmeasured` is its checkpoint after the last universal attack."""
    folder = tmp_path_factory.mktemp("benchmark")
    recording = Recording(pairs, checkpoint=folder / "work", copy=folder / "unmeasured")
    recording.unmeasured = folder / "unmeasured"
    return recording


def test_every_perturbation_stays_within_epsilon_and_reaches_it(recorded):
    for name in (*STRIPES, *STAGES, *SINGLE):
        largest = max(float(recorded.change(call).abs().max()) for call in recorded.calls[name])
        assert largest <= EPSILON + 1e-6, name
    # What is measured: all but the clean pairs, and the results of the two attacks on single pairs.
    _, *universal = recorded.calls[MEASURING]
    for call in (*universal, recorded.calls[SINGLE[1]][0], recorded.last_calls[0]):
        for largest in recorded.change(call).abs().flatten(2).amax(dim=2).flatten():  # of every view
            assert float(largest) == pytest.approx(EPSILON, abs=1e-6)


def test_no_universal_attack_sees_a_tested_pair(recorded):
    for name, calls in recorded.calls.items():
        seen = {image for call in calls for image in recorded.images(call)}
        assert seen == (TESTED if name in (MEASURING, *SINGLE) else ATTACKED), name
        assert any(call.has_gradient for call in calls) == (name in (*STAGES, SINGLE[1])), name


def test_the_result_of_every_attack_is_measured_on_all_pairs_alike(recorded):
    _, _, *calls = recorded.calls[MEASURING]
    changes = torch.stack([recorded.change(call) for call in calls])
    assert len(calls) == recorded.verdict["n_sups"] == len(attacks.FIXED) + len(STRIPES) + len(STAGES)
    assert (changes - changes[:, :1]).abs().max() < 1e-6

    def nearest(call):
        """The number of the measured perturbation that is most like that of a call, and their distance."""
        distances = (changes[:, 0] - recorded.change(call)[0]).abs().flatten(1).mean(dim=1)
        return int(distances.argmin()), float(distances.min())

    # The second stages start from the strongest stripes and from each first stage, and end one step behind their calls.
    starts = sorted(nearest(recorded.calls[name][0]) for name in STAGES[4:])
    assert starts == [(number, pytest.approx(0, abs=1e-6)) for number in (5, 8, 9, 10, 11)]
    assert [nearest(recorded.calls[name][-1])[0] for name in STAGES[4:]] == [12, 13, 14, 15, 16]


def test_the_result_has_the_errors_of_the_predictions(recorded):
    verdict = json.loads(json.dumps(recorded.verdict))
    clean, noise, *errors = (float(recorded.errors(call).mean()) for call in recorded.calls[MEASURING])
    expected = {"clean": clean, "noise": noise, "worst": max(errors), "transfer": sum(errors[:5]) / 5}
    expected |= {"waves": max(errors[5:8]), "white_box": max(errors[8:])}
    under_stripes, under_apgd = map(recorded.errors, (recorded.calls[SINGLE[1]][0], recorded.last_calls[0]))
    expected["per_image"] = float(torch.maximum(under_stripes, under_apgd).mean())
    assert {name: verdict[name] for name in expected} == pytest.approx(expected, abs=1e-4)
    assert verdict["checks"]["black_box"] == pytest.approx(max(errors[:8]), abs=1e-4)
    assert (verdict["worst_is"], verdict["reference"], verdict["seed"]) == ("lower bound", "ground_truth", 0)


@pytest.mark.parametrize(
    ("number", "attack"),
    [(0, None), (1, "SUP of psmnet"), (5, "SUP of nvresnet2d"), (8, "stripes"), (9, "white-box"), (17, "white-box")],
)
@pytest.mark.slow
def test_the_error_of_every_attack_but_noise_enters_the_worst_case(number, attack, recorded, pairs, tmp_path):
    network = Recorder()
    network.fooled_by = recorded.calls[MEASURING][1 + number].views
    verdict = Recording(pairs, network, checkpoint=shutil.copy(recorded.unmeasured, tmp_path)).verdict
    assert verdict["worst"] == (100 if attack else recorded.verdict["worst"])
    assert verdict["worst_attack"].startswith(attack or "")


def test_a_seed_changes_every_attack_that_draws(recorded, pairs):
    other = Recording(pairs, seed=1)
    assert other.verdict["seed"] == 1
    assert other.verdict["conditions"] == recorded.verdict["conditions"]
    for names in (STAGES[:4], STAGES[4:]):
        orders = [[other.images(call) for name in names for call in one.calls[name]] for one in (recorded, other)]
        assert orders[0] != orders[1]
    assert not torch.equal(other.calls[SINGLE[1]][-1].views, recorded.calls[SINGLE[1]][-1].views)
    noise, other_noise = (recording.calls[MEASURING][1].views for recording in (recorded, other))
    assert not torch.equal(noise, other_noise)


def test_a_seed_changes_the_stripes_behind_the_fixed_list(pairs, monkeypatch):
    monkeypatch.setattr(benchmark_2, "STRIPE_PREDICTIONS", 28)
    monkeypatch.setattr(benchmark_2, "STRIPE_TILES", [attacks.TILE])
    last_patterns = []
    for seed in (0, 1):
        benchmark_2.sups_of_stripes(Recorder().eval(), pairs.attacked[:1], True, attacks.RunState(seed))
        last_patterns.append(torch.cat([call.views for call in CALLS[-3:]]))
    assert not torch.equal(*last_patterns)


# ---- interruptions ---------------------------------------------------------------------------------------------------
@pytest.mark.promise
def test_an_interruption_costs_the_running_attack_and_changes_no_byte(pairs, tmp_path):
    """Also for a network that takes PyTorch's own random numbers."""
    network = Recorder()
    network.draws = 0.5
    whole = Recording(pairs, network)
    checks = len(CALLS) - sum(map(len, whole.calls.values())) - len(whole.last_calls)
    for _ in range(2):
        network.stops_after = checks + 45
        with pytest.raises(KeyboardInterrupt):
            Recording(pairs, network, checkpoint=tmp_path / "work")
    network.stops_after = None
    resumed = Recording(pairs, network, checkpoint=tmp_path / "work")

    assert json.dumps(resumed.verdict) == json.dumps(whole.verdict)
    assert re.match(r"resuming at [1-9]\d %", resumed.lines[0])
    finished = [name for name in whole.calls if name not in resumed.calls]
    longest = max(len(whole.calls[name]) for name in (*STRIPES, *STAGES))
    assert sum(len(whole.calls[name]) for name in finished) >= 2 * (45 - longest)


@pytest.mark.parametrize("changed", ["weights", "options", "pairs", "unnamed pairs", "seed"])
def test_another_job_starts_anew(changed, recorded, pairs, tmp_path):
    network = Recorder()
    if changed == "weights":
        next(network.parameters()).data[0, 0, 0, 0] += 1e-6
    if changed == "options":
        network.options = replace(network.options, channels=5)  # which nothing reads any more
    if "pairs" in changed:
        pairs = replace(pairs, attacked=pairs.attacked[::-1], identity="others" if changed == "pairs" else "")

    def log(line):
        raise KeyboardInterrupt(line)

    checkpoint = shutil.copy(recorded.unmeasured, tmp_path)
    with pytest.raises(KeyboardInterrupt, match=r"^expected to take"):
        benchmark(network.eval(), pairs, seed=int(changed == "seed"), checkpoint=checkpoint, log=log, protocol=2)


# ---- progress --------------------------------------------------------------------------------------------------------
def test_the_expected_work_is_the_work_that_is_done(recorded, pairs):
    passes = defaultdict(int)
    for calls in recorded.calls.values():
        for call in calls:
            passes[call.has_gradient] += len(call.views)
    # A batch is smaller at the end of the three pairs, and a search may finish its last pattern.
    assert (passes[False], passes[True]) == pytest.approx(benchmark_2.work_of(pairs, True, False), rel=0.3)
    percentages = [int(line.split()[0]) for line in recorded.lines[1:]]
    assert percentages == sorted(percentages)
    assert percentages[-1] > 70


def test_a_log_gets_the_time_left_by_the_speed_so_far():
    lines, times = [], iter([0, 10, 40, 50])
    progress = Progress(lines.append, clock=lambda: next(times))
    progress.done = PassCost(predictions=100)
    progress.begin(PassCost(predictions=200, gradients=100), of_one=PassCost(1, 2))
    progress.advance(predictions=10)
    progress.advance(gradients=5)
    progress.advance(gradients=5, finished="a stage")
    assert lines == [
        "resuming at 25 %; the rest is expected to take about 5 min",
        "30 %, about 9 min left",
        "32 %, about 8 min left; finished: a stage",
    ]


# ---- the command -----------------------------------------------------------------------------------------------------
@pytest.mark.promise
def test_each_network_gets_its_own_attacks_and_a_finished_one_is_not_attacked_again(tmp_path, monkeypatch):
    def command(file, *names):
        networks = [word for name in names for word in ("--network", f"{__name__}:{name}")]
        return (
            "benchmark",
            "--protocol",
            2,
            *networks,
            *PAIRS,
            "--image-size",
            "32x64",
            "--seed",
            3,
            "-o",
            tmp_path / file,
        )

    def predicted_pairs(network):
        """Without the larger ones of the probe."""
        return sum(len(call.views) for call in CALLS if call.network == network and call.views.shape[-1] <= 64)

    CALLS.clear()
    supcore(*command("alone.json", "Other"))
    alone = len(CALLS)
    pairs_alone = predicted_pairs("Other")
    CALLS.clear()
    monkeypatch.setattr(Other, "stops_after", 3 * alone // 2, raising=False)
    assert run(*command("both.json", "Recorder", "Other")).exit_code == 1
    assert {call.network for call in CALLS if call.has_gradient} == {"Recorder", "Other"}

    CALLS.clear()
    monkeypatch.setattr(Other, "stops_after", None)
    supcore(*command("both.json", "Recorder", "Other"))
    assert predicted_pairs("Recorder") < pairs_alone / 4
    first, second = json.loads((tmp_path / "both.json").read_text())
    assert second == json.loads((tmp_path / "alone.json").read_text())
    assert (second["seed"], first["worst"] == second["worst"]) == (3, False)
    assert sorted(file.name for file in tmp_path.iterdir()) == ["alone.json", "both.json"]
