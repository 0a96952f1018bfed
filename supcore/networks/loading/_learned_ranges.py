"""Which weights match only up to some disparity, whatever range their network searches?

They are known by the hash of their values, so that every file of them counts, and no file has to change.
"""

from collections.abc import Mapping
from typing import Any

from torch import nn

from supcore.running.resume import network_identity

# In pixels, by network and by the hash that results have as `weights_hash` without acceleration. Measured on
# frames of KITTI whose right view was moved, also with a larger `max_disparity`: beyond, most pixels are wrong. For
# nvresnet2d, a larger one multiplies the error within the range, too.
_RANGES: dict[str, dict[str, int]] = {
    "aanet": {"2df75b6c4836d010": 96},  # distilled
    "deeppruner": {"a1dc74097e41f164": 32, "a9500de2e843840a": 144},  # demo, distilled
    "nvresnet2d": {"d9010c891f867f44": 96, "156e81e3fbadc05f": 96, "8cdd170f0ebaaadb": 96},  # all three
    "psmnet": {"273ec234e44c86d8": 48},  # demo
    "psmnet_deform25": {"1e7165964170cef8": 48},  # demo
    "psmnet_deform25_patchmatch": {"39258d00b084f5c8": 32, "a18ca31a662c5c45": 144},  # demo, distilled
    "raft_small": {"8f599e2f7e1da789": 144, "c1867ea989d9a2dc": 168},  # defended, balanced
    "raft_stereo": {"7b54a91db277a74b": 32},  # demo
}


def note_learned_range(network: nn.Module, header: Mapping[str, Any]) -> None:
    """Record the range of weights that have just been loaded, for the checks; None if it is unknown.

    Args:
        network: with these weights. Acceleration changes their hash later.
        header: of their file. Fine-tuned weights count as their original, unless they are listed themselves.
    """
    ranges = _RANGES.get(str(getattr(network, "architecture", None)))
    if ranges is None:
        return
    of_original = ranges.get(str(header.get("original_hash")))
    vars(network)["_learned_range"] = ranges.get(network_identity(network)["weights"][:16], of_original)
