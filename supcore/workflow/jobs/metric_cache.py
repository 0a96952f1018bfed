"""Cache the metrics under each perturbation between runs, so that only new SUPs are evaluated.

:class:`KeptRecords` is the interface through which the rule ``evaluate_perturbed`` reads and writes *cells*. A cell
holds the per-image metrics of one network on one dataset under one perturbation; see ``kinds/evaluations.py``.
"""

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

import pandas as pd

from supcore.utils.cache.compute_once import keep
from supcore.utils.cache.hashing import note, recall
from supcore.utils.files import sha256
from supcore.workflow.jobs.job import Job, job_identity
from supcore.workflow.kinds.evaluations import (
    Cell,
    cell_name,
    cells_in,
    identity_of,
    joined_text,
    label,
    read_cell,
    write_cell,
)

_Name = tuple[Any, ...]  # source, size, epsilon and seed of a perturbation


class KeptRecords:
    """The cached metrics of one network on one dataset, with one CSV file per perturbation.

    Metrics without a cache file are looked up in archived and stored tables. A forced job reuses only metrics from its
    own run. The job's provenance lists the device that computed each file under ``measured_on``.

    Args:
        snakemake: the ``snakemake`` object of the rule ``evaluate_perturbed``.
        running: the running job, on which :func:`~supcore.workflow.jobs.device.prepare_device` has been called.

    Attributes:
        params: the rule's params that affect the metrics under every perturbation, by name.
        identity: these params and the hashes of the files that affect the metrics.
    """

    def __init__(self, snakemake: Any, running: Job) -> None:
        assert running._making is not None
        self._folder = Path(snakemake.params.kept)
        self._dataset = snakemake.wildcards.dataset
        self.params = job_identity(snakemake)["params"]
        del self.params["perturbations"]
        self.identity = identity_of(running._making.fingerprint())
        self._log = running.log
        self._used_device = running._used_device
        self._measured_on = running.settings.setdefault("measured_on", {})
        self._texts: dict[_Name, str] = {}

        self._in_tables: dict[str, Cell] = {}
        for folder, fingerprint in running._making.replaced():
            self._in_tables = cells_in(folder / Path(snakemake.output.records).name, fingerprint) | self._in_tables

        # A forced job may be retried, for example after a cluster timeout. It then reuses what it has recomputed.
        order = running._making.order
        self._forced_by = order.run if order.is_forced else ""
        self._measured_anew = (recall(f"cells in {self._folder}") or {}).get(self._forced_by, [])

    def complete(
        self, sups: Mapping[_Name, str | None], measure: Callable[[list[_Name]], Mapping[_Name, pd.DataFrame]]
    ) -> None:
        """Load the cached metrics for the perturbations of one source, and compute the missing metrics.

        Args:
            sups: the file of each perturbation; None for noise.
            measure: receives a list of perturbations, and returns the per-image metrics under each.
        """
        new: list[_Name] = []

        def read_all() -> bool:
            new.clear()
            for name, sup in sups.items():
                text = self.read(name, sup)
                if text is None:
                    new.append(name)
                else:
                    self._texts[name] = text
            return not new

        def measure_new() -> None:
            for name, records in measure(new).items():
                self._texts[name] = self.write(name, sups[name], records)

        keep(self._folder, read_all, measure_new, work="measuring the same errors")
        source = next(iter(sups))[0]
        self._log.info("%s: %d perturbations, %d of them measured before", source, len(sups), len(sups) - len(new))

    def table(self, perturbations: Sequence[_Name]) -> str:
        """Return one CSV text with the metrics of perturbations that were passed to :meth:`complete`."""
        return joined_text([self._texts[name] for name in perturbations])

    def read(self, perturbation: Sequence[Any], sup: str | None) -> str | None:
        """Return the cached metrics of a perturbation as CSV text, or None if they are missing or damaged.

        Args:
            perturbation: source, size, epsilon and seed.
            sup: the SUP file; None for noise.
        """
        path = self._path(perturbation, sup)
        if self._forced_by and path.name not in self._measured_anew:
            return None
        cell = read_cell(path) or self._in_tables.get(path.name)
        if cell is None:
            return None
        self._measured_on[label(perturbation)] = cell.device
        return cell.of_dataset(self._dataset).records

    def write(self, perturbation: Sequence[Any], sup: str | None, records: pd.DataFrame) -> str:
        """Cache the metrics of a perturbation, and return them as CSV text."""
        text = records.to_csv(index=False, float_format="%.6f", lineterminator="\n")
        self.keep(perturbation, sup, text)
        if self._forced_by:
            self._measured_anew.append(self._path(perturbation, sup).name)
            note(f"cells in {self._folder}", {self._forced_by: self._measured_anew})
        return text

    def keep(self, perturbation: Sequence[Any], sup: str | None, records: str) -> None:
        """Cache metrics that are already formatted as CSV text."""
        device = self._used_device()
        write_cell(self._path(perturbation, sup), Cell(records, device))
        self._measured_on[label(perturbation)] = device

    def _path(self, perturbation: Sequence[Any], sup: str | None) -> Path:
        """Return the path of the cache file for a perturbation."""
        return self._folder / cell_name(perturbation, None if sup is None else sha256(sup), self.identity)
