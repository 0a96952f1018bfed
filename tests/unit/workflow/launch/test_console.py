"""The progress of running jobs is read from their logs."""

import pytest

from supcore.utils.runtime.progress import StepProgress
from supcore.workflow.launch.console import latest_progress, status_lines

NOTE = "loss 1.2000, clipped 40.9 %, D1 vs ground truth {} %, vs clean 60.12 %"


@pytest.mark.parametrize(
    ("note", "error"),
    [
        (NOTE.format("71.28"), "D1 71.3 %"),
        (NOTE.replace("vs ground truth {} %, ", ""), "D1 60.1 % against the clean prediction"),
        (NOTE.format("71.28") + ", within 3 px of the target 12.34 %", "12.3 % on target"),
    ],
)
def test_the_latest_step_is_shown_with_the_latest_validation(note, error):
    messages = ["resuming from step 7"]
    progress = StepProgress(64, "SUP", messages.append, seconds=0, clock=iter(range(100)).__next__)
    assert latest_progress(messages) == ""
    progress(8)
    assert latest_progress(messages) == "step 8 of 64"
    progress(16, NOTE.format("5.00"))
    progress(24, note)
    assert latest_progress(messages) == f"step 24 of 64, {error}"
    progress(25)
    assert latest_progress([*messages, "warning: anything"]) == f"step 25 of 64, {error} at step 24"

    progress(26, stage="round 2 of 5 (contenders)")
    assert latest_progress(messages) == f"step 26 of 64 in round 2 of 5 (contenders), {error} at step 24"


def test_an_update_names_few_jobs_and_ignores_absent_logs_and_unfinished_lines(tmp_path):
    running = {str(tmp_path / f"{number}.log"): f"job {number}" for number in range(9)}
    for number in (0, 2, 8):
        (tmp_path / f"{number}.log").write_text("10:00:00 pair 3 of 40\n10:01:00 pair 5 of 4")
    assert status_lines(running) == ["job 0: pair 3 of 40", "job 2: pair 3 of 40", "running: job 1, job 3, 5 more"]
    assert status_lines({}) == []
