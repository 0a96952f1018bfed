"""Wrap any module that accepts two images as a :class:`~supcore.networks.StereoNetwork`."""

import logging
from collections.abc import Collection, Mapping
from contextlib import nullcontext
from dataclasses import asdict, replace
from typing import Any

import torch
from torch import Tensor, nn

from supcore.errors import SupError
from supcore.networks.autodetect.conventions import InputConvention, OutputConvention, maps_in
from supcore.networks.autodetect.findings import findings
from supcore.networks.autodetect.probing import is_relative, known_pairs, probe
from supcore.networks.base import StereoNetwork, StereoOutput
from supcore.networks.custom.cuda import AsOnGpu
from supcore.networks.custom.declared_options import MODULE_OPTIONS, ModuleOptions
from supcore.networks.custom.module_probe import INPUTS, UNITS, ProbedCode, tensors_in
from supcore.networks.eval_mode import evaluation_mode
from supcore.networks.layers.losses import masked_smooth_l1
from supcore.networks.options import OnnxNetworkOptions
from supcore.networks.output_checks import network_name
from supcore.networks.registry import is_same_network
from supcore.networks.spec.origin_and_options import WeightsOrigin, origin_of, record_origin
from supcore.utils.runtime.device import is_exporting
from supcore.utils.runtime.fingerprint import fingerprint_of
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

logger = logging.getLogger(__name__)

_CONVENTIONS = tuple(name for name in MODULE_OPTIONS if name != "arguments")
# Conventions that can change with other arguments or another output. The rest are fixed by the trained weights.
_OF_OUTPUT = ("output", "channel", "is_depth", "factor", "reference_width", "padding_unit")
_USUAL = {"right_first": False, "bgr": False, "channel": 0, "is_depth": False}
_TRAINED_DIFFERENTLY = (nn.modules.batchnorm._NormBase, nn.modules.dropout._DropoutNd)
Size = tuple[int, int]


