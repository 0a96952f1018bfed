"""Convert the headers of weights that were saved for a network of ``stereo-matching`` that is now built in."""

from collections.abc import Mapping
from typing import Any

_NETWORKS = {
    "stereo_matching/aanet": "aanet",
    "stereo_matching/aanet-kitti2012": "aanet",
    "stereo_matching/aanet-sceneflow": "aanet",
    "stereo_matching/igev-stereo": "igev_stereo",
    "stereo_matching/igev-stereo-sceneflow": "igev_stereo",
    "stereo_matching/igev-stereo-kitti2012": "igev_stereo",
    "stereo_matching/igev-stereo-kitti2015": "igev_stereo",
    "stereo_matching/igev-stereo-middlebury": "igev_stereo",
    "stereo_matching/igev-stereo-eth3d": "igev_stereo",
    "stereo_matching/raft-stereo": "raft_stereo",
    "stereo_matching/raft-stereo-middlebury": "raft_stereo",
    "stereo_matching/raft-stereo-eth3d": "raft_stereo",
    "stereo_matching/raft-stereo-realtime": "raft_stereo_realtime",
}
_ITERATIVE = {"corr_levels": "correlation_levels", "corr_radius": "correlation_radius", "num_iters": "iterations"}
_RAFT = {**_ITERATIVE, "n_downsample": "halvings", "n_gru_layers": "gru_levels", "slow_fast_gru": "slow_fast"}
_OPTIONS = {
    "aanet": {"max_disp": "max_disparity"},
    "igev_stereo": {**_ITERATIVE, "max_disp": "max_disparity"},
    "raft_stereo": _RAFT,
    "raft_stereo_realtime": _RAFT,
}


def current_network(name: str, options: Mapping[str, Any]) -> tuple[str, dict[str, Any]]:
    """Return the current name and options of the network that a weights file specifies."""
    if name not in _NETWORKS:
        return name, dict(options)
    network = _NETWORKS[name]
    return network, {_OPTIONS[network].get(option, option): value for option, value in options.items()}
