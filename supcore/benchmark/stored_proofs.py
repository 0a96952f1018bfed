"""Find the saved worst-case perturbations of given weights, so that a new run never reports less than they prove."""

from collections.abc import Iterable
from pathlib import Path

from supcore.benchmark.pool import PoolEntry, read_entry
from supcore.benchmark.result import BenchmarkResult
from supcore.utils.files import read_json
from supcore.utils.files.package_files import SHIPPED
from supcore.utils.files.tensors import read_tensors

PROOFS = "proofs"  # the folder for saved worst-case perturbations, next to the result file
STORED = "reference_results"


def shipped_proofs(weights_hash: str) -> list[PoolEntry]:
    """Return the bundled perturbations that were optimized on these weights, or that a stored result of them lists."""
    folders = sorted((SHIPPED / STORED).rglob(PROOFS))
    listed = set()
    for folder in folders:
        for result in folder.parent.glob("*.json"):
            content = read_json(result)
            rows = content if isinstance(content, list) else [content]
            listed |= _proof_names(row for row in rows if row.get("weights_hash") == weights_hash)

    entries = []
    for folder in folders:
        for file in sorted(folder.glob("*.safetensors")):
            if file.name in listed or _optimized_on(file) == weights_hash:
                entries.append(read_entry(file))
    return entries


def proofs_of(rows: Iterable[BenchmarkResult], folder: Path, weights_hash: str, pairs: str) -> list[Path]:
    """Return the files in a folder that the results for these weights and this identifier of pairs list as proofs."""
    of_weights = [row for row in rows if row.get("weights_hash") == weights_hash]
    names = _proof_names(row for row in of_weights if row["conditions"].get("pairs") == pairs)
    return [file for file in sorted(folder.glob("*.safetensors")) if file.name in names]


def _proof_names(rows: Iterable[BenchmarkResult]) -> set[str]:
    """Return the file names of the worst-case perturbations of these results, at all epsilons."""
    names = set()
    for row in rows:
        for point in (row, *row.get("curve", [])):
            names |= {proof["file"] for proof in point.get("proofs", []) if "file" in proof}
    return names


def _optimized_on(file: Path) -> object:
    _, header = read_tensors(file, only_header=True)
    return header.get("weights_hash")
