"""The tables and figure of the study of semantic classes."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

import pandas as pd

from supcore import reporting
from supcore.errors import SupError
from supcore.evaluation.columns import ATTACK, SETTING
from supcore.evaluation.display_names import attack_title, attack_words, ordered
from supcore.studies.base import Study
from supcore.studies.plans.classes import ClassesPlan

if TYPE_CHECKING:  # import Matplotlib only for type checking, because writing tables does not need it
    from matplotlib.figure import Figure

# The paper's figure omits this many classes, those with the lowest D1.
_CLASSES_LEFT_OUT = 5


class ClassesReport(ClassesPlan, Study):
    """The part of :class:`supcore.studies.classes.Classes` that needs no PyTorch."""

    labels = ("class_id", "class")

    def finish(self, table: pd.DataFrame) -> pd.DataFrame:
        """Leave out rare classes.

        Raises:
            SupError: all classes of a dataset are rare.
        """
        if self.settings["as_published"]:
            return table
        min_images = self.settings["min_images"]
        frequent = table[table["n_images"] >= min_images].reset_index(drop=True)
        empty = sorted(set(table["dataset"]) - set(frequent["dataset"]))
        if empty:
            key = f"studies.{self.name}.min_images"
            problem = f"no class occurs in {min_images} images of {', '.join(empty)}"
            raise SupError(f"config key {key}: {problem}; lower the value")
        return frequent

    def matrices(self, shown: pd.DataFrame) -> Iterator[reporting.Matrix]:
        """Yield one table of D1 by class and network for each dataset, reference and attack."""
        layout = reporting.TableLayout("class", "target", ("class", "network"), reporting.LOWEST_IN_ROW)
        shown = shown.sort_values("class_id", kind="stable")
        for (_, _, source, size, epsilon), rows in reporting.groups(shown, SETTING):
            name, caption = attack_words(source, size, epsilon)
            yield reporting.arrange(rows, layout, f"classes-{name}", caption)

    def figure(self, shown: pd.DataFrame, tables: Mapping[str, pd.DataFrame]) -> Figure:
        """Plot D1 by class and network, one panel per attack, with the class with the largest mean error on top."""
        absent = ""
        if self.settings.get("as_published"):
            absent = "omitted, as in the paper"
            shown = self._without_last_classes(shown)

        errors = shown.groupby("class")["d1_mean"].mean().sort_values(ascending=False, kind="stable")
        classes = list(errors.index)
        panels = {}
        for (source, size, epsilon), rows in reporting.groups(shown, ATTACK):
            panels[attack_title(source, size, epsilon)] = rows
        networks = ordered(shown["target"])
        return reporting.bars.grouped_bars(panels, ("class", classes), ("target", networks), absent=absent)

    def _without_last_classes(self, shown: pd.DataFrame) -> pd.DataFrame:
        """Leave out the classes with the lowest D1, for each network and attack.

        For this ranking, a class that occurs in too few images is assigned a D1 of 0.
        """
        is_frequent = shown["n_images"] >= self.settings["min_images"]
        ranked = shown.assign(ranked_d1=shown["d1_mean"].where(is_frequent, 0.0))
        parts = []
        for _, rows in reporting.groups(ranked, [*SETTING, "target"]):
            rows = rows.sort_values(["ranked_d1", "class_id"], ascending=[False, True])
            parts.append(rows.iloc[:-_CLASSES_LEFT_OUT])
        return pd.concat(parts)

    def paper_rows(self, table: pd.DataFrame) -> pd.DataFrame:
        """Return white-box errors against the clean prediction, the most likely setting of the paper's class table."""
        white_box = table[(table["source"] == table["target"]) & (table["reference"] == "clean")]
        conditions = [f"class {name}" for name in white_box["class"]]
        # The paper does not specify which SUP it used, so leave the SUP columns empty.
        return white_box.assign(condition=conditions, source="", size="", epsilon=math.nan)
