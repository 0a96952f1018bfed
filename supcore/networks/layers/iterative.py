"""Code shared by RAFT-Stereo and IGEV-Stereo: GRUs that iteratively refine a disparity map.

A context encoder provides the initial hidden states. Each iteration looks up matching costs around the current
disparity, and adds an update to the disparity.
"""

from collections.abc import Callable, Sequence
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor, nn
from torch.utils.checkpoint import checkpoint

from supcore.networks.base import StereoNetwork
from supcore.networks.fast.channels_last import concatenated, for_padded_pooling, memory_format
from supcore.networks.fast.fusion import RELU, fused
from supcore.networks.fast.saved_tensors import MemorySavingBackward
from supcore.networks.layers.context_encoder import ContextEncoder
from supcore.utils.runtime.device import at_least_float32

Gates = tuple[Tensor, Tensor, Tensor]
Step = Callable[[list[Tensor], Tensor], tuple[list[Tensor], Tensor]]
Upsample = Callable[[Tensor, Tensor], Tensor]


class IterativeNetwork(StereoNetwork):
    """Base class of RAFT-Stereo and IGEV-Stereo.

    Attributes:
        cnet: encoder of the left image.
        context_zqr_convs: convolutions that compute the context's contribution to the GRU gates, finest resolution
            first.
    """

    family = "iterative"
    image_mean = image_std = (0.5, 0.5, 0.5)
    padding_unit = 32
    padding_mode = "replicate"
    padding_side = "centered"

    cnet: ContextEncoder
    context_zqr_convs: nn.ModuleList

    @property
    def iterations(self) -> int:
        """Number of iterations per forward pass. Training mode uses the option ``training_iterations``."""
        if self.training:
            return int(self.options.training_iterations)
        return int(self.options.iterations)

    def begin(self, trunk: Tensor) -> tuple[list[Tensor], list[Gates]]:
        """Return the initial hidden states and the context's contribution to the three GRU gates, finest first."""
        states, contexts = self.cnet.contexts(trunk, len(self.context_zqr_convs))
        gates = []
        for convolution, context in zip(self.context_zqr_convs, contexts, strict=True):
            parts = convolution(context)
            z, r, q = (part.contiguous(memory_format=memory_format(parts)) for part in parts.chunk(3, dim=1))
            gates.append((z, r, q))
        return states, gates

    def refine(
        self, disparity: Tensor, states: list[Tensor], step: Step, upsample: Upsample, *, finest_only: bool
    ) -> list[Tensor]:
        """Run all iterations, and return the last full-resolution map, followed by the earlier maps in order.

        With the option ``detach_flow``, gradients pass between iterations only through the hidden states.

        Args:
            disparity: N×1×h×w, initial estimate, in pixels of that resolution.
            states: initial hidden states, finest first.
            step: takes the hidden states and a disparity map, and returns new states and the disparity update.
            upsample: takes a disparity map and the finest hidden state, and returns N×1×H×W disparities.
            finest_only: return the last map only.
        """
        maps = []
        count = self.iterations
        for iteration in range(count):
            if getattr(self.options, "detach_flow", True):  # a user's subclass may not define this option
                disparity = disparity.detach()
            states, change = self._run_or_recompute(step, states, disparity)
            disparity = disparity + change
            is_last = iteration == count - 1
            if is_last or not finest_only:
                maps.append(self._run_or_recompute(upsample, disparity, states[0]))
        *earlier, last = maps
        return [last, *earlier]

    def _run_or_recompute(self, function: Callable[..., Any], *arguments: Any) -> Any:
        """Call the function, with gradient checkpointing if the option ``recompute`` is set."""
        if not self.options.recompute or not torch.is_grad_enabled():
            return function(*arguments)
        return checkpoint(
            function,
            *arguments,
            use_reentrant=False,
            preserve_rng_state=False,
            # The forward pass and the recomputation must save the same tensors.
            context_fn=lambda: (MemorySavingBackward(), MemorySavingBackward()),
        )


