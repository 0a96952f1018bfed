"""Download, verify and unpack published checkpoints, perturbations and masks.

``registry`` lists the downloadable files, ``obtain`` downloads them, and ``archives`` unpacks them. ``datasets``
downloads public datasets, and ``copies`` finds copies that the user already has.
"""

from supcore.data.download.archives import extract_member, unpack
from supcore.data.download.obtain import Expected, Retry, fetch, obtain_checkpoint, obtained_file
from supcore.data.download.registry import Checkpoint, Origin, Registry, RemoteFile, WeightsEntry, load_registry

__all__ = [
    "Checkpoint",
    "Expected",
    "Origin",
    "Registry",
    "RemoteFile",
    "Retry",
    "WeightsEntry",
    "extract_member",
    "fetch",
    "load_registry",
    "obtain_checkpoint",
    "obtained_file",
    "unpack",
]
