"""A job runs once, an error that the user can fix is one line, and tables warn of results made in different ways."""

import errno
import fcntl
import json
import logging
import multiprocessing
import os
import re
import shutil
import subprocess
import sys
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from types import SimpleNamespace

import cv2
import numpy as np
import pytest
import torch
from snakemake.iocontainers import Namedlist

from supcore import __version__
from supcore.errors import SupError
from supcore.evaluation import display_names
from supcore.utils.cache.compute_once import lock_job
from supcore.utils.runtime import provenance
from supcore.workflow.console import is_new_warning, sharing_warnings
from supcore.workflow.jobs.job import Job, job
from supcore.workflow.jobs.job_errors import explain_error, note_lasting_error
from supcore.workflow.jobs.tables import note_backends, warn_of_precisions


# ---- a job runs once -------------------------------------------------------------------------------------------------
def run_job(folder, params, attempt):
    """Run a job that makes a file and a folder; returns whether it did, or ended because the results were there."""
    os.chdir(folder)
    snakemake = SimpleNamespace(
        rule="make",
        input=Namedlist(fromdict={"data": "input"}),
        output=Namedlist(fromdict={"file": "made", "folder": "folder", "provenance": "made.json"}),
        params=Namedlist(fromdict=params | {"unhashed": [name for name in params if name.startswith("checkpoint")]}),
        wildcards={},
        log=["log"],
        config={"mode": "corrected"},
        resources={"attempt": attempt},
    )
    try:
        with job(snakemake):
            Path("made").write_text("made")
            Path("folder").mkdir(exist_ok=True)
            return True
    except SystemExit as end:
        if end.code:
            raise
        assert "another run has finished this job in the meantime" in Path("log").read_text()
    return False


def test_a_job_prints_the_names_of_the_configuration(tmp_path, monkeypatch):
    monkeypatch.setattr(display_names, "CHOSEN", {})
    for name in ("supcore", "py.warnings"):  # a job keeps its handlers until its process ends
        monkeypatch.setattr(logging.getLogger(name), "handlers", [])
    nothing = Namedlist()
    settings = {"mode": "corrected", "names": {"psmnet": "Ours"}}
    snakemake = SimpleNamespace(
        rule="draw",
        input=nothing,
        output=nothing,
        params=nothing,
        wildcards={},
        log=[tmp_path / "log"],
        config=settings,
    )
    with job(snakemake):
        assert display_names.display_name("psmnet") == "Ours"


def test_the_jobs_of_a_run_show_each_warning_once():
    messages = ["warning: far apart", "Warning: far apart", "warning: far apart", "warning: another"]
    for _ in range(2):
        with sharing_warnings():
            assert list(map(is_new_warning, messages)) == [True, False, False, True]


def job_runs(folder, attempt=1, **changed_params):
    """:func:`run_job` in a process of its own, because a job may end its process."""
    params = {"size": [1, 2], "checkpoint": "job.pt"} | changed_params
    with ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as process:
        return process.submit(run_job, folder, params, attempt).result()


@pytest.fixture(scope="module")
def finished_job(tmp_path_factory):
    folder = tmp_path_factory.mktemp("finished")
    (folder / "input").write_text("data")
    assert job_runs(folder)
    return folder


@pytest.fixture
def folder(finished_job, tmp_path):
    """A copy of the folder of a job that has ended."""
    return shutil.copytree(finished_job, tmp_path / "made")


def test_a_finished_job_does_not_run_again(folder):
    times = {path.name: path.stat().st_mtime_ns for path in folder.glob("made*")}
    assert not job_runs(folder)
    assert {path.name: path.stat().st_mtime_ns for path in folder.glob("made*")} == times
    assert sorted(path.name for path in folder.iterdir()) == ["folder", "input", "log", "made", "made.json"]


@pytest.mark.parametrize(
    "change",
    [
        lambda folder: (folder / "made").unlink(),
        lambda folder: (folder / "folder").rmdir(),
        lambda folder: (folder / "made.json").unlink(),
        lambda folder: (folder / "made.json").write_text("{}"),
        lambda folder: (folder / "made").write_text("{}"),
        lambda folder: (folder / "input").write_text("{}"),
    ],
    ids=["no file", "no folder", "no record", "another record", "another file", "another input"],
)
def test_a_job_runs_again_for_a_result_that_is_incomplete_or_another(folder, change):
    change(folder)
    assert job_runs(folder)


