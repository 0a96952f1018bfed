"""Running the workflow as a user does, in a folder of its own, without waiting for Python's imports each time."""

import io
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import traceback
from collections import Counter
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from functools import cache
from importlib import import_module
from pathlib import Path
from uuid import uuid4

import pytest
import yaml
from filelock import FileLock
from snakemake import cli

from supcore.cli.main import main as supcore
from supcore.workflow.fingerprints.planner import end_runs
from tests.configurations import REPOSITORY
from tests.workflow import warm_python

SMOKE, SMOKE_STUDIES = (REPOSITORY / f"tests/workflow/config/{name}.yaml" for name in ("smoke", "smoke_studies"))
# Of a training and of a fine-tuning.
_RECIPE = {
    "datasets": [{"dataset": "synthetic_driving", "split": "train"}],
    "crop_size": [64, 128],
    "batch": 2,
    "epochs": 1,
    "schedule": "piecewise",
    "learning_rates": [1e-4, 1e-5],
    "change_at": [1],
}
FINETUNING = _RECIPE | {
    "start": {"network": "psmnet", "weights": "demo"},
    "sups": {"sources": ["psmnet", "aanet"], "sizes": ["tile32"], "epsilons": [0.02]},
    "validation": {"dataset": "synthetic_driving", "split": "validation"},
}
TRAINING = _RECIPE | {"validation": [{"dataset": "synthetic_driving", "split": "validation"}]}


@cache
def warm_up():
    """Plan once in this process: its forks find the modules imported."""
    path, unseen = sys.path.copy(), io.StringIO()
    with tempfile.TemporaryDirectory() as folder, redirect_stdout(unseen), redirect_stderr(unseen):
        _main(["--snakefile", str(REPOSITORY / "Snakefile"), "--dry-run", "--quiet", "all", "--directory", folder])
        end_runs()
    sys.path[:] = path


@cache
def warm_interpreter():
    """The interpreter of jobs; one server for all processes of pytest-xdist, which end together."""
    run = os.environ.get("PYTEST_XDIST_TESTRUNUID") or uuid4().hex
    program = Path(tempfile.gettempdir(), f"warm-{run[:12]}", "python")  # the path of a socket must be short
    program.parent.mkdir(mode=0o700, exist_ok=True)
    with FileLock(program.with_name("lock")):
        if not program.exists():
            warm_python.start(str(REPOSITORY), program)
    return str(program)


def _main(arguments, main=cli.main):
    """A command line, by default Snakemake's own; returns its exit status."""
    sys.argv = ["snakemake", *arguments]
    try:
        main(arguments)
    except SystemExit as end:
        return end.code
    except BaseException:
        traceback.print_exc()
    return 1


def forked_snakemake(folder, arguments, log=None, repository=REPOSITORY, main=cli.main):
    """Run ``snakemake`` in a fork of this process; returns the finished process with all its output in ``stdout``.

    Args:
        folder: where it runs.
        arguments: of the command line.
        log: path of a file for the output, to read while it runs.
        repository: another copy, whose package is imported anew.
        main: takes the command line: that of the command ``supcore`` runs Snakemake, too.
    """
    interpreter = warm_interpreter() if repository == REPOSITORY else sys.executable
    warm_up()
    with log.open("w+") if log else tempfile.TemporaryFile("w+") as output:
        child = os.fork()
        if child == 0:
            for stream in (1, 2):
                os.dup2(output.fileno(), stream)
            sys.stdout, sys.stderr = (os.fdopen(stream, "w", buffering=1) for stream in (1, 2))
            os.environ.update(OMP_NUM_THREADS="1", PYTHONPATH=str(repository))
            if repository != REPOSITORY:
                sys.path.insert(0, str(repository))
                for name in [name for name in sys.modules if name.partition(".")[0] == "supcore"]:
                    del sys.modules[name]
            os.chdir(folder)
            sys.executable = interpreter
            status = _main(arguments, main)
            try:
                import_module(end_runs.__module__).end_runs()  # `os._exit` skips the exit handlers
            except BaseException:  # the fork must never return to its caller
                traceback.print_exc()
                status = 1
            sys.stdout.flush()
            os._exit(status)
        _, status = os.waitpid(child, 0)
        output.seek(0)
        return subprocess.CompletedProcess(arguments, os.waitstatus_to_exitcode(status), output.read())


class Plan:
    """What a run would do.

    Attributes:
        text: what Snakemake says about it.
        rules: number of jobs by rule.
        inputs: of every file that is missing, those inputs that other jobs make first.
    """

    def __init__(self, text):
        self.text = text
        self.rules = Counter({rule: int(count) for rule, count in re.findall(r"^(\w+) +(\d+)$", text, re.MULTILINE)})
        del self.rules["total"]
        reasons = re.findall(r"Missing output files: ([^;\n]+)(?:; Input files updated by another job: (.+))?", text)
        self.inputs = {
            out: set(filter(None, inputs.split(", "))) for outs, inputs in reasons for out in outs.split(", ")
        }


