"""Store the small result files of an experiment in ``reference_results/``, so that other runs can reuse them.

A stored run is a results folder without images, weights and predictions. As in any results folder, the metadata files
determine which results are up to date. Large SUPs are compressed, and are restored byte for byte on reuse.
"""

import hashlib
import json
import os
import re
from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from supcore.utils.files import atomic_files, write_text
from supcore.utils.files.compressed import MOST_BYTES, compressed, is_compressed
from supcore.utils.files.package_files import SHIPPED, expanded

# Glob patterns of the files to store, for each subfolder of the shared folder and of the results folder.
_SHARED = {
    "manifests": ("*/*.csv", "*/*.json"),
    "weights": ("*/*.csv", "*/*.json"),
    "sups": ("*/*/*/*/*.safetensors", "*/*/*/*/*.csv", "*/*/*/*/*.json"),
}
_RESULTS = {
    "evaluations": ("*/*/*/*.csv", "*/*/*/*.txt", "*/*/*/*.json"),
    "leaderboard": ("*/*/*/*.json",),
    "tables": ("*overlap.csv", ".*overlap.csv.json"),  # only these tables cannot be recomputed without images
}
# Smaller files, such as SUPs with 64 px tiles, are not compressed, so that any safetensors reader can load them.
_LEAST_COMPRESSED_BYTES = 2**18


class StoredRun:
    """The stored run of an experiment.

    Args:
        config: a complete configuration with the key ``experiment``.
        results: the run's results folder.
        shared: the run's folder for weights and SUPs.

    Attributes:
        folder: the location of the stored run, which may not exist yet.
    """

    def __init__(self, config: Mapping[str, Any], results: str, shared: str) -> None:
        self._config = config
        self._places = dict.fromkeys(_SHARED, Path(shared)) | dict.fromkeys(_RESULTS, Path(results))
        self.folder = Path("reference_results", config["experiment"], "run")

    def write(self, tables: Iterable[str]) -> int:
        """Store the finished results, copy ``tables`` and their metadata next to them, and count the result files."""
        files = {}
        for name, patterns in (_SHARED | _RESULTS).items():
            for pattern in patterns:
                for file in self._places[name].glob(f"{name}/{pattern}"):
                    if file.name.startswith(".") == pattern.startswith("."):
                        files[file.relative_to(self._places[name])] = file

        # Rewriting paths changes a table's hash. Write the metadata files last, so that they contain the new hashes.
        replacements = self._relative_paths()
        with atomic_files(self.folder) as unfinished:
            for path, file in sorted(files.items(), key=lambda item: _is_record(item[0])):
                if file.suffix == ".safetensors":
                    _store_tensors(file, unfinished / path)
                    continue
                text = _portable(file, replacements)
                write_text(unfinished / path, text)
                before, after = (hashlib.sha256(each).hexdigest() for each in (file.read_bytes(), text.encode()))
                if before != after and not _is_record(path):
                    replacements[before] = after
        self._remove_all_but(files)
        for table in map(Path, tables):
            # The commands that print a table read from its metadata file what the sources and the attacks were.
            metadata = table.with_suffix(".json")
            for file in (table, metadata) if metadata.is_file() else (table,):
                write_text(self.folder.parent / file.name, _portable(file, replacements))
        return len(files)

    def _remove_all_but(self, kept: Collection[Path]) -> None:
        """Remove the results of earlier runs that the results folder no longer contains. Other files stay."""
        for name, patterns in (_SHARED | _RESULTS).items():
            for pattern in patterns:
                for file in list(self.folder.glob(f"{name}/{pattern}")):
                    if file.relative_to(self.folder) in kept:
                        continue
                    file.unlink()
                    with suppress(OSError):  # the folder contains other files
                        os.removedirs(file.parent)

    def _relative_paths(self) -> dict[str, str]:
        """Map this run's absolute folder paths to relative replacements, longest path first."""
        folders = {Path.cwd(): "", SHIPPED: ""}
        folders |= dict.fromkeys(self._places.values(), f"results/experiments/{self._config['experiment']}/")
        folders[Path(self._config["downloads"])] = "downloads/"
        for name, entry in self._config["datasets"].items():
            folders[Path(expanded(entry.get("root", "")))] = f"data/{name}/"
        replacements = {}
        for folder in sorted(folders, key=lambda folder: -len(folder.parts)):
            if folder.is_absolute() and folder.name:
                replacements[f"{folder}/"] = replacements[json.dumps(f"{folder}/")[1:-1]] = folders[folder]
        return replacements


def _store_tensors(file: Path, target: Path) -> None:
    """Copy a safetensors file, and compress it if it is large and compression at least halves its size."""
    content = file.read_bytes()
    if _LEAST_COMPRESSED_BYTES <= len(content) <= MOST_BYTES and not is_compressed(file):
        smaller = compressed(content)
        if 2 * len(smaller) <= len(content):
            content = smaller
    target.parent.mkdir(parents=True, exist_ok=True)
    target.write_bytes(content)


def _is_record(path: Path) -> bool:
    return path.suffix == ".json" and path.name != "row.json"


def _opened_files(record: str) -> list[str]:
    """Return the absolute paths of the files that a user's code read, according to a metadata file's text."""
    with suppress(ValueError, LookupError, TypeError):
        return [path for path in json.loads(record)["fingerprint"]["opened"] if Path(path).is_absolute()]
    return []


def _relative(path: Path) -> str:
    """Return a relative path to a file outside the project, so that later runs can still detect changes to it."""
    if path.is_relative_to(Path.home()) and not Path.cwd().is_relative_to(Path.home()):
        return f"~/{path.relative_to(Path.home())}"  # use ~, so that the path does not reveal the user name
    return os.path.relpath(path)


def _portable(file: Path, replacements: Mapping[str, str]) -> str:
    """Return a file's text without absolute paths. A path outside the known folders is reduced to its file name."""
    text = file.read_bytes().decode()
    for path in _opened_files(text) if _is_record(file) else ():
        text = text.replace(json.dumps(path), json.dumps(_relative(Path(path))))
    for old, new in replacements.items():
        text = re.sub(rf"(?<![\w./-]){re.escape(old)}", new, text)
    return re.sub(r'(?<=[",\n])/[^",\n]*/', "", text)
