"""What makes the jobs of a run end sooner."""

import os
import platform
import subprocess
import sys

import pytest

from supcore.workflow.jobs import malloc_settings
from supcore.workflow.planning.priorities import evaluation_priority


def test_long_evaluations_come_after_other_jobs_and_before_short_ones():
    assert 0 > evaluation_priority("theirs.onnx") > evaluation_priority("psmnet") > evaluation_priority("anynet")
    assert evaluation_priority("psmnet") > evaluation_priority("aanet")  # whose time is only guessed
    assert evaluation_priority("rtstereonet") > evaluation_priority("theirs.onnx", is_further=True)


PAGE_FAULTS = """
import resource, runpy
runpy.run_path({file!r})["keep_freed_memory"](of_any_size={of_any_size})
for _ in range(2):
    before = resource.getrusage(resource.RUSAGE_SELF).ru_minflt
    b"x" * 40_000_000
print(resource.getrusage(resource.RUSAGE_SELF).ru_minflt - before)
"""


@pytest.mark.skipif(platform.libc_ver()[0] != "glibc", reason="needs glibc")
@pytest.mark.parametrize(
    ("of_any_size", "environment", "is_kept"),
    [(True, {}, True), (False, {}, False), (True, {"MALLOC_TRIM_THRESHOLD_": "100000"}, False)],
)
def test_a_freed_block_serves_again(of_any_size, environment, is_kept):
    plain = {name: value for name, value in os.environ.items() if "MALLOC" not in name and name != "GLIBC_TUNABLES"}
    program = PAGE_FAULTS.format(file=malloc_settings.__file__, of_any_size=of_any_size)
    done = subprocess.run(
        [sys.executable, "-c", program], env={**plain, **environment}, capture_output=True, text=True, check=True
    )
    assert (int(done.stdout) < 10) == is_kept
