"""The disparity range that certain weights have learned, which can be smaller than their network's search range.

Weights are identified by the hash of their values, so any file that contains them is recognized without metadata.
"""

from collections.abc import Mapping
from typing import Any

from torch import nn

from supcore.utils.runtime.resume import network_identity

# Learned range in pixels, by network and by `weights_hash` (before acceleration). Measured on KITTI frames with a
# shifted right view: beyond this range, most pixels are wrong, even with a larger `max_disparity`. For nvresnet2d, a
# larger `max_disparity` also multiplies the error within the range.
_RANGES: dict[str, dict[str, int]] = {
    "aanet": {"2df75b6c4836d010": 96},  # hash of the distilled weights
    "deeppruner": {"a1dc74097e41f164": 32, "a9500de2e843840a": 144},  # hashes of the demo and distilled weights
    "nvresnet2d": {"d9010c891f867f44": 96, "156e81e3fbadc05f": 96, "8cdd170f0ebaaadb": 96},
    "psmnet": {"273ec234e44c86d8": 48},  # hash of the demo weights
    "psmnet_deform25": {"1e7165964170cef8": 48},  # hash of the demo weights
    # Hashes of the demo weights and the distilled weights.
    "psmnet_deform25_patchmatch": {"39258d00b084f5c8": 32, "a18ca31a662c5c45": 144},
    "raft_small": {"8f599e2f7e1da789": 144, "c1867ea989d9a2dc": 168},  # hashes of fine-tuned weights of 0.13.0
    "raft_stereo": {"7b54a91db277a74b": 32},  # hash of the demo weights
}


def note_learned_range(network: nn.Module, header: Mapping[str, Any]) -> None:
    """Store the learned disparity range of newly loaded weights on the network, for the plausibility checks.

    Args:
        network: the network with the loaded weights, before acceleration changes their hash.
        header: the header of the weights file. Fine-tuned weights that are not listed use their original's range.
    """
    ranges = _RANGES.get(str(getattr(network, "architecture", None)))
    if ranges is None:
        return
    of_original = ranges.get(str(header.get("original_hash")))
    vars(network)["_learned_range"] = ranges.get(network_identity(network)["weights"][:16], of_original)