@pytest.mark.parametrize("params", [{"size": [1, 3]}, {"checkpoint": None}], ids=["another size", "no checkpoint"])
def test_a_job_runs_again_with_other_params_or_without_a_checkpoint(folder, params):
    assert job_runs(folder, **params)


def test_a_job_runs_with_a_warning_where_nothing_can_be_locked(tmp_path, monkeypatch, caplog):
    def refuse(*_):
        raise OSError(errno.ENOLCK, "No locks available")

    monkeypatch.setattr(fcntl, "flock", refuse)
    with lock_job(tmp_path / "job.pt"):
        pass
    assert "job.pt.lock: cannot be locked (No locks available); do not run the same job concurrently" in caplog.text
    assert not list(tmp_path.iterdir())


# ---- errors that the user can fix ------------------------------------------------------------------------------------
def file_error(number):
    """What Python raises if the system refuses to write a file."""
    return OSError(number, "what the system says", "results/a.csv")


REMEDIES = {
    errno.ENOSPC: "free space",
    errno.EDQUOT: "free space",
    errno.EROFS: "free space, fix the permissions",
    errno.EACCES: "free space, fix the permissions",
    errno.EIO: "free space",
    errno.EMFILE: "raise the limit of open files",
    errno.ENAMETOOLONG: "choose shorter names",
}


@pytest.mark.parametrize("number", REMEDIES, ids=errno.errorcode.get)
def test_an_error_of_the_system_that_the_user_can_fix_is_one_line(number):
    line = explain_error(file_error(number))
    assert line.startswith(f"results/a.csv: what the system says; {REMEDIES[number]}")
    assert "\n" not in line


def test_an_error_of_the_library_is_its_message():
    assert explain_error(SupError("a.png: missing; check the path")) == "a.png: missing; check the path"


@pytest.mark.parametrize("error", [file_error(errno.ENOENT), file_error(errno.EINVAL), ValueError("x"), KeyError(3)])
def test_other_errors_are_not_explained(error):
    assert explain_error(error) is None


def test_a_full_disk_counts_behind_any_error():
    error = AttributeError("of a writer that closes its file")
    error.__context__ = file_error(errno.ENOSPC)
    assert "what the system says" in explain_error(error)
    error.__context__ = file_error(errno.EACCES)
    assert explain_error(error) is None


PETABYTE = 1 << 50  # beyond the addresses of a process


def opencv_runs_out_of_memory():
    cv2.copyMakeBorder(np.zeros((1, 1, 4), np.float64), 0, 1 << 27, 0, 1 << 27, cv2.BORDER_CONSTANT)


def a_reader_takes_it_for_damage():
    try:
        bytearray(PETABYTE)
    except Exception as error:
        raise SupError("a.npy: damaged; delete it") from error


def the_gpu_runs_out_of_memory():
    raise torch.OutOfMemoryError("CUDA out of memory. Tried to allocate 2.00 GiB.\nSee the documentation.")


def the_system_maps_no_memory():
    raise OSError(errno.ENOMEM, "Cannot allocate memory")


@pytest.mark.parametrize(
    "use_too_much",
    [
        lambda: bytearray(PETABYTE),
        lambda: np.zeros(PETABYTE, np.uint8),
        lambda: torch.zeros(PETABYTE, dtype=torch.uint8),
        opencv_runs_out_of_memory,
        a_reader_takes_it_for_damage,
        the_system_maps_no_memory,
    ],
)
def test_missing_memory_is_one_line_with_the_remedy(use_too_much):
    with pytest.raises(Exception) as caught:  # noqa: PT011, of many types
        use_too_much()
    remedy = "lower the batch or the image_size, or raise resources.mem_mb"
    assert re.fullmatch(rf"out of memory \(.+\); {re.escape(remedy)}", explain_error(caught.value))


