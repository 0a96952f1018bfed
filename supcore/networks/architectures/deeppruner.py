"""DeepPruner (Duggal et al., ICCV 2019), including its fast and deformable-convolution variants."""

import zlib
from collections.abc import Sequence
from typing import Any

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor, nn

from supcore.errors import SupError
from supcore.networks.base import StereoNetwork, StereoOutput
from supcore.networks.fast.both_views import in_one_batch, share_a_batch
from supcore.networks.fast.convolution_3d import Convolution3d
from supcore.networks.fast.matching_convolution import convolve_matching_volume
from supcore.networks.layers.blocks import conv_norm_2d, conv_norm_3d, initialize_convolution, transposed_norm_3d
from supcore.networks.layers.cost_volume import group_correlation_volume
from supcore.networks.layers.losses import masked_quantile, masked_smooth_l1
from supcore.networks.layers.regression import expected_sample
from supcore.networks.layers.residual_features import PyramidFeatures
from supcore.networks.options import DeepPrunerOptions
from supcore.utils.runtime.device import at_least_float32, full_precision, is_exporting

TEMPERATURE = 7.0  # scales the softmax over the propagated PatchMatch candidates; larger is sharper
_SLOPE = 0.1


class DeepPruner(StereoNetwork):
    """DeepPruner: runs PatchMatch, predicts a disparity range per pixel, searches in that range, and refines."""

    family = "PatchMatch"
    year = 2019
    takes_generator = True
    _searches_in_bfloat16 = True
    encoder_stages = ("firstconv", "layer1", "layer2", "layer3", "layer4", "lastconv")

    def __init__(self, options: DeepPrunerOptions = DeepPrunerOptions()) -> None:
        super().__init__()
        self.options = options
        self.padding_unit = 8 * options.matching_scale  # the hourglasses halve the resolution three times
        self.pads_full_block = options.extra_padding_block
        self.limit = options.max_disparity // options.matching_scale
        base = options.base_channels
        channels = base // 2
        fast = options.matching_scale == 8

        # Disparity samples per pixel in the first and second search, including both ends of the range.
        first_samples = options.intervals + 2
        second_samples = options.range_samples + 2

        strides = (1, 2, 2, 1) if fast else (1, 2, 1, 1)
        self.feature_extraction = PyramidFeatures(options, strides, flat=True)

        # 3-D hourglasses. Their input volumes hold left and right features, each sample's disparity, and context.
        volume = 2 * base + 1
        self.min_disparity_predictor = RangePredictor(channels)
        self.max_disparity_predictor = RangePredictor(channels)
        self.cost_aggregator = RangePredictor(channels)
        self.cost_aggregator.dres0, self.cost_aggregator.dres1 = reduction(volume + 2 * first_samples, channels)

        # The refinement uses the left image's features from layer2 in the fast variant, otherwise from layer1.
        image_channels = 2 * base if fast else base
        self.refinement_net = Refinement(image_channels + second_samples + 1, channels)
        self.refinement_net1 = Refinement(base + 1, channels) if fast else None
        self.dres0, self.dres1 = reduction(volume, channels)

        # Layers that smooth the disparity maps, and the logits that are passed to the next stage as context.
        self.min_disparity_conv = _smoothing()
        self.max_disparity_conv = _smoothing()
        self.ca_disparity_conv = _smoothing()
        self.min_disparity_features_conv = leaky_smoothing(first_samples)
        self.max_disparity_features_conv = leaky_smoothing(first_samples)
        self.ca_features_conv = leaky_smoothing(second_samples)

        self.apply(initialize_convolution)
        if options.identity_smoothing:
            for smoothing in (self.min_disparity_conv, self.max_disparity_conv, self.ca_disparity_conv):
                weight, bias = smoothing.parameters()
                nn.init.dirac_(weight)
                nn.init.zeros_(bias)

    def estimate(
        self,
        left: Tensor,
        right: Tensor,
        *,
        finest_only: bool,
        noise: Sequence[Tensor] | None = None,
        generator: torch.Generator | None = None,
        **options: Any,
    ) -> list[Tensor]:
        """Estimate disparity maps from normalized, padded images.

        PatchMatch starts from random positions, which are given by ``noise`` or drawn from ``generator`` for each
        image. Without either, they are seeded by the option ``noise_seed`` (with ``redraw``, also by the left image),
        so that a prediction depends only on the pair.

        Args:
            left: N×3×H×W.
            right: the same shape.
            finest_only: return the last refinement only.
            noise: the positions of both searches, in [0, 1]: N×intervals×h×w and N×range_samples×h×w, where h×w is
                the padded size divided by ``matching_scale``.
            generator: source of the positions; advances with every forward pass.
            **options: must be empty.

        Returns:
            The refinements, last first (two if the option ``matching_scale`` is 8, else one), the map of the narrow
            search, the upper bound and the lower bound.
        """
        if options:
            raise TypeError(f"DeepPruner has no option {', '.join(options)}; it has noise and generator")
        scale = self.options.matching_scale
        first_positions, second_positions = self._positions(left, noise, generator)

        # Extract features from both views with shared weights. Keep the finer left features for the refinement.
        extractor = self.feature_extraction
        if share_a_batch(extractor, left):
            (half, quarter, left_features), (*_, right_features) = in_one_batch(extractor.stages, left, right)
        else:
            half, quarter, left_features = extractor.stages(left)
            right_features = extractor(right)

        # Run PatchMatch on the full disparity range, then predict the bounds. Samples are integers without gradients.
        with torch.no_grad():
            similarity = shift_similarity(at_least_float32(left_features), at_least_float32(right_features), self.limit)
            lowest = torch.zeros_like(similarity[:, :1])
            highest = lowest + self.limit
            samples = self._search(similarity, lowest, highest, first_positions, "patch_match")
        volume = reduced(self, left_features, right_features, samples)
        lower, lower_logits = self.min_disparity_predictor(volume, samples)
        upper, upper_logits = self.max_disparity_predictor(volume, samples)
        lower_context = self.min_disparity_features_conv(lower_logits)
        upper_context = self.max_disparity_features_conv(upper_logits)
        with full_precision(left):  # disparities are always computed in full precision
            lower = smoothed(lower, self.min_disparity_conv)
            upper = smoothed(upper, self.max_disparity_conv)

        # Search again, within the predicted disparity range.
        with torch.no_grad():
            lowest, highest = search_range(lower, upper, self.options.range_samples, self.limit)
            samples = self._search(similarity, lowest, highest, second_positions, self.options.post_crp_sampler)
        volume = reduced(self.cost_aggregator, left_features, right_features, samples, lower_context, upper_context)
        disparity, logits = self.cost_aggregator(volume, samples, residual=True)

        # Refine the disparity using the left image's features.
        with full_precision(left):
            disparity = smoothed(self._enlarge(disparity, 2), self.ca_disparity_conv)
        logits = self.ca_features_conv(self._resize(logits, 2))
        coarse = self._enlarge(disparity, scale // 2)
        if self.refinement_net1 is None:
            refined = self.refinement_net(disparity, half, logits)
            maps = [self._enlarge(refined, 2), coarse]
        else:
            refined = self._enlarge(self.refinement_net(disparity, quarter, logits), 2)
            refined_twice = self.refinement_net1(refined, half)
            maps = [self._enlarge(refined_twice, 2), self._enlarge(refined, 2), coarse]
        if finest_only:
            return maps[:1]
        return [*maps, self._enlarge(upper, scale), self._enlarge(lower, scale)]

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """Sum the smooth L1 losses of all maps and the quantile losses of the bounds, over pixels with target > 0.

        Weights: 1.6 (second refinement, if any), 1.3 (first), 1.0 (narrow search), 0.7 (bounds), 1.0 (quantiles 0.95
        of the upper and 0.05 of the lower bound).
        """
        mask = target > 0
        *maps, upper, lower = (output.disparity, *output.auxiliary)
        weights = (1.6, 1.3, 1.0) if len(maps) == 3 else (1.3, 1.0)
        terms = []
        for weight, disparity in zip(weights, maps, strict=True):
            terms.append(weight * masked_smooth_l1(disparity, target, mask))
        for bound, quantile in ((upper, 0.95), (lower, 0.05)):
            terms.append(0.7 * masked_smooth_l1(bound, target, mask))
            terms.append(masked_quantile(bound, target, mask, quantile))
        return torch.stack(terms).sum()

    def _search(self, similarity: Tensor, lower: Tensor, upper: Tensor, positions: Tensor, sampler: str) -> Tensor:
        """Return integer disparity samples from each pixel's search range, including both ends of the range."""
        if sampler == "uniform":
            samples = uniform_samples(lower, upper, positions.shape[1])
        else:
            samples = patch_match_samples(similarity, lower, upper, positions, self.options.patch_match_iterations)
        return integer_samples(lower, samples, upper)

    def _enlarge(self, disparity: Tensor, factor: int) -> Tensor:
        """Upsample a disparity map by ``factor``, and scale its values by the same factor."""
        return self._resize(disparity * factor, factor)

    def _resize(self, maps: Tensor, factor: int) -> Tensor:
        size = [factor * side for side in maps.shape[-2:]]
        return F.interpolate(maps, size, mode="bilinear", align_corners=self.options.align_corners)

    def _positions(
        self, images: Tensor, noise: Sequence[Tensor] | None, generator: torch.Generator | None
    ) -> Sequence[Tensor]:
        """Return the initial PatchMatch positions for both searches; see :meth:`estimate`."""
        shapes = self._noise_shapes(len(images), images.shape[-2:])
        if noise is not None:
            if generator is not None:
                raise ValueError("noise and generator exclude each other")
            given_shapes = [tuple(positions.shape) for positions in noise]
            if given_shapes != shapes:
                raise ValueError(f"noise must have the shapes {shapes}, got {given_shapes}")
        elif generator is not None:
            noise = _drawn_noise(shapes, generator)
        else:
            noise = self._reproducible_noise(images, shapes)
        images = at_least_float32(images)
        return [positions.to(images) for positions in noise]

    def _noise_shapes(self, count: int, padded_size: Sequence[int]) -> list[tuple[int, ...]]:
        size = [side // self.options.matching_scale for side in padded_size]
        return [(count, samples, *size) for samples in (self.options.intervals, self.options.range_samples)]

    def _noise_for(self, left: Tensor, generator: torch.Generator | None) -> list[Tensor]:
        shapes = self._noise_shapes(len(left), [side + self._pixels_to_add(side, True) for side in left.shape[-2:]])
        if generator is not None:
            return _drawn_noise(shapes, generator)
        return [] if self.options.redraw else self._reproducible_noise(left, shapes)

    def _reproducible_noise(self, images: Tensor, shapes: Sequence[tuple[int, ...]]) -> list[Tensor]:
        """Draw seeded random positions with the given shapes. Drawing on the CPU makes them device-independent."""
        if is_exporting():
            return self._constant_noise(shapes)
        generators = []
        for image in images:
            content = image.detach().float().cpu().numpy().tobytes() if self.options.redraw else b""
            seed = self.options.noise_seed + zlib.crc32(content)
            generators.append(torch.Generator().manual_seed(seed))
        noise = []
        for _, *shape in shapes:
            noise.append(torch.cat([torch.rand((1, *shape), generator=generator) for generator in generators]))
        return noise

    def _constant_noise(self, shapes: Sequence[tuple[int, ...]]) -> list[Tensor]:
        """Return the seeded positions as constants of an exported graph, which cannot contain a generator."""
        if self.options.redraw:
            raise SupError(
                "DeepPruner: an exported graph cannot seed its search by the image; set the option redraw=false"
            )
        # NumPy has PyTorch's Mersenne Twister. `torch.rand` uses the lowest 24 bits of each of its numbers.
        generator = np.random.RandomState(self.options.noise_seed % 2**32)
        noise = []
        for count, *shape in shapes:
            bits = generator.randint(2**32, size=(1, *shape), dtype=np.uint32) % 2**24
            noise.append(torch.from_numpy(bits.astype(np.float32) / 2**24).expand(count, *shape))
        return noise


def _drawn_noise(shapes: Sequence[tuple[int, ...]], generator: torch.Generator) -> list[Tensor]:
    return [torch.rand(shape, generator=generator, device=generator.device) for shape in shapes]


def leaky_2d(inputs: int, outputs: int, dilation: int = 1) -> nn.Sequential:
    """3×3 convolution, batch norm, leaky ReLU."""
    return conv_norm_2d(inputs, outputs, dilation=dilation).append(nn.LeakyReLU(_SLOPE, inplace=True))


def leaky_3d(inputs: int, outputs: int, stride: int = 1) -> nn.Sequential:
    """3×3×3 convolution with a stride in rows and columns only, batch norm, leaky ReLU."""
    return conv_norm_3d(inputs, outputs, (1, stride, stride)).append(nn.LeakyReLU(_SLOPE, inplace=True))


def _smoothing() -> nn.Sequential:
    """Build a 5×5 convolution that smooths a disparity map, followed by a ReLU."""
    return nn.Sequential(nn.Conv2d(1, 1, 5, padding=2), nn.ReLU(inplace=True))


def smoothed(disparity: Tensor, smoothing: nn.Sequential) -> Tensor:
    """Apply a :func:`_smoothing` layer to an N×1×H×W map in the map's precision, even after ``network.half()``."""
    convolution: Any = smoothing[0]
    weight = convolution.weight.to(disparity.dtype)
    bias = convolution.bias.to(disparity.dtype)
    return F.relu(F.conv2d(disparity, weight, bias, padding=convolution.padding))


def leaky_smoothing(channels: int) -> nn.Sequential:
    """5×5 convolution with bias that keeps the number of channels, batch norm, leaky ReLU."""
    return nn.Sequential(
        nn.Conv2d(channels, channels, 5, padding=2), nn.BatchNorm2d(channels), nn.LeakyReLU(_SLOPE, inplace=True)
    )


def reduction(inputs: int, outputs: int) -> tuple[nn.Sequential, nn.Sequential]:
    """Build the four 3-D convolutions that precede an hourglass, named ``dres0`` and ``dres1`` by the authors."""
    first_pair = nn.Sequential(leaky_3d(inputs, 4 * outputs), leaky_3d(4 * outputs, 2 * outputs))
    second_pair = nn.Sequential(leaky_3d(2 * outputs, 2 * outputs), leaky_3d(2 * outputs, outputs))
    return first_pair, second_pair


def reduced(module: Any, left: Tensor, right: Tensor, samples: Tensor, *context: Tensor) -> Tensor:
    """Apply a module's :func:`reduction` layers to the matching volume of the disparity samples.

    The volume consists of the left features, the right features warped by each sample, the samples, and the context. It
    is never materialized: :func:`convolve_matching_volume` computes the output of the first convolution directly.
    """
    convolution, norm, activation = module.dres0[0]
    volume = convolve_matching_volume(convolution, left, right, samples, *context)
    volume = activation(norm(volume))
    volume = module.dres0[1](volume)
    return module.dres1(volume)


class RangePredictor(nn.Module):
    """3-D hourglass that predicts a disparity from a volume of samples. It halves height and width three times."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        # Channel counts at 1/2, 1/4 and 1/8 resolution.
        half = 2 * channels
        quarter = 4 * channels
        eighth = 8 * channels
        self.conv1 = leaky_3d(channels, half, stride=2)
        self.conv2 = leaky_3d(half, half)
        self.conv1_1 = leaky_3d(half, quarter, stride=2)
        self.conv2_1 = leaky_3d(quarter, quarter)
        self.conv3 = leaky_3d(quarter, eighth, stride=2)
        self.conv4 = leaky_3d(eighth, eighth)
        self.conv5 = transposed_norm_3d(eighth, quarter, (1, 2, 2))
        self.conv6 = transposed_norm_3d(quarter, half, (1, 2, 2))
        self.conv7 = transposed_norm_3d(half, channels, (1, 2, 2))
        self.last_conv3d_layer = nn.Sequential(
            leaky_3d(channels, half), Convolution3d(half, 1, 3, padding=1, bias=False)
        )

    def forward(self, volume: Tensor, samples: Tensor, *, residual: bool = False) -> tuple[Tensor, Tensor]:
        """Return the softmax-weighted mean (N×1×H×W) of the N×S×H×W disparity samples, and their logits.

        The volume is N×channels×S×H×W, with H and W multiples of 8. If ``residual``, it is added to the hourglass
        output.
        """
        half = self.conv1(volume)
        half = half + self.conv2(half)
        quarter = self.conv1_1(half)
        quarter = quarter + self.conv2_1(quarter)
        eighth = self.conv3(quarter)
        eighth = eighth + self.conv4(eighth)
        quarter = self.conv5(eighth) + quarter
        half = self.conv6(quarter) + half
        result = self.conv7(half)
        if residual:
            result = result + volume
        logits = self.last_conv3d_layer(result).squeeze(1)
        return expected_sample(logits, samples), logits


class Refinement(nn.Module):
    """2-D convolutions that correct a disparity map using image features of the same resolution."""

    def __init__(self, inputs: int, channels: int) -> None:
        super().__init__()
        wide = 2 * channels
        self.conv1 = nn.Sequential(
            leaky_2d(inputs, wide),
            leaky_2d(wide, wide),
            leaky_2d(wide, wide),
            leaky_2d(wide, channels, dilation=2),
            leaky_2d(channels, channels, dilation=4),
            leaky_2d(channels, channels),
        )
        self.classif1 = nn.Conv2d(channels, 1, 3, padding=1, bias=False)

    def forward(self, disparity: Tensor, *features: Tensor) -> Tensor:
        """Return the corrected, non-negative N×1×H×W disparity. Disparity and features total ``inputs`` channels."""
        change = self.classif1(self.conv1(torch.cat((*features, disparity), dim=1)))
        return F.relu(disparity + change)


# ---- disparity search: PatchMatch, search ranges and sampling --------------------------------------------------------
def shift_similarity(left: Tensor, right: Tensor, largest: int) -> Tensor:
    """Return the correlation at disparities 0 … ``largest``, N×(largest + 1)×H×W, for scoring PatchMatch candidates."""
    return group_correlation_volume(left, right, largest + 1, groups=1).squeeze(1)


def patch_match_samples(
    similarity: Tensor, minimum: Tensor, maximum: Tensor, noise: Tensor, iterations: int = 2
) -> Tensor:
    """Find one well-matching disparity in each of K equal intervals of every pixel's search range.

    Each iteration propagates along rows, then along columns: a pixel's own candidate and its neighbors' are averaged
    with softmax weights of their similarity. Candidates are positions within the interval, and 0 beyond the border.

    Args:
        similarity: N×S×H×W from :func:`shift_similarity`, S - 1 at least the largest ``maximum``.
        minimum: N×1×H×W, lower ends of the search ranges, at least 0; rounded down.
        maximum: N×1×H×W, upper ends; rounded up.
        noise: N×K×H×W initial positions in the intervals, in [0, 1].
        iterations: number of iterations, each covering both directions.

    Returns:
        N×K×H×W disparities in feature map pixels, differentiable with respect to ``similarity``.
    """
    minimum = minimum.floor()
    span = maximum.ceil() - minimum
    starts = interval_starts(minimum, span, noise.shape[1]).unsqueeze(2)
    length = 1 / noise.shape[1]
    positions = noise
    disparities = noise
    along_rows = -1
    along_columns = -2
    for dim in (along_rows, along_columns) * iterations:
        # Stack the positions of the previous, current and next pixel as candidates: N×K×3×H×W.
        size = positions.shape[dim]
        padded = F.pad(positions, (1, 1) if dim == along_rows else (0, 0, 1, 1))
        candidates = torch.stack([padded.narrow(dim, first, size) for first in range(3)], dim=2)
        # Keep this order of multiplication: the samples are truncated later, so rounding differences matter.
        values = candidates * span.unsqueeze(2) * length + starts
        weights = F.softmax(TEMPERATURE * _look_up(similarity, values), dim=2)
        positions = (candidates * weights).sum(dim=2)
        disparities = (values * weights).sum(dim=2)
    return disparities


def interval_starts(minimum: Tensor, span: Tensor, count: int) -> Tensor:
    """Split each N×1×H×W range [minimum, minimum + span] into ``count`` equal intervals; return their starts."""
    fractions = torch.arange(count, device=span.device, dtype=torch.float64) * (1 / count)
    return minimum + span * fractions.to(span.dtype).view(-1, 1, 1)


def _look_up(similarity: Tensor, disparities: Tensor) -> Tensor:
    """Look up the similarity at N×K×3×H×W disparities. Matches left of the image use the first column."""
    width = similarity.shape[-1]
    columns = torch.arange(width, device=disparities.device)
    source = (columns - disparities).clamp(0, width - 1).long()
    shift = (columns - source).clamp(0, similarity.shape[1] - 1)
    return similarity.gather(1, shift.flatten(1, 2)).view_as(disparities)


def search_range(first: Tensor, second: Tensor, count: int, limit: float) -> tuple[Tensor, Tensor]:
    """Order two predicted bounds and widen the range between them to at least ``count`` within [0, limit].

    Args:
        first: N×1×H×W disparities, one end of the range.
        second: the other end of the range.
        count: minimum width of the range.
        limit: largest disparity.

    Returns:
        Lower and upper ends, N×1×H×W.
    """
    low = torch.minimum(first, second)
    high = torch.maximum(first, second)
    lower = (low - (count - high + low).clamp(min=0) / 2).clamp(0, limit)
    upper = (high + (count - high + lower).clamp(min=0)).clamp(0, limit)  # a range clipped at 0 is extended upward
    return lower, upper


def uniform_samples(minimum: Tensor, maximum: Tensor, count: int) -> Tensor:
    """Return N×count×H×W evenly spaced disparities inside each N×1×H×W range, excluding the ends."""
    step = (maximum - minimum) / (count + 1)
    return minimum + step * torch.arange(1, count + 1, device=step.device, dtype=step.dtype).view(-1, 1, 1)


def integer_samples(minimum: Tensor, samples: Tensor, maximum: Tensor) -> Tensor:
    """Add both range ends to N×K×H×W disparity samples, and truncate to integers. Returns int64 N×(K+2)×H×W."""
    return torch.cat((minimum.floor(), samples, maximum.ceil()), dim=1).long()
