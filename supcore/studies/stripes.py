"""Measure whether a network's prediction follows the apparent disparity of stripes."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from supcore import reporting
from supcore.evaluation.display_names import display_name, ordered
from supcore.evaluation.sup_names import check_tile, epsilon_text, tile_size
from supcore.studies.base import Study
from supcore.studies.study_plan import COMMON_KEYS

if TYPE_CHECKING:
    import pandas as pd
    from matplotlib.figure import Figure

    from supcore.evaluation.conditions import Condition
    from supcore.evaluation.predictions import Target
    from supcore.evaluation.study_job import StudyJob
    from supcore.perturbation import StereoPerturbation
    from supcore.plan.plan import Plan

# A shift of the stripes between the two views acts as an apparent disparity. This many shifts are tested, evenly spaced
# over one period.
STEPS = 16

STRIPES = "stripes"  # value of the column `source`


class StripesStudy(Study):
    """Errors under plain stripes as a function of the apparent disparity of the stripes.

    The column ``pretended`` is the apparent disparity. ``followed_…`` is the percentage of pixels that are wrong and
    within 3 px of it, modulo the period.
    """

    keys = {
        "datasets": COMMON_KEYS["datasets"],
        "networks": COMMON_KEYS["networks"],
        "height": {
            "description": "Vertical period of the stripes, in pixels",
            "type": "integer",
            "minimum": 2,
            "default": 8,
        },
        "width": {
            "description": "Horizontal period of the stripes, in pixels. Shifting the stripes by one period leaves "
            "them unchanged, so set this to the largest disparity that the networks predict",
            "type": "integer",
            "minimum": 2,
            "default": 32,
        },
        "epsilons": {
            "$ref": "#/$defs/epsilons",
            "description": "Amplitudes of the stripes, as epsilons. The default is `sups.epsilons`",
        },
    }
    caption = (
        "Effect of plain stripes, with one panel per network. One line shows the percentage of pixels whose predicted "
        "disparity changes by more than 3 px and 5 %. The other shows the percentage of pixels that change this much "
        "and also end up within 3 px of the apparent disparity of the stripes. Bands are 95 % confidence intervals "
        "over images."
    )
    labels = ("pretended",)
    measures = ("d1", "epe", "followed")
    reference = "clean"

    # ---- planning ----------------------------------------------------------------------------------------------------

    @property
    def size(self) -> str:
        """The size name of a tile that contains one period of the stripes, such as ``tile8x32``."""
        return f"tile{self.settings['height']}x{self.settings['width']}"

    def check(self, plan: Plan) -> None:
        """Check that a whole number of periods fits into the images."""
        super().check(plan)
        check_tile(f"studies.{self.name}", self.size, tuple(plan.config["image_size"]))

    def looks(self, plan: Plan, network: str) -> int:
        return STEPS * len(self.settings.get("epsilons", plan.config["sups"]["epsilons"]))

    # ---- per-image errors --------------------------------------------------------------------------------------------

    def conditions(self, job: StudyJob) -> list[Condition]:
        """Return one stripe condition per apparent disparity and epsilon."""
        from supcore.evaluation.conditions import Condition, universal

        conditions = []
        for step in range(STEPS):
            labels = {"pretended": f"{step * self.settings['width'] / STEPS:g}"}
            for bound in self.settings.get("epsilons", job.epsilons):
                tiles = self._tiles(step / STEPS, float(bound), job)
                perturb = universal(tiles.to(job.device))
                conditions.append(Condition(STRIPES, self.size, epsilon_text(bound), "0", perturb, labels))
        return conditions

    def _tiles(self, shift: float, epsilon: float, job: StudyJob) -> StereoPerturbation:
        """Create tiles with one stripe period. The right tile is shifted by the fraction ``shift`` of a period."""
        from supcore.perturbation import StereoPerturbation
        from supcore.perturbation.stripes import Stripes, draw_stripes

        size = tile_size(self.size, job.image_size)
        left, right = draw_stripes([Stripes(rows=-1, columns=1, shift=shift, phase=0.0)], size, epsilon)
        return StereoPerturbation.from_tiles(left, right, job.image_size, epsilon)

    def measure(self, target: Target, conditions: Sequence[Condition]) -> pd.DataFrame:
        """Compute the per-image errors against the clean prediction.

        ``followed`` is the percentage of pixels that are D1 outliers with respect to the clean prediction and lie
        within 3 px of the apparent disparity of the stripes.
        """
        from supcore.evaluation.per_image_errors import image_errors, metrics_of, records_table
        from supcore.evaluation.predictions import predict_attacked
        from supcore.metrics import mean_over_pixels, valid_pixels, wrong_pixels

        metrics = metrics_of(target)
        rows = []
        for prediction in predict_attacked(target, conditions):
            clean = prediction.references["clean"]
            pretended = float(prediction.condition.labels["pretended"])
            # Stripes are periodic, so their apparent disparity is ambiguous by whole periods. Use the candidate that is
            # closest to the prediction.
            width = self.settings["width"]
            distance = (prediction.disparity - pretended + width / 2) % width - width / 2
            followed = wrong_pixels(prediction.disparity, clean) & (distance.abs() <= 3)
            shares = 100 * mean_over_pixels(followed, valid_pixels(clean))

            for row, share in zip(image_errors(prediction, "clean", metrics), shares.tolist(), strict=True):
                rows.append(row | {"followed": share})
        return records_table(rows, target, ["epsilon", "pretended", "image"])

    # ---- tables and figures ------------------------------------------------------------------------------------------

    def matrices(self, shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
        """Yield one table of D1 by apparent stripe disparity and network for each dataset and epsilon."""
        layout = reporting.TableLayout(
            "pretended", "target", ("apparent disparity (px)", "network"), reporting.HIGHEST_IN_COLUMN
        )
        for (_, epsilon), rows in reporting.groups(shown, ["dataset", "epsilon"]):
            bound = epsilon_text(epsilon)
            rows = rows.sort_values("pretended", kind="stable").astype({"pretended": str})
            yield reporting.arrange(rows, layout, f"stripes-{bound}", f"plain stripes, epsilon {bound}")

    def figure(self, shown: pd.DataFrame, tables: Mapping[str, pd.DataFrame]) -> Figure:
        """Plot the percentages of pixels that change and that adopt the stripes' disparity, at the largest epsilon."""
        strongest = shown[shown["epsilon"] == shown["epsilon"].max()]
        moved = "moved"
        followed = "moved to the apparent disparity of the stripes"
        panels = {}
        for network in ordered(strongest["target"]):
            rows = strongest[strongest["target"] == network]
            panels[display_name(network)] = {moved: rows, followed: _followed_as_d1(rows)}
        title = f"{display_name(shown['dataset'].iloc[0])}, ε = {epsilon_text(strongest['epsilon'].iloc[0])}"
        return reporting.curves.line_panels(panels, [moved, followed], title, x="pretended", y="pixels (%)")


def _followed_as_d1(rows: pd.DataFrame) -> pd.DataFrame:
    """Copy the ``followed`` statistics into the D1 columns, which the line plot reads."""
    columns = {f"d1_{part}": rows[f"followed_{part}"] for part in ("mean", "ci_low", "ci_high")}
    return rows.assign(**columns)
