"""Locate the files of an openly downloadable dataset, either in the user's copy or in the download folder."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from supcore.data.download.datasets import OPEN_DATASETS, is_unpacked_here, obtain_dataset
from supcore.data.layouts import check_layout_options
from supcore.errors import SupError

# The layout options that select a part of a dataset, with the values that correspond to the downloaded part.
_DOWNLOADED_PART = {"resolution": "Q", "subset": "training", "size": "third", "illumination": None, "exposure": None}
# These layouts search the subfolders of the root themselves, and detect copies in several image sizes.
_SEARCHING_LAYOUTS = ("middlebury2005", "middlebury2006")


def dataset_root(layout: str, root: Path | None, options: Mapping[str, Any], cache: Path) -> Path | None:
    """Return the folder of a dataset. Open datasets are downloaded and unpacked if needed; others return ``root``.

    Args:
        layout: the name of the dataset's layout.
        root: the user's copy, packed or unpacked. Defaults to the working directory if it contains the dataset.
        options: options of the layout.
        cache: the folder of downloads.
    """
    if layout not in OPEN_DATASETS:
        return root
    check_layout_options(layout, options)
    if root is None and any(any(Path().glob(mark)) for mark in OPEN_DATASETS[layout].marks):
        return Path()
    if root is None:
        for name, value in options.items():
            if value != _DOWNLOADED_PART.get(name, value):
                raise SupError(
                    f"--layout-option {name}={value}: is not in the download; pass your own copy with --root"
                )
    if layout in _SEARCHING_LAYOUTS and not is_unpacked_here(layout, root):
        return root
    return obtain_dataset(layout, downloads=cache, root=root)
