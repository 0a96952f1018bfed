"""Option classes of all networks. The defaults correspond to the published networks.

This file does not import PyTorch, so that a configuration is checked quickly.
"""

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal

# Marks an option that older checkpoints lack. At its default, it is omitted when a checkpoint identifies a network.
ONLY_IF_SET = {"only if set": True}


def check_positive(options: Any, *names: str) -> None:
    """Raise a ``ValueError`` unless the named options are at least 1. Tuples are checked element by element."""
    _check(options, names, "positive", lambda number: number >= 1)


def check_multiple(options: Any, unit: int, *names: str) -> None:
    """Raise a ``ValueError`` unless the named options are positive multiples of ``unit``.

    Tuples are checked element by element.
    """
    _check(options, names, f"a multiple of {unit}", lambda number: number >= unit and number % unit == 0)


def check_choice(options: Any, choices: Sequence[Any], *names: str) -> None:
    """Raise a ``ValueError`` unless the named options are in ``choices``. Tuples are checked element by element."""
    _check(options, names, f"one of {', '.join(map(str, choices))}", lambda entry: entry in choices)


def _check(options: Any, names: Sequence[str], requirement: str, is_valid: Callable[[Any], bool]) -> None:
    """Raise an error that states the requirement unless all of these options are valid."""
    for name in names:
        value = getattr(options, name)
        entries = value if isinstance(value, tuple) else (value,)
        if not all(map(is_valid, entries)):
            raise ValueError(f"{name} must be {requirement}, got {value!r}")


@dataclass(frozen=True)
class IterativeOptions:
    """Options of a network that refines its disparities iteratively.

    Attributes:
        base_channels: width of the first layers of the context encoder, half that of the hidden states; even.
        iterations: number of iterations in a prediction or an attack.
        training_iterations: number of iterations in training.
        recompute: recompute the iterations in the backward pass instead of storing their activations. This is slower,
            but needs only the memory of a single iteration.
        correlation_levels: number of levels of the cost pyramid.
        correlation_radius: radius of the window that is looked up around each disparity, in cells of the level.
    """

    base_channels: int = 64
    iterations: int = 32
    training_iterations: int = 22
    recompute: bool = False
    correlation_levels: int = 4
    correlation_radius: int = 4

    def __post_init__(self) -> None:
        check_multiple(self, 2, "base_channels")
        check_positive(self, "iterations", "training_iterations", "correlation_levels", "correlation_radius")


@dataclass(frozen=True)
class PSMNetOptions:
    """Architecture of a PSMNet; the defaults are the published network.

    Attributes:
        base_channels: width of the first layers and of the features; even.
        block_counts: residual blocks in the four layers of the feature extractor.
        pooling_sizes: sides of the windows that the four pyramid branches average, at a quarter of the resolution.
            Images need at least four times the largest size on each side.
        max_disparity: number of disparities, in pixels starting at 0; a multiple of 16.
        deformable_layers: layers of the feature extractor with deformable blocks: () for PSMNet, (3, 4) for the variant
            with 6 deformable convolutions, (1, 2, 3, 4) for the variant with 25.
        align_corners: align corners in all up-sampling. The SUP paper's code does not align them, but PSMNet's authors
            trained their weights with PyTorch 0.3, which does.
    """

    base_channels: int = 32
    block_counts: tuple[int, int, int, int] = (3, 16, 3, 3)
    pooling_sizes: tuple[int, int, int, int] = (64, 32, 16, 8)
    max_disparity: int = 192
    deformable_layers: tuple[int, ...] = ()
    align_corners: bool = False

    def __post_init__(self) -> None:
        check_multiple(self, 2, "base_channels")
        check_multiple(self, 16, "max_disparity")
        check_positive(self, "block_counts", "pooling_sizes")
        check_choice(self, (1, 2, 3, 4), "deformable_layers")