class UpdateBlock(nn.Module):
    """The update operator: one GRU for each resolution.

    Each GRU reads the hidden states of the next finer and the next coarser resolution. The finest one also reads the
    motion features.

    ``scales`` are the suffixes of the three GRUs' names in the pretrained weights. All three GRUs are created, even if
    only two ``levels`` are used.
    """

    def __init__(self, encoder: MotionEncoder, hidden: int, levels: int, scales: Sequence[str]) -> None:
        super().__init__()
        self.encoder = encoder
        self.grus = [f"gru{scale}" for scale in scales]
        # The finest GRU reads the motion features and the next coarser state. The middle GRU reads both neighboring
        # states, or only the finer state if there are two levels. The coarsest GRU reads the next finer state.
        inputs = (2 * hidden, hidden * (levels - 1), hidden)
        for name, count in zip(self.grus, inputs, strict=True):
            self.add_module(name, ConvGRU(hidden, count))

    def forward(
        self, states: Sequence[Tensor], gates: Sequence[Gates], motion: Tensor, *, finest: int = 0
    ) -> list[Tensor]:
        """Update the hidden states from the coarsest level down to level ``finest``. The lists are finest first."""
        states = list(states)
        for level in range(len(states) - 1, finest - 1, -1):
            inputs = []
            if level == 0:
                inputs.append(motion)
            else:
                inputs.append(F.avg_pool2d(for_padded_pooling(states[level - 1]), 3, stride=2, padding=1))
            if level + 1 < len(states):
                size = states[level].shape[-2:]
                inputs.append(F.interpolate(states[level + 1], size, mode="bilinear", align_corners=True))
            gru = self.get_submodule(self.grus[level])
            states[level] = gru(states[level], gates[level], *inputs)
        return states


class ConvGRU(nn.Module):
    """Gated recurrent unit with 3×3 convolutions. The context's terms in the gates are precomputed by the caller."""

    def __init__(self, hidden: int, inputs: int) -> None:
        super().__init__()
        self.convz = nn.Conv2d(hidden + inputs, hidden, 3, padding=1)
        self.convr = nn.Conv2d(hidden + inputs, hidden, 3, padding=1)
        self.convq = nn.Conv2d(hidden + inputs, hidden, 3, padding=1)

    def forward(self, state: Tensor, gates: Gates, *inputs: Tensor) -> Tensor:
        """Return the updated N×hidden×h×w hidden state."""
        state_and_x = torch.cat((state, *inputs), dim=1)
        z = torch.sigmoid(fused(self.convz, state_and_x, plus=gates[0]))
        r = torch.sigmoid(fused(self.convr, state_and_x, plus=gates[1]))
        q = torch.tanh(fused(self.convq, torch.cat((r * state, *inputs), dim=1), plus=gates[2]))
        return (1 - z) * state + z * q


class MotionEncoder(nn.Module):
    """Encodes the current disparity and the costs around it into motion features.

    The disparity has one channel, or two as a flow whose vertical part is 0. The names of the layers that process it
    contain ``letter``, as in ``convf1``, to match the pretrained weights.
    """

    def __init__(self, costs: int, base: int, flow: int, letter: str) -> None:
        super().__init__()
        self.convc1 = nn.Conv2d(costs, base, 1)
        self.convc2 = nn.Conv2d(base, base, 3, padding=1)
        self.flow_layers = [f"conv{letter}1", f"conv{letter}2"]
        self.add_module(self.flow_layers[0], nn.Conv2d(flow, base, 7, padding=3))
        self.add_module(self.flow_layers[1], nn.Conv2d(base, base, 3, padding=1))
        self.conv = nn.Conv2d(2 * base, 2 * base - flow, 3, padding=1)

    def forward(self, costs: Tensor, flow: Tensor) -> Tensor:
        """Encode N×costs×h×w costs and an N×flow×h×w flow into N×2·base×h×w features that end with the flow."""
        cost_features = fused(self.convc2, fused(self.convc1, costs, then=RELU), then=RELU)
        flow_features = flow
        for name in self.flow_layers:
            flow_features = fused(self.get_submodule(name), flow_features, then=RELU)
        motion = fused(self.conv, torch.cat((cost_features, flow_features), dim=1), then=RELU)
        return concatenated(motion, flow)


class ChangeHead(nn.Module):
    """Predicts the disparity update from the finest hidden state."""

    def __init__(self, hidden: int, outputs: int) -> None:
        super().__init__()
        self.conv1 = nn.Conv2d(hidden, 2 * hidden, 3, padding=1)
        self.conv2 = nn.Conv2d(2 * hidden, outputs, 3, padding=1)

    def forward(self, state: Tensor) -> Tensor:
        """Map an N×hidden×h×w hidden state to an unbounded N×outputs×h×w update."""
        return at_least_float32(self.conv2(fused(self.conv1, state, then=RELU)))
