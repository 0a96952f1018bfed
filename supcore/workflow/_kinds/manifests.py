"""Result types for manifests, the CSV files that list the stereo pairs of a split.

A manifest is hashed by the contents of its pairs, so moving a dataset invalidates no results. Jobs still open the
images by path, so the paths in a manifest are updated when the files move. :class:`ListedPairs` covers datasets on
disk, and :class:`WrittenPairs` covers images that a job renders or exports.
"""

import os
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

from supcore.data.encodings import range_text
from supcore.data.file_hashes import Known, known_contents, listed_digest, remember_contents
from supcore.data.manifest import FILES, StereoSample, read_manifest, write_manifest
from supcore.data.pairing import is_readable_folder
from supcore.errors import SupError
from supcore.utils._cache.hashing import HashCache, file_hash, names_in, note, note_file, recall
from supcore.utils._cache.record import Files, Hashes
from supcore.utils._cache.result import UNLISTED, Result
from supcore.utils._cache.stale_reasons import Change
from supcore.utils.files.package_files import resolve_path
from supcore.utils.runtime.fingerprint import fingerprint_of
from supcore.workflow._kinds.base import StereoKind
from supcore.workflow.planning.configured_files import listed_pairs

Rows = list[dict[str, str]]


class ListedPairs(StereoKind):
    """The manifest of a dataset on disk, fingerprinted by its pairs instead of ``entry`` and ``layout_options``."""

    def describe(self, result: Result, hash_cache: HashCache) -> tuple[dict[str, Any], dict[str, Any]]:
        settings = result.params | {"wildcards": result.wildcards}
        selection = selection_of(settings.pop("entry"), settings.pop("layout_options"), result.wildcards["split"])
        try:
            rows = _listed_rows(result, hash_cache)
        except SupError:
            # The job that writes the manifest reports this error later.
            settings["pairs"] = UNLISTED
        else:
            settings["pairs"] = None if rows is None else _pairs_hash(_samples_in(rows), result.name, hash_cache)
        return fingerprint_of(settings), selection

    def output_hashes(self, result: Result, places: Files, hash_cache: HashCache) -> Hashes:
        if not _has_data(result):  # the cached image hashes may belong to another copy of the dataset
            return {"manifest": [None]}
        return super().output_hashes(result, places, hash_cache)

    def reworded(self, result: Result, change: Change) -> Change:
        if change.setting != self.source:
            return change
        return replace(change, words=f"the pairs in {result.params['entry']['root']}")

    def absence(self, result: Result) -> str:
        place = f"Dataset {result.wildcards['dataset']} is missing from {result.params['entry']['root']}"
        return f"{place}; using the recorded hashes of its pairs to check whether its results are up to date"

    def settle(self, result: Result, hash_cache: HashCache) -> None:
        if Path(result.name).is_file():
            _follow(result.name, _listed_rows(result, hash_cache), hash_cache)


class WrittenPairs(StereoKind):
    """The result type of a job that writes a folder of ``images`` and a ``manifest``, whose hash covers the images."""

    def output_hashes(self, result: Result, places: Files, hash_cache: HashCache) -> Hashes:
        (folder,) = places["images"]
        count = f"{len(names_in(folder))} files" if Path(folder).is_dir() else None
        pairs = hash_cache.of(places["manifest"][0], result.name)
        if pairs is None and count and Path(result.name).exists():
            pairs = "lists other images"
        return {"manifest": [pairs], "images": [count]}

    def settle(self, result: Result, hash_cache: HashCache) -> None:
        """Update the image paths in the manifest if the results folder has moved."""
        folder = Path(result.outputs["images"][0])
        if not Path(result.name).is_file() or not folder.is_dir():
            return
        samples = _samples(result.name, hash_cache)
        if Path(samples[0].left).is_relative_to(folder):
            return
        # The last three path components are data/<dataset>/<split>.
        ending = "/".join(folder.parts[-3:])
        rows = []
        for sample in samples:
            row = {column: value for column, value in asdict(sample).items() if value}
            for column in row.keys() & set(FILES):
                row[column] = str(folder / row[column].rpartition(f"{ending}/")[2])
            rows.append(row)
        _follow(result.name, rows, hash_cache)


def selection_of(entry: Mapping[str, Any], layout_options: Mapping[str, Any], split: str) -> dict[str, Any]:
    """Return the settings of a dataset entry that determine which pairs a split contains and how they are read."""
    keys = {"layout": entry["layout"], "layout_options": layout_options, "frames": entry["splits"][split]}
    if "value_range" in entry:  # added only if set, so that the fingerprints of other datasets do not change
        keys["value_range"] = range_text(entry["value_range"])
    return fingerprint_of(keys | {"crop": entry.get("fit") == "crop", "exclude": bool(entry.get("exclude"))})


def read_pairs(file: Path, original: str, hash_cache: HashCache) -> str | None:
    """Hash the pairs in a manifest; None if a missing file has no cached hash. A damaged manifest is hashed as is."""
    with suppress(SupError):
        return _pairs_hash(_samples(str(file), hash_cache), original, hash_cache)
    return file_hash(file)


def _samples(manifest: str, hash_cache: HashCache) -> list[StereoSample]:
    return hash_cache.once(manifest, lambda: read_manifest(manifest))


def _samples_in(rows: Rows) -> list[StereoSample]:
    return [StereoSample(**row) for row in rows]


def _has_data(result: Result) -> bool:
    root = Path(resolve_path(result.params["entry"]["root"]))
    # The mount point of an unmounted disk is an empty folder.
    return is_readable_folder(root) and any(root.iterdir())


def _listed_rows(result: Result, hash_cache: HashCache) -> Rows | None:
    """Return the manifest rows that the job would write, or None if the dataset is missing.

    Raises:
        SupError: the dataset lacks pairs of the split.
    """
    if not _has_data(result):
        return None
    arguments = (result.params["entry"], result.wildcards["split"], result.params["layout_options"])
    return hash_cache.once(("rows", result.name), lambda: listed_pairs(*arguments).rows)


def _pairs_hash(samples: list[StereoSample], manifest: str, hash_cache: HashCache) -> str | None:
    """Hash the contents of stereo pairs. Only files that have changed since they were last hashed are read."""

    def find() -> str | None:
        beside_manifest = known_contents(manifest)
        before: Known = {**beside_manifest, **(recall(manifest) or {})}
        known = dict(before)
        digest = listed_digest(samples, known)
        if hash_cache.may_write and known != beside_manifest:
            with suppress(SupError):  # shared results may be read-only
                remember_contents(manifest, known)
                before = known
                note_file(manifest).unlink(missing_ok=True)
        if known != before:
            note(manifest, known)
        return digest

    return hash_cache.once(tuple(samples), find)


def _follow(manifest: str, rows: Rows | None, hash_cache: HashCache) -> None:
    """Write the current image paths to a manifest, preserving its timestamp so that Snakemake reruns no job."""
    if rows is None or _samples(manifest, hash_cache) == _samples_in(rows):
        return
    status = Path(manifest).stat()
    write_manifest(manifest, rows)
    os.utime(manifest, ns=(status.st_atime_ns, status.st_mtime_ns))
    hash_cache.forget(manifest)
