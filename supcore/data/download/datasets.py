"""Download and unpack public datasets that require no account, or find a user's own copy."""

import hashlib
import logging
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from filelock import FileLock

from supcore.data.download.archives import unpack_together
from supcore.data.download.copies import files_below, folder_with
from supcore.data.download.obtain import find_by_hash, obtained_file
from supcore.data.download.registry import Registry, RemoteFile, load_registry
from supcore.data.layouts import LAYOUTS
from supcore.errors import SupError, file_errors
from supcore.utils.files import has_files
from supcore.utils.files.package_files import resolve_path, shipped_file

logger = logging.getLogger(__name__)


@dataclass(frozen=True)
class OpenDataset:
    """A dataset that can be downloaded without an account.

    Attributes:
        title: the dataset's name in messages.
        archives: the names of its archives in ``config/weights.yaml``, which lists their URLs, hashes and licenses.
        content: glob pattern of the files to unpack. Any leading folders in the archive are stripped.
        marks: glob patterns that identify the folder of an unpacked copy.
        citation: the publication that users of the dataset should cite.
    """

    title: str
    archives: tuple[str, ...]
    content: str
    marks: tuple[str, ...]
    citation: str


_MIDDLEBURY_PAPERS = (
    'Scharstein and Pal, "Learning conditional random fields for stereo", and Hirschmüller and Scharstein, '
    '"Evaluation of cost functions for stereo matching", both CVPR 2007'
)

# The downloadable datasets, keyed by layout name.
OPEN_DATASETS = {
    "eth3d": OpenDataset(
        title="ETH3D",
        archives=("two_view_training.7z", "two_view_training_gt.7z"),
        content="*_[0-9][ls]/*",
        marks=LAYOUTS["eth3d"].marks,
        citation=(
            'Schöps et al., "A Multi-View Stereo Benchmark with High-Resolution Images and Multi-Camera Videos", '
            "CVPR 2017"
        ),
    ),
    "middeval3": OpenDataset(
        title="MiddEval3",
        archives=("MiddEval3-data-Q.zip", "MiddEval3-GT0-Q.zip"),
        content="training[FHQ]/*/*",
        marks=LAYOUTS["middeval3"].marks,
        citation='Scharstein et al., "High-resolution stereo datasets with subpixel-accurate ground truth", GCPR 2014',
    ),
    "middlebury2005": OpenDataset(
        title="Middlebury 2005",
        archives=("middlebury2005_ALL-2views.zip",),
        content="*/*[15].png",
        marks=LAYOUTS["middlebury2005"].marks,
        citation=_MIDDLEBURY_PAPERS,
    ),
    "middlebury2006": OpenDataset(
        title="Middlebury 2006",
        archives=("middlebury2006_ALL-2views.zip",),
        content="*/*[15].png",
        marks=LAYOUTS["middlebury2006"].marks,
        citation=_MIDDLEBURY_PAPERS,
    ),
}
# Glob patterns that identify the root folder of a dataset, keyed by layout name.
DATASET_MARKS = {name: layout.marks for name, layout in LAYOUTS.items() if layout.marks}


def find_dataset(layout: str, top: Path) -> Path | None:
    """Find the root of an unpacked dataset at ``top``, up to three levels below it, or in its parent; else None."""
    marks = DATASET_MARKS.get(layout)
    if marks is None:
        return None
    folder = folder_with(top, marks, depth=0) or folder_with(top / layout, marks) or folder_with(top, marks)
    if folder is None and top.name.startswith(("training", "frames_")) and top.is_dir():
        return folder_with(top.absolute().parent, marks, depth=0)
    return folder