@dataclass(frozen=True)
class GwcNetOptions:
    """Architecture of a GwcNet; the defaults are the published network with group-wise correlation alone (GwcNet-g).

    Attributes:
        base_channels: width of the first layers; the matched features have ten times as many channels.
        block_counts: residual blocks in the four layers of the feature extractor.
        groups: number of groups of the group-wise correlation; a divisor of ten times ``base_channels``.
        concatenated_channels: number of features of each view that are concatenated to the correlations, 12 in
            GwcNet-gc.
        max_disparity: number of disparities, in pixels starting at 0; a multiple of 16.
    """

    base_channels: int = 32
    block_counts: tuple[int, int, int, int] = (3, 16, 3, 3)
    groups: int = 40
    concatenated_channels: int = 0
    max_disparity: int = 192

    def __post_init__(self) -> None:
        check_positive(self, "base_channels", "block_counts")
        check_multiple(self, 16, "max_disparity")
        if self.groups < 1 or 10 * self.base_channels % self.groups:
            raise ValueError(f"groups must divide 10 × base_channels ({10 * self.base_channels}), got {self.groups}")
        if self.concatenated_channels < 0:
            raise ValueError(f"concatenated_channels must not be negative, got {self.concatenated_channels}")


@dataclass(frozen=True)
class DeepPrunerOptions:
    """Architecture of a DeepPruner; the defaults are the published network ("best").

    Attributes:
        base_channels: width of the first layers and of the features; even.
        block_counts: residual blocks in the four layers of the feature extractor.
        pooling_sizes: sides of the windows that the one to four pyramid branches average, at the matching resolution.
            Padded images need at least ``matching_scale`` times the largest size on each side.
        max_disparity: number of disparities, in pixels starting at 0; a multiple of ``matching_scale``.
        matching_scale: 4 matches at a quarter of the resolution. 8, as in the fast version, matches at an eighth and
            adds a second refinement stage.
        deformable_layers: layers of the feature extractor with deformable blocks; (1, 2, 3, 4) for the variant with
            25 deformable convolutions.
        intervals: number of disparity samples in the first PatchMatch search.
        range_samples: number of samples of the second search, within the predicted range.
        patch_match_iterations: number of iterations. Each propagates samples along rows, then along columns.
        post_crp_sampler: how the second search samples: "patch_match", as published for all weights, or "uniform",
            which DeepPruner's authors used with their KITTI weights.
        align_corners: align corners in all up-sampling.
        extra_padding_block: add a full block of padding to a side that needs no padding, as published; not in training.
        identity_smoothing: initialize the disparity smoothing filters to the identity. With the published random
            initialization, about half of these single-channel filters have a negative sum. The following ReLU then
            always outputs zero, and the branch cannot learn.
        noise_seed: seed of PatchMatch's initial positions, unless a call passes ``noise`` or ``generator``.
        redraw: draw new initial positions for every pair, seeded by its content. Perturbed and clean images then start
            from different positions, as in the SUP paper's code, which never sets a seed.
    """

    base_channels: int = 32
    block_counts: tuple[int, int, int, int] = (3, 16, 3, 3)
    pooling_sizes: tuple[int, ...] = (64, 32, 16, 8)
    max_disparity: int = 192
    matching_scale: int = 4
    deformable_layers: tuple[int, ...] = ()
    intervals: int = 12
    range_samples: int = 7
    patch_match_iterations: int = 2
    post_crp_sampler: str = "patch_match"
    align_corners: bool = False
    extra_padding_block: bool = True
    identity_smoothing: bool = False
    noise_seed: int = 0
    redraw: bool = False

    def __post_init__(self) -> None:
        check_multiple(self, 2, "base_channels")
        check_choice(self, (4, 8), "matching_scale")
        check_multiple(self, self.matching_scale, "max_disparity")
        check_positive(self, "block_counts", "pooling_sizes", "intervals", "range_samples", "patch_match_iterations")
        check_choice(self, (1, 2, 3, 4), "deformable_layers")
        check_choice(self, ("patch_match", "uniform"), "post_crp_sampler")
        if not 1 <= len(self.pooling_sizes) <= 4:
            raise ValueError(f"pooling_sizes must be one to four numbers, got {self.pooling_sizes}")


