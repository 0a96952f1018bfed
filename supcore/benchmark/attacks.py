"""The perturbations of a benchmark: universal ones, which are the same for all pairs, and those made for each pair.

No two universal ones need have the same period, because a filter against one period is the first defense that anybody
tries. All numbers are those for small images; see :func:`~supcore.benchmark.pairs.affordable` for large ones.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial

import torch
from torch import Tensor

from supcore.attack.optimization import ordered_batches
from supcore.attack.options import PER_IMAGE_ATTACKS, SEARCHED_PAIRS, SupOptions
from supcore.attack.per_image import PerImageAttack
from supcore.attack.per_image_stripes import PerImageStripes
from supcore.attack.stripe_run import predict
from supcore.attack.stripe_search import StripeSearch
from supcore.attack.two_stages import FIRST_SHARE, TwoStageAttack, repeated_down
from supcore.attack.universal import UniversalAttack
from supcore.benchmark.pairs import affordable, image_size_of, spread
from supcore.data.dataset import StereoPair, stack_pairs
from supcore.evaluation.conditions import Batch, Perturb
from supcore.files.package_files import shipped_file
from supcore.metrics import d1_error
from supcore.networks import StereoNetwork
from supcore.perturbation import StereoPerturbation
from supcore.seeding import torch_generator

EPSILON = 0.02
WHOLE = 100_000  # px: a side that is cut down to that of the images
TILE = (48, 48)

# SUPs by gradients: a first stage on each of these tiles, and a second one for the strongest.
TILES = (TILE, (64, 64), (WHOLE, 40), (WHOLE, WHOLE))
SEEDS = (0, 1, 2, 3)  # one for each tile
STEPS = 40  # of both stages together
BATCH = 2
FINALISTS = 5  # of each kind of perturbation, the number that go on to the second stage, or are measured

# Stripes: a search on each of these tiles.
STRIPE_TILES = (TILE, (56, 80), (WHOLE, WHOLE))
STRIPE_PREDICTIONS = 120  # of each search
WITHOUT_GRADIENTS = 3  # times as many predictions where stripes are the only attack on the network itself

# SUPs of the rule `two_stage` on other networks, in resources/benchmark_sups: the network, and the size.
FIXED = {
    "psmnet": "tile96x56",
    "aanet": "tile96x36",
    "raft_stereo": "tile96x48",
    "rtstereonet": "tile64",
    "nvresnet2d": "tile52x76",
}

PATTERNS = 25  # of stripes, on single pairs
APGD = replace(PER_IMAGE_ATTACKS["apgd"], steps=10, restarts=1)
DRAWS = 5  # of a random network, whose mean gradient APGD then follows


# ---- for all pairs ---------------------------------------------------------------------------------------------------
def sups_by_gradients(
    network: StereoNetwork, pairs: Sequence[StereoPair], starts: Sequence[StereoPerturbation] = ()
) -> list[StereoPerturbation]:
    """The strongest SUPs of the first stage, and what the second stage makes of them.

    Args:
        network: in evaluation mode.
        pairs: of one size.
        starts: further perturbations that the second stage may start from, such as stripes.
    """
    optimizer = _Optimizer(network, pairs)
    first_steps = max(1, round(FIRST_SHARE * STEPS))
    first_sups = []
    for tile, seed in zip(TILES, SEEDS, strict=True):
        sup = zero_sup(tile, pairs).to(network.device)
        optimizer.run(UniversalAttack(network, sup), first_steps, seed)
        first_sups.append(sup)

    ranked = sorted([*first_sups, *starts], key=optimizer.error, reverse=True)
    finalists = affordable(FINALISTS, pairs)
    sups = [sup for sup in ranked if sup in first_sups][:finalists]
    for number, start in enumerate(ranked[:finalists]):
        tiles = repeated_down(torch.stack((start.left, start.right)), start.image_size[0])
        sup = StereoPerturbation.from_tiles(tiles[0], tiles[1], start.image_size, EPSILON)
        steps = max(1, STEPS - first_steps)
        optimizer.run(TwoStageAttack(network, sup, steps), steps, seed=len(SEEDS) + number)
        sups.append(sup)
    return sups


class _Optimizer:
    """Runs attacks on the same pairs, whose clean predictions it makes once."""

    def __init__(self, network: StereoNetwork, pairs: Sequence[StereoPair]) -> None:
        self.network = network
        self.left, self.right = stack_pairs(pairs).views(network.device)
        self.batch = affordable(BATCH, pairs)
        self.judged = _searched(pairs)
        batches = zip(self.left.split(self.batch), self.right.split(self.batch), strict=True)
        self.clean = torch.cat([network.predict(left, right) for left, right in batches])

    def run(self, attack: UniversalAttack, steps: int, seed: int) -> None:
        """Take the steps of an attack, which change its SUP."""
        batches = ordered_batches(len(self.left), SupOptions(batch=self.batch, steps=steps, seed=seed))
        for step, images in enumerate(batches, start=1):
            attack.generator = torch_generator(seed, "target noise", step)
            attack.step(self.left[images], self.right[images], clean=[self.clean[images]])

    def error(self, sup: StereoPerturbation) -> float:
        """D1 under a SUP against the clean prediction, in percent, on a few of the pairs."""
        disparity = predict(self.network, 0, *sup(self.left[self.judged], self.right[self.judged]))
        return float(d1_error(disparity, self.clean[self.judged]).mean())


def sups_of_stripes(
    network: StereoNetwork, pairs: Sequence[StereoPair], has_gradient: bool
) -> list[StereoPerturbation]:
    """The strongest plain stripes on each of :data:`STRIPE_TILES`, found by predictions alone; the strongest first.

    Args:
        network: in evaluation mode.
        pairs: of one size; the searches take a few of them.
        has_gradient: without one, the searches are longer.
    """
    searched = [pairs[index].views(network.device) for index in _searched(pairs)]
    predictions = affordable(STRIPE_PREDICTIONS, pairs)
    if not has_gradient:
        predictions *= WITHOUT_GRADIENTS

    searches = []
    for seed, tile in enumerate(STRIPE_TILES):
        search = StripeSearch(partial(predict, network, 0), zero_sup(tile, pairs).to(network.device), searched, seed)
        while search.predictions < predictions:
            search.step()
        searches.append(search)
    searches.sort(key=lambda search: search.best.d1, reverse=True)
    return [search.perturbation for search in searches[: affordable(FINALISTS, pairs)]]


def sup_of_stripes(network: StereoNetwork, pairs: Sequence[StereoPair]) -> StereoPerturbation:
    """The strongest of :func:`sups_of_stripes`."""
    return sups_of_stripes(network, pairs, has_gradient=not network.target_only)[0]


def fixed_sups(image_size: tuple[int, int] = (WHOLE, WHOLE)) -> dict[str, StereoPerturbation]:
    """The SUPs that come with the library, by the networks that they were made on.

    Args:
        image_size: (H, W) of the images that they are for; tiles that are larger are cut down.
    """
    height, width = image_size
    sups = {}
    for network, size in FIXED.items():
        sup = StereoPerturbation.load(shipped_file(f"resources/benchmark_sups/{network}_{size}_norm002.safetensors"))
        left, right = torch.stack((sup.left, sup.right))[..., :height, :width]
        sups[network] = StereoPerturbation.from_tiles(left, right, image_size, EPSILON)
    return sups


def zero_sup(tile: tuple[int, int], pairs: Sequence[StereoPair]) -> StereoPerturbation:
    """A SUP of zeros for some pairs, with a tile that is cut down to their size."""
    height, width = image_size_of(pairs)
    return StereoPerturbation((min(tile[0], height), min(tile[1], width)), (height, width), EPSILON)


def _searched(pairs: Sequence[StereoPair]) -> list[int]:
    """Indices of the few pairs on which perturbations are compared with each other."""
    return spread(range(len(pairs)), affordable(SEARCHED_PAIRS, pairs))


# ---- for each pair ---------------------------------------------------------------------------------------------------
def apgd(network: StereoNetwork, is_random: bool) -> Perturb:
    """Auto-PGD, which follows the gradient of each pair.

    Args:
        network: to attack.
        is_random: whether its predictions differ from call to call. The gradient is then a mean over several.
    """
    options = replace(APGD, draws=DRAWS) if is_random else APGD
    return _for_each_pair(PerImageAttack(network, EPSILON, options))


def stripes(network: StereoNetwork, patterns: int = PATTERNS) -> Perturb:
    """The strongest of some patterns of stripes for each pair, which need no gradient."""
    return _for_each_pair(PerImageStripes(network, EPSILON, patterns, TILE))


def _for_each_pair(attack: PerImageAttack | PerImageStripes) -> Perturb:
    """A per-image attack as a function of a batch, which an evaluation takes."""

    def perturb(batch: Batch) -> tuple[Tensor, Tensor]:
        return attack(batch.left, batch.right, batch.images)

    return perturb
