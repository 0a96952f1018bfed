"""Stored results as the current protocol writes them, for tests of rows that have a rank."""

from supcore.benchmark.version import VERSION
from supcore.utils.files import read_json
from supcore.utils.files.package_files import SHIPPED

ROWS = SHIPPED / "reference_results/benchmark/rows"
EARLIER = SHIPPED / "tests/migrations/leaderboards"  # results of earlier protocols


def current_row(name):
    """Without `worst_as_newcomer_ci`, so that the row is ranked by whichever `worst` a test gives it."""
    row = read_json(ROWS / f"{name}.json")
    row.pop("worst_as_newcomer_ci", None)
    row.pop("scene_stripes", None)  # so that rows of both stored protocols have the same columns
    return row | {"conditions": row["conditions"] | {"benchmark": VERSION}, "convergence": "decided"}
