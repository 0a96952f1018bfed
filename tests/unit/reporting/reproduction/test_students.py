"""Claims on distilled students: who is compared with whom, and under which conditions there is a verdict."""

import pandas as pd
import pytest

from supcore.reporting.reproduction.claimed_errors import Run, errors_of_run
from supcore.reporting.reproduction.claims import claims_table, printed_claims
from supcore.workflow.planning.paper import claimed_run
from tests.configurations import merged, planned
from tests.unit.reporting.reproduction.test_claims import PAPER, errors

DESIGN = "psmnet_deform25_patchmatch"
# The names of the trainings by seed. Their alphabetical orders differ, so only the seeds can pair them.
NAMES = {"psmnet": "zay", DESIGN: "bcd", "deeppruner": "gfe"}


def student_errors(share=0.5, clean=4.0, drifts=(4.9, -4.9), trainings=3, schedule="", rise=2.0, changes=()):
    """A released PSMNet and three kinds of students. The design has a share of the PSMNet student's harm."""
    shares = {"psmnet": 1, DESIGN: share, "deeppruner": 0.625}
    drift_of = dict(zip(NAMES, [*drifts, 0], strict=True))
    attacked = {("psmnet", "psmnet"): 85, ("psmnet", "noise"): 5}
    unattacked = {("psmnet", "none"): 1, ("psmnet", "corruption none"): 1, ("psmnet", "corruption jpeg"): 9}
    networks = {"psmnet": "psmnet"}
    students = {}
    for architecture, names in NAMES.items():
        for seed, name in enumerate(names[:trainings]):
            networks[name] = architecture
            students[name] = {"seed": seed, "halfway": None, "schedule": schedule if architecture == DESIGN else ""}
            for source in (name, *NAMES["deeppruner"]):
                attacked[name, source] = shares[architecture] * (20, 60, 40)[seed]
            attacked[name, "noise"] = 5
            clean_d1 = clean if architecture == DESIGN else 4
            unattacked[name, "none"] = unattacked[name, "corruption none"] = clean_d1
            unattacked[name, "corruption jpeg"] = clean_d1 + shares[architecture] * rise
        if drift_of[architecture] is not None:
            first = names[0]
            students[first]["halfway"] = f"{first}_half"
            attacked[f"{first}_half", f"{first}_half"] = attacked[first, first] + drift_of[architecture]
    networks |= dict.fromkeys(NAMES["deeppruner"], "deeppruner")
    for means in (attacked, unattacked):
        means.update({cell: changes[cell] for cell in changes if cell in means})

    table = pd.concat([errors(attacked, seeds=[0]), errors(unattacked, size="", epsilon=0, seeds=[0])])
    sources = {name: name for name in [*networks, *table["target"]]}
    run = Run(networks, sources, ["street"], released=["psmnet"], students=students)
    return errors_of_run(table.sort_values("target"), run)


def claims(**options):
    return claims_table(PAPER, student_errors(**options)).set_index("number")


def test_the_design_is_paired_with_the_psmnet_student_and_deeppruner_is_the_control():
    table = claims()
    on_design = table.loc[["5", "6", "8"]]
    assert on_design["ours_ci_low"].tolist() == pytest.approx([50, 50, 20])
    assert on_design["points"].tolist() == pytest.approx([20, 1, 5])
    assert set(on_design["verdict"]) == {"seen"}
    assert on_design["evidence"].str.contains("distilled").all()
    assert on_design["reason"].str.contains("supports the paper").all()
    assert printed_claims(on_design.reset_index()).loc[0, "ours (95 % interval)"].endswith(", or 20.0 points")
    # Elsewhere, the released weights stand for PSMNet.
    assert table.loc["1", "ours"] == pytest.approx((85 + 20 + 25) / 3 - 5)


@pytest.mark.parametrize(
    ("change", "failure"),
    [
        ({"clean": 5.1}, "clean errors differ by 1.10 points"),
        ({"drifts": (5.1, 0)}, "D1 of the distilled PSMNet under its own SUP changes by 5.1 points"),
        ({"drifts": (0, -5.1)}, "D1 of the distilled design under its own SUP changes by 5.1 points"),
        ({"drifts": (0, None)}, "the distilled design was not attacked after half of its steps"),
        ({"schedule": "longer"}, "the students differ in"),
        ({"trainings": 1}, "fewer than 3 trainings"),
        ({"trainings": 2, "clean": 2}, "fewer than 3 trainings; clean errors differ by 2.00 points"),
    ],
)
def test_a_failed_condition_is_named_and_leaves_the_numbers(change, failure):
    table = claims(**change).loc[["5", "6"]]
    assert set(table["verdict"]) == {"not tested"}
    assert table["reason"].str.startswith(failure).all()
    assert (table.loc["5", "ours"], table.loc["6", "points"]) == pytest.approx((50, 1))


