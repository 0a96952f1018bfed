"""Defenses around the demo's PSMNet, each for one of the checks."""

import torch

from examples.defense import Rounded
from supcore.seeding import derived_seed


class Plain(Rounded):
    """No defense."""

    def defend(self, image):
        return image


class Bits(Rounded):
    """Rounds without a straight-through gradient."""

    def defend(self, image):
        return (image * 15).round() / 15


class Detached(Rounded):
    """Computes outside of PyTorch's graph."""

    def defend(self, image):
        return image.detach()


class NotANumber(Rounded):
    """Adds the square root of zero, whose gradient is NaN."""

    def defend(self, image):
        return image + (image - image).abs().sqrt()


class Stairs(Rounded):
    """Rounds by steep stairs, which have a gradient at their edges alone."""

    def defend(self, image):
        level = image * 15
        below = level.floor()
        return (below + torch.sigmoid(50 * (level - below - 0.5))) / 15


class Cool(Rounded):
    """A softmax over disparities that is a thousand times as sharp."""

    def __init__(self):
        super().__init__()
        for classifier in (self.network.classif1, self.network.classif2, self.network.classif3):
            classifier[-1].weight.data *= 1000

    def defend(self, image):
        return image


class Noisy(Rounded):
    """Draws noise anew for every image."""

    def defend(self, image):
        return image + 0.05 * torch.randn_like(image)


class NoisyByImage(Rounded):
    """Draws the same noise for the same image."""

    def defend(self, image):
        seed = derived_seed(0, image.detach().numpy().tobytes())
        return image + 0.05 * torch.randn(image.shape, generator=torch.Generator().manual_seed(seed))


class Remembering(Rounded):
    """Gives images that look like earlier ones the earlier answer."""

    def __init__(self):
        super().__init__()
        self.earlier = []

    def estimate(self, left, right, *, finest_only, **options):
        maps = super().estimate(left, right, finest_only=finest_only)
        for images, answer in self.earlier:
            if images.shape == left.shape and (images - left).abs().max() < 0.05:
                return [answer, *maps[1:]]
        self.earlier.append((left.detach(), maps[0].detach()))
        return maps


class LeftOnly(Rounded):
    """Matches the left view with itself."""

    def estimate(self, left, right, *, finest_only, **options):
        return super().estimate(left, left.roll(-8, dims=3), finest_only=finest_only)


class RightOnly(Rounded):
    """Matches the right view with itself."""

    def estimate(self, left, right, *, finest_only, **options):
        return super().estimate(right.roll(8, dims=3), right, finest_only=finest_only)
