"""Small versions of all networks. They take 64×128 images, except for the small RAFT."""

import torch
from torch import nn

from supcore.networks import build_network
from supcore.networks.loading.building import network_class

_PSMNET = {"base_channels": 16, "block_counts": (1, 2, 1, 1), "pooling_sizes": (16, 8, 4, 2), "max_disparity": 32}
_DEEPPRUNER = {"base_channels": 8, "block_counts": (1, 1, 1, 1), "max_disparity": 32}
_AANET = {"base_channels": 8, "block_counts": (1, 1, 1), "pyramid_channels": 16, "refinement_channels": 16}
_GWCNET = {"base_channels": 8, "block_counts": (1, 1, 1, 1), "groups": 10, "max_disparity": 32}
_ITERATIVE = {"base_channels": 8, "iterations": 3, "training_iterations": 2}
_MCCNN = {"base_channels": 8, "max_disparity": 32, "window": 3}

SMALL = {
    "psmnet": _PSMNET,
    "psmnet_deform6": _PSMNET,
    "psmnet_deform25": _PSMNET,
    "psmnet_deform25_patchmatch": {**_DEEPPRUNER, "pooling_sizes": (8, 4, 2, 1)},
    "deeppruner": {**_DEEPPRUNER, "pooling_sizes": (8, 4, 2, 1)},
    "deeppruner_fast": {**_DEEPPRUNER, "pooling_sizes": (8, 4, 2)},
    "aanet": {"max_disparity": 48, **_AANET},
    "gwcnet_g": _GWCNET,
    "gwcnet_gc": {**_GWCNET, "concatenated_channels": 4},
    "raft_stereo": _ITERATIVE,
    "raft_stereo_realtime": _ITERATIVE,
    "raft_stereo_rvc": _ITERATIVE,
    "igev_stereo": {**_ITERATIVE, "max_disparity": 64},
    "mccnn": _MCCNN,
    "mccnn_sgm": _MCCNN,
    "aanet_plus": {"max_disparity": 48, "hourglass_channels": (8, 8, 16, 16, 16)},
    "anynet": {"max_disparity": 32},
    "rtstereonet": {"max_disparity": 32},
    "nvtiny": {"max_disparity": 16},
    "nvresnet2d": {"max_disparity": 16, "disparity_factor": 128},
    "raft_small": {"iterations": 2},
    "fallback": {"max_disparity": 32},
}

# The others are made of parts that these have.
RICHEST = [
    *("psmnet_deform6", "deeppruner_fast", "aanet", "aanet_plus", "gwcnet_gc"),
    *("anynet", "rtstereonet", "nvtiny", "nvresnet2d"),
    *("raft_stereo", "raft_stereo_realtime", "igev_stereo", "mccnn_sgm"),
]

NORMS = (nn.BatchNorm2d, nn.BatchNorm3d)


def untrained(name, **options):
    """The network with reproducible random weights."""
    with torch.random.fork_rng(devices=[]):
        torch.manual_seed(0)
        return build_network(name, **{**SMALL[name], **options})


def random_pair(height=64, width=128, batch=1):
    """Left and right images of noise."""
    return torch.rand(2, batch, 3, height, width, generator=torch.Generator().manual_seed(0)).unbind()


def sides(name, height=64, width=128):
    """These sides, enlarged by 128 px where the network needs more."""
    smallest = network_class(name).smallest_image_side
    return [side if side >= smallest else side + smallest for side in (height, width)]


def with_random_norms(network):
    """The network, whose batch norm has statistics and parameters other than the initial ones."""
    generator = torch.Generator().manual_seed(1)
    for norm in network.modules():
        if isinstance(norm, NORMS):
            for positive, other in ((norm.weight, norm.bias), (norm.running_var, norm.running_mean)):
                positive.data.uniform_(0.5, 1.5, generator=generator)
                other.data.uniform_(-0.2, 0.2, generator=generator)
    return network
