from .augmentation import AugmentationOptions
from .dataset import StereoDataset, StereoPair, find_pairs, read_pair
from .image_io import read_disparity, read_image, write_disparity, write_image
from .layouts import LAYOUTS, DatasetLayout
from .manifest import StereoSample, read_manifest, write_manifest
from .pairing import find_files, match_pairs
from .synthetic import write_scenes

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
