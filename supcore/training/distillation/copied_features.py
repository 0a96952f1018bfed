"""Copy the feature extractor of one network into another network, which may have a different architecture."""

import torch

from supcore.errors import SupError
from supcore.networks import StereoNetwork
from supcore.networks.layers.residual_features import ResidualFeatures
from supcore.networks.output_checks import network_name


@torch.no_grad()
def copy_features(source: StereoNetwork, target: StereoNetwork) -> None:
    """Copy the source's feature extractor into the target. Offsets that only the target has are zeroed (no effect).

    Raises:
        SupError: the two feature extractors do not have the same layers.
    """
    originals = features_of(source, key="features").state_dict()
    copies = features_of(target, key="features").state_dict()
    new_offsets = [name for name in copies if "offset_conv" in name and name not in originals]
    # PSMNet and DeepPruner name their layers differently, but order them identically.
    shared = [tensor for name, tensor in copies.items() if name not in new_offsets]
    if [tensor.shape for tensor in shared] != [tensor.shape for tensor in originals.values()]:
        raise SupError(
            f"features: the feature extractor of {network_name(source)} does not fit {network_name(target)}; use the "
            "same base_channels and block_counts for both, or remove this key"
        )
    for copy, original in zip(shared, originals.values(), strict=True):
        copy.copy_(original)
    for name in new_offsets:
        copies[name].zero_()


def features_of(network: StereoNetwork, *, key: str) -> ResidualFeatures:
    """Return the network's PSMNet-style feature extractor, or raise an error that mentions the recipe key ``key``."""
    features = getattr(network, "feature_extraction", None)
    if not isinstance(features, ResidualFeatures):
        raise SupError(f"{key}: {network_name(network)} does not have PSMNet's feature extractor; remove this key")
    return features
