"""Write the images of a dataset and its manifest. Jobs that only do this need no PyTorch."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

from supcore.data.manifest import write_manifest
from supcore.utils.files import atomic_folder


def write_images(output: Any, write: Callable[[Path], list[dict[str, str]]]) -> int:
    """Write a job's outputs ``images`` and ``manifest``. The image folder appears only once it is complete.

    Args:
        output: the outputs of the rule.
        write: writes the images into a given folder, and returns the manifest rows.

    Returns:
        The number of pairs.
    """
    with atomic_folder(output.images) as temporary:
        rows = write(temporary)

    # The temporary folder has been renamed, so the paths in the manifest must be updated.
    final_rows = []
    for row in rows:
        final_row = {}
        for column, file in row.items():
            final_row[column] = str(Path(output.images, Path(file).relative_to(temporary)))
        final_rows.append(final_row)
    write_manifest(output.manifest, final_rows)
    return len(rows)
