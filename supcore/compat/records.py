"""What Snakemake has recorded about results, in the form of today's jobs.

Snakemake runs a job again if its params or inputs differ from those that it has recorded. Earlier releases had others
for the same results. A run converts their records, and keeps the originals. A dry run, a summary or a report changes no
file: Snakemake then reads converted copies from a database in its temporary folder.
"""

import json
import shutil
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from supcore.compat.record_contents import todays_record
from supcore.compat.snakemake_records import FOLDER, RECORDS, recorded_outputs
from supcore.compat.snakemake_records import INCOMPLETE as INCOMPLETE
from supcore.errors import file_errors
from supcore.utils.files import publish

SNAKEMAKE = FOLDER  # its name in 0.4.0, which also had INCOMPLETE here
ORIGINALS = FOLDER / "records_of_earlier_releases"

# For each rule, today's values of its params `versions` and `settings`, if it has them.
Params = Mapping[str, Mapping[str, Any]]


@dataclass(frozen=True)
class Record:
    """What Snakemake has recorded about a result.

    Attributes:
        file: the file of the record.
        output: path of the result.
        text: content of the file.
        today: what a job of today would have recorded.
        is_earlier: whether ``today`` differs from the record, because an earlier release has made the result.
    """

    file: Path
    output: str
    text: str
    today: dict[str, Any]
    is_earlier: bool


def convert_records(params: Params) -> int:
    """Convert the records of earlier releases in the working directory, and keep the originals.

    Every record is judged by itself, because an earlier release may write some again. An original is complete before
    its record is replaced, so that a kill loses nothing.

    Returns:
        The number of converted records.

    Raises:
        SupError: a record cannot be written.
    """
    count = 0
    for record in _read_records(params):
        if not record.is_earlier:
            continue
        original = ORIGINALS / record.file.relative_to(RECORDS)
        with file_errors(f"{record.file}: cannot be converted", "make the folder writable"):
            original.parent.mkdir(parents=True, exist_ok=True)
            _write(record.text, original, record.file)
            _write(json.dumps(record.today), record.file, record.file)
        count += 1
    return count


def plan_with_copies(workflow: Any, params: Params) -> int:
    """Let a workflow that makes no results read converted copies if there are records of earlier releases.

    Returns:
        The number of records of earlier releases.
    """
    records = list(_read_records(params))
    count = sum(record.is_earlier for record in records)
    if count:
        workflow.plan_with({record.output: record.today for record in records})
    return count


def _read_records(params: Params) -> Iterator[Record]:
    """All records of the working directory. Damaged ones are left out, since Snakemake ignores them, too."""
    for file, output in recorded_outputs(RECORDS):
        try:
            text = file.read_text(encoding="utf-8")
            content = json.loads(text)
        except (OSError, ValueError):
            continue
        changes = {}
        if content.get("rule") in params and content.get("params"):
            changes = todays_record(Path(output), content, params[content["rule"]])
        yield Record(file, output, text, content | changes, bool(changes))


def _write(text: str, path: Path, like: Path) -> None:
    """Write a record at once, with the permissions of another one.

    The unfinished file has a short name of its own. Names of records may be as long as the file system allows.
    """
    with TemporaryDirectory(prefix="records.", dir=FOLDER) as folder:
        unfinished = Path(folder, "record")
        unfinished.write_text(text, encoding="utf-8")
        shutil.copymode(like, unfinished)
        publish(unfinished, path)