SHARING_JOB = """
from types import SimpleNamespace
from snakemake.iocontainers import Namedlist
from supcore.workflow.jobs.job import job

class OutOfMemoryError(MemoryError):
    pass

files = {name: Namedlist() for name in ("input", "output", "params")}
more = {"wildcards": {}, "log": ["log"], "config": {"mode": "corrected"}, "resources": {"gpu_mem_mb": 1000}}
with job(SimpleNamespace(rule="make", **files, **more)) as running:
    print(running.gpu_slots, flush=True)
    raise OutOfMemoryError("CUDA out of memory")
"""


def test_a_job_that_exceeds_its_share_of_a_gpu_starts_again_with_all_of_it(tmp_path):
    environment = os.environ | {"SUPCORE_SHAREABLE_MB": "24000"}
    command = [sys.executable, "-c", SHARING_JOB]
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stdout.split()) == (1, ["1", "8"]), done.stderr


def test_a_job_on_a_full_gpu_is_not_tried_again(folder):
    """More host memory, for which another attempt asks, would not help."""
    with pytest.raises(torch.OutOfMemoryError) as caught:
        the_gpu_runs_out_of_memory()
    error = explain_error(caught.value, "evaluate_clean")
    assert "the GPU is out of memory (CUDA out of memory" in error
    assert "lower evaluation.batch or image_size" in error

    (folder / "made").unlink()  # so that there is something to do
    note_lasting_error(folder / "log", error)
    with pytest.raises(SystemExit):
        job_runs(folder, attempt=2)
    assert (folder / "log").read_text().partition(" ")[2] == f"error: {error}\n"
    assert job_runs(folder, attempt=1)  # of a new run, on a free GPU, say


def test_a_job_that_waits_too_long_names_the_other_one(tmp_path, caplog):
    caplog.set_level("INFO")
    holder = f"process {os.getpid()} on "
    waiting = lock_job(tmp_path / "job.pt", minutes=0.01)
    with (
        lock_job(tmp_path / "job.pt"),
        pytest.raises(SupError, match=f"{holder}.* running the same job; retry"),
        waiting,
    ):
        pass
    assert holder in caplog.text


# ---- provenance ------------------------------------------------------------------------------------------------------
@pytest.mark.parametrize(("commit", "shown"), [("1a2b", {"commit": "1a2b"}), (None, {"version": __version__})])
def test_a_page_shows_the_commit_or_else_the_version(monkeypatch, commit, shown):
    monkeypatch.setattr(provenance, "git_commit", lambda: commit)
    assert provenance.code_version() == shown


def test_a_table_of_results_by_different_operators_says_so(tmp_path, caplog):
    """The last two of the records do not say their operators: one has no provenance, the other none with a device."""
    a, b, c, d, e = (str(tmp_path / f"{name}.csv") for name in "abcde")
    for records, content in {
        a: {"device": {"deform_conv_backend": "cpp"}},
        b: {"device": {"deform_conv_backend": "torch"}},
        c: {"device": {"deform_conv_backend": "cpp"}},
        d: {},
    }.items():
        Path(records).with_suffix(".json").write_text(json.dumps(content))

    running = Job(logging.getLogger("supcore"))
    note_backends(running, [a, c])
    assert caplog.text == ""
    note_backends(running, [a, b, c, d, e])
    assert running.settings == {"deform_conv_backends": {"cpp": 2, "torch": 1, "unknown": 2}}
    (line,) = caplog.messages
    assert f"cpp (2, e.g. {a}), torch (1, e.g. {b}), unknown (2, e.g. {d})" in line


def test_a_table_of_sups_made_in_two_precisions_says_so(tmp_path):
    records = []
    for name, precision in {"a": "bfloat16", "b": "bfloat16", "c": "float32"}.items():
        sup = tmp_path / name / "sup.safetensors"
        sup.parent.mkdir()
        sup.with_suffix(".json").write_text(json.dumps({"device": {"precision": precision}}))
        precisions = provenance.sup_precisions([sup, tmp_path / "absent.safetensors"])
        assert precisions == [precision]

        # The records of an evaluation under this SUP.
        records.append(tmp_path / f"{name}.csv")
        (tmp_path / f"{name}.json").write_text(json.dumps({"settings": {"sup_precisions": precisions}}))

    running = Job(logging.getLogger("supcore"))
    warn_of_precisions(running, records[:2])
    assert running.settings == {}
    warn_of_precisions(running, records)
    assert len(running.settings["warnings"]) == 1
