"""Print a line for each finished job of ``supcore run``. The workflow itself reports on the running ones."""

import logging
import sys
import time

from snakemake_interface_logger_plugins.common import LogEvent

from supcore.workflow.snakemake_internals import LOGGER


class JobLines:
    """Within its block, a filter of Snakemake's log."""

    def __init__(self) -> None:
        self._running: dict[int, str] = {}
        self._finished: list[str] = []

    def __enter__(self) -> None:
        LOGGER.addFilter(self)

    def __exit__(self, *_: object) -> None:
        LOGGER.removeFilter(self)

    def filter(self, record: logging.LogRecord) -> bool:
        """Follow the jobs; every record passes."""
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
