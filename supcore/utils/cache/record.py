"""Define :class:`Record`, the provenance record that stores the fingerprint of a result.

The record is the entry ``fingerprint`` of a JSON file next to the outputs. It contains the settings, the input hashes
and the output hashes. Users keep records across releases, so older formats must remain readable.
"""

from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import Any

from supcore.utils.files import lookup, read_json

FORMAT = 7

Files = dict[str, list[str]]  # the input or output paths of a job, keyed by their names in the rule
Hashes = dict[str, list[str | None]]  # the hashes of `Files`; None if a file was missing or its hash is unknown
Origins = dict[str, dict[str, str]]  # the hashes of the user's files, keyed by the recipe of the job that read them


@dataclass
class Record:
    """A provenance record: the entry ``fingerprint`` in the JSON file next to a result.

    Attributes:
        settings: the wildcards and params that determine the result.
        inputs: the hashes of the input files.
        outputs: the hashes of the output files.
        opened: the hashes of the files that a user's code has read, keyed by path.
        selection: the options that selected the files of a listing. Compared only while these files are missing.
        sources: the paths of the user's source files. While these are missing, their recorded hash applies only to the
            same paths. Empty if the result has no source files, or if their paths are unknown.
        origins: how the inputs were produced, in case their own records are lost. Maps the hash of each upstream job's
            settings to the hashes of the user files that the job read.
        touched: whether the record was written by ``--touch`` instead of by a job that computed the result.
        doubt: the reason why the record may not match the result. Every run prints it as a warning.
        format: the version number of the record format.
    """

    settings: dict[str, Any]
    inputs: Hashes
    outputs: Hashes = field(default_factory=dict)
    opened: dict[str, str] = field(default_factory=dict)
    selection: dict[str, Any] = field(default_factory=dict)
    sources: list[str] = field(default_factory=list)
    origins: Origins = field(default_factory=dict)
    touched: bool = False
    doubt: str = ""
    format: int = FORMAT

    def stored_form(self) -> dict[str, Any]:
        """Return the record as a JSON-serializable dict, omitting empty optional entries."""
        return {name: value for name, value in asdict(self).items() if value or name in ("settings", "inputs")}

    def with_hashes(self, present: Record) -> Record:
        """Return the record in the current format, updated with the hashes in ``present`` of all existing files."""
        inputs = _filled(present.inputs, self.inputs)
        return replace(self, inputs=inputs, outputs=_filled(present.outputs, self.outputs), format=FORMAT)


def read_record(file: Path) -> Record | None:
    """Read the provenance record from a JSON file. Return None if it is missing or damaged.

    Raises:
        UnreadableError: the current user may not read the file.
    """
    try:
        return Record(**read_json(file)["fingerprint"])
    except PermissionError as error:
        raise lookup.unreadable(error) from error
    except OSError, ValueError, KeyError, TypeError:
        return None


def hashes_by_path(files: Files, hashes: Hashes) -> dict[str, str | None]:
    """Return the hash of each of a job's inputs or outputs. A list whose length has changed is omitted."""
    by_path: dict[str, str | None] = {}
    for name, paths in files.items():
        if len(hashes.get(name, [])) == len(paths):  # hashes are matched to paths by position
            by_path.update(zip(paths, hashes.get(name, []), strict=True))
    return by_path


def _filled(present: Hashes, recorded: Hashes) -> Hashes:
    hashes = dict(present)
    for name, before in recorded.items():
        if name in present and len(before) == len(present[name]):
            hashes[name] = [new or old for new, old in zip(present[name], before, strict=True)]
    return hashes
