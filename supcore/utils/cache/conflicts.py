"""Reject stored results that conflict with the user's own provenance records.

A missing file does not count as a change, so any stored result would appear to match it. The user's records can show
that it does not match. They contain the hash that the missing file had, and the full path of a file that a stored run
records only by name. :class:`OwnRecords` performs these checks for one result.
"""

from collections.abc import Iterator
from functools import cached_property
from itertools import chain

from supcore.utils.cache.graph import JobNode
from supcore.utils.cache.hashing import HashCache
from supcore.utils.cache.record import Record, hashes_by_path, read_record
from supcore.utils.cache.result import SETTING
from supcore.utils.cache.stale_reasons import Change

_UNKNOWN_HASH = "not the stored one"


class OwnRecords:
    """Checks stored results against the user's provenance records of one result and of its downstream results.

    Args:
        node: the job that produces the result, after the result was compared with its provenance record.
        written: the result's provenance record, or None if it has none.
        hash_cache: the cache of file hashes.
    """

    def __init__(self, node: JobNode, written: Record | None, hash_cache: HashCache) -> None:
        self._node = node
        self._written = written
        self._hash_cache = hash_cache

    def against_origin(self, stored: Record) -> Change | None:
        """Report a user file that differs from the version that the stored result used; return None if none does."""
        node = self._node
        result = node.result
        if not node.lacks_source and not stored.opened:
            return None
        if node.lacks_source and result.other_sources(stored):
            return result.other_sources(stored)[0]
        source = result.hashed_setting
        for name, digest in self._users_files():
            if name == SETTING:
                if node.lacks_source and digest != stored.settings.get(source):
                    return result.kind.reworded(result, Change(source, setting=source))
                continue
            path = result.kind.opened_path(result, name)
            if digest in stored.opened.values() and self._hash_cache.of(path) not in (None, digest):
                return Change(path)
        return None

    def against_outputs(self, stored: Record) -> Change | None:
        """Report a stored output that differs from the version that the user's results used; otherwise return None."""
        result = self._node.result
        if self._written is not None:
            # A stale result is not compared, because it will be replaced anyway.
            differing = [] if self._node.changes else result.other_outputs(self._written, stored)
        else:
            differing = []
            for path, digest in hashes_by_path(result.outputs, stored.outputs).items():
                if digest and any(digest not in hashes for read, hashes, _ in self._readings if read == path):
                    differing.append(path)
        return Change(f"your results were computed from a different {differing[0]}") if differing else None

    def assume_outputs(self) -> None:
        """Use the user's recorded hashes for missing outputs, so that downstream stored results are rejected too."""
        hashes = dict.fromkeys(self._node.result.files, _UNKNOWN_HASH)
        for path, _, digest in self._readings:
            if digest:
                hashes[path] = digest
        for path in self._node.absent.intersection(hashes):
            self._hash_cache.assume(path, hashes[path])

    def _users_files(self) -> Iterator[tuple[str, str]]:
        """Yield the names and hashes of the user's files that the result was last computed from."""
        node = self._node
        if self._written is not None:
            yield from self._written.opened.items()
            source = self._written.settings.get(node.result.hashed_setting)
            if source and self._written.selection == node.present.selection:
                yield SETTING, source
            return
        # Search downstream results breadth-first: the closest results have the most recent provenance records.
        later = list(dict.fromkeys(node.users))
        while later:
            origins = [self._record_of(each).origins.get(node.recipe) for each in later]
            for files in filter(None, origins):
                yield from files.items()
            if any(origins):
                return
            later = list(dict.fromkeys(chain(*(each.users for each in later))))

    @cached_property
    def _readings(self) -> list[tuple[str, list[str | None], str | None]]:
        """The result's outputs that downstream jobs read under the current settings, with their recorded hashes.

        Each entry is ``(path, all hashes of the input, hash at the file's position)``. A provenance record lists input
        hashes by position, and the list may have changed since. The last item is None if the list's length changed.
        """
        readings = []
        for user in dict.fromkeys(self._node.users):
            record = self._record_of(user)
            if not self._node.is_origin_of(record, self._hash_cache):
                continue
            for name, paths in user.result.inputs.items():
                hashes = record.inputs.get(name, [None])
                for position, path in enumerate(paths if None not in hashes else ()):
                    if path in self._node.result.files:
                        readings.append((path, hashes, hashes[position] if len(hashes) == len(paths) else None))
        return readings

    def _record_of(self, node: JobNode) -> Record:
        """Return the provenance record of a downstream result, or an empty record if it has none."""
        file = node.result.record_file
        return self._hash_cache.once(str(file), lambda: read_record(file) or Record({}, {}))
