"""Adapters that let a network learn in about a thousand steps: a generic one, and those for PSMNet and DeepPruner.

The published initializations and losses are designed for 10,000 times as many training pixels. The adapters leave the
architectures unchanged.
"""

from contextlib import ExitStack
from itertools import accumulate
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from supcore.networks import StereoOutput
from supcore.training.distillation.matching_start import start_deeppruner, start_psmnet
from supcore.training.distributed import freeze_batch_norm


class Student:
    """Generic distillation adapter, which keeps the network's own initialization and loss."""

    def __init__(self, network: Any) -> None:
        self.network = network

    def initialize(self) -> None:
        """Change random weights so that the network compares the views from its first step on."""

    def attach(self, undo: ExitStack) -> None:
        """Adapt the network for training, and register callbacks on ``undo`` that revert the changes."""

    def prepare(self, target: Tensor) -> None:
        """Prepare for a training forward pass with the N×1×h×w labels ``target``."""

    def rate_factor(self, name: str, weight: Tensor) -> float:
        """Return a parameter's learning rate as a fraction of the recipe's learning rate."""
        return 1.0

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """Compute the loss of the last forward pass, averaged over the positive values of the N×1×h×w labels."""
        loss: Tensor = self.network.loss(output, target)
        return loss

    def labels_of_cells(self, target: Tensor, scale: int) -> Tensor:
        """Pad N×1×h×w labels like the input, subsample them by ``scale``, and convert them from pixels to cells."""
        padded = F.pad(target, self.network._padding(*target.shape[2:], extra_block=False))
        return padded[..., scale // 2 :: scale, scale // 2 :: scale] / scale


class PyramidStudent(Student):
    """Adapter for networks with PSMNet's feature extractor, on crops that may be smaller than its pooling windows.

    Each hourglass is supervised with a cross-entropy over disparities, which converges faster than a loss on the
    expected disparity.
    """

    weight_of_own_loss = 0.1

    def attach(self, undo: ExitStack) -> None:
        # The published pooling windows need crops of 256 × 256 px, which take four times as long as two small crops.
        # Truncate the windows at the crop border instead.
        features = self.network.feature_extraction
        undo.callback(setattr, features, "smallest", features.smallest)
        features.smallest = 0
        for name in features.branches:
            pooling = features.get_submodule(name)[0]
            undo.callback(setattr, pooling, "ceil_mode", pooling.ceil_mode)
            pooling.ceil_mode = True

    def prepare(self, target: Tensor) -> None:
        # A pooling branch may produce only one value per crop, which is too few for batch statistics.
        features = self.network.feature_extraction
        for name in features.branches:
            freeze_batch_norm(features.get_submodule(name))


class PSMNetStudent(PyramidStudent):
    """Adapter for PSMNet, in which each hourglass adds a correction to the logits of the previous hourglass."""

    width_of_peak = 0.4  # width of the target distribution around the label, in cost-volume cells

    def initialize(self) -> None:
        start_psmnet(self.network)

    def attach(self, undo: ExitStack) -> None:
        super().attach(undo)
        self._corrections: list[Tensor] = []
        for classifier in (self.network.classif1, self.network.classif2, self.network.classif3):
            undo.enter_context(classifier.register_forward_hook(self._note))

    def _note(self, classifier: nn.Module, inputs: object, correction: Tensor) -> None:
        self._corrections.append(correction.squeeze(1))

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        loss = self.weight_of_own_loss * super().loss(output, target)
        labels = self.labels_of_cells(target, 4)

        # The disparity that each logit represents after upsampling, in cost-volume cells.
        count = self.network.options.max_disparity // 4
        margin = 0 if self.network.options.align_corners else 1.5
        disparities = torch.linspace(margin, 4 * count - 1 - margin, count, device=target.device).view(-1, 1, 1) / 4

        probabilities = torch.softmax(-(disparities - labels).abs() / self.width_of_peak, dim=1)
        for logits in accumulate(self._corrections):
            loss = loss + cross_entropy(logits, probabilities, labels > 0)
        self._corrections.clear()
        return loss


class DeepPrunerStudent(PyramidStudent):
    """Adapter for DeepPruner, whose hourglasses predict the bounds of a search range, then a disparity within it."""

    # For each hourglass: its name, and the target distribution's offset from the label and width, in cost-volume cells.
    peaks = (("min_disparity_predictor", -1, 1.5), ("max_disparity_predictor", 1, 1.5), ("cost_aggregator", 0, 0.4))

    def initialize(self) -> None:
        start_deeppruner(self.network)

    def rate_factor(self, name: str, weight: Tensor) -> float:
        # The 25 weights of a smoothing kernel move together, so a full-rate step would scale all disparities by several
        # %.
        return 0.05 if "_disparity_conv." in name else 1.0

    def attach(self, undo: ExitStack) -> None:
        super().attach(undo)
        self._samples_and_logits: dict[nn.Module, tuple[Tensor, Tensor]] = {}
        for name, _, _ in self.peaks:
            undo.enter_context(self.network.get_submodule(name).register_forward_hook(self._note))

    def _note(self, hourglass: nn.Module, inputs: tuple[Tensor, Tensor], outputs: tuple[Tensor, Tensor]) -> None:
        self._samples_and_logits[hourglass] = (inputs[1], outputs[1])

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        loss = self.weight_of_own_loss * super().loss(output, target)
        labels = self.labels_of_cells(target, self.network.options.matching_scale)
        for name, distance, width in self.peaks:
            samples, logits = self._samples_and_logits.pop(self.network.get_submodule(name))
            probabilities = torch.softmax(-(samples - labels - distance).abs() / width, dim=1)
            loss = loss + cross_entropy(logits, probabilities, labels > 0)
        return loss


def cross_entropy(logits: Tensor, probabilities: Tensor, mask: Tensor) -> Tensor:
    """The mean cross-entropy of N×S×h×w logits and probabilities over the cells of an N×1×h×w mask."""
    entropies = -(probabilities * logits.float().log_softmax(dim=1)).sum(dim=1, keepdim=True)
    return (entropies * mask).sum() / mask.sum().clamp(min=1)