def obtain_dataset(layout: str, *, downloads: Path, registry: Registry | None = None, root: Path | None = None) -> Path:
    """Return the folder of a public dataset, downloading and unpacking the dataset if necessary.

    Downloaded archives are verified by their hashes. The user's own archives in ``root`` are not verified.

    Args:
        layout: a key of :data:`OPEN_DATASETS`. With a ``root``, it may be any layout.
        downloads: folder of downloaded files. The dataset is unpacked into a subfolder named after its layout.
        registry: a registry of downloadable files to use instead of the built-in registry.
        root: the user's own copy, which is used instead of a download: a folder that contains the dataset or its
            archives, or one of the archives.

    Raises:
        SupError: the dataset cannot be downloaded or unpacked.
    """
    folder = dataset_folder(layout, downloads=downloads, root=root)
    if not is_unpacked_here(layout, root) or _is_filled(folder):
        return folder

    dataset = OPEN_DATASETS[layout]
    files = [_remote_file(name, registry) for name in dataset.archives]
    with file_errors(f"{downloads}: cannot be used", "choose another downloads folder"):
        downloads.mkdir(parents=True, exist_ok=True)
        lock = FileLock(downloads / f".{folder.name}.lock").acquire()
    with lock, ExitStack() as in_use:
        if _is_filled(folder):  # another process unpacked the dataset while this process waited for the lock
            return folder
        archives = own_archives(layout, root) if root else _published_archives(files, downloads, in_use)
        unpack_together(archives, folder, dataset.content)

    terms = dataset_terms(layout, registry)
    logger.warning("%s: unpacked into %s. Terms: %s. Cite %s.", dataset.title, folder, terms, dataset.citation)
    return folder


def dataset_terms(layout: str, registry: Registry | None = None) -> str:
    """Return the terms of use of a public dataset."""
    return _remote_file(OPEN_DATASETS[layout].archives[0], registry).license


def dataset_folder(layout: str, *, downloads: Path, root: Path | None = None) -> Path:
    """Return the folder that :func:`obtain_dataset` would return, without downloading or writing anything."""
    if root is None and layout not in OPEN_DATASETS:
        raise SupError(f"dataset {layout}: specify its folder; only {', '.join(OPEN_DATASETS)} can be downloaded")
    if root is None:
        # The user may have unpacked the dataset there manually, including the archives' leading folders.
        return find_dataset(layout, downloads / layout) or downloads / layout
    if layout not in OPEN_DATASETS:
        return find_dataset(layout, root) or root

    archives = own_archives(layout, root)
    if not archives:
        return find_dataset(layout, resolve_path(root)) or root
    # The folder name depends on the archives, so that replaced archives are unpacked again.
    states = [(archive.name, archive.stat().st_size, archive.stat().st_mtime_ns) for archive in archives]
    return downloads / f"{layout}_{hashlib.sha256(repr(states).encode()).hexdigest()[:8]}"


def is_unpacked_here(layout: str, root: Path | None) -> bool:
    """Return whether the dataset is unpacked from archives, either downloaded or given by the user as ``root``."""
    return layout in OPEN_DATASETS and (root is None or bool(own_archives(layout, root)))


def own_archives(layout: str, root: Path) -> list[Path]:
    """Return the user's archives of a public dataset at ``root``, or an empty list if ``root`` is an unpacked copy.

    ``root`` is either a folder of archives with their official names, or an archive with any name. If that archive has
    an official name, the other official archives in its folder are included.
    """
    dataset = OPEN_DATASETS[layout]
    root = resolve_path(root)
    names = {name.removeprefix(f"{layout}_") for name in dataset.archives} | set(dataset.archives)
    if root.is_file() and root.name not in names:
        return [root]
    if root.is_file():
        root = root.parent
    elif folder_with(root, dataset.marks):
        return []
    return [file for file in files_below(root, depth=0) if file.name in names]


def _is_filled(folder: Path) -> bool:
    """Return whether a folder contains files. Unpacking is atomic, so a non-empty folder is complete."""
    return folder.is_dir() and has_files(folder)


def _remote_file(name: str, registry: Registry | None) -> RemoteFile:
    """Return the registry entry of an archive, falling back to the built-in registry if the user's lacks it."""
    if registry is None or name not in registry.files:
        registry = load_registry(shipped_file("config/weights.yaml"))
    return registry.file(name)


def _published_archives(files: list[RemoteFile], downloads: Path, in_use: ExitStack) -> list[Path]:
    """Return the paths of the verified archives, downloading those that have no copy anywhere in ``downloads``."""
    archives = []
    problems = []
    for file in files:
        try:
            copy = find_by_hash(downloads, file.sha256, file.size)
            archives.append(copy or in_use.enter_context(obtained_file(file, downloads)))
        except SupError as error:
            problems.append(str(error))
    if problems:
        raise SupError(f"{'; '.join(problems)}, or set the dataset root to your own copy")
    return archives
