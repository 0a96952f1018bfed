"""Stereo networks, which map pairs of N×3×H×W images in [0, 1] to disparity in pixels.

``base`` defines the base class, ``options`` the option classes, and ``registry`` the network names. Implementations are
in ``architectures/`` (built in), ``zoo/`` (other packages), ``external`` (external programs), ``custom/`` (a user's
code) and ``onnx/`` (ONNX files). For the last two, ``autodetect/`` auto-detects the input and output conventions.
``loading/`` builds a network and loads its weights, and ``acceleration/`` speeds it up. ``layers/`` and ``fast/``
contain components that the architectures share, and ``guard/`` protects any network against perturbations.
 ``third_party``, ``determinism`` and ``output_checks`` guard against
the habits of code that supcore does not control.
"""

from typing import TYPE_CHECKING

from supcore.networks.loading.building import build_network
from supcore.networks.registry import NETWORKS
from supcore.utils.imports import lazy_names

if TYPE_CHECKING:
    from supcore.networks.base import StereoNetwork, StereoOutput
    from supcore.networks.external import ExternalNetwork
    from supcore.networks.layers.blocks import conv_norm_2d
    from supcore.networks.layers.cost_volume import concatenation_volume
    from supcore.networks.layers.losses import masked_smooth_l1
    from supcore.networks.layers.regression import expected_disparity
    from supcore.networks.loading.checkpoints import load_weights, save_weights
    from supcore.networks.loading.pretrained import load_pretrained
    from supcore.networks.semi_global import fill_from_background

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

__getattr__ = lazy_names(__name__)
