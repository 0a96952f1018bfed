"""What the pages conclude holds in the stored tables, however it is worded."""

import re

import pandas as pd
import pytest

from docs.extensions import claim_table
from docs.extensions.stored_runs import REPOSITORY, RUNS, STORED, plan_of
from supcore.reporting.claims import _IN_WORDS
from supcore.workflow.paper import claimed_names, miniatures


def test_the_stored_verdicts_on_the_claims_are_those_of_the_stored_results():
    assert claim_table.FILE.read_text(encoding="utf-8") == claim_table.as_csv(), "run `make result-tables`"


def test_the_readme_gives_the_stored_numbers_and_verdicts():
    readme = (REPOSITORY / "README.md").read_text(encoding="utf-8")
    claims = claim_table.claims().set_index("number")
    assert set(claims["verdict"]) <= {"seen", "not seen", "inconclusive"}
    for row in claims.loc[["1", "2", "3", "4", "7b"]].itertuples():
        interval = rf"\({row.ours_ci_low:.0f} to {row.ours_ci_high:.0f}\)"
        assert re.search(rf"{row.ours:.0f}( %)? {interval} \| {_IN_WORDS.get(row.verdict, row.verdict)}", readme), row


@pytest.mark.parametrize(
    ("network", "name", "verdict"),
    [("nvresnet2d", "ResNet-18 2D", "seen"), ("psmnet", "PSMNet", "seen"), ("rtstereonet", "RTStereoNet", "not seen")],
)
def test_the_readme_gives_the_stored_effect_of_deformable_convolutions(network, name, verdict):
    contrasts = pd.read_csv(STORED / f"claims/design_{network}/contrasts.csv")
    (row,) = contrasts.query("contrast == 'learned against plain' and condition.str.contains('worst')").itertuples()
    cell = f"{name} by {row.effect:.0f} % ({row.effect_ci_low:.0f} to {row.effect_ci_high:.0f})"
    assert cell in (REPOSITORY / "README.md").read_text(encoding="utf-8")
    assert row.verdict == verdict


def test_the_claim_on_sizes_compares_the_papers_tile_with_the_whole_image():
    errors = pd.read_csv(STORED / "claims/tiles/transfer.csv").query("reference == 'ground_truth'")
    after_100_steps = errors[errors["source"].isin(errors["target"]) & (errors["dataset"] != "kitti2015")]
    means = after_100_steps.groupby("size")["d1_mean"].mean()
    ours = claim_table.claims().set_index("number").loc["4", "ours"]
    assert ours == pytest.approx(means["tile64"] - means["full"], abs=0.01)


@pytest.mark.parametrize("folder", ["full_depth", "released_tiles"])
def test_a_run_that_is_to_test_a_claim_has_what_the_claim_needs(folder):
    plan = plan_of(*RUNS[folder])
    if folder == "full_depth":
        assert [list(miniatures(plan)[network]["options"]) for network in plan.networks] == 9 * [["base_channels"]]
    else:
        assert [len(plan.sups(source)) for source in plan.sources] == 3 * [5 * 3]
        assert set(plan.evaluated) - set(claimed_names(plan)["seen"]) == {"eth3d"}
