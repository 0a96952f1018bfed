from .base import StereoNetwork, StereoOutput
from .external import ExternalNetwork
from .layers.blocks import conv_norm_2d
from .layers.cost_volume import concatenation_volume
from .layers.losses import masked_smooth_l1
from .layers.regression import expected_disparity
from .loading.building import build_network
from .loading.checkpoints import load_weights, save_weights
from .loading.pretrained import load_pretrained
from .registry import NETWORKS
from .semi_global import fill_from_background

__all__ = [
    "NETWORKS",
    "ExternalNetwork",
    "StereoNetwork",
    "StereoOutput",
    "build_network",
    "concatenation_volume",
    "conv_norm_2d",
    "expected_disparity",
    "fill_from_background",
    "load_pretrained",
    "load_weights",
    "masked_smooth_l1",
    "save_weights",
]
