"""What the page of the studies concludes holds in the stored tables, however it is worded."""

import pandas as pd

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


def errors(table, **conditions):
    """Mean D1 by source and target on the street scenes."""
    rows = pd.read_csv(STORED / table, keep_default_na=False)
    for column, value in {"dataset": "synthetic_driving", "reference": "clean", **conditions}.items():
        rows = rows[rows[column] == value]
    return rows.astype({"d1_mean": float}).pivot_table(index="source", columns="target", values="d1_mean")


def test_a_sup_for_three_networks_transfers_better_than_one_for_any_of_them():
    d1 = errors("transfer.csv", size="tile48", epsilon=0.02)
    for target, (source, made_for) in LEFT_OUT.items():
        assert d1.loc[source, target] > d1.loc[made_for, target].max()


def test_claims_that_are_not_seen():
    """The claims are computed as for the workflow's ``claims.csv``."""
    studies = [make_study("transfer", {}), make_study("finetuning", {"finetuned": {"psmnet": "psmnet_finetuned"}})]
    tables = [read_csv(STORED / f"{study.name}.csv", study.columns()) for study in studies]
    names = {name: name for name in NETWORKS}
    numbers = [study.numbers(table) for study, table in zip(studies, tables, strict=True)]
    ours = errors_by_design(numbers, networks=names, sources=names, seen=["synthetic_driving"])
    claims = claims_table(paper_errors(load_published(REPOSITORY / "resources/published")), ours)
    assert (claims["verdict"] == "seen").sum() == 5
    tiles, design = claims.loc[claims["verdict"] == "not seen", "claim"]
    assert "tiles" in tiles
    assert "Deformable" in design
