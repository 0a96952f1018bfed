"""List the stereo pairs of a dataset on disk, and select the pairs of a split."""

import re
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path, PurePosixPath
from typing import Any
from unicodedata import normalize

from supcore.data.layouts import DatasetLayout, check_layout_options, find_layout
from supcore.data.layouts.datasets import frame_number
from supcore.data.layouts.own import ListedPair
from supcore.data.pairing import Paths, below, by_number
from supcore.errors import SupError
from supcore.utils.files.lookup import exists, is_dir, is_file, is_readable_folder, reading
from supcore.utils.files.package_files import resolve_path
from supcore.utils.files.tables import read_lines

EXAMPLES = 3  # the number of unmatched lines of an exclusion list that a warning shows
# For each ground-truth folder of KITTI 2012 and 2015, the folder that can replace it, and how that folder differs.
_OTHER_GROUND_TRUTH = {
    "disp_occ": ("disp_noc", "omits occluded pixels"),
    "disp_noc": ("disp_occ", "includes occluded pixels"),
    "disp_occ_0": ("disp_noc_0", "omits occluded pixels"),
    "disp_noc_0": ("disp_occ_0", "includes occluded pixels"),
}


@dataclass(frozen=True)
class IndexedPairs:
    """The pairs of one split.

    Attributes:
        rows: manifest rows, one per pair of the split.
        recording: the paths of the left and the right image of all pairs that are not excluded.
        found: number of pairs in the whole dataset, before exclusions and the split are applied.
        expected: number of pairs in a complete copy of the dataset; None if unknown.
        excluded: number of excluded pairs; None without an exclusion list.
        unmatched: sorted lines of the exclusion list that match no pair.
    """

    rows: list[dict[str, str]]
    recording: list[tuple[Path, Path]]
    found: int
    expected: int | None
    excluded: int | None
    unmatched: list[str]

    @property
    def warnings(self) -> list[str]:
        """Warnings about problems that do not prevent the use of the dataset."""
        warnings = []
        if self.expected is not None and self.found != self.expected:
            warnings.append(f"{self.found} pairs found, the complete dataset has {self.expected}")
        if self.excluded == 0:
            warnings.append("the exclusion list matches no pair; its lines are paths below the data root")
        elif self.unmatched:
            examples = ", ".join(self.unmatched[:EXAMPLES])
            if len(self.unmatched) > EXAMPLES:
                examples += ", …"
            warnings.append(
                f"{len(self.unmatched)} lines of the exclusion list match no pair ({examples}); check them unless "
                "those parts of the dataset were left out on purpose"
            )
        return warnings


def index_pairs(
    layout: str,
    root: str | Path,
    frames: str | Sequence[str] = ":",
    *,
    exclude: str | Path | None = None,
    images_only: bool = False,
    **options: Any,
) -> IndexedPairs:
    """List the stereo pairs of a dataset, sorted by the path of the left image.

    Args:
        layout: a key of :data:`~supcore.data.layouts.LAYOUTS`, or the import path of your own layout.
        root: folder of the dataset.
        frames: the split, see :func:`choose`.
        exclude: text file of pairs to exclude before the split is selected, see :func:`read_exclusions`.
        images_only: omit ground truth, masks and class maps, which then need not exist.
        **options: options of the layout.
    """
    root = resolve_path(Path(root))
    if not is_readable_folder(root):
        raise SupError(f"{root}: data root not found; set datasets.<name>.root to the folder of the dataset")
    check_layout_options(layout, options)
    dataset_layout = find_layout(layout)
    with reading(root):
        pairs = dataset_layout.pairs(root, **options)
    expected = dataset_layout.expected(options)

    # Exclusions are applied first, because a slice indexes the remaining pairs.
    exclusions = set() if exclude is None else read_exclusions(exclude)
    kept, unmatched = _without_excluded(pairs, exclusions, root)
    chosen = choose(kept, frames, root, numbered=dataset_layout.numbered)
    if not chosen:
        raise SupError(
            f"{root}: {len(kept)} pairs found, but none in the split {frames!r}; correct the split or add pairs"
        )
    # An unmatched exclusion is tolerated only if the dataset is incomplete, since the pair may be in a missing part.
    if unmatched and expected in (None, len(pairs)):
        raise SupError(f"{exclude}: {min(unmatched)} matches no pair below {root}; correct the line or remove it")

    encoding = dataset_layout.encoding_of(options)
    rows = []
    for pair in chosen:
        with reading(root):
            row = _manifest_row(pair, dataset_layout, images_only)
        if dataset_layout.encoding_of_pair is not None and row["disparity"]:
            encoding = dataset_layout.encoding_of_pair(pair, **options)
        if encoding and not images_only:
            row["encoding"] = encoding
        if layout == "pairs" and options.get("bits"):  # a custom layout may use `bits` with another meaning
            row["bits"] = str(options["bits"])
        rows.append(row)
    return IndexedPairs(
        rows=rows,
        recording=[(pair["left"], pair["right"]) for pair in kept],
        found=len(pairs),
        expected=expected,
        excluded=None if exclude is None else len(pairs) - len(kept),
        unmatched=sorted(str(line) for line in unmatched),
    )


