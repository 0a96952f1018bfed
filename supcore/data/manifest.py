"""Write and read manifests: tables of the stereo pairs of one split."""

import csv
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from io import StringIO
from pathlib import Path

from supcore.data.encodings import BITS, is_encoding, parsed_range
from supcore.data.layouts.own import read_pair_rows
from supcore.data.pairing import check_path
from supcore.errors import SupError
from supcore.utils.files import write_text
from supcore.utils.files.lookup import is_file
from supcore.utils.files.package_files import portable_path, resolve_path

REQUIRED = ("left", "right", "disparity")
OPTIONAL = ("segmentation", "mask", "visible", "encoding", "fit", "bits", "value_range")
# The manifest columns that contain file paths.
FILES = ("left", "right", "disparity", "segmentation", "mask", "visible")
CROP = "crop"  # the value of the column `fit` that selects cropping


@dataclass(frozen=True)
class StereoSample:
    """The files of one stereo pair. Files that do not exist are empty strings.

    Attributes:
        left: image file.
        right: image file.
        disparity: ground-truth file.
        segmentation: class map.
        mask: mask of the pixels whose ground truth is evaluated; by default, all pixels are evaluated.
        visible: mask of the pixels that both cameras see.
        encoding: how the ground-truth file stores disparity, see :mod:`supcore.data.encodings`.
        fit: how the pair is brought to the working size: resized if empty, ``crop`` to crop it at the right and bottom.
        bits: number of bits per channel that the cameras use; empty if unknown, see
            :func:`supcore.data.image_io.read_images`.
        value_range: the stored black and white levels of both views, such as ``51200:52200``; replaces ``bits``.
    """

    left: str
    right: str
    disparity: str = ""
    segmentation: str = ""
    mask: str = ""
    visible: str = ""
    encoding: str = ""
    fit: str = ""
    bits: str = ""
    value_range: str = ""

    @property
    def files(self) -> tuple[str, ...]:
        """The paths in the order of :data:`FILES`, with empty strings for missing files other than masks.

        Missing masks are omitted, so that pairs without masks have the same hashes as in releases without mask support.
        """
        masks = filter(None, [self.mask, self.visible])
        return (self.left, self.right, self.disparity, self.segmentation, *masks)

    @property
    def reading(self) -> tuple[str, ...]:
        """Labels for the pair's non-default read options. Together with the file contents, they identify the pair."""
        words = [self.encoding, self.fit]
        if self.visible and not self.mask:  # `files` alone does not distinguish a `visible` mask from a `mask`
            words.append("visible")
        if self.bits:
            words.append(f"{self.bits} bits")
        if self.value_range:
            words.append(f"values {self.value_range}")
        return tuple(word for word in words if word)


def write_manifest(path: str | Path, rows: Iterable[Mapping[str, str]]) -> None:
    """Write a manifest with the columns left, right and disparity, plus the :data:`OPTIONAL` columns that are used."""
    rows = list(rows)
    if not rows:
        raise SupError(f"{path}: no stereo pairs found; check the data root and the layout of the dataset")
    for row in rows:
        _check_files(path, row)

    columns = list(REQUIRED)
    for column in OPTIONAL:
        if any(column in row for row in rows):
            columns.append(column)
    text = StringIO()
    table = csv.writer(text, lineterminator="\n")
    table.writerow(columns)
    for row in rows:
        table.writerow([portable_path(row.get(column) or "") for column in columns])
    write_text(path, text.getvalue())


def _check_files(path: str | Path, row: Mapping[str, str]) -> None:
    """Raise an error if a manifest row refers to a missing file, or to a path that cannot be stored in a table."""
    for column in FILES:
        file = row.get(column)
        if not file:
            continue
        check_path(file, f"{path}: {column}")
        if not is_file(Path(file)):
            raise SupError(f"{file}: listed as {column} for {path} but not found; check the data root")


def read_manifest(path: str | Path) -> list[StereoSample]:
    """Read the pairs of a manifest, in the order of its rows."""
    samples = []
    for place, row in read_pair_rows(path, (*REQUIRED, *OPTIONAL)):
        encoding = row.get("encoding", "")
        if not is_encoding(encoding):
            raise SupError(
                f"{place}: encoding is {encoding[:100]!r}; it must be empty, saturated, or scale or depth with a number"
            )
        fit = row.get("fit", "")
        if fit not in ("", CROP):
            raise SupError(f"{place}: fit is {fit[:100]!r}; it must be empty or {CROP}")
        bits = row.get("bits", "")
        if bits and bits not in map(str, BITS):
            raise SupError(f"{place}: bits is {bits[:100]!r}; it must be empty or one of {', '.join(map(str, BITS))}")
        value_range = row.get("value_range", "")
        if value_range and parsed_range(value_range) is None:
            raise SupError(
                f"{place}: value_range is {value_range[:100]!r}; it must be empty, or an increasing range such as "
                "0:4095"
            )
        for column in FILES:
            if column in row:
                row[column] = resolve_path(row[column])
        samples.append(StereoSample(**row))
    return samples
