"""The base class of all stereo networks: normalization, padding, cropping and prediction."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import dataclass, replace
from typing import Any, ClassVar, Literal, Self

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from supcore.errors import NoGradientError, SupError
from supcore.networks.invalid_pixels import find_marker
from supcore.networks.third_party import ThirdPartyState
from supcore.ops.convolution_kernels import faster_precision
from supcore.utils.runtime.device import at_least_float32
from supcore.utils.validation.inputs import IMAGENET_MEAN, PairCheck

IMAGENET_STD = (0.229, 0.224, 0.225)
Precision = Literal["float32", "bfloat16", "auto"]
Family = Literal["volume", "PatchMatch", "correlation", "iterative", "matching", "classical"]


@dataclass(frozen=True)
class StereoOutput:
    """The disparity maps of one forward pass.

    Attributes:
        disparity: the final disparity map, N×1×H×W, in pixels of the input images.
        auxiliary: the other maps that the network's loss supervises, in the same order as in the authors' code.
    """

    disparity: Tensor
    auxiliary: tuple[Tensor, ...] = ()

    def smooth_error(self, error_of: Callable[[Tensor], Tensor]) -> Tensor:
        """Return the per-pixel error that an attack maximizes. ``error_of`` computes it from a disparity map.

        A network that chooses between several maps overrides this method, because a choice has no gradient.
        """
        return error_of(self.disparity)

    def with_maps(self, change: Callable[[Tensor], Tensor]) -> Self:
        """Return a copy in which ``change`` is applied to every map."""
        maps = {name: change(value) for name, value in vars(self).items() if name != "auxiliary"}
        return replace(self, auxiliary=tuple(map(change, self.auxiliary)), **maps)


# torch.export requires this registration. Do not change the serialized name: saved programs contain it.
torch.export.register_dataclass(StereoOutput, serialized_type_name="supcore.StereoOutput")


class StereoNetwork(nn.Module, ABC):
    """Base class of stereo networks, which map pairs of N×3×H×W images in [0, 1] to disparity in pixels.

    Subclasses implement :meth:`estimate`, which receives normalized and padded images, and :meth:`loss`.

    Attributes:
        family: how the network finds matches; None if unknown. "volume": 3-D convolutions on a cost volume.
            "PatchMatch": a random search. "correlation": 2-D convolutions on correlations. "iterative": many small
            updates, each based on the costs near the current disparity. "matching": a comparison of learned
            descriptors. "classical": a method without learning.
        year: year of publication.
        license: license of the network's code, if the code comes from another package.
        image_mean: per-channel mean that is subtracted from images in [0, 1].
        image_std: per-channel divisor that is applied after subtracting the mean. For a network that expects [-1, 1],
            both are 0.5. For 0 … 255, the mean is 0 and the divisor is 1/255.
        padding_unit: the height and width of normalized images are padded to a multiple of this value.
        padding_remainder: remainder of the padded sides modulo ``padding_unit``, such as 1 for sides of 8n + 1.
        padding_mode: pad with zeros, or repeat the border.
        padding_side: pad at the top and the right, at the bottom and the right, or equally on all sides. If centered
            padding is odd, the extra pixel goes to the right or the bottom.
        smallest_image_side: minimum height and width; smaller images raise an error.
        fixed_image_size: the only (H, W) that the network accepts, as is common for exported networks. Images are
            resized to this size, and disparity maps are resized and rescaled back. None allows any size.
        pads_full_block: add a full ``padding_unit`` to a side that is already a multiple of it. The SUP paper's code
            does this for some networks in evaluation, attacks and fine-tuning, but not in training.
        optional_weights: prefixes of checkpoint entries that are accepted although the network does not define them.
        renamed_weights: maps prefixes of entries in pretrained checkpoints to the network's own prefixes, or to None
            for entries that the network does not need.
        encoder_stages: submodules that both views pass through, first to last, for the study ``features``.
        target_only: the network has no gradients; perturbations can only be evaluated on it.
        is_accelerated: whether ``accelerate`` has optimized the network for the CPU.
        is_quantized: whether the network rounds its activations to a few bits, as many deployed networks do.
        takes_generator: whether the forward pass draws random numbers and accepts a ``generator`` argument.
        options: the options dataclass of the network.
        architecture: the name given to :func:`~supcore.networks.build_network`; None for a direct call of the class.
        precision: the precision of the convolutions; ``auto`` selects the faster precision on the network's device.
            Matching positions, disparities and losses are always float32.
    """

    family: ClassVar[Family | None] = None
    year: ClassVar[int | None] = None
    license: ClassVar[str | None] = None
    image_mean: ClassVar[Sequence[float]] = IMAGENET_MEAN
    image_std: ClassVar[Sequence[float]] = IMAGENET_STD
    padding_unit: int = 1
    padding_remainder: ClassVar[int] = 0
    padding_mode: ClassVar[Literal["zeros", "replicate"]] = "zeros"
    padding_side: ClassVar[Literal["top right", "bottom right", "centered"]] = "top right"
    smallest_image_side: ClassVar[int] = 1
    fixed_image_size: tuple[int, int] | None = None
    pads_full_block: bool = False
    optional_weights: ClassVar[Sequence[str]] = ()
    renamed_weights: ClassVar[Mapping[str, str | None]] = {}
    encoder_stages: Sequence[str] = ()
    target_only: ClassVar[bool] = False
    is_accelerated: bool = False
    is_quantized: bool = False
    takes_generator: ClassVar[bool] = False
    options: Any = None
    architecture: str | None = None
    precision: Precision = "float32"
    _has_few_channels: ClassVar[bool] = False  # with few channels, most layers are fastest in channels-first format
    _searches_in_bfloat16: ClassVar[bool] = False  # on a GPU, instead of TensorFloat-32; not inherited
    _folded_entries: tuple[str, ...] = ()  # state dict keys that `accelerate` removed by folding batch norms
    _mean: Tensor
    _std: Tensor

    def __init__(self) -> None:
        super().__init__()
        self._check_pair = PairCheck()
        self._foreign = ThirdPartyState()
        # These buffers are not saved, since the authors' checkpoints lack them.
        for name, values in (("_mean", self.image_mean), ("_std", self.image_std)):
            # Force a floating-point dtype even for a mean such as (0, 0, 0), because images are cast to this dtype.
            channels = torch.tensor(values, dtype=torch.get_default_dtype())
            self.register_buffer(name, channels.view(1, 3, 1, 1), persistent=False)

    def __getstate__(self) -> dict[str, Any]:
        # Store `_foreign` as a dict, so that ``torch.load(weights_only=True)`` need not allowlist its class.
        return {**self.__dict__, "_foreign": vars(self._foreign)}

    def __setstate__(self, state: dict[str, Any]) -> None:
        super().__setstate__(state | {"_foreign": ThirdPartyState(**state["_foreign"])})

    def _load_from_state_dict(self, state_dict: Any, prefix: str, *args: Any, **kwargs: Any) -> None:
        if any(prefix + name in state_dict for name in self._folded_entries):
            raise folded_error(self, "load these weights")
        super()._load_from_state_dict(state_dict, prefix, *args, **kwargs)

    def _apply(self, fn: Callable[[Tensor], Tensor], *args: Any, **kwargs: Any) -> Any:
        self._foreign.move_constants(self, fn)
        return super()._apply(fn, *args, **kwargs)

    @property
    def device(self) -> torch.device:
        """The device of the network, even if it has no parameters."""
        return self._mean.device

    @abstractmethod
    def estimate(self, left: Tensor, right: Tensor, *, finest_only: bool, **options: Any) -> list[Tensor]:
        """Return disparity maps for normalized, padded images, finest first; only the finest map if ``finest_only``."""

    @abstractmethod
    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """Compute the training loss, which many attacks also use, on N×1×H×W targets in pixels; ignore targets <= 0.

        A network without gradients raises a :class:`~supcore.errors.SupError`.
        """

    def forward(self, left: Tensor, right: Tensor, *, extra_block: bool = True, **options: Any) -> StereoOutput:
        """Estimate every supervised disparity map.

        Args:
            left: N×3×H×W, RGB in [0, 1].
            right: the right images, in the same shape and range.
            extra_block: False ignores :attr:`pads_full_block`. Use False for training crops, where the additional
                padding would change the batch norm statistics.
            **options: network-specific, see :meth:`estimate`.
        """
        if self.training and self._folded_entries and any(weight.requires_grad for weight in self.parameters()):
            raise folded_error(self, "be trained")
        finest, *others = self._run(left, right, extra_block, finest_only=False, **options)
        return StereoOutput(finest, tuple(others))

    @torch.no_grad()
    def predict(self, left: Tensor, right: Tensor, **options: Any) -> Tensor:
        """Return the finest disparity map, N×1×H×W in pixels, without gradients. Its values are not validated."""
        return self._run(left, right, extra_block=True, finest_only=True, **options)[0]

    def random_options(self, generator: torch.Generator | None) -> dict[str, Any]:
        """Return the forward-pass arguments that make the network use ``generator``; empty if it accepts none."""
        if generator is None or not self.takes_generator:
            return {}
        return {"generator": generator}

    def _noise_for(self, left: Tensor, generator: torch.Generator | None) -> list[Tensor]:
        """Draw the option ``noise`` that equals passing ``generator`` for N×3×H×W images; empty if there is none."""
        return []

    def convert_released_weights(self, stored: Mapping[str, Tensor]) -> dict[str, Tensor]:
        """Convert a pretrained state dict to the network's format. Override this if renaming keys is not enough."""
        return dict(stored)

    def _run(self, left: Tensor, right: Tensor, extra_block: bool, **options: Any) -> list[Tensor]:
        """Run :meth:`estimate` on images in [0, 1], and return all disparity maps in pixels of the input images."""
        self._check_pair(left, right)
        self._foreign.complete_options(self)
        height, width = left.shape[-2:]
        self.__check_size(height, width)

        # Convolutions require inputs in the dtype of their weights, but images from NumPy are often float64.
        if self._mean.is_floating_point():  # the mean of a pickled network may have an integer dtype
            left = left.to(self._mean.dtype)
            right = right.to(self._mean.dtype)

        fixed_size = self.fixed_image_size
        if fixed_size is None or tuple(fixed_size) == (height, width):
            return self.__run_padded(left, right, extra_block, **options)

        # Resize to the network's fixed input size and back. Disparities are horizontal, so they scale with the width.
        left = _resized(left, fixed_size)
        right = _resized(right, fixed_size)
        maps = self.__run_padded(left, right, extra_block, **options)
        stretch = width / fixed_size[1]
        resized = [stretch * _resized(disparity, (height, width)) for disparity in maps]

        # Bilinear interpolation would blend a "no match" marker into its neighbors and hide it from the output checks.
        marker = None if torch.is_grad_enabled() else find_marker(maps[0])
        if marker is not None:
            nearest = F.interpolate(maps[0], (height, width), mode="nearest-exact")
            resized[0] = torch.where(nearest == marker, marker, stretch * nearest)
        return resized

    # The double underscore prevents name collisions with the methods of users' subclasses.
    def __check_size(self, height: int, width: int) -> None:
        """Raise an error if the height or width is below :attr:`smallest_image_side`."""
        side = self.smallest_image_side
        if min(height, width) < side:
            raise SupError(
                f"network {self.architecture or type(self).__name__}: images of {height}x{width} are too small; "
                f"it needs at least {side}x{side}, so resize them, or choose larger crops"
            )

    def __run_padded(self, left: Tensor, right: Tensor, extra_block: bool, **options: Any) -> list[Tensor]:
        """Normalize and pad images in [0, 1], and return the disparity maps of :meth:`estimate`."""
        # Dividing in place avoids an allocation, which measurably speeds up the smallest networks.
        left = (left - self._mean).div_(self._std)
        right = (right - self._mean).div_(self._std)
        return self._estimate_normalized(left, right, extra_block, **options)

    def _estimate_normalized(self, left: Tensor, right: Tensor, extra_block: bool, **options: Any) -> list[Tensor]:
        """Pad normalized images, call :meth:`estimate`, and crop the disparity maps to the size of the images."""
        height, width = map(int, left.shape[-2:])  # the sizes are tensors during tracing
        padding = self._padding(height, width, extra_block)
        left = self._with_border(left, padding)
        right = self._with_border(right, padding)

        try:
            with self._autocast(left.device):
                maps = self._foreign.estimate(self, left, right, **options)
        except RuntimeError as error:
            if "numpy() on Tensor that requires grad" not in str(error):
                raise
            raise NoGradientError(
                f"network {self.architecture or type(self).__name__}: computes in NumPy, which has no gradient; attack "
                "a differentiable substitute, or use stripes, which need no gradient"
            ) from error
        self._check_estimate(maps, left)

        return [_crop(disparity, height, width, padding) for disparity in maps]

    def _with_border(self, image: Tensor, padding: tuple[int, int, int, int]) -> Tensor:
        """Pad a normalized image by the amounts that :meth:`_padding` returns."""
        if not any(padding):  # F.pad would copy the image
            return image
        mode = "constant" if self.padding_mode == "zeros" else self.padding_mode
        return F.pad(image, padding, mode)

    def _padding(self, height: int, width: int, extra_block: bool) -> tuple[int, int, int, int]:
        """Return the padding in pixels as (left, right, top, bottom)."""
        vertical = self._pixels_to_add(height, extra_block)
        horizontal = self._pixels_to_add(width, extra_block)
        if self.padding_side == "top right":
            return 0, horizontal, vertical, 0
        if self.padding_side == "bottom right":
            return 0, horizontal, 0, vertical
        left = horizontal // 2
        top = vertical // 2
        return left, horizontal - left, top, vertical - top

    def _pixels_to_add(self, size: int, extra_block: bool) -> int:
        """Return the total padding in pixels for an image height or width."""
        to_next_multiple = (self.padding_remainder - size) % self.padding_unit
        if to_next_multiple == 0 and self.pads_full_block and extra_block:
            return self.padding_unit
        return to_next_multiple

    def _autocast(self, device: torch.device) -> Any:
        """Return the autocast context for :attr:`precision`. With float32, the caller's autocast stays in effect."""
        if self._mean.dtype in (torch.float16, torch.bfloat16):  # the network was converted to half precision
            return torch.autocast(device.type, self._mean.dtype)
        precision = precision_of(self)
        if precision == "float32":
            return nullcontext()
        return torch.autocast(device.type, getattr(torch, precision))

    def _check_estimate(self, maps: Any, image: Tensor) -> None:
        """Raise an error if the result of :meth:`estimate` is not a list of disparity maps."""
        name = f"{type(self).__name__}.estimate"
        if not isinstance(maps, list | tuple):
            raise SupError(f"{name} returned a {type(maps).__name__}; it must return a list of disparity maps")
        if not maps:
            raise SupError(f"{name} returned an empty {type(maps).__name__}; it must return at least one disparity map")
        for number, element in enumerate(maps):
            if not isinstance(element, Tensor):
                kind = "None" if element is None else f"a {type(element).__name__}"
                raise SupError(
                    f"{name} returned {kind} as element {number}; every element must be a tensor with a disparity map"
                )

        batch, _, height, width = image.shape
        needed = (batch, 1, height, width)
        images = f"for images of {tuple(image.shape)}"
        finest_shape, *other_shapes = [tuple(disparity.shape) for disparity in maps]
        if finest_shape != needed:
            raise SupError(f"{name} returned the finest disparity of {finest_shape} {images}; it must be {needed}")
        for number, shape in enumerate(other_shapes, start=1):
            if len(shape) != 4 or shape[:2] != (batch, 1):
                raise SupError(f"{name} returned disparity {number} of {shape} {images}; it must be N×1×H×W")


