"""Distillation of AANet. No pretrained features fit it, and its published initialization stalls on small batches."""

from contextlib import ExitStack
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from supcore.networks import StereoOutput
from supcore.networks.fast.correlation_volume import correlation_volume
from supcore.networks.layers.blocks import DeformableConvolution
from supcore.networks.layers.losses import masked_smooth_l1
from supcore.training.distillation.students import Student, cross_entropy
from supcore.training.distributed import freeze_batch_norm

SCALE = 3  # pixels per cell of the finest cost volume
WEIGHT_OF_MAPS = 0.3  # loss weight of each disparity map, relative to the cross-entropy
# Learning rate factor for the aggregation kernels. Each disparity candidate has its own kernels, and a crop contains
# only a few candidates. At the full rate, the network would forget the other candidates.
AGGREGATION_RATE = 0.05
CHANCE_CORRELATION = 0.6  # correlation of the initial features at a wrong match


class AANetStudent(Student):
    """Distillation adapter that initializes AANet to block matching: correlate clipped edges, and blur the costs."""

    def initialize(self) -> None:
        _start_with_clipped_edges(self.network.feature_extractor)
        # Scale down the coarser pyramid inputs, which would blur the finest features.
        for lateral in self.network.fpn.lateral_convs[1:]:
            lateral.weight.mul_(0.1)
        for _, norm, _ in self.network.fpn.fpn_convs:
            norm.weight.fill_(2)
        _start_with_blur(self.network.aggregation)
        for refinement in self.network.refinement:
            _zero(refinement.final_conv)

    def attach(self, undo: ExitStack) -> None:
        aggregation = self.network.aggregation
        undo.enter_context(aggregation.register_forward_pre_hook(self._note_pyramids))
        undo.enter_context(aggregation.fusions.register_forward_pre_hook(self._add_wrong_matches))
        undo.enter_context(aggregation.register_forward_hook(self._note_logits))

    def prepare(self, target: Tensor) -> None:
        # The aggregation's channels are disparities, so subtracting the mean of a small batch would remove the signal.
        freeze_batch_norm(self.network.aggregation)
        has_match = target <= torch.arange(target.shape[3], device=target.device)
        self._is_inner_crop = has_match.flatten(1).all(dim=1).view(-1, 1, 1, 1)

    def rate_factor(self, name: str, weight: Tensor) -> float:
        return AGGREGATION_RATE if name.startswith("aggregation.") and weight.dim() == 4 else 1.0

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """Sum a cross-entropy over disparities and the errors of all maps (AANet's own loss uses only the finest)."""
        target = torch.where(target < self.network.max_disparity, target, 0)
        labels = self.labels_of_cells(target, SCALE)
        candidates = torch.arange(self._logits.shape[1], device=target.device).view(-1, 1, 1)
        # The target distribution interpolates linearly between the two disparity candidates nearest to the label.
        probabilities = (1 - (candidates - labels).abs()).clamp(min=0)
        loss = cross_entropy(self._logits, probabilities, labels > 0)
        for disparity, scale in zip((output.disparity, *output.auxiliary), (1, SCALE, 2), strict=True):
            enlarged = scale * F.interpolate(disparity, target.shape[2:], mode="bilinear")
            loss = loss + WEIGHT_OF_MAPS * masked_smooth_l1(enlarged, target, target > 0)
        return loss

    def _note_pyramids(self, aggregation: nn.Module, pyramids: tuple[list[Tensor], list[Tensor]]) -> None:
        self._pyramids = pyramids

    def _note_logits(self, aggregation: nn.Module, pyramids: object, logits: Tensor) -> None:
        self._logits = logits

    def _add_wrong_matches(self, fusions: nn.Module, inputs: tuple[list[Tensor]]) -> tuple[list[Tensor]]:
        """Add wrong matches for disparity candidates left of the crop, using the vertically flipped right view.

        With zero padding instead, the kernels of large disparities are never trained, and dominate on whole images.
        Crops that represent the image border keep the zeros.
        """
        volumes = []
        for volume, left, right in zip(inputs[0], *self._pyramids, strict=True):
            count = volume.shape[1]
            width = volume.shape[3]
            unrelated = right.detach().flip(2)[..., torch.arange(count, device=right.device) % width]
            outside = correlation_volume(F.pad(left, (count, 0)), F.pad(unrelated, (0, width)), count)
            volumes.append(volume + self._is_inner_crop * outside[..., count:])
        return (volumes,)


def _start_with_clipped_edges(features: Any) -> None:
    """Initialize the features as mixtures of clipped edges. Without clipping, correlation favors strong edges."""
    convolution, norm, _ = features.conv1
    smooth = F.avg_pool2d(convolution.weight.mean(dim=1, keepdim=True), 3, stride=1, padding=1, divisor_override=1)
    # Zero-mean kernels ignore constant offsets in color and brightness.
    convolution.weight.copy_(smooth - smooth.mean(dim=(2, 3), keepdim=True))

    # relu(10 x + 1) - relu(10 x - 1) clips x. The first block's shortcut computes this difference.
    half = convolution.out_channels // 2
    added = slice(half)
    subtracted = slice(half, 2 * half)
    convolution.weight[subtracted] = convolution.weight[added]
    norm.weight.fill_(10)
    norm.bias[added] = 1
    norm.bias[subtracted] = -1
    shortcut = features.layer1[0].downsample[0]
    shortcut.weight[:, subtracted] = -shortcut.weight[:, added]

    # Zero the residual branch of deformable blocks, so that they start as their shortcut, like the other blocks.
    for block in features.layer3:
        if isinstance(block.conv2, DeformableConvolution):
            _zero(block.bn3)
            _zero(block.conv2.offset_conv)


def _start_with_blur(aggregation: Any) -> None:
    """Initialize each aggregation module to add blurred correlations, with no exchange between the scales."""
    for module in aggregation.fusions:
        for (block,) in module.branches:
            nn.init.dirac_(block.conv1.weight)
            nn.init.dirac_(block.conv3.weight)
            block.bn1.running_mean.fill_(CHANCE_CORRELATION)
            kernels = getattr(block.conv2, "deform_conv", block.conv2).weight
            kernels.copy_(torch.eye(len(kernels))[..., None, None] / 9)
        for exchanges in module.fuse_layers:
            for exchange in exchanges:
                *_, last_layer = exchange.modules()
                _zero(last_layer)

    (head,) = aggregation.final_conv
    nn.init.dirac_(head.weight)
    head.bias.copy_(-torch.arange(len(head.bias)) / 16)  # break ties in favor of the smallest disparity


def _zero(layer: nn.Module) -> None:
    """Set all parameters of a layer to zero."""
    for parameter in layer.parameters():
        parameter.zero_()
