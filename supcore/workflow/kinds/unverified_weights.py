"""Find the weights of users' networks that earlier versions may have converted incorrectly.

Version 0.10.0 did not verify the load. Version 0.11.0 could discard the load of a module that has its own loading code.
Versions up to 0.12.0 could detect a padding unit that was too small.

Such weights are converted again if their original files still exist. Only their recorded fingerprint is changed, not
the current one, so downstream results remain valid if the new conversion gives the same weights.
"""

import re
from pathlib import Path

from supcore.networks.spec.architecture import Architecture
from supcore.networks.spec.header import read_entries
from supcore.networks.spec.weights import VERIFICATION, VERIFIED
from supcore.utils.cache.hashing import note, recall
from supcore.utils.cache.record import Record, read_record
from supcore.utils.cache.result import Result
from supcore.utils.files import read_json
from supcore.utils.imports.source_files import own_sources
from supcore.workflow.kinds.job_networks import networks_of

_AFFECTED_VERSIONS = ("0.10.", "0.11.0.dev")
_WITH_OWN_LOADS = (2, VERIFICATION)  # the verifications that keep the result of a module's own loading code
_SAFE_UNIT = 32  # px; images whose sides are multiples of this value need no padding in most networks
_CONVERSIONS = ("user's weights", "converted weights")
_LOAD_HOOKS = re.compile(rb"def load_state_dict|load_state_dict *=|_load_from_state_dict|load_state_dict_\w+_hook")
_CALLS_OF_LOADER = re.compile(rb"load_weights|load_pretrained")


def needs_conversion(result: Result, record: Record, record_file: Path) -> bool:
    """Return whether the weights described by ``record`` are unverified, and their original files still exist."""
    is_doubtful = _is_unverified(result, record, record_file) or may_pad_too_little(result, record_file)
    return is_doubtful and not _missing_originals(result, record)


def may_pad_too_little(result: Result, record_file: Path) -> bool:
    """Return whether an earlier version detected a small padding unit that matters at the image sizes of this run."""
    if result.kind.name not in _CONVERSIONS or result.places.get("places", {}).get("image_unit", 0) % _SAFE_UNIT == 0:
        return False
    (network,) = networks_of(result)
    if not Architecture(network["architecture"]).runs_user_code or network["options"].get("padding_unit"):
        return False
    try:
        verification = read_json(record_file)["settings"].get(VERIFIED)
        with record_file.with_suffix(".safetensors").open("rb") as stream:
            header, _ = read_entries(stream) or ({}, {})
        return bool(verification != VERIFICATION and header["options"]["padding_unit"] < _SAFE_UNIT)
    except OSError, ValueError, LookupError, TypeError, AttributeError:
        return False


def has_load_hooks(result: Result) -> bool:
    """Return whether the network's source code has load hooks. Without hooks, reconversion should change nothing."""
    return _source_matches(result, _LOAD_HOOKS)


def unverified_warning(result: Result, *, is_last: bool) -> str | None:
    """Return a warning if weights are unverified and their original file is missing; None if not, or already shown.

    Args:
        result: the result to check, which may be of any kind.
        is_last: whether to suppress the warning in later runs.
    """
    record = read_record(result.record_file) if result.kind.name in _CONVERSIONS else None
    if record is None or not _is_unverified(result, record, result.record_file):
        return None
    missing = _missing_originals(result, record)
    subject = f"warning of unverified {result.name}"
    if not missing or recall(subject) == record.outputs:
        return None
    if is_last:
        note(subject, record.outputs)
    return (
        f"{result.name}: is kept, but an earlier version may have loaded these weights incorrectly if the network has "
        f"its own load_state_dict or load hooks; to check them, restore {missing[0]}"
    )


def _is_unverified(result: Result, record: Record, record_file: Path) -> bool:
    if result.kind.name not in _CONVERSIONS or record.touched:
        return False
    if not any(Architecture(network["architecture"]).runs_user_code for network in networks_of(result)):
        return False
    try:
        provenance = read_json(record_file)
        verification = provenance["settings"].get(VERIFIED)
        is_of_affected_version = provenance["versions"]["supcore"].startswith(_AFFECTED_VERSIONS)
    except OSError, ValueError, LookupError, TypeError, AttributeError:
        return False
    if not verification and not is_of_affected_version:
        return False
    if verification and (verification in _WITH_OWN_LOADS or not has_load_hooks(result)):
        return False
    has_checkpoint = bool(result.kind.source) or "checkpoint" in result.inputs
    return has_checkpoint or _source_matches(result, _CALLS_OF_LOADER)


def _missing_originals(result: Result, record: Record) -> list[str]:
    """Return the files that the conversion has read, and that no longer exist."""
    paths = [*result.inputs.get("checkpoint", []), *(result.kind.opened_path(result, name) for name in record.opened)]
    missing = [path for path in paths if not Path(path).exists()]
    if result.kind.source and result.params.get(result.kind.source) is None:
        missing.insert(0, str(result.places["places"]["file"]))
    return missing


def _source_matches(result: Result, pattern: re.Pattern[bytes]) -> bool:
    """Return whether any source file of the result's network contains a pattern."""
    for network in networks_of(result):
        if any(pattern.search(file.read_bytes()) for file in own_sources(network["architecture"])):
            return True
    return False