@dataclass(frozen=True)
class MatchingOptions:
    """Options that AANet and AANet+ share; the defaults are the published networks.

    Attributes:
        max_disparity: number of disparities, in pixels starting at 0; a multiple of 24, or of 12 without deformable
            modules.
        aggregation_modules: number of modules that aggregate the correlation volumes.
        deformable_modules: number of aggregation modules, counted from the end, that use deformable convolutions.
        deformable_features: use deformable convolutions in the feature extractor.
        align_corners: align corners when the refinement warps the right image. The SUP paper's code does not align
            them, but AANet's weights were trained with PyTorch 1.2, which does by default.
    """

    max_disparity: int = 192
    aggregation_modules: int = 6
    deformable_modules: int = 3
    deformable_features: bool = True
    align_corners: bool = False

    def __post_init__(self) -> None:
        check_positive(self, "aggregation_modules")
        if not 0 <= self.deformable_modules <= self.aggregation_modules:
            raise ValueError(f"deformable_modules must be from 0 to aggregation_modules, got {self.deformable_modules}")
        # The cost volume has max_disparity / 3 candidates, halved twice; deformable convolutions need two equal groups.
        check_multiple(self, 24 if self.deformable_modules else 12, "max_disparity")


@dataclass(frozen=True)
class AANetOptions(MatchingOptions):
    """Architecture of an AANet; the defaults are the published network.

    Attributes:
        base_channels: width of the first layers.
        block_counts: bottleneck blocks in the three stages of the feature extractor.
        pyramid_channels: width of the feature pyramid.
        refinement_channels: width of the refinement; even.
        extra_padding_block: pad by 12 px where the size is already a multiple of 12, as the SUP paper's code does.
    """

    base_channels: int = 32
    block_counts: tuple[int, int, int] = (3, 4, 6)
    pyramid_channels: int = 128
    refinement_channels: int = 32
    extra_padding_block: bool = True

    def __post_init__(self) -> None:
        super().__post_init__()
        check_positive(self, "base_channels", "block_counts", "pyramid_channels")
        check_multiple(self, 2, "refinement_channels")


@dataclass(frozen=True)
class AANetPlusOptions(MatchingOptions):
    """Architecture of an AANet+; the defaults are the published network.

    Attributes:
        hourglass_channels: widths of the hourglasses at full resolution and after each of four halvings; even.
    """

    hourglass_channels: tuple[int, int, int, int, int] = (32, 48, 64, 96, 128)

    def __post_init__(self) -> None:
        super().__post_init__()
        check_multiple(self, 2, "hourglass_channels")


@dataclass(frozen=True)
class RAFTStereoOptions(IterativeOptions):
    """Architecture of a RAFT-Stereo; the defaults are the published network.

    Attributes:
        halvings: how often the resolution is halved before matching, 2 or 3.
        gru_levels: number of resolutions of the hidden states; 2 or 3.
        context_norm: norm of the context encoder, "batch", which is frozen, or "instance".
        shared_backbone: use a single encoder for the matching features and the context features.
        slow_fast: update the coarser states more often than the finest one.
        detach_flow: detach the disparity between iterations, as published. False yields the exact gradient of the
            prediction; the prediction itself is unchanged.
    """

    halvings: int = 2
    gru_levels: int = 3
    context_norm: str = "batch"
    shared_backbone: bool = False
    slow_fast: bool = False
    detach_flow: bool = field(default=True, metadata=ONLY_IF_SET)

    def __post_init__(self) -> None:
        super().__post_init__()
        check_choice(self, (2, 3), "halvings", "gru_levels")
        check_choice(self, ("batch", "instance"), "context_norm")


@dataclass(frozen=True)
class IGEVStereoOptions(IterativeOptions):
    """Architecture of an IGEV-Stereo; the defaults are the published network.

    Attributes:
        max_disparity: number of disparities in the cost volume, in pixels starting at 0; a multiple of 32. The
            iterations may exceed this range.
        detach_flow: detach the disparity between iterations, as published. False yields the exact gradient of the
            prediction; the prediction itself is unchanged.
    """

    correlation_levels: int = 2
    max_disparity: int = 192
    detach_flow: bool = field(default=True, metadata=ONLY_IF_SET)

    def __post_init__(self) -> None:
        super().__post_init__()
        check_multiple(self, 32, "max_disparity")


