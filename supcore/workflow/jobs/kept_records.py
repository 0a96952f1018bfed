"""Keep the errors under each perturbation between runs, so that a larger grid of SUPs measures only what is new."""

import hashlib
import json
from collections.abc import Sequence
from contextlib import suppress
from glob import escape
from pathlib import Path
from typing import Any

import pandas as pd
import torch

from supcore.data.dataset import pairs_digest
from supcore.data.file_hashes import known_contents
from supcore.data.manifest import read_manifest
from supcore.earlier.adapters import adapted_by
from supcore.files import read_json, sha256, write_text
from supcore.running.provenance import versions
from supcore.workflow.jobs.job import Job
from supcore.workflow.jobs.job_provenance import named_params

# Other packages whose versions decide the errors.
_PACKAGES = ("torch", "torchvision", "numpy", "opencv-python-headless", "pillow")
# Params of the rule that do not decide the errors under one perturbation.
_INDECISIVE_PARAMS = ("perturbations", "kept", "images")


class KeptRecords:
    """The errors of one network on one data set, with a CSV file for each perturbation.

    The name of a file is a hash of everything that decides its errors. The first line of a file is a hash of all
    further lines, which finds damage. If somebody deletes the files, the errors are measured again.

    Args:
        snakemake: the object ``snakemake`` of the rule ``evaluate_perturbed``.
        running: the job of this rule, after :func:`~supcore.workflow.jobs.device.prepare_device`.

    Attributes:
        params: those params of the rule, by name, that decide the errors under each perturbation.
        identity: these and all else that decides them.
    """

    @adapted_by("results.keep_earlier_errors")
    def __init__(self, snakemake: Any, running: Job) -> None:
        files = snakemake.input
        self._folder = Path(snakemake.params.kept)
        self._dataset = snakemake.wildcards.dataset
        self.params = named_params(snakemake)
        for name in _INDECISIVE_PARAMS:
            self.params.pop(name, None)

        # What convolves changes only the rounding, and errors that were kept before there was a choice must stay valid.
        device = dict(running.device or {})
        device.pop("convolution_backend", None)

        # The code counts by the param `versions`. Any change here, also of a key,
        # makes every kept file unknown, and all errors are measured again.
        self.identity = {
            "params": self.params,
            "files": [sha256(files.weights), sha256(files.predictions)],
            "pairs": pairs_digest(read_manifest(files.manifest), known_contents(files.manifest)),
            "device": [device, torch.backends.cpu.get_cpu_capability()],
            "versions": versions(_PACKAGES),
        }
        # A file that a user's network reads, such as the threshold of a defense, need not change clean predictions.
        with suppress(OSError, ValueError, KeyError, TypeError):
            clean = read_json(Path(files.predictions).with_name("clean.json"))
            self.identity["opened_files"] = sorted(clean["fingerprint"]["opened"].values())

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
        stored_hash, _, records = content.partition("\n")
        if stored_hash != _hash(records):
            return None
        return _with_dataset(records, self._dataset)

    def write(self, perturbation: Sequence[Any], sup: str | None, records: pd.DataFrame) -> str:
        """Keep the errors, and return them as CSV."""
        text = records.to_csv(index=False, float_format="%.6f", lineterminator="\n")
        self.keep(perturbation, sup, text)
        return text

    def keep(self, perturbation: Sequence[Any], sup: str | None, records: str) -> None:
        """Keep errors that are CSV already."""
        write_text(self._path(perturbation, sup), f"{_hash(records)}\n{records}")

    def _path(self, perturbation: Sequence[Any], sup: str | None) -> Path:
        """The file of a perturbation."""
        sup_hash = None if sup is None else sha256(sup)
        identity = [list(perturbation), sup_hash, self.identity]
        text = json.dumps(identity, sort_keys=True, default=str)
        return self._folder / f"{_hash(text)}.cell"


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
