"""Disparity regression from logits.

Disparities are always computed in at least float32, whatever the precision of the preceding convolutions. In bfloat16,
they would be quantized to steps of a quarter to a whole pixel.
"""

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.utils.runtime.device import at_least_float32, full_precision


def expected_disparity(logits: Tensor) -> Tensor:
    """Return the N×1×H×W expected disparity in 0 … D - 1 under the softmax of N×D×H×W logits."""
    with full_precision(logits):
        logits = at_least_float32(logits)
        candidates = torch.arange(logits.shape[1], device=logits.device, dtype=logits.dtype)
        return torch.einsum("ndhw,d->nhw", F.softmax(logits, dim=1), candidates).unsqueeze(1)


def expected_sample(logits: Tensor, samples: Tensor) -> Tensor:
    """Return the N×1×H×W mean of N×S×H×W disparity samples, weighted by the softmax of their N×S×H×W logits."""
    with full_precision(logits):
        probabilities = F.softmax(at_least_float32(logits), dim=1)
        return (probabilities * samples).sum(dim=1, keepdim=True)
