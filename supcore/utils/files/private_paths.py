"""Remove a user's folders, and the secrets in URLs, from files that are meant for sharing."""

import os
import re
import shlex
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from supcore.errors import without_password
from supcore.utils.files.package_files import SHIPPED, expanded

PLACEHOLDER = re.compile(r"\bFOLDER\d+\b")

_OUTSIDE = r"(?:/|~[\w-]*/|\$\{?HOME\}?/|(?:\./)?\.\./)"  # how a path begins that may leave the working directory
_WHOLE_PATH = re.compile(rf"(?P<key>[\w.-]+=)?(?P<path>{_OUTSIDE}[^\s/](?:(?!: )[^\n])*)")
_PATH_IN_TEXT = re.compile(rf"(?:(?<![^\s\"'`=,;(\[{{>|])|(?<=file://)){_OUTSIDE}(?=[^\s/])")
_END_OF_WORD = re.compile(r"[\s\"'`,;:()\[\]{}<>|]|$")
_QUERY = re.compile(r"(\b(?:https?|ftp|s3|gs)://[^\s\"'<>?]*)\?[^\s\"'<>]*")
_SUFFIX = re.compile(r"\.[A-Za-z]\w{0,10}(:\w+)?$")  # of a file, or of an import path such as net.py:build
_LONGEST_PATH = 1000  # in characters


class PathMask:
    """Rewrites the paths in the content of one file or archive.

    A path in the working directory, in the library or in a known folder becomes relative. Of any other path, only a
    file name remains, and each folder is replaced by a placeholder of its own: ``FOLDER1``, ``FOLDER2`` and so on.

    Args:
        known: the name to write for each of some folders, such as the root of a dataset.

    Examples:
        >>> PathMask().value({"root": "/home/me/drive", "weights": "/home/me/net.pth"})
        {'root': 'FOLDER1', 'weights': 'FOLDER2/net.pth'}
    """

    def __init__(self, known: Mapping[str, str] | None = None) -> None:
        self._placeholders: dict[Path, str] = {}
        self._known: dict[Path, str] = {}
        # Relative to a folder above the home folder, a path would still contain the user's name.
        for folder in (Path.cwd(), SHIPPED):
            if folder not in Path(expanded("~")).parents:
                self._known[folder] = ""
        for place, name in (known or {}).items():
            self._known.setdefault(_absolute(place), name)

    def path(self, path: str | Path) -> str:
        """Return the replacement of one path."""
        absolute = _absolute(str(path))
        for spelling in (absolute, Path(os.path.realpath(absolute))):
            for folder, name in self._known.items():
                if spelling.is_relative_to(folder):
                    return (name / spelling.relative_to(folder)).as_posix()

        is_file = bool(_SUFFIX.search(absolute.name)) and not os.path.isdir(absolute)  # noqa: PTH112, never raises
        folder = absolute.parent if is_file else absolute
        placeholder = self._placeholders.setdefault(folder, f"FOLDER{len(self._placeholders) + 1}")
        return f"{placeholder}/{absolute.name}" if is_file else placeholder

    def value(self, content: Any) -> Any:
        """Return a copy of plain values, such as those of a JSON file, with all keys and strings rewritten."""
        if isinstance(content, Mapping):
            return {self.value(key): self.value(item) for key, item in content.items()}
        if isinstance(content, list | tuple):
            return [self.value(item) for item in content]
        if not isinstance(content, str | Path):
            return content

        text = str(content)
        whole = _WHOLE_PATH.fullmatch(text)
        if whole and not text.endswith(")"):  # a name such as `NETWORK (WEIGHTS)` contains two paths
            return (whole["key"] or "") + self.path(whole["path"])
        if text.startswith(("supcore ", "snakemake ")):
            with suppress(ValueError):  # a sentence may have unpaired quotes
                words = shlex.split(text)
                if self.value(words) != words:
                    return shlex.join(self.value(words))
        return self.text(text)

    def text(self, text: str, *, keeps_links: bool = False) -> str:
        """Rewrite the paths and URLs in free text. With ``keeps_links``, paths that begin with ``..`` remain."""
        text = _QUERY.sub(r"\1", without_password(text))
        parts = []
        position = 0
        for match in _PATH_IN_TEXT.finditer(text):
            if match.start() < position or (keeps_links and match[0].startswith(".")):
                continue
            path = _path_at(text, match.start())
            # Slashes also occur in units and in scripts, so an absolute path must begin with a folder that exists.
            if match[0] != "/" or os.access(Path(*Path(path).parts[:2]), os.F_OK):
                parts += [text[position : match.start()], self.path(path)]
                position = match.start() + len(path)
        return "".join([*parts, text[position:]])


def without_private_paths(content: Any) -> Any:
    """Return a copy of plain values that is fit for sharing; see :class:`PathMask`."""
    return PathMask().value(content)


def folders_of_run(config: Mapping[str, Any]) -> dict[str, str]:
    """Return the folders that a workflow's configuration specifies, with names for a :class:`PathMask`."""
    folders = {}
    for name, entry in config.get("datasets", {}).items():
        if entry.get("root"):
            folders[entry["root"]] = f"data/{name}"
    for name, folder in config.get("pathvars", {}).items():
        folders.setdefault(folder, name)
    # The innermost folder comes first. One that contains the home folder would reveal the user's name.
    innermost_first = sorted(folders, key=lambda folder: -len(_absolute(folder).parts))
    home = Path(expanded("~"))
    return {folder: folders[folder] for folder in innermost_first if _absolute(folder) not in home.parents}


def _absolute(path: str) -> Path:
    return Path(os.path.abspath(expanded(path.replace("\0", ""))))  # noqa: PTH100, removes `..` but keeps links


def _path_at(text: str, start: int) -> str:
    """Return the path that begins at an index. It includes spaces and punctuation as far as its folders exist."""
    line = text[start : start + _LONGEST_PATH].partition("\n")[0]
    word_ends = [end.start() for end in _END_OF_WORD.finditer(line, 1)]
    slashes = [slash.start() for slash in re.finditer("/", line)]
    existing = max((end for end in word_ends + slashes if os.access(_absolute(line[:end]), os.F_OK)), default=0)
    return line[: min(end for end in word_ends if end >= existing)]
