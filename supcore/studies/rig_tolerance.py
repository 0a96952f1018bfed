"""The tolerance table and its figure: how large a fault of the right camera each network tolerates."""

from __future__ import annotations

import math
import re
import textwrap
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from supcore import reporting
from supcore.corruptions.rig_faults import DEFAULT_TOLERANCE, FAULTS, Fault, is_rig, rig_magnitudes
from supcore.evaluation.columns import CLEAN, NO_CORRUPTION, SETTING
from supcore.evaluation.display_names import attack_words, display_name, ordered
from supcore.reporting.reproduction.published import PublishedResults
from supcore.studies.base import DerivedStudy
from supcore.studies.captions import listed
from supcore.studies.corruptions import Corruptions
from supcore.utils.imports import LazyModule

if TYPE_CHECKING:
    import pandas as pd
    from matplotlib.figure import Figure

    from supcore.plan.plan import Plan
else:
    pd = LazyModule("pandas")

_CORRUPTION_STUDY = r"corruptions|supcore\.studies\..*:Corruptions"  # its name, or the import path of its class

_CONDITION = [*SETTING, "target"]
_LINE_LENGTH = 100
_ONE_DIRECTION = "one direction"


class RigTolerance(DerivedStudy):
    """The largest fault of the right camera that each network tolerates.

    The table is computed from the table of the corruption study, whenever that study includes a fault of the rig.

    The columns ``offset_px``, ``roll_degrees``, ``scale_percent``, ``exposure_stops`` and ``blur_px`` are the largest
    tested faults up to which ``d1`` rises by at most ``tolerance`` points in both directions, at ``image_height`` ×
    ``image_width``. ``…_mark`` is "none" or "all" if no fault or every fault is tolerated, and "one direction" if only
    one was tested.
    """

    keys = {}
    reads = ("corruptions",)
    table_labels = {"study": "corruptions", "shown": "tolerance of rig faults"}
    caption = (
        "D1 (%) of each network as a function of the signed magnitude of five simulated faults of the right camera. "
        "The magnitude 0 is the pair without a fault."
    )

    def __init__(self, name: str, settings: Mapping[str, Any]) -> None:
        super().__init__(name, settings)
        # A configuration may contain corruption studies under other names.
        self.reads = tuple(settings.get("reads", self.reads))  # type: ignore[misc]

    # ---- planning ----------------------------------------------------------------------------------------------------

    @classmethod
    def settings_in(cls, name: str, plan: Plan) -> Mapping[str, Any] | None:
        """Return the studies with rig faults (``reads``), their ``datasets`` and image sizes, and the ``tolerance``."""
        studies = []
        for study_name, settings in plan.config.get("studies", {}).items():
            is_of_corruptions = re.fullmatch(_CORRUPTION_STUDY, settings.get("study", study_name))
            study = Corruptions(study_name, settings)
            if is_of_corruptions and _has_rig_faults(study, plan):
                studies.append(study)
        if not studies:
            return None

        sizes: dict[str, list[int]] = {}
        for study in studies:
            sizes |= {dataset: plan.image_size(dataset) for dataset in study.drawn(plan)}
        tolerances = [study.settings["tolerance"] for study in studies if "tolerance" in study.settings]
        tolerance = min(tolerances, default=DEFAULT_TOLERANCE)
        return {
            "reads": [study.name for study in studies],
            "datasets": list(sizes),
            "sizes": sizes,
            "tolerance": tolerance,
        }

    # ---- tables and figures ------------------------------------------------------------------------------------------

    @property
    def _tolerance(self) -> float:
        return float(self.settings.get("tolerance", DEFAULT_TOLERANCE))

    def columns(self) -> list[str]:
        columns = [*_CONDITION, "n_images", "image_height", "image_width", "tolerance", "d1"]
        return [*columns, *(fault.column for fault in FAULTS), *(f"{fault.name}_mark" for fault in FAULTS)]

    def derive(self, tables: Mapping[str, pd.DataFrame]) -> pd.DataFrame:
        """Return one row per dataset, perturbation and network."""
        return self._tolerances(self._errors(tables))

    def shown(
        self, table: pd.DataFrame, tables: Mapping[str, pd.DataFrame], published: PublishedResults
    ) -> pd.DataFrame:
        """Return the errors under the faults, because the notes and the figure need all tested magnitudes."""
        return self._errors(tables)

    def _errors(self, tables: Mapping[str, pd.DataFrame]) -> pd.DataFrame:
        """Select the rows without a corruption and with a rig fault, and add their ``fault`` and signed magnitude."""
        table = reporting.by_best_reference(pd.concat([tables[name] for name in self.reads], ignore_index=True))
        is_selected = (table["corruption"] == NO_CORRUPTION) | table["corruption"].map(is_rig)
        rows = _with_magnitudes(table[is_selected & (table["n_images"] > 0)])
        return rows.drop_duplicates([*_CONDITION, "fault", "magnitude"])

    def _tolerances(self, errors: pd.DataFrame) -> pd.DataFrame:
        """Compute the table from the result of :meth:`_errors`."""
        rows = []
        for condition, measured in reporting.groups(errors, _CONDITION):
            row = dict(zip(_CONDITION, condition, strict=True))
            (row["d1"],) = measured.loc[measured["fault"] == "", "d1_mean"]
            row["n_images"] = measured["n_images"].min()
            row["image_height"], row["image_width"] = self.settings.get("sizes", {}).get(row["dataset"], (None, None))
            row["tolerance"] = self._tolerance
            for fault in FAULTS:
                increases = measured[measured["fault"] == fault.name].set_index("magnitude")["d1_mean"] - row["d1"]
                if len(increases):
                    row[fault.column], row[f"{fault.name}_mark"] = _tolerated(fault, increases, self._tolerance)
            if row["reference"] == "clean":  # a prediction has no error against itself
                row["d1"] = math.nan
            rows.append(row)
        return pd.DataFrame(rows, columns=self.columns())

    def matrices(self, shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
        """Yield one table per dataset and perturbation, with one row per network."""
        for _, errors in reporting.groups(shown, SETTING):
            yield self._matrix(errors)

    def _matrix(self, errors: pd.DataFrame) -> reporting.Matrix:
        """Format the tolerances of all networks on one dataset, under one perturbation."""
        dataset, reference, source, size, epsilon = errors[SETTING].iloc[0]
        table = self._tolerances(errors).set_index("target").loc[ordered(errors["target"])]
        faults = [fault for fault in FAULTS if fault.name in set(errors["fault"])]
        cells = pd.DataFrame(index=table.index)
        if reference != "clean":
            cells["D1 (%)"] = table["d1"].map("{:.1f}".format)
        for fault in faults:
            texts = map(_cell, table[fault.column], table[f"{fault.name}_mark"], strict=True)
            cells[_heading(fault)] = list(texts)

        name, attack = attack_words(source, size, epsilon)
        condition = "" if source == CLEAN else f" ({attack})"
        matrix = reporting.Matrix(
            label=f"rig-tolerance-{name}-{dataset}-{reference}".replace("_", "-"),
            caption=_caption(f" on {display_name(dataset)}{condition}", reference, self._tolerance),
            corner="network",
            cells=cells,
            bold=pd.DataFrame(False, index=cells.index, columns=cells.columns),
            _dataset=dataset,
            _reference=reference,
            _is_compact=True,
        )
        return matrix.with_note(_note(errors, faults, cells, self.settings.get("sizes", {}).get(dataset)))

    def draw(self, shown: pd.DataFrame, tables: Mapping[str, pd.DataFrame], **options: Any) -> Figure:
        """Plot D1 against the signed magnitude on one dataset, with one panel per fault and one curve per network."""
        from supcore.reporting.plots.style import figure_style

        dataset = options["dataset"]
        rows = shown[(shown["dataset"] == dataset) & (shown["source"] == CLEAN)]
        title = f"Simulated faults of the right camera on {display_name(dataset)}"
        if dataset in self.settings.get("sizes", {}):
            title += ", {} × {} px".format(*self.settings["sizes"][dataset])
        if (rows["reference"] == "clean").all():
            title += ", against the clean prediction"
        with figure_style():
            return _figure(rows, title)


def _has_rig_faults(study: Corruptions, plan: Plan) -> bool:
    study.check(plan)  # the study may come later in the configuration, and not have been checked yet
    return any(is_rig(name) for name, _ in study.chosen())


def tolerance_text(records: pd.DataFrame, image_size: tuple[int, int] | None) -> str:
    """Format the tolerance table of one network for a terminal, with one row per perturbation.

    Args:
        records: the errors under rig faults that :func:`~supcore.evaluation.evaluate_pairs` returns.
        image_size: (H, W) to which the pairs were resized, if they were.
    """
    from supcore.evaluation.own_pairs_summary import CONDITIONS

    measured = records[records["n_valid"] > 0]
    reference = "ground_truth" if (measured["reference"] == "ground_truth").any() else "clean"
    measured = measured[measured["reference"] == reference].astype({"d1": float, "severity": int})
    by_condition = measured.groupby(["source", "corruption", "severity"], sort=False)["d1"]
    errors = _with_magnitudes(by_condition.agg(d1_mean="mean", n_images="size").reset_index())

    cells = pd.DataFrame()
    for source, rows in errors.groupby("source", sort=False):
        condition = CONDITIONS[str(source)]
        without_fault = rows.loc[rows["fault"] == "", "d1_mean"].sum()  # clean images have no error against themselves
        if reference != "clean":
            cells.loc[condition, "D1 (%)"] = f"{without_fault:.1f}"
        for fault in FAULTS:
            increases = rows[rows["fault"] == fault.name].set_index("magnitude")["d1_mean"] - without_fault
            cells.loc[condition, _heading(fault)] = _cell(*_tolerated(fault, increases, DEFAULT_TOLERANCE))
    caption, note = _caption("", reference, DEFAULT_TOLERANCE), _note(errors, list(FAULTS), cells, image_size)
    return "\n\n".join([textwrap.fill(caption, _LINE_LENGTH), cells.to_string(), textwrap.fill(note, _LINE_LENGTH)])


def _with_magnitudes(rows: pd.DataFrame) -> pd.DataFrame:
    """Add the ``fault`` and the signed ``magnitude`` of each row's corruption; empty and 0 without a corruption."""
    rows = rows.assign(fault="", magnitude=0.0)
    with_fault = rows.loc[rows["corruption"] != NO_CORRUPTION, ["corruption", "severity"]]
    for row, name, severity in with_fault.itertuples():
        fault, magnitudes = rig_magnitudes(name)
        rows.loc[row, "fault"] = fault.name
        rows.loc[row, "magnitude"] = magnitudes[int(severity) - 1]
    return rows


def _caption(place: str, reference: str, tolerance: float) -> str:
    against = " against the clean prediction" if reference == "clean" else ""
    points = f"{tolerance:g} percentage point{'' if tolerance == 1 else 's'}"
    return (
        f"Tolerance of simulated faults of the right camera{place}: the largest tested magnitude up to which "
        f"D1{against} rises by at most {points} in both directions."
    )


def _heading(fault: Fault) -> str:
    return f"{fault.name} ({fault.unit.replace('degrees', '°')})"


def _tolerated(fault: Fault, increases: pd.Series[float], tolerance: float) -> tuple[float, str]:
    """Return the largest tested magnitude up to which a network tolerates a fault, or 0, and the mark of this value.

    Args:
        fault: the kind of fault.
        increases: the increase of D1 in percentage points, indexed by the signed magnitude.
        tolerance: the largest increase that is tolerated.

    Returns:
        The magnitude, and ``none``, ``all`` or an empty mark. ``one direction`` is added to the mark if the fault has
        two directions, but no magnitude was tested in both.
    """
    signed = set(increases.index)
    in_both = {magnitude for magnitude in signed if magnitude > 0 and -magnitude in signed}
    candidates = in_both or set(map(abs, signed))
    # Rounding absorbs the floating-point error of the difference between two stored values.
    harmful = [abs(magnitude) for magnitude in increases.index[increases.round(6) > tolerance]]
    tolerated = [magnitude for magnitude in candidates if all(magnitude < other for other in harmful)]

    marks = []
    if not tolerated:
        marks.append("none")
    if not harmful:
        marks.append("all")
    if len(fault.directions) > 1 and not in_both:
        marks.append(_ONE_DIRECTION)
    return max(tolerated, default=0.0), ", ".join(marks)


def _cell(magnitude: float, mark: Any) -> str:
    """Format a tolerated magnitude with its mark. The magnitude is NaN if the network was not tested."""
    if pd.isna(magnitude):
        return "–"
    text = f"≥{magnitude:g}" if mark.startswith("all") else f"{magnitude:g}"
    if mark.startswith("none"):
        text = "none"
    return f"{text}†" if mark.endswith(_ONE_DIRECTION) else text


def _note(errors: pd.DataFrame, faults: list[Fault], cells: pd.DataFrame, size: Sequence[int] | None) -> str:
    """List the tested magnitudes, and explain the marks in the cells. ``size`` is (H, W) of the evaluated images."""
    images = reporting.count_range(errors["n_images"])
    tested = []
    for fault in faults:
        magnitudes = sorted(set(errors.loc[errors["fault"] == fault.name, "magnitude"].abs()))
        tested.append(f"{fault.name} {fault.in_words(magnitudes)}")
    sentences = ["D1: without a fault."] if "D1 (%)" in cells else []
    sentences.append(f"Means over {images} image{'' if images == '1' else 's'}.")
    sentences.append(f"Tested: {'; '.join(tested)}.")
    if any(fault.unit == "px" for fault in faults):
        resized = "evaluated images" if size is None else "resized images of {} × {} px".format(*size)
        sentences.append(f"Pixels refer to the {resized}.")
    legends = {
        "≥": "≥: all tested magnitudes are tolerated.",
        "none": "None: no tested magnitude is tolerated.",
        "†": "†: no magnitude was tested in both directions.",
    }
    all_cells = " ".join(cells.to_numpy().ravel())
    sentences += [legend for mark, legend in legends.items() if mark in all_cells]
    moving = [fault.name for fault in faults if fault.name in ("roll", "scale")]
    if moving:
        sentences.append(f"Under {listed(moving)}, points also move horizontally, which adds to every network's error.")
    return " ".join(sentences)


def _figure(rows: pd.DataFrame, title: str) -> Figure:
    """Draw the panels of the faults that occur in the rows of one dataset."""
    from matplotlib.figure import Figure
    from matplotlib.lines import Line2D

    from supcore.reporting.plots.style import legend_below, panel_grid, series_looks

    faults = [fault for fault in FAULTS if fault.name in set(rows["fault"])]
    networks = ordered(rows["target"])
    looks = series_looks(map(display_name, networks))
    row_count, column_count, width = panel_grid(len(faults))
    figure = Figure(figsize=(width, 0.9 + 2 * row_count), layout="constrained")
    grid = figure.subplots(row_count, column_count, squeeze=False, sharey=True).ravel()
    for axes, fault in zip(grid, faults, strict=False):
        for network in networks:
            is_shown = (rows["target"] == network) & rows["fault"].isin(["", fault.name])
            curve = rows[is_shown].sort_values("magnitude")
            axes.plot(curve["magnitude"], curve["d1_mean"], **looks[display_name(network)], linewidth=1, markersize=2.5)
        direction = f", positive is {fault.directions[1]}" if len(fault.directions) > 1 else " of σ"
        axes.set(title=fault.name, xlabel=f"{fault.unit}{direction}")

    # The axis is logarithmic above 1 %, so that both an increase of one point and a complete failure are visible.
    grid[0].set_yscale("symlog", linthresh=1, linscale=0.3)
    ticks = [0, 1, 2, 5, 10, 20, 50, 100]
    grid[0].set_yticks(ticks, labels=map(str, ticks))
    grid[0].set_ylim(1 if rows["d1_mean"].min() >= 1 else 0, 105)
    for axes in grid[::column_count]:
        axes.set_ylabel("D1 error (%)")
    for axes in grid[len(faults) :]:
        axes.remove()
    figure.suptitle(title, fontsize=8)
    legend_below(figure, [Line2D([], [], label=name, **look) for name, look in looks.items()], 4)
    return figure