def test_a_student_with_two_trainings_counts_neither_as_a_target_nor_as_a_source():
    table = errors({("a", "b"): 45, ("a", "noise"): 5, ("b", "a"): 45, ("b", "noise"): 5})
    networks = {"a": "psmnet", "b": "aanet", "c": "aanet"}
    students = {name: {"seed": seed, "halfway": None, "schedule": ""} for seed, name in enumerate("bc")}
    run = Run(networks, {name: name for name in networks}, ["street"], released=["a"], students=students)
    row = claims_table(PAPER, errors_of_run(table, run)).set_index("number").loc["2"]
    assert (row["verdict"], row["reason"]) == ("not tested", "fewer than 3 trainings")


def test_a_student_is_left_out_for_its_trainings_and_not_for_another_data_set():
    means = {("a", "a"): 45, ("a", "noise"): 5, ("b", "b"): 45, ("b", "noise"): 5}
    names = {"a": "a", "b": "b"}
    students = {"b": {"seed": 0, "halfway": None, "schedule": ""}}
    run = Run(names, names, ["street"], released=["a"], sequences=["video"], students=students)
    ours = errors_of_run(pd.concat([errors(means), errors(means, "video")]), run)
    assert "without b (fewer than 3 trainings)" in claims_table(PAPER, ours).loc[0, "reason"]


def test_the_absence_of_a_gain_does_not_refute_the_paper():
    row = claims(share=1.25).loc["5"]
    assert (row["ours"], row["verdict"]) == (pytest.approx(-25), "not seen")
    assert "does not refute the paper" in row["reason"]


def test_points_show_a_gain_that_comes_from_a_larger_clean_error_alone():
    row = claims(share=1, clean=4.8).loc["6"]
    assert (row["ours"], row["points"]) == pytest.approx((100 / 6, 0))


def test_corruptions_that_help_the_baseline_leave_nothing_to_reduce():
    assert claims(rise=-1).loc["6", ["verdict", "reason"]].tolist() == ["not tested", "there is no error to reduce"]


def test_a_rise_that_may_be_chance_gives_no_share_an_interval():
    """The design's error hardly rises, so a symmetric interval would be narrow, and near 100 %."""
    ours = student_errors(share=0.01, changes={("z", "corruption jpeg"): 3.5})
    for table in (ours, ours.drop(columns=["images", "points"])):
        row = claims_table(PAPER, table).set_index("number").loc["6"]
        assert row["verdict"] == "inconclusive"
        assert row["reason"].startswith("PSMNet's error does not clearly rise")


def test_a_verdict_names_the_design_whose_own_sups_are_weak():
    reason = claims(changes={(name, "g"): 70 for name in NAMES[DESIGN]}).loc["5", "reason"]
    assert reason.endswith("; SUPs of DeepPruner harm PSMNet +25 DC with PM more than its own")
    assert reason.count("more than its own") == 1


def test_the_sups_of_a_student_do_not_count_beside_those_of_released_weights():
    table = errors({("a", "released"): 45, ("a", "student"): 85, ("a", "noise"): 5})
    networks = {"a": "aanet", "released": "psmnet", "student": "psmnet"}
    students = {"student": {"seed": 0, "halfway": None, "schedule": ""}}
    run = Run(networks, {name: name for name in networks}, ["street"], released=["released"], students=students)
    assert claims_table(PAPER, errors_of_run(table, run)).set_index("number").loc["2", "ours"] == pytest.approx(40)


@pytest.mark.parametrize("start", [{"weights": "early"}, {"network": "early", "weights": "early"}])
@pytest.mark.parametrize(("further_steps", "halfway"), [(10, "early"), (2, None)])
def test_a_configuration_tells_its_students_and_their_halfway_weights(start, further_steps, halfway):
    config = merged(["config/claims.yaml"])
    first = {"teacher": {"network": "anynet", "weights": "released"}, "steps": 10, "batch": 2, "learning_rate": 0.001}
    first |= {"image_size": [256, 640], "crop_size": [64, 192]}
    first["datasets"] = first["validation"] = [{"dataset": "kitti2015", "split": "train"}]
    config["training"] = {"first": first, "second": first | {"start": start, "steps": further_steps}}
    early = {"early": {"train": "first", "seed": 1}}
    config["networks"] |= {
        "early": {"architecture": "psmnet", "weights": early},
        "student": {"architecture": "psmnet", "weights": early | {"late": {"train": "second", "seed": 1}}},
        "brief": {"architecture": DESIGN, "weights": early},
        "anynet_again": {**config["networks"]["anynet"], "architecture": "anynet"},
    }
    for section in (config["sups"], *config["evaluation"]["datasets"].values()):
        section["weights"] = ["released", "late", "early"]
    config["sups"]["sources"] = {"each_network": {}, "rtstereonet": {"released": "kitti2015"}}

    run = Run(**claimed_run(planned(config)))
    assert set(config["networks"]) - set(run.sources) == {"rtstereonet"}
    assert {name: student["halfway"] for name, student in run.students.items()} == {"student": halfway, "brief": None}
    assert run.students["student"]["seed"] == 1
    assert run.students["student"]["schedule"] != run.students["brief"]["schedule"]
    assert set(config["networks"]) - set(run.networks) == {"early", "anynet_again"}
