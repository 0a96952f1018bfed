"""The disparity maps of UniMatch, computed by the layers of the package ``stereo-matching``.

The package's own forward pass computes the same maps. But the authors' code detaches the disparity of one resolution
before the next one, and the package does not. Attacks would follow gradients that the authors' network does not have.
"""

from importlib import import_module
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.networks.options import UniMatchOptions

REFINEMENT_RADIUS = 4  # search radius around each match, in pixels of the finest resolution


def disparity_maps(
    network: Any, options: UniMatchOptions, left: Tensor, right: Tensor, *, last_only: bool
) -> list[Tensor]:
    """Match from coarse to fine, then refine the finest matches.

    Args:
        network: the package's UniMatch module, whose layers are used.
        options: the options of the network.
        left: N×3×H×W, normalized and padded.
        right: the right images, in the same format.
        last_only: return only the last map.

    Returns:
        N×1×H×W disparities in pixels: two maps for each resolution, before and after matches are propagated into
        occluded regions, and one map for each refinement iteration.
    """
    package = import_module(type(network).__module__)
    maps = []
    disparity: Any = None  # the result of the previous, coarser resolution
    pairs = zip(*network.extract_feature(left, right), strict=True)
    for scale, (left_features, right_features) in enumerate(pairs):
        reduction = options.upsample_factor * 2 ** (options.num_scales - 1 - scale)

        # Warp the right features by the detached and upsampled disparity of the previous resolution.
        moved_right = right_features
        if disparity is not None:
            disparity = 2 * F.interpolate(disparity.detach(), scale_factor=2, mode="bilinear", align_corners=True)
            moved_right = package._unimatch_flow_warp(right_features, _displacement(disparity))

        # Match the left and right features along each row, globally or within the search radius.
        splits = options.attn_splits_list[scale]
        search_radius = options.corr_radius_list[scale]
        left_context, right_context = package._unimatch_feature_add_position(
            left_features, moved_right, splits, options.feature_channels
        )
        left_context, right_context = network.transformer(left_context, right_context, attn_num_splits=splits)
        if search_radius == -1:
            matched, _ = package._unimatch_global_correlation_softmax_stereo(left_context, right_context)
        else:
            matched, _ = package._unimatch_local_correlation_softmax_stereo(left_context, right_context, search_radius)
        if disparity is not None:
            matched = disparity + matched
        matched = matched.clamp(min=0)

        # Propagate the matches into occluded regions.
        attention_radius = options.prop_radius_list[scale]
        disparity = network.feature_flow_attn(
            left_context,
            matched.detach(),
            local_window_attn=attention_radius > 0,
            local_window_radius=attention_radius,
        )
        if not last_only:
            maps.append(network.upsample_flow(matched, reduction))
            maps.append(network.upsample_flow(disparity, reduction))

    # Refine at the finest resolution. Each iteration starts from the same hidden state.
    hidden, inputs = network.refine_proj(left_context).chunk(2, dim=1)
    hidden = hidden.tanh()
    inputs = inputs.relu()
    for iteration in range(options.num_reg_refine):
        disparity = disparity.detach()
        costs = package._unimatch_local_correlation_with_flow(
            left_features, right_features, flow=_displacement(disparity), local_radius=REFINEMENT_RADIUS
        )
        _, weights, change = network.refine(hidden, inputs, costs, disparity)
        disparity = (disparity + change).clamp(min=0)
        if not last_only or iteration == options.num_reg_refine - 1:
            maps.append(package._unimatch_upsample_flow_with_mask(disparity, weights, options.upsample_factor))
    return maps


def _displacement(disparity: Tensor) -> Tensor:
    """Convert disparity to an N×2×H×W flow field from the left to the right image: (-disparity, 0)."""
    return torch.cat((-disparity, torch.zeros_like(disparity)), dim=1)
