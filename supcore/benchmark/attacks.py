"""The benchmark's perturbation bound, its fixed transfer SUPs, and its per-image attacks."""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial

from torch import Tensor

from supcore.attack.image_specific.per_image import PerImageAttack
from supcore.attack.image_specific.per_image_stripes import PerImageStripes
from supcore.attack.options import PER_IMAGE_ATTACKS
from supcore.benchmark.pairs import image_size_of
from supcore.benchmark.progress import PassCost
from supcore.benchmark.run_state import RunState
from supcore.data.dataset import StereoPair
from supcore.evaluation.conditions import Batch, Perturb
from supcore.networks import StereoNetwork
from supcore.perturbation import StereoPerturbation

EPSILON = 0.02
# The epsilons at which the worst error is measured: the paper's values that exceed one gray level.
EPSILONS = (0.005, 0.01, EPSILON)
TILE = (48, 48)

# The fixed transfer SUPs in resources/benchmark_sups: source network and tile size.
FIXED = {
    "psmnet": "tile96x56",
    "aanet": "tile96x36",
    "raft_stereo": "tile96x48",
    "rtstereonet": "tile64",
    "nvresnet2d": "tile52x76",
}

PATTERNS = 25  # the number of stripe patterns in the per-image attack
APGD = replace(PER_IMAGE_ATTACKS["apgd"], steps=10, restarts=1)
LONGER = 5  # multiplies the number of Auto-PGD steps if Auto-PGD does not clearly outperform stripes
DRAWS = 5  # the number of passes over which Auto-PGD averages the gradient of a stochastic network


def zero_sup(tile: tuple[int, int], pairs: Sequence[StereoPair]) -> StereoPerturbation:
    """Create an all-zero SUP for the pairs, with the tile size limited to their image size."""
    height, width = image_size_of(pairs)
    return StereoPerturbation((min(tile[0], height), min(tile[1], width)), (height, width), EPSILON)


def apgd(network: StereoNetwork, is_random: bool, run: RunState, is_longer: bool = False) -> Perturb:
    """Return a function that attacks each pair of a batch with Auto-PGD.

    Args:
        network: the network to attack.
        is_random: whether the network is stochastic. The gradient is then averaged over several passes.
        run: provides the seed, and caches finished results.
        is_longer: multiply the number of steps by :data:`LONGER`.
    """
    options = replace(APGD, draws=DRAWS) if is_random else APGD
    if is_longer:
        options = replace(options, steps=LONGER * options.steps)
    attack = PerImageAttack(network, EPSILON, options, run.seed)
    return _for_each_pair("longer Auto-PGD" if is_longer else "Auto-PGD", attack, run)


def apgd_work(is_random: bool) -> PassCost:
    """Return the numbers of forward and backward passes that :func:`apgd` needs for one pair."""
    return PassCost(predictions=1, gradients=(APGD.steps + 1) * (DRAWS if is_random else 1))


def stripes(network: StereoNetwork, patterns: int, run: RunState) -> Perturb:
    """Return a gradient-free attack that selects the strongest of ``patterns`` stripe patterns for each pair."""
    attack = PerImageStripes(network, EPSILON, patterns, TILE, run.seed)
    return _for_each_pair("stripes", attack, run)


def _for_each_pair(name: str, attack: PerImageAttack | PerImageStripes, run: RunState) -> Perturb:
    """Wrap a per-image attack as the ``perturb`` function of an evaluation, with its results cached in ``run``."""

    def perturb(batch: Batch) -> tuple[Tensor, Tensor]:
        pairs = ", ".join(str(image + 1) for image in batch.images)
        attacked = partial(attack, batch.left, batch.right, batch.images)
        left, right = run.once(f"{name} on single pairs ({pairs})", attacked)
        return left.to(batch.left.device), right.to(batch.left.device)

    return perturb