def choose(rows: list[Paths], frames: str | Sequence[str], root: Path, *, numbered: bool) -> list[Paths]:
    """Select the pairs of a split.

    Args:
        rows: all pairs, sorted.
        frames: a slice such as ``":160"`` or ``"160:"``, or a list of frames. A frame is specified by the beginning or
            end of the left image's path below the root, e.g. ``"000150_10"``. A slice sorts these paths numerically, so
            that ``frame_2`` comes before ``frame_10``; pairs from a table keep the table's order. A name that ends in a
            slash selects all pairs in that folder, in the same order as a slice.
        root: folder of the dataset.
        numbered: whether slices refer to frame numbers, as for KITTI 2012 and 2015: ``"160:"`` is 000160 and up, even
            if frames are missing or excluded. Otherwise slices refer to positions in the list.

    Returns:
        The pairs in the order of the slice or of the list of frames.

    Raises:
        SupError: a frame does not exist or is listed twice, or a file name has no frame number.
    """
    if isinstance(frames, str):
        return _pairs_of_slice(rows, frames, numbered=numbered)
    return _pairs_of_frames(rows, frames, root)


def _pairs_of_slice(rows: list[Paths], frames: str, *, numbered: bool) -> list[Paths]:
    if frames == ":":
        return rows
    first, last = frames.split(":")
    chosen = range(int(first or 0), int(last or sys.maxsize))

    is_table = any(isinstance(row, ListedPair) for row in rows)
    if not is_table:
        rows = sorted(rows, key=lambda row: by_number(row["left"]))
    numbers = [frame_number(row["left"]) for row in rows] if numbered else range(len(rows))
    return [row for row, number in zip(rows, numbers, strict=True) if number in chosen]


def _pairs_of_frames(rows: list[Paths], frames: Sequence[str], root: Path) -> list[Paths]:
    matches: dict[str, list[Paths]] = {name: [] for name in frames}
    for row in rows:
        place = str(below(row["left"], root))
        for name in _frame_names(place) & matches.keys():
            matches[name].append(row)

    chosen: dict[Path, Paths] = {}  # keyed by the path of the left image
    for name in frames:
        if name.endswith("/") and not matches[name]:
            raise SupError(f"{root}: has no pairs in a folder {name!r}; add that folder, or correct the split")
        if not name.endswith("/") and len(matches[name]) != 1:
            raise SupError(f"{root}: frame {name!r} matches {len(matches[name])} pairs; name exactly one in the split")
        for pair in _pairs_of_slice(matches[name], "0:", numbered=False):
            if pair["left"] in chosen:
                raise SupError(f"{root}: frame {name!r} is listed twice in the split; name every frame once")
            chosen[pair["left"]] = pair
    return list(chosen.values())


