"""Jobs on one machine get GPUs, or slots of a GPU, of their own. The environment names the cards; none is needed."""

import os
import select
import shutil
import subprocess
import sys
import time
from uuid import uuid4

import pytest

from supcore.errors import SupError
from supcore.workflow.jobs import gpu_slots
from supcore.workflow.jobs.gpu_slots import SLOTS, VISIBLE, claim_gpus, shareable_mb

JOB = """
import multiprocessing, os, sys
from supcore.workflow.jobs.gpu_slots import claim_gpus
count = int(sys.argv[1])
print(*claim_gpus(count, int(sys.argv[2])), flush=True)
assert os.environ["CUDA_VISIBLE_DEVICES"].count(",") == count - 1
worker = multiprocessing.get_context("fork").Process(target=len, args=("",))  # as data loaders start them
worker.start()
worker.join()
print("ready", flush=True)
sys.stdin.read()
"""


@pytest.fixture
def start():
    """Starts a job that claims cards, prints them and keeps them until it is killed.

    The number of a SLURM job keeps the cards apart from those of other tests.
    """
    jobs, own = [], f"test-{uuid4()}"

    def start(count, cards, slurm="", slots=SLOTS, **environment):
        variables = {**os.environ, "SLURM_JOB_ID": own + slurm, VISIBLE: cards, **environment}
        command = [sys.executable, "-c", JOB, str(count), str(slots)]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.DEVNULL}
        jobs.append(subprocess.Popen(command, env=variables, text=True, **pipes))
        return jobs[-1]

    yield start
    for job in jobs:
        job.kill()
        job.wait()
        job.stdout.close()
    for folder in gpu_slots.PLACE.glob(f"supcore-gpus-*/slurm-{own}*"):
        shutil.rmtree(folder)


def cards_of(job):
    cards = job.stdout.readline().split()
    assert job.stdout.readline() == "ready\n"
    return cards


def test_jobs_get_different_cards_whatever_their_temporary_folders(start, tmp_path):
    cards = "MIG-GPU-a/1/0,MIG-GPU-a/2/0,MIG-GPU-a/3/0"  # parts of a card have slashes in their names
    folders = [tmp_path / name for name in "abc"]
    for folder in folders:
        folder.mkdir()
    jobs = [start(1, cards, TMPDIR=str(folder)) for folder in folders]
    assert sorted(card for job in jobs for card in cards_of(job)) == cards.split(",")


def test_a_job_waits_until_enough_cards_are_free_at_once(start):
    one, two = start(1, "0,1,2"), start(1, "0,1,2")
    first, second = cards_of(one), cards_of(two)
    training = start(2, "0,1,2")
    time.sleep(1)
    assert training.poll() is None
    one.kill()
    assert sorted(cards_of(training)) == sorted({"0", "1", "2"} - set(second))
    assert first != second


def test_the_small_jobs_of_a_run_stay_within_its_limit_and_leave_the_other_cards_to_other_runs(start):
    cards = [cards_of(start(1, "0,1,2", slots=2, SUPCORE_GPU_RUN=f"1 {run}")) for run in "aaba"]
    assert cards == [["0"], ["0"], ["1"], ["0"]]


def test_later_small_jobs_wait_behind_a_large_one(start):
    small = [start(1, "0,1", slots=2) for _ in range(2)]
    first, _ = map(cards_of, small)
    large = start(1, "0,1")
    time.sleep(1)
    later = start(1, "0,1", slots=2)
    assert not select.select([large.stdout, later.stdout], [], [], 1)[0]
    small[0].kill()
    assert cards_of(large) == first
    assert cards_of(later) != first


def test_small_jobs_spread_over_the_cards_and_then_share_them(start):
    first = start(1, "0,1", slots=2)
    assert cards_of(first) == ["0"]
    assert cards_of(start(1, "0,1", slots=4)) == ["1"]
    assert cards_of(start(1, "0,1", slots=6)) == ["0"]
    assert cards_of(start(1, "0,1", slots=4)) == ["1"]


@pytest.mark.parametrize(
    ("listed", "megabytes"),
    [
        ("80000, Default, Disabled\n24000, Default, [N/A]", 24000),
        ("80000, Exclusive_Process, Disabled", None),
        ("80000, Default, Enabled", None),
        ("[N/A], Default, [N/A]", None),
        ("", None),
    ],
)
def test_only_cards_with_known_memory_that_admit_several_processes_are_shared(monkeypatch, tmp_path, listed, megabytes):
    program = tmp_path / "nvidia-smi"
    program.write_text(f"#!/bin/sh\n[ $1 = --id=2,3 ] && printf '{listed}'\n")
    program.chmod(0o700)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv(VISIBLE, "2,3")
    assert shareable_mb() == megabytes


def test_the_number_and_the_uuid_of_a_card_exclude_each_other(start, tmp_path):
    program = tmp_path / "nvidia-smi"
    program.write_text("#!/bin/sh\nprintf '0, GPU-aa11-x\\n1, GPU-bb22-y\\n'\n")
    program.chmod(0o700)
    path = f"{tmp_path}:{os.environ['PATH']}"
    assert cards_of(start(1, "0,1", PATH=path)) == ["0"]
    assert cards_of(start(1, "GPU-aa,GPU-bb22-y", PATH=path)) == ["GPU-bb22-y"]


@pytest.mark.parametrize("spoil", [lambda own: own.chmod(0o777), lambda own: own.rename(own.with_name("elsewhere"))])
def test_a_folder_that_others_can_write_to_is_refused(monkeypatch, tmp_path, spoil):
    monkeypatch.setattr(gpu_slots, "PLACE", tmp_path)
    monkeypatch.setenv(VISIBLE, "0,1")
    own = tmp_path / f"supcore-gpus-{os.getuid()}"
    own.mkdir(mode=0o700)
    spoil(own)
    if not own.exists():
        own.symlink_to(tmp_path / "elsewhere")
    with pytest.raises(SupError, match=r"must be a folder that only you can write to"):
        claim_gpus(1)


def test_a_given_set_of_exactly_as_many_cards_is_taken_at_once(start):
    jobs = [start(1, "GPU-8d2a") for _ in range(2)]
    assert [cards_of(job) for job in jobs] == [["GPU-8d2a"]] * 2


def test_jobs_of_slurm_share_numbers_but_not_cards(start):
    jobs = [start(1, "0,1", slurm=number) for number in ("7", "7", "8")]
    assert sorted(cards_of(jobs[0]) + cards_of(jobs[1])) == ["0", "1"]
    assert cards_of(jobs[2]) == ["0"]


@pytest.mark.parametrize(("given", "names"), [("0,1", "lists 2"), ("", "lists 0")])
def test_too_few_cards_are_refused_with_one_line(monkeypatch, given, names):
    monkeypatch.setenv(VISIBLE, given)
    with pytest.raises(SupError, match=f"^GPUs needed: 3, but {VISIBLE}={given} {names}; [^\n]*$"):
        claim_gpus(3)
