"""Initialize the 3-D convolutions of PSMNet and DeepPruner so that they perform block matching.

With the published initialization, these layers need hundreds of steps to learn to compare the views. Here, a quarter of
each layer's channels carries a matching score to the logits: the negated, blurred distance between the left and right
features. The other channels remain random.
"""

from typing import Any

from torch import nn

FAINT = 0.1  # scales down random weights that would otherwise drown out the matching score
LOGITS_PER_SCORE = 3.0  # logit change per standard deviation of the matching score


def start_psmnet(network: Any) -> None:
    """Modify the random weights after PSMNet's feature extractor so that they perform block matching."""
    _compare_views(network.dres0[0][0], network.dres0[2][0], network.options.base_channels)
    for _, norm in (network.dres1[2], network.dres2.conv6, network.dres3.conv6, network.dres4.conv6):
        norm.weight.mul_(FAINT)
    for classifier in (network.classif1, network.classif2, network.classif3):
        _pass_score(classifier[0][0])
        _read_score(classifier[2], LOGITS_PER_SCORE / 3)  # the logits of the three classifiers are summed


def start_deeppruner(network: Any) -> None:
    """Modify the random weights after DeepPruner's feature extractor so that they perform block matching."""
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
    """Make the first two convolutions compute the matching score from a volume with ``channels`` features per view."""
    # Mix the left-right differences, and use each mixture with both signs, so that the ReLUs sum to absolute values.
    centers = first.weight[..., 1, 1, 1]
    mixtures = centers[:, :channels].clone()
    mixtures[1::2] = -mixtures[::2]
    first.weight.mul_(0.02)
    # Adam's step size does not depend on a weight's magnitude, so large weights keep computing a difference for longer.
    centers[:, :channels] = 4 * mixtures
    centers[:, channels : 2 * channels] = -4 * mixtures

    kernels = second.weight[_scores(second.out_channels)]
    sums = kernels[:, :, 1].abs()
    kernels.mul_(FAINT)
    kernels[:, :, 1] = -sums


def _pass_score(convolution: nn.Conv3d | nn.ConvTranspose3d) -> None:
    """Make a 3×3×3 convolution spatially blur the matching score of each disparity."""
    weight = convolution.weight.transpose(0, 1) if convolution.transposed else convolution.weight
    taps = weight.new_tensor([1, 2, 1])  # this kernel also upsamples without checkerboard artifacts
    blur = weight.std() * taps.outer(taps)
    kernels = weight[_scores(convolution.out_channels)]
    kernels.mul_(FAINT)
    kernels[:, _scores(convolution.in_channels), 1] += blur


def _read_score(convolution: nn.Conv3d, factor: float) -> None:
    """Make the last convolution output ``factor`` times the mean score. Its default logits are far too large."""
    convolution.weight.mul_(FAINT**2)
    centers = convolution.weight[0, _scores(convolution.in_channels), 1, 1, 1]
    centers += factor / len(centers)


def _scores(channels: int) -> slice:
    """Return the slice of channels that carry the matching score."""
    return slice(max(1, channels // 4))