def precision_of(network: StereoNetwork) -> str:
    """Return the precision that a network computes in, resolving ``auto``."""
    if network.precision != "auto":
        return network.precision
    return faster_precision(network.device, network.is_accelerated or network._foreign.kernels is not None)


def folded_error(network: StereoNetwork, action: str) -> SupError:
    """Return the error for an action that needs the batch norms that ``accelerate`` has folded into convolutions."""
    return SupError(
        f"network {network.architecture}: cannot {action}, since accelerate has folded its batch norms; do that first, "
        "or accelerate a copy.deepcopy of it"
    )


def _resized(maps: Tensor, size: tuple[int, int]) -> Tensor:
    """Resize N×C×H×W images or disparity maps to (H, W) with antialiasing, without rescaling their values."""
    resized = F.interpolate(at_least_float32(maps), tuple(size), mode="bilinear", antialias=True)
    return resized.to(maps.dtype)


def _crop(disparity: Tensor, height: int, width: int, padding: tuple[int, int, int, int]) -> Tensor:
    """Crop the padding from a disparity map, and return the map in at least float32 precision.

    Args:
        disparity: N×1×h×w, the map of the padded image; h and w may be a fraction of the image's sides.
        height: the height of the image without its padding.
        width: the width of the image without its padding.
        padding: see :meth:`StereoNetwork._padding`.
    """
    left, _, top, bottom = padding
    fraction = int(disparity.shape[-2]) / (top + height + bottom)
    first_row = round(top * fraction)
    first_column = round(left * fraction)
    rows = slice(first_row, first_row + round(height * fraction))
    columns = slice(first_column, first_column + round(width * fraction))
    return at_least_float32(disparity)[..., rows, columns]