@dataclass(frozen=True)
class MCCNNOptions:
    """Architecture of an MC-CNN; the defaults are the published fast network with a soft-argmin.

    Attributes:
        base_channels: width of all layers and length of a descriptor.
        max_disparity: number of compared disparities, from 0 px up.
        temperature: temperature of the softmax on the cosine similarities. Lower values favor the best match more.
        window: side of the square window over which the similarities are averaged before the softmax; odd, 1 for no
            averaging. The MC-CNN paper instead adapts the shape of the window to the image.
        semi_global: predict by semi-global matching on the cosine similarities, without window averaging. Gradients
            still come from the soft-argmin.
        small_penalty: penalty of semi-global matching for a change of disparity by 1 px along a path, in units of
            cosine similarity.
        large_penalty: penalty for larger changes.
    """

    base_channels: int = 64
    max_disparity: int = 192
    temperature: float = 0.01
    window: int = 9
    semi_global: bool = False
    small_penalty: float = 0.2
    large_penalty: float = 1.0

    def __post_init__(self) -> None:
        check_positive(self, "base_channels", "max_disparity")
        if not 0 < self.temperature < math.inf:
            raise ValueError(f"temperature must be positive, got {self.temperature}")
        if self.window < 1 or self.window % 2 == 0:
            raise ValueError(f"window must be odd and positive, got {self.window}")
        if not 0 < self.small_penalty <= self.large_penalty < math.inf:
            raise ValueError(
                f"small_penalty must be in (0, large_penalty], got {self.small_penalty}, {self.large_penalty}"
            )


@dataclass(frozen=True)
class AnyNetOptions:
    """Architecture of an AnyNet; the defaults are the published network.

    Attributes:
        max_disparity: disparity range of the first stage, in pixels; a multiple of 16. Later stages may exceed it.
        align_corners: align corners when the right features are warped, as did PyTorch 1.0, which the weights were
            trained with. The authors' code uses the default, which doubles the error in current PyTorch.
        propagation: end with the spatial propagation network, the fourth stage.
    """

    max_disparity: int = 192
    align_corners: bool = True
    propagation: bool = True

    def __post_init__(self) -> None:
        check_multiple(self, 16, "max_disparity")


@dataclass(frozen=True)
class RTStereoNetOptions:
    """Architecture of an RTStereoNet; the defaults are the published network.

    Attributes:
        max_disparity: disparity range of the first stage, in pixels; a multiple of 16. Later stages may exceed it.
        align_corners: align corners when the right features are warped. The authors' code uses PyTorch's default, and
            the PyTorch version that they trained with is unknown.
    """

    max_disparity: int = 192
    align_corners: bool = False

    def __post_init__(self) -> None:
        check_multiple(self, 16, "max_disparity")


@dataclass(frozen=True)
class FallbackOptions:
    """Architecture of the guard's fallback.

    Attributes:
        max_disparity: disparity range in pixels; a multiple of 8. The same weights fit every range.
    """

    max_disparity: int = 192

    def __post_init__(self) -> None:
        check_multiple(self, 8, "max_disparity")


@dataclass(frozen=True)
class NVTinyOptions:
    """Architecture of an NVTiny; the default is the published network, which was made for images of 161×513.

    Attributes:
        max_disparity: number of disparities, in pixels starting at 0; a multiple of 8.
    """

    max_disparity: int = 48

    def __post_init__(self) -> None:
        check_multiple(self, 8, "max_disparity")


@dataclass(frozen=True)
class NVResNet2DOptions:
    """Architecture of NVIDIA's ResNet-18 2D; the defaults are the published network, made for images of 257×513.

    Attributes:
        max_disparity: range of the correlation, in pixels starting at 0; even.
        disparity_factor: disparity in pixels that corresponds to an output of 1. The authors' program uses its image
            width, 513, but the pretrained weights then predict disparities that are too small.
    """

    max_disparity: int = 96
    disparity_factor: float = 513.0

    def __post_init__(self) -> None:
        check_multiple(self, 2, "max_disparity")
        if not 0 < self.disparity_factor < math.inf:
            raise ValueError(f"disparity_factor must be positive, got {self.disparity_factor}")


@dataclass(frozen=True)
class RAFTSmallOptions:
    """Options of the small model of RAFT.

    Attributes:
        iterations: number of flow updates.
        detach_flow: detach the flow between iterations, as published. False yields the exact gradient of the
            prediction; the prediction itself is unchanged.
    """

    iterations: int = 12
    detach_flow: bool = field(default=True, metadata=ONLY_IF_SET)

    def __post_init__(self) -> None:
        check_positive(self, "iterations")


