"""The tolerance table and the figure of the experiment ``rig``, for ``make result-tables``."""

import pandas as pd

from docs.extensions.stored_runs import REPOSITORY, STORED, names_of, study_of
from supcore.reporting.plots.style import save_figure
from supcore.reporting.reproduction.published import load_published
from supcore.reporting.tabular.printed_tables import to_markdown
from supcore.reporting.tabular.stored_tables import read_csv
from supcore.studies import Study


def _errors(folder: str) -> tuple[Study, pd.DataFrame]:
    table = read_csv(STORED / folder / "corruptions.csv", study_of(folder, "corruptions").columns())
    study = study_of(folder, "rig_tolerance")
    return study, study.shown(table, {"corruptions": table}, load_published(REPOSITORY / "resources/published"))


def table(folder: str) -> str:
    """The table for a mark ``tolerance``, as ``tables/rig_tolerance.md`` of the experiment has it."""
    study, errors = _errors(folder)
    with names_of(folder):
        return to_markdown(next(study.matrices(errors))).strip()


def draw(folder: str) -> None:
    """Draw the errors against the magnitudes into ``docs/images/``."""
    study, errors = _errors(folder)
    with names_of(folder):
        save_figure(study.draw(errors, {}, dataset="kitti2015"), [REPOSITORY / "docs/images/rig.png"])
