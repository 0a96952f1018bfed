"""Cut training crops from labeled pairs and rendered scenes, as a random camera would see them."""

from typing import NamedTuple

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.data.dataset import StereoDataset, StereoPair
from supcore.data.device_pairs import room_for_pairs
from supcore.training.cameras import Camera
from supcore.training.guard.layers import layered_scene, sampled, wall
from supcore.training.pair_chances import chances_of

TALLEST = 1080  # px; the height of the images at the largest zoom
MOST_ZOOM = 3.0  # larger factors would only blur the images
RENDERED_SHARE = 0.15  # of the crops
WALL_SHARE = 0.08
LAYERS = 4  # of a rendered scene
MOST_MISALIGNMENT = 2.0  # px; rows that are further apart count as not matching


class Crops(NamedTuple):
    """One crop, or a batch of them with a leading dimension N.

    Attributes:
        views: 2×3×h×w, the left and the right view in [0, 1].
        label: the 1×h×w disparity in pixels, which may be negative. It is arbitrary where it is unknown.
        is_known: 1×h×w, where the label is valid.
        can_match: 1×h×w, where both cameras see, and their rows are aligned.
        is_blind: 1×1×1, whether a camera sees nothing.
    """

    views: Tensor
    label: Tensor
    is_known: Tensor
    can_match: Tensor
    is_blind: Tensor


