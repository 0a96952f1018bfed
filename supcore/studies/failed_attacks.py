"""Detect failed white-box attacks, which make a network appear more robust than it is."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

from supcore import reporting
from supcore.evaluation.columns import CLEAN, GRID
from supcore.evaluation.display_names import attacked_by, display_name, ordered, source_label
from supcore.evaluation.sup_names import epsilon_text
from supcore.utils.imports import LazyModule

if TYPE_CHECKING:
    import pandas as pd
else:
    pd = LazyModule("pandas")


# A white-box attack has failed if its D1 is below this fraction of the highest D1, and at least _POINTS lower.
_SHARE = 0.95
_POINTS = 0.5


class Failure(NamedTuple):
    """A failed white-box attack, with D1 (%) under the white-box SUPs (``own``) and under the strongest source."""

    dataset: str
    epsilon: float
    target: str
    own: float
    source: str
    error: float


def find_failures(
    averaged: pd.DataFrame, other_attacks: Collection[str], tall: Mapping[str, Sequence[str]] | None = None
) -> list[Failure]:
    """Find the transfer table columns in which another source or a control clearly beats the white-box SUPs.

    Args:
        averaged: rows of a transfer table, averaged over seeds.
        other_attacks: sources that are not untargeted gradient attacks, and so are not treated as white-box attacks.
        tall: the networks of the sources that appear only in the ranking. Their SUPs are added to the columns of every
            tile size, so that the strongest shapes are compared.
    """
    tall = tall or {}
    failures = []
    attacked = reporting.by_best_reference(averaged[averaged["source"] != CLEAN])
    is_tall = attacked["source"].isin(list(tall))
    tall_rows = dict(reporting.groups(attacked[is_tall], ["dataset", "epsilon", "target"]))
    for (dataset, _, _, epsilon, target), column in reporting.groups(attacked[~is_tall], [*GRID, "target"]):
        rows = pd.concat([column, tall_rows.get((dataset, epsilon, target))])
        errors = rows.groupby("source", sort=False)["d1_mean"].max().dropna()
        own = [name for name in errors.index if list(tall.get(name, attacked_by(name))) == [target]]
        own = [name for name in own if name not in other_attacks]
        if not own:
            continue
        white_box = float(errors[own].max())
        strongest = float(errors.max())
        if white_box < _SHARE * strongest and white_box <= strongest - _POINTS:
            failures.append(Failure(dataset, epsilon, target, white_box, str(errors.idxmax()), strongest))
    return failures


def caption_note(failures: Collection[Failure], is_second_dataset: bool) -> str:
    """Return a warning about weak white-box SUPs for the note below a table, or "" if there are none."""
    targets = ordered(failure.target for failure in failures)
    if not targets:
        return ""
    places = []
    for target in targets:
        epsilons = sorted({failure.epsilon for failure in failures if failure.target == target})
        places.append(f"{display_name(target)} (ε = {', '.join(map(epsilon_text, epsilons))})")
    problem = "SUPs transfer poorly to this dataset for" if is_second_dataset else "attack has failed on"
    return (
        f"The white-box {problem} {'; '.join(places)}: another perturbation causes a clearly higher "
        f"error, so the marked cell overstates robustness."
    )


def warnings_of(failures: Collection[Failure], multistarts: Collection[str], stripes: Collection[str]) -> list[str]:
    """Return one warning per network, describing its largest failure.

    Args:
        failures: the failed attacks.
        multistarts: the networks whose SUPs come from ``multistart``, and are continued until they converge.
        stripes: the sources that are stripe searches.
    """
    warnings = []
    for target in ordered(failure.target for failure in failures):
        of_target = [failure for failure in failures if failure.target == target]
        worst = max(of_target, key=lambda failure: failure.error - failure.own)
        further = f" in {len(of_target)} settings" if len(of_target) > 1 else ""
        remedy = "set sups.step_rule: multistart and sups.steps: null"
        if target in multistarts:
            remedy = "judge the network by the ranking"
        stronger = source_label(worst.source).replace("SUP from", "the SUP from")
        if worst.source in stripes:
            stronger = "searched stripes"
        warnings.append(
            f"the white-box attack on {display_name(target)} has failed{further}: on {display_name(worst.dataset)} "
            f"at epsilon {epsilon_text(worst.epsilon)}, D1 is {worst.own:.1f} % under the white-box SUP, but "
            f"{worst.error:.1f} % under {stronger}; {remedy}"
        )
    return warnings
