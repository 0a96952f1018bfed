"""Version 2 of the benchmark's protocol, for ``--protocol 2``: its universal attacks, its pairs and its warnings.

No two attacks need have the same period, because a filter against one period is the first defense that anybody tries.
All numbers are those for small images; see :func:`~supcore.benchmark.pairs.scale_by_image_size` for large ones.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from operator import itemgetter
from pathlib import Path
from typing import Any, cast

import numpy as np
import pandas as pd
import torch
from torch import Tensor

from supcore.attack.options import SEARCHED_PAIRS, SupOptions
from supcore.attack.search_utils import evenly_spaced
from supcore.attack.stripe.resumable_search import predict
from supcore.attack.stripe.stripe_patterns import strongest
from supcore.attack.stripe.stripe_search import StripeSearch, try_patterns
from supcore.attack.sup.optimization import ordered_batches, take_step
from supcore.attack.sup.two_stages import FIRST_SHARE, TwoStageAttack, repeated_down
from supcore.attack.sup.universal import UniversalAttack
from supcore.benchmark.aggregation import ATTACK_NAMES
from supcore.benchmark.attacks import EPSILON, FIXED, TILE, WHOLE, zero_sup
from supcore.benchmark.checks import MOST_ABOVE_WHITE_BOX, MOST_TIMES_WHITE_BOX, _certain_faults, _rough_gradient
from supcore.benchmark.measurements import STRIPES, WHITE_BOX, _controls, _per_image_work, _target, reference_for
from supcore.benchmark.open_data import ATTACKED, _scenes, open_folds
from supcore.benchmark.open_data import IMAGE_SIZE as OPEN_IMAGE_SIZE
from supcore.benchmark.pairs import IMAGE_SIZE, BenchmarkPairs, image_size_of, scale_by_image_size
from supcore.benchmark.progress import PassCost
from supcore.benchmark.result import BenchmarkResult
from supcore.benchmark.run_state import RunState
from supcore.data.dataset import StereoPair, load_pair, stack_pairs
from supcore.evaluation.columns import CLEAN, NOISE
from supcore.evaluation.conditions import Condition, universal
from supcore.evaluation.per_image_errors import evaluate
from supcore.evaluation.sup_names import epsilon_text, size_text
from supcore.metrics import d1_error
from supcore.networks import StereoNetwork
from supcore.perturbation import StereoPerturbation
from supcore.reporting.statistics.summary import summarize
from supcore.utils.files.package_files import shipped_file
from supcore.utils.imports import code_of, is_import_path

# SUPs by gradients: a first stage on each of these tiles, and a second one for the strongest.
TILES = (TILE, (64, 64), (WHOLE, 40), (WHOLE, WHOLE))
SEEDS = (0, 1, 2, 3)  # one for each tile, from which the seed of the benchmark derives others
STEPS = 40  # of both stages together
BATCH = 2
FINALISTS = 5  # of each kind of perturbation, the number that go on to the second stage, or are measured

# Stripes: a search on each of these tiles.
STRIPE_TILES = (TILE, (56, 80), (WHOLE, WHOLE))
STRIPE_PREDICTIONS = 120  # of each search
WITHOUT_GRADIENTS = 3  # times as many predictions where stripes are the only attack on the network itself

# The lead of attacks by gradients over those without, per-image plus universal, in points of D1.
CLEAR_LEAD_OF_GRADIENTS = 33.0  # other networks beyond the two limits: 38 or more, masking: 28 or less
# Where stripes already make most pixels wrong, gradients have no room for such a lead. It is enough if they do so, too.
STRONG_WHITE_BOX = 70.0  # % of D1; masking: 53 or less

COLUMNS = ["source", "size", "n_images", "d1_mean", "d1_ci_low", "d1_ci_high"]
SIZE = size_text(TILE, IMAGE_SIZE)


@dataclass(frozen=True)
class Version2:
    """Takes the place of :class:`supcore.benchmark.universal.UniversalAttacks`, whose methods it has."""

    network: StereoNetwork
    pairs: BenchmarkPairs
    has_gradient: bool
    run: RunState

    def job(self) -> dict[str, Any]:
        """The hash of a user's code, as the checkpoints of this version have it."""
        if self.network.architecture and is_import_path(self.network.architecture):
            with suppress(ImportError, ValueError):  # a class in a notebook has no file
                return {"code": code_of(self.network.architecture)}
        return {}

    def work(self, is_random: bool) -> PassCost:
        """See :func:`work_of`."""
        return work_of(self.pairs, self.has_gradient, is_random)

    def universal(self, numbers: dict[str, float]) -> BenchmarkResult:
        """Run the attacks and return their part of the result."""
        errors = errors_under_universal_attacks(self.network, self.pairs, self.has_gradient, self.run)
        summary = summed_up(errors, made_on=self.network.architecture)
        if self.has_gradient:
            numbers["white_box"] = summary["white_box"]
            numbers["black_box"] = _largest(errors[~errors["source"].isin([CLEAN, NOISE, WHITE_BOX])])
        return cast(BenchmarkResult, summary)

    def beside_per_image(self, by_pair: Mapping[int, float]) -> BenchmarkResult:
        """This version has nothing to add."""
        return {}

    def save_proofs(self, folder: Path) -> None:
        """This version has none."""

    def warnings(self, numbers: Mapping[str, float]) -> list[str]:
        """See :func:`warnings`."""
        return warnings(numbers)


