"""Functions and classes of earlier releases that the rest of the library no longer uses.

Each docstring names the replacement, and is printed as the deprecation warning. Unlike ``functions.py``, this module
imports nothing from the workflow or the reports.
"""

import os
from collections.abc import Iterable, Sequence
from hashlib import sha256
from pathlib import Path
from typing import Any

from supcore.attack.options import SupOptions
from supcore.attack.sup.optimization_state import _settings
from supcore.data.download.archives import _named, _opened
from supcore.data.layouts import find_layout
from supcore.data.manifest import StereoSample
from supcore.data.pairing import by_number, matching
from supcore.data.plausibility import Read, warn_of_doubts
from supcore.errors import SupError, file_errors
from supcore.perturbation import StereoPerturbation
from supcore.utils.files import sha256 as file_hash
from supcore.utils.files.package_files import resolve_path
from supcore.utils.runtime.resume import read_state
from supcore.utils.validation.plausibility import noting_doubts


class OldPyTorchError(SupError):
    """Now ``supcore.errors.SupError``. This subclass is never raised, since every PyTorch version reads all files."""


def has_begun(checkpoint: str | Path, perturbation: StereoPerturbation, options: SupOptions) -> bool:
    """Now ``supcore.attack.optimize_sup``, which resumes from a matching checkpoint by itself."""
    # Only the size, the bound and the options are compared, not the networks or the pairs.
    path = Path(checkpoint)
    try:
        if not path.is_file():
            return False
        job = read_state(path)["job"]
        return _settings(perturbation, options).items() <= job.items()
    except Exception:  # damaged files raise almost any exception; optimize_sup will report this one
        return False


def check_pairs(rights: Iterable[Path], expected: Sequence[Path]) -> None:
    """Now ``supcore.data.indexing.index_pairs``, which rejects a right image that has no left image."""
    unpaired = set(rights) - set(expected)
    if unpaired:
        raise SupError(f"{min(unpaired)}: right image without a left one; complete the dataset")


def names_digest(layout: str, root: str | Path, frames: str | Sequence[str] = ":", **options: Any) -> str:
    """Now ``supcore.data.indexing.index_pairs``, which lists the pairs instead of hashing their names."""
    root = resolve_path(Path(root))
    pattern = find_layout(layout).left_folders(options)
    order = by_number if isinstance(frames, str) and frames != ":" else None
    if pattern.strip("./"):
        places = sorted(matching(root, pattern), key=order)
    elif root.is_dir():
        places = [root]  # the images are in the root itself, which no pattern matches
    else:
        places = []

    digest = sha256()
    for place in places:
        with file_errors(f"{place}: cannot be read", "fix its permissions"):
            if place.is_file():
                names = [file_hash(place)]
            else:
                with os.scandir(place) as entries:  # faster than paths
                    names = [entry.name for entry in entries if not entry.name.startswith(".")]
                names.sort(key=order)
        if names:
            text = "\0".join([str(place.relative_to(root)), *names, ""])
            digest.update(text.encode(errors="surrogateescape"))
    return digest.hexdigest()[:16]


def doubts_about(samples: Sequence[StereoSample], read: Read) -> list[str]:
    """Now ``supcore.data.plausibility.warn_of_doubts``, inside a ``noting_doubts`` block."""
    with noting_doubts(warn=lambda text: None) as doubts:
        warn_of_doubts(samples, read)
    return doubts


def has_member(archive: Path, member: str, *, limit: int = 4 << 30) -> bool:
    """Now ``supcore.data.download.archives.extract_member``, which raises an error if the member is missing."""
    with _opened(archive, limit) as files:
        return bool(_named(files, member))
