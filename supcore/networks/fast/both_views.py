"""Extract the features of both views in one batch, which halves the number of kernels that a GPU has to launch."""

from collections.abc import Callable
from typing import Any

import torch
from torch import Tensor, nn

from supcore.networks.fast.alterations import has_altered_part
from supcore.utils.runtime.device import is_exporting


def of_both_views(
    layers: nn.Module, left: Tensor, right: Tensor, extract: Callable[[Tensor], Any] | None = None
) -> tuple[Any, Any]:
    """Compute ``extract(left), extract(right)`` for N×3×H×W views. ``extract`` uses ``layers``, or is these layers."""
    extract = extract or layers
    if share_a_batch(layers, left):
        return in_one_batch(extract, left, right)
    return extract(left), extract(right)


def share_a_batch(layers: nn.Module, left: Tensor) -> bool:
    """Return whether both views should pass through the layers together. Hooks and batch statistics would notice."""
    return left.is_cuda and not layers.training and not is_exporting() and not has_altered_part(layers)


def in_one_batch(extract: Callable[[Tensor], Any], left: Tensor, right: Tensor) -> tuple[Any, Any]:
    """Compute ``extract(left), extract(right)`` in one call. ``extract`` returns one map or a sequence of maps."""
    features = extract(torch.cat((left, right)))
    if isinstance(features, Tensor):
        of_left, of_right = features.chunk(2)
        return of_left, of_right
    lefts = []
    rights = []
    for maps in features:
        of_left, of_right = maps.chunk(2)
        lefts.append(of_left)
        rights.append(of_right)
    return lefts, rights
