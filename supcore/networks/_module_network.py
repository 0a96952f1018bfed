"""Any module of two images as a :class:`~supcore.networks.StereoNetwork`."""

import logging
from dataclasses import asdict, replace
from typing import Any

import torch
from torch import Tensor, nn

from supcore.errors import SupError
from supcore.networks._declared_options import MODULE_OPTIONS, ModuleOptions
from supcore.networks._module_probe import INPUTS, UNITS, ProbedCode, tensors_in
from supcore.networks._surroundings import AsOnGpu
from supcore.networks.base import StereoNetwork, StereoOutput
from supcore.networks.exported._findings import findings
from supcore.networks.exported.conventions import Feeding, Reading, maps_in
from supcore.networks.exported.probing import known_pairs, probe
from supcore.networks.layers.losses import masked_smooth_l1
from supcore.networks.modes import evaluation_mode
from supcore.networks.options import OnnxNetworkOptions
from supcore.networks.output_checks import network_name
from supcore.networks.registry import _is_same_network

logger = logging.getLogger(__name__)

_CONVENTIONS = MODULE_OPTIONS[:-1]
_USUAL = {"right_first": False, "bgr": False, "channel": 0, "is_depth": False}
_TRAINED_DIFFERENTLY = (nn.modules.batchnorm._NormBase, nn.modules.dropout._DropoutNd)


class ModuleNetwork(StereoNetwork):
    """A user's module, ``net``. Its conventions are probed at its first use, when it has its weights and its device.

    Files of its weights have the module's own names, and the conventions. So a fine-tuned module keeps those that it
    was trained with.
    """

    image_mean = (0.0, 0.0, 0.0)  # the conventions normalize
    image_std = (1.0, 1.0, 1.0)
    padding_mode = "replicate"
    padding_side = "bottom right"
    _saved_part = "net"

    def __init__(self, module: nn.Module, options: ModuleOptions) -> None:
        super().__init__()
        self.net = module.module if isinstance(module, nn.DataParallel) else module
        self.options = options
        self._is_complete = False
        self._has_gpu_branch_only = False

    def train(self, mode: bool = True) -> "ModuleNetwork":
        """Only norms and dropout are switched, since many modules return other outputs in training."""
        super().train(False)
        self.training = mode
        for layer in self.modules():
            if isinstance(layer, _TRAINED_DIFFERENTLY):
                layer.train(mode)
        return self

    def estimate(self, left: Tensor, right: Tensor, *, finest_only: bool, **options: Any) -> list[Tensor]:
        """The finest map of the module, as the only element of the list."""
        feeding, reading = self._conventions()
        output = list(tensors_in(self._outputs(*feeding.tensors(INPUTS, left, right))))[reading.output]
        if not reading.is_depth and abs(reading.factor) in [width for _, width in UNITS]:  # a share of the width
            output = output * left.shape[3] / abs(reading.factor)
        reading = replace(reading, output=0)
        return [torch.cat([reading.disparity([part], left.shape[2:]) for part in output.chunk(len(left))])]

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """Smooth L1 on target > 0."""
        return masked_smooth_l1(output.disparity, target, target > 0)

    def _conventions(self) -> tuple[Feeding, Reading]:
        options = self.options
        feeding = Feeding("inputs", options.values, options.right_first, options.bgr)
        return feeding, Reading(options.output, options.channel, False, options.is_depth, options.factor)

    def _complete_options(self) -> None:
        if self._is_complete:
            return
        header = vars(self).get("_weights_header", {})
        if _is_same_network(str(header.get("architecture")), str(self.architecture)):
            self._fill(header.get("options", {}))
        with evaluation_mode(self):
            self._probe(ProbedCode(network_name(self), self._call, self.device))
        self.padding_unit = self.options.padding_unit
        self._is_complete = True

    def _call(self, left: Tensor, right: Tensor) -> Any:
        with self._surrounded():
            return self._outputs(left, right)

    def _outputs(self, *views: Tensor) -> Any:
        if not self._has_gpu_branch_only:
            try:
                return self.net(*views)
            except UnboundLocalError:  # as after `if x.is_cuda:` without an `else`
                self._has_gpu_branch_only = True
        with AsOnGpu():
            return self.net(*views)

    def _fill(self, conventions: dict[str, Any]) -> None:
        """Set the conventions that are still open."""
        names = [name for name in _CONVENTIONS if getattr(self.options, name) is None and name in conventions]
        self.options = replace(self.options, **{name: conventions[name] for name in names})

    def _probe(self, code: ProbedCode) -> None:
        given = {name: getattr(self.options, name) for name in _CONVENTIONS}
        if None not in given.values():
            return
        if given["output"] is not None:
            given["output"] = self._number_of_output(code)
        unit = given.pop("padding_unit")
        if None not in (given["values"], given["output"], given["factor"]):
            self._fill(_USUAL)
            self._fill({"padding_unit": unit or code.padding_unit(*self._conventions())})
            return

        options = OnnxNetworkOptions(code.path, packing="inputs", transposed=False, image_size=code.size, **given)
        found = probe(code, options)
        self._fill(asdict(found.feeding) | asdict(found.reading))
        self._fill({"padding_unit": unit or code.padding_unit(found.feeding, found.reading)})
        settings = {name: getattr(self.options, name) for name in _CONVENTIONS}
        stated = [name for name, value in {**given, "padding_unit": unit}.items() if value is not None]
        logger.warning("\n".join([f"{code.path}:", *findings(settings, stated, ("values", "bgr"), found)]))

    def _number_of_output(self, code: ProbedCode) -> int:
        """The option ``output`` from 0, after checking that there is such a map."""
        pair, _ = known_pairs(code.size)
        outputs = code.run([pair.left, pair.right])
        number, channel = self.options.output, self.options.channel or 0
        if not -len(outputs) <= number < len(outputs) or channel >= len(maps_in(outputs[number])):
            shapes = ", ".join(str(tuple(output.shape)) for output in outputs)[:200]
            raise SupError(f"{code.path}: has no output {number} with a channel {channel}; choose one of {shapes}")
        return int(number % len(outputs))
