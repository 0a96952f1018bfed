"""Find the files of stereo pairs by path patterns, or by similar names.

Placeholders in a pattern, such as ``{frame}``, stand for the path parts that the files of a pair share. ``{part/}`` and
``**/`` match any number of folders. ``*`` and ``?`` are wildcards, as in a shell. Wildcards and ordinary placeholders
never match a ``/``.
"""

import os
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import count
from pathlib import Path, PurePosixPath
from unicodedata import normalize

from supcore.errors import SupError, sanitized
from supcore.utils.files.lookup import exists, is_dir, matching, reading

# The files of a stereo pair by role: left, right and, if there are such files, disparity, segmentation, mask, visible.
Paths = dict[str, Path]
Parts = tuple[tuple[str, str], ...]  # the name and value of every placeholder, sorted by name

IMAGES = (".png", ".jpg", ".jpeg", ".webp", ".tif", ".tiff", ".ppm", ".pgm", ".bmp")
VIDEOS = (".avi", ".mp4", ".mov", ".mkv", ".m4v", ".webm", ".mpg", ".mts")
SUFFIXES = {
    "left": IMAGES,
    "right": IMAGES,
    "disparity": (".png", ".pfm", ".npy", ".pgm", ".tif", ".tiff"),
    "segmentation": (".png", ".npy"),
    "mask": (".png",),
    "visible": (".png",),
}
# The maximum path length on Linux, in bytes.
LONGEST_PATH = 4095
# Characters that are not allowed in a path: control characters, line breaks, and bytes that are not valid UTF-8.
_UNUSABLE = re.compile("[\x00-\x1f\x7f\x85\u2028\u2029\ud800-\udfff]")
_PLACEHOLDER = re.compile(r"\{([A-Za-z_]\w*)(/?)\}")
# One token of a pattern: a placeholder, a wildcard, or any other character.
_TOKEN = re.compile(rf"{_PLACEHOLDER.pattern}|(\*\*/|\*|\?)|.", re.DOTALL)
# The regular expression for each glob wildcard.
_WILDCARDS = {"**/": "(?:[^/]+/)*", "*": "[^/]*", "?": "[^/]"}


def match_pairs(root: Path, *patterns: Mapping[str, str]) -> list[Paths]:
    """List the stereo pairs whose files match patterns.

    Patterns may use ``*`` instead of placeholders. The n-th ``*`` of each pattern then matches the same text in all
    files of a pair.

    A missing file is listed with its expected path. It causes an error only if its pair is in the selected split, see
    :func:`supcore.data.indexing.index_pairs`.

    Args:
        root: folder that the patterns are relative to.
        *patterns: mappings from each role, such as ``left``, to a pattern; all patterns of a mapping need the same
            placeholders. Each mapping adds its own pairs, for example in another image format.

    Returns:
        The pairs, sorted by the left image.

    Raises:
        SupError: there is no left image.

    Examples:
        >>> for folder in map(Path, ("left", "right")):
        ...     folder.mkdir()
        ...     (folder / "7.png").touch()
        >>> match_pairs(Path(), {"left": "left/*.png", "right": "right/*.png"})
        [{'left': PosixPath('left/7.png'), 'right': PosixPath('right/7.png')}]
    """
    pairs: list[Paths] = []
    left_count = 0
    for given in patterns:
        pattern_of_role = dict(given)
        if not placeholders(given["left"]):
            pattern_of_role = {role: name_stars(pattern) for role, pattern in given.items()}

        files = {}
        for role, pattern in pattern_of_role.items():
            files[role] = files_by_parts(root, pattern, SUFFIXES[role])
        left_count += len(files["left"])

        # The files of a pair have equal placeholder values (`parts`). A right image without a left image is also listed
        # as a pair, so that the missing file can be reported later.
        parts_of_pairs = dict.fromkeys([*files["left"], *files["right"]])  # remove duplicates, keeping the order
        for parts in parts_of_pairs:
            pair = {}
            for role, pattern in pattern_of_role.items():
                pair[role] = files[role].get(parts) or filled(root, pattern, parts)
            pairs.append(pair)
    if left_count == 0:
        raise _no_match(root, [given["left"] for given in patterns])
    return sorted(pairs, key=lambda pair: pair["left"])


