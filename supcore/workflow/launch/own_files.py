"""Locate the datasets and weights that a user passes to ``make released``, ``make real`` or ``make paper``.

The Makefile runs this module as a script. It links the user's folders to the paths that the configurations expect, and
prints the overlays to add to the command line.
"""

import os
import sys
from argparse import ArgumentParser
from collections.abc import Mapping
from pathlib import Path
from typing import Any, get_args

import yaml

from supcore.data.download.copies import folders_below
from supcore.data.download.datasets import DATASET_MARKS, OPEN_DATASETS, find_dataset, own_archives
from supcore.data.indexing import index_pairs
from supcore.data.layouts.datasets import Rendering
from supcore.errors import SupError, file_errors
from supcore.utils.files import write_text
from supcore.utils.files.package_files import expanded

FRAMES = Path("data/real_frames")
WEIGHTS = Path("downloads/own_weights")
OVERLAY = Path("data/real_frames.yaml")  # generated settings for the datasets that were found

WITH_ACCOUNT = ("kitti2015", "kitti2012", "flyingthings3d")
MARKS = {layout: DATASET_MARKS[layout] for layout in (*WITH_ACCOUNT, "eth3d", "middeval3", "middlebury2006")}
# The datasets that each Makefile target reads.
USED = {"released": tuple(MARKS), "real": WITH_ACCOUNT, "paper": ("kitti2015",)}
# The datasets of config/overlays/real/frames.yaml, each with a folder that must exist.
REAL_DATASETS = {
    "kitti2015_frames": "kitti2015",
    "kitti2015_with_classes": "kitti2015/training/semantic_train_id",
    "kitti2012_frames": "kitti2012",
    "kitti2012_grey": "kitti2012/training/image_0",
    "flyingthings3d_frames": "flyingthings3d",
}


def prepare(target: str, frames: str, weights: str) -> list[str]:
    """Link the user's folders, and return the overlays of a target of the Makefile.

    Args:
        target: a key of :data:`USED`.
        frames: the value of ``REAL_FRAMES``. If it is empty, the links from earlier calls are kept.
        weights: the value of ``WEIGHTS``. If it is empty, the link from earlier calls is kept.

    Raises:
        SupError: a folder is missing, or contains nothing that the target can use. No link is changed in that case.
    """
    weights_folder = Path(expanded(weights))
    if weights and not weights_folder.is_dir():
        raise SupError(f"WEIGHTS: {weights} is not a folder; check the path")
    if frames:
        link_frames(Path(expanded(frames)), USED[target])
    if weights:
        _link(WEIGHTS, weights_folder.resolve())

    present = _present(USED[target])
    for name, folder in present.items():
        print(f"Frames of {name}: {folder.resolve()}", file=sys.stderr)
    if target == "released":
        return _released_overlays(present)
    if target == "real":
        return _real_overlays(present)
    if not present:
        raise SupError("REAL_FRAMES: make paper needs KITTI 2015; specify the folder where you unpacked it")
    return ["config/overlays/paper_psmnet/frames.yaml"]


def link_frames(top: Path, used: tuple[str, ...]) -> None:
    """Link the datasets found in ``top`` into :data:`FRAMES`, replacing the links from earlier calls."""
    if not os.access(top, os.R_OK):
        raise SupError(f"REAL_FRAMES: {top} does not exist or is not readable; check the path")
    datasets = find_datasets(top)
    for name in used:
        if name not in datasets and (top / name).is_dir():
            raise SupError(f"REAL_FRAMES: {top / name} lacks {MARKS[name][0]}; unpack the whole dataset there")
    if datasets.keys().isdisjoint(used):
        expected = ", ".join(f"{MARKS[name][0]} of {name}" for name in used)
        remedy = f"specify a folder that contains one of these, directly or in a subfolder: {expected}"
        raise SupError(f"REAL_FRAMES: found no dataset in {top}; {remedy}")

    # Link the other subfolders too, because a user's configuration may refer to them.
    links = {folder.name: folder.resolve() for folder in folders_below(top, depth=1) if folder != top}
    links |= {name: folder.resolve() for name, folder in datasets.items()}
    for name in MARKS:
        place = FRAMES / name
        is_own = place.exists() and not place.is_symlink() and not FRAMES.is_symlink()
        if is_own and links.get(name) != place.resolve():
            raise SupError(f"{place}: would be used instead of REAL_FRAMES; move it elsewhere, or omit REAL_FRAMES")

    with file_errors(f"{FRAMES}: cannot be changed", "check its permissions"):
        earlier_links = [FRAMES] if FRAMES.is_symlink() else FRAMES.glob("*")
        for link in earlier_links:
            if link.is_symlink():
                link.unlink()
    for name, folder in links.items():
        if not (FRAMES / name).exists():
            _link(FRAMES / name, folder)