class Scenes:
    """The source of all training crops.

    Args:
        pairs: labeled pairs of any sizes.
        crop_size: (h, w) in pixels.
        usual_size: (H, W) to which the usual camera resizes the pairs; None keeps their sizes.
        device: the device of the crops. The pairs stay there while they fit.
    """

    def __init__(
        self, pairs: StereoDataset, crop_size: tuple[int, int], usual_size: tuple[int, int] | None, device: torch.device
    ) -> None:
        self.crop_size = crop_size
        self._pairs = pairs
        self._usual_size = usual_size
        self._device = device
        self._chances = chances_of(pairs)
        self._kept: dict[int, StereoPair] = {}
        self._room = room_for_pairs(device)
        rows, columns = (torch.arange(side, device=device).float() for side in crop_size)
        self._y, self._x = torch.meshgrid(rows, columns, indexing="ij")

    def crop(self, camera: Camera, generator: np.random.Generator) -> Crops:
        """Draw a scene, and record it with a camera."""
        height, _ = self.crop_size
        added = camera.shift + camera.tilt * (self._y - height * (camera.tilt < 0))
        lowered = camera.offset + camera.stretch * (self._y - height / 2)
        x = torch.stack((self._x, self._x + added))
        y = torch.stack((self._y, self._y - lowered))

        if camera != Camera(top=camera.top) and generator.random() < RENDERED_SHARE:
            views, label = layered_scene([self._pair(generator).left for _ in range(LAYERS)], x, y, generator)
            is_known = torch.ones_like(label, dtype=torch.bool)
        else:
            views, label = self._real_scene(camera, x, y, generator)
            is_known = label > 0
        if generator.random() < WALL_SHARE:
            first = int(generator.integers(height // 2)) * int(generator.integers(2))
            rows = slice(first, first + round(height * generator.uniform(0.2, 0.6)))
            views[:, :, rows], label[rows] = (part[..., rows, :] for part in wall(x, y, generator))
            is_known[rows] = True

        views = camera.sensor.record(_blinded(views, camera.blindness, generator))
        can_match = lowered.abs() < (0 if camera.blindness else MOST_MISALIGNMENT)
        if camera.border:
            is_seen = self._within_border(camera.border, generator)
            views = views * is_seen[:, None]
            is_known &= is_seen[0]
        is_blind = torch.full((1, 1, 1), bool(camera.blindness), device=self._device)
        return Crops(views, (label + added)[None], is_known[None], can_match[None], is_blind)

    def usual_pair(self, camera: Camera, generator: np.random.Generator) -> StereoPair:
        """Return a crop as an 8-bit pair on the CPU, in the form that the library's attacks accept."""
        crop = self.crop(camera, generator)
        left, right = (255 * crop.views).round().byte().cpu()
        label = (crop.label * crop.is_known).clamp(min=0).cpu()
        return StereoPair(left, right, label, torch.full_like(label, 255, dtype=torch.uint8))

    def _pair(self, generator: np.random.Generator) -> StereoPair:
        index = int(generator.choice(len(self._pairs), p=self._chances))
        if index in self._kept:
            return self._kept[index]
        pair = self._pairs[index]._to(self._device)
        if pair._nbytes <= self._room:
            self._room -= pair._nbytes
            self._kept[index] = pair
        return pair

    def _real_scene(
        self, camera: Camera, x: Tensor, y: Tensor, generator: np.random.Generator
    ) -> tuple[Tensor, Tensor]:
        """Resize a training pair for the camera, and return its views and labels at the 2×h×w places of a crop."""
        pair = self._pair(generator)
        stored_height, stored_width = pair.left.shape[1:]
        height, width = self.crop_size
        size = self._usual_size or (stored_height, stored_width)
        if camera.zoom is not None:
            least = max(height / stored_height, width / stored_width)
            most = max(least, min(MOST_ZOOM, max(1.0, TALLEST / stored_height)))
            factor = least * (most / least) ** camera.zoom
            size = (round(factor * stored_height), round(factor * stored_width))
        size = (max(size[0], height), max(size[1], width))

        # The right view must contain the columns that the shift moves into the crop.
        spare = size[1] - width
        first = min(spare, max(0, -camera.shift))
        x = x + min(spare, int(generator.integers(first, max(first, spare - camera.shift) + 1)))
        y = y + round(camera.top * (size[0] - height))

        # Shrinking needs a filter against aliasing. Enlarging is part of the sampling.
        views = torch.stack((pair.left, pair.right)) / 255
        shrunk = (min(size[0], stored_height), min(size[1], stored_width))
        if shrunk != (stored_height, stored_width):
            views = F.interpolate(views, shrunk, mode="bicubic", antialias=True)

        def places_in(maps: Tensor) -> tuple[Tensor, Tensor]:
            return (x + 0.5) * (maps.shape[3] / size[1]) - 0.5, (y + 0.5) * (maps.shape[2] / size[0]) - 0.5

        label = pair.disparity[None]
        columns, rows = places_in(label)
        label = sampled(label, columns[:1], rows[:1], "nearest")[0, 0] * (size[1] / stored_width)
        return sampled(views, *places_in(views), "bicubic", "border"), label

    def _within_border(self, border: int, generator: np.random.Generator) -> Tensor:
        """Return where each view is not black, as 2×h×w. The borders are straight or curved, and differ by view."""
        height, width = self.crop_size
        curve = 1 - int(generator.integers(2)) * (2 * self._x / width - 1).square()
        of_sides = int(generator.integers(2))
        masks = []
        for _ in range(2):
            top, bottom, left, right = (border * generator.uniform(0.6, 1, 4)).tolist()
            in_rows = (self._y >= top * curve) & (self._y < height - bottom * curve)
            masks.append(in_rows & (self._x >= left * of_sides) & (self._x < width - right * of_sides))
        return torch.stack(masks)


def _blinded(views: Tensor, blindness: str, generator: np.random.Generator) -> Tensor:
    """Replace the 2×3×h×w views that a blind camera does not see."""
    if not blindness:
        return views
    side, look = blindness.split()
    noise = 0.5 + generator.uniform(0.02, 0.4) * torch.randn(tuple(views.shape[1:]), device=views.device)
    chosen = {"left": slice(0, 1), "right": slice(1, 2), "both": slice(0, 2)}[side]
    views[chosen] = {"black": 0 * noise, "white": 0 * noise + 1, "noise": noise}[look]
    return views
