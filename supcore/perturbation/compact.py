"""Compact files for perturbations whose elements are all ±epsilon: stripe parameters, or one sign bit per element.

Both are safetensors files whose header has ``format: 4``.

- Stripes have no tensor. The header contains the fields of one :class:`Wave` in ``wave``, and of any further waves in
  ``added_waves``.
- Other perturbations have the tensor ``signs``, with one bit for each element of the 2×3×h×w tiles: 1 for +epsilon and
  0 for -epsilon. Within each byte, the most significant bit comes first. The header entry ``size`` is [h, w].
"""

import hashlib
import json
import math
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

import numpy as np
import torch
from torch import Tensor

from supcore.errors import SupError

FORMAT = 4
# The signs of the red, green and blue channels in a bright stripe: all equal (gray), or one channel inverted.
COLORS = ((1, 1, 1), (1, -1, 1), (1, 1, -1), (-1, 1, 1))
# Limits that prevent a small file from requesting unbounded memory or computation time.
MOST_WAVES = 64
MOST_PIXELS = 2**26  # limit on the image area times the number of waves, counting at least four waves
_REMEDY = "get the file again from the run that made it"


class Wave(NamedTuple):
    """A stripe pattern whose periods need not divide the tile size.

    Attributes:
        down: periods per pixel from top to bottom. Negative numbers slant the stripes the other way.
        across: periods per pixel from left to right, at least 0.
        shift: how far the right view's stripes are shifted to the left, as a fraction of the period.
        phase: the phase of the left view's stripes, as a fraction of the period.
        color: an index into :data:`COLORS`.
        amplitude: the largest change of a pixel, as a fraction of epsilon.
        is_smooth: whether the brightness changes gradually, instead of in two steps per period.

    Examples:
        >>> Wave(down=0, across=0.25, shift=0.25).tiles((1, 4), epsilon=1.0)[:, 0, 0].tolist()
        [[1.0, 1.0, -1.0, -1.0], [1.0, -1.0, -1.0, 1.0]]
    """

    down: float
    across: float
    shift: float
    phase: float = 0.0
    color: int = 0
    amplitude: float = 1.0
    is_smooth: bool = False

    @property
    def is_soft(self) -> bool:
        """Whether some elements are below epsilon. Compact files cannot store such stripes."""
        return self.amplitude < 1 or self.is_smooth

    def parameters(self) -> dict[str, Any]:
        """Return the fields for a file header. Only soft stripes need the last two."""
        return dict(zip(self._fields if self.is_soft else self._fields[:-2], self, strict=False))

    def tiles(self, size: tuple[int, int], epsilon: float, profile: Sequence[float] | None = None) -> Tensor:
        """Draw the stripes of the left and right views: 2×3×h×w, with every element ±epsilon unless they are soft.

        Args:
            size: (h, w) in pixels.
            epsilon: the bound, in intensity units.
            profile: h disparities in pixels, from the top row to the bottom row. Each row of the right view is shifted
                to the left by its disparity, in addition to ``shift``.
        """
        if not self.is_smooth:
            return sum_of_waves([self], size, self.amplitude * epsilon, profile)
        # Two parabolas approximate a sine, whose rounding differs between CPUs.
        place = self._places(size, profile)
        brightness = torch.from_numpy(16 * (0.5 - place) * (0.5 - np.abs(0.5 - place))).float()
        return self.amplitude * epsilon * brightness[:, None] * torch.tensor(COLORS[self.color]).view(3, 1, 1)

    def _places(self, size: tuple[int, int], profile: Sequence[float] | None) -> np.ndarray:
        """Return the position of each pixel of both views within its period: 2×h×w in [0, 1)."""
        y, x = np.ogrid[: size[0], : size[1]]
        left = self.down * y + self.across * x + self.phase
        right = left + self.shift
        if profile is not None:
            right += self.across * np.array(profile)[:, None]
        periods = np.stack([left, right])
        return periods - np.floor(periods)


