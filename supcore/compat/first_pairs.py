"""Up to 0.6.0, the workflow compared the pairs of a split with those that it had listed first."""

from collections.abc import Sequence
from contextlib import suppress
from functools import cache
from pathlib import Path

from supcore.data.file_hashes import _files, _record, _ways, _with_moved_files, contents_digest, known_contents
from supcore.data.manifest import StereoSample, read_manifest
from supcore.errors import SupError
from supcore.utils.files import read_json, sha256, write_json


def record_contents(manifest: str | Path, *, keep_first: bool = False) -> None:
    """Hash every file that a manifest lists and write the record next to it.

    Args:
        manifest: the list of pairs.
        keep_first: keep the digest of an earlier record. Then :func:`changed_contents` still compares with the pairs of
            that record, not with today's.
    """
    record = _record(manifest)
    samples = read_manifest(manifest)
    files = _files(samples)
    known = _with_moved_files(known_contents(manifest), files)
    summary = {"digest": contents_digest(files, known), "ways": _ways(samples)}
    if keep_first:
        summary |= _recorded_summary(record)
    hashes_of_listed = {file: known[file] for file in files if file in known}
    write_json(record, {**summary, "files": hashes_of_listed})


def changed_contents(manifest: str | Path, samples: Sequence[StereoSample] | None = None) -> str:
    """Whether pairs differ from those in the record of a manifest. Where the files are does not count.

    Args:
        manifest: the list of pairs.
        samples: the pairs as they would be listed today; None for those of the manifest.

    Returns:
        An empty string if nothing changed or there is no record, else a hash of the present content, or of the manifest
        if it is damaged.
    """
    record = _record(manifest)
    recorded = _recorded_summary(record)
    if "digest" not in recorded:
        return ""

    # Records of earlier versions do not say how pairs are read. Then the manifest does.
    lacks_ways = "ways" not in recorded
    if samples is None or lacks_ways:
        if not Path(manifest).is_file():
            return ""
        try:
            listed = read_manifest(manifest)
        except SupError:  # the workflow makes the manifest again, because it has changed
            return sha256(manifest)
        if samples is None:
            samples = listed
        if lacks_ways:
            recorded["ways"] = _ways(listed)

    files = _files(samples)
    recorded_hashes = known_contents(manifest)
    known = _with_moved_files(recorded_hashes, files)
    present = {"digest": contents_digest(files, known), "ways": _ways(samples)}

    # Files have new hashes after a copy, for example. The record keeps them, so that the next call need not hash again.
    if lacks_ways or known != recorded_hashes:
        with suppress(SupError):  # the results may be read-only
            write_json(record, {**recorded, "files": known})

    if present == recorded:
        return ""
    if present["ways"] == recorded["ways"]:
        return present["digest"]
    return present["digest"] + present["ways"]


def cached_change(manifest: str | Path) -> str:
    """:func:`changed_contents`, computed again only if the manifest or its record has changed.

    The workflow asks for every job at every start, and an answer takes seconds for a large data set.
    """
    times = []
    for file in (Path(manifest), _record(manifest)):
        times.append(file.stat().st_mtime_ns if file.exists() else 0)
    return _change_at(str(manifest), *times)


@cache
def _change_at(manifest: str, *_times: int) -> str:
    """:func:`changed_contents`. The times are there for the cache: with other times, it has no answer yet."""
    return changed_contents(manifest)


def _recorded_summary(record: Path) -> dict[str, str]:
    """The entries of a record that are about all pairs: the digest of their files, and how they are read.

    Records that are missing or damaged have none.
    """
    try:
        stored = read_json(record)
        return {name: stored[name] for name in ("digest", "ways") if name in stored}
    except (OSError, ValueError, TypeError):
        return {}
