"""Identify the pairs in a manifest by their contents, and by the settings that selected them."""

from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from supcore.data.encodings import range_text
from supcore.data.file_hashes import Known, known_contents, listed_digest, remember_contents
from supcore.data.manifest import StereoSample, read_manifest
from supcore.errors import SupError
from supcore.utils.cache.hashing import HashCache, file_hash, note, note_file, recall
from supcore.utils.runtime.fingerprint import fingerprint_of


def selection_of(entry: Mapping[str, Any], layout_options: Mapping[str, Any], split: str) -> dict[str, Any]:
    """Return the settings of a dataset entry that determine which pairs a split contains and how they are read."""
    keys = {"layout": entry["layout"], "layout_options": layout_options, "frames": entry["splits"][split]}
    if "value_range" in entry:  # added only if set, so that the fingerprints of other datasets do not change
        keys["value_range"] = range_text(entry["value_range"])
    return fingerprint_of(keys | {"crop": entry.get("fit") == "crop", "exclude": bool(entry.get("exclude"))})


def read_pairs(file: Path, original: str, hash_cache: HashCache) -> str | None:
    """Hash the pairs in a manifest; None if a missing file has no cached hash. A damaged manifest is hashed as is."""
    try:
        samples = samples_of(str(file), hash_cache)
    except SupError:
        return file_hash(file)
    return pairs_hash(samples, original, hash_cache)


def samples_of(manifest: str, hash_cache: HashCache) -> list[StereoSample]:
    """Return the pairs in a manifest, which is read only once per run."""
    return hash_cache.once(manifest, lambda: read_manifest(manifest))


def pairs_hash(samples: list[StereoSample], manifest: str, hash_cache: HashCache) -> str | None:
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