def _frame_names(path: str) -> set[str]:
    """Return all names that match a path: substrings from the start of a path component to a component's end or a dot.

    For ``a/10.png`` these are ``a``, ``a/``, ``a/10``, ``a/10.png``, ``10`` and ``10.png``.
    """
    starts = [0]
    ends = [len(path)]
    for sign in re.finditer(r"[./]", path):
        ends.append(sign.start())
        if sign[0] == "/":
            starts.append(sign.end())
            ends.append(sign.end())
    names: set[str] = set()
    for start in starts:
        names.update(path[start:end] for end in ends if end > start)
    return names


def read_exclusions(path: str | Path) -> set[PurePosixPath]:
    """Read a list of pairs to exclude.

    Each line is a folder below the data root, such as a drive of KITTI raw, or a file of a pair, with or without
    suffix. An excluded pair may be incomplete. Comments begin with ``#``.
    """
    exclusions = set()
    for line in read_lines(path).values():
        # Lists written on Windows use backslashes as path separators.
        with_slashes = line.replace("\\", "/")
        exclusions.add(PurePosixPath(normalize("NFC", with_slashes)))
    return exclusions


def _without_excluded(
    pairs: list[Paths], exclusions: set[PurePosixPath], root: Path
) -> tuple[list[Paths], set[PurePosixPath]]:
    """Return the pairs that are not excluded, and the lines of the exclusion list that match no pair."""
    if not exclusions:
        return pairs, set()
    kept = []
    unmatched = set(exclusions)
    for pair in pairs:
        matched = exclusions & _excluding_lines(pair, root)
        unmatched -= matched
        if not matched:
            kept.append(pair)
    return kept, unmatched


def _excluding_lines(row: Paths, root: Path) -> set[PurePosixPath]:
    """Return every line that would exclude the pair if an exclusion list contained it.

    These are the pair's files, with and without suffix, and the left image's parent folders. The files need not exist.
    """
    lines = set()
    for role, path in row.items():
        place = PurePosixPath(normalize("NFC", str(below(path, root))))
        lines |= {place, place.with_suffix("")}
        if role == "left":
            lines |= set(place.parents)
    return lines


def _manifest_row(pair: Paths, layout: DatasetLayout, images_only: bool) -> dict[str, str]:
    """Return the manifest row of a pair. Raise an error if one of its files is missing."""
    row = {"disparity": ""}
    for role, path in pair.items():
        if images_only and role not in ("left", "right"):
            continue
        if not is_file(path):
            raise _missing_file(pair, role, layout)
        row[role] = str(path)
    return row


def _missing_file(pair: Paths, role: str, layout: DatasetLayout) -> SupError:
    """Create the error for a pair whose file for ``role``, such as ``right`` or ``disparity``, is missing."""
    path = pair[role]
    if isinstance(pair, ListedPair):
        return SupError(f"{pair.place}: {path} not found; correct the path")
    if role == "left" and is_file(pair["right"]):
        return SupError(f"{pair['right']}: right image without a left one; complete the dataset")

    if role not in ("left", "right") and layout.truth_archive:
        return SupError(
            f"{path}: the {role} file of {pair['left'].name} is missing; unpack {layout.truth_archive} next to the "
            "images, or set layout_options.disparity to '' (--layout-option disparity=) to run without ground truth"
        )

    # If the file's folder is missing as well, report the outermost missing folder.
    absent = path
    while not exists(absent.parent):
        absent = absent.parent
    if absent == path:
        return SupError(f"{path}: the {role} file of {pair['left'].name} is missing; complete the dataset")
    other_remedy = f" or set layout_options.{role}" if role in layout.options else ""
    other_truth, pixels = _OTHER_GROUND_TRUTH.get(absent.name, ("", ""))
    if role == "disparity" and other_remedy and other_truth and is_dir(absent.with_name(other_truth)):
        other_remedy += f" to {other_truth} (--layout-option {role}={other_truth}), which {pixels}"
    return SupError(f"{absent}: the folder of the {role} files is missing; complete the dataset{other_remedy}")
