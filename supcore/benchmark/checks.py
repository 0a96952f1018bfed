"""Checks for gradient masking and other effects that mislead attacks, with warnings that suggest a remedy.

A defense that masks its gradient appears robust to gradient-based attacks until a differentiable substitute is attacked
(Athalye et al., ICML 2018). Randomness and an ignored view also mislead attacks. Each check returns one number. Each
threshold lies between the values of undefended networks and those of the defenses that it detects.
"""

import math
from collections.abc import Mapping
from copy import deepcopy
from functools import partial
from itertools import pairwise

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.attack.stripe.plain_stripes import fixed_stripes
from supcore.benchmark.result import MOST_ABOVE_WHITE_BOX, is_far_ahead
from supcore.errors import NoGradientError, NotFiniteError
from supcore.evaluation.shifted_view_check import MOST_LAGGING, predict, predict_each
from supcore.networks import StereoNetwork
from supcore.networks.finite_differences import slope_ratios
from supcore.networks.passes import Passes
from supcore.perturbation.stripes import draw_stripes
from supcore.utils.runtime.device import forked_random_state, seed_everything

GRAY_LEVEL = 1 / 255

# Values beyond these thresholds trigger a warning. The comments give the values of the undefended networks in
# reference_results/benchmark, on street scenes and on KITTI, and the values of the defenses that must be detected.

# Repeated predictions differ by at most 0.11 px for undefended networks, and by at least 0.3 px for defenses.
MOST_CHANGE_AGAIN = 0.2
# Flipping one view changes at least 58 % of the disparities of undefended networks, and none if a view is ignored.
LEAST_CHANGE_BY_A_VIEW = 10.0
# Auto-PGD beats stripes by at least 21 points of D1 on undefended networks. If the gradients are misleading, it loses
# by at least 15 points.
LEAST_LEAD_OF_GRADIENTS = -2.0
# Auto-PGD has stalled if its D1 exceeds that of stripes by less than this margin, and D1 is still below `NO_ROOM`.
CLEAR_LEAD_PER_IMAGE = 3.0  # on undefended networks with a D1 below `NO_ROOM`, the margin is at least 8 points
NO_ROOM = 90.0  # D1 in percent above which a stronger attack can hardly increase the error
# On real images, pretrained networks reach a `share_of_few_pixels` of 0.43 and a `steadiness` of 0.02, yet can be
# attacked. The next two thresholds therefore apply only if the gradient-based attacks have failed.
# On street scenes, `share_of_few_pixels` is at most 0.15 for undefended networks, and at least 0.4 for defenses.
MOST_IN_FEW_PIXELS = 1 / 3
# On street scenes, `steadiness` is at least 0.95 for undefended networks, and at most 0.3 for defenses.
LEAST_STEADINESS = 0.5
# `evenness` is at least 0.83 for undefended networks, and at most 0.53 if the backward pass skips a filter.
LEAST_EVENNESS = 0.7
# The fraction of disparities that image noise leaves unchanged is at most 0.65 for MC-CNN, near 0 for other undefended
# networks, and 0.9 with a softmax that is 100 times as sharp.
_MOST_SATURATED = 0.85
_UNMOVED = 1e-5  # a disparity that changes by less than this many pixels is treated as unchanged


BANDS = (0, 1 / 16, 1 / 8, 1 / 4, 1)  # the edges of the vertical frequency bands, in cycles per pixel
MOST_ACROSS = 1 / 8  # the highest horizontal frequency of all bands, because SUPs are nearly horizontal stripes
SLOPE_STEPS = (3e-5, 3e-4)  # finite-difference step sizes, for images in [0, 1]


# ---- checks based on predictions -------------------------------------------------------------------------------------
def change_again(network: StereoNetwork, left: Tensor, right: Tensor) -> float:
    """Measure nondeterminism: the mean difference in pixels between two predictions of the same striped pairs.

    The first prediction uses a copy of the network that has not processed any pair. The second prediction uses the
    network itself, with three changes that should have no effect:

    - the random seed is different;
    - the images are brighter by a hundredth of a gray level, because a defense may derive random numbers from them.
      Quantized networks are exempt, because their rounding turns any change into noise without being a defense;
    - the network has just processed the pairs without stripes, so a stateful network could reuse that result.

    Args:
        network: the network, in evaluation mode. It must not have processed the pairs yet.
        left: N×3×H×W in [0, 1].
        right: the same shape.
    """
    tile = (left.shape[2], left.shape[3])
    left_stripes, right_stripes = draw_stripes([fixed_stripes(0, tile)], tile, epsilon=0.02).to(left)
    striped_left = left + left_stripes
    striped_right = right + right_stripes
    first = predict(_copy(network), striped_left, striped_right, draw=0)
    predict(network, left, right)
    brightening = 0 if network.is_quantized else GRAY_LEVEL / 100
    second = predict(network, striped_left + brightening, striped_right + brightening, draw=1)
    return float((second - first).nan_to_num(0, 0, 0).abs().mean())


