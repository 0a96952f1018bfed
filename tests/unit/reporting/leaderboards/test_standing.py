"""Which rows have a rank, and by which error."""

import numpy as np
import pytest

from supcore.benchmark.clean_sample import sample_of
from supcore.benchmark.version import VERSION
from supcore.errors import SupError
from supcore.reporting.html.rendering import to_html
from supcore.reporting.leaderboards import benchmark_table
from supcore.reporting.leaderboards.merging import merged_leaderboard
from supcore.reporting.leaderboards.printing import to_table, to_text
from supcore.utils.files import read_json, write_json
from tests.unit.reporting.leaderboards.current_rows import EARLIER, current_row

ANYNET = current_row("open_data-anynet")


def result(target, worst, as_newcomer=None, **changes):
    as_newcomer = as_newcomer or worst
    errors = {
        "worst": worst,
        "worst_ci": [worst - 1, worst + 1],
        "found": as_newcomer,
        "worst_as_newcomer": as_newcomer,
    }
    errors["worst_as_newcomer_ci"] = [as_newcomer - 1, as_newcomer + 1]
    return ANYNET | {"target": target, "weights_hash": target} | errors | changes


@pytest.fixture
def merged(tmp_path):
    def merge(*rows, stored=()):
        write_json(tmp_path / "rows.json", rows)
        return merged_leaderboard([*stored, tmp_path / "rows.json"])

    return merge


def ranks(rows):
    return [(row["target"], row["rank"]) for row in rows]


def test_stored_perturbations_of_the_same_weights_raise_the_worst_error_but_not_the_rank(merged):
    rows = merged(result("new", 51), result("stored", 54, as_newcomer=48))
    assert ranks(rows) == [("stored", 1), ("new", 2)]
    assert [line.split()[-1] for line in to_text(rows).splitlines()[1:4]] == ["by", "48.0", "51.0"]
    assert benchmark_table.printed(rows)["ranked by"].tolist()[:2] == ["48.0", "51.0"]
    assert "anked by" not in to_text(merged(result("new", 51)))


def test_further_seeds_raise_the_ranked_error(merged):
    (row,) = merged(result("one", 54, 48, convergence="growing"), result("one", 52, seed=1, convergence="converged"))
    assert (row["worst"], row["worst_as_newcomer"], row["worst_as_newcomer_ci"], row["rank"]) == (54, 52, [51, 53], 1)


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"convergence": "growing"}, "still growing when the attack reached its limit"),
        ({"convergence": None}, "The gradient failed"),
        ({"worst": 40.0}, "reaches only 20.0 % without the stored perturbations"),
        ({"reference": "clean", "clean": None}, "Without ground truth"),
    ],
)
def test_an_inconclusive_row_has_no_rank_and_says_why(changes, reason, merged):
    rows = merged(result("low", 20) | changes, result("high", 60))
    assert ranks(rows) == [("high", 1), ("low", None)]
    assert to_table(rows)["rank"].isna().tolist() == [False, True]
    assert reason in to_text(rows)


def test_a_stored_row_of_protocol_3_has_no_rank_until_it_is_measured_again(merged):
    stored = [EARLIER / "supcore_benchmark_3.json"]
    earlier, _ = read_json(*stored)
    again = earlier | {"conditions": earlier["conditions"] | {"benchmark": VERSION}, "convergence": "decided"}
    new = again | {"target": "new", "weights_hash": "new", "worst": 99}
    rows = merged(new, stored=stored)
    assert ranks(rows) == [("new", 1), ("anynet", None), ("nvtiny", None)]
    assert "Rows of protocol 3" in to_text(rows)
    assert ranks(merged(again, stored=stored)) == [("anynet", 1), ("nvtiny", None)]
    with pytest.raises(SupError, match=f"pairs: others and {again['conditions']['pairs']}"):
        merged(new | {"conditions": again["conditions"] | {"pairs": "others"}}, stored=stored)


def test_without_ground_truth_the_page_states_how_much_the_clean_predictions_differ(merged):
    before = np.full((4, 1, 32, 64), 20.0)
    after = np.concatenate([before[:3] + 2, before[3:] + 4])
    unknown = {"reference": "clean", "clean": None}
    original = result("anynet", 60, clean_sample=sample_of(before), **unknown)
    rows = merged(result("nvtiny", 10, clean_sample=sample_of(after), **unknown), original)
    assert "NVTiny: Its clean predictions differ from those of AnyNet in about 25 % of the pixels" in to_html(rows, {})
    with pytest.raises(SupError, match="clean_sample"):
        merged(original | {"clean_sample": "cut"})