def open_pairs(cache: str | Path | None = None, root: Path | None = None) -> BenchmarkPairs:
    """The pairs of the open leaderboard, with MiddEval3 to optimize on. Both are downloaded at first use.

    Args:
        cache: folder of downloads, as for :func:`~supcore.networks.load_pretrained`.
        root: a folder with your own copies, which take the place of the downloads.

    Raises:
        SupError: a data set cannot be downloaded, or the copy in that folder lacks a scene.
    """
    samples = _scenes(ATTACKED, cache, root)
    attacked = [load_pair(sample, OPEN_IMAGE_SIZE) for sample in samples]
    return replace(open_folds(cache, root), attacked=attacked, attacked_samples=samples)


# ---- attacks ---------------------------------------------------------------------------------------------------------
def sups_by_gradients(
    network: StereoNetwork,
    pairs: Sequence[StereoPair],
    starts: Sequence[StereoPerturbation] = (),
    run: RunState | None = None,
) -> list[StereoPerturbation]:
    """The strongest SUPs of the first stage, and what the second stage makes of them.

    Args:
        network: in evaluation mode.
        pairs: of one size.
        starts: further perturbations that the second stage may start from, such as stripes.
        run: has the seed, and keeps what is finished.
    """
    run = run or RunState()
    optimizer = _Optimizer(network, pairs, run)
    first_sups = []
    for number, (tile, stream) in enumerate(zip(TILES, SEEDS, strict=True), start=1):
        tiles = run.once(f"first stage {number} of {len(TILES)}", partial(optimizer.first_stage, tile, stream))
        first_sups.append(_sup_of(tiles, pairs, network))

    candidates = [*first_sups, *starts]
    errors = run.once("comparison of the first stages", lambda: [optimizer.error(sup) for sup in candidates])
    ranked = sorted(candidates, key=lambda sup: errors[candidates.index(sup)], reverse=True)
    count = scale_by_image_size(FINALISTS, pairs)
    sups = [sup for sup in ranked if sup in first_sups][:count]
    finalists = ranked[:count]
    for number, start in enumerate(finalists):
        second_stage = partial(optimizer.second_stage, start, len(SEEDS) + number)
        tiles = run.once(f"second stage {number + 1} of {len(finalists)}", second_stage)
        sups.append(_sup_of(tiles, pairs, network))
    return sups


