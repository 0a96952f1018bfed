"""A network that consists of a main network, a fallback, and the check that chooses between them."""

import math
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, NamedTuple

import torch
import torch.nn.functional as F
from torch import Tensor

from supcore.networks.base import StereoNetwork, StereoOutput
from supcore.networks.guard import VERSION
from supcore.networks.guard.alignment import misalignment, raised, slope_of
from supcore.networks.guard.check import check
from supcore.networks.guard.margins import soft_step
from supcore.utils.runtime.device import at_least_float32, full_precision, is_exporting
from supcore.utils.runtime.resume import network_identity

RANGE_OF_WIDTH = 0.25  # the disparity range of a main network that declares none, as a fraction of the width


class GuardState(NamedTuple):
    """What the guard has found in each of N pairs. Every entry has N values.

    Attributes:
        offset: how far the right view was too low at its center, in pixels; 0 if the views were not realigned.
        roll: how far the right view was turned counterclockwise, in degrees; 0 if the views were not realigned.
        replaced: the fraction of pixels whose disparity is that of the fallback.
        evidence: the fraction of pixels at which the views match under the disparity of either network.

    Examples:
        >>> from supcore import guard, load_pretrained
        >>> black = torch.zeros(1, 3, 64, 128)
        >>> guard(load_pretrained("psmnet", "demo"))(black, black).state.evidence
        tensor([0.])
    """

    offset: Tensor
    roll: Tensor
    replaced: Tensor
    evidence: Tensor


@dataclass(frozen=True, kw_only=True)
class GuardedOutput(StereoOutput):
    """The output of a guarded network. All maps are N×1×H×W.

    Attributes:
        main: the main network's disparity for the realigned views, in pixels.
        fallback: the fallback's disparity, in pixels.
        confidence: how likely ``main`` is right, in [0, 1].
        confirmation: positive where the pixel is :attr:`confirmed`.
        margin: positive where ``disparity`` is that of the main network, and negative where it is the fallback's.
        evidence: positive where the views match under the disparity of either network.
        misalignment: the vertical offset that was removed from the right view, in pixels.

    Examples:
        >>> from supcore import guard, load_pretrained
        >>> output = guard(load_pretrained("psmnet", "demo"))(*torch.rand(2, 1, 3, 64, 128))
        >>> isinstance(output, GuardedOutput), output.disparity[output.confirmed].equal(output.main[output.confirmed])
        (True, True)
    """

    main: Tensor
    fallback: Tensor
    confirmation: Tensor
    margin: Tensor
    confidence: Tensor
    evidence: Tensor
    misalignment: Tensor

    @property
    def confirmed(self) -> Tensor:
        """A boolean map of the pixels where ``main`` is kept, makes the views match, and has a confidence above 0.5."""
        return self.confirmation > 0

    @property
    def state(self) -> GuardState:
        """The offset, the roll, and the fractions of pixels that are replaced and that have evidence, for each pair."""
        rows = self.misalignment.detach()
        offset = (rows[:, 0, 0, 0] + rows[:, 0, 0, -1]) / 2
        roll = 0 - slope_of(rows).flatten().atan() * (180 / math.pi)
        # One axis at a time, because the sum of a whole map would overflow in float16.
        replaced, evidence = torch.cat([self.margin <= 0, self.evidence > 0], dim=1).float().mean(3).mean(2).unbind(1)
        return GuardState(offset, roll, replaced, evidence)

    def smooth_error(self, error_of: Callable[[Tensor], Tensor]) -> Tensor:
        """Blend the errors of the two networks, so that both networks and the check receive a gradient."""
        return torch.lerp(error_of(self.fallback), error_of(self.main), soft_step(self.margin))


def _of_main(name: str) -> Any:
    """Return a property that reads and writes an attribute of the main network."""

    def read(guarded: GuardedNetwork) -> Any:
        return getattr(guarded.main, name)

    def write(guarded: GuardedNetwork, value: Any) -> None:
        setattr(guarded.main, name, value)

    return property(read, write)


