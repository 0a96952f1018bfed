"""Basic building blocks of the networks: convolutions with their normalization layers."""

import math
from collections import OrderedDict
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from supcore.networks.fast.alterations import is_altered
from supcore.networks.fast.compiled_convolution import CompiledConvolution
from supcore.networks.fast.convolution_3d import Convolution3d, TransposedConvolution3d
from supcore.ops import deform_conv2d
from supcore.ops.convolution_kernels import convolution_backend
from supcore.ops.frozen.convolution import FrozenConvolution
from supcore.ops.frozen.deformable import convolve_deformably, replaces_operator


def conv_norm_2d(inputs: int, outputs: int, kernel: int = 3, stride: int = 1, dilation: int = 1) -> nn.Sequential:
    """2-D convolution without bias, padded to keep the size, then batch norm."""
    padding = dilation * (kernel // 2)
    return nn.Sequential(
        nn.Conv2d(inputs, outputs, kernel, stride, padding, dilation, bias=False), nn.BatchNorm2d(outputs)
    )


def conv_norm_3d(inputs: int, outputs: int, stride: int | tuple[int, int, int] = 1) -> nn.Sequential:
    """3×3×3 convolution without bias, then batch norm."""
    return nn.Sequential(Convolution3d(inputs, outputs, 3, stride, 1, bias=False), nn.BatchNorm3d(outputs))


def transposed_norm_3d(inputs: int, outputs: int, stride: tuple[int, int, int] = (2, 2, 2)) -> nn.Sequential:
    """Transposed 3×3×3 convolution that upsamples each axis by its stride (1 or 2), then batch norm."""
    output_padding = (stride[0] - 1, stride[1] - 1, stride[2] - 1)
    layer = TransposedConvolution3d(inputs, outputs, 3, stride, 1, output_padding, bias=False)
    return nn.Sequential(layer, nn.BatchNorm3d(outputs))


def first_convolutions(inputs: int, channels: int) -> tuple[nn.Sequential, nn.Sequential]:
    """Build the first two pairs of 3-D convolutions for a cost volume. The caller uses the second as a residual."""
    first_pair = nn.Sequential(
        conv_norm_3d(inputs, channels),
        nn.ReLU(inplace=True),
        conv_norm_3d(channels, channels),
        nn.ReLU(inplace=True),
    )
    second_pair = nn.Sequential(
        conv_norm_3d(channels, channels),
        nn.ReLU(inplace=True),
        conv_norm_3d(channels, channels),
    )
    return first_pair, second_pair


def classifier_3d(channels: int) -> nn.Sequential:
    """Build the head that maps a regularized cost volume to one logit per pixel and disparity."""
    return nn.Sequential(
        conv_norm_3d(channels, channels),
        nn.ReLU(inplace=True),
        Convolution3d(channels, 1, 3, 1, 1, bias=False),
    )


def named_layers(
    inputs: int, norm: Any, activation: nn.Module, kernel: int = 3, stride: int = 1, *, doubles: bool = False
) -> nn.Sequential:
    """Build a bias-free 2-D convolution, a norm and an activation, with the checkpoint names conv, bn and relu.

    ``norm`` determines the number of output channels. With ``doubles``, a transposed convolution doubles the
    resolution.
    """
    outputs = norm.num_features
    convolution: nn.Module
    if doubles:
        convolution = nn.ConvTranspose2d(inputs, outputs, 4, 2, padding=1, bias=False)
    else:
        convolution = nn.Conv2d(inputs, outputs, kernel, stride, padding=kernel // 2, bias=False)
    return nn.Sequential(OrderedDict(conv=convolution, bn=norm, relu=activation))


def deform_norm_2d(inputs: int, outputs: int, stride: int = 1, dilation: int = 1) -> nn.Sequential:
    """Deformable convolution, then batch norm."""
    return nn.Sequential(DeformableConvolution(inputs, outputs, stride, dilation), nn.BatchNorm2d(outputs))


class FrozenBatchNorm2d(nn.BatchNorm2d):
    """Batch norm that keeps its running statistics fixed even during training. Its weight and bias are trainable."""

    def __init__(self, channels: int) -> None:
        super().__init__(channels)
        self.eval()

    def train(self, mode: bool = True) -> FrozenBatchNorm2d:
        """Stay in evaluation mode."""
        return super().train(False)


class DeformableConvolution(nn.Module):
    """3×3 modulated deformable convolution (DCNv2) whose offsets and masks come from a convolution of its input.

    The features are sampled in two groups of channels, each with its own offsets and masks. So the offset convolution
    has 54 outputs: 2×9 pairs (dy, dx), then 2×9 mask logits. The mask is 2 × sigmoid, so zero logits give an ordinary
    convolution.
    """

    groups = 2

    def __init__(self, inputs: int, outputs: int, stride: int = 1, dilation: int = 1) -> None:
        super().__init__()
        self.stride = stride
        self.dilation = dilation
        # A plain module instead of nn.Conv2d, so that `initialize_convolution` does not change its weight. Folding a
        # batch norm adds a bias.
        self.deform_conv: Any = nn.Module()
        self.deform_conv.register_parameter("bias", None)
        self.deform_conv.weight = nn.Parameter(torch.empty(outputs, inputs, 3, 3))
        # Initialize the weights uniformly within ±1 / sqrt(9 × input channels).
        nn.init.kaiming_uniform_(self.deform_conv.weight, a=math.sqrt(5))
        self.offset_conv = nn.Conv2d(inputs, self.groups * 27, 3, stride, dilation, dilation, groups=self.groups)

    def forward(self, features: Tensor) -> Tensor:
        """Map N×C×H×W features to N×outputs×H/stride×W/stride."""
        layer, weight, bias = self.offset_conv, self.deform_conv.weight, self.deform_conv.bias
        has_kernels = isinstance(layer, CompiledConvolution) and layer.uses_kernels(features, weight, bias)
        if has_kernels and replaces_operator(features, self.groups):
            stride, dilation = (self.stride,) * 2, (self.dilation,) * 2
            plain = FrozenConvolution(weight, bias, stride, dilation, dilation, False, convolution_backend())
            return convolve_deformably(plain, features, layer(features))

        offsets, logits = self._offsets_and_logits(features)
        return deform_conv2d(
            features,
            offsets,
            2 * weight,  # doubling the weight is equivalent to doubling the mask, but needs less memory
            bias,
            stride=self.stride,
            padding=self.dilation,
            dilation=self.dilation,
            mask=torch.sigmoid(logits),
        )

    def _offsets_and_logits(self, features: Tensor) -> tuple[Tensor, Tensor]:
        """Compute the offsets, N×36×H×W, and the mask logits, N×18×H×W."""
        layer = self.offset_conv
        if features.is_cuda:  # our kernels read the two parts in place
            offsets, logits = layer(features).split([36, 18], dim=1)
            return offsets, logits
        both = None
        if is_altered(layer):
            both = layer(features)
        elif isinstance(layer, CompiledConvolution):
            both = layer.by_kernels(features)
        if both is not None:
            offsets, logits = (
                part.contiguous(memory_format=torch.channels_last) for part in both.split([36, 18], dim=1)
            )
            return offsets, logits

        # Each group outputs 27 channels. The 36 offsets are the first group and 9 channels of the second; the remaining
        # 18 channels are the mask logits.
        first, second = self._convolve_groups(features)
        last_offsets, logits = second.split([9, 18], dim=1)
        return torch.cat((first, last_offsets), dim=1), logits

    def _convolve_groups(self, features: Tensor) -> list[Tensor]:
        """Apply the offset convolution, and return one N×27×H×W output per group.

        Compared with a grouped convolution on a CPU, one call per group saves 53 % of the time and 60 % of the memory.
        """
        layer = self.offset_conv
        biases = [None] * self.groups if layer.bias is None else layer.bias.chunk(self.groups)
        inputs = features.chunk(self.groups, dim=1)
        weights = layer.weight.chunk(self.groups)
        outputs = []
        for group, weight, bias in zip(inputs, weights, biases, strict=True):
            outputs.append(F.conv2d(group, weight, bias, self.stride, self.dilation, self.dilation))
        return outputs


def initialize_convolution(module: nn.Module) -> None:
    """PSMNet's and DeepPruner's initialization, for ``apply``: normal with variance 2 / (kernel volume × outputs).

    Biases and transposed convolutions keep PyTorch's initialization. As in the SUP authors' code, offset convolutions
    are initialized like other convolutions, so training starts from random offsets.
    """
    if isinstance(module, nn.Conv2d | nn.Conv3d):
        variance = 2 / (math.prod(module.kernel_size) * module.out_channels)
        nn.init.normal_(module.weight, std=math.sqrt(variance))
    elif isinstance(module, DeformableConvolution):
        assert module.offset_conv.bias is not None
        nn.init.zeros_(module.offset_conv.bias)