def stage_steps() -> tuple[int, int]:
    """The numbers of steps of the first and of the second stage."""
    first_steps = max(1, round(FIRST_SHARE * STEPS))
    return first_steps, max(1, STEPS - first_steps)


class _Optimizer:
    """Runs attacks on the same pairs, whose clean predictions it makes once. Tiles are 2×3×h×w."""

    def __init__(self, network: StereoNetwork, pairs: Sequence[StereoPair], run: RunState) -> None:
        self.network = network
        self.pairs = pairs
        self.run = run
        self.left, self.right = stack_pairs(pairs).views(network.device)
        self.batch = scale_by_image_size(BATCH, pairs)
        self.judged = searched_pairs(pairs)
        self.clean = run.once("clean predictions", self._predict_clean).to(network.device)

    def first_stage(self, tile: tuple[int, int], stream: int) -> Tensor:
        """The tiles after the first stage; ``stream`` is the number of its random numbers."""
        sup = zero_sup(tile, self.pairs).to(self.network.device)
        steps, _ = stage_steps()
        return self._optimized(UniversalAttack(self.network, sup), steps, stream)

    def second_stage(self, start: StereoPerturbation, stream: int) -> Tensor:
        """The tiles that the second stage makes of a perturbation, as tall as the images."""
        tiles = repeated_down(torch.stack((start.left, start.right)), start.image_size[0])
        _, steps = stage_steps()
        attack = TwoStageAttack(self.network, _sup_of(tiles, self.pairs, self.network), steps)
        return self._optimized(attack, steps, stream)

    def error(self, sup: StereoPerturbation) -> float:
        """D1 under a SUP against the clean prediction, in percent, on a few of the pairs."""
        disparity = predict(self.network, self.run.seed, *sup(self.left[self.judged], self.right[self.judged]))
        return float(d1_error(disparity, self.clean[self.judged]).mean())

    def _predict_clean(self) -> Tensor:
        """The disparities of all pairs, N×1×H×W in pixels."""
        disparities = []
        for left, right in zip(self.left.split(self.batch), self.right.split(self.batch), strict=True):
            disparities.append(self.network.predict(left, right))
        return torch.cat(disparities)

    def _optimized(self, attack: UniversalAttack, steps: int, stream: int) -> Tensor:
        """The tiles after the steps of an attack."""
        seed = self.run.seed_of(stream)
        batches = ordered_batches(len(self.left), SupOptions(batch=self.batch, steps=steps, seed=seed))
        for step, images in enumerate(batches, start=1):
            take_step(attack, seed, step, self.left[images], self.right[images], [self.clean[images]])
        return torch.stack((attack.perturbation.left, attack.perturbation.right))


def sups_of_stripes(
    network: StereoNetwork, pairs: Sequence[StereoPair], has_gradient: bool, run: RunState | None = None
) -> list[StereoPerturbation]:
    """The strongest plain stripes on each of :data:`STRIPE_TILES`, found by predictions alone; the strongest first.

    Args:
        network: in evaluation mode.
        pairs: of one size; the searches take a few of them.
        has_gradient: without one, the searches are longer.
        run: has the seed, and keeps what is finished.
    """
    run = run or RunState()
    searched = [pairs[index].views(network.device) for index in searched_pairs(pairs)]
    predictions = stripe_predictions(pairs, has_gradient)

    def strongest_stripes(tile: tuple[int, int], stream: int) -> tuple[float, Tensor]:
        sup = zero_sup(tile, pairs).to(network.device)
        search = StripeSearch(partial(predict, network, run.seed), sup, searched, run.seed_of(stream))
        best = strongest(list(try_patterns(search, predictions)))
        return best.d1, torch.stack((sup.left, sup.right))

    results = []
    for stream, tile in enumerate(STRIPE_TILES):
        name = f"stripes {stream + 1} of {len(STRIPE_TILES)}"
        results.append(run.once(name, partial(strongest_stripes, tile, stream)))
    results.sort(key=itemgetter(0), reverse=True)
    return [_sup_of(tiles, pairs, network) for _, tiles in results[: scale_by_image_size(FINALISTS, pairs)]]