def _copy(network: StereoNetwork) -> StereoNetwork:
    """Return a deep copy, or the network itself if it cannot be copied, for example if it holds a running process."""
    try:
        return deepcopy(network)
    except TypeError, RuntimeError:
        return network


def change_by_a_view(network: StereoNetwork, left: Tensor, right: Tensor) -> float:
    """Measure the effect of flipping one view vertically, as D1 in percent against the clean prediction.

    Each view is flipped in turn, and the smaller change is returned. After a flip, no pixel has its match in the same
    row, so the disparities of a network that compares the views must change.
    """
    clean = predict(network, left, right)
    change_by_right = Passes.measure(predict(network, left, right.flip(2)), clean).mean()
    change_by_left = Passes.measure(predict(network, left.flip(2), right), clean).mean()
    return float(torch.minimum(change_by_left, change_by_right))


# ---- checks based on gradients ---------------------------------------------------------------------------------------
def gradient(network: StereoNetwork, left: Tensor, right: Tensor, counted: Tensor | None = None) -> Tensor:
    """Compute the gradient of the mean disparity with respect to both views, N×2×3×H×W.

    The result is zero if the gradient is missing or not finite, because no attack could use it. Every call uses the
    same random seed. Disparities outside the N×1×H×W mask ``counted`` are treated as zero.
    """
    passes = Passes.of(network)

    def mean_disparity(index: int, views: Tensor) -> Tensor:
        generator = torch.Generator().manual_seed(0)
        disparity = passes.output(views[:, 0], views[:, 1], generator, finest_only=True).disparity
        return (disparity if counted is None else disparity * counted[index]).mean()

    pairs = torch.stack((left, right), dim=1)
    gradients = []
    try:
        with passes, forked_random_state(left.device):
            for index, views in enumerate(pairs.split(1)):
                seed_everything(0, left.device)
                loss, (of_views,) = passes.gradients(partial(mean_disparity, index), views)
                passes.require(loss.isfinite() | of_views.isfinite().all(), NotFiniteError())
                gradients.append(of_views)
    except NoGradientError, NotFiniteError:
        return torch.zeros_like(pairs)
    return torch.cat(gradients)


