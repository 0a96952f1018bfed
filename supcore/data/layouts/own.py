"""The layout ``pairs`` for your own stereo pairs, given by path patterns or listed in a table."""

from collections.abc import Iterator, Sequence
from difflib import get_close_matches
from pathlib import Path
from typing import Any

from supcore.data import encodings
from supcore.data.pairing import (
    SUFFIXES,
    Paths,
    as_spelled,
    check_path,
    counterparts,
    folders_of,
    match_pairs,
    matching_files,
    name_stars,
    placeholders,
)
from supcore.errors import SupError
from supcore.utils.files.package_files import expanded
from supcore.utils.files.tables import read_rows

ROLES = ("left", "right", "disparity", "segmentation", "visible")


def listed_pairs(
    root: Path,
    *,
    left: str = "left",
    right: str = "right",
    disparity: str | None = None,
    segmentation: str | None = None,
    visible: str | None = None,
    disparity_scale: float | None = None,
    focal_length: float | None = None,
    baseline: float | None = None,
    bits: int | None = None,
    csv: str | None = None,
) -> list[Paths]:
    """Your own pairs, given by path patterns or a table; ground truth is optional.

    A pattern specifies a folder or files. It may contain the wildcard ``*``, and placeholders for the path parts that
    the files of a pair share, such as ``{scene}/cam0/{frame}.png`` and ``{scene}/cam1/{frame}.png``. All patterns need
    the same placeholders. Without placeholders, files are matched by :func:`supcore.data.pairing.counterparts`.

    Args:
        root: folder that the patterns are relative to.
        left: left images.
        right: right images.
        disparity: ground truth of the left views, see :func:`supcore.data.image_io.read_disparity`.
        segmentation: class maps of the left views: 8-bit PNG or npy of Cityscapes train IDs.
        visible: masks of the pixels that both cameras see, to report metrics for visible and occluded pixels
            separately. Visible pixels are 255 in an 8-bit PNG, or above 0 in a 16-bit PNG.
        disparity_scale: the stored value for a disparity of 1 px; None selects the default of the file format.
        focal_length: the focal length in pixels, if the files contain depth. ``disparity_scale`` is then the stored
            value for 1 m.
        baseline: the distance between the cameras in meters, if the files contain depth.
        bits: number of bits per channel that the cameras use, see :func:`supcore.data.image_io.read_images`.
        csv: a table of pairs to use instead of patterns, see :func:`read_pair_table`.
    """
    del disparity_scale, focal_length, baseline, bits  # these affect how files are read, not which files are listed
    if csv is not None:
        return read_pair_table(root / csv)
    patterns = {"left": left, "right": right}
    if disparity is not None:
        patterns["disparity"] = disparity
    if segmentation is not None:
        patterns["segmentation"] = segmentation
    if visible is not None:
        patterns["visible"] = visible
    return match_pairs(root, patterns) if placeholders(left) else _by_names(root, patterns)


def listed_pairs_places(*, left: str = "left", csv: str | None = None, **_: object) -> str:
    """Return the path of the table of pairs if there is one, and otherwise the pattern of the left image folders."""
    return folders_of(left) if csv is None else csv


def listed_pairs_encoding(
    *,
    disparity_scale: float | None = None,
    focal_length: float | None = None,
    baseline: float | None = None,
    **_: object,
) -> str:
    """Return the encoding of the ground-truth files, derived from the scale or the camera parameters."""
    if focal_length is None or baseline is None:
        return encodings.scale(disparity_scale)
    if disparity_scale is None:
        return encodings.depth(focal_length * baseline, in_meters=True)
    return encodings.depth(focal_length * baseline * disparity_scale)


def check_listed_pairs(**options: Any) -> None:
    """Check that the options of the layout ``pairs`` are valid and consistent.

    Raises:
        SupError: a table is combined with patterns, a path is absolute, both views have the same pattern, placeholders
            differ, the scale is not positive, or the bit depth is not supported.
    """
    patterns = {role: pattern for role, pattern in options.items() if role in ROLES and pattern is not None}
    table = options.get("csv")
    if table is not None and patterns:
        raise SupError(f"layout pairs: csv lists all files; leave out {', '.join(patterns)}")
    paths = dict(patterns)
    if table is not None:
        paths["csv"] = table
    for name, path in paths.items():
        if not path or path.startswith("/"):
            raise SupError(f"layout pairs: {name} must be a path below the root, got {path!r}")

    patterns = {"left": "left", "right": "right"} | patterns  # the default image folders
    if patterns["left"] == patterns["right"]:
        raise SupError(f"layout pairs: left and right are both {patterns['left']}; give a folder or pattern for each")
    expected = placeholders(patterns["left"])
    for role, pattern in patterns.items():
        if placeholders(pattern) != expected:
            listed = ", ".join(f"{{{name}}}" for name in sorted(expected)) or "no placeholder"
            raise SupError(f"layout pairs: {role} must have the same placeholders as left ({listed}), got {pattern!r}")

    for name in ("disparity_scale", "focal_length", "baseline"):
        if not encodings.is_encoding(encodings.scale(options.get(name))):
            raise SupError(f"layout pairs: {name} must be a positive number, got {options[name]}")
    if (options.get("focal_length") is None) != (options.get("baseline") is None):
        raise SupError("layout pairs: depth needs both focal_length (px) and baseline (m); add the other")
    if options.get("bits") not in (None, *encodings.BITS):
        listed = ", ".join(map(str, encodings.BITS))
        raise SupError(f"layout pairs: bits must be one of {listed}, got {options['bits']}")


