"""What the pages conclude holds in the stored tables, however it is worded."""

import pytest

from docs.extensions import claim_table, study_tables
from docs.extensions.stored_runs import RUNS, plan_of
from supcore.workflow.paper import claimed_names, miniatures


def test_the_stored_verdicts_on_the_claims_are_those_of_the_stored_results():
    assert claim_table.FILE.read_text(encoding="utf-8") == claim_table.as_csv(), "run `make result-tables`"


def test_every_claim_is_tested_and_has_the_verdict_that_the_readme_gives():
    verdicts = claim_table.claims().set_index("number")["verdict"]
    assert set(verdicts) == {"seen", "inconclusive"}
    assert list(verdicts.index[verdicts == "seen"]) == ["1", "3", "7a", "7b"]


def test_the_claim_on_sizes_compares_the_papers_tile_with_the_whole_image():
    means = study_tables.white_box_by_size("released_tiles").xs("eth3d", axis=1, level="dataset").mean()
    ours = claim_table.claims().set_index("number").loc["4", "ours"]
    assert ours == pytest.approx(means["tile64"] - means["full"])


@pytest.mark.parametrize("folder", ["full_depth", "released_tiles"])
def test_a_run_that_is_to_test_a_claim_has_what_the_claim_needs(folder):
    plan = plan_of(*RUNS[folder])
    if folder == "full_depth":
        assert [list(miniatures(plan)[network]["options"]) for network in plan.networks] == 9 * [["base_channels"]]
    else:
        assert [len(plan.sups(source)) for source in plan.sources] == 3 * [5 * 3]
        assert set(plan.evaluated) - set(claimed_names(plan)["seen"]) == {"eth3d"}