def counterparts(lefts: Sequence[Path], others: Sequence[Path], place: str | Path) -> list[Path]:
    """Return the matching file for each left image, in order. A missing file is represented by its expected path.

    Files match if they have the same name without suffix. If the names differ, files with the same digits match
    (``left_0012.png`` and ``right_0012.png``). Two single files always match.

    Args:
        lefts: left images.
        others: the right images, or maps that belong to the left images; may include unmatched files.
        place: the folder or pattern of ``others``, for the error message.

    Raises:
        SupError: no file has a counterpart, or the names are ambiguous.
    """
    if len(lefts) == len(others) == 1:
        return list(others)

    for name_of in (_comparable_stem, _digits):
        names = [name_of(file) for file in lefts]
        others_by_name = {name_of(file): file for file in others}
        are_unique = len(set(names)) == len(names) and len(others_by_name) == len(others)
        if not are_unique or others_by_name.keys().isdisjoint(names):
            continue  # this matching criterion is ambiguous or matches nothing

        matches = []
        for left, name in zip(lefts, names, strict=True):
            path_if_missing = others[0].with_name(left.stem + others[0].suffix)
            matches.append(others_by_name.get(name, path_if_missing))
        return matches

    stems = {file.stem for file in others}
    unmatched = [file.name for file in lefts if file.stem not in stems]
    example = f" ({unmatched[0]} has no counterpart)" if unmatched else ""
    raise SupError(
        f"{place}: its {len(others)} files do not match the {len(lefts)} of {lefts[0].parent}{example}; use the same "
        "names or digits in both, or give a pattern for each"
    )


def _comparable_stem(file: Path) -> str:
    """Return the file name without suffix, normalized to Unicode NFC because macOS stores decomposed characters."""
    return normalize("NFC", file.stem)


def _digits(file: Path) -> str:
    """Return the digit groups in a file name, such as ``0_0012`` for ``cam0_0012.png``."""
    return "_".join(re.findall(r"\d+", file.stem))


# ---- patterns --------------------------------------------------------------------------------------------------------


def placeholders(pattern: str) -> frozenset[str]:
    """Return the names of the placeholders in a pattern."""
    return frozenset(name for name, _ in _PLACEHOLDER.findall(pattern))


def name_stars(pattern: str) -> str:
    """Replace each single ``*`` in a pattern with a numbered placeholder: ``{star1}``, ``{star2}`` and so on."""
    numbers = count(1)
    return re.sub(r"(?<!\*)\*(?!\*)", lambda _: f"{{star{next(numbers)}}}", pattern)


def as_glob(pattern: str) -> str:
    """Convert a pattern with placeholders to a glob pattern."""
    escaped = str(PurePosixPath(pattern)).replace("[", "[[]")
    return _PLACEHOLDER.sub(lambda match: "**/" if match[2] else "*", escaped)


def folders_of(pattern: str) -> str:
    """Return a glob pattern for the folders that contain the matching files."""
    path = PurePosixPath(as_glob(pattern))
    has_wildcard = re.search("[*?]", path.name) is not None
    if has_wildcard:  # the last component matches files, not a folder
        return f"{path.parent}/"
    return str(path)


def matching_files(root: Path, pattern: str, suffixes: Collection[str], *, strict: bool = True) -> list[Path]:
    """Return the sorted files below ``root`` that match a relative pattern and have one of the lowercase suffixes.

    If the pattern is the path of a folder, it matches the files in that folder.

    Raises:
        SupError: no file matches and ``strict`` is True, or a folder that may contain such files cannot be read.
    """
    glob = as_glob(pattern)
    found = []
    with reading(root):
        if is_dir(root / pattern):
            glob += "/*"
        for file in visible_files(root, glob):
            # Include broken symlinks, so that they are reported instead of silently skipped.
            if file.suffix.lower() in suffixes and not is_dir(file):
                found.append(file)
    if strict and not found:
        if any(file.suffix.lower() in VIDEOS for file in visible_files(root, glob)):
            raise SupError(f"{root / pattern}: contains video, but images are needed; extract them with supcore cut")
        remedy = "check the path or the pattern"
        if not re.search("[*?{]", pattern) and not os.path.lexists(root / pattern):
            remedy += ", since it does not exist"
        if "[" in pattern:
            remedy += ", in which [ ] are part of a name"
        raise SupError(f"{root / pattern}: no {', '.join(suffixes)} files there; {remedy}")
    return sorted(found)


