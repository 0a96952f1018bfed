"""Define :class:`Result`: the outputs of one job, and the params and inputs that determine them.

A result computes its current fingerprint, reads and writes its provenance record, and lists the differences between the
two. The scheduler and the job build the same ``Result``, so they agree on the fingerprint.
"""

import os
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from itertools import chain
from pathlib import Path
from typing import Any

from supcore._store.changes import Change, changed_settings
from supcore._store.contents import Contents
from supcore._store.kind import Kind
from supcore._store.record import Files, Hashes, Record
from supcore.files import read_json, write_json

# Params that say where a job finds and keeps things. All others decide its result, its checkpoints and its kept values.
PLACES = ("places", "checkpoint", "checkpoint_every", "clean", "kept", "command")
UNLISTED = "cannot be listed"  # in place of the hash of a listing's files


def plain_params(params: Mapping[str, Any]) -> dict[str, Any]:
    """The params of a job without its kind. The entries of the param ``settings`` are among them, by their names."""
    plain = {name: value for name, value in params.items() if not isinstance(value, Kind)}
    if isinstance(plain.get("settings"), dict):
        return dict(plain.pop("settings")) | plain
    return plain


def counted_params(params: Mapping[str, Any]) -> dict[str, Any]:
    """The :func:`plain_params` that decide the result of a job."""
    return plain_params({name: value for name, value in params.items() if name not in PLACES})


class Result:
    """The outputs of one job, with all that decides them. The run and the job itself describe it alike.

    Args:
        kind: as its rule declares it.
        rule: the name of its rule.
        wildcards: their values by name.
        params: their values by name.
        inputs: their paths.
        outputs: their paths.

    Attributes:
        name: the path of its first output.
        params: the params that count.
        places: the params that do not count.
        inputs: the inputs that count.
        followed: the paths of the input that its kind ``follows``.
        record_file: the output ``provenance`` or, if the rule has none, a hidden file beside the first output.
    """

    def __init__(
        self,
        kind: Kind,
        rule: str,
        wildcards: Mapping[str, str],
        params: Mapping[str, Any],
        inputs: Files,
        outputs: Files,
    ) -> None:
        self.kind = kind
        self.rule = rule
        self.wildcards = dict(wildcards)
        self.params = counted_params(params)
        self.places = {name: value for name, value in params.items() if name in PLACES}
        self.inputs = {name: paths for name, paths in inputs.items() if paths and name not in kind.uncounted}
        self.followed = inputs.get(kind.follows, [])
        self.outputs = {name: paths for name, paths in outputs.items() if paths and name != "provenance"}
        self.has_provenance = "provenance" in outputs
        self.name = next(paths[0] for paths in outputs.values() if paths)
        hidden = Path(self.name).with_name(f".{Path(self.name).name}.json")
        self.record_file = Path(outputs["provenance"][0]) if self.has_provenance else hidden

    @property
    def files(self) -> list[str]:
        """The paths of its outputs, without the record."""
        return list(chain(*self.outputs.values()))

    @property
    def unfinished_mark(self) -> Path:
        """A file that exists while the job writes outputs which have no record yet."""
        return self.record_file.with_name(f".{self.record_file.name.lstrip('.')}.begun")

    @property
    def hashed_setting(self) -> str:
        """The name of the setting that may have the hash of a user's files. Stored origins depend on this default."""
        return self.kind.source or "own_content"

    # ---- today ----

    def declare(self, contents: Contents) -> None:
        """Tell the contents how its files are hashed, before any of them is."""
        self.kind.declare(self.inputs, contents)
        self.kind.declare(self.outputs, contents)

    def present(self, contents: Contents) -> Record:
        """What the job would be made from now, without its outputs."""
        settings, selection = self.kind.describe(self, contents)
        hashes = {name: list(map(contents.of, paths)) for name, paths in self.inputs.items()}
        return Record(settings, hashes, selection=selection)

    def output_hashes(self, contents: Contents, copies: Mapping[str, str] | None = None) -> Hashes:
        """The contents of the outputs, or of their ``copies``."""
        places = dict(self.outputs)
        if copies:
            for name, paths in self.outputs.items():
                places[name] = [copies[path] for path in paths]
        return self.kind.output_hashes(self, places, contents)

    # ---- the record ----

    def recorded(self, contents: Contents, file: Path | None = None) -> Record | None:
        """Its record, or a copy of that in another ``file``; None if it is missing or damaged."""
        return self.kind.read(self, contents, file)

    def write(self, record: Record) -> None:
        """Put a record beside the finished result. The rest of its provenance stays, and so does the file's age."""
        content = {}
        with suppress(OSError, ValueError, TypeError):
            content = dict(read_json(self.record_file))
        existing = next(filter(os.path.exists, [str(self.record_file), *self.files]))
        status = Path(existing).stat()
        write_json(self.record_file, content | {"fingerprint": record.stored_form()})
        os.utime(self.record_file, ns=(status.st_atime_ns, status.st_mtime_ns))

    # ---- the comparison ----

    def changes(self, recorded: Record, present: Record, contents: Contents, *, settings: bool = True) -> list[Change]:
        """Each file and, if ``settings`` count, each setting that is not as in the record. Absent is not changed."""
        if not settings:
            recorded = replace(recorded, settings=present.settings, opened={})
        if present.settings.get(self.hashed_setting, "") is None:
            changes = changed_settings(recorded.settings | {self.hashed_setting: None}, present.settings)
            changes += changed_settings(recorded.selection, present.selection)
        else:
            changes = changed_settings(recorded.settings, present.settings)
        changes = [self.kind.reworded(self, change) for change in changes]

        for name in recorded.inputs | present.inputs:
            before = recorded.inputs.get(name, [])
            now = present.inputs.get(name, [])
            if len(before) != len(now):
                changes.append(Change(f"number of {name} {len(before)} → {len(now)}"))
                continue
            for path, old, new in zip(self.inputs[name], before, now, strict=True):
                if None not in (old, new) and old != new:
                    changes.append(Change(path))

        for name, digest in recorded.opened.items():
            path = self.kind.opened_path(self, name)
            if contents.of(path) not in (None, digest):
                changes.append(Change(path))

        # A listing has the hash of its files, so it changes with them without being damaged.
        if not (self.kind.is_listing and changes):
            altered = self.other_outputs(recorded, present, may_have_moved=bool(changes))
            changes += [Change(f"{path} was altered", is_damage=True) for path in altered]
        return list({change.words: change for change in changes}.values())

    def other_outputs(self, first: Record, second: Record, *, may_have_moved: bool = False) -> list[str]:
        """Return the outputs whose contents in the ``second`` record differ from those in the ``first``.

        A record lists hashes by position, without paths. If a list of outputs has another length, or ``may_have_moved``
        because the result is stale, the hashes are matched regardless of their positions.
        """
        others = []
        for name, new_hashes in second.outputs.items():
            paths = self.outputs.get(name, [])
            old_hashes = first.outputs.get(name, [])
            if len(old_hashes) == len(new_hashes) and not may_have_moved:
                for path, old, new in zip(paths, old_hashes, new_hashes, strict=False):
                    if None not in (old, new) and old != new:
                        others.append(path)
            elif any(old and old not in new_hashes for old in old_hashes):
                # If no recorded content is lost, an unknown file is an additional output and not an altered one.
                others += [path for path, new in zip(paths, new_hashes, strict=False) if new and new not in old_hashes]
        return others
