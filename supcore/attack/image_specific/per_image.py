"""Attacks that optimize a separate perturbation for every stereo pair.

The module implements the fast gradient sign method with its iterative, momentum and diverse-input variants, applied to
both views as in "Stereopagnosia" (Wong et al., AAAI 2021), and projected gradient descent (PGD, Madry et al., ICLR
2018), optionally with Auto-PGD's step sizes or CosPGD's pixel weights. It also offers a gradient-free stripe search.
"""

from collections.abc import Callable, Collection, Sequence
from functools import partial

import torch
from torch import Tensor

from supcore.attack.attacked_networks import check_gradients
from supcore.attack.image_specific.apgd import ascend
from supcore.attack.image_specific.bounds import BOUNDS
from supcore.attack.image_specific.objective import Objective
from supcore.attack.image_specific.per_image_stripes import PerImageStripes
from supcore.attack.options import PGD_PATH, PGD_STEP, Goal, PerImageOptions
from supcore.attack.sup.step_rules import divide_by_l1_norm
from supcore.networks import StereoNetwork
from supcore.networks.passes import Passes
from supcore.utils.runtime.device import upload
from supcore.utils.runtime.seeding import torch_generator
from supcore.utils.validation.inputs import PairCheck, check_maps

PUBLISHED_ALPHA = {0.02: 2e-3, 0.01: 2.5e-4, 0.005: 1.25e-4, 0.002: 5e-5}
PUBLISHED_STEPS = 40

Views = tuple[Tensor, Tensor]
Progress = Callable[[int, Tensor], object]


def published_alpha(epsilon: float) -> float:
    """Return the step size of "Stereopagnosia" for the four epsilons in that paper, and epsilon / 40 otherwise.

    That paper also uses epsilon / 40, except for its largest epsilon: 40 steps in one direction just reach epsilon.

    Examples:
        >>> published_alpha(0.01), published_alpha(0.04)
        (0.00025, 0.001)
    """
    return PUBLISHED_ALPHA.get(epsilon, epsilon / 40)


def step_length(options: PerImageOptions, epsilon: float) -> float:
    """Return the step size of an iterative attack, in intensity units.

    With 40 or more steps, the attacks in ``PER_IMAGE_ATTACKS`` use their published step size. With fewer steps, the
    step size grows to still reach epsilon. A custom ``alpha_of_epsilon`` or ``path_of_epsilon`` is not adjusted.

    Examples:
        >>> [step_length(PerImageOptions(steps=steps), epsilon=0.02) for steps in (10, 40, 200)]
        [0.008, 0.002, 0.002]
    """
    share, path = options.alpha_of_epsilon, options.path_of_epsilon
    steps_up_to_published = min(options.steps, PUBLISHED_STEPS)
    if (share, path) == (PGD_STEP, PGD_PATH):
        return PGD_PATH / steps_up_to_published * epsilon
    # A custom `path_of_epsilon` overrides PGD's default step size, which remains set after `dataclasses.replace`.
    if share is not None and (share != PGD_STEP or path is None):
        return share * epsilon
    if path is not None:
        return path / options.steps * epsilon
    return published_alpha(epsilon) * (PUBLISHED_STEPS / steps_up_to_published)