@dataclass(frozen=True)
class ExternalNetworkOptions:
    """Options of :class:`ExternalNetwork`.

    Attributes:
        command: the program and its arguments. If a file in this list is edited, the workflow reruns the affected jobs.
        timeout: time limit in seconds for one pair. For the first pair, it includes the program's startup.
        disparity_scale: the output value that corresponds to 1 px, such as 16 for OpenCV's stereo methods.
        sign: -1 if the program writes optical flow, which is the negative of disparity.
        no_match: the value that the program writes for pixels without a match, such as -16 or NaN. These pixels are
            filled with the disparity of the adjacent background, as in the KITTI benchmark.
    """

    command: tuple[str, ...]
    timeout: float = 600.0
    disparity_scale: float = field(default=1.0, metadata=ONLY_IF_SET)
    sign: Literal[1, -1] = field(default=1, metadata=ONLY_IF_SET)
    no_match: float | None = field(default=None, metadata=ONLY_IF_SET)

    def __post_init__(self) -> None:
        if not self.command:
            raise ValueError("command must name a program")
        if not self.timeout > 0:
            raise ValueError(f"timeout must be positive, got {self.timeout}")
        if not self.disparity_scale > 0:
            raise ValueError(f"disparity_scale must be positive, got {self.disparity_scale}; for flow, set sign to -1")


OnnxPacking = Literal["inputs", "channels", "batch", "beside", "above"]
OnnxValues = Literal["imagenet", "0..255", "0..1", "-1..1", "0..255-mean", "per_image"]


@dataclass(frozen=True)
class OnnxNetworkOptions:
    """Options of an ONNX file. Conventions that are None are auto-detected on pairs with known disparity.

    Attributes:
        path: the path of the ONNX file.
        packing: how the two views are passed: as separate ``inputs``, or as one input that is concatenated along the
            ``channels``, the ``batch``, the width (``beside``) or the height (``above``).
        values: the input range. ``0..255-mean`` subtracts the ImageNet mean, and ``per_image`` normalizes each image to
            a mean of 0 and a standard deviation of 1.
        right_first: whether the right view comes first.
        bgr: whether the color channels are in OpenCV's BGR order.
        output: zero-based index of the output that contains the left view's disparities.
        channel: zero-based index of the disparity map within that output.
        transposed: whether the map is W×H instead of H×W.
        is_depth: whether the map contains depth. The disparity is then ``factor`` / depth.
        factor: converts the map to pixels at the file's input size, such as -1 for flow or 1/256 for fixed point.
        image_size: a fixed input size (H, W) for a file whose signature has a dynamic height and width.
        sha256: reject the file unless it has this hash.
        memory: memory limit in gigabytes for the first trial run of the file.
        timeout: time limit in seconds for that trial run.
        no_match: the output value for pixels without a match, or NaN. These pixels receive the background's disparity.
        reference_width: the input width at which ``factor`` applies; the factor is scaled in proportion to the width.
            If the output is a fraction of the width, set both to 1. By default, ``factor`` applies at every width.
    """

    path: str
    packing: OnnxPacking | None = None
    values: OnnxValues | None = None
    right_first: bool | None = None
    bgr: bool | None = None
    output: int | None = None
    channel: int | None = None
    transposed: bool | None = None
    is_depth: bool | None = None
    factor: float | None = None
    image_size: tuple[int, int] | None = None
    sha256: str | None = None
    memory: float = 4.0
    timeout: float = 60.0
    no_match: float | None = field(default=None, metadata=ONLY_IF_SET)
    reference_width: int | None = field(default=None, metadata=ONLY_IF_SET)

    def __post_init__(self) -> None:
        if self.reference_width is not None and (self.factor is None or self.reference_width < 1):
            raise ValueError("reference_width must be at least 1, and needs a factor")
        if not (self.memory > 0 and self.timeout > 0):
            raise ValueError(f"memory and timeout must be positive, got {self.memory} and {self.timeout}")
        if self.factor == 0 or min(self.output or 0, self.channel or 0) < 0:
            raise ValueError("factor must not be 0, and output and channel must not be negative")
        if self.image_size is not None:
            check_positive(self, "image_size")

    @property
    def are_complete(self) -> bool:
        """Whether the user has set all essential conventions, so that the file is accepted even if it fits poorly."""
        return None not in (self.values, self.right_first, self.output, self.factor)


@dataclass(frozen=True)
class CREStereoOptions:
    """Options of a CREStereo.

    Attributes:
        num_iters: number of iterations in each of the two stages; even.
    """

    num_iters: int = 20

    def __post_init__(self) -> None:
        check_multiple(self, 2, "num_iters")


