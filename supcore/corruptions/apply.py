"""Apply corruptions to image tensors, drawing random numbers only from the caller's generator."""

import numpy as np
import torch
from torch import Tensor

from supcore.corruptions import rig
from supcore.corruptions.registry import find_corruption
from supcore.errors import SupError
from supcore.utils.validation.inputs import InputError, check_tensor


def corrupt(
    image: Tensor,
    name: str,
    severity: int | None = None,
    *,
    generator: torch.Generator | None = None,
    stretch: float = 1.0,
) -> Tensor:
    """Corrupt one image or each image of a batch.

    Args:
        image: 3×H×W or N×3×H×W float in [0, 1], RGB, of any size and on any device.
        name: a key of :data:`~supcore.corruptions.CORRUPTIONS`, or the import path of a :class:`Corruption`.
        severity: an integer from 1 up; None selects the corruption's default. For corruptions from the authors' code,
            the default is the published setting.
        generator: the source of random numbers. One seed is drawn per image, in order, so corrupting a batch gives the
            same result as corrupting its images one at a time.
        stretch: if the image was resized, its vertical resizing factor divided by its horizontal one. A roll of the
            camera needs this value, because its angle refers to the original image.

    Returns:
        float32 of the same shape in [0, 1], on the same device, without a gradient. The work is done on the CPU.

    Raises:
        SupError: the name or the severity is unknown, a random corruption has no generator, or the image has an invalid
            shape or values outside [0, 1].

    Examples:
        >>> image = torch.full((3, 32, 64), 0.5)
        >>> noisy = corrupt(image, "gaussian_noise", severity=2, generator=torch.Generator().manual_seed(0))
        >>> round(float(noisy.std()), 2)
        0.04
    """
    entry = find_corruption(name)
    severity = entry.default_severity if severity is None else severity
    if severity not in range(1, len(entry.severities) + 1):
        raise SupError(f"corruption {name}: severity {severity!r} is not in 1 to {len(entry.severities)}")
    batch = _images(image, name)
    if entry.random and generator is None:
        raise SupError(f"corruption {name} is random; pass generator=torch.Generator().manual_seed(...)")

    corrupted = torch.empty_like(batch)
    for number, clean in enumerate(batch):
        # The arguments of the corruption: the parameters of the severity, and a generator if it is random.
        arguments = entry.severities[int(severity) - 1]
        if entry.function is rig.roll:
            arguments = (*arguments, stretch)
        if generator is not None and entry.random:
            seed = torch.randint(2**63 - 1, (), generator=generator, device=generator.device)
            arguments = (*arguments, np.random.default_rng(int(seed)))

        # Corruptions take and return H×W×3 arrays.
        pixels = clean.permute(1, 2, 0).contiguous().numpy()
        result = entry.function(pixels, *arguments)
        result = np.clip(result, 0, 1).astype(np.float32)
        corrupted[number].copy_(torch.from_numpy(result).permute(2, 0, 1))
    return corrupted.reshape(image.shape).to(image.device)


def corrupt_pair(
    left: Tensor,
    right: Tensor,
    name: str,
    severity: int | None = None,
    *,
    generator: torch.Generator | None = None,
    shared_draws: bool = False,
    stretch: float = 1.0,
) -> tuple[Tensor, Tensor]:
    """Corrupt one stereo pair or a batch of pairs: both views, unless the corruption is ``right_only``.

    Args:
        left: 3×H×W or N×3×H×W float in [0, 1].
        right: the same shape.
        name: as for :func:`corrupt`.
        severity: as for :func:`corrupt`.
        generator: the source of random numbers. Seeds are drawn pair by pair, left view first.
        shared_draws: whether both views get the same random numbers, such as one direction of motion. By default, as in
            the paper, the views are corrupted independently, even for effects that real stereo cameras would share.
        stretch: as for :func:`corrupt`.

    Returns:
        The corrupted pair, as :func:`corrupt` returns it.

    Raises:
        SupError: as for :func:`corrupt`, or the views differ in shape.

    Examples:
        >>> left = right = torch.full((3, 32, 64), 0.5)
        >>> generator = torch.Generator().manual_seed(0)
        >>> pair = corrupt_pair(left, right, "brightness", generator=generator)  # brightness differs per view
        >>> torch.equal(*pair)
        False
        >>> pair = corrupt_pair(left, right, "brightness", generator=generator, shared_draws=True)
        >>> torch.equal(*pair)
        True
    """
    for view, image in (("left", left), ("right", right)):
        check_tensor(view, image)
    if left.shape != right.shape:
        raise SupError(
            f"corruption {name}: the views differ in shape, {tuple(left.shape)} and {tuple(right.shape)}; pass both "
            "views of the same pairs"
        )
    left_images = _images(left, name)
    right_images = _images(right, name)

    if find_corruption(name).right_only:
        corrupted_left = left_images.clone()
        corrupted_right = corrupt(right_images, name, severity, generator=generator, stretch=stretch)
    elif shared_draws:
        # Corrupt the left views with a copy of the generator, so that the right views get the same random numbers.
        generator_copy = None
        if generator is not None:
            generator_copy = torch.Generator(generator.device)
            generator_copy.set_state(generator.get_state())
        corrupted_left = corrupt(left_images, name, severity, generator=generator_copy)
        corrupted_right = corrupt(right_images, name, severity, generator=generator)
    else:
        # Left and right views alternate in one batch, so that the generator is read pair by pair.
        alternating = torch.stack((left_images, right_images), dim=1).flatten(0, 1)
        corrupted = corrupt(alternating, name, severity, generator=generator)
        corrupted_left = corrupted[::2]
        corrupted_right = corrupted[1::2]
    return corrupted_left.reshape(left.shape).to(left.device), corrupted_right.reshape(right.shape).to(right.device)


def _images(image: Tensor, name: str) -> Tensor:
    """Validate the images and return them as an N×3×H×W float32 tensor on the CPU."""
    check_tensor(f"the image for corruption {name}", image)
    if image.dim() not in (3, 4) or image.shape[-3] != 3 or 0 in image.shape[-2:]:
        raise InputError(f"corruption {name}: needs 3×H×W or N×3×H×W images, RGB, got {tuple(image.shape)}")
    batch = image.detach().to("cpu", torch.float32).reshape(-1, *image.shape[-3:])
    if not ((batch >= 0) & (batch <= 1)).all():  # the negated comparison also rejects NaN
        raise SupError(f"corruption {name}: image values must be in [0, 1]; scale or clamp the images first")
    return batch
