"""Keep the errors under each perturbation between runs, so that a larger grid of SUPs measures only what is new."""

import hashlib
import json
from collections import defaultdict
from collections.abc import Mapping, Sequence
from contextlib import suppress
from glob import escape
from itertools import zip_longest
from pathlib import Path
from typing import Any

import pandas as pd

from supcore.earlier.adapters import adapted_by
from supcore.files import read_json, sha256, write_text
from supcore.workflow.jobs.job import Job
from supcore.workflow.jobs.job_provenance import named_params

# Params of the rule that do not decide the errors under one perturbation.
_INDECISIVE_PARAMS = ("perturbations", "kept", "images")


class KeptRecords:
    """The errors of one network on one data set, with a CSV file for each perturbation.

    The name of a file is a hash of everything that decides its errors. The processor is not among that, so the files of
    several machines add up. The first line has a hash of the rest, which finds damage, and the device that has
    measured them. The provenance of the job lists these devices as ``measured_on``.

    Args:
        snakemake: the object ``snakemake`` of the rule ``evaluate_perturbed``.
        running: the job of this rule, after :func:`~supcore.workflow.jobs.device.prepare_device`.

    Attributes:
        params: those params of the rule, by name, that decide the errors under each perturbation.
        identity: these and all else that decides them.
    """

    @adapted_by("results.keep_earlier_errors")
    def __init__(self, snakemake: Any, running: Job) -> None:
        self._folder = Path(snakemake.params.kept)
        self._dataset = snakemake.wildcards.dataset
        self.params = named_params(snakemake)
        for name in _INDECISIVE_PARAMS:
            self.params.pop(name, None)

        assert running._making is not None
        self.identity = _identity(running._making.fingerprint())
        self._device = running.device
        self._measured_on = running.settings.setdefault("measured_on", {})
        for folder, fingerprint in running._making.replaced():
            with suppress(OSError, ValueError, LookupError):
                self._take_apart(folder / Path(snakemake.output.records).name, fingerprint)

    def _take_apart(self, table: Path, fingerprint: Mapping[str, Any]) -> None:
        """Keep the errors in the table that this job replaces, which may have come without these files."""
        provenance = read_json(table.with_suffix(".json"))
        header, *rows = table.read_text(encoding="utf-8").splitlines(keepends=True)
        rows_by_name = defaultdict(list)
        for row in rows:
            rows_by_name[_name(row.split(",")[2:6])].append(row)
        names = fingerprint["settings"]["perturbations"]
        for name, sup_hash in zip_longest(names, fingerprint["inputs"].get("sups", [])):  # noise has no file
            device = provenance["settings"].get("measured_on", {}).get(_name(name), provenance.get("device"))
            path = self._folder / _file_name(name, sup_hash, _identity(fingerprint))
            if rows_by_name[_name(name)]:
                _write(path, "".join([header, *rows_by_name[_name(name)]]), device)

    def read(self, perturbation: Sequence[Any], sup: str | None) -> str | None:
        """The errors as CSV; None if there are none or the file is damaged.

        Args:
            perturbation: source, size, epsilon and seed.
            sup: its file; None for noise.
        """
        path = self._path(perturbation, sup)
        # The data set may have had another name. The file `forgotten` says that the user wants new measurements.
        if not path.exists() and not (self._folder / "forgotten").exists() and len(path.parts) > 4:
            path = next(path.parents[3].glob(f"*/{escape('/'.join(path.parts[-3:]))}"), path)
        try:
            content = path.read_text(encoding="utf-8")
        except (OSError, UnicodeDecodeError):
            return None
        first_line, _, records = content.partition("\n")
        stored_hash, _, device = first_line.partition(" ")
        if stored_hash != _hash(device + records):
            return None
        self._measured_on[_name(perturbation)] = json.loads(device or "null")
        return _with_dataset(records, self._dataset)

    def write(self, perturbation: Sequence[Any], sup: str | None, records: pd.DataFrame) -> str:
        """Keep the errors, and return them as CSV."""
        text = records.to_csv(index=False, float_format="%.6f", lineterminator="\n")
        self.keep(perturbation, sup, text)
        return text

    def keep(self, perturbation: Sequence[Any], sup: str | None, records: str) -> None:
        """Keep errors that are CSV already."""
        _write(self._path(perturbation, sup), records, self._device)
        self._measured_on[_name(perturbation)] = self._device

    def _path(self, perturbation: Sequence[Any], sup: str | None) -> Path:
        """The file of a perturbation."""
        return self._folder / _file_name(perturbation, None if sup is None else sha256(sup), self.identity)


def _identity(fingerprint: Mapping[str, Any]) -> dict[str, Any]:
    """What decides the errors under any perturbation. A change here, also of a key, makes every kept file unknown."""
    return {
        "settings": fingerprint["settings"] | {"perturbations": None, "wildcards": None},
        "files": [fingerprint["inputs"]["weights"], fingerprint["inputs"]["manifest"]],
        "opened_files": sorted(fingerprint.get("opened", {}).values()),
    }


def _file_name(perturbation: Sequence[Any], sup_hash: str | None, identity: Mapping[str, Any]) -> str:
    return f"{_hash(json.dumps([list(perturbation), sup_hash, identity], sort_keys=True, default=str))}.cell"


def _name(perturbation: Sequence[Any]) -> str:
    return "{}/{}_eps{}/seed{}".format(*perturbation)


def _write(path: Path, records: str, device: Mapping[str, Any] | None) -> None:
    where = json.dumps(device, sort_keys=True)
    write_text(path, f"{_hash(where + records)} {where}\n{records}")


def _with_dataset(records: str, name: str) -> str:
    """The records with today's name of their data set, which may have had another one when they were kept."""
    header, *rows = records.splitlines(keepends=True)
    text = header
    for row in rows:
        _, _, other_columns = row.partition(",")  # the first column is the data set
        text += f"{name},{other_columns}"
    return text


def _hash(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()