class PerImageAttack:
    """Perturbs each stereo pair separately, by maximizing the network's loss or by searching for stripe patterns.

    The result for a pair does not depend on its batch, up to rounding: each pair follows its own gradient, and its
    random numbers depend on the seed and its index. Stochastic networks receive one pair at a time, because they sample
    random numbers for a whole batch.

    Args:
        network: the network to attack. Its weights and batch-norm statistics do not change.
        epsilon: bound of the perturbation, in intensity units, in (0, 1]. By default it bounds every element; see
            ``norm`` of :class:`PerImageOptions`.
        options: an entry of ``PER_IMAGE_ATTACKS``, or custom options.
        seed: the seed of all random numbers, except for those of networks that accept no generator.
        goal: the target of a targeted attack, as for :class:`~supcore.attack.UniversalAttack`. None moves the
            prediction away from the clean prediction. Pairs without any positive target disparity are not attacked. The
            stripe search does not support a goal.

    Examples:
        >>> from supcore.attack import PER_IMAGE_ATTACKS
        >>> from supcore.networks import build_network
        >>> _ = torch.manual_seed(0)  # some random initializations yield a zero gradient
        >>> network = build_network("psmnet", base_channels=4, pooling_sizes=(8, 4, 2, 1), max_disparity=16)
        >>> attack = PerImageAttack(network, epsilon=0.02, options=PER_IMAGE_ATTACKS["fgsm"])
        >>> left, right = torch.rand(2, 1, 3, 32, 64, generator=torch.Generator().manual_seed(0))
        >>> perturbed_left, perturbed_right = attack(left, right, images=[0])
        >>> round(float((perturbed_left - left).abs().max()), 4)
        0.02
    """

    def __init__(
        self,
        network: StereoNetwork,
        epsilon: float,
        options: PerImageOptions,
        seed: int = 0,
        goal: Goal | None = None,
    ) -> None:
        if not 0 < epsilon <= 1:
            raise ValueError(f"epsilon must be in (0, 1], got {epsilon}")
        if options.stripes and goal is not None:
            raise ValueError(
                f"a stripe search cannot be targeted ({goal}); remove the goal, or choose a gradient-based attack"
            )
        if not options.stripes:
            check_gradients(network)
        self.network = network
        self.epsilon = epsilon
        self.alpha = step_length(options, epsilon)
        self.options = options
        self.seed = seed
        self.goal = goal
        self._passes = Passes.of(network)
        self._bound = BOUNDS[options.norm](epsilon)
        self._check_pair = PairCheck()

    def __call__(self, left: Tensor, right: Tensor, images: Sequence[int], target: Tensor | None = None) -> Views:
        """Perturb a batch of pairs.

        Args:
            left: N×3×H×W in [0, 1].
            right: the same shape.
            images: the N indices of the pairs in their dataset.
            target: N×1×H×W disparities in pixels; values <= 0 are ignored. An untargeted attack moves the prediction
                away from this map; the published attacks use the ground truth. The default is the clean prediction, to
                which gradient-based attacks add unit Gaussian noise. A targeted attack moves the prediction toward this
                map, instead of toward the disparity computed from ``goal``.

        Returns:
            The perturbed pairs, within epsilon of the clean pairs and in [0, 1].
        """
        last = self.options.steps
        return self.snapshots([last], left, right, images, target)[last]

    def snapshots(
        self, steps: Collection[int], left: Tensor, right: Tensor, images: Sequence[int], target: Tensor | None = None
    ) -> dict[int, Views]:
        """Perturb a batch of pairs, and return the intermediate results after the given steps.

        The snapshots show whether the attack has converged. Taking snapshots does not change the final result.

        Args:
            steps: step numbers from 1 to ``options.steps``. For the stripe search, a step is one pattern.
            left: see :meth:`__call__`.
            right: see :meth:`__call__`.
            images: see :meth:`__call__`.
            target: see :meth:`__call__`.

        Returns:
            The perturbed pairs by step number, in ascending order.
        """
        if not steps or min(steps) < 1 or max(steps) > self.options.steps:
            raise ValueError(f"snapshots must be after steps 1 to {self.options.steps}, got {sorted(steps)}")
        self._check_pair(left, right)
        if target is not None:
            check_maps(image=left[:, :1], target=target)
        if len(images) != len(left):
            raise ValueError(f"there are {len(left)} pairs, but {len(images)} image indices")

        if self.options.stripes:
            return self._striped(steps, left, right, images, target)

        clean = torch.stack((left, right), dim=1)  # N×2×3×H×W

        def of_batch(places: Sequence[int]) -> list[dict[int, Tensor]]:
            part = slice(places[0], places[-1] + 1)
            perturbed = self._perturb(steps, clean[part], images[part], None if target is None else target[part])
            of_pairs = []
            for number in range(len(places)):
                of_pairs.append({step: pairs[number] for step, pairs in perturbed.items()})
            return of_pairs

        with self._passes as passes:
            by_pair = passes.gradient_batches(left).map(of_batch, range(len(left)))

        snapshots = {}
        for step in sorted(steps):
            pairs = torch.stack([of_pair[step] for of_pair in by_pair])
            snapshots[step] = (pairs[:, 0], pairs[:, 1])
        return snapshots

    # ---- stripes -----------------------------------------------------------------------------------------------------
    def _striped(
        self, steps: Collection[int], left: Tensor, right: Tensor, images: Sequence[int], target: Tensor | None
    ) -> dict[int, Views]:
        """For each n in ``steps``, return the pairs perturbed by the strongest of the first n stripe patterns."""
        snapshots = {}

        def keep(number: int, striped_left: Tensor, striped_right: Tensor) -> None:
            if number in steps:
                snapshots[number] = (striped_left, striped_right)

        attack = PerImageStripes(self.network, self.epsilon, max(steps), seed=self.seed)
        attack(left, right, images, target, keep)
        return snapshots

    # ---- gradients ---------------------------------------------------------------------------------------------------
    def _perturb(
        self, steps: Collection[int], clean: Tensor, images: Sequence[int], target: Tensor | None
    ) -> dict[int, Tensor]:
        """Return the perturbed N×2×3×H×W pairs after each of ``steps``, using the best restart for each pair."""
        generators = [torch_generator(self.seed, "per-image attack", image) for image in images]
        if target is None:
            target = self._target(clean, generators)
        objective = Objective(self._passes, target, images, generators, self.options, towards=self.goal is not None)

        restarts = []
        for _ in range(self.options.restarts):
            snapshots: dict[int, Tensor] = {}
            self._run(clean, objective, partial(_keep, snapshots, steps))
            restarts.append(snapshots)

        # Select the restart for the last step first, so that its random numbers do not depend on the other snapshots.
        strongest = {}
        for step in sorted(steps, reverse=True):
            strongest[step] = _strongest([snapshots[step] for snapshots in restarts], objective)
        return strongest

    def _target(self, clean: Tensor, generators: Sequence[torch.Generator]) -> Tensor:
        """Return the disparity of ``goal``, or without a goal, the clean prediction plus unit Gaussian noise.

        The noise of each pair is sampled from that pair's generator.
        """
        left, right = clean.unbind(1)
        prediction = self._passes.predict(left, right, generators[0])
        self._passes.require_finite(prediction, is_clean=True)
        if self.goal is not None:
            return self.goal.disparity(prediction)
        shape = (1, *prediction.shape[1:])
        noise = torch.cat([torch.randn(shape, generator=generator) for generator in generators])
        return prediction + upload(noise, prediction.device)

    def _run(self, clean: Tensor, objective: Objective, progress: Progress) -> None:
        """Run all steps of one restart, and pass the perturbed pairs to ``progress`` after each step."""
        views = clean
        if self.options.random_start:
            views = self._random_start(clean, objective.generators)

        if self.options.adaptive:
            ascend(
                views,
                self.options.steps,
                self.epsilon,
                objective.gradients,
                objective.losses,
                project=partial(self._bound.project, clean=clean),
                direction=self._bound.direction,
                progress=progress,
            )
            return

        velocity = torch.zeros_like(clean)
        for step in range(1, self.options.steps + 1):
            _, gradients = objective.gradients(views)
            # Normalize the gradient of each view separately.
            directions = divide_by_l1_norm(gradients.flatten(0, 1)).view_as(gradients)
            velocity = self.options.momentum * velocity + directions
            views = self._bound.project(views + self.alpha * self._bound.direction(velocity), clean)
            progress(step, views)

    def _random_start(self, clean: Tensor, generators: Sequence[torch.Generator]) -> Tensor:
        """Add uniform noise within ±epsilon to the pairs, using a separate generator for each pair."""
        uniform = torch.stack([torch.rand(clean.shape[1:], generator=generator) for generator in generators])
        noise = self.epsilon * (2 * upload(uniform, clean.device) - 1)
        return self._bound.project(clean + noise, clean)


def _keep(snapshots: dict[int, Tensor], steps: Collection[int], step: int, views: Tensor) -> None:
    """Store ``views`` in ``snapshots`` if ``step`` is one of the requested ``steps``."""
    if step in steps:
        snapshots[step] = views


def _strongest(restarts: Sequence[Tensor], objective: Objective) -> Tensor:
    """For each of N pairs, return the result of the restart with the highest loss.

    Args:
        restarts: the N×2×3×H×W views of each restart.
        objective: computes the losses.
    """
    if len(restarts) == 1:
        return restarts[0]
    with torch.no_grad():
        losses = torch.stack([objective.losses(views) for views in restarts])
    best_restart = losses.argmax(dim=0)
    pairs = torch.arange(len(best_restart), device=best_restart.device)
    return torch.stack(list(restarts))[best_restart, pairs]
