"""The smoke configuration on a throw-away SLURM cluster of this machine, under everything that happens on clusters."""

import contextlib
import os
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from tests.conftest import wait_until
from tests.workflow.conftest import REPOSITORY, SMOKE, Workspace, smoke

__all__ = ["smoke"]

pytestmark = [pytest.mark.slurm, pytest.mark.usefixtures("cluster")]  # which is looked for first

HERE = Path(__file__).parent
DAEMONS = ("slurmctld", "slurmd", "munged", "sbatch")
# The profile as it is, but for less waiting and more to read.
OPTIONS = (
    *("--workflow-profile", "slurm", "--verbose"),
    *("--slurm-init-seconds-before-status-checks", "1", "--latency-wait", "10"),
)
PATIENCE = 1200  # seconds, for what hangs: a slow machine that also runs other tests takes five minutes for a table
SUP = "results/sups/psmnet/demo/tile32_eps0.02/seed0/sup.safetensors"
RECORDS = "results/evaluations/synthetic_driving/psmnet/demo/perturbed.csv"
TABLE = "results/tables/transfer.csv"
SUP_JOB = "rule_train_sup"
EVERY = 2  # steps between checkpoints
JOBS = 3  # fewer than are ready at the same time


def squeue(*arguments):
    """What SLURM says of the running jobs."""
    command = ["squeue", "--noheader", "--states", "RUNNING", *arguments]
    return subprocess.run(command, capture_output=True, text=True, timeout=60, check=True).stdout.split()


def running():
    """Comments of the running jobs, which name rule and wildcards."""
    return squeue("--format", "%k")


@pytest.fixture(scope="session")
def cluster(tmp_path_factory):
    missing = [name for name in DAEMONS if not shutil.which(name)]
    config = Path("/etc/slurm/slurm.conf")
    foreign = config.exists() and "slurm_up.sh" not in config.read_text()  # ours stays where tests were killed
    if missing or os.getuid() != 0 or foreign:
        pytest.skip("needs Debian's slurm-wlm and munge, root, and a machine without a SLURM of its own")
    folder = tmp_path_factory.mktemp("cluster")
    try:
        subprocess.run([HERE / "slurm_up.sh", folder], check=True, timeout=60)
        yield
    finally:
        subprocess.run([HERE / "slurm_down.sh", folder], check=False, timeout=120)


class ClusterWorkspace(Workspace):
    """A working directory whose jobs run on the cluster."""

    log = "snakemake.log"
    process = None

    def start(self, *arguments, config=SMOKE):
        """Start Snakemake; its output goes to the file ``log``."""
        snakemake = Path(sys.executable).with_name("snakemake")
        command = [snakemake, "--snakefile", REPOSITORY / "Snakefile", *OPTIONS, *arguments, "--configfile", config]
        with (self.folder / self.log).open("w") as output:
            path = os.pathsep.join((str(HERE), os.environ["PATH"]))  # with our sacct
            environment = {**os.environ, "OMP_NUM_THREADS": "1", "PATH": path}
            self.process = subprocess.Popen(
                list(map(str, command)), cwd=self.folder, stdout=output, stderr=subprocess.STDOUT, env=environment
            )
        return self.process

    def take_inputs(self, finished):
        """Copy what SUPs and trainings start from out of a finished run: no jobs for that."""
        for name in ("data", "manifests", "weights"):
            shutil.copytree(finished.folder / "results" / name, self.folder / "results" / name)

    def finish(self, process):
        """Wait for Snakemake; returns its exit code and its output."""
        try:
            code = process.wait(PATIENCE)
        except subprocess.TimeoutExpired:
            process.kill()  # on SIGTERM it would wait for its jobs
            process.wait()
            code = "timeout"
        return code, self.output()

    def checkpoint(self):
        return self.folder / "results/checkpoints/train_sup/psmnet/demo/tile32_eps0.02_seed0.pt"

    def training(self):
        """Process number of the script that optimizes the SUP."""
        scripts = f"{self.folder}/.snakemake/scripts/"
        for entry in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                command = (entry / "cmdline").read_text().split("\0")
                if len(command) == 3 and command[1].startswith(scripts) and command[1].endswith(".train_sup.py"):
                    return int(entry.name)
        raise AssertionError("no SUP is being optimized")

    def output(self):
        return (self.folder / self.log).read_text()

    def kill_what_is_left(self):
        """Kill processes that SLURM ended but lost sight of: it follows parents, and those may die first."""
        for entry in Path("/proc").glob("[0-9]*"):
            with contextlib.suppress(OSError):
                if (entry / "cwd").resolve() == self.folder.resolve():
                    os.kill(int(entry.name), 9)


@pytest.fixture
def workspace(cluster, tmp_path):
    workspace = ClusterWorkspace(tmp_path)
    yield workspace
    if workspace.process:
        workspace.process.kill()
    with contextlib.suppress(subprocess.SubprocessError):
        subprocess.run(["scancel", "--user", "root"], check=False, timeout=60)
    workspace.kill_what_is_left()


def submissions(output, rule):
    """The sbatch calls for a rule, without the wrapped command."""
    calls = [line.split("--wrap=")[0] for line in output.splitlines() if "sbatch call: " in line]
    return [call for call in dict.fromkeys(calls) if f"rule_{rule}" in call]


