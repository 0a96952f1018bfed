"""The benchmark's entry point: attack a network, check that the attacks are reliable, and summarize the results."""

import hashlib
import json
import math
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import pandas as pd
import torch
from torch.utils.data import Dataset

from supcore.attack.options import check_breadth, default_breadth
from supcore.benchmark import checks
from supcore.benchmark.aggregation import remove_intervals
from supcore.benchmark.attacks import EPSILON
from supcore.benchmark.full_resolution import whole_scene_errors
from supcore.benchmark.measurements import (
    APGD,
    STRIPES,
    clean_sample,
    errors_under_longer_attack,
    errors_under_single_attacks,
    reference_for,
    single_pairs,
)
from supcore.benchmark.network_names import origin_name, retraining
from supcore.benchmark.open_data import IDENTITY as OPEN_DATA
from supcore.benchmark.pairs import BenchmarkPairs, digest_of, divided, scale_by_image_size, street_scenes
from supcore.benchmark.pool import given_entries
from supcore.benchmark.progress import PassCost, Progress, counting_passes
from supcore.benchmark.result import BenchmarkResult
from supcore.benchmark.run_state import RunState, refuse_retired_run
from supcore.benchmark.universal import UniversalAttacks
from supcore.benchmark.version import PROTOCOL, VERSION, check_protocol
from supcore.data.dataset import stack_pairs
from supcore.data.given_pairs import GivenPairs, doubt_pairs, given_pairs
from supcore.errors import NotFiniteError, SupError
from supcore.evaluation.disparity_range import check_range
from supcore.evaluation.predictions import judge_matcher
from supcore.evaluation.sup_names import epsilon_text
from supcore.networks import StereoNetwork
from supcore.networks.base import precision_of
from supcore.networks.guard.drifted_pairs import checking_pairs_for
from supcore.networks.guard.network import unguarded
from supcore.networks.passes import Passes, frozen
from supcore.networks.passes.precision import reported_precision
from supcore.networks.spec.architecture import Architecture
from supcore.networks.spec.bare_modules import check_network
from supcore.networks.spec.origin_and_options import WeightsOrigin, origin_of
from supcore.utils.files.private_paths import without_private_paths
from supcore.utils.plain_numbers import to_builtin
from supcore.utils.process.default_device import cpu_as_default
from supcore.utils.runtime.device import forked_random_state, seed_everything
from supcore.utils.runtime.resume import OWN_CODE_KEY, network_identity
from supcore.utils.runtime.stage_versions import versions_of
from supcore.utils.validation.limits import MOST_EFFORT, check_limit
from supcore.utils.validation.plausibility import FailedCheck, noting_doubts, report_failed_checks

CHECKED_PAIRS = 4