def sum_of_waves(
    waves: Sequence[Wave], size: tuple[int, int], epsilon: float, profile: Sequence[float] | None = None
) -> Tensor:
    """Draw 2×3×h×w tiles of ±epsilon from the sign of the sum of the waves, in the color of the first wave.

    See :meth:`Wave.tiles` for the other arguments.
    """
    brightness = np.zeros((2, *size))
    for wave in waves:
        place = wave._places(size, profile)
        # Use a triangle wave, because the rounding of a sine differs between CPUs.
        brightness += np.abs(np.abs(place - 0.25) - 0.5) - 0.25 if len(waves) > 1 else 0.5 - place
    is_bright = torch.from_numpy(brightness > 0)
    return torch.where(is_bright[:, None], epsilon, -epsilon) * torch.tensor(COLORS[waves[0].color]).view(3, 1, 1)


def packed(pattern: list[Wave] | Tensor) -> tuple[dict[str, Tensor], dict[str, Any]]:
    """Return the tensors and header entries that store a list of waves, or 2×3×h×w tiles of ±epsilon, in a file."""
    if isinstance(pattern, list):
        first, *others = (wave.parameters() for wave in pattern)
        header = {"format": FORMAT, "wave": first}
        if others:
            header["added_waves"] = others
        return {}, header
    bits = np.packbits((pattern > 0).cpu().numpy())
    return {"signs": torch.from_numpy(bits)}, {"format": FORMAT, "size": list(pattern.shape[2:])}


def unpacked(tensors: Mapping[str, Tensor], header: Mapping[str, Any], image_size: tuple[int, int]) -> Tensor:
    """Decode the output of :func:`packed` into 2×3×h×w tiles. Stripes are drawn at ``image_size`` (H, W).

    Raises:
        SupError: the file is damaged, or would require too much memory.
        LookupError, TypeError, ValueError: an entry is missing or has the wrong type.
    """
    epsilon = float(header["epsilon"])
    if not 0 < epsilon <= 1:
        raise SupError(f"is damaged: its epsilon is {epsilon:g}, and must be in (0, 1]; {_REMEDY}")
    if "wave" in header:
        stored = [header["wave"], *header.get("added_waves", [])]
        if len(stored) > MOST_WAVES:
            raise SupError(f"has {len(stored)} waves, and stripes have at most {MOST_WAVES}; {_REMEDY}")
        for height, width in (header["image_size"], image_size):
            if min(height, width) < 1 or max(len(stored), 4) * height * width > MOST_PIXELS:
                raise SupError(f"has stripes for images of {height}x{width}, which cannot be drawn; {_REMEDY}")
        return sum_of_waves([_checked_wave(numbers) for numbers in stored], image_size, epsilon)
    height, width = map(int, header["size"])
    signs = tensors["signs"]
    if min(height, width) < 1 or signs.dtype != torch.uint8 or signs.numel() != math.ceil(6 * height * width / 8):
        raise SupError(
            f"is damaged: its {signs.numel()} signs of {signs.dtype} do not form tiles of {height}x{width}; {_REMEDY}"
        )
    bits = np.unpackbits(signs.numpy())[: 6 * height * width]
    return torch.where(torch.from_numpy(bits.reshape(2, 3, height, width) > 0), epsilon, -epsilon)


def digest_of(tensors: Mapping[str, Tensor], header: Mapping[str, Any]) -> str:
    """Return a short hash of a file's content. The file name of a saved worst-case perturbation ends with this hash."""
    digest = hashlib.sha256(json.dumps(header, sort_keys=True).encode())
    for _, tensor in sorted(tensors.items()):
        digest.update(tensor.contiguous().flatten().view(torch.uint8).numpy().tobytes())
    return digest.hexdigest()[:10]


def _checked_wave(numbers: Any) -> Wave:
    """Build a wave from the parameters in a file header, and raise a SupError if they are invalid."""
    with suppress(TypeError, ValueError, OverflowError):
        wave = Wave(**numbers)
        has_color = type(wave.color) is int and 0 <= wave.color < len(COLORS)
        if has_color and not wave.is_soft and all(map(math.isfinite, wave)):
            return wave
    raise SupError(f"is damaged: a wave needs finite numbers, and a color from 0 to {len(COLORS) - 1}; {_REMEDY}")
