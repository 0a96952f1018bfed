"""Scores of networks over all corruptions, worked out by hand."""

import pandas as pd
import pytest

from supcore.errors import SupError
from supcore.studies import make_study
from supcore.studies.corruption_scores import corruption_scores

CONDITIONS = [("none", 0), ("fog", 1), ("fog", 2), ("snow", 1)]  # corruptions with their severities
ERRORS = {  # D1 under each of them
    "psmnet": (2.0, 4.0, 8.0, 10.0),
    "aanet": (4.0, 4.0, 6.0, 5.0),
}


def study_table(errors=ERRORS):
    """The table of the corruption study with these errors against ground truth.

    The errors against the clean prediction are twice as large, and those under a SUP ten times; the scores leave these
    out.
    """
    rows = []
    for network, own_errors in errors.items():
        for source in ("none", "psmnet"):
            for reference in ("ground_truth", "clean"):
                for (corruption, severity), error in zip(CONDITIONS, own_errors, strict=True):
                    if source == "psmnet":
                        d1 = 10 * error
                    elif reference == "clean":
                        d1 = 2 * error
                    else:
                        d1 = error
                    rows.append(("kitti2015", network, source, corruption, severity, reference, 3, d1, d1 / 10))
    columns = ["dataset", "target", "source", "corruption", "severity", "reference", "n_images", "d1_mean", "epe_mean"]
    return pd.DataFrame(rows, columns=columns)


TABLE = study_table()


def test_scores_are_those_worked_out_by_hand():
    scores = corruption_scores(TABLE).set_index(["network", "corruption"])
    assert list(scores.index) == [
        ("psmnet", "fog"),
        ("psmnet", "snow"),
        ("psmnet", "mean"),
        ("aanet", "fog"),
        ("aanet", "snow"),
        ("aanet", "mean"),
    ]
    aanet = scores.loc["aanet"].drop(columns="dataset")

    fog = {"d1": 4, "epe": 0.4, "d1_change": 10, "epe_change": 1}
    fog |= {"d1_ce": 100 * 10 / 12, "d1_relative_ce": 100 * 2 / 8, "d1_resilience": 100 * (96 + 94) / (2 * 96)}
    fog |= {"epe_ce": 100 * 10 / 12, "epe_relative_ce": 100 * 2 / 8, "epe_increase": 100 * 2 / 8}
    assert aanet.loc["fog"].to_dict() == pytest.approx(fog)

    snow = {"d1": 4, "epe": 0.4, "d1_change": 10, "epe_change": 1}
    snow |= {"d1_ce": 50, "d1_relative_ce": 100 * 1 / 8, "d1_resilience": 100 * 95 / 96}
    snow |= {"epe_ce": 50, "epe_relative_ce": 100 * 1 / 8, "epe_increase": 100 * 1 / 4}
    assert aanet.loc["snow"].to_dict() == pytest.approx(snow)

    assert aanet.loc["mean"].to_dict() == pytest.approx({name: (fog[name] + snow[name]) / 2 for name in fog})
    assert scores.loc["psmnet", "d1_change"].to_list() == [2 * 6, 2 * 10, 16], "over severities, then corruptions"


@pytest.mark.parametrize(("in_fog", "score"), [((0.0, 0.0), "d1_ce"), ((2.0, 2.0), "d1_relative_ce")])
def test_a_corruption_that_does_the_baseline_no_harm_has_no_score(in_fog, score):
    """A share of nothing would be infinite, and the mean with it."""
    scores = corruption_scores(study_table(ERRORS | {"psmnet": (2.0, *in_fog, 10.0)})).set_index(
        ["corruption", "network"]
    )
    assert scores.loc["fog", score].isna().all()
    assert scores.loc["mean", score].to_list() == scores.loc["snow", score].to_list()


def test_a_network_without_a_clean_error_has_no_increase():
    scores = corruption_scores(study_table(ERRORS | {"aanet": (0.0, 4.0, 6.0, 5.0)})).set_index("network")
    assert scores["epe_increase"].isna().to_dict() == {"psmnet": False, "aanet": True}


@pytest.mark.parametrize(
    ("table", "message"),
    [
        (TABLE.drop(index=19), "no result for aanet under snow, severity 1"),  # fewer would look better
        (TABLE.replace("psmnet", "other"), "baseline network 'psmnet' is not in the table; it has aanet, other"),
    ],
)
def test_a_missing_severity_and_an_unknown_baseline_are_refused(table, message):
    with pytest.raises(SupError, match=message):
        corruption_scores(table, "psmnet")


def test_without_ground_truth_only_the_distances_to_the_clean_prediction_are_scored():
    scores = corruption_scores(TABLE[TABLE["reference"] == "clean"])
    assert scores["d1_change"].to_list() == [12, 20, 16, 10, 10, 10]
    assert scores[["d1", "epe", "d1_ce", "d1_resilience"]].isna().all(axis=None)
    (matrix,) = make_study("corruption_scores", {}).matrices(scores)
    assert matrix.cells.loc["aanet"].to_list() == ["10.00"]


def test_conditions_without_a_usable_image_give_no_score():
    assert corruption_scores(TABLE.assign(n_images=0)).empty


def test_printed_scores_are_the_means_over_corruptions():
    (matrix,) = make_study("corruption_scores", {}).matrices(corruption_scores(TABLE))
    assert matrix.cells.loc["aanet"].to_dict() == {
        "clean D1 (%)": "4.00",
        "mCE of D1": "66.67",
        "relative mCE of D1": "18.75",
        "mRR (%)": "98.96",
        "mCE of EPE": "66.67",
        "mean EPE increase (%)": "25.00",
        "mean D1 against the clean prediction (%)": "10.00",
    }
    assert "2 corruptions on KITTI 2015" in matrix.caption
    assert "percentage of that of the baseline, PSMNet" in matrix.caption