def find_datasets(top: Path) -> dict[str, Path]:
    """Find the datasets up to three levels below ``top``, including archives of open datasets, keyed by layout."""
    datasets = {}
    for name in MARKS:
        folder = find_dataset(name, top)
        if folder is None and name in OPEN_DATASETS:
            folder = _folder_of_archives(name, top)
        if folder is not None:
            datasets[name] = folder
    return datasets


def _folder_of_archives(layout: str, top: Path) -> Path | None:
    """Find the folder in or near ``top`` that contains the original archives of an open dataset, or return None."""
    for folder in folders_below(top.parent if top.is_file() else top, depth=2):
        if own_archives(layout, folder):
            return folder
    return None


def _present(names: tuple[str, ...]) -> dict[str, Path]:
    """Return the folders of the given dataset layouts that exist in :data:`FRAMES`."""
    places = {name: FRAMES / name for name in names}
    for place in (FRAMES, *places.values()):
        if place.is_symlink() and not place.exists():
            raise SupError(f"{place}: is a broken link to {place.readlink()}; set REAL_FRAMES, or delete the link")
    return {name: place for name, place in places.items() if place.is_dir()}


def _released_overlays(present: Mapping[str, Path]) -> list[str]:
    """Return the overlays for the open datasets, preferring the user's copies, and for each other dataset found."""
    overlays = ["config/overlays/released/open_data.yaml"]
    changes = _changes_for_flyingthings3d(present, "flyingthings3d")
    unreadable = [name for name, entry in changes.items() if entry is None]
    for name in WITH_ACCOUNT:
        if name in unreadable:
            del changes[name]
        elif name in present:
            overlays.append(f"config/overlays/released/{name}.yaml")
    roots = {name: {"root": str(folder)} for name, folder in present.items() if name in OPEN_DATASETS}
    if "middeval3" in roots:
        sizes = {folder.name for folder in present["middeval3"].glob("training[FHQ]")}
        if sizes and "trainingQ" not in sizes:
            print("This copy of MiddEval3 lacks the quarter-size images, so they will be downloaded", file=sys.stderr)
            del roots["middeval3"]
    return overlays + _overlay_of(roots | changes)


def _real_overlays(present: Mapping[str, Path]) -> list[str]:
    """Return the overlays that add the real-image datasets and remove the missing ones; [] if no dataset was found."""
    if not present:
        return []
    absent = [name for name, folder in REAL_DATASETS.items() if not (FRAMES / folder).is_dir()]
    changes = _changes_for_flyingthings3d(present, "flyingthings3d_frames")
    return ["config/overlays/real/frames.yaml", *_overlay_of(dict.fromkeys(absent) | changes)]


def _changes_for_flyingthings3d(present: Mapping[str, Path], name: str) -> dict[str, Any]:
    """Return the ``datasets`` override for a FlyingThings3D copy that lacks the clean pass, or {} if none is needed.

    The override selects another rendering pass, or removes the dataset if no pass is readable. Among the datasets that
    require an account, only FlyingThings3D is split into archives of which a user may have any subset.
    """
    if "flyingthings3d" not in present:
        return {}
    problems = []
    for rendering in get_args(Rendering):
        try:
            index_pairs("flyingthings3d", present["flyingthings3d"], ":2", rendering=rendering)
        except SupError as error:
            problems.append(str(error))
            continue
        return {} if rendering == "cleanpass" else {name: {"layout_options": {"rendering": rendering}}}
    print("The run continues without FlyingThings3D:", *problems, sep="\n  ", file=sys.stderr)
    return {name: None}


def _overlay_of(datasets: Mapping[str, Any]) -> list[str]:
    """Write the ``datasets`` entries to :data:`OVERLAY`, and return its path in a list; [] if there are no entries."""
    if not datasets:
        return []
    write_text(OVERLAY, f"# Written by make, for the frames in {FRAMES}.\n{yaml.safe_dump({'datasets': datasets})}")
    return [str(OVERLAY)]


def _link(place: Path, folder: Path) -> None:
    """Create a symbolic link to a folder, replacing any existing link."""
    with file_errors(f"{place}: cannot be replaced by a link", "move it elsewhere"):
        place.parent.mkdir(parents=True, exist_ok=True)
        if place.is_symlink():
            place.unlink()
        place.symlink_to(folder, target_is_directory=True)


if __name__ == "__main__":
    parser = ArgumentParser(description=__doc__)
    for argument in ("target", "frames", "weights"):
        parser.add_argument(argument)
    try:
        print(*prepare(**vars(parser.parse_args())))
    except SupError as error:
        sys.exit(str(error))