class GuardedNetwork(StereoNetwork):
    """The network that :func:`supcore.guard` returns. Calling it returns a :class:`GuardedOutput`.

    Attributes:
        main: the network that is guarded. It is shared with the caller, not copied.
        fallback: the robust network whose disparities replace those that fail the check.
        max_disparity: the fallback's search range in pixels; None selects it by :meth:`search_range`.
    """

    image_mean = (0.0, 0.0, 0.0)  # both networks normalize the images themselves
    image_std = (1.0, 1.0, 1.0)

    def __init__(self, main: StereoNetwork, fallback: StereoNetwork, max_disparity: int | None = None) -> None:
        super().__init__()
        self.to(main.device)
        self.main = main
        self.fallback = fallback.to(main.device)
        self.max_disparity = max_disparity
        self.training = main.training

        # The library describes a network, and chooses image sizes and arguments for it, by these attributes.
        sizes = ("fixed_image_size", "smallest_image_side", "padding_remainder")
        description = ("architecture", "family", "year", "license")
        for name in (*sizes, *description, "is_quantized", "takes_generator", "_foreign"):
            setattr(self, name, getattr(main, name))
        self.encoder_stages = [f"main.{stage}" for stage in main.encoder_stages]

    # These attributes of the main network can change. Without its gradients, the guard has none either: those of the
    # fallback alone would overstate the robustness. The fallback and the check always compute in float32.
    options = _of_main("options")
    precision = _of_main("precision")
    target_only = _of_main("target_only")

    def __setstate__(self, state: dict[str, Any]) -> None:
        super().__setstate__(state)
        self._foreign = self.main._foreign

    def search_range(self, width: int) -> int:
        """Return the range of disparities, in pixels, that the fallback searches in images of this width."""
        if self.max_disparity is not None:
            return self.max_disparity
        of_main = getattr(self.main.options, "max_disparity", None)
        if not isinstance(of_main, int | float) or self.main.family == "iterative":
            of_main = RANGE_OF_WIDTH * width
        elif self.fixed_image_size is not None:
            of_main = of_main * width / self.fixed_image_size[1]
        return max(round(of_main), self.fallback.options.max_disparity)

    def forward(self, left: Tensor, right: Tensor, **options: Any) -> Any:
        """Return a :class:`GuardedOutput`. An exported graph returns only the guarded disparity.

        The arguments are those of the main network.
        """
        options.pop("extra_block", None)  # the tracing ONNX exporter would pass a named argument by position
        self._check_pair(left, right)
        output = self._output(left, right, **options)
        return output.disparity if is_exporting() else output  # a file's user must not take `main` for the result

    def estimate(self, left: Tensor, right: Tensor, *, finest_only: bool, **options: Any) -> list[Tensor]:
        """Return a list that contains the guarded disparity."""
        return [self._output(left, right, **options).disparity]

    def _output(self, left: Tensor, right: Tensor, **options: Any) -> GuardedOutput:
        """Realign the views, run both networks on them, and choose between their disparities."""
        height, width = map(int, left.shape[2:])
        with full_precision(left):
            rows = misalignment(left.float(), right.float())
            right = raised(at_least_float32(right), rows).to(right.dtype)
        if torch.is_grad_enabled():
            main = self.main(left, right, **options).disparity
        else:
            main = self.main.predict(left, right, **options)

        with full_precision(left):
            search_range = self.search_range(width)
            fallback = self.fallback(left, right, max_disparity=search_range).disparity
            # A pixel without a valid disparity, such as a "no match" marker, always receives that of the fallback.
            is_valid = (main >= -1) & (main < width)
            main = torch.where(is_valid, main, fallback)
            verdict = check(left.float(), right.float(), main, fallback, search_range)
            margin = torch.where(is_valid, verdict.kept, -1.0)

            # A roll also moves each row sideways, which has added a constant to its disparities.
            from_center = torch.arange(height, device=left.device)[:, None] - (height - 1) / 2
            sideways = slope_of(rows) * from_center
            main = main - sideways
            fallback = fallback - sideways
        return GuardedOutput(
            torch.where(margin > 0, main, fallback),
            main=main,
            fallback=fallback,
            confirmation=torch.where(is_valid, verdict.confirmed, -1.0),
            margin=margin,
            confidence=torch.where(is_valid, verdict.confidence, 0.0),
            evidence=verdict.evidence,
            misalignment=rows.expand_as(main),
        )

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """Return the smooth L1 error, in the form whose gradient reaches both networks and the check."""
        is_known = target > 0
        known = torch.where(is_known, target, 0)
        errors = output.smooth_error(lambda disparity: F.smooth_l1_loss(disparity, known, reduction="none"))
        return (errors * is_known).sum() / is_known.sum().clamp(min=1)

    def guard_identity(self) -> dict[str, Any]:
        """Return what distinguishes the guard's results from those of other guards around the same network."""
        return {
            "version": VERSION,
            "fallback": network_identity(self.fallback)["weights"][:16],
            "max_disparity": self.max_disparity,
            "least_range": self.fallback.options.max_disparity,
        }

    def _complete_options(self) -> None:
        self._foreign.complete_options(self.main)

    def _run(self, left: Tensor, right: Tensor, extra_block: bool, **options: Any) -> list[Tensor]:
        # Each of the two networks resizes and pads the images in its own way.
        self._check_pair(left, right)
        return self.estimate(left, right, **options)


def unguarded(network: StereoNetwork) -> StereoNetwork:
    """Return the main network of a guarded network, and any other network itself."""
    return network.main if isinstance(network, GuardedNetwork) else network


def trained_part(network: StereoNetwork) -> StereoNetwork:
    """Return the part that a training changes: the fallback of a guarded network, and all of any other network."""
    return network.fallback if isinstance(network, GuardedNetwork) else network
