"""Measure at which encoder stages a SUP decorrelates the features of the two views."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from supcore import reporting
from supcore.evaluation.columns import CLEAN
from supcore.evaluation.display_names import display_name, ordered
from supcore.reporting.reproduction.published import PublishedResults
from supcore.studies.lines import condition_names, lines_of
from supcore.studies.study_plan import COMMON_KEYS
from supcore.studies.under_own_sups import SOURCES, UnderOwnSups
from supcore.utils.imports import LazyModule
from supcore.utils.validation.options import check_names
from supcore.utils.validation.plausibility import FailedCheck, report_failed_checks

if TYPE_CHECKING:
    import pandas as pd
    from matplotlib.figure import Figure

    from supcore.evaluation.conditions import Condition
    from supcore.evaluation.per_image_errors import Row
    from supcore.evaluation.predictions import Target
    from supcore.plan.plan import Plan
    from supcore.studies.encoders import Encoder
else:
    pd = LazyModule("pandas")

# Increase this version if the feature measurement of user-defined networks changes. Only their jobs are then rerun.
_VERSION_FOR_MODULES = 2
_MODULES = "_modules"  # internal settings entry that lists the user-defined networks; not a configuration key

_TITLES = {"between_views": "between the views", "with_clean": "with clean features"}


class Features(UnderOwnSups):
    """Feature correlations at each encoder stage: between perturbed and clean images, and between the two views.

    The table has a row for each encoder ``stage`` and its position ``layer``. ``between_views_…`` compares
    corresponding pixels of the two views, and ``with_clean_…`` the perturbed with the clean features. Both are cosine
    similarities after subtracting the channel means. ``reason`` explains missing values. The ``stages`` of your own
    module must process the left and then the right view, both in one batch, or return both as a tuple. ONNX files
    cannot be measured.
    """

    keys = {
        **COMMON_KEYS,
        "sources": SOURCES,
        "stages": {
            "description": "Mapping from a network name to the submodules whose outputs are analyzed, in order of "
            "execution, such as `{mine: [encoder.layer1, encoder]}`. Both views must pass through these"
            " submodules. The library's networks have built-in defaults",
            "type": "object",
            "additionalProperties": {"type": "array", "minItems": 1, "uniqueItems": True, "items": {"type": "string"}},
        },
    }
    caption = (
        "Feature correlation at each encoder stage: between the two views at points that correspond according to the "
        "ground truth, and between perturbed and clean images. Bands are 95 % confidence intervals over images."
    )
    labels = ("layer", "stage", "reason")
    measures = tuple(_TITLES)

    # ---- planning ----------------------------------------------------------------------------------------------------

    @classmethod
    def settings_in(cls, name: str, plan: Plan) -> Mapping[str, Any] | None:
        """Return the study's settings, plus the names of any networks that are implemented in user code."""
        settings = super().settings_in(name, plan)
        if settings is None:
            return None
        chosen = [network for network in plan.networks if network in settings.get("networks", plan.networks)]
        modules = [network for network in chosen if plan._architecture(network).runs_user_code]
        if not modules:
            return settings
        return {**settings, _MODULES: modules}

    def job_settings(self, network: str) -> dict[str, Any]:
        """Return the settings of one job. For a user-defined network, they include the version of the measurement."""
        settings = super().job_settings(network)
        if network in settings.pop(_MODULES, []):
            settings["version"] = _VERSION_FOR_MODULES
        return settings

    def check(self, plan: Plan) -> None:
        """Check that the networks listed in ``stages`` exist."""
        super().check(plan)
        check_names(f"studies.{self.name}.stages", "name", list(self.settings.get("stages", {})), plan.networks)

    # ---- per-image errors --------------------------------------------------------------------------------------------

    def measure(self, target: Target, conditions: Sequence[Condition]) -> pd.DataFrame:
        """Compute both correlations as cosine similarities (-1 to 1), after subtracting each view's channel means.

        ``layer`` is the 1-based stage number. A stage that cannot be measured is skipped with a warning. If no stage
        can be measured, the result is a single row with the ``reason``.
        """
        from supcore.evaluation.conditions import Condition
        from supcore.evaluation.per_image_errors import records_table
        from supcore.studies.encoders import Encoder, NotExaminable

        try:
            encoder = Encoder(target.network, self.settings.get("stages", {}).get(target.name))
            rows = self._rows_of_measurable_stages(replace(target, batch=1), encoder, conditions)
        except NotExaminable as reason:
            row = _row(Condition(CLEAN), image=0, layer=0, stage="", reason=str(reason))
            rows = [row | dict.fromkeys(self.measures) | {"n_valid": 0}]
        return records_table(rows, target, ["size", "epsilon", "seed", "layer", "image"])

    def _rows_of_measurable_stages(
        self, target: Target, encoder: Encoder, conditions: Sequence[Condition]
    ) -> list[Row]:
        """Return the rows of the stages that could be measured on every pair, and warn about each other stage."""
        try:
            rows = list(self._rows(target, encoder, conditions))
        finally:
            for problem in encoder.problems.values():
                key = f"studies.{self.name}.stages.{target.name}"
                report_failed_checks(
                    FailedCheck(f"network {target.name}: stage {problem}, so it is not measured; change {key}")
                )
        return [row for row in rows if row["stage"] not in encoder.problems]

    def _rows(self, target: Target, encoder: Encoder, conditions: Sequence[Condition]) -> Iterator[Row]:
        from supcore.metrics import valid_pixels
        from supcore.studies.encoders import correlation

        for batch in target.batches():
            clean = encoder.features(batch.left, batch.right)
            count = int(valid_pixels(batch.truth).sum())
            for condition in conditions:
                features = encoder.features(*condition.perturb(batch)) if condition.perturb else clean
                for stage, maps in features.items():
                    row = _row(condition, image=batch.images[0], layer=encoder.layers[stage], stage=stage, reason="")
                    row["between_views"] = correlation(*encoder.at_matches(maps, batch.truth)) if count else None
                    row["with_clean"] = correlation(maps, clean[stage]) if count else None
                    yield row | {"n_valid": count}

    # ---- tables and figures ------------------------------------------------------------------------------------------

    def finish(self, table: pd.DataFrame) -> pd.DataFrame:
        """Clip the interval limits to [-1, 1], the range of a correlation."""
        ends = [column for column in table.columns if column.endswith(("_ci_low", "_ci_high"))]
        table[ends] = table[ends].clip(-1, 1)
        return table

    def shown(
        self, table: pd.DataFrame, tables: Mapping[str, pd.DataFrame], published: PublishedResults
    ) -> pd.DataFrame:
        """Return the table unchanged: each source has one seed, and rows without images explain missing results."""
        return table

    def numbers(self, table: pd.DataFrame) -> pd.DataFrame:
        """Return an empty table, because there are no published numbers to compare with."""
        return pd.DataFrame()

    def matrices(self, shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
        """Yield one table of both correlations by condition and encoder stage, for each dataset and network."""
        for (dataset, network), rows in reporting.groups(shown, ["dataset", "target"]):
            caption = f"Feature correlation of {display_name(network)} on {display_name(dataset)}"
            if rows["n_images"].any():
                caption += ": between the views at corresponding points / with the clean features. "
                caption += f"n = {rows['n_images'].max()} images."
                texts = rows["between_views_mean"].map("{:.2f}".format) + rows["with_clean_mean"].map(
                    " / {:.2f}".format
                )
                rows = rows.assign(text=texts, condition=condition_names(rows))
                cells = rows.pivot(index="condition", columns="stage", values="text")
                cells = cells.loc[rows["condition"].unique(), rows["stage"].unique()]
            else:
                caption += " was not measured."
                reason = rows["reason"].iloc[0] or "the pairs have no ground truth"
                cells = pd.DataFrame({"reason": [reason]}, index=[CLEAN])
            yield reporting.Matrix(
                label=f"features-{dataset}-{network}".replace("_", "-"),
                caption=caption,
                corner="images \\ stage",
                cells=cells,
                bold=pd.DataFrame(False, index=cells.index, columns=cells.columns),
            )

    def draw(self, shown: pd.DataFrame, tables: Mapping[str, pd.DataFrame], **options: Any) -> Figure:
        """Draw the figure of one dataset, even if no network could be measured."""
        with reporting.style.figure_style():
            return self.figure(shown[shown["dataset"] == options["dataset"]], tables)

    def figure(self, shown: pd.DataFrame, tables: Mapping[str, pd.DataFrame]) -> Figure:
        """Draw one panel per correlation and network, with one line per condition."""
        examined = shown[shown["n_images"] > 0]
        panels = {}
        for measure, title in _TITLES.items():
            for network in ordered(examined["target"]):
                panels[f"{display_name(network)}\n{title}"] = lines_of(examined[examined["target"] == network], measure)
        entries = list(lines_of(shown, "with_clean"))
        title = display_name(shown["dataset"].iloc[0])
        panels = panels or {"no network could be measured": {}}
        return reporting.curves.line_panels(panels, entries, title, x="layer", y="correlation")


def _row(condition: Condition, image: int, **labels: Any) -> Row:
    names = {"source": condition.source, "size": condition.size, "epsilon": condition.epsilon, "seed": condition.seed}
    return {**names, **labels, "reference": "ground_truth", "image": image}
