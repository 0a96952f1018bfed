"""Define :class:`Result`: the outputs of one job, and the params and inputs that determine them.

A result computes its current fingerprint, reads and writes its provenance record, and lists the differences between the
two. The scheduler and the job build the same ``Result``, so they agree on the fingerprint.
"""

import os
from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from dataclasses import replace
from itertools import chain
from pathlib import Path
from typing import Any

from supcore.errors import SupError
from supcore.utils.cache.hashing import HashCache, digest_of
from supcore.utils.cache.kind import Kind
from supcore.utils.cache.record import Files, Hashes, Origins, Record, hashes_by_path
from supcore.utils.cache.stale_reasons import Change, changed_settings
from supcore.utils.files import read_json, write_json

# The param in which a rule lists the params that do not affect its result, such as the folder of a cache.
UNHASHED = "unhashed"
SCRIPT = "hash of the script"  # the name of a setting, which no param can have
# The key in `Record.origins` for a hash of user files that comes from a setting instead of from an input path.
SETTING = "<setting>"
SOURCES = "<sources>"  # the key for a hash of the paths of these files
UNLISTED = "cannot be listed"  # replaces the hash of a listing whose files cannot be enumerated


def plain_params(params: Mapping[str, Any]) -> dict[str, Any]:
    """Return a job's params without its :class:`Kind`, merging the entries of ``settings`` into the top level."""
    plain = {name: value for name, value in params.items() if not isinstance(value, Kind) and name != UNHASHED}
    if isinstance(plain.get("settings"), dict):
        return dict(plain.pop("settings")) | plain
    return plain


def counted_params(params: Mapping[str, Any]) -> dict[str, Any]:
    """Return the :func:`plain_params` that affect the result of a job."""
    unhashed = unhashed_params(params)
    return plain_params({name: value for name, value in params.items() if name not in unhashed})


def unhashed_params(params: Mapping[str, Any]) -> dict[str, Any]:
    """Return the params that the rule excludes from its fingerprint.

    Raises:
        SupError: the param ``unhashed`` is not a list of the names of other params.
    """
    names = params.get(UNHASHED, [])
    if not isinstance(names, list | tuple) or not all(isinstance(name, str) and name in params for name in names):
        raise SupError(f"param {UNHASHED}: is {names!r}; list the names of the params that do not affect the result")
    return {name: params[name] for name in names}


