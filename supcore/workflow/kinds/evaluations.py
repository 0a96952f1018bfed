"""Cache evaluation results per perturbation, so that adding a SUP does not repeat the other evaluations.

A *cell* holds the per-image metrics of one network on one dataset under one perturbation. The table ``perturbed.csv``
is a concatenation of cells.

A cell's name is a hash of the settings and files that determine its metrics. The CPU model is not part of the hash, so
cells from different machines can be combined. Cells are looked up in their own cache files, in archived tables, and in
the tables of stored runs.
"""

import hashlib
import json
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from glob import escape
from itertools import chain, zip_longest
from pathlib import Path
from typing import Any

from supcore.utils.cache.hashing import SCRATCH, HashCache, digest_of
from supcore.utils.cache.record import Record
from supcore.utils.cache.restore import Copy, in_folder
from supcore.utils.cache.result import Result
from supcore.utils.files import read_json, sha256, write_json, write_text
from supcore.workflow.kinds.base import StereoKind


@dataclass(frozen=True)
class Cell:
    """The per-image metrics under one perturbation as CSV text, and the device that computed them."""

    records: str
    device: Mapping[str, Any] | None = field(compare=False)

    def of_dataset(self, name: str) -> Cell:
        """Return a copy with ``name`` in the dataset column, because the dataset may have been renamed."""
        text, *rows = self.records.splitlines(keepends=True)
        for row in rows:
            _, _, other_columns = row.partition(",")  # the first column is the dataset
            text += f"{name},{other_columns}"
        return replace(self, records=text)


class ErrorsBySup(StereoKind):
    """The result type of a table of per-perturbation metrics (cells), cached in the folder ``params.kept``."""

    def rescue(self, result: Result, copy: Copy, record: Record) -> None:
        """Write each cell of a replaced table to its cache file, unless a valid file already exists."""
        for name, cell in cells_in(copy.places[result.name], record.stored_form()).items():
            file = Path(result.places["kept"], name)
            if _read(file) is None:
                write_cell(file, cell)

    def further_copies(
        self, result: Result, present: Record, copies: list[Copy], hash_cache: HashCache, *, can_run: bool
    ) -> Iterator[Copy]:
        """Yield the stored tables that agree with the user's metrics, and then a table assembled from cached cells.

        The table is assembled only if the job cannot run, because its weights, pairs or SUPs are missing. Otherwise,
        the job assembles the cells itself and writes all outputs.
        """
        own: dict[str, Cell] = {}
        stored: dict[str, Cell] = {}
        cells_of_stored: dict[Path, dict[str, Cell]] = {}
        tables = {}
        opened = self.opened(result)
        for copy in reversed(copies):
            record = copy.whole_record(result, present, hash_cache)
            if record is not None:
                cells = cells_in(copy.places[result.name], record.stored_form())
                (stored if copy.is_foreign else own).update(cells)
                cells_of_stored[copy.folder] = cells
                tables.update(dict.fromkeys(cells, copy))
                opened = opened or record.opened
        present = replace(present, opened=opened)

        dataset = result.wildcards["dataset"]
        names = cell_names(present.stored_form())
        found = {}
        for name in names:
            cell = read_cell(Path(result.places["kept"], name)) or own.get(name) or stored.get(name)
            if cell is not None:
                found[name] = cell.of_dataset(dataset)
        for copy in copies:
            cells = cells_of_stored.get(copy.folder, {})
            shared = found.keys() & cells.keys()
            if copy.is_foreign and all(found[name] == cells[name].of_dataset(dataset) for name in shared):
                yield copy

        knows_inputs = None not in chain(*present.inputs.values())
        model = next((tables[name] for name in names if name in tables), None)
        if not can_run and knows_inputs and model is not None and found.keys() == names.keys():
            yield _joined(result, present, {names[name]: cell for name, cell in found.items()}, model)


