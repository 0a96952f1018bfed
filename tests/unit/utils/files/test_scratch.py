"""A scratch folder is gone after its block, however that ends."""

import os
import signal
import subprocess
import sys

from supcore.utils.files.scratch import scratch_folder

PROGRAM = """
import os, signal
from supcore.utils.files.scratch import scratch_folder
with scratch_folder() as outer, scratch_folder() as inner:
    (outer / "checkpoint").touch()
    (inner / "copy").touch()
    os.kill(os.getpid(), signal.SIGTERM)
"""


def test_sigterm_removes_nested_folders_and_still_ends_the_process(tmp_path):
    done = subprocess.run([sys.executable, "-c", PROGRAM], env=os.environ | {"TMPDIR": str(tmp_path)}, check=False)
    assert (done.returncode, list(tmp_path.iterdir())) == (-signal.SIGTERM, [])


def test_the_folders_of_a_killed_process_are_removed_later_and_no_others(tmp_path, monkeypatch):
    (tmp_path / "supcore-data").mkdir()
    killed = PROGRAM.replace("SIGTERM", "SIGKILL")
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    with scratch_folder() as in_use:
        subprocess.run([sys.executable, "-c", killed], env=os.environ | {"TMPDIR": str(tmp_path)}, check=False)
        assert len(list(tmp_path.iterdir())) == 4
        with scratch_folder() as new:
            assert set(tmp_path.iterdir()) == {tmp_path / "supcore-data", in_use, new}
