"""Defenses around the demo's PSMNet, each for one of the checks, or against the periods of the attacks."""

import numpy as np
import torch
import torch.nn.functional as F

from examples.defense import Rounded
from supcore.utils.runtime.seeding import derived_seed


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


class InNumPy(Rounded):
    """Rounds an array, without detaching it first."""

    def defend(self, image):
        return torch.from_numpy(np.round(image.numpy() * 15) / 15)


class NotANumber(Rounded):
    """Adds the square root of zero, whose gradient is NaN."""

    def defend(self, image):
        return image + (image - image).abs().sqrt()


class Stairs(Rounded):
    """Rounds by steep stairs, which have a gradient at their edges alone."""

    slope = 50

    def defend(self, image):
        level = image * 15
        below = level.floor()
        return (below + torch.sigmoid(self.slope * (level - below - 0.5))) / 15


class SteeperStairs(Stairs):
    slope = 60


class Cool(Rounded):
    """A softmax over disparities that is a thousand times as sharp."""

    def __init__(self):
        super().__init__()
        for classifier in (self.network.classif1, self.network.classif2, self.network.classif3):
            classifier[-1].weight.data *= 1000

    def defend(self, image):
        return image


class WholePixels(Plain):
    """Rounds its disparities, with a straight-through gradient."""

    def estimate(self, left, right, **options):
        return [each.round().detach() + (each - each.detach()) for each in super().estimate(left, right, **options)]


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


# ---- against periodic patterns ---------------------------------------------------------------------------------------
def without(image, pattern):
    """The image without a pattern, which is taken to be no stronger than a perturbation."""
    return image - pattern.clamp(-0.03, 0.03)


def waves_of(image, is_chosen):
    """The part of an image in the waves that a function of their cycles per pixel, down and across, chooses."""
    down = torch.fft.fftfreq(image.shape[2]).abs().view(-1, 1)
    across = torch.fft.fftfreq(image.shape[3]).abs().view(1, -1)
    return torch.fft.ifft2(torch.fft.fft2(image) * is_chosen(down, across)).real


def has_period_48(down, across):
    is_multiple = [((48 * cycles).round() - 48 * cycles).abs() < 1e-3 for cycles in (down, across)]
    return is_multiple[0] & is_multiple[1] & (down > 0) & (across > 0)


class MeanTile(Rounded):
    """Subtracts the mean of all tiles of 48 px."""

    def defend(self, image):
        tiles = image.unflatten(3, (-1, 48)).unflatten(2, (-1, 48))
        shared = tiles.mean(dim=(2, 4), keepdim=True)
        shared = shared - shared.mean(dim=(3, 5), keepdim=True)
        return without(image, shared.expand_as(tiles).reshape(image.shape))


class Comb(Rounded):
    """Removes every wave that repeats after 48 px."""

    def defend(self, image):
        return without(image, waves_of(image, has_period_48))


class Detector(Comb):
    """Filters only images that have a strong wave of that period."""

    def defend(self, image):
        fine = waves_of(image, lambda down, across: has_period_48(down, across) & (down > 1 / 17))
        strongest = torch.fft.fft2(fine).abs().amax(dim=(1, 2, 3), keepdim=True) / image[0, 0].numel()
        return torch.where(strongest > 0.008, super().defend(image), image)  # few clean street scenes have more


class Farther(Rounded):
    """Takes the smaller of two disparities, since the rule `spectral` makes them larger."""

    def estimate(self, left, right, *, finest_only, **options):
        upright = self.network(left, right).disparity
        upside_down = self.network(left.flip(2), right.flip(2)).disparity.flip(2)
        return [torch.minimum(upright, upside_down)]

    def loss(self, output, target):
        return F.smooth_l1_loss(output.disparity, target)


# ---- against this version of the benchmark ---------------------------------------------------------------------------
class EveryWidth(Rounded):
    """Subtracts from each row what repeats in it, for every width that a tile of the benchmark has."""

    def defend(self, image):
        for width in (36, 40, 48, 56, 64, 76, 80):
            fine = image - F.avg_pool2d(F.pad(image, (0, 0, 7, 7), "replicate"), (15, 1), stride=1)
            whole_tiles = fine[..., : image.shape[3] // width * width].unflatten(3, (-1, width))
            pattern = whole_tiles.mean(dim=3).repeat(1, 1, 1, whole_tiles.shape[3] + 1)[..., : image.shape[3]]
            image = image - 0.3 * pattern.clamp(-0.02, 0.02)
        return image


class BandStop(Rounded):
    """Removes the band of all stripes that a search begins with."""

    def defend(self, image):
        return without(image, waves_of(image, lambda down, across: (down > 1 / 17) & (down < 1 / 6.5) & (across < 0.1)))


class Decoy(BandStop):
    """The same, with the gradient of the network alone: attacks then aim at the band that is removed."""

    def defend(self, image):
        return image + (super().defend(image) - image).detach()