def stripe_predictions(pairs: Sequence[StereoPair], has_gradient: bool) -> int:
    """The number of predictions that one search among stripes may take."""
    return scale_by_image_size(STRIPE_PREDICTIONS, pairs) * (1 if has_gradient else WITHOUT_GRADIENTS)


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


def _sup_of(tiles: Tensor, pairs: Sequence[StereoPair], network: StereoNetwork) -> StereoPerturbation:
    """The SUP for some pairs that has 2×3×h×w tiles, on the device of a network."""
    return StereoPerturbation.from_tiles(tiles[0], tiles[1], image_size_of(pairs), EPSILON).to(network.device)


def searched_pairs(pairs: Sequence[StereoPair]) -> list[int]:
    """Indices of the few pairs on which perturbations are compared with each other."""
    return evenly_spaced(range(len(pairs)), scale_by_image_size(SEARCHED_PAIRS, pairs))


# ---- errors and warnings ---------------------------------------------------------------------------------------------
def errors_under_universal_attacks(
    network: StereoNetwork, pairs: BenchmarkPairs, has_gradient: bool, run: RunState | None = None
) -> pd.DataFrame:
    """Errors on clean images, under random noise, and under each universal perturbation.

    Args:
        network: in evaluation mode.
        pairs: to make perturbations on, and to measure them on.
        has_gradient: without one, SUPs made on the network stay zero.
        run: has the seed, and keeps what is finished.

    Returns:
        One row for each perturbation, with ``source``, ``size``, ``n_images``, and the mean D1 in percent with its
        interval: ``d1_mean``, ``d1_ci_low`` and ``d1_ci_high``.
    """
    run = run or RunState()
    image_size = image_size_of(pairs.tested)
    sups = list(fixed_sups(image_size).items())
    stripes = sups_of_stripes(network, pairs.attacked, has_gradient, run)
    sups += [(STRIPES, sup) for sup in stripes]
    zero = zero_sup(TILE, pairs.tested)
    if has_gradient:
        for sup in sups_by_gradients(network, pairs.attacked, starts=stripes[:1], run=run):
            sups.append((WHITE_BOX, sup))
    elif not network.target_only:
        # An attack that follows a gradient of zero leaves the SUP as it begins.
        sups.append((WHITE_BOX, zero))

    epsilon = epsilon_text(EPSILON)
    conditions = _controls(network, pairs.tested, run.seed)
    for number, (source, sup) in enumerate(sups):
        perturb = universal(sup.to(network.device))
        conditions.append(Condition(source, size_text(sup.size, image_size), epsilon, str(number), perturb))

    def measure() -> dict[Any, list[Any]]:
        records = evaluate(_target(network, pairs.tested), conditions)
        table = summarize(records.assign(seed=pd.to_numeric(records["seed"])))
        return table.loc[table["reference"] == reference_for(pairs.tested), COLUMNS].to_dict("list")

    return pd.DataFrame(run.once("errors under universal perturbations", measure))


def work_of(pairs: BenchmarkPairs, has_gradient: bool, is_random: bool) -> PassCost:
    """The work of all attacks, to tell how long they take."""
    searched = len(searched_pairs(pairs.attacked))
    finalists = scale_by_image_size(FINALISTS, pairs.attacked)
    per_image = _per_image_work(pairs.tested, has_gradient, is_random)

    # By predictions alone: the searches, the errors under controls, fixed SUPs and stripes, and the single pairs.
    searches = len(STRIPE_TILES)
    predictions = searches * (searched + stripe_predictions(pairs.attacked, has_gradient))
    predictions += len(pairs.tested) * (2 + len(FIXED) + min(finalists, searches))
    predictions += int(per_image.predictions)
    if not has_gradient:
        return PassCost(predictions)

    # Both stages, with the clean predictions before them, the comparison between them, and their errors.
    first_stages = len(TILES)
    second_stages = min(finalists, first_stages + 1)
    first_steps, second_steps = stage_steps()
    batch = min(scale_by_image_size(BATCH, pairs.attacked), len(pairs.attacked))
    gradients = batch * (first_stages * first_steps + second_stages * second_steps)
    predictions += len(pairs.attacked) + searched * (first_stages + 1)
    predictions += len(pairs.tested) * (min(finalists, first_stages) + second_stages)
    return PassCost(predictions, gradients + per_image.gradients)


