"""Initial weights with which the 3-D convolutions of PSMNet and DeepPruner are a block matcher.

From the published start, they take hundreds of steps to find that the views are to be compared. Here a quarter of each
layer's channels carries a score to the logits: the blurred distance of the features, negated. The others stay random.
"""

from typing import Any

from torch import nn

FAINT = 0.1  # the factor of random weights that would drown the score
LOGITS_PER_SCORE = 3.0  # per standard deviation


def start_psmnet(network: Any) -> None:
    """Change the random weights behind PSMNet's features."""
    _compare_views(network.dres0[0][0], network.dres0[2][0], network.options.base_channels)
    for _, norm in (network.dres1[2], network.dres2.conv6, network.dres3.conv6, network.dres4.conv6):
        norm.weight.mul_(FAINT)
    for classifier in (network.classif1, network.classif2, network.classif3):
        _pass_score(classifier[0][0])
        _read_score(classifier[2], LOGITS_PER_SCORE / 3)  # their logits add up


def start_deeppruner(network: Any) -> None:
    """Change the random weights behind DeepPruner's features."""
    for search in (network, network.cost_aggregator):
        _compare_views(search.dres0[0][0], search.dres0[1][0], network.options.base_channels)
        for convolution, _, _ in search.dres1:
            _pass_score(convolution)
    for hourglass in (network.min_disparity_predictor, network.max_disparity_predictor, network.cost_aggregator):
        for layers in (hourglass.conv1, hourglass.conv7, hourglass.last_conv3d_layer[0]):
            _pass_score(layers[0])
        for layers in (hourglass.conv2, hourglass.conv6):
            layers[1].weight.mul_(FAINT)
        _read_score(hourglass.last_conv3d_layer[1], LOGITS_PER_SCORE)
    network.refinement_net.classif1.weight.zero_()


def _compare_views(first: nn.Conv3d, second: nn.Conv3d, channels: int) -> None:
    """Let the first two convolutions of a volume, which begins with ``channels`` of each view, compute the score."""
    # Mixtures of the differences, each with both signs, so that their ReLUs add up to absolute values.
    centers = first.weight[..., 1, 1, 1]
    mixtures = centers[:, :channels].clone()
    mixtures[1::2] = -mixtures[::2]
    first.weight.mul_(0.02)
    # Adam moves the weights of both views apart at the same pace, whatever their size. Large ones stay a difference.
    centers[:, :channels] = 4 * mixtures
    centers[:, channels : 2 * channels] = -4 * mixtures

    kernels = second.weight[_scores(second.out_channels)]
    sums = kernels[:, :, 1].abs()
    kernels.mul_(FAINT)
    kernels[:, :, 1] = -sums


def _pass_score(convolution: nn.Conv3d | nn.ConvTranspose3d) -> None:
    """Let a 3×3×3 convolution blur the score of each disparity."""
    weight = convolution.weight.transpose(0, 1) if convolution.transposed else convolution.weight
    taps = weight.new_tensor([1, 2, 1])  # which also enlarge without a checkerboard
    blur = weight.std() * taps.outer(taps)
    kernels = weight[_scores(convolution.out_channels)]
    kernels.mul_(FAINT)
    kernels[:, _scores(convolution.in_channels), 1] += blur


def _read_score(convolution: nn.Conv3d, factor: float) -> None:
    """Let the last convolution return the mean score times a factor. Its published start has far too large logits."""
    convolution.weight.mul_(FAINT**2)
    centers = convolution.weight[0, _scores(convolution.in_channels), 1, 1, 1]
    centers += factor / len(centers)


def _scores(channels: int) -> slice:
    """The channels that carry the score."""
    return slice(max(1, channels // 4))
