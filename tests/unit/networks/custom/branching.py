"""A user's module with data-dependent control flow."""

import torch
from torch import nn


class Branching(nn.Module):
    def forward(self, left, right):
        difference = (left - right).abs().mean(1, keepdim=True)
        branches = (lambda gray: gray * difference, lambda gray: gray + difference)
        return 5 + torch.cond(left.sum() > 0, *branches, (left[:, :1] * 2,))


def build():
    return Branching(), {"values": "0..1", "output": 0, "factor": 1, "padding_unit": 1}
