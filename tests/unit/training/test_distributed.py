"""Processes that train one network together: how they start and end, and that they train as one process does."""

import os
import shutil
import signal
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

import pytest
import torch
import torch.distributed as dist

from supcore.data.dataset import StereoDataset, StereoPair
from supcore.errors import SupError
from supcore.training import AlternatingFinetuning, train_stereo
from supcore.training.distributed import run_processes
from supcore.utils.files import checked_writes, write_text
from supcore.utils.validation.plausibility import FailedCheck, noting_doubts, report_failed_checks
from tests.conftest import wait_until

pytestmark = pytest.mark.slow

# Of weights and statistics after two steps that move weights by 2e-3: rounding only.
TOLERANCE = {"atol": 1e-6, "rtol": 1e-5}
# The second one with frozen batch-norm.
TWO_STEPS = {"epochs": None, "steps": 2, "freeze_batch_norm_from": 1}

# As much as a container may have, and less.
LITTLE_SHARED_MEMORY = ["unshare", "--map-current-user", "--keep-caps", "--mount"]
LITTLE_SHARED_MEMORY += ["sh", "-c", 'mount -t tmpfs -o size=1m none /dev/shm && exec "$@"', "sh"]
LARGE = """
from tests.unit.training.test_distributed import started
processes = started(size=1000)
print("shared", len(next(processes)[0]))
processes.close()
"""
# What a shell does to the jobs that a script runs in the background: they do not hear of interrupts.
PARENT = """
import signal
signal.signal(signal.SIGINT, signal.SIG_IGN)
from tests.unit.training.test_distributed import started
processes = started()
print(*next(processes)[0], flush=True)
next(processes)
"""


def meet_for_ever(network, report):
    """Work that tells the numbers of its processes and then never ends."""
    numbers = [torch.zeros(1, dtype=torch.int64) for _ in range(dist.get_world_size())]
    dist.all_gather(numbers, torch.tensor([os.getpid()]))
    report([int(number) for number in numbers])
    while True:
        dist.barrier()


def write_twice(network, path, newer, report):
    """Work whose second process has a doubt and writes a file, and writes it again as soon as there is a newer one."""
    if dist.get_rank() == 1:
        report_failed_checks(FailedCheck("truth.png: seems to be a depth", is_strong=True))
        write_text(path, "first")
    dist.barrier()
    report("first")
    if dist.get_rank() == 1:
        wait_until(newer.exists)
        write_text(path, "second")


@dataclass(frozen=True)
class MayWrite:
    """Whether a file is not there."""

    forbidding: Path

    def __call__(self):
        if self.forbidding.exists():
            raise SupError("another one writes now")


def started(work=meet_for_ever, *arguments, size=1):
    return run_processes(2, work, torch.nn.Linear(size, size), *arguments)