class Workspace:
    """A working directory for the repository's workflow, or for that of another copy."""

    def __init__(self, folder, repository=REPOSITORY):
        self.folder, self.repository = folder, repository

    def snakemake(self, *arguments, config=SMOKE, cores=2, log=None):
        """Run Snakemake here; returns the finished process with all its output in ``stdout``.

        Args:
            arguments: of the command line.
            config: path of a configuration, from the folder or absolute, or several of them.
            cores: for jobs.
            log: path of a file for the output, to read while it runs.
        """
        command = self.command(*arguments, config=config, cores=cores)
        return forked_snakemake(self.folder, command[1:], log, self.repository)

    def make(self, *targets, **options):
        """Run Snakemake, which must succeed; returns its output."""
        finished = self.snakemake(*targets, **options)
        assert finished.returncode == 0, finished.stdout[-4000:]
        return finished.stdout

    def plan(self, *arguments, **options):
        """What a run would do."""
        return Plan(self.make("--dry-run", *arguments, "--quiet", "host", **options))

    @contextmanager
    def running(self, *arguments, **options):
        """Snakemake and its jobs, as users have them, in a process group of their own; ``output`` has what they say."""
        with self.output.open("w") as output:
            process = subprocess.Popen(
                self.command(*arguments, **options), cwd=self.folder, stdout=output,
                stderr=subprocess.STDOUT, start_new_session=True, env={**os.environ, "OMP_NUM_THREADS": "1"},
            )  # fmt: skip
            try:
                yield process
            finally:
                if process.poll() is None:
                    os.killpg(process.pid, signal.SIGKILL)
                    process.wait()

    @property
    def output(self):
        return self.folder / "output.txt"

    def command(self, *arguments, config=SMOKE, cores=2):
        """The command line that :meth:`snakemake` runs in the folder."""
        snakemake = Path(sys.executable).with_name("snakemake")
        command = [snakemake, "--snakefile", self.repository / "Snakefile", "--cores", str(cores), *arguments]
        command += ["--configfile", *([config] if isinstance(config, str | Path) else config)]
        return list(map(str, command))

    def changed_config(self, **changes):
        """Path of a copy of the smoke configuration with changes, as ``sups__epsilons=[0.5]``."""
        config = yaml.safe_load(SMOKE.read_text())
        for key, value in changes.items():
            *parents, last = key.split("__")
            place = config
            for parent in parents:
                place = place[parent]
            place[last] = value
        path = self.folder / "changed.yaml"
        path.write_text(yaml.safe_dump(config, sort_keys=False))
        return str(path)

    def read(self, path):
        return (self.folder / path).read_bytes()

    def copy(self, folder, **options):
        """Another working directory with the files of this one."""
        passing = shutil.ignore_patterns("locks", "scripts")  # of another test that runs here now
        shutil.copytree(self.folder, folder, symlinks=True, dirs_exist_ok=True, ignore=passing)
        return Workspace(folder, **options)


def is_record(hidden):
    """Whether a hidden file is the record of a result beside it, and so no leftover."""
    return hidden.suffix == ".json" and hidden.with_name(hidden.stem[1:]).exists()


def copy_repository(folder):
    """Copy what the workflow needs to run."""
    compiled = shutil.ignore_patterns("__pycache__", "*.so")
    for name in ("rules", "workflow_scripts", "report", "supcore", "config", "resources", "profiles", "envs"):
        shutil.copytree(REPOSITORY / name, folder / name, ignore=compiled)
    shutil.copy(REPOSITORY / "Snakefile", folder)


@pytest.fixture
def workspace(tmp_path):
    return Workspace(tmp_path)


@pytest.fixture(scope="session")
def smoke(tmp_path_factory):
    """A finished ``supcore run`` of the smoke configuration, with a bundle; one for all processes of pytest-xdist.

    What it said is in ``output``. Several runs of pytest share it in the folder SMOKE_RUN.
    """
    folder = tmp_path_factory.getbasetemp()
    if "PYTEST_XDIST_WORKER" in os.environ:
        folder = folder.parent
    folder = Path(os.environ.get("SMOKE_RUN", folder))
    workspace_folder, finished = folder / "smoke run", folder / "smoke.finished"  # the space is on purpose
    with FileLock(folder / "smoke.lock"):
        workspace_folder.mkdir(exist_ok=True)
        workspace = Workspace(workspace_folder)
        if not finished.exists():
            command = ["run", "--cores", "2", "--configfile", str(SMOKE)]
            done = forked_snakemake(workspace.folder, command, workspace.output, main=supcore)
            assert done.returncode == 0, done.stdout[-4000:]
            workspace.make("results/bundle.zip")
            finished.touch()
    return workspace
