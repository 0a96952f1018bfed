"""Pack the results of a run into one archive: an RO-Crate 1.1, whose metadata describe every file."""

import hashlib
import json
import mimetypes
import os
import zipfile
from collections.abc import Iterable, Mapping
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import yaml

from supcore import __version__
from supcore.utils.files import atomic_path
from supcore.utils.files.private_paths import PathMask, folders_of_run

CONFIGURATION = "configuration.yaml"
METADATA = "ro-crate-metadata.json"

_CONTEXT = ["https://w3id.org/ro/crate/1.1/context", {"sha256": "https://w3id.org/ro/terms/workflow-run#sha256"}]
# Media types that `mimetypes` cannot guess from the file extension.
_FORMATS = {".safetensors": "application/vnd.safetensors", ".md": "text/markdown", ".tex": "application/x-tex"}
_TEXTS = (".csv", ".html", ".md", ".tex", ".txt")
_EARLIEST = (1980, 1, 1, 0, 0, 0)  # the earliest zip timestamp; a fixed date makes archives reproducible


def write_bundle(
    path: str | Path, files: Iterable[str | Path], root: str | Path, configuration: Mapping[str, Any]
) -> int:
    """Write an archive with a run's files, its configuration, and metadata that includes every file's hash.

    Private paths are removed from the text files, the configuration and the names of files outside ``root``.

    Args:
        path: where to write the zip archive.
        files: results, their provenance and SUPs.
        root: the folder that archive names are relative to.
        configuration: the complete configuration of the run.

    Returns:
        Number of files.

    Raises:
        SupError: the archive cannot be written.
        OSError: a file cannot be read.
    """
    mask = PathMask(folders_of_run(configuration))
    contents = {}
    newest = 0.0
    for file in sorted(map(Path, files)):
        contents[_name(file, root, mask)] = _shared_content(file, mask)
        newest = max(newest, file.stat().st_mtime)
    configuration_text = yaml.safe_dump(mask.value(configuration), sort_keys=True, allow_unicode=True)

    # Date the run by its newest file, so that the same files produce a byte-identical archive.
    descriptions = [_described(name, content) for name, content in contents.items()]
    metadata = crate(descriptions, datetime.fromtimestamp(newest, UTC))
    metadata_text = json.dumps(metadata, indent=2) + "\n"

    with atomic_path(path) as temporary, zipfile.ZipFile(temporary, "w", zipfile.ZIP_DEFLATED) as archive:
        _add(archive, METADATA, metadata_text)
        _add(archive, CONFIGURATION, configuration_text)
        for name, content in contents.items():
            _add(archive, name, content)
    return len(contents)


def _name(file: Path, root: str | Path, mask: PathMask) -> str:
    """Return a file's name in the archive."""
    relative = Path(os.path.relpath(file, root))
    return mask.path(file) if ".." in relative.parts else relative.as_posix()


def _shared_content(file: Path, mask: PathMask) -> bytes:
    """Return the content of a file, without private paths if it is text."""
    content = file.read_bytes()
    if file.suffix == ".json":
        values = json.loads(content)
        shared = mask.value(values)
        return content if shared == values else (json.dumps(shared, indent=2) + "\n").encode()
    if file.suffix in _TEXTS:
        return mask.text(content.decode(), keeps_links=file.suffix == ".html").encode()
    return content


def _add(archive: zipfile.ZipFile, name: str, content: str | bytes) -> None:
    """Add a file to the archive with a fixed timestamp."""
    archive.writestr(zipfile.ZipInfo(name, _EARLIEST), content, zipfile.ZIP_DEFLATED)


def crate(files: list[dict[str, Any]], published: datetime) -> dict[str, Any]:
    """Build the RO-Crate metadata, which describes the archive's files, the run, the software and the license.

    Args:
        files: a description of each result.
        published: the date of the run.
    """
    results = [{"@id": file["@id"]} for file in files]
    descriptor = {
        "@id": METADATA,
        "@type": "CreativeWork",
        "about": {"@id": "./"},
        "conformsTo": {"@id": "https://w3id.org/ro/crate/1.1"},
    }
    dataset = {
        "@id": "./",
        "@type": "Dataset",
        "name": "Stereoscopic universal perturbations: results of a run",
        "description": "Tables, figures and perturbations, with a record of how each was produced (provenance.json). "
        "The included configuration reproduces them.",
        "datePublished": published.date().isoformat(),
        "license": {"@id": "#license"},
        "hasPart": [{"@id": CONFIGURATION}, *results],
        "mentions": {"@id": "#run"},
    }
    terms = {
        "@id": "#license",
        "@type": "CreativeWork",
        "name": "Not stated",
        "description": "Anyone who shares this archive should state a license. The licenses of the networks and "
        "images may also apply to it.",
    }
    run = {
        "@id": "#run",
        "@type": "CreateAction",
        "name": "a run of the workflow",
        "endTime": published.isoformat(),
        "instrument": {"@id": "#supcore"},
        "object": {"@id": CONFIGURATION},
        "result": results,
    }
    software = {"@id": "#supcore", "@type": "SoftwareApplication", "name": "supcore", "softwareVersion": __version__}
    configuration = {"@id": CONFIGURATION, "@type": "File", "name": "configuration", "encodingFormat": "text/yaml"}
    return {"@context": _CONTEXT, "@graph": [descriptor, dataset, terms, run, software, configuration, *files]}


def _described(name: str, content: bytes) -> dict[str, Any]:
    """Return the RO-Crate metadata entry of the file that has this name in the archive."""
    file_format = _FORMATS.get(Path(name).suffix) or mimetypes.guess_type(name)[0] or "application/octet-stream"
    return {
        "@id": name,
        "@type": "File",
        "encodingFormat": file_format,
        "contentSize": str(len(content)),
        "sha256": hashlib.sha256(content).hexdigest(),
    }
