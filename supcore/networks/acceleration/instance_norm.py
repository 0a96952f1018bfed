"""Instance norm that preserves the channels-last memory format."""

from typing import Any

import torch
from torch import Tensor, nn

from supcore.networks.fast.compiled_convolution import kernels_apply


class InstanceNorm2d(nn.InstanceNorm2d):
    """The same as ``nn.InstanceNorm2d`` without weights and running statistics, up to rounding.

    PyTorch's layer converts its input to channels-first, so the next convolution would have to convert it back.
    """

    def forward(self, features: Tensor) -> Tensor:
        """Normalize each channel of each sample in N×C×H×W features to mean 0 and variance 1."""
        if not kernels_apply(features) or features.dim() != 4:
            return super().forward(features)
        return _Normalize.apply(features, self.eps)


class _Normalize(torch.autograd.Function):
    """Instance norm with a closed-form gradient, since autograd is slower here than the surrounding convolutions."""

    @staticmethod
    def forward(context: Any, features: Tensor, eps: float) -> Tensor:
        mean = _mean(features)
        centered = features - mean
        factor = torch.rsqrt(_mean(centered * centered) + eps)
        # Save the input instead of the output, which an in-place ReLU may overwrite.
        context.save_for_backward(features, mean, factor)
        context.eps = eps
        return centered.mul_(factor)

    @staticmethod
    def backward(context: Any, gradient: Tensor) -> tuple[Tensor, None]:
        features, mean, factor = context.saved_tensors
        if torch.is_grad_enabled():  # recompute the statistics in the graph, for second derivatives
            mean = _mean(features)
            factor = torch.rsqrt(_mean((features - mean).square()) + context.eps)
        centered = features - mean
        slope = -(factor**3) * _mean(centered * gradient)
        return (centered * slope).addcmul_(gradient, factor).sub_(factor * _mean(gradient)), None


def _mean(features: Tensor) -> Tensor:
    return features.mean(dim=(2, 3), keepdim=True)
