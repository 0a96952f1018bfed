"""The evaluation, table and figure of the study of features: where in its encoder does a SUP part the two views?"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

import pandas as pd
from matplotlib.figure import Figure

from supcore import reporting
from supcore.checking.doubts import Doubt, report
from supcore.evaluation.columns import CLEAN
from supcore.evaluation.conditions import Condition
from supcore.evaluation.labels import label, ordered
from supcore.evaluation.predictions import Target
from supcore.evaluation.records import Row, records_table
from supcore.metrics import valid_pixels
from supcore.reproduction.published import PublishedResults
from supcore.studies._encoders import Encoder, NotExaminable, correlation
from supcore.studies._lines import condition_names, lines_of
from supcore.studies.base import Study
from supcore.studies.plans.features import FeaturesPlan

_TITLES = {"between_views": "between the views", "with_clean": "with clean features"}


class Features(FeaturesPlan, Study):
    """Correlations of features in each stage of an encoder: with the clean ones, and between the views."""

    labels = ("layer", "stage", "reason")
    measures = tuple(_TITLES)

    def measure(self, target: Target, conditions: Sequence[Condition]) -> pd.DataFrame:
        """Both correlations are cosines, from -1 to 1, after the mean of each channel is removed from each view.

        ``layer`` counts the stages from 1. A stage that cannot be measured is left out, with a warning. A network
        without any measured stage has a single row, with the ``reason``.
        """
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
        """The rows of the stages that could be measured on every pair. Each other stage is reported."""
        try:
            rows = list(self._rows(target, encoder, conditions))
        finally:
            for problem in encoder.problems.values():
                key = f"studies.{self.name}.stages.{target.name}"
                report(Doubt(f"network {target.name}: stage {problem}, so it is not measured; change {key}"))
        return [row for row in rows if row["stage"] not in encoder.problems]

    def _rows(self, target: Target, encoder: Encoder, conditions: Sequence[Condition]) -> Iterator[Row]:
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

    def finish(self, table: pd.DataFrame) -> pd.DataFrame:
        """Keep the intervals within the range of a correlation."""
        ends = [column for column in table.columns if column.endswith(("_ci_low", "_ci_high"))]
        table[ends] = table[ends].clip(-1, 1)
        return table

    def shown(
        self, table: pd.DataFrame, tables: Mapping[str, pd.DataFrame], published: PublishedResults
    ) -> pd.DataFrame:
        """The table as it is, since it has one seed of each source, and rows without images for its reasons."""
        return table

    def numbers(self, table: pd.DataFrame) -> pd.DataFrame:
        """We have none of the paper's numbers for this."""
        return pd.DataFrame()

    def matrices(self, shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
        """Both correlations by condition and stage, one printed table per data set and network."""
        for (dataset, network), rows in reporting.groups(shown, ["dataset", "target"]):
            caption = f"Correlation of the features of {label(network)} on {label(dataset)}"
            if rows["n_images"].any():
                caption += ": between the views at matched points / with clean features. "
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
        """The figure of a data set, also if no network could be examined."""
        with reporting.style.figure_style():
            return self.figure(shown[shown["dataset"] == options["dataset"]], tables)

    def figure(self, shown: pd.DataFrame, tables: Mapping[str, pd.DataFrame]) -> Figure:
        """A panel for each correlation and network, with a line for each condition."""
        examined = shown[shown["n_images"] > 0]
        panels = {}
        for measure, title in _TITLES.items():
            for network in ordered(examined["target"]):
                panels[f"{label(network)}\n{title}"] = lines_of(examined[examined["target"] == network], measure)
        entries = list(lines_of(shown, "with_clean"))
        title = label(shown["dataset"].iloc[0])
        panels = panels or {"no network could be examined": {}}
        return reporting.curves.line_panels(panels, entries, title, x="layer", y="correlation")


def _row(condition: Condition, image: int, **labels: Any) -> Row:
    names = {"source": condition.source, "size": condition.size, "epsilon": condition.epsilon, "seed": condition.seed}
    return {**names, **labels, "reference": "ground_truth", "image": image}
