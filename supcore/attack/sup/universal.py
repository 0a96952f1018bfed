"""One step of the universal attack, on one or several networks."""

import math
from collections.abc import Sequence

import torch
from torch import Tensor

from supcore.attack.attacked_networks import as_networks, own_loss
from supcore.attack.crops import RandomCrops, usable_crop_size
from supcore.attack.options import OPTIMIZERS, REMOVED_OPTIMIZERS, Goal, StepRule, removed_optimizer_text, step_settings
from supcore.attack.sup.step_rules import STEP_RULES, Rule, divide_by_l1_norm
from supcore.errors import SupError
from supcore.metrics import valid_pixels
from supcore.networks import StereoNetwork
from supcore.networks.base import StereoOutput
from supcore.networks.passes import Passes
from supcore.perturbation import StereoPerturbation
from supcore.utils.runtime.device import upload
from supcore.utils.validation.inputs import PairCheck, check_maps

_UNIT = 3.0  # `nearness` measures disparity changes in units of D1's error threshold, 3 px
_WEIGHT_OF_GIVEN_TILES = 4.0  # the velocity is initialized as if this many steps had produced the given tiles


class UniversalAttack:
    """Gradient ascent on one perturbation shared by all images.

    Each step has three parts:

    1. Each network yields a direction, a pair of tiles: the gradient of its loss with respect to the images, averaged
       over all repetitions of the tile. With ``spectral``, the direction is divided by its L1 norm, so that no
       network of an ensemble dominates because of the scale of its loss.
    2. A momentum buffer, the velocity, accumulates the mean direction, as in MI-FGSM (Dong et al., CVPR 2018): velocity
       = momentum · velocity + mean.
    3. The tiles are updated from the velocity, and clipped to ±epsilon.

    ``step_rule`` selects the optimizer that updates the tiles. The default, ``spectral``, converges in few steps. It
    increases disparities, as if the scene were nearer to the camera (see :func:`nearness`). It emphasizes the dominant
    frequencies of the velocity (see :func:`~supcore.attack.sup.step_rules.emphasize_waves`), and sets the tiles to
    epsilon times the sign of the result. ``clip``, the optimizer of the paper that introduced SUPs, maximizes the
    networks' training losses. It clips the image gradient to ±alpha, averages it over the tiles, and adds the velocity.

    With a ``goal``, both optimizers instead minimize the networks' losses against the target disparity.

    Args:
        network: the network to attack, or a sequence of networks to attack together. Their weights and batch-norm
            statistics do not change.
        perturbation: updated in place by :meth:`step`. With ``spectral``, nonzero tiles are first rounded to ±epsilon.
        alpha: the gradient bound of ``clip``, in intensity units. ``spectral`` does not use it.
        generator: a CPU generator for the crops, the target noise, and the random numbers of stochastic networks. It
            may be replaced between steps.
        step_rule: the optimizer. The default is ``spectral``, or ``clip`` if ``alpha`` is set.
        momentum: the decay factor of the velocity, in [0, 1]. The default is 0.95 for ``spectral``, and 0 for
            ``clip``, as in the paper. With ``clip``, an element moves by up to alpha / (1 - momentum).
        goal: the target disparity of a targeted attack. None moves the prediction away from the clean prediction.
        crop_size: (h, w) in pixels of the random crops used in each step, which are cheaper than whole pairs, see
            :class:`~supcore.attack.crops.RandomCrops`. Whole pairs are used if this is None, or if a network has a
            fixed input size.

    Attributes:
        velocity: 2×3×h×w, accumulated directions of the left and the right tile; zero before the first step, unless
            ``spectral`` starts from given tiles.

    Examples:
        >>> from supcore.networks import build_network
        >>> _ = torch.manual_seed(0)
        >>> network = build_network("psmnet", base_channels=4, pooling_sizes=(8, 4, 2, 1), max_disparity=16)
        >>> sup = StereoPerturbation(size=(16, 16), image_size=(32, 64), epsilon=0.02)
        >>> generator = torch.Generator().manual_seed(0)
        >>> attack = UniversalAttack(network, sup)
        >>> left, right = torch.rand(2, 1, 3, 32, 64, generator=generator)
        >>> loss = attack.step(left, right)
        >>> round(float(sup.left.abs().mean()), 4)  # every element is at its bound from the first step
        0.02
    """

    def __init__(
        self,
        network: StereoNetwork | Sequence[StereoNetwork],
        perturbation: StereoPerturbation,
        alpha: float | None = None,
        generator: torch.Generator | None = None,
        step_rule: StepRule | None = None,
        momentum: float | None = None,
        goal: Goal | None = None,
        crop_size: tuple[int, int] | None = None,
    ) -> None:
        step_rule, momentum = step_settings(alpha, step_rule, momentum)
        if step_rule in REMOVED_OPTIMIZERS:
            raise ValueError(f"step_rule: {removed_optimizer_text(step_rule)}")
        if step_rule in OPTIMIZERS and OPTIMIZERS[step_rule].entry_point:
            raise ValueError(f"step_rule {step_rule!r} {OPTIMIZERS[step_rule].entry_point}")
        if step_rule not in STEP_RULES:
            raise ValueError(f"step_rule must be one of {', '.join(STEP_RULES)}, got {step_rule!r}")
        if alpha is None and step_rule != "spectral":
            raise ValueError(f"step_rule {step_rule!r} needs a step size, alpha")
        if alpha is not None and not alpha > 0:
            raise ValueError(f"alpha must be positive, got {alpha}")
        if not 0 <= momentum <= 1:
            raise ValueError(f"momentum must be in [0, 1], got {momentum}")

        self.networks = as_networks(network)
        self.perturbation = perturbation
        self.alpha = math.inf if alpha is None else alpha
        self.generator = generator
        self.step_rule = step_rule
        self.momentum = momentum
        self.goal = goal
        self.crop_size = usable_crop_size(crop_size, self.networks)
        self.velocity = torch.zeros(2, 3, *perturbation.size, device=perturbation.left.device)
        self._passes = [Passes.of(each) for each in self.networks]
        self._clipped_fraction = torch.zeros(())
        self._check_pair = PairCheck()
        if step_rule == "spectral":
            self._start_from_given_tiles()

    @property
    def clipped_fraction(self) -> float:
        """The fraction of gradient elements beyond ±alpha in the last step, over all networks; 0 without ``alpha``.

        Only ``clip`` clips these elements. For ``spectral``, the value is a diagnostic.
        """
        return float(self._clipped_fraction)

    def _rule_of_next_step(self) -> Rule:
        return STEP_RULES[self.step_rule](self.alpha, self.perturbation.epsilon, self.perturbation.size)

    def _start_from_given_tiles(self) -> None:
        """Round the initial tiles to ±epsilon, and initialize the velocity in their direction. Zeros stay zero."""
        sup = self.perturbation
        signs = torch.stack((sup.left, sup.right)).sign()
        sup.left, sup.right = sup.epsilon * signs
        self.velocity = _WEIGHT_OF_GIVEN_TILES * divide_by_l1_norm(signs)

    def step(
        self, left: Tensor, right: Tensor, target: Tensor | None = None, *, clean: Sequence[Tensor] | None = None
    ) -> Tensor:
        """Take one step on a batch.

        Args:
            left: N×3×H×W in [0, 1].
            right: the same shape.
            target: N×1×H×W disparities, shared by all networks. An untargeted step moves the predictions away from this
                map. A targeted step moves them toward this map, instead of toward the disparity computed from ``goal``.
                By default, each network has its own target, see :meth:`clean_targets`.
            clean: each network's N×1×H×W clean prediction, if available. This saves a third of the computation, unless
                ``crop_size`` is set.

        Returns:
            The scalar loss before the update, averaged over the networks.

        Raises:
            SupError: a gradient or a clean prediction is not finite. A step does not wait for a GPU, so after the
                first step, a later step may raise this error instead. Until then, such gradients count as zero.
        """
        self._check_inputs(left, right, target, clean)
        sup = self.perturbation
        rule = self._rule_of_next_step()

        # Treat each crop as a whole image: the tiles start at its top left corner, as they do for every image.
        if self.crop_size is not None:
            crop = RandomCrops(left.shape, self.crop_size, sup.size, self.generator)
            left = crop(left)
            right = crop(right)
            target = None if target is None else crop(target)
            clean = None  # predicting on a crop differs from cropping a prediction, especially at the left edge

        # Compute each network's loss, and its gradients with respect to both images.
        losses = []
        gradients = []
        targets = self.clean_targets(left, right, clean) if target is None else [target] * len(self.networks)
        for passes, network_target in zip(self._passes, targets, strict=True):
            loss, left_and_right = self._loss_and_gradients(passes, left, right, network_target)
            losses.append(loss)
            gradients.append(left_and_right)
        self._clipped_fraction = _share_beyond(self.alpha, gradients)

        # Average the networks' directions. A targeted attack descends the loss instead of ascending it.
        directions = [rule.direction(left_and_right) for left_and_right in gradients]
        direction = sum(directions) / len(directions)
        if self.goal is not None:
            direction = -direction

        # Accumulate the direction in the velocity, update the tiles, and clip them to ±epsilon.
        self.velocity = self.momentum * upload(self.velocity, left.device) + direction
        tiles = upload(torch.stack((sup.left, sup.right)), left.device)
        tiles = rule.next_tiles(tiles, self.velocity)
        sup.left, sup.right = tiles.to(sup.left.device)
        sup.project()
        return torch.stack(losses).mean()

    def _check_inputs(self, left: Tensor, right: Tensor, target: Tensor | None, clean: Sequence[Tensor] | None) -> None:
        self._check_pair(left, right)
        height, width = left.shape[-2:]
        h, w = self.perturbation.size
        if height < h or width < w:
            raise SupError(f"images of {height}x{width} are smaller than the tile, {h}x{w}; choose a smaller tile")
        if target is not None:
            check_maps(image=left[:, :1], target=target)
        if clean is not None:
            for prediction in clean:
                check_maps(image=left[:, :1], clean=prediction)

    @property
    def _ascends_nearness(self) -> bool:
        """Whether the attack maximizes :func:`nearness` instead of the networks' training losses."""
        return self.step_rule == "spectral" and self.goal is None

    @property
    def _is_exact(self) -> bool:
        """Whether the passes keep the networks' precision, as those of ``clip`` do."""
        return self.step_rule != "spectral"

    def clean_targets(self, left: Tensor, right: Tensor, clean: Sequence[Tensor] | None = None) -> list[Tensor]:
        """Compute each network's target, N×1×H×W, from its clean prediction.

        With a ``goal``, the target is the shifted or scaled prediction. Otherwise, ``spectral`` uses the prediction
        itself. ``clip`` adds unit Gaussian noise to the prediction, because the loss would have no gradient
        where prediction and target coincide, as they do at zero perturbation.

        Args:
            left: N×3×H×W in [0, 1].
            right: the same shape.
            clean: N×1×H×W clean prediction of each network, if known.
        """
        if clean is None:
            clean = self._predict(left, right)
        if self.goal is not None:
            return [self.goal.disparity(prediction) for prediction in clean]
        if self._ascends_nearness:
            return list(clean)
        # Use the same noise for all networks, so that differences between gradients are due to the networks alone.
        noise = upload(torch.randn(clean[0].shape, generator=self.generator), clean[0].device)
        return [prediction + noise for prediction in clean]

    def _predict(self, left: Tensor, right: Tensor) -> list[Tensor]:
        """Return each network's clean prediction."""
        predictions = []
        for passes in self._passes:
            predictions.append(passes.predict(left, right, self.generator, exact=self._is_exact))
            passes.require_finite(predictions[-1], is_clean=True)
        return predictions

    def _loss_and_gradients(
        self, passes: Passes, left: Tensor, right: Tensor, target: Tensor
    ) -> tuple[Tensor, list[Tensor]]:
        """Compute the loss under the perturbation, and its gradients, summed over the batch.

        Returns:
            A scalar, and the gradients with respect to the left and the right images, 3×H×W each.
        """

        def loss_of(left: Tensor, right: Tensor) -> Tensor:
            views = self.perturbation(left, right)
            output = passes.output(*views, self.generator, finest_only=self._ascends_nearness, exact=self._is_exact)
            return nearness(output, target) if self._ascends_nearness else own_loss(passes.network, output, target)

        loss, gradients = passes.gradients(loss_of, left, right, exact=self._is_exact)
        return loss, [gradient.sum(dim=0) for gradient in gradients]


