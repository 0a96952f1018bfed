"""Stereo pairs: finding, reading, caching, augmenting and rendering them.

``indexing`` finds the pairs of a dataset in one of the ``layouts/``, a ``manifest`` lists the pairs, and ``dataset``
reads them with ``image_io``. ``synthetic/`` renders scenes, and ``download/`` obtains published files and datasets.
Invalid files and options raise a :class:`~supcore.errors.SupError` that states the file and the remedy.
"""

from typing import TYPE_CHECKING

from supcore.utils.imports import lazy_names

if TYPE_CHECKING:
    from supcore.data.augmentation import AugmentationOptions
    from supcore.data.dataset import StereoDataset, StereoPair, find_pairs, read_pair
    from supcore.data.image_io import read_disparity, read_image, write_disparity, write_image
    from supcore.data.layouts import LAYOUTS, DatasetLayout
    from supcore.data.manifest import StereoSample, read_manifest, write_manifest
    from supcore.data.pairing import find_files, match_pairs
    from supcore.data.synthetic import write_scenes

__all__ = [
    "LAYOUTS",
    "AugmentationOptions",
    "DatasetLayout",
    "StereoDataset",
    "StereoPair",
    "StereoSample",
    "find_files",
    "find_pairs",
    "match_pairs",
    "read_disparity",
    "read_image",
    "read_manifest",
    "read_pair",
    "write_disparity",
    "write_image",
    "write_manifest",
    "write_scenes",
]

__getattr__ = lazy_names(__name__)