class ModuleNetwork(StereoNetwork):
    """Wraps a user's module as ``net``. Its conventions are auto-detected on first use, once its weights are loaded.

    Auto-detection runs at a single image size, so each new size is tested before it is used. A module that fails on
    a batch receives single pairs.

    Saved weights use the same parameter names as the file that was loaded, and include the conventions. A fine-tuned
    module therefore keeps the conventions that it was trained with.
    """

    image_mean = (0.0, 0.0, 0.0)  # normalization is applied later, according to the option `values`
    image_std = (1.0, 1.0, 1.0)
    padding_mode = "replicate"
    padding_side = "bottom right"
    # Never modify these class-level defaults in place: all instances share them.
    _forward_arguments: Mapping[str, Any] = {}
    _stated_arguments: Mapping[str, Any] = {}  # the forward arguments that the builder returned
    _taken_from_file: Collection[str] = ()  # options that came from the weights file instead of the user
    _tried_sizes: Mapping[Size, Size] = {}  # maps each padded size to the size that is passed to the module
    _takes_batches: bool | None = None

    def __init__(self, module: nn.Module, options: ModuleOptions) -> None:
        super().__init__()
        self.net = module.module if isinstance(module, nn.DataParallel) else module
        self.options = options
        self._foreign.saved_part = "net"
        self._is_complete = False
        self._has_gpu_branch_only = False

    def train(self, mode: bool = True) -> ModuleNetwork:
        """Call the module's own ``eval()``; in training, set norm and dropout layers as its ``train()`` would.

        All other layers stay in evaluation mode, because many modules return different outputs in training mode.
        """
        modes = {}
        if mode:
            self.net.train()
            modes = {layer: layer.training for layer in self.net.modules() if isinstance(layer, _TRAINED_DIFFERENTLY)}
        self.net.eval()
        for layer, is_training in modes.items():
            layer.training = is_training
        self.training = mode
        return self

    def estimate(self, left: Tensor, right: Tensor, *, finest_only: bool, **options: Any) -> list[Tensor]:
        """Return a list that contains only the module's final disparity map."""
        if self._takes_batches is False and len(left) > 1:
            return [torch.cat([self._disparity(*pair) for pair in zip(left.split(1), right.split(1), strict=True)])]
        return [self._disparity(left, right)]

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """Compute the smooth L1 loss on the pixels with a positive target."""
        return masked_smooth_l1(output.disparity, target, target > 0)

    # ---- calls of the module -----------------------------------------------------------------------------------------
    def _disparity(self, left: Tensor, right: Tensor) -> Tensor:
        """Return the N×1×H×W disparity in pixels for padded images in [0, 1]."""
        input_convention, output_convention = self._conventions()
        output = list(tensors_in(self._outputs(*input_convention.tensors(INPUTS, left, right))))[
            output_convention.output
        ]
        parts = output.chunk(len(left))
        return torch.cat([replace(output_convention, output=0).disparity([part], left.shape[2:]) for part in parts])

    def _conventions(self) -> tuple[InputConvention, OutputConvention]:
        options = self.options
        input_convention = InputConvention("inputs", options.values, options.right_first, options.bgr)
        output_convention = OutputConvention(options.output, options.channel, False, options.is_depth, options.factor)
        return input_convention, replace(output_convention, reference_width=options.reference_width)

    def _outputs(self, *views: Tensor) -> Any:
        if not self._has_gpu_branch_only:
            try:
                return self._forward(views)
            except UnboundLocalError:  # typical of code with `if x.is_cuda:` and no `else`
                self._has_gpu_branch_only = True
        with AsOnGpu():
            return self._forward(views)

    def _forward(self, views: tuple[Tensor, ...]) -> Any:
        """Call the module with contiguous images, as a data loader would provide them."""
        return self.net(*(view.contiguous() for view in views), **self._forward_arguments)

    def _code(self) -> ProbedCode:
        """Wrap the module for auto-detection."""

        def call(left: Tensor, right: Tensor) -> Any:
            dtype = self._mean.dtype  # the buffer's dtype reflects any call of `double()` or `half()`
            precision = nullcontext() if dtype == torch.float32 else self._autocast(self.device)
            with evaluation_mode(self), precision:
                return self._foreign.call(self, self._outputs, left.to(dtype), right.to(dtype))

        return ProbedCode(network_name(self), call, self.device, self.options.padding_unit)

    # ---- sizes and batches -------------------------------------------------------------------------------------------
    def _estimate_normalized(self, left: Tensor, right: Tensor, extra_block: bool, **options: Any) -> list[Tensor]:
        if not is_exporting():
            size = self._padded(*left.shape[2:])
            if size not in self._tried_sizes:
                self._tried_sizes = {**self._tried_sizes, size: self._code().size_for(size, *self._conventions())}
            if len(left) > 1 and self._takes_batches is None:
                self._takes_batches = self._code().takes_batches(self._tried_sizes[size], *self._conventions())
        return super()._estimate_normalized(left, right, extra_block, **options)

    def _padded(self, height: int, width: int) -> Size:
        return height + -height % self.padding_unit, width + -width % self.padding_unit

    def _padding(self, height: int, width: int, extra_block: bool) -> tuple[int, int, int, int]:
        size = self._padded(height, width)
        padded_height, padded_width = self._tried_sizes.get(size, size)
        return 0, padded_width - width, 0, padded_height - height

    # ---- conventions -------------------------------------------------------------------------------------------------
    def _complete_options(self) -> None:
        if self._is_complete:
            return
        origin = origin_of(self)
        if is_same_network(str(origin.architecture), str(self.architecture)):
            changed = self._changed_since(origin)
            if changed:
                self._probe_again(origin, changed)
            self._fill(origin_of(self).options or {})
        self._probe()
        self.padding_unit = self.options.padding_unit
        self._is_complete = True

    def _changed_since(self, origin: WeightsOrigin) -> list[str]:
        """Return the options that have changed since the conventions in the weights file's header were detected."""
        stored = origin.options or {}
        stated = self._stated_arguments if origin.forward_arguments is None else origin.forward_arguments
        before = {**stated, **stored.get("arguments", {})}
        now = fingerprint_of({**self._stated_arguments, **self.options.arguments})
        before = fingerprint_of(before)
        for name in ("right_first", "output", "channel", "is_depth"):
            if getattr(self.options, name) is not None and name in stored:
                before[name] = stored[name]
                now[name] = getattr(self.options, name)
        return [name for name in before | now if before.get(name) != now.get(name)]

    def _probe_again(self, origin: WeightsOrigin, changed: list[str]) -> None:
        """Detect the conventions of the output again, and remove the outdated ones from the weights' origin."""
        stored = origin.options or {}
        outdated = [name for name in _OF_OUTPUT if name in self._taken_from_file or getattr(self.options, name) is None]
        # Keep a negative output index: auto-detection never produces one, so the user must have set it.
        if "output" in outdated and (stored.get("output") or 0) < 0:
            outdated.remove("output")
        valid = {name: value for name, value in stored.items() if name not in outdated}
        given = self.options
        self.options = replace(given, **dict.fromkeys(outdated))
        self._fill(valid)
        subject = f"{network_name(self)}: its weights were saved with a different {', '.join(changed)}"
        try:
            self._probe()
        except SupError:  # auto-detection can fail, for example with untrained weights
            self.options = given
            report_failed_checks(
                FailedCheck(
                    f"{subject}, and auto-detection failed with the new options; check the options output and factor"
                )
            )
            return
        record_origin(self, origin, options=valid)
        logger.warning(
            "%s, so its output conventions were auto-detected again; keeping values=%s", subject, self.options.values
        )

    def _follow_names(self, names: Collection[str]) -> None:
        """Find the submodule whose names match the loaded file, so that saved weights omit the wrapper's prefix."""
        endings: set[str] = set()  # suffixes of the dotted names; for a.b.c, these are a.b.c, b.c and c
        for name in names:
            parts = name.split(".")
            endings.update(".".join(parts[start:]) for start in range(len(parts)))
        path = ["net"]
        entries = [entry for entry in self.net.state_dict() if not entry.endswith("num_batches_tracked")]
        while entries and not endings.issuperset(entries):
            firsts = {entry.partition(".")[0] for entry in entries}
            if len(firsts) > 1 or not all("." in entry for entry in entries):
                return  # the names differ by more than a prefix
            path += firsts
            entries = [entry.partition(".")[2] for entry in entries]
        self._foreign.saved_part = ".".join(path)

    def _fill(self, conventions: Mapping[str, Any]) -> None:
        """Set the conventions that are still None. ``reference_width`` is only set together with ``factor``."""
        names = [name for name in _CONVENTIONS if getattr(self.options, name) is None and name in conventions]
        if self.options.factor is not None:
            names = [name for name in names if name != "reference_width"]
        self.options = replace(self.options, **{name: conventions[name] for name in names})

    def _probe(self) -> None:
        given = {name: getattr(self.options, name) for name in _CONVENTIONS}
        code = self._code()
        if all(value is not None for name, value in given.items() if name != "reference_width"):
            self._try_share(code)
            return
        if given["output"] is not None:
            given["output"] = self._number_of_output(code)
        unit = given.pop("padding_unit")
        if None not in (given["values"], given["output"], given["factor"]):
            self._fill(_USUAL)
            self._fill({"padding_unit": unit or code.padding_unit(*self._conventions())})
            self._try_share(code)
            return

        if is_exporting():
            raise SupError(f"{code.path}: auto-detection cannot run within the exporter; predict one pair first")
        options = OnnxNetworkOptions(code.path, packing="inputs", transposed=False, image_size=code.size, **given)
        found = probe(code, options, has_open_width=True)
        self._fill(asdict(found.feeding) | asdict(found.reading))
        self._fill({"padding_unit": unit or code.padding_unit(found.feeding, found.reading)})
        self._try_share(code)
        settings = {name: getattr(self.options, name) for name in _CONVENTIONS}
        stated = [name for name, value in {**given, "padding_unit": unit}.items() if value is not None]
        logger.warning("\n".join([f"{code.path}:", *findings(settings, stated, ["bgr"], found)]))

    def _try_share(self, code: ProbedCode) -> None:
        """Set ``reference_width`` for a width-relative output, for which earlier releases stored only ``factor``."""
        width = abs(self.options.factor)
        if self.options.reference_width is not None or width not in [width for _, width in UNITS]:
            return
        if is_relative(code, *self._conventions(), known_pairs(code.size)[0]):
            self.options = replace(self.options, reference_width=int(width))
            logger.warning("%s: output is a fraction of the image width; using reference_width=%d", code.path, width)

    def _number_of_output(self, code: ProbedCode) -> int:
        """Return the option ``output`` as a non-negative index, after checking that the output and channel exist."""
        pair, _ = known_pairs(code.size)
        outputs = code.run([pair.left, pair.right])
        number, channel = self.options.output, self.options.channel or 0
        if not -len(outputs) <= number < len(outputs) or channel >= len(maps_in(outputs[number])):
            shapes = ", ".join(str(tuple(output.shape)) for output in outputs)[:200]
            raise SupError(f"{code.path}: has no output {number} with a channel {channel}; choose one of {shapes}")
        return int(number % len(outputs))
