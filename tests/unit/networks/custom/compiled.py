"""A user's module that uses ``torch.compile`` in every usual way, with a backend that records each compilation."""

import torch
from torch import nn
from torch.utils.checkpoint import checkpoint

from tests.toy_network import Toy

COMPILED = []


def recording(graph, _):
    COMPILED.append(graph)
    return graph.forward


@torch.compile(backend=recording, fullgraph=True)
def differences(left, right):
    return torch.stack([(left - right.roll(shift, 3)).abs().mean(1) for shift in range(4)], 1)


differences(*torch.zeros(2, 1, 3, 4, 4))  # a warm-up at import


class Matcher(nn.Module):
    def __init__(self, reentrant):
        super().__init__()
        self.reentrant = reentrant
        self.encoder = torch.compile(nn.Sequential(nn.Conv2d(3, 4, 1), nn.Tanh()), backend=recording)
        self.smoothing = Smoothing()
        self.smoothing.compile(backend=recording)

    @torch.compile(backend=recording)
    def regress(self, costs):
        return (torch.softmax(-costs, 1) * torch.arange(4.0).view(1, 4, 1, 1)).sum(1, keepdim=True)

    def forward(self, left, right, offset=0):
        costs = checkpoint(differences, self.encoder(left), self.encoder(right), use_reentrant=self.reentrant)
        return self.regress(self.smoothing(costs)) + offset


class Smoothing(nn.Module):
    def forward(self, costs):
        return nn.functional.avg_pool2d(costs, 3, 1, 1)


class CompiledLoss(Toy):
    @torch.compile(backend=recording)
    def loss(self, output, target):
        return (output.disparity - target).abs().mean()


def build(reentrant=False):
    module = torch.compile(Matcher(reentrant), backend=recording)
    module(*torch.zeros(2, 1, 3, 8, 8))
    assert "_orig_mod.encoder._orig_mod.0.weight" in module.state_dict()  # as in the files that such code saves
    return module, {"values": "0..1", "output": 0, "factor": 1, "padding_unit": 1}