@pytest.mark.promise
def test_errors_under_a_sup_are_those_of_a_local_run(workspace, smoke):
    code, output = workspace.finish(workspace.start(RECORDS, "--jobs", str(JOBS)))
    assert code == 0, output[-4000:]
    assert workspace.read(RECORDS) == smoke.read(RECORDS)
    assert workspace.read(SUP) == smoke.read(SUP)
    for rule, minutes, memory in (("render_scenes", 60, 2000), ("evaluate_clean", 60, 8000), ("train_sup", 180, 8000)):
        calls = submissions(output, rule)
        assert calls, rule
        for call in calls:
            assert re.search(rf" -p cpu -t {minutes} --mem {memory} .*--cpus-per-task=1 ", call), call
            assert "--gpus" not in call

    # Without Snakemake's records: a newer input sends no job to the queue, and other settings replace the SUP.
    record = SUP.replace(".safetensors", ".json")
    finished = workspace.read(record)
    shutil.rmtree(workspace.folder / ".snakemake")
    (workspace.folder / "results/weights/psmnet/demo.safetensors").touch()
    code, output = workspace.finish(workspace.start(SUP))
    assert (code, len(submissions(output, "train_sup")), workspace.read(record)) == (0, 0, finished), output[-4000:]
    (workspace.folder / "site").mkdir()
    site = "default-resources: {slurm_account: lab, slurm_partition: urgent, runtime: 1}"
    (workspace.folder / "site/config.yaml").write_text(site)
    config = workspace.changed_config(sups__steps=2)
    code, output = workspace.finish(workspace.start(SUP, "--profile", "site", config=config))
    assert code == 0, output[-4000:]
    assert workspace.read(SUP) != smoke.read(SUP)
    (call,) = submissions(output, "train_sup")
    assert re.search("-A '?lab'? +-p urgent -t 180 ", call), "a site's settings hold where we have none"


@pytest.mark.slow
def test_a_table_is_made_with_more_jobs_ready_than_may_be_submitted(workspace, smoke):
    code, output = workspace.finish(workspace.start(TABLE, "--jobs", str(JOBS)))
    assert code == 0, output[-4000:]
    assert workspace.read(TABLE) == smoke.read(TABLE)
    assert len(submissions(output, "evaluate_perturbed")) > JOBS
    assert len(submissions(output, "study_table")) == 1


@pytest.mark.slow
def test_a_sup_killed_by_wall_time_goes_on_and_ends_with_the_same_bytes(workspace, smoke, tmp_path_factory):
    workspace.take_inputs(smoke)
    config = workspace.changed_config(sups__steps=100)
    undisturbed = Workspace(tmp_path_factory.mktemp("undisturbed"))
    process = workspace.start(SUP, config=config)
    wait_until(lambda: workspace.checkpoint().exists())
    os.kill(workspace.training(), signal.SIGSTOP)  # so it cannot end before SLURM ends it
    for job in squeue("--format", "%i"):  # their limit is over; the controller looks every half a minute
        subprocess.run(["scontrol", "update", f"JobId={job}", "EndTime=now"], check=True, timeout=60)
    finished = undisturbed.snakemake(SUP, config=config, cores=1)
    assert finished.returncode == 0, finished.stdout[-4000:]
    code, output = workspace.finish(process)
    assert code == 0, output[-4000:]
    assert "SLURM status is: 'TIMEOUT'" in output
    last_log = workspace.read("logs/train_sup/psmnet/demo/tile32_eps0.02_seed0.log").decode()
    assert int(re.search(r" step (\d+) of ", last_log)[1]) > EVERY  # not from the start
    assert workspace.read(SUP) == undisturbed.read(SUP)
    assert not workspace.checkpoint().exists()


@pytest.mark.slow
def test_a_preempted_sup_is_requeued_on_a_cluster_that_would_end_it(workspace, smoke):
    workspace.take_inputs(smoke)
    process = workspace.start(SUP)
    wait_until(lambda: any(SUP_JOB in comment for comment in running()))
    (job,) = squeue("--format", "%i")
    urgent = ["sbatch", "--wait", "--partition", "urgent", "--exclusive", "--output", "/dev/null", "--wrap", "true"]
    subprocess.run(urgent, check=True, timeout=120)
    state = subprocess.run(["scontrol", "show", "job", job], capture_output=True, text=True, check=True).stdout
    assert "Restarts=1" in state
    subprocess.run(["scontrol", "update", f"JobId={job}", "StartTime=now"], check=True)  # instead of in two minutes
    code, output = workspace.finish(process)
    assert code == 0, output[-4000:]
    assert workspace.read(SUP) == smoke.read(SUP)


@pytest.mark.slow
def test_snakemake_can_be_killed_and_started_again_beside_its_running_jobs(workspace, smoke):
    workspace.take_inputs(smoke)
    process = workspace.start(SUP)
    wait_until(lambda: any(SUP_JOB in comment for comment in running()))
    process.kill()
    process.wait()
    assert running()  # SLURM goes on with them
    unlocked = workspace.snakemake("--unlock")
    assert unlocked.returncode == 0, unlocked.stdout
    code, output = workspace.finish(workspace.start(SUP))
    assert code == 0, output[-4000:]
    wait_until(lambda: not running())
    assert workspace.read(SUP) == smoke.read(SUP)
    again = workspace.snakemake(SUP, "--dry-run")
    assert "Nothing to be done" in again.stdout, again.stdout[-4000:]
