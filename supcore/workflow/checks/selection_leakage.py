"""Detect SUPs that would be optimized or selected on the same pairs on which results are reported.

With ``multistart`` or ``second_start``, the validation pairs select among several initializations, so they must not
come from a reported split. This check reads only the configuration. ``overlap.csv`` compares the images, and so also
finds copies.
"""

import sys
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

from supcore.plan.plan import Plan
from supcore.utils.validation.plausibility import FailedCheck

# The keys of a dataset that determine which pairs its splits are taken from.
_PLACE = ("layout", "root", "layout_options", "exclude")


@dataclass(frozen=True)
class Conflict:
    """A validation split that is used to select among SUP initializations, but overlaps a reported split.

    Attributes:
        key: the configuration key that names the validation pairs.
        reported: the reported dataset and split that include these pairs.
        setting: the setting that causes the selection.
    """

    key: str
    reported: str
    setting: str

    def as_error(self) -> str:
        """Return the error message, which is used if the SUPs have yet to be optimized."""
        return (
            f"config key {self.key}: with {self.setting}, these pairs are used to select the SUP, but they are also "
            f"in the reported split {self.reported}; specify other pairs, such as some of the training pairs"
        )

    def as_warning(self) -> str:
        """Return the warning message, which is used if the SUPs already exist."""
        return (
            f"{self.reported} includes pairs of {self.key}, on which the SUPs are selected, so errors under attack may "
            "be slightly too high; overlap.csv lists these pairs"
        )


def selection_conflicts(plan: Plan) -> dict[str, Conflict]:
    """Find the sources that select SUPs on reported pairs. Mode ``as_published`` allows this, as the paper does."""
    conflicts: dict[str, Conflict] = {}
    if plan.config["mode"] == "as_published":
        return conflicts
    for name in plan.sources:
        source = plan.source(name)
        if not source.second_start and not source._always_selects:
            continue
        reported = reporting_split(plan, plan.config["evaluation"]["datasets"], **source.validation)
        if reported:
            own = f".sources.{name}" if "validation" in plan.own_keys[name] else ""
            setting = "second_start" if source.second_start else source.attack["step_rule"]
            conflicts[name] = Conflict(f"sups{own}.validation", reported, setting)
    return conflicts


def training_conflicts(plan: Plan, tested: Mapping[str, Collection[str]]) -> list[FailedCheck]:
    """Return a failed check if a source optimizes SUPs on reported pairs. ``tested`` lists each source's datasets."""
    for name in plan.sources:
        source = plan.source(name)
        reported = reporting_split(plan, tested.get(name, ()), **source.training) if source.sees_pairs else None
        if reported:
            own = f".sources.{name}" if "training" in plan.own_keys[name] else ""
            text = (
                f"config key sups{own}.training: SUPs are optimized on these pairs, but they are also in the reported "
                f"split {reported}; divide the pairs into two splits, such as ':20' and '20:'"
            )
            return [FailedCheck(text, is_strong=True)]
    return []


def reporting_split(plan: Plan, evaluated: Collection[str], dataset: str, split: str) -> str | None:
    """Return the first split of the ``evaluated`` datasets that overlaps the given one, as ``dataset/split``."""
    datasets = plan.config["datasets"]
    entry = datasets[dataset]
    for name, evaluation in plan.config["evaluation"]["datasets"].items():
        if name not in evaluated:
            continue
        is_same_split = (name, evaluation["split"]) == (dataset, split)
        is_same_place = name in plan.datasets_on_disk and all(datasets[name].get(k) == entry.get(k) for k in _PLACE)
        frames = datasets[name]["splits"][evaluation["split"]]
        if is_same_split or (is_same_place and _share_frames(entry["splits"][split], frames)):
            return f"{name}/{evaluation['split']}"
    return None


def _share_frames(first: str | Sequence[str], second: str | Sequence[str]) -> bool:
    """Return whether two splits of one folder, given as slices (``:160``) or name lists, are known to overlap."""
    if ":" in (first, second):
        return True
    if isinstance(first, str) and isinstance(second, str):
        frames = []
        for text in (first, second):
            start, stop = (int(end) if end else None for end in text.split(":"))
            frames.append(range(sys.maxsize)[start:stop])  # the number of pairs is not known here
        return max(frames[0].start, frames[1].start) < min(frames[0].stop, frames[1].stop)
    if isinstance(first, str) or isinstance(second, str):
        return False
    return not set(first).isdisjoint(second)