def _share_beyond(alpha: float, gradients: Sequence[Sequence[Tensor]]) -> Tensor:
    """Return the fraction of gradient elements beyond ±alpha, averaged over both views and all networks."""
    if alpha == math.inf:
        return torch.zeros(())
    shares = []
    for left_and_right in gradients:
        for gradient in left_and_right:
            shares.append(gradient.abs().gt_(alpha).float().mean())
    return torch.stack(shares).mean()


def nearness(output: StereoOutput, clean: Tensor) -> Tensor:
    """Measure how much the disparities exceed the clean prediction, as if the scene were nearer to the camera.

    This is the mean of log(1 + x) over the valid pixels, where x is the change of a disparity in units of 3 px.

    All pixels are pushed in the same direction, because opposite directions would cancel in a gradient that all images
    share. Disparities are increased, because a decrease is limited by 0. The logarithm favors pixels that have not
    moved yet. Where the disparity decreases, x is used instead of log(1 + x).

    Args:
        output: the output of a network.
        clean: N×1×H×W, pixels. Pixels without a positive value are ignored.

    Examples:
        >>> round(float(nearness(StereoOutput(torch.tensor([10.0, 16.0])), torch.tensor([10.0, 10.0]))), 3)
        0.549
    """
    valid = valid_pixels(clean)

    def gains(disparity: Tensor) -> Tensor:
        change = torch.where(valid, disparity - clean, 0) / _UNIT
        # torch.where evaluates both branches, so the clamp keeps log1p finite in the unused branch. The bound is -0.5
        # and not 0, where every change starts, because PyTorch versions differ in the gradient of a clamp at its bound.
        return torch.where(change >= 0, torch.log1p(change.clamp(min=-0.5)), change)

    return output.smooth_error(gains).sum() / valid.sum().clamp(min=1)
