"""Killed runs, full disks, and two runs at a time: nothing is half-written, lost or made twice."""

import os
import pty
import re
import signal
import subprocess
import sys
from contextlib import suppress

import pytest

from supcore.data.file_hashes import known_contents
from supcore.perturbation import StereoPerturbation
from supcore.utils.files import sha256
from tests.conftest import wait_until
from tests.workflow.conftest import Workspace, is_record

pytestmark = [pytest.mark.workflow, pytest.mark.slow]

SUP = "sups/psmnet/demo/tile32_eps0.02/seed0/sup.safetensors"
JOB = "train_sup/psmnet/demo/tile32_eps0.02_seed0"
EVERY, COUNT = 4, 40
# A file size limit in KB. It is larger than logs and rule files, which Snakemake copies, and smaller than a 64 px SUP.
SMALL = 64


@pytest.fixture
def share(tmp_path):
    """Makes working directories, with a ``config``, whose data, weights and SUPs lie in a common folder."""

    def share(name, shared, **changes):
        (tmp_path / name).mkdir()
        workspace = Workspace(tmp_path / name)
        workspace.shared = tmp_path / shared
        workspace.config = workspace.changed_config(pathvars={"shared": str(workspace.shared)}, **changes)
        return workspace

    return share


def waits(log):
    return log.exists() and "running the same job; waiting for it to finish" in log.read_text()


def test_a_run_waits_for_another_and_goes_on_where_that_was_killed(share):
    steps = {"sups__steps": 3 * EVERY, "sups__checkpoint_every": EVERY}
    alone, here, there = (
        share(*names, **steps) for names in (("alone", "own"), ("here", "shared"), ("there", "shared"))
    )
    alone.make(f"{alone.shared}/{SUP}", config=alone.config)
    shared, log, target = here.shared, there.folder / f"logs/{JOB}.log", f"{here.shared}/{SUP}"
    here.make(target, "--omit-from", "train_sup", config=here.config)
    with here.running(target, config=here.config) as first:
        wait_until((shared / f"checkpoints/{JOB}.pt").exists)
        os.killpg(first.pid, signal.SIGSTOP)
        with there.running(target, config=there.config) as second:
            wait_until(lambda: waits(log))
            assert "Directory cannot be locked" in here.snakemake(target, config=here.config).stdout
            assert "waiting for it to finish" in log.read_text().splitlines()[-1], "it did not wait"
            assert second.poll() is None
            os.killpg(first.pid, signal.SIGKILL)
            assert second.wait(timeout=600) == 0, there.output.read_text()[-3000:]
    assert f"step {EVERY} of" not in log.read_text(), "it began anew"
    for file in (SUP, SUP.replace("sup.safetensors", "history.csv"), SUP.replace("sup.", "snapshots.")):
        assert (shared / file).read_bytes() == (alone.shared / file).read_bytes(), file
    assert not list((shared / "checkpoints").rglob("*.pt*"))


def test_one_run_waits_until_another_has_rendered(share):
    """It neither deletes what the other is rendering, as Snakemake does before a job, nor renders it again."""
    splits = {"train": COUNT, "validation": 2, "test": 3}
    one, two = (share(name, "shared", datasets__synthetic_driving__splits=splits) for name in ("one", "two"))
    images, target = one.shared / "data/synthetic_driving", f"{one.shared}/manifests/synthetic_driving/train.csv"
    log = two.folder / "logs/render_scenes/synthetic_driving/train.log"
    with one.running(target, config=one.config) as first:
        wait_until(lambda: list(images.glob(".train.*/**/image_2/*_10.png")))
        os.killpg(first.pid, signal.SIGSTOP)
        assert not (images / "train/image_2").exists()
        with two.running(target, config=two.config) as second:
            wait_until(lambda: waits(log))
            os.killpg(first.pid, signal.SIGCONT)
            ended = [process.wait(timeout=600) for process in (first, second)]
    assert ended == [0, 0], [run.output.read_text()[-2000:] for run in (one, two)]
    assert "another run has finished this job in the meantime" in log.read_text()
    assert len(list(images.glob("train/image_2/*.png"))) == COUNT
    assert all(sha256(file) == digest for file, (_, digest) in known_contents(target).items())
    assert len(known_contents(target)) > COUNT
    assert [path.name for path in images.iterdir()] == ["train"]


