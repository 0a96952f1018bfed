"""A scratch folder is gone after its block, however that ends."""

import os
import signal
import subprocess
import sys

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
