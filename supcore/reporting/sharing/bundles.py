"""Pack the results of a run into one archive: an RO-Crate 1.1, whose metadata describe every file."""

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
from supcore.utils.files import atomic_path, sha256

CONFIGURATION = "configuration.yaml"
METADATA = "ro-crate-metadata.json"

_CONTEXT = ["https://w3id.org/ro/crate/1.1/context", {"sha256": "https://w3id.org/ro/terms/workflow-run#sha256"}]
# Media types that `mimetypes` cannot guess from the file extension.
_FORMATS = {".safetensors": "application/vnd.safetensors", ".md": "text/markdown", ".tex": "application/x-tex"}
_EARLIEST = (1980, 1, 1, 0, 0, 0)  # the earliest zip timestamp; a fixed date makes archives reproducible


def write_bundle(
    path: str | Path, files: Iterable[str | Path], root: str | Path, configuration: Mapping[str, Any]
) -> int:
    """Write an archive with a run's files, its configuration, and metadata that includes every file's hash.

    Args:
        path: where to write the zip archive.
        files: results, their provenance and SUPs.
        root: the folder that archive names are relative to. For files outside this folder, ``..`` is removed from the
            name.
        configuration: the complete configuration of the run.

    Returns:
        Number of files.

    Raises:
        SupError: the archive cannot be written.
        OSError: a file cannot be read.
    """
    file_of_name = {}
    for path_text in sorted(map(str, files)):
        parts = Path(os.path.relpath(path_text, root)).parts
        name = "/".join(part for part in parts if part != "..")
        file_of_name[name] = Path(path_text)

    # Round-trip through JSON, because YAML would write a repeated list as an alias, which is hard to read.
    plain_configuration = json.loads(json.dumps(configuration))
    configuration_text = yaml.safe_dump(plain_configuration, sort_keys=True, allow_unicode=True)

    # Date the run by its newest file, so that the same files produce a byte-identical archive.
    descriptions = [_described(name, file) for name, file in file_of_name.items()]
    newest = max((file.stat().st_mtime for file in file_of_name.values()), default=0.0)
    metadata = crate(descriptions, datetime.fromtimestamp(newest, UTC))
    metadata_text = json.dumps(metadata, indent=2) + "\n"

    with atomic_path(path) as temporary, zipfile.ZipFile(temporary, "w", zipfile.ZIP_DEFLATED) as archive:
        _add(archive, METADATA, metadata_text)
        _add(archive, CONFIGURATION, configuration_text)
        for name, file in file_of_name.items():
            _add(archive, name, file.read_bytes())
    return len(file_of_name)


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


def _described(name: str, file: Path) -> dict[str, Any]:
    """Return the RO-Crate metadata entry of one file.

    Args:
        name: its name in the archive.
        file: its path on the disk.
    """
    file_format = _FORMATS.get(file.suffix) or mimetypes.guess_type(name)[0] or "application/octet-stream"
    return {
        "@id": name,
        "@type": "File",
        "encodingFormat": file_format,
        "contentSize": str(file.stat().st_size),
        "sha256": sha256(file),
    }