def _joined(result: Result, present: Record, cells: Mapping[str, Cell], model: Copy) -> Copy:
    """Assemble a table from cells, with provenance adapted from the table ``model``. The output ``text`` is omitted."""
    copy = in_folder(result, SCRATCH / "joined" / digest_of(result.name)[:32], is_foreign=True)
    table = copy.places[result.name]
    write_text(table, joined_text([cell.records for cell in cells.values()]))

    provenance = read_json(model.record_file)
    provenance["artifacts"] = {"records": {"path": result.name, "sha256": sha256(table)}}
    provenance["inputs"] = {}
    for name, paths in result.inputs.items():
        for number, path in enumerate(paths):
            provenance["inputs"][f"{name}[{number}]" if name == "sups" else name] = {"path": path}
    provenance["settings"]["wildcards"] = result.wildcards
    provenance["settings"]["params"]["perturbations"] = present.settings["perturbations"]
    provenance["settings"]["measured_on"] = {name: cell.device for name, cell in cells.items()}
    provenance["fingerprint"] = replace(present, outputs={"records": [sha256(table)], "text": [None]}).stored_form()
    write_json(copy.record_file, provenance)
    return copy


def joined_text(tables: Sequence[str]) -> str:
    """Concatenate CSV tables that have the same header, keeping the header once."""
    header, _, _ = tables[0].partition("\n")
    return "".join([f"{header}\n", *(table.partition("\n")[2] for table in tables)])


# ---- names ----


def identity_of(fingerprint: Mapping[str, Any]) -> dict[str, Any]:
    """Return the fingerprint fields shared by all perturbations. Any change here invalidates all cached metrics."""
    return {
        "settings": fingerprint["settings"] | {"perturbations": None, "wildcards": None},
        "files": [fingerprint["inputs"]["weights"], fingerprint["inputs"]["manifest"]],
        "opened_files": sorted(fingerprint.get("opened", {}).values()),
    }


def cell_name(perturbation: Sequence[Any], sup_hash: str | None, identity: Mapping[str, Any]) -> str:
    """Return the cache file name for a (source, size, epsilon, seed). ``sup_hash`` is None for noise."""
    return f"{_hash(json.dumps([list(perturbation), sup_hash, identity], sort_keys=True, default=str))}.cell"


def cell_names(fingerprint: Mapping[str, Any]) -> dict[str, str]:
    """Map the file name of each cell of a table to the :func:`label` of its perturbation, in table order."""
    identity = identity_of(fingerprint)
    sups = zip_longest(fingerprint["settings"]["perturbations"], fingerprint["inputs"].get("sups", []))
    return {cell_name(perturbation, sup_hash, identity): label(perturbation) for perturbation, sup_hash in sups}


def label(perturbation: Sequence[Any]) -> str:
    """Format a (source, size, epsilon, seed) as text."""
    return "{}/{}_eps{}/seed{}".format(*perturbation)


# ---- files ----


def cells_in(table: str | Path, fingerprint: Mapping[str, Any]) -> dict[str, Cell]:
    """Split a table into its cells, keyed by file name. Return {} if the table cannot be read."""
    cells = {}
    with suppress(OSError, ValueError, LookupError):
        provenance = read_json(Path(table).with_suffix(".json"))
        devices = provenance["settings"].get("measured_on", {})
        header, *rows = Path(table).read_text(encoding="utf-8").splitlines(keepends=True)
        rows_by_label = defaultdict(list)
        for row in rows:
            rows_by_label[label(row.split(",")[2:6])].append(row)
        for name, text in cell_names(fingerprint).items():
            if rows_by_label[text]:
                cells[name] = Cell("".join([header, *rows_by_label[text]]), devices.get(text, provenance.get("device")))
    return cells


def read_cell(file: Path) -> Cell | None:
    """Read a cell from ``cells/<dataset>/<network>/<weights>/``, also trying other dataset names; None if invalid."""
    if not file.exists() and len(file.parts) > 4:
        file = next(file.parents[3].glob(f"*/{escape('/'.join(file.parts[-3:]))}"), file)
    return _read(file)


def _read(file: Path) -> Cell | None:
    try:
        content = file.read_text(encoding="utf-8")
    except OSError, UnicodeDecodeError:
        return None
    first_line, _, records = content.partition("\n")
    stored_hash, _, device = first_line.partition(" ")
    return Cell(records, json.loads(device or "null")) if stored_hash == _hash(device + records) else None


def write_cell(file: Path, cell: Cell) -> None:
    """Write a cell to a file. The first line contains a checksum, which detects corruption, and the device."""
    device = json.dumps(cell.device, sort_keys=True)
    write_text(file, f"{_hash(device + cell.records)} {device}\n{cell.records}")


def _hash(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()
