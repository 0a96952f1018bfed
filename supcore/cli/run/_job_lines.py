"""Print a line for each finished job of ``supcore run``, and name the running jobs while none finishes."""

import logging
import sys
import threading
import time

from snakemake_interface_logger_plugins.common import LogEvent

from supcore.workflow.snakemake_internals import LOGGER

_MOST_NAMED = 4


class JobLines:
    """Within its block, a filter of Snakemake's log.

    Args:
        seconds: of silence before a line. In a long job, they grow to a tenth of the time since the last job ended.
    """

    def __init__(self, seconds: float = 20) -> None:
        self._seconds = seconds
        self._running: dict[int, str] = {}
        self._finished: list[str] = []
        self._last_line = self._last_job = time.monotonic()
        self._ended = threading.Event()

    def __enter__(self) -> None:
        LOGGER.addFilter(self)
        threading.Thread(target=self._break_silence, daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self._ended.set()
        LOGGER.removeFilter(self)

    def filter(self, record: logging.LogRecord) -> bool:
        """Follow the jobs; every record passes."""
        details = vars(record)
        match details.get("event"):
            case LogEvent.JOB_INFO:
                wildcards = dict(details.get("wildcards") or {})
                self._running[details["jobid"]] = " ".join([details["rule_name"], *wildcards.values()])
            case LogEvent.JOB_ERROR:
                self._running.pop(details["jobid"], None)
            case LogEvent.JOB_FINISHED:
                self._finished.append(self._running.pop(details["job_id"], "a job"))
            case LogEvent.PROGRESS:
                self._print(f"{details['done']} of {details['total']} jobs done: {', '.join(self._finished)}")
                self._finished.clear()
                self._last_job = time.monotonic()
        return True

    def _break_silence(self) -> None:
        while not self._ended.wait(self._seconds / 10):
            now = time.monotonic()
            names = list(self._running.values())
            if names and now - self._last_line >= max(self._seconds, (now - self._last_job) / 10):
                more = f", and {len(names) - _MOST_NAMED} more" if len(names) > _MOST_NAMED else ""
                self._print(f"at work: {', '.join(names[:_MOST_NAMED])}{more}")

    def _print(self, text: str) -> None:
        self._last_line = time.monotonic()
        print(f"{time.strftime('%H:%M:%S')} {text}", file=sys.stderr, flush=True)
