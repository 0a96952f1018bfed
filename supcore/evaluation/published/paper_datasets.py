"""Load the pairs of the paper's datasets at the paper's image size."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Any

from supcore.data.dataset import StereoDataset, stored_pair
from supcore.data.encodings import numbered, range_text
from supcore.data.indexing import index_pairs
from supcore.data.layouts import find_layout
from supcore.data.layouts.own import check_listed_pairs, listed_pairs_encoding
from supcore.data.manifest import StereoSample
from supcore.data.plausibility import check_pairs, doubt_depth_of_split
from supcore.errors import SupError
from supcore.utils.files.lookup import is_readable_folder
from supcore.utils.files.package_files import shipped_file
from supcore.utils.files.yaml_files import read_yaml


def paper_pairs(
    dataset: str,
    root: str | Path | None = None,
    split: str | None = None,
    *,
    image_size: tuple[int, int] | None = None,
    as_published: bool = False,
    truth_options: Mapping[str, float] | None = None,
    to_attack: bool = False,
    stored_range: Sequence[float] | None = None,
    **options: Any,
) -> StereoDataset:
    """Return the pairs of a dataset, by default at the paper's image size.

    Args:
        dataset: a dataset of the paper's configuration, such as ``kitti2015``, or the name of a layout.
        root: the folder of the dataset; by default the folder in the configuration.
        split: a split of the configuration, a slice such as ``160:``, or frames such as ``Aloe,Baby1``; by default the
            paper's evaluation split.
        image_size: (H, W); by default the paper's.
        as_published: read ground truth as the paper's code does, including its bugs.
        truth_options: ``disparity_scale``, ``focal_length`` and ``baseline``, as for
            :func:`~supcore.data.find_pairs`. They override the layout's ground-truth encoding.
        to_attack: whether the pairs are used to optimize a SUP. They then need no ground truth, and the split defaults
            to ``train`` if that split exists.
        stored_range: the ``value_range`` of :func:`~supcore.data.find_pairs`.
        **options: layout options, which override the options in the configuration.

    Raises:
        SupError: the dataset, folder or split is unknown, or :func:`~supcore.data.indexing.index_pairs` fails.
    """
    paper = paper_config()
    settings = paper["datasets"].get(dataset, {"layout": dataset, "splits": {}})
    layout = find_layout(settings["layout"])

    root = Path(root or settings.get("root", ""))
    if not is_readable_folder(root):
        raise SupError(f"dataset {dataset}: folder {root} not found; set it with --root")

    splits = settings["splits"]
    if not split and to_attack:
        split = training_split(dataset)
    if not split:
        split = paper["evaluation"]["datasets"].get(dataset, {}).get("split", ":")

    layout_options = dict(layout.as_published) if as_published else {}
    layout_options |= settings.get("layout_options", {})
    layout_options |= options
    pairs = index_pairs(settings["layout"], root, _frames(split, splits), images_only=to_attack, **layout_options)
    samples = [StereoSample(**row) for row in pairs.rows]
    if truth_options:
        samples = _with_encoding(samples, truth_options, layout_options)
    if stored_range is not None:
        samples = [replace(sample, value_range=range_text(stored_range)) for sample in samples]
    check_pairs(samples, stored_pair)
    doubt_depth_of_split(samples, pairs.recording)
    return StereoDataset(samples, image_size or tuple(paper["image_size"]))


def training_split(dataset: str) -> str | None:
    """Return the name of a dataset's training split, which is disjoint from the reported frames, or None.

    Examples:
        >>> training_split("kitti2015"), training_split("eth3d")
        ('train', None)
    """
    splits = paper_config()["datasets"].get(dataset, {}).get("splits", {})
    return "train" if "train" in splits else None


def _frames(split: str, splits: Mapping[str, str]) -> str | list[str]:
    """Convert a split to the format of :func:`~supcore.data.indexing.choose`. ``splits`` maps names to slices."""
    if split in splits:
        return splits[split]
    if re.fullmatch(r"\d*:\d*", split):
        return split
    if "," in split:
        return [frame.strip() for frame in split.split(",") if frame.strip()]
    known = ", ".join([*splits, "a slice such as 160:"])
    raise SupError(f"split {split!r}: unknown; write {known}, or frames with a comma after each (--split)")


def _with_encoding(
    samples: list[StereoSample], truth_options: Mapping[str, float], layout_options: Mapping[str, Any]
) -> list[StereoSample]:
    """Return the samples with the ground-truth encoding that the options specify, see :func:`paper_pairs`."""
    flag = "--" + next(iter(truth_options)).replace("_", "-")
    if not any(sample.disparity for sample in samples):
        raise SupError(
            f"{flag}: these pairs have no ground truth; specify it with --layout-option, or leave this option out"
        )

    # The `pairs` layout accepts the same options, so they may come from `truth_options` or from `layout_options`.
    options = {}
    for name in ("disparity_scale", "focal_length", "baseline"):
        values = {given[name] for given in (truth_options, layout_options) if given.get(name) is not None}
        if len(values) > 1:
            raise SupError(f"--{name.replace('_', '-')}: differs from --layout-option {name}; give one of them")
        if values:
            options[name] = values.pop()
    check_listed_pairs(**options)

    kind, _ = numbered(samples[0].encoding) or ("scale", 0)
    if kind != "scale" and "baseline" not in options:
        raise SupError(
            f"{flag}: this dataset stores depth; add --focal-length and --baseline, or leave this option out"
        )
    return [replace(sample, encoding=listed_pairs_encoding(**options)) for sample in samples]


@cache
def paper_config() -> dict[str, Any]:
    """Return the contents of config/paper.yaml."""
    content: dict[str, Any] = read_yaml(shipped_file("config/paper.yaml"))
    return content