def alive(number):
    """Whether a process lives; what has ended and not been waited for does not."""
    try:
        return Path(f"/proc/{number}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False


def test_a_killed_process_ends_the_others_with_one_line():
    processes = started()
    (numbers,) = next(processes)
    os.kill(numbers[1], signal.SIGKILL)
    with pytest.raises(SupError, match=r"^one of the 2 training processes was killed \(SIGKILL\)[^\n]*; lower batch"):
        next(processes)
    assert not any(map(alive, numbers))


@pytest.mark.skipif(sys.platform != "linux", reason="looks into /proc")
def test_a_killed_parent_leaves_no_process_behind():
    parent = subprocess.Popen([sys.executable, "-c", PARENT], stdout=subprocess.PIPE, text=True)
    with parent:
        numbers = [int(number) for number in parent.stdout.readline().split()]
        assert len(numbers) == 2
        parent.kill()
    try:
        wait_until(lambda: not any(map(alive, numbers)))
    finally:
        for number in filter(alive, numbers):
            os.kill(number, signal.SIGKILL)


def test_the_parent_s_checks_apply_to_writes_of_the_processes(tmp_path):
    """A newer process of the same job has begun, say: its checkpoint stays, and the error arrives as it is."""
    newer = tmp_path / "newer"
    with checked_writes(MayWrite(newer)), noting_doubts(despite_doubts=True) as failed_checks:
        processes = started(write_twice, tmp_path / "checkpoint", newer)
        assert next(processes) == ("first",)
        newer.touch()
        with pytest.raises(SupError, match=r"^another one writes now$"):
            next(processes)
    assert (tmp_path / "checkpoint").read_text() == "first"
    assert failed_checks == ["truth.png: seems to be a depth"]


def test_little_shared_memory_is_enough():
    if shutil.which("unshare") is None or subprocess.run([*LITTLE_SHARED_MEMORY, "true"], check=False).returncode:
        pytest.skip("this system lets nobody mount a folder of his own")
    command = [*LITTLE_SHARED_MEMORY, sys.executable, "-c", LARGE]
    finished = subprocess.run(command, capture_output=True, text=True, check=False)
    assert finished.stdout == "shared 2\n", finished.stderr


class SparsePairs(StereoDataset):
    """Pairs whose ground truth covers very different shares of the image, as of a laser scanner."""

    def __getitem__(self, index):
        pair = super().__getitem__(index)
        disparity = pair.disparity.clone()
        disparity[..., 5 + 10 * index :] = 0
        return StereoPair(pair.left, pair.right, disparity, pair.classes)


@pytest.fixture(scope="module")
def sparse(pairs):
    return SparsePairs(pairs.samples)


@pytest.fixture(scope="module")
def train(make_small_network, sparse, passes, tmp_path_factory):
    """Train a small network; batches of four, so that the last of a pass has two."""

    def run(checkpoint=None, progress=None, **changes):
        network = make_small_network()
        checkpoint = checkpoint or tmp_path_factory.mktemp("run") / "job.pt"
        options = passes(**({"batch": 4, "epochs": 1, "checkpoint_every": 1} | changes))
        return network, train_stereo(network, sparse, options, checkpoint=checkpoint, progress=progress)

    return run


@pytest.fixture(scope="module")
def two_processes(train):
    """The network and the history of an undisturbed training by two processes."""
    return train(processes=2, **TWO_STEPS)


@pytest.mark.parametrize("changes", [TWO_STEPS, {"batch_norm_groups": 2}], ids=["over both", "of two groups"])
def test_two_processes_give_the_result_of_one(train, two_processes, changes):
    """With batch-norm statistics over both, or of two groups."""
    network, history = two_processes if changes is TWO_STEPS else train(processes=2, **changes)
    expected, expected_history = train(**changes)
    for name, value in expected.state_dict().items():
        torch.testing.assert_close(network.state_dict()[name], value, **TOLERANCE)
    assert [row["step"] for row in history] == [1, 2]
    assert [row["loss"] for row in history] == pytest.approx([row["loss"] for row in expected_history], rel=1e-6)


def test_a_killed_run_resumes_with_equal_bytes(train, two_processes, kill_after, tmp_path):
    kill_after(1, train, tmp_path / "job.pt", processes=2, **TWO_STEPS)
    resumed, history = train(tmp_path / "job.pt", processes=2, **TWO_STEPS)
    assert history == two_processes[1]
    assert all(map(torch.equal, resumed.state_dict().values(), two_processes[0].state_dict().values(), strict=True))


def test_alternating_attacks_give_the_result_of_one_process(make_small_network, pairs, passes, tmp_path):
    """Every process runs the attack before the second step, so that their pools agree."""
    results = []
    for processes in (1, 2):
        network = make_small_network()
        options = passes(epochs=None, steps=3, freeze_batch_norm_from=0, learning_rate=1e-5, processes=processes)
        extension = AlternatingFinetuning(probability=1.0, attacks=1)
        with noting_doubts(despite_doubts=True):
            history = train_stereo(
                network, pairs, options, checkpoint=tmp_path / f"{processes}.pt", extension=extension
            )
        results.append((network.state_dict(), [row["loss"] for row in history]))
    (expected, expected_losses), (actual, losses) = results
    assert losses == pytest.approx(expected_losses, rel=1e-4)
    torch.testing.assert_close(actual, expected, **TOLERANCE)