def files_by_parts(root: Path, pattern: str, suffixes: Collection[str]) -> dict[Parts, Path]:
    """Return the :func:`matching_files`, keyed by the values of their placeholders.

    Raises:
        SupError: two files have the same placeholder values, or no file has equal values for a repeated placeholder.
    """
    expression = _expression(str(PurePosixPath(pattern)))
    files = matching_files(root, pattern, suffixes, strict=False)
    found: dict[Parts, Path] = {}
    for file in files:
        match = expression.fullmatch(file.relative_to(root).as_posix())
        if match is None:  # a repeated placeholder has two different values
            continue
        values = {name: normalize("NFC", value) for name, value in match.groupdict().items()}
        parts = tuple(sorted(values.items()))
        if parts in found:
            same = ", ".join(f"{name} {value}" for name, value in parts)
            raise SupError(f"{file}: has {same}, like {found[parts]}; make the pattern {pattern} tell them apart")
        found[parts] = file
    if files and not found:
        raise SupError(f"{root / pattern}: no files match; a repeated placeholder must have one value")
    return found


def _expression(pattern: str) -> re.Pattern[str]:
    """Compile a pattern to a regular expression with a named group for each placeholder."""
    seen = set[str]()

    def translated(token: re.Match[str]) -> str:
        name, slash, wildcard = token.groups()
        if wildcard:
            return _WILDCARDS[wildcard]
        if name is None:
            return re.escape(token[0])
        if name in seen:
            return f"(?P={name})"  # a repeated placeholder must match the same text
        seen.add(name)
        text = _WILDCARDS["**/"] if slash else "[^/]+"
        return f"(?P<{name}>{text})"

    return re.compile(_TOKEN.sub(translated, pattern), re.DOTALL)


def filled(root: Path, pattern: str, parts: Parts) -> Path:
    """Substitute values for the placeholders of a pattern, and return the path below ``root``.

    Raises:
        SupError: a placeholder has no value, because another pattern of the pair lacks it.
    """
    values = dict(parts)
    if not placeholders(pattern) <= values.keys():
        raise SupError(
            f"{root / pattern}: another pattern has fewer placeholders or stars; use the same ones in all patterns"
        )
    return root / _PLACEHOLDER.sub(lambda match: values[match[1]], pattern)


# ---- folders and files -----------------------------------------------------------------------------------------------


def visible_files(folder: Path, *patterns: str) -> Iterator[Path]:
    """Yield the non-hidden files below a folder that match any of the glob patterns, unsorted.

    Names with a leading dot are skipped, such as the AppleDouble files (``._000000_10.png``) that macOS leaves on
    non-Apple file systems. Hidden folders, such as Jupyter's ``.ipynb_checkpoints`` with its copies of images, are also
    skipped unless the pattern explicitly includes the leading dot.

    Raises:
        SupError: a folder that may contain such files cannot be read.
    """
    with reading(folder):
        for pattern in patterns:
            yield from (file for file in matching(folder, pattern) if not file.name.startswith("."))


def _no_match(folder: Path, patterns: Sequence[str]) -> SupError:
    listed = sanitized(" or ".join(patterns), 200)
    return SupError(f"{folder}: no files match {listed}; check the data root and the layout")


def by_number(path: str | Path) -> str:
    """Return a natural sort key for a path, so that ``frame_2`` sorts before ``frame_10``."""
    folder_by_folder = str(path).replace("/", "\0")  # compare by component, so that a/1 sorts before a-b/1
    return re.sub("[0-9]+", lambda number: number[0].zfill(20), folder_by_folder)


def below(path: Path, root: Path) -> Path:
    """Return the path relative to ``root``, or unchanged if it is outside ``root``."""
    return path.relative_to(root) if path.is_relative_to(root) else path


def as_spelled(path: Path) -> Path:
    """Return the spelling of a path that exists on disk, or the unchanged path if no variant exists.

    The variants are Unicode NFC and NFD forms, and slashes in place of the backslashes of a list written on Windows.
    """
    if exists(path):
        return path
    for text in (str(path), str(path).replace("\\", "/")):
        for form in ("NFC", "NFD"):
            spelling = Path(normalize(form, text))
            if exists(spelling):
                return spelling
    return path


def check_path(file: str, place: str) -> None:
    """Raise a :class:`SupError` if a path is too long, is not valid UTF-8, or contains control characters.

    Args:
        file: the path.
        place: the table and the line or column that lists the path, for the error message.
    """
    if _UNUSABLE.search(file) or len(os.fsencode(file)) > LONGEST_PATH:
        raise SupError(
            f"{place}: {ascii(file)[:100]} is not a valid path; use UTF-8 without control characters, at most "
            f"{LONGEST_PATH} bytes"
        )


def find_files(folder: Path, *patterns: str) -> list[Path]:
    """Return the sorted non-hidden files below a folder that match any glob pattern; raise if there are none."""
    files = sorted(visible_files(folder, *patterns))
    if not files:
        raise _no_match(folder, patterns)
    return files
