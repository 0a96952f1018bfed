"""Define :class:`StereoKind`, the base class of the workflow's result types.

A job may build user-defined networks whose code reads additional files. ``StereoKind`` adds the hashes of those files
to the provenance record, so that editing one makes the result stale. This module also defines the hash functions for
weights and clean predictions.
"""

import hashlib
import os
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from supcore.networks.spec.architecture import Architecture
from supcore.networks.spec.header import read_entries
from supcore.utils.cache.hashing import HashCache, digest_of, file_hash
from supcore.utils.cache.kind import Kind
from supcore.utils.cache.record import Record, read_record
from supcore.utils.cache.restore import Copy
from supcore.utils.cache.result import Result
from supcore.utils.cache.stale_reasons import Change
from supcore.utils.files import read_json, sha256
from supcore.utils.imports.opened_files import opened_files
from supcore.utils.imports.source_files import source_of
from supcore.utils.runtime.fingerprint import fingerprint_of, forget_batch_on_gpu
from supcore.workflow import upgrade
from supcore.workflow.kinds.job_networks import networks_of


class StereoKind(Kind):
    """The base result type for the workflow's rules, and for rules that a user adds."""

    def describe(self, result: Result, hash_cache: HashCache) -> tuple[dict[str, Any], dict[str, Any]]:
        settings, selection = super().describe(result, hash_cache)
        return fingerprint_of(settings), selection

    def read(self, result: Result, hash_cache: HashCache, file: Path | None = None) -> Record | None:
        record = super().read(result, hash_cache, file)
        if record is None:
            record = upgrade.record_without_fingerprint(result, hash_cache, file)
        else:
            forget_batch_on_gpu(record.settings)  # up to 0.14.0, records contain the configured value
            record = upgrade.current_record(result, record)
        if record is not None and self.source and not record.sources:
            record.sources = upgrade.sources_of_job(result, file)
        return record

    def further_copies(
        self, result: Result, present: Record, copies: list[Copy], hash_cache: HashCache, *, can_run: bool
    ) -> Iterator[Copy]:
        yield from super().further_copies(result, present, copies, hash_cache, can_run=can_run)
        yield from upgrade.earlier_downloads(result, present)

    def opened(self, result: Result) -> dict[str, str]:
        """Return the hashes of the files that the networks' code has read, keyed by relocatable paths."""
        networks = networks_of(result)
        hashes = {}
        # An evaluation whose metrics are all cached builds no network, so reuse the hashes of the clean evaluation.
        if len(result.followed) == len(networks) == 1:
            clean = read_record(Path(result.followed[0]).with_suffix(".json"))
            hashes = dict(clean.opened) if clean else {}
        architectures = [network["architecture"] for network in networks]
        for name in architectures + _own_attack(result):
            for file, digest in opened_files(name).items():
                hashes[_portable(file, result)] = digest
        return hashes

    def opened_path(self, result: Result, name: str) -> str:
        for beginning, folder in _code_folders(result):
            if name.startswith(beginning):
                return os.path.relpath(folder / name.removeprefix(beginning))
        return os.path.expanduser(name)  # noqa: PTH111, a stored run writes the home folder as ~

    def reworded(self, result: Result, change: Change) -> Change:
        if not change.setting.endswith(".code"):
            return change
        if change.setting == "attack.code":
            return replace(change, words=f"the code of {', '.join(_own_attack(result))}")
        names = [network["architecture"] for network in networks_of(result) if "code" in network]
        return replace(change, words=f"the code of {', '.join(names)}")


def _portable(file: Path, result: Result) -> str:
    for beginning, folder in [*_code_folders(result), ("", Path.cwd())]:
        if file.is_relative_to(folder):
            return f"{beginning}{file.relative_to(folder)}"
    return str(file)


def _code_folders(result: Result) -> Iterator[tuple[str, Path]]:
    for number, network in enumerate(networks_of(result)):
        architecture = Architecture(network["architecture"])
        source = source_of(architecture.name) if architecture.runs_user_code else None
        if source is not None:
            yield f"<network {number}>/", source.absolute().parent
    for source in filter(None, map(source_of, _own_attack(result))):
        yield "<attack>/", source.absolute().parent


def _own_attack(result: Result) -> list[str]:
    """Return the import path of the user's attack that a job runs, as a list with at most one item."""
    attack = result.params.get("attack")
    return [attack["function"]] if isinstance(attack, dict) and attack.keys() >= {"function", "code"} else []


def read_weights(file: Path, original: str, hash_cache: HashCache) -> str:
    """Hash a weights file, ignoring the path of the user's code or ONNX file in its header."""
    return file_hash(file, _weights_hash)


def _weights_hash(file: Path) -> str:
    with file.open("rb") as stream, suppress(ValueError, KeyError, TypeError, AttributeError):
        header, entries = read_entries(stream) or ({}, {})
        architecture = Architecture(header["architecture"])
        if architecture.is_onnx:
            header["architecture"] = header["options"]["path"] = "ONNX"
        elif architecture.is_in_source_file:
            header["architecture"] = architecture.file_name
        else:
            return sha256(file)
        return digest_of([header, entries, hashlib.file_digest(stream, "sha256").hexdigest()])
    return sha256(file)


def read_predictions(file: Path, original: str, hash_cache: HashCache) -> str:
    """Hash clean predictions. Recomputed predictions, which may be rounded differently, keep the original hash."""
    digest = file_hash(file)
    with suppress(OSError, ValueError, KeyError, TypeError):
        return str(read_json(Path(original).with_suffix(".json"))["replaces"][digest])
    return digest