def test_a_job_left_behind_publishes_nothing_over_its_successor(workspace):
    """An out-of-memory killer takes Snakemake alone; its job goes on, the next run starts the same one anew."""
    target, log = workspace.folder / "results" / SUP, workspace.folder / f"logs/{JOB}.log"
    long = workspace.changed_config(sups__steps=50_000, sups__checkpoint_every=20)
    with workspace.running(f"results/{SUP}", "--no-hooks", config=long) as first:  # jobs that are forks end with it
        try:
            wait_until(lambda: log.exists() and re.search(r"step \d+ of ", log.read_text()))
            os.kill(first.pid, signal.SIGKILL)  # not its group
            first.wait()
            leftover = target.with_name(".sup.abcd1234.safetensors")
            leftover.touch()
            workspace.make("--unlock")
            assert alive(first.pid)
            short = workspace.changed_config(sups__steps=EVERY, sups__checkpoint_every=EVERY)
            workspace.make(f"results/{SUP}", "--rerun-incomplete", config=short)
            wait_until(lambda: not alive(first.pid))
        finally:
            if alive(first.pid):
                os.killpg(first.pid, signal.SIGKILL)
    assert StereoPerturbation.load(target).train_step == EVERY
    assert not leftover.exists()
    assert not list(workspace.folder.glob("results/checkpoints/**/*.pt"))
    assert "a newer process runs this job" in workspace.output.read_text()


def test_a_full_disk_is_one_line_and_nothing_is_half_written(smoke, tmp_path):
    """Here a quota on the size of files, for two jobs of a finished run that are made again."""
    workspace = smoke.copy(tmp_path)
    files = [f"results/{SUP.replace('tile32', 'tile64')}", "results/evaluations/synthetic_things/aanet/demo/clean.csv"]
    workspace.make(*files)
    finished = [workspace.read(file) for file in files]
    command = workspace.command(*files, "--force", "--keep-going", "--rerun-triggers", "mtime")
    limited = ["bash", "-c", f'ulimit -f {SMALL}; exec "$@" 2>&1', "bash", *command]
    refused = subprocess.run(limited, cwd=tmp_path, stdout=subprocess.PIPE, text=True, check=False)
    assert refused.returncode == 1
    assert sum("File too large" in line for line in refused.stdout.splitlines()) >= len(files), refused.stdout
    assert "Traceback" not in refused.stdout
    hidden = {path.name for path in tmp_path.glob("results/**/.*") if path.is_file() and not is_record(path)}
    assert hidden <= {".snakemake_timestamp"}
    assert [workspace.read(file) for file in files] == finished


def alive(group):
    """Whether a process of the group lives; what has ended and not been waited for does not."""
    listed = subprocess.run(["ps", "-eo", "pgid,stat"], capture_output=True, text=True, check=True).stdout
    return any(row.split()[0] == str(group) and not row.split()[1].startswith("Z") for row in listed.splitlines()[1:])


@pytest.mark.parametrize("program", ["snakemake", "supcore"])
def test_a_closed_terminal_ends_the_run_and_its_jobs_and_leaves_no_lock(workspace, program):
    config = workspace.changed_config(sups__steps=50_000, sups__checkpoint_every=20)
    command = workspace.command(f"results/{SUP}", config=config, cores=1)
    if program == "supcore":
        command = [sys.executable, "-m", "supcore", "run", *command[3:]]
    log = workspace.folder / f"logs/{JOB}.log"
    terminal, its_device = pty.openpty()
    os.set_blocking(terminal, False)

    def attach():
        signal.signal(signal.SIGHUP, signal.SIG_DFL)
        signal.signal(signal.SIGINT, signal.SIG_DFL)
        os.login_tty(its_device)

    def is_optimizing():
        with suppress(BlockingIOError):
            os.read(terminal, 2**16)  # a full terminal would block the run
        return log.exists() and re.search(r"step \d+ of ", log.read_text())

    with subprocess.Popen(command, cwd=workspace.folder, preexec_fn=attach) as run:
        try:
            wait_until(is_optimizing)
            assert list(workspace.folder.glob(".snakemake/locks/*"))
            os.close(terminal)
            wait_until(lambda: not alive(run.pid))
        finally:
            os.close(its_device)
            if alive(run.pid):
                os.killpg(run.pid, signal.SIGKILL)
    assert run.returncode == 1
    assert not list(workspace.folder.glob(".snakemake/locks/*"))
