"""The pairs of the paper's data sets, at its image size."""

import re
from functools import cache
from pathlib import Path
from typing import Any

from supcore.data.dataset import StereoDataset, stored_pair
from supcore.data.indexing import index_pairs
from supcore.data.layouts import find_layout
from supcore.data.manifest import StereoSample
from supcore.data.pairing import is_readable_folder
from supcore.data.plausibility import warn_of_doubts
from supcore.errors import SupError
from supcore.files.package_files import shipped_file
from supcore.files.yaml_files import read_yaml


def paper_pairs(
    dataset: str,
    root: str | Path | None = None,
    split: str | None = None,
    *,
    image_size: tuple[int, int] | None = None,
    as_published: bool = False,
    **options: Any,
) -> StereoDataset:
    """The pairs of a data set at the paper's image size.

    Args:
        dataset: a data set of the paper's configuration, such as ``kitti2015``, or a layout.
        root: the folder of the data set; by default the one in the configuration.
        split: a split of the configuration, or a slice such as ``160:``; by default the paper's evaluation split.
        image_size: (H, W); by default the paper's.
        as_published: read ground truth as the paper's code does, including its errors.
        **options: options of the layout, in place of those in the configuration.

    Raises:
        SupError: unknown data set, folder or split, or an error of :func:`~supcore.data.indexing.index_pairs`.
    """
    paper = paper_config()
    settings = paper["datasets"].get(dataset, {"layout": dataset, "splits": {}})
    layout = find_layout(settings["layout"])

    root = Path(root or settings.get("root", ""))
    if not is_readable_folder(root):
        raise SupError(f"data set {dataset}: folder {root} not found or not readable; set it with --root")

    # The configuration names slices of the pairs, its splits. The split may be such a name or a slice.
    splits = settings["splits"]
    if not split:
        split = paper["evaluation"]["datasets"].get(dataset, {}).get("split", ":")
    if split not in splits and not re.fullmatch(r"\d*:\d*", split):
        raise SupError(f"split {split!r}: unknown; write {', '.join([*splits, 'a slice such as 160:'])} (--split)")
    frames = splits.get(split, split)

    layout_options = dict(layout.as_published) if as_published else {}
    layout_options |= settings.get("layout_options", {})
    layout_options |= options
    rows = index_pairs(settings["layout"], root, frames, **layout_options).rows
    samples = [StereoSample(**row) for row in rows]
    warn_of_doubts(samples, stored_pair)
    return StereoDataset(samples, image_size or tuple(paper["image_size"]))


@cache
def paper_config() -> dict[str, Any]:
    """The content of config/paper.yaml."""
    content: dict[str, Any] = read_yaml(shipped_file("config/paper.yaml"))
    return content
