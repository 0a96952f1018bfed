"""A defense that costs much on whole scenes has a caveat, and keeps its rank."""

import pytest

from supcore.reporting.leaderboards.benchmark_table import printed
from supcore.reporting.leaderboards.printing import to_table, to_text
from supcore.reporting.leaderboards.ranking import rank
from supcore.reporting.leaderboards.row import checked
from tests.unit.reporting.leaderboards.current_rows import current_row

STORED = checked(current_row("open_data-anynet"))
ORIGINAL = STORED | {"whole_clean": 2.0, "whole_attacked": 50.0}
TUNED = ORIGINAL | {"weights": "robust.safetensors", "weights_hash": "tuned", "whole_clean": 7.1}


@pytest.mark.parametrize(
    ("entries", "has_caveat"),
    [
        ({"recipe": "mine"}, True),
        ({"recipe": "mine", "whole_clean": 7.0}, False),
        ({"recipe": "mine", "whole_clean": None}, False),
        ({"recipe": "mine", "original_hash": "another"}, False),
        ({"target": "mine.py:build", "original_hash": ORIGINAL["weights_hash"]}, True),
        ({}, False),
    ],
)
def test_the_caveat_compares_tuned_weights_with_their_own_original(entries, has_caveat):
    rows = rank([TUNED | entries, ORIGINAL])
    assert ("is 7.1 %, compared with 2.0 % for the original weights" in to_text(rows)) == has_caveat
    assert list(printed(rows)["caveat"]).count("clean cost") == has_caveat
    assert to_text(rows).isascii()
    assert list(to_table(rows))[-3:] == ["whole_clean", "whole_attacked", "convergence"]
    assert [row["rank"] for row in rows] == [1, 1]
