"""Optimize a SUP on a dataset, with checkpoints from which an interrupted run resumes."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import numpy as np

from supcore.attack.attacked_networks import as_networks
from supcore.attack.options import DECIDED_ERROR, STILL_GROWING, SupOptions
from supcore.attack.search_utils import compare_with_search, evenly_spaced
from supcore.attack.sup.convergence import STARTS, Continuation, Continued, Step
from supcore.attack.sup.multistart import Multistart
from supcore.attack.sup.optimization_state import Row, history_row
from supcore.attack.sup.reference_pairs import MOST_PAIRS
from supcore.attack.sup.run import Candidate, Run, take_step, tiles_of, with_tiles
from supcore.attack.sup.seen_pairs import drawn_pairs, finish_sup
from supcore.attack.sup.two_stages import TwoStageAttack
from supcore.data.dataset import StereoDataset
from supcore.errors import NoGradientError
from supcore.networks import StereoNetwork
from supcore.networks.output_checks import network_name
from supcore.networks.passes import frozen
from supcore.perturbation import StereoPerturbation
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

_ENDINGS = {
    "decided": f"its error exceeds {DECIDED_ERROR:g} %",
    "converged": "its error has stopped growing",
    "growing": "its error was still growing",
}


@dataclass(frozen=True)
class SupResult:
    """Results of an optimization, in addition to the SUP itself.

    Attributes:
        history: one row per validation. With ``multistart``, each row also contains the numbers of its ``round`` and
            its initialization (``start``), and ``step`` counts over all initializations.
        snapshots: the SUP after each of ``snapshot_steps``, by the number of the step, on the CPU. With ``multistart``,
            a snapshot is the strongest SUP that was validated up to that step.
        header: entries for the SUP's file, see :meth:`~supcore.perturbation.StereoPerturbation.save`. It is empty
            except with ``multistart``. ``start`` names the selected initialization. ``candidates`` contains the score
            of each initialization in percent, and ``chosen_by`` the history column that the scores belong to.
            Without ``steps``, ``convergence`` is ``converged``, ``decided`` (the error exceeds 50 %), or ``growing``
            (the limit on the steps ended the attack, so the SUP may be far too weak).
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
) -> SupResult:
    """Optimize ``perturbation`` in place. Its ``train_step`` and the pairs that it has seen are saved with it.

    Each step's batch and noise depend only on the seed and the step, so a run that resumes from ``checkpoint`` produces
    exactly the same result as an uninterrupted run. A run resumes only if the options, the networks, the contents of
    all pairs, and ``identity`` are unchanged. The caller must delete the checkpoint.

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

    Raises:
        SupError: there are no training pairs, ``best`` is selected but no validation pair has ground truth, the target
            disparity is not positive at any pixel, the loss is not finite, or the SUP stays zero.
    """
    run = Run(
        as_networks(network),
        perturbation,
        training,
        validation,
        options,
        checkpoint=checkpoint,
        clean=clean,
        identity=identity,
        progress=progress,
    )

    # Run the optimization steps to produce the candidates.
    is_multistart = options.step_rule == "multistart"
    with frozen(*run.networks):
        candidates = Multistart(run).optimize() if is_multistart else _optimize_one_start(run)
    _check_any_gradient(run)

    # Select the candidate with the highest score. In a tie, the first candidate is kept.
    selected = max(candidates, key=lambda name: candidates[name].score)
    perturbation.left, perturbation.right = candidates[selected].tiles.to(run.device)
    perturbation.train_step = candidates[selected].step
    header: dict[str, Any] = {}
    if options.selects_on_validation:
        scores = {name: round(candidate.score, 3) for name, candidate in candidates.items()}
        header = {"start": selected, "candidates": scores, "chosen_by": run.state.score_column}

    used = [(training, drawn_pairs(len(training), options))]
    if options.selects_on_validation:
        used.insert(0, (validation, list(range(len(validation)))))

    # Continue the selected candidate until its error has stopped growing.
    history = run.state.history
    if options.converges and candidates[selected].score > DECIDED_ERROR:
        header["convergence"] = "decided"
    elif options.converges:
        pairs = training if all_pairs is None else all_pairs()
        used.append((pairs, evenly_spaced(range(len(pairs)), MOST_PAIRS)))
        continued, rows = _continue(run, pairs, validation, progress)
        history = history + rows
        header["convergence"] = continued.convergence
        if continued.start is not None:
            perturbation.left, perturbation.right = continued.tiles.to(run.device)
            perturbation.train_step = run.step_count + continued.step
            row = next(row for row in rows if row["step"] == perturbation.train_step)
            header["start"] = f"start {row['start']} ({continued.start})"
            header["candidates"] = {header["start"]: round(row[run.state.score_column], 3)}
    finish_sup(perturbation, header, *used)

    with frozen(*run.networks):
        for attacked in run.networks:
            if attacked._foreign.search_options and len(validation):
                compare_with_search(attacked, *perturbation(*validation[0].views(run.device)))
    if header.get("convergence") == "growing":
        report_failed_checks(FailedCheck(f"{' and '.join(map(network_name, run.networks))}: {STILL_GROWING}"))
    return SupResult(history, _snapshots(run), header)