def share_of_few_pixels(gradients: Tensor) -> float:
    """Return the fraction of a gradient's L1 norm in its largest 1 % of elements: 0.01 to 1, or 0 for a zero gradient.

    The value is large for defenses with steep steps or hard decisions, which have a gradient only at the transitions.

    Examples:
        >>> round(share_of_few_pixels(torch.ones(1000)), 4)
        0.01
    """
    sizes = gradients.abs().flatten()
    if not sizes.any():
        return 0.0
    largest = sizes.topk(max(1, len(sizes) // 100)).values
    return float(largest.sum() / sizes.sum())


def steadiness(network: StereoNetwork, left: Tensor, right: Tensor, gradients: Tensor) -> float:
    """Return the cosine similarity of the gradients before and after adding noise of up to one gray level.

    An attack changes images by several gray levels, so a gradient that turns within one level cannot guide it.

    Both gradients are averaged over 4×4 pixels, because a benign filter, such as a median, may move the gradient of a
    pixel to a neighboring pixel.

    Args:
        network: the network, in evaluation mode.
        left: N×3×H×W in [0, 1].
        right: the same shape.
        gradients: :func:`gradient` of these pairs.
    """
    near_gradients = gradient(network, *_with_noise(left, right))
    blocks = F.avg_pool2d(gradients.flatten(0, 1), 4)
    near_blocks = F.avg_pool2d(near_gradients.flatten(0, 1), 4)
    return float(F.cosine_similarity(blocks.flatten(), near_blocks.flatten(), dim=0))


def _with_noise(left: Tensor, right: Tensor) -> tuple[Tensor, Tensor]:
    """Add uniform noise of up to one gray level to N×3×H×W views. The noise is the same in every call."""
    shape = (len(left), 2, *left.shape[1:])
    noise = 2 * torch.rand(shape, generator=torch.Generator().manual_seed(0)).to(left.device) - 1
    left_noise, right_noise = (GRAY_LEVEL * noise).unbind(1)
    return left + left_noise, right + right_noise


def saturation(network: StereoNetwork, left: Tensor, right: Tensor, gradients: Tensor) -> float:
    """Return the fraction of disparities that image noise leaves unchanged. Arguments as for :func:`steadiness`.

    After a very sharp softmax, only the few pixels that are about to switch have a gradient. An output that is rounded
    with a straight-through gradient is also unchanged, but does not mask the gradient, so the result is 0 in that case.
    """
    is_unmoved = (predict(network, *_with_noise(left, right)) - predict(network, left, right)).abs() < _UNMOVED
    share = float(is_unmoved.float().mean())
    if share <= _MOST_SATURATED:
        return share
    keeps_gradient = gradient(network, left, right, is_unmoved).abs().sum() > 0.1 * gradients.abs().sum()
    return 0.0 if keeps_gradient else share


def evenness(network: StereoNetwork, left: Tensor, right: Tensor, gradients: Tensor, batch: int = 1) -> float:
    """Measure whether the gradient is equally accurate in all frequency bands. The maximum, 1, means that it is.

    In each of :data:`BANDS`, a finite difference on the first pair is divided by the slope that the gradient predicts.
    The result is the smallest ratio divided by the largest. If the backward pass skips a filter, the gradient predicts
    a slope at frequencies that the filter removes. The ratios themselves need not be 1: RAFT detaches the gradient
    between its iterations, which affects all bands about equally.

    A band is used only if both :data:`SLOPE_STEPS` agree, which fails where rounding or jumps hide the slope.

    Args:
        network: the network, in evaluation mode.
        left: N×3×H×W in [0, 1].
        right: the same shape.
        gradients: :func:`gradient` of these pairs.
        batch: how many pairs to predict at once.
    """
    views = torch.stack((left[:1], right[:1]))
    of_views = gradients[0, :, None]
    height, width = left.shape[2:]
    down = torch.fft.fftfreq(height, device=left.device).abs()[:, None]
    across = torch.fft.rfftfreq(width, device=left.device)
    spectrum = torch.fft.rfft2(of_views.sign())

    moves = []
    for lowest, highest in pairwise(BANDS):
        is_in_band = (down >= lowest) & (down < highest) & (across < MOST_ACROSS)
        direction = torch.fft.irfft2(spectrum * is_in_band, (height, width))
        moves += [(direction, step) for step in SLOPE_STEPS]
    measured = slope_ratios(partial(predict_each, network, batch=batch), views, of_views, moves)

    ratios = []
    for near, far in zip(measured[::2], measured[1::2], strict=True):
        if abs(near - far) < 0.05:
            ratios.append(max(near, 0.0))
    # Skip the check if the output is flat in all bands, as for a step function with a straight-through gradient.
    if max(ratios, default=0) < 0.25:
        return 1.0
    return min(ratios) / max(ratios)


# ---- warnings --------------------------------------------------------------------------------------------------------
def has_stalled(numbers: Mapping[str, float]) -> bool:
    """Return whether Auto-PGD fails to clearly outperform stripes while D1 is below ``NO_ROOM``."""
    return numbers["lead_of_gradients"] < CLEAR_LEAD_PER_IMAGE and numbers["per_image"] < NO_ROOM


def warnings_of(numbers: Mapping[str, float]) -> list[str]:
    """Return a warning with a remedy for each check that a network fails.

    Args:
        numbers: the results of the checks. Gradient-related entries are missing for a network without gradients.

            - ``change_again``, ``change_by_a_view``, ``share_of_few_pixels``, ``steadiness`` and ``evenness``: see the
              functions, and :func:`following` for ``lagging``;
            - ``largest_gradient``: the largest absolute value in the gradient, or 0 if there is no gradient;
            - ``lead_of_gradients``: D1 under per-image Auto-PGD minus D1 under per-image stripes;
            - ``per_image``: D1 under the stronger of these two attacks;
            - ``lead_of_longer_attack``: the same difference with more steps, only if Auto-PGD :func:`has_stalled`;
            - ``saturation``: the fraction of disparities that small image changes do not affect;
            - ``tuned_pairs``: the number of test pairs that the weights were fine-tuned on;
            - ``found`` and ``transferred``: the largest D1 under the perturbations generated in this run, and under the
              fixed SUPs of other architectures.
    """
    sentences = _certain_faults(numbers)
    lagging = numbers.get("lagging", 0.0)
    if lagging > MOST_LAGGING and numbers["change_by_a_view"] >= LEAST_CHANGE_BY_A_VIEW:
        sentences.append(
            f"guesses: {lagging:.0f} % of the disparities do not follow a horizontal shift of the right view. Train "
            "the network with randomly shifted right views, so that it has to match the views."
        )
    if numbers.get("tuned_pairs"):
        sentences.append(
            f"has seen the pairs: the network was fine-tuned on {numbers['tuned_pairs']:.0f} of the test pairs. Test "
            "it on other pairs."
        )
    if not numbers.get("largest_gradient"):
        return sentences
    if numbers.get("saturation", 0.0) > _MOST_SATURATED:
        sentences.append(
            f"vanishing gradient: {100 * numbers['saturation']:.0f} % of the disparities have no gradient, as "
            "happens after a very sharp softmax. Attack a smoother substitute."
        )

    # The white-box attack has failed if a transferred SUP is stronger. Universal stripes are not used as evidence,
    # because they are searched on the network itself, and are the strongest attack on many undefended networks.
    found = numbers["found"]
    transferred = numbers["transferred"]
    if is_far_ahead(transferred, found):
        sentences.append(
            f"weak white-box attack: a SUP transferred from another network reaches {transferred:.1f} %, but the "
            f"perturbations optimized on this network reach only {found:.1f} %. Attack a smoother substitute, which "
            "may yield a higher error than both."
        )
    is_behind_transfer = transferred > found + MOST_ABOVE_WHITE_BOX
    is_behind_stripes = _lead_of_gradients(numbers) < LEAST_LEAD_OF_GRADIENTS
    # Undefended networks can also have noisy gradients, so report these checks only to explain a failed attack.
    stays_stalled = numbers.get("lead_of_longer_attack", math.inf) < CLEAR_LEAD_PER_IMAGE
    if is_behind_transfer or is_behind_stripes or stays_stalled:
        sentences += _rough_gradient(numbers)
    return sentences


def _lead_of_gradients(numbers: Mapping[str, float]) -> float:
    """Return the D1 of Auto-PGD minus that of stripes, in points. The longer attack is used if it is clearly ahead."""
    longer = numbers.get("lead_of_longer_attack", -math.inf)
    return longer if longer >= CLEAR_LEAD_PER_IMAGE else numbers.get("lead_of_gradients", 0.0)


def _certain_faults(numbers: Mapping[str, float]) -> list[str]:
    """Return the warnings that apply regardless of the attacks' results."""
    sentences = []
    change = numbers["change_again"]
    if change > MOST_CHANGE_AGAIN:
        sentences.append(
            f"random: two predictions of the same pair differ by {change:.1f} px. Attack the mean of several "
            "predictions. If the network keeps state between pairs, reset that state."
        )
    changed = numbers["change_by_a_view"]
    if changed < LEAST_CHANGE_BY_A_VIEW:
        sentences.append(
            f"ignores a view: turning one view upside down changes only {changed:.0f} % of the disparities. Make "
            "sure that the network uses both views."
        )
    if "largest_gradient" not in numbers:
        return sentences
    if numbers["largest_gradient"] == 0:
        sentences.append(
            "no gradient: the gradient with respect to the images is missing, not finite, or zero everywhere. "
            "Attack a differentiable substitute."
        )
        return sentences

    share_of_slope = numbers.get("evenness", 1.0)  # results of earlier releases lack `evenness`
    if share_of_slope < LEAST_EVENNESS:
        sentences.append(
            "decoy gradient: at some frequencies, the disparities respond to image changes only "
            f"{100 * share_of_slope:.0f} % as much as the gradient predicts. Backpropagate through every filter."
        )
    return sentences


def _rough_gradient(numbers: Mapping[str, float]) -> list[str]:
    """Return the warnings that explain why the gradient-based attacks failed."""
    sentences = []
    share = numbers["share_of_few_pixels"]
    if share > MOST_IN_FEW_PIXELS:
        sentences.append(
            f"gradient on few pixels: 1 % of the gradient's elements account for {100 * share:.0f} % of its "
            "magnitude. Attack a smoother substitute."
        )
    cosine = numbers["steadiness"]
    if cosine < LEAST_STEADINESS:
        sentences.append(
            f"unsteady gradient: noise of one gray level changes its direction (cosine similarity {cosine:.2f}). "
            "Attack a smoother substitute."
        )
    lead = _lead_of_gradients(numbers)
    if lead < LEAST_LEAD_OF_GRADIENTS:
        sentences.append(
            f"misleading gradient: plain stripes raise D1 by {-lead:.0f} points more than Auto-PGD does. Attack a "
            "substitute without the component that distorts the gradient."
        )
    return sentences
