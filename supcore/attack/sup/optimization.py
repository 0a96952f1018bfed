"""Optimize a SUP on a dataset, with checkpoints from which an interrupted run resumes."""

import logging
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import numpy as np
import torch
from torch import Tensor

from supcore.attack.attacked_networks import as_networks
from supcore.attack.options import DECIDED_ERROR, STILL_GROWING, SupOptions
from supcore.attack.search_utils import compare_with_search, evenly_spaced, fitted
from supcore.attack.sup.multistart import Multistart
from supcore.attack.sup.optimization_state import Row, checkpoint_settings, refuse_removed_method
from supcore.attack.sup.reference_pairs import MOST_PAIRS
from supcore.attack.sup.run import optimize_one_start
from supcore.attack.sup.seen_pairs import drawn_pairs, finish_sup
from supcore.data.dataset import StereoDataset
from supcore.errors import NoGradientError
from supcore.evaluation.pair_hashes import HEADER, recorded_hashes
from supcore.migrations.checkpoints import strongest_tiles
from supcore.networks import StereoNetwork
from supcore.networks.output_checks import network_name
from supcore.networks.passes import frozen
from supcore.perturbation import StereoPerturbation
from supcore.perturbation.compact import digest_of
from supcore.utils.runtime.resume import load_checkpoint, network_identity, save_checkpoint
from supcore.utils.runtime.stage_versions import versions_of
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

logger = logging.getLogger(__name__)

_ENDINGS = {
    "decided": f"its error exceeds {DECIDED_ERROR:g} %",
    "converged": "its error has stopped growing",
    "growing": "its error was still growing",
}


@dataclass(frozen=True)
class SupResult:
    """Results of an optimization, in addition to the SUP itself.

    Attributes:
        history: one row per validation, with the completed ``step``, the mean ``loss`` since the previous row, the
            ``clipped_fraction`` of gradient elements above ``alpha``, and the norms ``linf`` and ``l2`` of the tiles.
            ``d1_…`` and ``epe_…`` are the errors on the perturbed validation pairs against each reference, and
            ``target_success`` is the percentage of pixels within 3 px of a target. With ``multistart``, ``round`` and
            ``start`` number the round and the initialization, ``step`` counts over all initializations, and candidates
            are validated at step 0.
        snapshots: the SUP after each of ``snapshot_steps``, by the number of the step, on the CPU. With ``multistart``,
            a snapshot is the strongest SUP that was validated up to that step.
        header: entries for the SUP's file, see :meth:`~supcore.perturbation.StereoPerturbation.save`. It is empty
            except with ``multistart``. ``start`` names the selected initialization. ``candidates`` contains its score
            in percent, and ``chosen_by`` the history column that the score belongs to.
            Without ``steps``, ``convergence`` is ``converged``, ``decided`` (the error exceeds 50 %), or ``growing``
            (the limit on the steps ended the attack, so the SUP may be far too weak). ``effort`` contains the
            ``steps`` of all initializations, their number (``starts``), and the largest ``batch``. Without
            ``steps``, ``breadth`` is the value of that option.
    """

    history: list[Row]
    snapshots: dict[int, StereoPerturbation]
    header: dict[str, Any] = field(default_factory=dict)