@cpu_as_default()
def benchmark(
    network: StereoNetwork,
    pairs: Sequence[Any] | Dataset[Any] | BenchmarkPairs | None = None,
    *,
    read: Callable[[Any], Sequence[Any]] | None = None,
    name: str = "",
    weights: str | None = None,
    progress: Callable[[str], object] = lambda stage: None,
    seed: int = 0,
    checkpoint: str | Path | None = None,
    log: Callable[[str], object] | None = None,
    protocol: int = PROTOCOL,
    effort: float = 1.0,
    breadth: int | None = None,
    pool: Sequence[str | Path] = (),
    proofs: str | Path | None = None,
) -> BenchmarkResult:
    """Attack a stereo network, or a defense around one, and check whether the attacks can be trusted.

    Every network is tested with stripes and with a pool of the strongest known perturbations. A network with gradients
    is also attacked with white-box SUPs and with per-image Auto-PGD. The strongest attack is continued: for one
    round above 50 %, and otherwise until it stops growing. All attacks change pixel values by at most 0.02.

    Args:
        network: the network to test. Its weights and batch-norm statistics do not change.
        pairs: a list or a dataset of your own pairs, as for :func:`~supcore.make_sup`. Perturbations are optimized on
            the first half and evaluated on the second half. The default is the demo's street scenes.
        read: maps each item to ``(left, right)`` or ``(left, right, disparity)``, if the items have another form.
        name: the name of the network in the result; by default, the name of its architecture or class.
        weights: the name of its weights in the result.
        progress: called with the name of each stage when it begins.
        seed: the seed of the attacks and of the noise. The pairs do not depend on it.
        checkpoint: a file that stores the attacks' progress, so that an interrupted call can resume and produce the
            same result. It is ignored if the network, the pairs or the seed differ. Delete it afterwards.
        log: called with lines about the expected time and the progress. A terminal shows a progress bar instead.
        protocol: the protocol version that you expect. A release runs only its newest version, and refuses any other.
        effort: a factor that scales the number of passes of the universal attacks. Below 1, the result is a
            quick trial, which is not ranked.
        breadth: the effort of the continued attack, see :class:`~supcore.attack.SupOptions`. From 2, the whole pool is
            also evaluated. None selects 1 on a CPU, and 2 on a GPU.
        pool: additional perturbations to try, as files or folders.
        proofs: a folder in which to save the strongest perturbations.

    Returns:
        A dictionary of plain values, as ``supcore benchmark`` writes it. Errors are D1 in percent against ground truth,
        or against the clean prediction if there is no ground truth (``reference``). Such a result is not ranked.

        - ``worst``: the largest error under any universal perturbation that was tried, which is a lower bound on the
          worst case (``worst_is``). ``worst_ci`` is its 95 % interval over images. ``worst_attack`` describes the
          attack in words, and ``worst_source`` and ``worst_size`` identify it in machine-readable form;
        - ``found``: the worst error without the pool;
        - ``found_blind``: the error under the stripes or the white-box SUP, whichever was stronger on the training
          pairs, so that the test pairs play no part in its selection;
        - ``worst_as_newcomer``: the worst error without stored perturbations that may have been optimized on these
          weights, with its interval ``worst_as_newcomer_ci``. A leaderboard ranks this error;
        - ``convergence``: ``decided`` if the error exceeds 50 %, ``converged`` if it has stopped growing, ``growing``
          if the limit on the steps ended the attack, and None if no gradient could continue it;
        - ``ascent``: the ``steps`` and ``starts`` of ``multistart`` in all folds, and its largest ``batch``;
        - ``proofs``: for each fold, the ``file`` of the strongest perturbation, and its ``d1`` and ``bad1``;
        - ``curve``: for each ``epsilon`` of 0.005, 0.01 and 0.02, its ``worst``, ``worst_ci`` and ``proofs``;
        - ``pool``: ``measured`` if the whole pool was evaluated at 0.02, or ``raced`` if it was screened, which may
          miss its strongest perturbation;
        - ``constant``: the error of the best constant disparity map;
        - ``clean`` and ``noise``: the errors without a perturbation (None without ground truth), and under noise;
        - ``clean_bad1`` and ``worst_bad1``: the percentages of errors above 1 px;
        - ``clean_sample``: only without ground truth, some clean disparities in encoded form. From these, a leaderboard
          states how much the clean predictions of its networks differ;
        - ``white_box``: the largest error under a white-box SUP; None for a network without gradients;
        - ``transfer``: the mean error under the SUPs optimized on other networks;
        - ``waves``: the error under the strongest universal stripes;
        - ``scene_stripes``: the error under the stripes that follow the scene;
        - ``per_image``: the error under the stronger of per-image Auto-PGD and stripes, on only ``per_image_pairs`` of
          the pairs. Compare it with ``worst_on_per_image_pairs``. ``per_image_bound`` covers all pairs, using the
          strongest attack on each pair;
        - ``whole_clean`` and ``whole_attacked``: only for the open leaderboard, the errors at the scenes' original
          size, clean and under the ``proofs``, which are not optimized at that size. None if the network rejects it;
        - ``warnings``: reasons why the errors may be underestimated, with remedies; empty if no check fails;
        - ``doubts``: failed plausibility checks of the network's output or range, if any, see
          :mod:`supcore.utils.validation.plausibility`;
        - ``weights``, ``weights_hash`` and ``options``: the name of the weights, a hash of their values, and the
          options of the network;
        - ``shipped``: only present for the defended weights that come with the library;
        - ``made_by`` and ``original_hash``: the training command of defended weights, and their ``weights_hash`` before
          the fine-tuning, if the weights file stores them;
        - ``seed``, ``effort``, ``breadth`` and ``device``: the settings that repeat the run;
        - ``reported_precision``: only present if the predictions used TensorFloat-32;
        - ``tested_by``: the attacks, in words;
        - ``checks``: the values that the warnings are based on, see :func:`supcore.benchmark.checks.warnings_of`.
    """
    check_network(network)
    seed, protocol, effort, breadth = to_builtin((seed, protocol, effort, breadth))
    check_breadth(breadth)
    breadth = breadth or default_breadth(network.device.type)
    _check_settings(protocol, effort, pool)
    if checkpoint is not None:
        refuse_retired_run(checkpoint)
    given = given_entries(pool)
    with checking_pairs_for([network], getattr(pairs, "image_size", None)):
        chosen = _chosen_pairs(pairs, read)
    identity = network_identity(network)
    result = _description(network, identity, name, weights)
    result |= {"dataset": chosen.dataset, "reference": reference_for(chosen.tested), "epsilon": epsilon_text(EPSILON)}

    with frozen(network), forked_random_state(network.device), noting_doubts() as failed_checks:
        network._foreign.was_repeated = True  # skip the repeatability test, which the checks below include
        check_range(network, chosen.tested)
        judge_matcher(network, chosen.tested)
        seed_everything(0, network.device)  # for networks that use the global random number generator
        progress("checks")
        numbers, seconds = _check(network, chosen)
        has_gradient = numbers.get("largest_gradient", 0.0) > 0
        is_random = numbers["change_again"] > checks.MOST_CHANGE_AGAIN

        # Set up the attacks, and resume from the checkpoint if there is one.
        run = RunState(seed, Progress(log))
        # Reseed only now, so that the preceding checks do not depend on the user's seed.
        if seed != 0:
            seed_everything(run.seed_of(0), network.device)
        origin = {"network": origin_name(result), "weights_hash": result["weights_hash"]}
        attacks = UniversalAttacks(network, chosen, has_gradient, run, effort, breadth, given, origin)
        if checkpoint is not None:
            job = _job(network, identity, chosen, seed) | attacks.job()
            # A network may read files that the checkpoint does not track. Most changes to such files alter the result
            # of this check, which invalidates the checkpoint.
            job["predictions"] = None if is_random else round(numbers["change_by_a_view"], 1)
            run.resume(checkpoint, job, network.device)

        # Run the attacks.
        with counting_passes(network, run.progress):
            run.progress.begin(attacks.work(is_random), seconds, attacks.further_work())
            progress("universal attacks")
            result |= attacks.universal(numbers)
            progress("per-image attacks")
            by_pair = _per_image(network, chosen, numbers, is_random, run)
            result["per_image"] = float(by_pair.mean())
            result |= attacks.beside_per_image(dict(zip(by_pair.index, by_pair, strict=True)))
        if result["reference"] == "clean":
            result["clean_sample"] = clean_sample(network, chosen.tested)
        if chosen.identity == OPEN_DATA:
            progress("whole scenes")
            result |= whole_scene_errors(network, chosen, attacks._winners(), log)

    if proofs is not None:
        attacks.save_proofs(Path(proofs))
    result["warnings"] = checks.warnings_of(numbers)
    if chosen.are_of_a_video:
        remove_intervals(result)
    if failed_checks:
        result["doubts"] = failed_checks
    result["tested_by"] = "SUPs made on it and on other networks, stripes, and Auto-PGD"
    if network.target_only:
        result["tested_by"] = "SUPs made on other networks and stripes alone, because it has no gradients"
    result["checks"] = numbers
    result["conditions"] = {"benchmark": VERSION, "pairs": chosen.identity}
    result["seed"] = seed
    result["device"] = network.device.type
    shared: BenchmarkResult = without_private_paths(result)
    return shared