def summed_up(errors: pd.DataFrame, made_on: str | None = None) -> dict[str, Any]:
    """The errors under universal perturbations in a few numbers, see :func:`supcore.benchmark.benchmark`.

    Args:
        errors: from :func:`errors_under_universal_attacks`.
        made_on: a fixed SUP with this name does not count as transferred, because it was made on the same architecture.
    """
    attacks = errors[~errors["source"].isin([CLEAN, NOISE])]
    transferred = attacks[~attacks["source"].isin([WHITE_BOX, STRIPES, made_on])]
    worst = attacks.sort_values("d1_mean", kind="stable").iloc[-1]
    interval = [worst["d1_ci_low"], worst["d1_ci_high"]]
    return {
        "worst": float(worst["d1_mean"]),
        # A few images may have no interval.
        "worst_ci": None if np.isnan(interval).any() else [float(limit) for limit in interval],
        "worst_is": "lower bound",
        "worst_attack": f"{attack_name(worst['source'])}, {worst['size']}",
        "worst_source": worst["source"],
        "worst_size": worst["size"],
        "clean": _largest(errors[errors["source"] == CLEAN]),
        "noise": _largest(errors[errors["source"] == NOISE]),
        "white_box": _largest(errors[errors["source"] == WHITE_BOX]),
        "transfer": float(transferred["d1_mean"].mean()),
        "waves": _largest(errors[errors["source"] == STRIPES]),
        "n_images": int(worst["n_images"]),
        "n_sups": len(attacks),
    }


def attack_name(source: str) -> str:
    """A source of perturbations in words."""
    return ATTACK_NAMES.get(source, f"SUP of {source}")


def _largest(errors: pd.DataFrame) -> Any:
    """The largest mean D1 of some rows; None if there are none."""
    return float(errors["d1_mean"].max()) if len(errors) else None


def warnings(numbers: Mapping[str, float]) -> list[str]:
    """What is wrong, and what to do: a sentence for each check that a network fails.

    Args:
        numbers: those of :func:`supcore.benchmark.checks.warnings_of`, with ``white_box`` and ``black_box``: the
            largest D1 under a SUP made by the network's gradients, and under any other universal perturbation.

    Examples:
        >>> warnings({"change_again": 0.0, "change_by_a_view": 60.0})
        []
    """
    sentences = _certain_faults(numbers)
    if not numbers.get("largest_gradient"):
        return sentences

    white_box = numbers.get("white_box", 0.0)
    black_box = numbers.get("black_box", 0.0)
    if black_box > MOST_TIMES_WHITE_BOX * white_box + MOST_ABOVE_WHITE_BOX:
        sentences.append(
            f"weak white-box attack: stripes or a transferred SUP reach {black_box:.1f} %, and SUPs made by its "
            f"gradients only {white_box:.1f} %. Attack a smoother substitute, which may do more than both."
        )

    # A gradient that leads to strong attacks needs no further check. On photographs, the gradient of a sound network
    # may be large on few pixels, and turn with every gray level.
    lead = numbers.get("lead_of_gradients", 0.0)
    if lead + white_box - black_box > CLEAR_LEAD_OF_GRADIENTS or white_box > STRONG_WHITE_BOX:
        return sentences
    return sentences + _rough_gradient(numbers)