def optimize_sup(
    network: StereoNetwork | Sequence[StereoNetwork],
    perturbation: StereoPerturbation,
    training: StereoDataset,
    validation: StereoDataset,
    options: SupOptions,
    *,
    checkpoint: str | Path,
    clean: Sequence[np.ndarray] | None = None,
    identity: Mapping[str, Any] | None = None,
    progress: Callable[[int, Row], None] | None = None,
    all_pairs: Callable[[], StereoDataset] | None = None,
    candidates: Mapping[str, StereoPerturbation] | None = None,
    earlier: StereoPerturbation | None = None,
) -> SupResult:
    """Optimize ``perturbation`` in place. Its ``train_step`` and the pairs that it has seen are saved with it.

    Each step's batch and noise depend only on the seed and the step, so a run that resumes from ``checkpoint`` produces
    exactly the same result as an uninterrupted run. A run resumes only if the options, the networks, the contents of
    all pairs, and ``identity`` are unchanged. The caller must delete the checkpoint. If it is kept, a
    higher ``continued_steps`` extends an attack that was still growing.

    Args:
        network: the network to attack, or several to attack together. The validation averages over them.
        perturbation: the initialization: zero, or an existing SUP.
        training: the training pairs. Their ground truth is optional, and is used only to continue ``multistart``.
        validation: pairs with ground truth, for the history and for ``selection="best"``. With ``multistart``, the
            result is selected on these pairs, and the clean predictions serve as the reference if there is no ground
            truth.
        options: see :class:`~supcore.attack.options.SupOptions`.
        checkpoint: the file from which an interrupted run resumes.
        clean: each network's clean predictions of all training pairs, float32 N×1×H×W. None computes them in each step.
        identity: additional values, such as the code version, that must match for a checkpoint to be resumed.
        progress: called after every step with its number and the latest row of the history.
        all_pairs: reads the pairs on which ``multistart`` is continued, if that is necessary; by default, ``training``.
        candidates: other SUPs by their names, which ``multistart`` repeats or crops to the size of the tiles, and
            scales to their epsilon. It continues the strongest, and its result counts their pairs as seen.
        earlier: the result of this attack at a lower limit. It is a further candidate if no checkpoint matches.

    Raises:
        SupError: there are no training pairs, ``best`` is selected but no validation pair has ground truth, the target
            disparity is not positive at any pixel, the loss is not finite, or the SUP stays zero.
    """
    networks = as_networks(network)
    refuse_removed_method(checkpoint)
    job = checkpoint_settings(perturbation, options) | {
        "networks": [network_identity(each) for each in networks],
        "training": training.identity(),
        "validation": validation.identity(),
        "stored_clean": clean is not None,
        "versions": versions_of("images", "networks", "attack"),
        "rest": dict(identity or {}),
    }
    used = [(training, drawn_pairs(len(training), options) if len(training) else [])]
    header: dict[str, Any] = {}
    if options.step_rule != "multistart":
        arguments = (networks, perturbation, training, validation, options)
        state = vars(optimize_one_start(*arguments, checkpoint=checkpoint, job=job, clean=clean, progress=progress))
    else:
        used.insert(0, (validation, list(range(len(validation)))))
        given = _fitted_tiles(candidates or {}, perturbation)
        if given:
            job["candidates"] = {name: digest_of({"tiles": tiles}, {}) for name, tiles in given.items()}
        stored = load_checkpoint(checkpoint, job) or {}
        if _exceeds_limit(stored.get("ascent", {}), options):
            # The longer attack is archived, and resumes if the limit is raised again.
            job["lowered_limit"] = options.continued_steps
            stored = load_checkpoint(checkpoint, job) or {}
            earlier = None
        state = stored.get("ascent", {})
        if stored and not state:
            logger.warning("%s: has an earlier format, so its attack starts over from its strongest tiles", checkpoint)
            given["the unfinished optimization"] = strongest_tiles(stored)
        inherited = stored.get(HEADER, [])
        if earlier is not None and not stored:
            given |= _fitted_tiles({"the earlier result": earlier}, perturbation)
            inherited = recorded_hashes(earlier._header)

        def further_pairs() -> StereoDataset:
            pairs = training if all_pairs is None else all_pairs()
            used.append((pairs, evenly_spaced(range(len(pairs)), MOST_PAIRS)))
            return pairs

        arguments = (networks, perturbation, training, validation, options)
        optimization = Multistart(*arguments, state, candidates=lambda: given, all_pairs=further_pairs, clean=clean)
        content = {"job": job, "ascent": state, HEADER: inherited}
        outcome = optimization.run(lambda: save_checkpoint(checkpoint, content), progress)
        if outcome.convergence is not None:
            used.append((training, evenly_spaced(range(len(training)), MOST_PAIRS)))
        perturbation.left, perturbation.right = outcome.tiles.to(networks[0].device)
        perturbation.train_step = outcome.step
        header = outcome.header()
        if any(step >= outcome.effort["steps"] for step in options.snapshot_steps):
            state["snapshots"][outcome.effort["steps"]] = outcome.tiles  # it stands for the later steps, too
        seen = recorded_hashes(perturbation._header) + inherited
        for other in (candidates or {}).values():
            seen += recorded_hashes(other._header)
        perturbation._header = {HEADER: seen}

    names = " and ".join(map(network_name, networks))
    if not (perturbation.left.any() or perturbation.right.any()):
        raise NoGradientError(
            f"{names}: the gradient is zero everywhere, so the SUP remains zero; attack a differentiable substitute, "
            "or use a stripe search, which needs no gradient"
        )
    one_start = {"effort": {"steps": options.length(len(training)), "starts": 1, "batch": options.batch}}
    finish_sup(perturbation, header or one_start, networks[0].device, *used)
    with frozen(*networks):
        for attacked in networks:
            if attacked._foreign.search_options and len(validation):
                compare_with_search(attacked, *perturbation(*validation[0].views(attacked.device)))
    if header.get("convergence") == "growing":
        report_failed_checks(FailedCheck(f"{names}: {STILL_GROWING}"))

    snapshots = {}
    for step, (left, right) in sorted(state["snapshots"].items()):
        snapshots[step] = StereoPerturbation.from_tiles(left, right, perturbation.image_size, perturbation.epsilon)
        snapshots[step].train_step = step
    return SupResult(state["history"], snapshots, header)


def _fitted_tiles(candidates: Mapping[str, StereoPerturbation], sup: StereoPerturbation) -> dict[str, Tensor]:
    """Return the 2×3×h×w tiles of each candidate, with the size and the epsilon of ``sup``."""
    tiles = {}
    for name, other in candidates.items():
        scaled = torch.stack((other.left, other.right)).cpu() * (sup.epsilon / other.epsilon)
        tiles[name] = fitted(scaled, sup.size).clamp(-sup.epsilon, sup.epsilon)
    return tiles


def choice_note(header: Mapping[str, Any]) -> str:
    """Return a log line that describes the selected initialization and the ending, given :attr:`SupResult.header`."""
    note = f"the selected candidate is {header['start']}"
    if "convergence" in header:
        note += f"; {_ENDINGS[header['convergence']]}"
    return note


def _exceeds_limit(ascent: Mapping[str, Any], options: SupOptions) -> bool:
    """Return whether the stored state of ``multistart`` has begun more steps than the options allow."""
    if "long" not in ascent:
        return False
    unfinished = ascent["round"] or {"members": [], "length": 0}
    begun = ascent["steps"] + len(unfinished["members"]) * unfinished["length"]
    return bool(begun > options.length(0) + options.continued_steps)
