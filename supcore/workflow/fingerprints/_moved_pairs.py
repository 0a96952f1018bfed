"""Let a current manifest follow its pairs to another folder. Its paths decide no result, but jobs read by them."""

import os
from dataclasses import asdict
from pathlib import Path

from supcore.data.manifest import FILES, StereoSample, write_manifest
from supcore.workflow.fingerprints._contents import Contents, is_manifest
from supcore.workflow.fingerprints._record import Result


def follow_pairs(result: Result, contents: Contents) -> None:
    """Write today's paths into a result if it is a manifest. It keeps its age, so Snakemake plans no job for that.

    Raises:
        SupError: the pairs cannot be listed, or the manifest cannot be read or written.
    """
    manifest = result.name
    if not is_manifest(manifest) or not Path(manifest).is_file():
        return
    rows = contents.listing(manifest, result.params) if result.lists_pairs else _rendered_rows(result, contents)
    if rows is None or contents.samples(manifest) == [StereoSample(**row) for row in rows]:
        return
    status = Path(manifest).stat()
    write_manifest(manifest, rows)
    os.utime(manifest, ns=(status.st_atime_ns, status.st_mtime_ns))
    contents.forget(manifest)


def _rendered_rows(result: Result, contents: Contents) -> list[dict[str, str]] | None:
    """The rows of a manifest whose images have moved with the results; None if they are where it says, or missing."""
    folder = Path(result.outputs.get("images", [""])[0])
    samples = contents.samples(result.name)
    if "images" not in result.outputs or not folder.is_dir() or Path(samples[0].left).is_relative_to(folder):
        return None
    ending = "/".join(folder.parts[-3:])  # data/<data set>/<split>
    rows = []
    for sample in samples:
        row = {column: value for column, value in asdict(sample).items() if value}
        for column in row.keys() & set(FILES):
            row[column] = str(folder / row[column].rpartition(f"{ending}/")[2])
        rows.append(row)
    return rows
