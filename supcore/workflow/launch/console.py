"""Print the progress, main results and warnings of running jobs on the console.

Jobs may run on other machines, so this information is read from their log files. A log line that begins with
``result:`` is printed when its job ends. Progress is parsed from the lines that :mod:`supcore.utils.runtime.progress`
writes.
"""

import os
import re
import sys
import tempfile
import threading
import time
from pathlib import Path
from typing import IO

from supcore.workflow.jobs.job_log import FOLLOWED
from supcore.workflow.snakemake_internals import LOGGER, Invocation, PlannedJob

_MOST_NAMED = 4  # the maximum number of jobs named in one progress update
_SHORTEST_PAUSE = 20.0  # seconds between two updates
_LONGEST_PAUSE = 300.0
_QUIET = re.compile(r"-q|--quiet(=.*)?")

_PROGRESS = re.compile(r"(?:step|pair) (?P<done>\d+)(?: of \d+)?")
_ROUND = re.compile(r" in round \d+ of \d+ \(\w+\)| in the continuation")
# Matches the validation metrics that `validation_note` in workflow_scripts/train_sup.py writes to the log.
_VALIDATION = re.compile(
    r"D1 (?:vs ground truth (?P<truth>\S+) %, )?vs clean (?P<clean>\S+) %"
    r"(?:, within 3 px of the target (?P<target>\S+) %)?"
)


class JobConsole:
    """Prints the progress of the jobs of one Snakemake invocation.

    Under plain ``snakemake`` on one machine, the jobs print their own logs, so only repeated warnings are suppressed.
    """

    def __init__(self, call: Invocation) -> None:
        self._call = call
        self._reads_logs = False
        self._is_remote = False
        self._running: dict[str, str] = {}  # job names by log path, least recently reported first
        self._warnings: set[str] = set()
        self._warnings_file: IO[bytes] | None = None
        self._last_update = self._last_end = time.monotonic()
        self._lock = threading.Lock()
        call.around_each_job(self._start, self._end)
        call.after_each_job(self._finish)

    def begin(self) -> None:
        """Start reporting progress. Call this method before the first job, unless this is a dry run."""
        self._is_remote = self._call.local_limit("_cores") is None
        self._reads_logs = self._is_remote or FOLLOWED in os.environ
        self._last_update = self._last_end = time.monotonic()
        if not self._reads_logs:
            # The file is deleted when this process ends. See `open_log`.
            self._warnings_file = tempfile.NamedTemporaryFile(prefix="supcore-warnings-")  # noqa: SIM115
            os.environ["SUPCORE_SHOWN_WARNINGS"] = self._warnings_file.name
        elif not any(map(_QUIET.fullmatch, self._call.arguments)):
            threading.Thread(target=self._update_regularly, daemon=True).start()

    def _start(self, job: PlannedJob) -> None:
        if self._reads_logs and job.log:
            with self._lock:
                self._running[job.log] = _name(job)

    def _end(self, job: PlannedJob) -> None:
        with self._lock:
            self._running.pop(job.log or "", None)
            self._last_update = self._last_end = time.monotonic()

    def _finish(self, job: PlannedJob) -> None:
        self._end(job)
        if not self._reads_logs or not job.log:
            return
        for message in read_messages(job.log):
            if message.startswith("result: "):
                LOGGER.info(f"{_name(job)}: {message.removeprefix('result: ')}")
            elif message.startswith("warning: ") and self._is_remote and message not in self._warnings:
                self._warnings.add(message)  # local jobs print their warnings themselves
                LOGGER.warning(f"{message} ({job.log})")

    def _update_regularly(self) -> None:
        """Print progress updates periodically. The interval grows to a tenth of the time since the last job ended."""
        while True:
            time.sleep(_SHORTEST_PAUSE / 10)
            now = time.monotonic()
            pause = min(max(_SHORTEST_PAUSE, (now - self._last_end) / 10), _LONGEST_PAUSE)
            if now - self._last_update < pause:
                continue
            self._last_update = now
            with self._lock:
                running = dict(self._running)
                for log in list(running)[:_MOST_NAMED]:  # the other jobs come first in the next update
                    self._running[log] = self._running.pop(log)
            for line in status_lines(running):
                print(f"{time.strftime('%H:%M:%S')} {line}", file=sys.stderr, flush=True)


def _name(job: PlannedJob) -> str:
    return " ".join([job.rule_name, *job.wildcards.values()])


def status_lines(running: dict[str, str]) -> list[str]:
    """Return a status line for each of the first few jobs that reports progress, and one line for all other jobs.

    Args:
        running: the name of each job by the path of its log.
    """
    lines = []
    silent_jobs = []
    for log, name in list(running.items())[:_MOST_NAMED]:
        progress = latest_progress(read_messages(log))
        if progress:
            lines.append(f"{name}: {progress}")
        else:
            silent_jobs.append(name)
    if len(running) > _MOST_NAMED:
        silent_jobs.append(f"{len(running) - _MOST_NAMED} more")
    if silent_jobs:
        lines.append(f"running: {', '.join(silent_jobs)}")
    return lines


def read_messages(log: str) -> list[str]:
    """Read the complete lines of a job's log, without timestamps. Return [] if the log cannot be read yet."""
    try:
        text = Path(log).read_text(encoding="utf-8", errors="replace")
    except OSError:
        return []
    return re.findall(r"^\d\d:\d\d:\d\d (.*)\n", text, re.MULTILINE)


def latest_progress(messages: list[str]) -> str:
    """Summarize the latest logged step and validation, as in ``step 24 of 64, D1 71.3 %``; "" if there is no step."""
    latest = None
    text = ""
    for message in reversed(messages):
        progress = _PROGRESS.match(message)
        if progress is None:
            continue
        if latest is None:
            latest = progress
            text = progress[0] + "".join(_ROUND.findall(message))
        validation = _VALIDATION.search(message)
        if validation:
            earlier_step = "" if progress["done"] == latest["done"] else f" at step {progress['done']}"
            return f"{text}, {_main_error(validation)}{earlier_step}"
    return text


def _main_error(validation: re.Match[str]) -> str:
    """Format the main metric of a validation log line: the percentage on target, or D1."""
    if validation["target"]:
        return f"{float(validation['target']):.1f} % on target"
    if validation["truth"] is None:
        return f"D1 {float(validation['clean']):.1f} % against the clean prediction"
    return f"D1 {float(validation['truth']):.1f} %"
