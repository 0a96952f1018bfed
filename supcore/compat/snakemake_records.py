"""Snakemake's records and the wording of its reasons, by which releases up to 0.6.0 decided what is stale."""

import logging
import re
from ast import literal_eval
from base64 import urlsafe_b64decode
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from supcore.workflow.snakemake_internals import LOGGER

# The reasons that Snakemake gives for a job.
FORCED = "Forced execution"  # also of a job that was killed while it wrote its outputs
OTHER_PARAMS = "Params have changed"
OTHER_INPUTS = "Set of input files has changed"
NEWER_INPUTS = "Updated input files"
MISSING_OUTPUTS = "Missing output files"
INPUTS_OF_OTHER_JOBS = "Input files updated by another job"

_PLANNING = "Building DAG of jobs"
_PARAMS = re.compile(r"before: (.*) now: (.*)", re.DOTALL)


def newer_inputs(reason: str) -> list[str]:
    """The files that a reason with :data:`NEWER_INPUTS` names."""
    _, _, files = reason.partition(f"{NEWER_INPUTS}: ")
    return files.partition(";")[0].split(", ")


def changed_params(reason: str) -> tuple[list[Any], list[Any]]:
    """The values that a reason with :data:`OTHER_PARAMS` names, before and now; none if they cannot be read."""
    params = _PARAMS.search(reason)
    if params is None:
        return [], []
    before, now = params.groups()
    try:
        return literal_eval(f"[{before}]"), literal_eval(f"[{now}]")
    except (ValueError, SyntaxError):  # one of the two lists is empty
        return [], []


# ---- records of finished jobs ----------------------------------------------------------------------------------------
# A record is a JSON file for each output. It has `rule`, `code`, the sorted `input`, `input_checksums`, and `params`:
# the sorted `repr` of their values, without names. Snakemake does not compare an entry that is null.
FOLDER = Path(".snakemake")
RECORDS = FOLDER / "metadata"
INCOMPLETE = FOLDER / "incomplete"  # a file for each output of a job that has begun and not ended


def recorded_outputs(folder: Path) -> Iterator[tuple[Path, str]]:
    """Each file in :data:`RECORDS` or :data:`INCOMPLETE`, with the path of the output that it is about."""
    for file in sorted(folder.rglob("*")):
        if not file.is_file():
            continue
        # The path is encoded in the name. A long name is divided into folders.
        parts = [part.removeprefix("@") for part in file.relative_to(folder).parts]
        with suppress(ValueError):  # a file of somebody else
            yield file, urlsafe_b64decode("".join(parts)).decode()


class EarlierInvocation:
    """Methods of :class:`supcore.workflow.snakemake_internals.Invocation`."""

    _workflow: Any
    is_main: bool

    def param(self, rule: str, name: str) -> Any:
        """The value of a rule's param; None if it has no such param."""
        return self._workflow.get_rule(rule).params.get(name)

    def before_planning(self, prepare: Callable[[], None]) -> None:
        """Have a function called once, after the Snakefile is read and before Snakemake reads any record.

        Snakemake's first handler, ``onstart``, runs after the jobs are planned, and never in a module. So this method
        waits for a line of the log instead. In the process of a single job, the function is not called.
        """
        self._at_line(_PLANNING, prepare)

    def _at_line(self, beginning: str, prepare: Callable[[], None]) -> None:
        """Call a function at the first line of the log that begins so."""
        waiting = [prepare] if self.is_main else []

        def watch(record: logging.LogRecord) -> bool:
            if waiting and str(record.msg).startswith(beginning):
                waiting.pop()()
            return True

        LOGGER.filters.insert(0, watch)  # another filter may drop the line

    def plan_with(self, records: Mapping[str, Mapping[str, Any]]) -> None:
        """Let Snakemake read these records, by the paths of their outputs, instead of its own. No job may run then.

        They go into a database in its temporary folder, as with ``--persistence-backend db``.
        """
        from snakemake.persistence import MetadataRecord
        from snakemake.persistence.db import DbPersistence, MetadataRecordORM
        from snakemake.settings.enums import PersistenceBackend
        from sqlalchemy.orm import Session

        settings = self._workflow.workflow_settings
        settings.persistence_backend = PersistenceBackend.DB
        settings.persistence_backend_db_url = f"sqlite:///{self._workflow.snakemake_tmp_dir / 'records.db'}"
        database = DbPersistence(path=FOLDER.absolute(), db_url=settings.persistence_backend_db_url)

        incomplete = {output for _, output in recorded_outputs(INCOMPLETE)}
        rows = []
        for output, record in records.items():
            content = MetadataRecord.model_validate(record).model_dump()
            content["incomplete"] = output in incomplete
            rows.append(MetadataRecordORM(namespace=database.namespace, target=output, **content))
        for output in incomplete - records.keys():
            rows.append(MetadataRecordORM(namespace=database.namespace, target=output, incomplete=True))
        with Session(database.engine) as session:
            session.add_all(rows)
            session.commit()
