"""The order of columns in which version 0.3.0 printed its own ``leaderboard.json``. Scripts take columns by place."""

from collections.abc import Sequence
from pathlib import Path

from supcore.utils.files import read_json

TEXT_COLUMNS = ["rank", "network", "worst", "from", "family", "clean", "noise", "white-box", "transfer", "SUPs"]
TEXT_COLUMNS += ["images", "year", "license"]
CSV_COLUMNS = ["clean", "dataset", "epsilon", "family", "last_rank", "license", "n_images", "n_sups", "noise", "rank"]
CSV_COLUMNS += ["reference", "target", "transfer", "white_box", "worst", "worst_size", "worst_source", "year"]
CSV_COLUMNS += ["worst_ci_low", "worst_ci_high"]


def first_columns(files: Sequence[str | Path]) -> tuple[list[str], list[str]]:
    """The columns that come first in print and in a CSV file; none unless that version wrote all of these leaderboards.

    Its rows have no error under stripes.
    """
    for file in files:
        rows = read_json(file) if str(file).endswith(".json") else None
        if not isinstance(rows, list) or any("waves" in row for row in rows):
            return [], []
    return TEXT_COLUMNS, CSV_COLUMNS
