"""Sentences about results in the documentation have the numbers of the stored tables."""

import pandas as pd
import pytest

from supcore.reporting.claims import claims_table, errors_by_design, paper_errors
from supcore.reporting.published import load_published
from supcore.reporting.stored_tables import read_csv
from supcore.studies import make_study
from tests.configurations import REPOSITORY

STORED = REPOSITORY / "reference_results/demo"
NETWORKS = ["psmnet", "psmnet_deform25", "psmnet_deform25_patchmatch", "deeppruner", "aanet", "raft_stereo"]
# Left out of a SUP for several networks, and the networks that it was made for.
LEFT_OUT = {
    "psmnet": ("without_volume", ["deeppruner", "aanet", "raft_stereo"]),
    "deeppruner": ("without_patchmatch", ["psmnet", "aanet", "raft_stereo"]),
    "aanet": ("without_correlation", ["psmnet", "deeppruner", "raft_stereo"]),
    "raft_stereo": ("without_iterations", ["psmnet", "deeppruner", "aanet"]),
}


@pytest.fixture(scope="module")
def page():
    """The page of the studies, without line breaks."""
    return " ".join((REPOSITORY / "docs/tutorial/studies.md").read_text(encoding="utf-8").split())


def errors(table, **conditions):
    """Mean D1 by source and target on the street scenes."""
    rows = pd.read_csv(STORED / table, keep_default_na=False)
    for column, value in {"dataset": "synthetic_driving", "reference": "clean", **conditions}.items():
        rows = rows[rows[column] == value]
    return rows.astype({"d1_mean": float}).pivot_table(index="source", columns="target", values="d1_mean")


def kept(epsilon):
    """The smallest and largest share (%) of its effect that a SUP has on other networks: AANet's, and all others."""
    d1 = errors("transfer.csv", size="tile48", epsilon=epsilon)
    shares = {s: [100 * d1.loc[s, t] / d1.loc[s, s] for t in NETWORKS if t != s] for s in NETWORKS}
    of_aanet = shares.pop("aanet")
    others = [share for row in shares.values() for share in row]
    return [f"{min(values):.0f} to {max(values):.0f} %" for values in (others, of_aanet)]


def test_share_of_the_effect_on_other_networks(page):
    others, of_aanet = kept(0.02)
    assert f"keeps {others} of the effect that it has on its own, but a SUP made for AANet only {of_aanet}." in page
    assert "At ε = 0.01 these are {} and {}.".format(*kept(0.01)) in page


def test_effect_on_the_network_left_out(page):
    d1 = errors("transfer.csv", size="tile48", epsilon=0.02)
    found = {
        target: f"{d1.loc[source, target]:.0f} against {d1.loc[made_for, target].max():.0f}"
        for target, (source, made_for) in LEFT_OUT.items()
    }
    sentence = "{psmnet} on PSMNet, {deeppruner} on DeepPruner, {aanet} on AANet, and {raft_stereo} on RAFT-Stereo"
    assert sentence.format(**found) in page
    assert f"does more: {d1.loc['psmnet_deform25_patchmatch', 'psmnet']:.0f}." in page
    shares = [100 * d1.loc[source, t] / d1.loc[t, t] for source, made_for in LEFT_OUT.values() for t in made_for]
    assert f"it does {min(shares):.0f} to {max(shares):.0f} % of what their own SUPs do" in page


def test_classes_that_suffer_most(page):
    by_class = {
        name: errors("classes.csv", **{"class": name}, epsilon=0.02).loc["psmnet", "psmnet"]
        for name in pd.read_csv(STORED / "classes.csv")["class"].unique()
    }
    sky, road = by_class.pop("sky"), by_class.pop("road")
    sentence = f"move {sky:.0f} % of the sky and {road:.0f} % of the road, but at most {max(by_class.values()):.0f} %"
    assert sentence in page


def test_effect_after_corruption_and_fine_tuning(page):
    plain, blurred = (
        errors("corruptions.csv", corruption=name, reference="ground_truth").loc["psmnet", "psmnet"]
        for name in ("none", "gaussian")
    )
    assert f"blur takes away {100 * (1 - blurred / plain):.0f} % of it" in page
    before, after = (
        errors("finetuning.csv", condition=name, reference="ground_truth", size="tile48", epsilon=0.02)
        .loc["psmnet"]
        .max()
        for name in ("before", "finetuned_new")
    )
    assert f"still reach {100 * after / before:.0f} % of the former error" in page


def test_claims_that_are_not_seen(page):
    """The claims are computed as for the workflow's ``claims.csv``."""
    studies = [make_study("transfer", {}), make_study("finetuning", {"finetuned": {"psmnet": "psmnet_finetuned"}})]
    tables = [read_csv(STORED / f"{study.name}.csv", study.columns()) for study in studies]
    names = {name: name for name in NETWORKS}
    numbers = [study.numbers(table) for study, table in zip(studies, tables, strict=True)]
    ours = errors_by_design(numbers, networks=names, sources=names, seen=["synthetic_driving"])
    claims = claims_table(paper_errors(load_published(REPOSITORY / "resources/published")), ours)
    assert (claims["verdict"] == "seen").sum() == 5
    tiles, design = claims[claims["verdict"] == "not seen"][["ours", "ours_ci_low", "ours_ci_high"]].to_numpy()
    assert "(by {:.0f} points of D1, 95 % interval {:.0f} to {:.0f})".format(*tiles).replace("-", "−") in page
    assert "(by {:.0f} %, {:.0f} to {:.0f})".format(*design).replace("-", "−") in page
