"""Print a line for each finished job of ``supcore run``. The workflow itself reports the progress of running jobs."""

import logging
import sys
import time

from snakemake_interface_logger_plugins.common import LogEvent

from supcore.workflow.snakemake_internals import LOGGER


class JobLines:
    """Context manager that installs a filter on Snakemake's logger to print a line for each finished job."""

    def __init__(self) -> None:
        self._running: dict[int, str] = {}
        self._finished: list[str] = []

    def __enter__(self) -> None:
        LOGGER.addFilter(self)

    def __exit__(self, *_: object) -> None:
        LOGGER.removeFilter(self)

    def filter(self, record: logging.LogRecord) -> bool:
        """Track started and finished jobs, and print the progress. Always return True, so that no record is dropped."""
        details = vars(record)
        match details.get("event"):
            case LogEvent.JOB_INFO:
                wildcards = dict(details.get("wildcards") or {})
                self._running[details["jobid"]] = " ".join([details["rule_name"], *wildcards.values()])
            case LogEvent.JOB_FINISHED:
                self._finished.append(self._running.pop(details["job_id"], "a job"))
            case LogEvent.PROGRESS:
                line = f"{details['done']} of {details['total']} jobs done: {', '.join(self._finished)}"
                print(f"{time.strftime('%H:%M:%S')} {line}", file=sys.stderr, flush=True)
                self._finished.clear()
        return True
