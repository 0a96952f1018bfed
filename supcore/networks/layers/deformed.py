"""Make the convolutions of a trained network deformable, and recognize such layers in a weight file."""

from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import Any, Literal

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from supcore.networks.fast.compiled_convolution import CompiledConvolution
from supcore.networks.layers.layer_names import matching_names
from supcore.ops import deform_conv2d
from supcore.ops.frozen.convolution import Activation, FrozenConvolution
from supcore.ops.frozen.deformable import convolve_deformably, replaces_operator

Offsets = Literal["learned", "fixed"]
# Offsets start at zero and must move by about a pixel, while the trained weights should barely change. With Adam,
# scaling the offset convolution's output by this gain acts like scaling its learning rate.
GAIN = 20.0
TAPS = 9
_MARKS: dict[str, Offsets] = {".offset_conv.weight": "learned", ".fixed_offset": "fixed"}


class Deformed(CompiledConvolution, nn.Conv2d):
    """A modulated deformable convolution that reuses the weight and bias of an ordinary 3×3 convolution.

    Args:
        layer: the convolution to replace.
        offsets: ``learned`` offsets and masks come from a convolution of the input, and initially have no effect.
            ``fixed`` offsets are always half a pixel along both axes, which amounts to a 2×2 box blur of the features.
        sign: the sign of the fixed offsets, 1 or -1.
    """

    fixed_offset: Tensor

    def __init__(self, layer: nn.Conv2d, offsets: Offsets, sign: int = 1) -> None:
        settings = {name: getattr(layer, name) for name in ("stride", "padding", "dilation")}
        super().__init__(layer.in_channels, layer.out_channels, 3, groups=layer.groups, device="meta", **settings)
        self.weight = layer.weight
        self.bias = layer.bias
        self.settings: dict[str, Any] = settings
        self.offset_conv: nn.Conv2d | None = None
        if offsets == "fixed":
            self.register_buffer("fixed_offset", layer.weight.new_full((1,), sign / 2))
        else:
            groups = 1 if layer.in_channels % 2 else 2  # the paper uses two offset groups
            self.offset_conv = nn.Conv2d(layer.in_channels, groups * 3 * TAPS, 3, groups=groups, **self.settings)
            for parameter in self.offset_conv.to(layer.weight).parameters():
                nn.init.zeros_(parameter)
        self.train(layer.training)

    def by_pytorch(self, input: Tensor) -> Tensor:
        """Convolve N×C×H×W features with ``deform_conv2d``, which supports gradients for all its arguments."""
        offsets, logits = self._offsets_and_logits(input)
        mask = None if logits is None else 2 * torch.sigmoid(logits)
        return deform_conv2d(input, offsets, self.weight, self.bias, mask=mask, **self.settings)

    def _fused(self, input: Tensor, norm: Any, shortcut: Tensor | None, activation: Activation | None) -> Tensor | None:
        """Compute the deformable convolution with the compiled kernels, or return None if they do not apply."""
        plain = self._frozen_with(input, norm)
        size = self.output_size(input.shape[2:])
        if plain is None or not self._can_write(len(input), size, shortcut):
            return None
        if self.offset_conv is None:
            return plain(self._blurred(input), size, shortcut, activation)
        if not replaces_operator(input, self.offset_conv.groups):
            return None
        maps = self.offset_conv(input)
        return convolve_deformably(plain, input, maps, gain=GAIN, shortcut=shortcut, activation=activation)

    def freeze(self, weight: Tensor, bias: Tensor | None) -> FrozenConvolution:
        """Build the underlying ordinary ``FrozenConvolution``. With fixed offsets, :meth:`_blurred` pads instead."""
        plain = super().freeze(weight, bias)
        return replace(plain, padding=(0, 0)) if self.offset_conv is None else plain

    def _blurred(self, features: Tensor) -> Tensor:
        """Pad the features and sample them at the fixed half-pixel offset, which averages 2×2 pixels."""
        rows, columns = self.settings["padding"]
        before = int(self.fixed_offset < 0)
        padded = F.pad(features, (columns + before, columns + 1 - before, rows + before, rows + 1 - before))
        return F.avg_pool2d(padded, 2, stride=1)

    def _offsets_and_logits(self, features: Tensor) -> tuple[Tensor, Tensor | None]:
        """Return the N×18G×h×w offsets (dy, dx) in pixels, and the N×9G×h×w mask logits or None, for G groups."""
        if self.offset_conv is not None:
            outputs = GAIN * self.offset_conv(features)
            offsets, logits = outputs.split(2 * outputs.shape[1] // 3, dim=1)
            return offsets, logits
        # Avoid `output_size`, whose cache cannot handle the symbolic sizes that occur during export.
        axes = zip(features.shape[2:], *self.settings.values(), strict=True)
        size = [(side + 2 * (padding - dilation) - 1) // stride + 1 for side, stride, padding, dilation in axes]
        return self.fixed_offset.expand(len(features), 2 * TAPS, *size), None


def deform(network: nn.Module, layers: Sequence[str], offsets: Offsets) -> None:
    """Make the 3×3 convolutions deformable whose names match a pattern in ``layers``. ``*`` matches any text.

    Raises:
        SupError: a pattern matches no 3×3 convolution.
    """
    candidates = _candidates(network)
    names = matching_names(candidates, layers, key="deformable.layers", kind="3×3 convolution")
    for number, name in enumerate(names):
        # Alternate the sign of fixed offsets, so that the half-pixel shifts cancel across layers.
        _replace(network, name, Deformed(candidates[name], offsets, (-1) ** number))


def deform_as_stored(network: nn.Module, entries: Collection[str]) -> None:
    """Make convolutions deformable if the state dict keys in ``entries`` show that they were saved as deformable."""
    for name, layer in _candidates(network).items():
        for mark, offsets in _MARKS.items():
            if name + mark in entries and f"{name}.weight" in entries:
                _replace(network, name, Deformed(layer, offsets))


def _candidates(network: nn.Module) -> dict[str, nn.Conv2d]:
    """Return the convolutions that can be made deformable, keyed by name."""
    candidates = {}
    for name, layer in network.named_modules():
        if type(layer) is not nn.Conv2d or name.endswith("offset_conv"):
            continue
        if layer.kernel_size == (3, 3) and layer.padding_mode == "zeros" and not isinstance(layer.padding, str):
            candidates[name] = layer
    return candidates


def _replace(network: nn.Module, name: str, layer: nn.Module) -> None:
    parent, _, attribute = name.rpartition(".")
    network.get_submodule(parent).add_module(attribute, layer)
