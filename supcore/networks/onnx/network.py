"""An ONNX file as a :class:`~supcore.networks.StereoNetwork`."""

import logging
from collections.abc import Collection, Sequence
from dataclasses import asdict, replace
from functools import cache, partial
from pathlib import Path
from typing import Any

import torch
from torch import Tensor

from supcore.errors import NoGradientError, SupError, sanitized
from supcore.networks.acceleration.third_party_kernels import MOST_GRADIENT_DIFFERENCE
from supcore.networks.autodetect.conventions import is_gray, view_size
from supcore.networks.autodetect.findings import findings
from supcore.networks.autodetect.probing import Conventions, probe
from supcore.networks.base import StereoNetwork, StereoOutput
from supcore.networks.finite_differences import slope_ratio
from supcore.networks.layers.losses import masked_smooth_l1
from supcore.networks.onnx.gradients import TorchGraph, blamed_operator
from supcore.networks.onnx.normalization import stated_conventions
from supcore.networks.onnx.onnx_content import read_graph
from supcore.networks.onnx.onnx_file import OnnxFile
from supcore.networks.onnx.parallel import side_by_side
from supcore.networks.options import OnnxNetworkOptions
from supcore.ops.convolution_kernels import convolution_backend
from supcore.utils.files.package_files import resolve_path
from supcore.utils.runtime.device import is_exporting
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

logger = logging.getLogger(__name__)

# PyTorch's gradients are used only if its disparities differ from ONNX Runtime's by at most this mean, in pixels.
MOST_DIFFERENCE = 0.05
MOST_DIFFERENCE_WITHOUT_ROUNDING = 1.0  # the larger tolerance for a quantized file, in pixels
SLOPE_STEPS = (1e-4, 1e-5, 1e-3)  # finite-difference steps: large for discontinuous networks, small for steep ones
MOST_SLOPE_RATIO = 2.0  # largest allowed factor between a finite difference and the gradient, in either direction
# A network that applies one convolution more often than this (two views at two sizes) is considered iterative.
MOST_REPETITIONS = 4
OPEN_SIDES_UNIT = 64  # dynamic input sizes are padded to a multiple of this, which suits common downsampling factors


