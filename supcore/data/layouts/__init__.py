"""Dataset layouts, which describe where files are stored: ``datasets`` for public data, ``own`` for a user's data."""

from collections.abc import Mapping
from typing import Any

from supcore.data.layouts.datasets import LAYOUTS, DatasetLayout
from supcore.utils.imports import find_entry
from supcore.utils.validation.options import check_options

__all__ = ["GENERATED_LAYOUTS", "LAYOUTS", "DatasetLayout", "check_layout_options", "find_layout"]

# Layouts whose pairs the workflow generates or downloads itself.
GENERATED_LAYOUTS = ("synthetic", "motorcycle", "oak_d")


def find_layout(name: str) -> DatasetLayout:
    """Look up a dataset layout by name.

    Args:
        name: a key of :data:`LAYOUTS`, or the import path of your own :class:`DatasetLayout`, ``package.module:NAME``.
    """
    return find_entry(name, LAYOUTS, DatasetLayout)


def check_layout_options(layout: str, options: Mapping[str, Any]) -> None:
    """Check that a layout's options have valid names and types, and do not contradict each other.

    Raises:
        SupError: an option is unknown or its value invalid.
    """
    dataset_layout = find_layout(layout)
    annotations = {name: option.annotation for name, option in dataset_layout.options.items()}
    check_options(f"layout {layout}", annotations, options)
    if dataset_layout.check is not None:
        dataset_layout.check(**options)
