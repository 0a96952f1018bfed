"""Unfinished benchmarks: which checkpoints resume, and that those of earlier protocols are kept."""

import json
import shutil
from dataclasses import replace

import pytest
import torch

from supcore.benchmark import attacks, benchmark, pool
from supcore.benchmark.pairs import divided
from supcore.benchmark.progress import PassCost, Progress
from supcore.benchmark.version import LAST_RELEASES, PROTOCOLS
from supcore.cli.common.options import unfinished_work
from supcore.errors import SupError
from supcore.utils.files.package_files import SHIPPED
from supcore.utils.runtime.resume import read_state, save_checkpoint
from supcore.utils.validation.plausibility import noting_doubts
from tests.toy_network import Toy, ToyOptions
from tests.unit.cli.command import PAIRS, TOY, run, supcore

EFFORT = 0.002
COMMAND = ("benchmark", "--effort", EFFORT, *PAIRS, "--image-size", "32x64", "--despite-doubts")


class Counting(Toy):
    """Counts the passes of its class, and is interrupted in one of them."""

    passes = 0
    last_pass = None

    def estimate(self, left, right, **options):
        type(self).passes += 1
        if type(self).passes == self.last_pass:
            raise KeyboardInterrupt
        return super().estimate(left, right, **options)


class Other(Counting):
    passes = 0

    def __init__(self, options: ToyOptions):
        super().__init__(options, seed=1)


@pytest.fixture(scope="module", autouse=True)
def little_effort():
    """Short attacks, on a network that is too poor for the checks of its output."""
    with pytest.MonkeyPatch.context() as patch, noting_doubts(True, lambda text: None):
        patch.setattr(pool, "FOLDERS", pool.FOLDERS[:1])
        patch.setattr(attacks, "PATTERNS", 2)
        patch.setattr(attacks, "APGD", replace(attacks.APGD, steps=2))
        yield


@pytest.fixture(scope="module")
def pairs(make_pairs):
    return divided(make_pairs(4, size=(56, 88)))


@pytest.fixture(scope="module")
def checkpoint(pairs, tmp_path_factory):
    file = tmp_path_factory.mktemp("benchmark") / "work"
    benchmark(Toy().eval(), pairs, effort=EFFORT, checkpoint=file)
    return file


@pytest.mark.parametrize("changed", ["nothing", "weights", "options", "pairs", "unnamed pairs", "seed"])
def test_only_the_same_job_resumes(changed, checkpoint, pairs, tmp_path):
    network = Toy()
    if changed == "weights":
        next(network.parameters()).data[0, 0, 0, 0] += 1e-6
    if changed == "options":
        network.options = replace(network.options, channels=5)  # which nothing reads any more
    if "pairs" in changed:
        pairs = replace(pairs, attacked=pairs.attacked[::-1], identity="others" if changed == "pairs" else "")

    def log(line):
        raise KeyboardInterrupt(line)

    copy = shutil.copy(checkpoint, tmp_path)
    with pytest.raises(KeyboardInterrupt, match="^resuming" if changed == "nothing" else "^expected to take"):
        benchmark(network.eval(), pairs, effort=EFFORT, seed=int(changed == "seed"), checkpoint=copy, log=log)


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


@pytest.mark.promise
def test_each_network_gets_its_own_attacks_and_a_finished_one_is_not_attacked_again(tmp_path, monkeypatch):
    def command(file, *names):
        networks = [word for name in names for word in ("--network", f"{__name__}:{name}")]
        return (*COMMAND, *networks, "--seed", 3, "-o", tmp_path / file)

    supcore(*command("alone.json", "Other"))
    monkeypatch.setattr(Other, "last_pass", 2 * Other.passes - 10)
    assert run(*command("both.json", "Counting", "Other")).exit_code == 1
    whole = Counting.passes

    supcore(*command("both.json", "Counting", "Other"))
    assert Counting.passes - whole < whole / 2
    first, second = json.loads((tmp_path / "both.json").read_text())
    assert second == json.loads((tmp_path / "alone.json").read_text())
    assert (second["seed"], first["worst"] == second["worst"]) == (3, False)
    assert sorted(file.name for file in tmp_path.iterdir()) == ["alone.json", "both.json", "proofs"]


# ---- protocols that are no longer run --------------------------------------------------------------------------------
def save_unfinished(file, protocol):
    finished = {"stripes 1 of 3": {"result": torch.ones(2)}}
    save_checkpoint(file, {"job": {"benchmark": PROTOCOLS[protocol]}, "finished": finished, "work": [1, 0]})
    return file.read_bytes()


@pytest.mark.parametrize(("protocol", "release"), LAST_RELEASES.items())
def test_a_checkpoint_of_an_earlier_protocol_is_refused_and_stays_readable(protocol, release, pairs, tmp_path):
    file = tmp_path / "work"
    saved = save_unfinished(file, protocol)
    with pytest.raises(SupError, match=f"work: .* protocol {protocol}; finish it with supcore {release}"):
        benchmark(Toy().eval(), pairs, effort=EFFORT, checkpoint=file)
    assert file.read_bytes() == saved
    assert read_state(file)["finished"]["stripes 1 of 3"]["result"].tolist() == [1, 1]


def test_the_command_keeps_and_reports_the_checkpoints_of_earlier_protocols(tmp_path):
    files = {2: unfinished_work(tmp_path / "result.json.1"), 3: unfinished_work(tmp_path / "result.json.v3.1")}
    saved = {protocol: save_unfinished(file, protocol) for protocol, file in files.items()}
    refused = run(*COMMAND, *TOY, "--protocol", 3, "-o", tmp_path / "result.json")
    assert refused.exit_code != 0
    assert "use supcore 0.13.0" in refused.stderr

    done = run(*COMMAND, *TOY, "-o", tmp_path / "result.json")
    assert done.exit_code == 0
    for protocol, file in files.items():
        assert f"{file}: unfinished run of protocol {protocol}; finish it with supcore 0.13.0" in done.stderr
        assert file.read_bytes() == saved[protocol]


def test_the_command_of_a_row_of_an_earlier_protocol_names_that_protocol(tmp_path):
    row, *_ = json.loads((SHIPPED / "tests/migrations/leaderboards/supcore_benchmark_2.json").read_text())
    (tmp_path / "row.json").write_text(json.dumps(row | {"command": "supcore benchmark --seed 0"}))
    for name in ("board.csv", "board.html"):
        supcore("leaderboard", tmp_path / "row.json", "-o", tmp_path / name)
        assert "supcore benchmark --seed 0 --protocol 2" in (tmp_path / name).read_text()