def _chosen_pairs(pairs: Any, read: Callable[[Any], Sequence[Any]] | None) -> BenchmarkPairs:
    """Convert the argument ``pairs`` of :func:`benchmark`, and split it into training and test pairs."""
    if pairs is None:
        return street_scenes()
    if isinstance(pairs, BenchmarkPairs):
        return pairs
    dataset = given_pairs(pairs, read)
    with forked_random_state(torch.device("cpu"), 0):  # a subclass of StereoDataset may draw random numbers
        chosen = divided(dataset)
    if isinstance(dataset, GivenPairs):
        doubt_pairs(chosen.tested)
    return chosen


def _check_settings(protocol: int, effort: float, pool: Sequence[str | Path]) -> None:
    """Raise a SupError for invalid settings, before any computation starts."""
    check_protocol(protocol)
    if not 0 < effort < math.inf:
        raise SupError(f"effort {effort}: must be a number above 0; the default is 1")
    check_limit("effort", effort, MOST_EFFORT)
    if isinstance(pool, str | Path):
        raise SupError(f"pool {pool}: must be a list of files or folders; put it in brackets")


def _description(network: StereoNetwork, identity: dict[str, Any], name: str, weights: str | None) -> BenchmarkResult:
    """Return the result entries that describe the network. ``identity`` is the output of ``network_identity``."""
    options = identity["options"] if isinstance(identity["options"], dict) else {}
    description: BenchmarkResult = {
        "target": name or network.architecture or type(network).__name__,
        "weights": weights,
        "weights_hash": weights_hash(network),
        "code_hash": identity.get(OWN_CODE_KEY),
        "options": options,
        "precision": precision_of(network),
        "family": network.family,
        "year": network.year,
        "license": network.license,
    }
    if reported_precision(network) != description["precision"]:
        description["reported_precision"] = reported_precision(network)
    if "guard" in identity:
        description["guard"] = identity["guard"]
    origin = origin_of(unguarded(network)) if weights else WeightsOrigin()
    if origin.shipped:
        description["shipped"] = True
        description["recipe"] = retraining(description) or ("balanced" if origin.original_share else "defended")
    if origin.original_hash is not None:
        description["original_hash"] = str(origin.original_hash)
    return description


