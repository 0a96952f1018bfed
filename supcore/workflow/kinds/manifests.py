"""Result types for manifests, the CSV files that list the stereo pairs of a split.

A manifest is hashed by the contents of its pairs, so moving a dataset invalidates no results. Jobs still open the
images by path, so the paths in a manifest are updated when the files move. :class:`ListedPairs` covers datasets on
disk, and :class:`WrittenPairs` covers images that a job renders or exports.
"""

import os
from collections.abc import Mapping
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

from supcore.data.manifest import FILES, StereoSample, write_manifest
from supcore.errors import SupError, UnreadableError
from supcore.plan.configured_files import listed_pairs
from supcore.utils.cache.hashing import HashCache, names_in
from supcore.utils.cache.record import Files, Hashes
from supcore.utils.cache.result import UNLISTED, Result
from supcore.utils.cache.stale_reasons import Change
from supcore.utils.files.lookup import is_readable_folder
from supcore.utils.files.package_files import normalized_path, resolve_path
from supcore.utils.runtime.fingerprint import fingerprint_of
from supcore.workflow.kinds.base import StereoKind
from supcore.workflow.kinds.pair_hashes import pairs_hash, samples_of, selection_of

Rows = list[dict[str, str]]


class ListedPairs(StereoKind):
    """The manifest of a dataset on disk, fingerprinted by its pairs instead of ``entry`` and ``layout_options``."""

    def describe(self, result: Result, hash_cache: HashCache) -> tuple[dict[str, Any], dict[str, Any]]:
        settings = result.params | {"wildcards": result.wildcards}
        if settings.get("realigned_at") is None:  # runs with an unguarded network keep their fingerprints
            settings.pop("realigned_at", None)
        selection = selection_of(settings.pop("entry"), settings.pop("layout_options"), result.wildcards["split"])
        return fingerprint_of(settings), selection

    def listed(self, result: Result, hash_cache: HashCache) -> str | None:
        try:
            rows = _listed_rows(result, hash_cache)
        except UnreadableError:
            raise
        except SupError:  # the job that writes the manifest reports this error later
            return UNLISTED
        return None if rows is None else pairs_hash(_samples_in(rows), result.name, hash_cache)

    def read_with_it(self, result: Result) -> list[str]:
        """Return the folder of a dataset that the run can download again."""
        return [result.params["entry"]["root"]] if result.places["is_fetched"] else []

    def source_paths(self, params: Mapping[str, Any]) -> list[str]:
        entry = params["entry"]
        return [normalized_path(entry[key]) for key in ("root", "exclude") if entry.get(key)]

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


class DownloadedPairs(StereoKind):
    """The result type of a job that unpacks a dataset into a folder that is not one of its outputs."""

    def read_with_it(self, result: Result) -> list[str]:
        return [result.places["places"]["folder"]]


class ClassMaps(StereoKind):
    """The result type of the downloaded class maps, which the user may edit or replace."""

    def output_hashes(self, result: Result, places: Files, hash_cache: HashCache) -> Hashes:
        return {name: [None] for name in places}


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
        samples = samples_of(result.name, hash_cache)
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


def _follow(manifest: str, rows: Rows | None, hash_cache: HashCache) -> None:
    """Write the current image paths to a manifest, preserving its timestamp so that Snakemake reruns no job."""
    if rows is None or samples_of(manifest, hash_cache) == _samples_in(rows):
        return
    status = Path(manifest).stat()
    write_manifest(manifest, rows)
    os.utime(manifest, ns=(status.st_atime_ns, status.st_mtime_ns))
    hash_cache.forget(manifest)
