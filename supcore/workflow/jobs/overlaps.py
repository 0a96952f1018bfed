"""Find reported pairs that were also used for training or for optimizing or selecting SUPs.

If a dataset is missing, the findings for the same pairs are copied from an archived or stored overlap table.
"""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from supcore.data.manifest import StereoSample
from supcore.data.overlap import overlap_table
from supcore.utils.files.tables import read_rows
from supcore.workflow.jobs.job import Job

_Pairs = Mapping[str, Sequence[StereoSample]]


def compared_pairs(snakemake: Any, running: Job, used: _Pairs, reported: _Pairs) -> list[dict[str, Any]]:
    """Return the rows of :func:`~supcore.data.overlap.overlap_table` for a job of the rule ``find_overlap``.

    For a missing dataset, the row is copied from an archived or stored table if possible; else ``shared`` is None.
    """
    assert running._making is not None
    absent = running._making.order.absent
    files = snakemake.input
    used_here = {name: used[name] for name, path in zip(used, files.roles, strict=True) if path not in absent}
    reported_here = {
        name: reported[name] for name, path in zip(reported, files.reported, strict=True) if path not in absent
    }
    compared = {(row["role"], row["reported"]): row for row in overlap_table(used_here, reported_here)}

    known: dict[tuple[str, str], dict[str, Any]] = {}
    for folder, fingerprint in running._making.replaced() if absent else ():
        known = _rows_by_pairs(folder / Path(snakemake.output.table).name, fingerprint) | known

    rows = []
    for (role, name), hashes in _hashes(running._making.fingerprint()).items():
        row = compared.get((role, name)) or known.get(hashes)
        if row is None:
            method = "unknown, since a data set was absent; --forcerun find_overlap compares them"
            row = {"shared": None, "share": None, "examples": [], "method": method}
            running.log.warning(
                "warning: cannot check whether frames of %s are also used for %s, because a dataset is missing; once "
                "it is available, add --forcerun find_overlap",
                name,
                role,
            )
        rows.append(row | {"role": role, "reported": name})
    return rows


def _hashes(fingerprint: Mapping[str, Any]) -> dict[tuple[str, str], tuple[str, str]]:
    """Map each combination of role and reported split in an overlap table to the hashes of both sets of pairs."""
    settings = fingerprint["settings"]
    inputs = fingerprint["inputs"]
    hashes = {}
    for role, role_hash in zip(settings["roles"], inputs.get("roles", []), strict=True):
        for name, reported_hash in zip(settings["reported"], inputs.get("reported", []), strict=True):
            hashes[role, name] = (role_hash, reported_hash)
    return hashes


def _rows_by_pairs(table: Path, fingerprint: Mapping[str, Any]) -> dict[tuple[str, str], dict[str, Any]]:
    """Return the rows of an overlap table whose images were compared, keyed by the hashes of both sets of pairs."""
    hashes = _hashes(fingerprint)
    rows = {}
    for row in read_rows(table, ("role", "reported", "shared")).values():
        key = (row["role"], row["reported"])
        if key in hashes and row["shared"]:
            numbers = {"shared": int(row["shared"]), "share": float(row["share"])}
            rows[hashes[key]] = {**row, **numbers, "examples": row["examples"].split(" ")}
    return rows
