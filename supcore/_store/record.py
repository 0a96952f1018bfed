"""Define :class:`Record`, the provenance record that stores the fingerprint of a result.

The record is the entry ``fingerprint`` of a JSON file next to the outputs. It contains the settings, the input hashes
and the output hashes. Users keep records across releases, so older formats must remain readable.
"""

from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import Any

from supcore.files import read_json

FORMAT = 7

Files = dict[str, list[str]]  # the inputs or outputs of a job, by their names in its rule
Hashes = dict[str, list[str | None]]  # of such files; None if a file was missing, or if nothing tells


@dataclass
class Record:
    """The entry ``fingerprint`` in the JSON file beside a result.

    Attributes:
        settings: the wildcards and params that decide the result.
        inputs: the contents that it was made from.
        outputs: its own contents.
        opened: the hashes of the files that a user's code has read, by their paths.
        selection: for a listing, how its files were chosen. This is compared only while these are absent.
        origins: how its inputs were made, in case their own records are lost: for the hash of each job's settings, the
            hashes of the user's files that the job has read.
        touched: whether the user has declared all this by ``--touch``, and no job has made the result so.
        doubt: why the result may not be what the record says. Every run repeats this.
        format: the number of this format.
    """

    settings: dict[str, Any]
    inputs: Hashes
    outputs: Hashes = field(default_factory=dict)
    opened: dict[str, str] = field(default_factory=dict)
    selection: dict[str, Any] = field(default_factory=dict)
    origins: dict[str, dict[str, str]] = field(default_factory=dict)
    touched: bool = False
    doubt: str = ""
    format: int = FORMAT

    def stored_form(self) -> dict[str, Any]:
        """The record for JSON, without the entries that have nothing to say."""
        return {name: value for name, value in asdict(self).items() if value or name in ("settings", "inputs")}

    def with_hashes(self, present: "Record") -> "Record":
        """The record in today's format, with the present hash of each file that is not absent."""
        inputs = _filled(present.inputs, self.inputs)
        return replace(self, inputs=inputs, outputs=_filled(present.outputs, self.outputs), format=FORMAT)


def read_record(file: Path) -> Record | None:
    """The record in a JSON file; None if it is missing or damaged."""
    try:
        return Record(**read_json(file)["fingerprint"])
    except (OSError, ValueError, KeyError, TypeError):
        return None


def hashes_by_path(files: Files, hashes: Hashes) -> dict[str, str | None]:
    """Return the hash of each of a job's inputs or outputs. A list whose length has changed is omitted."""
    by_path: dict[str, str | None] = {}
    for name, paths in files.items():
        if len(hashes.get(name, [])) == len(paths):  # otherwise, the positions belong to other files
            by_path.update(zip(paths, hashes.get(name, []), strict=True))
    return by_path


def _filled(present: Hashes, recorded: Hashes) -> Hashes:
    hashes = dict(present)
    for name, before in recorded.items():
        if name in present and len(before) == len(present[name]):
            hashes[name] = [new or old for new, old in zip(present[name], before, strict=True)]
    return hashes
