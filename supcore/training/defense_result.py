"""The errors that the closing check of :func:`supcore.defend` reports, and the table that shows them."""

from collections.abc import Mapping
from dataclasses import dataclass

ROWS = {
    "clean": "D1 on clean images",
    "dark": "D1 at a quarter of the brightness",
    "attacked": "D1 under the strongest new attack",
    "changed": "all pixels: changed on clean images",
    "lagging": "pixels that do not follow a shifted view",
    "lagging_tilt": "pixels that do not follow a tilted view",
}


@dataclass(frozen=True)
class Errors:
    """The errors of one set of weights on the checked pairs, in percent. None marks a value that was not measured.

    Attributes:
        clean: D1 on the labeled pixels of the clean pairs.
        attacked: the highest D1 on the same pixels under a new SUP and under new stripes, at epsilon 0.02.
        dark: D1 on the same pixels, with both views at a quarter of their brightness.
        changed: D1 on all pixels of the clean pairs, against the original network's predictions.
        lagging: the pixels whose disparity does not follow a shift of the right view.
        lagging_tilt: the same for a shift that grows from row to row.
    """

    clean: float
    attacked: float
    dark: float | None = None
    changed: float | None = None
    lagging: float | None = None
    lagging_tilt: float | None = None


@dataclass(frozen=True)
class DefenseResult:
    """The result of :func:`supcore.defend`. ``print`` shows the errors as a table.

    Attributes:
        method: the name of the fine-tuning method.
        before: the errors of the original weights.
        after: the errors of the network's new weights.
        blends: the errors for several fractions of the original weights, including those of ``before`` and ``after``.
        failed: the clean D1 in percent for each fraction that failed the check. These blends were not attacked.
        original_share: the fraction of the original weights in the new weights.
        reference: ``ground_truth``, or ``clean`` for the original network's predictions on the clean pairs.
        coverage: the percentage of pixels that have ground truth, or whose prediction passes a left-right check.
        pairs: the number of checked pairs.
        is_held_out: whether these pairs were excluded from the training.
        warnings: problems of the result, each with a remedy.
    """

    method: str
    before: Errors
    after: Errors
    blends: Mapping[float, Errors]
    failed: Mapping[float, float]
    original_share: float
    reference: str
    coverage: float
    pairs: int
    is_held_out: bool
    warnings: list[str]

    def __str__(self) -> str:
        noun = "pair" if self.pairs == 1 else "pairs"
        title = f"On {self.pairs} {noun}, {'held out' if self.is_held_out else 'trained on'}"
        has_truth = self.reference == "ground_truth"
        reference = "ground truth" if has_truth else "the original network's clean predictions"
        lines = [f"{title}: errors against {reference}", f"{'':50}before   after"]
        for attribute, name in ROWS.items():
            values = getattr(self.before, attribute), getattr(self.after, attribute)
            before, after = ("–" if value is None else f"{value:.1f} %" for value in values)
            lines.append(f"  {name:46}{before:>8}{after:>8}")
        covered = "have ground truth" if has_truth else "pass a left-right check"
        lines.append(f"D1 covers the {self.coverage:.0f} % of the pixels that {covered}.")

        lines.append(f"{'D1 by fraction of original weights':48}   clean  attacked")
        for share, clean in sorted(self.failed.items()):
            name = f"{share:g} (fails the check)"
            lines.append(f"  {name:46}{clean:6.1f} %{'–':>10}")
        for share, errors in sorted(self.blends.items()):
            name = f"{share:g} (result)" if share == self.original_share else f"{share:g}"
            lines.append(f"  {name:46}{errors.clean:6.1f} %{errors.attacked:8.1f} %")
        lines.append("The result has priority in the attacks, so the other attacked errors may be too low.")
        return "\n".join(lines)
