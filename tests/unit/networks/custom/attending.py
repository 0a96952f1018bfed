"""A user's module whose attention scores depend on the images through ``score_mod``."""

import torch
from torch import nn
from torch.nn.attention.flex_attention import flex_attention


class Attending(nn.Module):
    def forward(self, left, right):
        costs = (left - right).abs().mean((0, 1, 2))
        columns = torch.linspace(0, 1, len(costs)).view(1, 1, -1, 1).repeat(1, 1, 1, 16)
        attended = flex_attention(columns, columns, columns, lambda score, _, __, ___, key: score - costs[key])
        return 5 + attended[..., 0].unsqueeze(2) + left[:, :1]


def build():
    return Attending(), {"values": "0..1", "output": 0, "factor": 1, "padding_unit": 1}
