"""The plan of config/distilled.yaml, and mistakes in recipes with a teacher."""

import pytest

from supcore.errors import SupError
from supcore.workflow.planning.overlap import stated_overlaps
from supcore.workflow.planning.paper import claimed_run
from tests.configurations import changed, merged, planned

FILE = "config/distilled.yaml"


@pytest.fixture(scope="module")
def plan():
    return planned(merged([FILE]))


def test_a_student_faces_its_own_seed_and_the_controls(plan):
    students = [f"{name}_distilled_1" for name in ("deeppruner", "design", "aanet")]
    expected = [[source, "tile64", "0.02", 1] for source in ("psmnet", *students, "noise")]
    expected.append(["rtstereonet", "tile64", "0.02", 0])
    assert sorted(plan.perturbations("driving_stereo", "aanet_distilled_1")) == sorted(expected)
    assert len(plan.perturbations("kitti2015", "aanet_distilled_1")) == 5 * 4 + 1
    assert len(plan.perturbations("kitti2015", "psmnet")) == 3 * 5 * 4 + 1
    assert plan.attacking("kitti2015", "design_distilled_halfway") == ["design_distilled_halfway"]


def test_the_design_and_its_baseline_have_one_schedule_and_are_attacked_halfway(plan):
    students = claimed_run(plan)["students"]
    assert len({student["schedule"] for name, student in students.items() if "aanet" not in name}) == 1
    for name in ("psmnet", "design"):
        assert students[f"{name}_distilled_0"]["halfway"] == f"{name}_distilled_halfway"


def test_a_student_with_another_optimizer_has_another_schedule():
    students = claimed_run(planned(merged([FILE], training={"design_second_0": {"optimizer": "adam"}})))["students"]
    assert students["design_distilled_0"]["schedule"] != students["psmnet_distilled_0"]["schedule"]


def test_settings_are_chosen_on_other_frames_and_the_teachers_frames_are_named(plan):
    for dataset in plan.evaluated:
        splits = plan.config["datasets"][dataset]["splits"]
        assert set(splits["choosing"]).isdisjoint(splits["test"])
    assert ("training a teacher (psmnet/teacher)", "kitti2015/test", ":") in stated_overlaps(plan)


def test_further_seeds_change_nothing_of_the_first(plan):
    part = planned(merged([FILE, "config/overlays/distilled/one_seed.yaml"]))
    assert {sup["seed"] for sup in part.all_sups} == {0}
    assert part.perturbations("kitti2015", "design_distilled_0") == plan.perturbations(
        "kitti2015", "design_distilled_0"
    )


def test_a_data_set_may_have_fewer_seeds_and_a_network_fewer_epsilons():
    fewer = {"kitti2015": {"seeds": [1], "network_epsilons": {"psmnet": [0.01], "aanet_distilled_2": [0.01]}}}
    evaluation = {"paired_seeds": False, "datasets": fewer}
    plan = planned(merged([FILE], evaluation=evaluation, networks={"aanet_distilled_2": None}))
    assert {(epsilon, seed) for *_, epsilon, seed in plan.perturbations("kitti2015", "psmnet")} == {("0.01", 1)}
    assert len({epsilon for *_, epsilon, _ in plan.perturbations("kitti2015", "aanet_distilled_0")}) == 4
    with pytest.raises(
        SupError, match="kitti2015: its epsilons and seeds exclude every SUP for psmnet_distilled_halfway"
    ):
        planned(merged([FILE], evaluation={"datasets": fewer}))


def test_the_options_of_a_teacher_are_part_of_the_recipe():
    networks = {"psmnet": {"weights": {"teacher": {"options": {"max_disparity": 96}}}}}
    plan = planned(merged([FILE], networks=networks))
    assert plan.recipe("aanet_distilled_1", "halfway")["teacher"]["built"]["options"]["max_disparity"] == 96


@pytest.mark.parametrize(
    ("key", "value", "message"),
    [
        ("training.recipe.teacher", {"network": "wide", "weights": "lost"}, "takes its teacher from weights 'lost'"),
        ("training.recipe.features", {"network": "wide", "weights": "trained"}, "on itself; change the features"),
        ("training.recipe.feature_rate", 0, "teacher"),
        ("evaluation.datasets.street.epsilons", [0.3], "epsilons: no SUP has epsilon 0.3"),
        ("evaluation.datasets.street.own_sups_only", ["lost"], "own_sups_only"),
        ("evaluation.datasets.street.seeds", [77], "seeds: no SUP has seed 77; add it to sups.seeds"),
        ("evaluation.datasets.street.network_epsilons", {"lost": [0.02]}, "network_epsilons.*lost"),
        (
            "evaluation.datasets.street.network_epsilons",
            {"wide": [0.3]},
            "network_epsilons.wide: no SUP has epsilon 0.3",
        ),
    ],
)
def test_mistakes_are_refused(key, value, message):
    with pytest.raises(SupError, match=message):
        planned(changed(key, value))