@dataclass(frozen=True)
class FoundationStereoOptions:
    """Architecture of a FoundationStereo; the defaults are the smaller published network.

    Attributes:
        num_iters: number of iterations of the refinement.
        max_disp: largest disparity of the cost volume, in pixels. The iterations may exceed it.
        vit_size: size of the vision transformer, "vits", "vitb" or "vitl".
        n_gru_layers: number of resolutions of the hidden states.
        corr_levels: number of levels of the cost pyramid.
        corr_radius: radius of the window that is looked up around each disparity.
        low_memory: look up costs in smaller chunks to save memory.
        mixed_precision: on a GPU, compute in float16 where that is safe.
    """

    num_iters: int = 32
    max_disp: int = 416
    vit_size: str = "vits"
    n_gru_layers: int = 3
    corr_levels: int = 2
    corr_radius: int = 4
    low_memory: bool = False
    mixed_precision: bool = False

    def __post_init__(self) -> None:
        check_positive(self, "num_iters")


@dataclass(frozen=True)
class IGEVPlusPlusOptions:
    """Architecture of an IGEV++; the defaults are the published network.

    Attributes:
        num_iters: number of iterations of the refinement.
        hidden_dims: widths of the hidden states, the coarsest first.
        n_gru_layers: number of resolutions of the hidden states.
        corr_radius: radius of the window that is looked up around each disparity.
        max_disp: range of the cost volumes, in pixels; four times ``l_disp_range``.
        s_disp_range: range of the volume for small disparities, in steps of its resolution.
        m_disp_range: range of the volume for medium disparities.
        l_disp_range: range of the volume for large disparities.
        mixed_precision: on a GPU, compute in ``precision_dtype`` where that is safe.
        precision_dtype: "float16" or "bfloat16".
    """

    num_iters: int = 32
    hidden_dims: tuple[int, int, int] = (128, 128, 128)
    n_gru_layers: int = 3
    corr_radius: int = 4
    max_disp: int = 768
    s_disp_range: int = 48
    m_disp_range: int = 96
    l_disp_range: int = 192
    mixed_precision: bool = False
    precision_dtype: str = "float32"

    def __post_init__(self) -> None:
        check_positive(self, "num_iters")


@dataclass(frozen=True)
class S2M2Options:
    """Architecture of an S2M2; the defaults are the smallest published network.

    Attributes:
        feature_channels: width of the features.
        num_transformer: number of transformers.
        dim_expansion: factor by which the feature width is expanded inside a transformer.
        use_positivity: allow no negative disparities.
        refine_iter: number of iterations of the refinement.
    """

    feature_channels: int = 128
    num_transformer: int = 1
    dim_expansion: int = 1
    use_positivity: bool = True
    refine_iter: int = 3


@dataclass(frozen=True)
class UniMatchOptions:
    """Architecture of a UniMatch for stereo (GMStereo); the defaults are the published network with refinement.

    Attributes:
        feature_channels: width of the features.
        num_scales: number of resolutions to match at. Each ``*_list`` option has one entry per resolution.
        upsample_factor: width of the image / width at the finest resolution.
        num_head: number of heads of the attention.
        ffn_dim_expansion: factor by which the feature width is expanded in the transformer's feed-forward layers.
        num_transformer_layers: number of layers of the transformer.
        attn_splits_list: number of attention windows along each side of the image.
        corr_radius_list: radius of the search for matches, in pixels of the resolution; -1 for the whole row.
        prop_radius_list: radius of the attention that fills occlusions; -1 for the whole image.
        num_reg_refine: number of iterations of the refinement.
    """

    feature_channels: int = 128
    num_scales: int = 2
    upsample_factor: int = 4
    num_head: int = 1
    ffn_dim_expansion: int = 4
    num_transformer_layers: int = 6
    attn_splits_list: tuple[int, ...] = (2, 8)
    corr_radius_list: tuple[int, ...] = (-1, 4)
    prop_radius_list: tuple[int, ...] = (-1, 1)
    num_reg_refine: int = 3

    def __post_init__(self) -> None:
        check_positive(self, "num_scales", "num_reg_refine")
        for name in ("attn_splits_list", "corr_radius_list", "prop_radius_list"):
            count = len(getattr(self, name))
            if count != self.num_scales:
                raise ValueError(f"{name} must have an entry for each of the {self.num_scales} scales, got {count}")
