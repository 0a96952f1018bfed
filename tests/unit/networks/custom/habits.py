"""Block matchers with the habits of researchers' code, in any combination."""

import torch
import torch.nn.functional as F
from torch import nn
from torch.utils.checkpoint import checkpoint


class Doubled(torch.autograd.Function):
    """Names CUDA in both directions."""

    forward = backward = staticmethod(lambda context, values: values * torch.cuda.FloatTensor([2]))


class Matcher(nn.Module):
    """Takes images in [0, 1], and finds up to 31 px.

    Args:
        habits: names, see the code.
        unit: of the output: "pixels", "range" (divided by 384), "share" of the width, or pixels of a "resized" pair.
        multiple: that the sides must be.
    """

    def __init__(self, habits=(), unit="pixels", multiple=2):
        super().__init__()
        self.habits, self.unit, self.multiple = habits, unit, multiple
        self.first, self.second = nn.Conv2d(3, 4, 3, padding=1, bias=False), nn.Conv2d(4, 4, 3, padding=1, bias=False)
        self.volume = nn.Conv3d(1, 1, 3, padding=1, bias=False)
        self.norm = nn.BatchNorm2d(4, momentum=0.0)
        for layer in (self.first, self.second, self.volume):
            nn.init.dirac_(layer.weight)
        self.first.weight.data[3, :, 1, 1] = 1 / 3
        self.candidates = torch.arange(16.0).view(1, -1, 1, 1) - 1
        if "merges" in habits:
            self.update = nn.Parameter(torch.zeros_like(self.second.weight))
        if "fuses" in habits:
            self.branch = nn.Conv2d(3, 4, 3, padding=1, bias=False)
            nn.init.zeros_(self.branch.weight)
        if "part" in habits:
            self.register_buffer("not_in_file", torch.ones(()))

    def train(self, mode=True):
        if "merges" in self.habits and mode != self.training:  # as LoRA does
            self.second.weight.data += -self.update.data if mode else self.update.data
        if hasattr(self, "branch") and not mode:  # for good
            self.first.weight.data += self.branch.weight.data
            del self.branch
        super().train(mode)
        self.norm.train(mode or "own mode" in self.habits)
        return self

    def features(self, image):
        features = self.first(image)
        if "instance norm" in self.habits:
            features = F.instance_norm(features) / 4
        if "own mode" in self.habits:
            features = self.norm(features) / 4
        features = self.second(features)
        if "view" in self.habits:
            features.view(len(features), -1).clamp_(max=0.6)
        if "cuda" in self.habits:
            features = Doubled.apply(features.cuda()) / 2
            torch.cuda.synchronize()
        return F.avg_pool2d(features, 2)

    def forward(self, left, right, sharpness=150):
        if left.shape[2] % self.multiple or left.shape[3] % self.multiple:
            raise RuntimeError("sizes do not match")
        if "least size" in self.habits and left.shape[2] < 64:
            raise RuntimeError("output size is too small")
        if "one pair" in self.habits:
            left, right = left[:1], right[:1]
        width = left.shape[3]
        if self.unit == "resized":
            left, right = (F.interpolate(view, (view.shape[2], 320), mode="bilinear") for view in (left, right))

        if "checkpoint" in self.habits and torch.is_grad_enabled():
            left, right = (checkpoint(self.features, view, use_reentrant=True) for view in (left, right))
        else:
            left, right = self.features(left), self.features(right)
        shifted = F.pad(right, (15, 0)).unfold(3, left.shape[3], 1).flip(3)
        costs = self.volume((left[:, :, :, None] - shifted).abs().mean(1, True).transpose(2, 3).contiguous())[:, 0]
        weights = F.softmax(-sharpness * F.avg_pool2d(costs, 5, 1, 2), 1)
        candidates = self.candidates.to(left.device) if "cuda" in self.habits else self.candidates.clone()
        (candidates.cuda() if "cuda" in self.habits else candidates).add_(1)  # the first move copies, this one does not
        disparity = 2 * (weights * candidates).sum(1, True)
        disparity = F.interpolate(disparity, (2 * left.shape[2], width), mode="bilinear")
        return disparity / {"range": 384, "share": width}.get(self.unit, 1)