class Result:
    """The outputs of one job, and the params and inputs that determine them. Used by both the scheduler and the job.

    Args:
        kind: the result type that the rule declares.
        rule: the name of the rule.
        wildcards: the wildcard values, keyed by name.
        params: the param values, keyed by name.
        inputs: the input paths, keyed by name.
        outputs: the output paths, keyed by name.

    Attributes:
        name: the path of the first output.
        params: the params that are included in the fingerprint.
        places: the params that are excluded from the fingerprint.
        inputs: the inputs that are included in the fingerprint.
        followed: the paths of the input that ``Kind.follows`` specifies.
        sources: the paths of the user's source files, which are not inputs of the rule.
        record_file: the output ``provenance`` or, if the rule has none, a hidden file next to the first output.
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
        self.places = unhashed_params(params)
        self.inputs = {name: paths for name, paths in inputs.items() if paths and name not in kind.uncounted}
        self.followed = inputs.get(kind.follows, [])
        self.sources = kind.source_paths(self.params | self.places)
        self.outputs = {name: paths for name, paths in outputs.items() if paths and name != "provenance"}
        self.has_provenance = "provenance" in outputs
        self.name = next(paths[0] for paths in outputs.values() if paths)
        hidden = Path(self.name).with_name(f".{Path(self.name).name}.json")
        self.record_file = Path(outputs["provenance"][0]) if self.has_provenance else hidden

    def count_script(self, digest: str) -> None:
        """Include the hash of a user's script in the fingerprint, unless it is empty."""
        if digest:
            self.params[SCRIPT] = digest

    @property
    def files(self) -> list[str]:
        """The paths of the outputs, excluding the provenance record."""
        return list(chain(*self.outputs.values()))

    @property
    def unfinished_mark(self) -> Path:
        """The path of a marker file that exists while the job writes outputs that have no provenance record yet."""
        return self.record_file.with_name(f".{self.record_file.name.lstrip('.')}.begun")

    @property
    def hashed_setting(self) -> str:
        """The name of the setting that contains the hash of the user's source files, if there are any.

        The default name must not change, because the ``origins`` of existing provenance records depend on it.
        """
        return self.kind.source or "own_content"

    # ---- the current fingerprint ----

    def declare(self, hash_cache: HashCache) -> None:
        """Register the result's custom hash functions with ``hash_cache``. Call this before hashing its files."""
        self.kind.declare(self.inputs, hash_cache)
        self.kind.declare(self.outputs, hash_cache)

    def present(self, hash_cache: HashCache, *, hashes_listed: bool = True) -> Record:
        """Return the current fingerprint of the job: its settings and input hashes, without output hashes."""
        settings, selection = self.kind.describe(self, hash_cache)
        if self.kind.is_listing:
            settings[self.kind.source] = self.kind.listed(self, hash_cache) if hashes_listed else UNLISTED
        hashes = {name: list(map(hash_cache.of, paths)) for name, paths in self.inputs.items()}
        return Record(settings, hashes, selection=selection, sources=self.sources)

    def output_hashes(self, hash_cache: HashCache, copies: Mapping[str, str] | None = None) -> Hashes:
        """Return the hashes of the outputs, or of their ``copies`` if given."""
        places = dict(self.outputs)
        if copies:
            for name, paths in self.outputs.items():
                places[name] = [copies[path] for path in paths]
        return self.kind.output_hashes(self, places, hash_cache)

    def users_files(self, records: Iterable[Record], made: Collection[str]) -> dict[str, str]:
        """Return the hashes that the records have of the files that the job reads, except for the ``made`` ones."""
        files: dict[str, str] = {}
        for record in records:
            hashes = hashes_by_path(self.inputs, record.inputs) | record.opened
            hashes[SETTING] = record.settings.get(self.hashed_setting)
            if hashes[SETTING] and record.sources:
                hashes[SOURCES] = digest_of(record.sources)
            files |= {name: digest for name, digest in hashes.items() if digest and name not in made}
        return files

    # ---- the provenance record ----

    def completed(self, recorded: Record, present: Record, origins: Origins | None) -> Record:
        """Return the record of a current result with all hashes that are known now, so that changes can be detected."""
        record = recorded.with_hashes(present)
        record.selection = present.selection
        if not self.kind.source or present.settings.get(self.kind.source) is not None:  # the files may have moved
            record.sources = present.sources
        if origins is not None:
            record.origins = origins
        return record

    def recorded(self, hash_cache: HashCache, file: Path | None = None) -> Record | None:
        """Read the result's provenance record, or its copy in ``file``. Return None if it is missing or damaged."""
        return self.kind.read(self, hash_cache, file)

    def write(self, record: Record) -> None:
        """Write the provenance record of a finished result, preserving the file's other entries and its timestamp."""
        content = {}
        with suppress(OSError, ValueError, TypeError):
            content = dict(read_json(self.record_file))
        existing = next(filter(os.path.exists, [str(self.record_file), *self.files]))
        status = Path(existing).stat()
        write_json(self.record_file, content | {"fingerprint": record.stored_form()})
        os.utime(self.record_file, ns=(status.st_atime_ns, status.st_mtime_ns))

    # ---- the comparison ----

    def changes(
        self, recorded: Record, present: Record, hash_cache: HashCache, *, settings: bool = True
    ) -> list[Change]:
        """List the files that differ from the provenance record, and the differing settings if ``settings`` is True.

        A missing file is not reported as a change, provided that the record was written for the same path.
        """
        if not settings:
            recorded = replace(recorded, settings=present.settings, opened={}, sources=[])
        if present.settings.get(self.hashed_setting, "") is None:
            changes = changed_settings(recorded.settings | {self.hashed_setting: None}, present.settings)
            changes += changed_settings(recorded.selection, present.selection)
            changes += self.other_sources(recorded)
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
            if hash_cache.of(path) not in (None, digest):
                changes.append(Change(path))

        # The hash of a listing changes when the listed files change, which must not be reported as an altered output.
        if not (self.kind.is_listing and changes):
            altered = self.other_outputs(recorded, present, may_have_moved=bool(changes))
            changes += [Change(f"{path} was altered", is_damage=True) for path in altered]
        return list({change.words: change for change in changes}.values())

    def other_sources(self, recorded: Record) -> list[Change]:
        """Return a change if a record has the hash of other paths than those of the missing source files."""
        if recorded.sources in ([], self.sources):
            return []
        return [Change(f"path {' and '.join(recorded.sources)} → {' and '.join(self.sources)}, which is missing")]

    def other_outputs(self, first: Record, second: Record, *, may_have_moved: bool = False) -> list[str]:
        """Return the outputs whose contents in the ``second`` record differ from those in the ``first``.

        A record lists hashes by position, without paths. Positions are ignored if the number of outputs differs, or if
        ``may_have_moved`` is set because the result is stale.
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
                # If no recorded hash has disappeared, a file with a new hash is an added output, not an altered one.
                others += [path for path, new in zip(paths, new_hashes, strict=False) if new and new not in old_hashes]
        return others
