"""Result types for SUPs and weights, which can take hours to compute.

When an optimized SUP or trained weights are replaced, the most recent previous versions are archived in
``replaced_sups/`` or ``replaced_weights/``. Several rules write to the same paths, so the provenance record, not the
current rule, determines whether a result is worth archiving.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from supcore.networks.spec.weights import VERIFIED
from supcore.utils.cache.archive import MOST_REPLACED
from supcore.utils.cache.hashing import HashCache
from supcore.utils.cache.record import Record
from supcore.utils.cache.result import Result
from supcore.utils.cache.stale_reasons import Change
from supcore.utils.files import read_json
from supcore.utils.files.package_files import normalized_path
from supcore.workflow import upgrade
from supcore.workflow.kinds.base import StereoKind
from supcore.workflow.kinds.corrections import CORRECTED, mark_corrected_faults
from supcore.workflow.kinds.job_networks import networks_of
from supcore.workflow.kinds.unverified_weights import has_load_hooks, may_pad_too_little, needs_conversion


class _Work(StereoKind):
    def took_work(self, record_file: Path) -> bool:
        """Return whether the metadata file shows that the result was trained or optimized, not merely converted."""
        try:
            provenance = read_json(record_file)
            return "history" in provenance["artifacts"] or "own_attack" in provenance["settings"]["rule"]
        except OSError, ValueError, KeyError, TypeError:
            return record_file.with_suffix(".safetensors").exists()

    def is_made_by_job(self, record_file: Path) -> bool:
        try:
            return bool(read_json(record_file).keys() >= {"fingerprint", "artifacts"})
        except OSError, ValueError, AttributeError:
            return False


@dataclass(frozen=True, eq=False, repr=False)
class Sup(_Work):
    """The result type of ``<shared>/sups/{source}/{weights}/{size}_eps{epsilon}/seed{seed}/sup.safetensors``."""

    copies: int = MOST_REPLACED
    companions: tuple[str, ...] = ("snapshots.safetensors", "history.csv")

    def noun(self, result: Result) -> str:
        return "SUP"

    def read(self, result: Result, hash_cache: HashCache, file: Path | None = None) -> Record | None:
        record = super().read(result, hash_cache, file)
        if record is not None:
            upgrade.accept_finished_sup(result, record, file or result.record_file)
            mark_corrected_faults(record, file or result.record_file)
        return record

    def reworded(self, result: Result, change: Change) -> Change:
        if change.setting == CORRECTED:
            return replace(change, words="an earlier release computed it wrongly")
        return super().reworded(result, change)

    def archive_location(self, first: Path) -> tuple[Path, Path]:
        folder = first.parents[5] / "replaced_sups"
        return folder, folder / first.parent.relative_to(first.parents[4])


@dataclass(frozen=True, eq=False, repr=False)
class Weights(_Work):
    """The result type of ``<shared>/weights/{network}/{weights}.safetensors``."""

    copies: int = MOST_REPLACED
    companions: tuple[str, ...] = ("{stem}.csv",)

    def noun(self, result: Result) -> str:
        return "training run" if not self.repeats or self.took_work(result.record_file) else ""

    def source_paths(self, params: Mapping[str, Any]) -> list[str]:
        return [normalized_path(str(params["places"]["file"]))] if self.source else []

    def archive_location(self, first: Path) -> tuple[Path, Path]:
        folder = first.parents[2] / "replaced_weights"
        return folder, folder / first.parent.name / first.stem

    def read(self, result: Result, hash_cache: HashCache, file: Path | None = None) -> Record | None:
        record = super().read(result, hash_cache, file)
        if record is not None and needs_conversion(result, record, file or result.record_file):
            record.settings[VERIFIED] = False
        return record

    def reworded(self, result: Result, change: Change) -> Change:
        if change.setting == VERIFIED:
            # With `is_damage`, the job is expected to reproduce the same bytes, so downstream jobs are not scheduled.
            words = "the weights from an earlier version were not verified"
            may_change = has_load_hooks(result) or may_pad_too_little(result, result.record_file)
            return replace(change, words=words, is_damage=not may_change)
        if self.source and change.setting == self.source:
            return replace(change, words=str(result.places["places"]["file"]))
        return super().reworded(result, change)

    def read_with_it(self, result: Result) -> list[str]:
        """Return the downloaded file of a pretrained ONNX network, whose weights file is only a placeholder."""
        is_onnx = any("path" in network["options"] for network in networks_of(result))
        return result.inputs.get("checkpoint", []) if is_onnx else []
