"""List the faults that releases have corrected, so that the affected results are stale and all others stay current.

A fault that affects all results of a stage raises its version in ``utils/runtime/stage_versions.py`` instead.
"""

import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from supcore.utils.cache.record import Record
from supcore.utils.files import read_json
from supcore.workflow.kinds.job_networks import networks_in

CORRECTED = "corrected fault"  # the setting that only the record of an affected result has

_PADDED_POOLING = ("mccnn", "raft_stereo", "igev_stereo")  # how the names of the affected architectures begin


@dataclass(frozen=True)
class Correction:
    """A fault of earlier releases.

    Attributes:
        release: the first release without it.
        affects: decides from the content of a result's metadata file whether the fault has affected the result.
    """

    release: str
    affects: Callable[[Mapping[str, Any]], bool]


def _had_wrong_gradients(provenance: Mapping[str, Any]) -> bool:
    settings = provenance["settings"]
    names = [network["architecture"] for network in networks_in(settings["params"])]
    is_on_gpu = provenance["device"]["type"].startswith("cuda")
    return is_on_gpu and "train_sup" in settings["rule"] and any(name.startswith(_PADDED_POOLING) for name in names)


CORRECTIONS = (Correction("0.15.0", _had_wrong_gradients),)


def mark_corrected_faults(record: Record, file: Path) -> None:
    """Make the record in a metadata ``file`` differ from every fingerprint if a fault has affected its result."""
    if record.touched:  # the user has accepted the result
        return
    with suppress(OSError, ValueError, KeyError, TypeError):
        provenance = read_json(file)
        for correction in CORRECTIONS:
            is_earlier = _numbers(provenance["versions"]["supcore"]) < _numbers(correction.release)
            if is_earlier and correction.affects(provenance):
                record.settings[CORRECTED] = correction.release


def _numbers(release: str) -> tuple[int, ...]:
    return tuple(map(int, re.findall(r"\d+", release)[:3]))