def _by_names(root: Path, patterns: dict[str, str]) -> list[Paths]:
    """Pair files whose names are equal or contain the same digits, see :func:`supcore.data.pairing.counterparts`.

    If that fails, each ``*`` in the patterns is treated as a placeholder that is equal in all files of a pair.
    """
    files = {role: matching_files(root, pattern, SUFFIXES[role]) for role, pattern in patterns.items()}
    lefts = files["left"]
    matches = {"left": lefts}
    try:
        for role, others in files.items():
            if role != "left":
                matches[role] = counterparts(lefts, others, root / patterns[role])
    except SupError:
        # The fallback requires the same nonzero number of wildcards in all patterns.
        stars = {placeholders(name_stars(pattern)) for pattern in patterns.values()}
        if stars == {frozenset()} or len(stars) > 1:
            raise
        return match_pairs(root, patterns)

    pairs = []
    for position in range(len(lefts)):
        pairs.append({role: paths[position] for role, paths in matches.items()})
    # Also list right images without a left image, so that the missing file can be reported later.
    for right in sorted(set(files["right"]) - set(matches["right"])):
        absent = lefts[0].with_name(right.stem + lefts[0].suffix)
        pairs.append({"left": absent, "right": right})
    return sorted(pairs, key=lambda pair: pair["left"])


class ListedPair(Paths):
    """The files of a pair in a user's table.

    Attributes:
        place: the table's path and the pair's line number, for error messages.
    """

    place = ""


def read_pair_table(path: Path) -> list[Paths]:
    """Read a user's table of pairs with the columns left, right and optionally disparity, segmentation and visible.

    Without a header, each line lists the left image, the right image and optionally the disparity map.

    Args:
        path: path of the table, see :func:`supcore.utils.files.tables.read_rows`. Relative paths in the table are
            resolved against the table's folder. Other columns are ignored.

    Returns:
        The pairs, in the order of the rows.
    """
    pairs: dict[Path, Paths] = {}
    for place, row in read_pair_rows(path, ROLES):
        pair = ListedPair()
        pair.place = place
        for role, file in row.items():
            if file:
                pair[role] = as_spelled(path.parent / expanded(file))
        if pair["left"] == pair["right"]:
            raise SupError(f"{place} has the same image as left and right; correct one")
        if pair["left"] in pairs:
            raise SupError(f"{place} repeats the left image of an earlier line; list every pair once")
        pairs[pair["left"]] = pair
    return list(pairs.values())


def read_pair_rows(path: str | Path, columns: Sequence[str]) -> Iterator[tuple[str, dict[str, str]]]:
    """Read a table of pairs row by row.

    Args:
        path: path of the table, see :func:`supcore.utils.files.tables.read_rows`.
        columns: names of the columns that are read.

    Yields:
        The table's path and the line number, for error messages, and the row's cells keyed by column.

    Raises:
        SupError: the table is missing or empty, a row lacks an image or contains an invalid path, or a column name is
            misspelled.
    """
    rows = read_rows(path, ("left", "right"), files=("left", "right", "disparity"))
    if not rows:
        raise SupError(f"{path}: lists no stereo pair; add some")
    first_row = next(iter(rows.values()))
    for name in first_row:
        meant = get_close_matches(name, columns, 1, 0.7)
        if name not in columns and meant:
            raise SupError(f"{path}: unknown column {name}; write {meant[0]}, or rename it if it is something else")
    for number, row in rows.items():
        place = f"{path}: line {number}"
        if not (row["left"] and row["right"]):
            raise SupError(f"{place} has no left or right image; add it")
        cells = {name: cell for name, cell in row.items() if name in columns}
        for cell in cells.values():
            check_path(cell, place)
        yield place, cells