def _continue(
    run: Run, pairs: StereoDataset, validation: StereoDataset, progress: Callable[[int, Row], None] | None
) -> tuple[Continued, list[Row]]:
    """Continue the perturbation of a finished ``multistart``, and return the result and the new rows of the history."""
    state = run.state
    options = run.options
    identity = pairs.identity()
    if state.continuation.get("pairs") != identity:
        state.continuation = {"pairs": identity, "rows": [], "progress": {}}
    rows = state.continuation["rows"]
    next_round = state.history[-1]["round"] + 1
    next_start = max(row["start"] for row in state.history) + 1

    def report(step: Step) -> None:
        number = run.step_count + step.number
        if step.validated is not None:
            row = history_row(number, step.loss, 0.0, tiles_of(step.validated)) | run.validate(step.validated)
            rows.append(row | {"round": next_round, "start": next_start + list(STARTS).index(step.start)})
        if number in options.snapshot_steps:
            state.snapshots[number] = state.continuation["progress"]["best"]["tiles"]
        if step.is_checkpoint:
            run.save()
        if progress:
            progress(number, (rows or state.history)[-1])

    continuation = Continuation(
        run.networks,
        run.perturbation,
        pairs,
        validation,
        state.continuation["progress"],
        seed=options.seed,
        batch=options.batch,
        crop_size=options.crop_size,
        most_steps=options.continued_steps,
    )
    continued = continuation.run(report)

    # The last SUP stands for the snapshots of later steps. Until now, that was the SUP before the continuation.
    last_step = run.step_count + continued.steps
    if run.step_count not in options.snapshot_steps:
        state.snapshots.pop(run.step_count, None)
    if any(step > last_step for step in options.snapshot_steps):
        state.snapshots[last_step] = continued.tiles
    return continued, rows


def _optimize_one_start(run: Run) -> dict[str, Candidate]:
    """Take the remaining steps, and return the candidate that ``options.selection`` keeps, keyed by its name."""
    state = run.state
    options = run.options
    if isinstance(state.attack, TwoStageAttack):
        state.attack.finished_steps = run.step
    for step, left, right in run.views(range(run.step + 1, run.step_count + 1)):
        loss = take_step(state.attack, options.seed, step, left, right, run.stored_clean(step))
        run.end_step(loss, validates=step % options.checkpoint_every == 0 or step == run.step_count)

    if options.selection == "best":
        return {run.first_start: Candidate(**state.best)}
    score = state.history[-1][state.score_column] if state.history else 0.0
    return {run.first_start: Candidate(tiles_of(run.perturbation), run.step_count, score)}


def _check_any_gradient(run: Run) -> None:
    """Raise an error if the tiles are still zero after all steps."""
    if tiles_of(run.perturbation).any():
        return
    problem = f"{' and '.join(map(network_name, run.networks))}: the gradient is zero everywhere"
    raise NoGradientError(
        f"{problem}, so the SUP remains zero; attack a differentiable substitute, or use a stripe search, "
        "which needs no gradient"
    )


def _snapshots(run: Run) -> dict[int, StereoPerturbation]:
    snapshots = {}
    for step, tiles in sorted(run.state.snapshots.items()):
        snapshots[step] = with_tiles(run.perturbation, tiles).cpu()
        snapshots[step].train_step = step
    return snapshots


def choice_note(header: Mapping[str, Any]) -> str:
    """Return a log line that describes the selected initialization and the ending, given :attr:`SupResult.header`."""
    note = f"the selected candidate is {header['start']}"
    if len(header["candidates"]) > 1:
        scores = ", ".join(f"{name} {score:.1f} %" for name, score in header["candidates"].items())
        note += f"; {header['chosen_by']} on the validation pairs: {scores}"
    if "convergence" in header:
        note += f"; {_ENDINGS[header['convergence']]}"
    return note