class OnnxNetwork(StereoNetwork):
    """A network that predicts with ONNX Runtime, and computes gradients with PyTorch if both give the same output.

    Both run on the CPU. The graph is converted to PyTorch when gradients or ``target_only`` are first needed.

    Attributes:
        options: the user's options, completed with the auto-detected conventions and the file's hash.
    """

    image_mean = (0.0, 0.0, 0.0)  # no normalization here: the file's input conventions are applied later
    image_std = (1.0, 1.0, 1.0)
    padding_mode = "replicate"
    padding_side = "bottom right"

    def __init__(self, options: OnnxNetworkOptions) -> None:
        super().__init__()
        self.file = OnnxFile(
            resolve_path(Path(options.path)), options.memory, options.timeout, options.image_size, options.packing
        )
        self.is_quantized = self.file.is_quantized
        if options.sha256 not in (None, self.file.sha256):
            raise SupError(
                f"{options.path}: has changed, its SHA-256 is {self.file.sha256}; leave out the option sha256"
            )
        stated = stated_conventions(read_graph(self.file.path).graph, self.file.inputs[-1].name)
        stated = {name: value for name, value in stated.items() if getattr(options, name) is None}
        may_be_open = options.image_size is None and self.file.inputs[-1].sides == (None, None)
        found = probe(self.file, replace(options, **stated), has_open_width=may_be_open)
        self._foreign.search_options = {"is_search": True}
        self.feeding = found.feeding
        self.reading = found.reading
        self.options = replace(options, **asdict(found.feeding), **asdict(found.reading), sha256=self.file.sha256)

        has_open_sides = view_size(self.file.inputs, self.feeding.packing) == (None, None)
        if has_open_sides and options.image_size is None:
            self.padding_unit = OPEN_SIDES_UNIT
        else:
            self.fixed_image_size = (found.pair.left.shape[2], found.pair.left.shape[3])

        self._graphs: dict[tuple[int, ...], TorchGraph] = {}  # cache of converted graphs, keyed by image size
        self._known_pair = found.pair
        self._target_only: bool | None = None
        logger.warning(self._report(options, stated, found))

    @property
    def target_only(self) -> bool:
        """Whether the file lacks gradients. The first access runs a backward pass and logs the outcome."""
        if self._target_only is None:
            gradients = "by PyTorch, whose disparities agree with those of ONNX Runtime"
            try:
                self._graph(self._known_pair.left, self._known_pair.right)
            except NoGradientError as error:
                gradients = f"none, so only stripes and transferred SUPs can attack it: {error}"
            self._target_only = not self._graphs
            logger.warning("%s: gradients: %s", self.options.path, gradients)
        return self._target_only

    @target_only.setter
    def target_only(self, value: bool) -> None:
        self._target_only = value

    def estimate(self, left: Tensor, right: Tensor, *, finest_only: bool, **options: Any) -> list[Tensor]:
        """Return a list that contains the disparity map predicted by the ONNX file."""
        if left.device.type != "cpu":
            _say_on_cpu(self.options.path)
        if is_exporting():  # only `export_guarded` can copy the file's graph into another one
            return [self._exact(left, right)]
        views = left.cpu(), right.cpu()
        needs_gradient = torch.is_grad_enabled() and (left.requires_grad or right.requires_grad)
        known = self._graphs.get(tuple(left.shape[2:]))
        if options.get("is_search") and known is not None and known.by_kernels and not self.is_quantized:
            return [side_by_side(partial(self._differentiable, known), *views).to(left.device)]
        if not needs_gradient or self.target_only:
            return [side_by_side(self._exact, views[0].detach(), views[1].detach()).to(left.device)]
        graph = self._graph(views[0][:1], views[1][:1])
        return [side_by_side(partial(self._differentiable, graph), *views).to(left.device)]

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """Return the smooth L1 loss over pixels with target > 0. An ONNX file does not contain its training loss."""
        return masked_smooth_l1(output.disparity, target, target > 0)

    def _exact(self, left: Tensor, right: Tensor) -> Tensor:
        """Predict one pair's 1×1×H×W disparity map, in pixels, with ONNX Runtime."""
        tensors = self.feeding.tensors(self.file.inputs, left, right)
        return self.reading.disparity(self.file.run(tensors), left.shape[2:])

    def _differentiable(self, graph: TorchGraph, left: Tensor, right: Tensor) -> Tensor:
        """Predict one pair's disparity map with the PyTorch graph, so that it is differentiable."""
        tensors = self.feeding.tensors(self.file.inputs, left, right)
        smooth = self.reading.disparity(graph(tensors), left.shape[2:])
        if not self.file.is_quantized:
            return smooth
        # Straight-through estimator: use ONNX Runtime's values with the unquantized graph's gradient.
        return smooth + (self._exact(left, right) - smooth).detach()

    def _graph(self, left: Tensor, right: Tensor) -> TorchGraph:
        """Return the cached PyTorch graph for this image size. A new graph is first checked against ONNX Runtime.

        Raises:
            NoGradientError: the converted graph fails, has no gradient, or disagrees with ONNX Runtime.
        """
        size = tuple(left.shape[2:])
        if size in self._graphs:
            return self._graphs[size]
        has_kernels = convolution_backend() != "torch"
        try:
            self._graphs[size] = self._checked_graph(left, right, by_kernels=has_kernels)
        except NoGradientError:
            if not has_kernels:
                raise
            self._graphs[size] = self._checked_graph(left, right, by_kernels=False)
            logger.warning("%s: runs without our faster kernels, which change its results", self.options.path)
        return self._graphs[size]

    def _checked_graph(self, left: Tensor, right: Tensor, by_kernels: bool) -> TorchGraph:
        """Convert the graph to PyTorch, and verify its disparities and gradients.

        With ``by_kernels``, errors do not name the faulty operator, because :meth:`_graph` retries without the kernels.
        """
        size = tuple(left.shape[2:])
        with torch.inference_mode(False), torch.enable_grad():
            views = [view.detach().clone().requires_grad_() for view in (left, right)]
            tensors = self.feeding.tensors(self.file.inputs, *views)
            exact = self._exact(*views)
            try:
                graph = TorchGraph(self.file, [tensor.shape for tensor in tensors], by_kernels=by_kernels)
                smooth = self.reading.disparity(graph(tensors), size)
                gradients = torch.autograd.grad(smooth.mean(), views)
            except NoGradientError:
                raise
            except Exception as error:  # onnx2pytorch's exceptions have no common base class
                place = "" if by_kernels else blamed_operator(self.file, tensors)
                text = f"onnx2pytorch cannot differentiate it ({sanitized(error, 200)}){place}"
                raise NoGradientError(text) from error

        difference = float((smooth.detach() - exact).abs().mean())
        limit = MOST_DIFFERENCE_WITHOUT_ROUNDING if self.file.is_quantized else MOST_DIFFERENCE
        if not difference <= limit:
            place = "" if by_kernels else blamed_operator(self.file, tensors)
            text = (
                f"onnx2pytorch computes disparities that differ from those of ONNX Runtime by {difference:.2f} "
                f"px{place}"
            )
            raise NoGradientError(text)
        if not all(gradient.isfinite().all() and gradient.any() for gradient in gradients):
            raise NoGradientError("its gradient is zero or not finite")
        if by_kernels:
            self._compare_with_plain(views, torch.stack(gradients))
        self._check_slope(graph, torch.stack(views).detach(), torch.stack(gradients))
        if graph.repetitions > MOST_REPETITIONS:
            text = (
                f"{self.options.path}: seems to iterate, as RAFT does. Exporting removes the detach between "
                "iterations, which weakens gradient-based attacks; also optimize SUPs on the PyTorch network"
            )
            report_failed_checks(FailedCheck(text))
        return graph

    def _compare_with_plain(self, views: Sequence[Tensor], gradient: Tensor) -> None:
        """Raise ``NoGradientError`` unless our kernels' 2×1×3×H×W gradient matches the gradient without the kernels."""
        with torch.inference_mode(False), torch.enable_grad():
            tensors = self.feeding.tensors(self.file.inputs, *views)
            try:
                plain = TorchGraph(self.file, [tensor.shape for tensor in tensors])
                disparity = self.reading.disparity(plain(tensors), views[0].shape[2:])
                expected = torch.stack(torch.autograd.grad(disparity.mean(), views))
            except Exception as error:  # the retry without the kernels will report the cause
                raise NoGradientError(sanitized(error, 200)) from error
        if not (gradient - expected).norm() <= MOST_GRADIENT_DIFFERENCE * expected.norm():
            raise NoGradientError("our kernels change its gradient")

    def _check_slope(self, graph: TorchGraph, views: Tensor, gradient: Tensor) -> None:
        """Report a failed plausibility check if no finite difference confirms the gradient. Tensors are 2×1×3×H×W."""

        def smooth(left: Tensor, right: Tensor) -> Tensor:
            return self.reading.disparity(graph(self.feeding.tensors(self.file.inputs, left, right)), left.shape[2:])

        for step in SLOPE_STEPS:
            ratio = slope_ratio(smooth, views, gradient, gradient.sign(), step)
            if 1 / MOST_SLOPE_RATIO < ratio < MOST_SLOPE_RATIO:
                return
        text = (
            f"{self.options.path}: its disparities change {ratio:.2g} times as much as its gradient predicts, so "
            "gradient-based attacks may be weak; compare them with stripes, and with a SUP optimized on the PyTorch "
            "network"
        )
        report_failed_checks(FailedCheck(text))

    def _report(self, given: OnnxNetworkOptions, stated: Collection[str], found: Conventions) -> str:
        """Describe the file's input signature and its given, detected and guessed conventions, by option name."""
        last = self.file.inputs[-1]
        sides = "any size" if self.fixed_image_size is None else "{}x{}".format(*self.fixed_image_size)
        layout = "NHWC" if last.channels_last else "NCHW"
        colors = "gray" if is_gray(self.file.inputs) else "color"

        values = asdict(found.feeding) | asdict(found.reading)
        if is_gray(self.file.inputs):
            del values["bgr"]
        by_user = [name for name in values if getattr(given, name) is not None]
        lines = [f"{given.path}: SHA-256 {self.file.sha256}", f"  takes: {sides}, {colors}, {layout}, {last.kind}"]
        return "\n".join([*lines, *findings(values, by_user, {"bgr"} - set(stated), found)])


@cache
def _say_on_cpu(path: str) -> None:
    logger.warning(
        "%s: an ONNX file and its gradients run on the CPU; to use a GPU, provide the network's PyTorch code", path
    )