def weights_hash(network: StereoNetwork) -> str:
    """Return the 16 hexadecimal digits that identify a network's weights in results and perturbation headers."""
    identity = network_identity(network)
    is_file = Architecture.of(network).is_onnx  # an ONNX file contains its weights, so the file's hash is used
    digest = str(identity["options"]["sha256"] if is_file else identity["weights"])
    if "guard" in identity:
        digest = hashlib.sha256(json.dumps([digest, identity["guard"]], sort_keys=True).encode()).hexdigest()
    return digest[:16]


def _per_image(
    network: StereoNetwork,
    pairs: BenchmarkPairs,
    numbers: dict[str, float],
    is_random: bool,
    run: RunState,
) -> pd.Series[float]:
    """Return each pair's D1 in percent under the stronger per-image attack, and add check values to ``numbers``."""
    has_gradient = numbers.get("largest_gradient", 0.0) > 0
    try:
        errors = errors_under_single_attacks(network, pairs.tested, has_gradient, is_random, run)
    except NotFiniteError as error:
        report_failed_checks(FailedCheck(f"Auto-PGD is left out, because {error}"))
        errors = errors_under_single_attacks(network, pairs.tested, False, is_random, run)
    if APGD in errors:
        numbers["lead_of_gradients"] = float(errors[APGD].mean() - errors[STRIPES].mean())
        numbers["per_image"] = float(errors.max(axis=1).mean())
        # Retry with more steps: they help against a robust network, but not against a masked gradient.
        if checks.has_stalled(numbers):
            with suppress(NotFiniteError):
                errors["longer"] = errors_under_longer_attack(network, pairs.tested, is_random, run)
                numbers["lead_of_longer_attack"] = float(errors["longer"].mean() - errors[STRIPES].mean())
    return errors.max(axis=1).rename(dict(enumerate(single_pairs(pairs.tested))))


def _job(network: StereoNetwork, identity: dict[str, Any], pairs: BenchmarkPairs, seed: int) -> dict[str, Any]:
    """Return the values that a checkpoint must match. ``identity`` is the output of ``network_identity``."""
    return {
        "benchmark": VERSION,
        "versions": versions_of("images", "networks", "attack", "evaluation", "benchmark"),
        "network": identity,
        "device": network.device.type,
        "target_only": network.target_only,
        "pairs": pairs.identity or [digest_of(pairs.attacked), digest_of(pairs.tested)],
        "seed": seed,
    }


def _check(network: StereoNetwork, pairs: BenchmarkPairs) -> tuple[dict[str, float], PassCost]:
    """Run the checks that need no attack, and return their values for :func:`supcore.benchmark.checks.warnings_of`.

    Also return the seconds per prediction and per gradient pass for one pair, excluding the slower first passes.
    """
    left, right = stack_pairs(pairs.tested[: scale_by_image_size(CHECKED_PAIRS, pairs.tested)]).views(network.device)
    numbers = {"change_again": checks.change_again(network, left, right)}
    batches = Passes.of(network).batches(pairs.tested)  # only now, since the first check needs an unused network
    begin = time.perf_counter()
    numbers["change_by_a_view"] = checks.change_by_a_view(network, left, right)
    of_prediction = (time.perf_counter() - begin) / (3 * len(left))  # the check predicts every pair three times
    if network.target_only:
        return numbers, PassCost(of_prediction)

    gradients = checks.gradient(network, left, right)
    numbers["largest_gradient"] = float(gradients.abs().max())
    numbers["share_of_few_pixels"] = checks.share_of_few_pixels(gradients)
    begin = time.perf_counter()
    numbers["steadiness"] = checks.steadiness(network, left, right, gradients)
    of_gradient = (time.perf_counter() - begin) / len(left)
    if gradients.any():
        numbers["saturation"] = checks.saturation(network, left, right, gradients)
    # At reduced precision, the finite-difference steps would be lost to rounding.
    if gradients.any() and network.precision == "float32" and not network.is_quantized:
        numbers["evenness"] = batches.attempt(partial(checks.evenness, network, left, right, gradients))
    return numbers, PassCost(of_prediction, of_gradient)
