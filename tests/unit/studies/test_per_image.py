"""The study of attacks on single pairs, from the attacked images to its tables and figures."""

import copy

import numpy as np
import pytest
import torch

from supcore.data.dataset import StereoPair
from supcore.evaluation.per_image_errors import write_records
from supcore.evaluation.predictions import Target
from supcore.evaluation.study_job import StudyJob
from supcore.networks import load_pretrained
from supcore.studies import make_study
from supcore.workflow.planning.planned_studies import PlannedStudies
from tests.configurations import CONFIG, planned
from tests.unit.attack.streets import streets
from tests.unit.studies.rows import inside, transfer_rows

pytestmark = pytest.mark.thorough


@pytest.fixture(scope="module")
def network():
    return load_pretrained("psmnet", "demo")


@pytest.fixture
def job(network):
    """The demo's PSMNet on a part of two scenes, without ground truth."""
    pairs = []
    for left, right in zip(*streets(2), strict=True):
        unknown = torch.zeros(1, 64, 128)
        classes = torch.full((1, 64, 128), 255, dtype=torch.uint8)
        pairs.append(StereoPair(left[:, :64, :128], right[:, :64, :128], unknown, classes))
    return StudyJob(
        network="psmnet",
        attacked=lambda: network,
        sups=[],
        targets=lambda: iter([Target(network, pairs, clean_predictions=True, dataset="kitti2015", name="psmnet")]),
        image_size=(64, 128),
        epsilons=[0.02],
        seed=0,
        device=torch.device("cpu"),
    )


def evaluated(job, folder, **settings):
    """The study and its table."""
    study = make_study("per_image", {"sources": ["psmnet"], "target": "clean", **settings})
    write_records(study.records(job), folder / "records.csv")
    return study, study.table([folder / "records.csv"], {}, None, seed=0)


@pytest.mark.slow
def test_snapshots_are_in_the_table_and_drawn(job, published, tmp_path):
    study, table = evaluated(job, tmp_path, attacks=["ifgsm", "fgsm", "stripes"], steps=4, snapshots=[2])
    errors = table[table["reference"] == "clean"].set_index(["attack", "steps"])["d1_mean"]
    assert list(errors.index) == [
        *(("ifgsm", step) for step in (1, 2, 4)),
        ("fgsm", 1),
        *(("stripes", step) for step in (1, 2, 4, 25)),
    ]
    # Four steps have length epsilon, as the single one has. Only the random numbers of the target differ.
    assert errors["ifgsm", 1] == pytest.approx(errors["fgsm", 1], abs=2)
    assert errors["ifgsm", 4] > errors["ifgsm", 1]
    assert errors["stripes", 25] > errors["stripes", 1]

    tables = {"transfer": transfer_rows().assign(reference="clean")}
    shown = study.shown(table, tables, published)
    ends, over_steps = (matrix for matrix in study.matrices(shown) if "with respect to the clean" in matrix.caption)
    assert list(ends.cells.index)[-3:] == ["per image, I-FGSM", "per image, FGSM", "per image, stripes"]
    assert list(over_steps.cells.index) == ["1", "2", "4", "25"]
    assert list(over_steps.cells.columns) == ["ifgsm", "fgsm", "stripes"]

    bars = study.draw(shown, tables, dataset="kitti2015")
    lines = study.draw(shown, tables, dataset="kitti2015", over_steps=True)
    assert inside(bars)
    assert inside(lines)
    (axes,) = lines.axes
    drawn = axes.lines[0].get_ydata()
    np.testing.assert_allclose(drawn, [*errors["ifgsm"], np.nan])


def test_with_a_target_the_table_has_the_pixels_that_reach_it(job, published, tmp_path):
    """The table also has the pixels of clean images that are at the target by chance."""
    study, table = evaluated(job, tmp_path, attacks=["ifgsm"], steps=5, target={"shift": 6}, norm="l2")
    assert set(table["reference"]) == {"goal"}
    success = table.set_index("attack")["success_mean"]
    assert success["ifgsm"] > success["none"] + 20

    shown = study.shown(table, {"transfer": transfer_rows()}, published)
    (matrix,) = study.matrices(shown)
    assert list(matrix.cells.index) == ["none", "per image, I-FGSM"]
    assert matrix.caption.startswith("Within 3 px of the target (%)")
    assert "attacks targeting shift 6 on PSMNet, epsilon 0.02, which bounds the root mean square" in matrix.caption
    (axes,) = study.draw(shown, {}, dataset="kitti2015").axes
    assert axes.get_xlabel() == "Within 3 px of the target (%)"
    assert study.numbers(table).empty  # the paper has no such attack


def planned_study(settings, target_only=()):
    """The study in a configuration whose networks are psmnet and wide."""
    config = copy.deepcopy(CONFIG)
    for name in target_only:
        config["networks"][name]["target_only"] = True
        config["sups"]["network_alpha"] = {}
    config["studies"] = {"per_image": settings}
    studies = PlannedStudies(planned(config))
    return studies.plan, studies.by_name["per_image"]


def test_a_network_without_gradients_is_attacked_by_stripes_alone():
    settings = {"sources": ["psmnet", "wide"], "attacks": ["apgd", "stripes"]}
    _, study = planned_study(settings, target_only=["wide"])
    assert study.attacks_on("psmnet") == ["apgd", "stripes"]
    assert study.attacks_on("wide") == ["stripes"]


def test_by_default_every_network_with_gradients_is_attacked():
    plan, study = planned_study({"attacks": ["apgd"]}, target_only=["wide"])
    assert study.jobs(plan, "street") == ["psmnet"]
    assert study.evaluated_by(plan, "street", "psmnet") == ["psmnet", "wide"]


def test_results_of_earlier_versions_stay_unless_their_steps_were_too_short():
    """Snakemake attacks all pairs again if the settings differ."""
    settings = {"sources": ["psmnet"], "attacks": ["pgd"]}
    _, study = planned_study(settings)
    assert study.settings == {**settings, "target": "ground_truth"}
    _, study = planned_study({**settings, "steps": 5})
    assert set(study.settings) == {*settings, "target", "steps", "step_length"}


def test_the_plan_counts_the_passes_for_draws_and_snapshots():
    settings = {"sources": ["psmnet"], "attacks": ["pgd", "stripes"], "steps": 10, "epsilons": [0.02]}
    plan, study = planned_study(settings)
    assert study.gradients(plan) == 10 * 3 + 9  # 25 predictions take as long as 9 steps
    assert study.looks(plan, "psmnet") == 2
    plan, study = planned_study({**settings, "draws": 5, "snapshots": [5]})
    assert study.gradients(plan) == 10 * 3 * 5 + 9
    assert study.looks(plan, "psmnet") == 2 + 3
    assert list(study.figures(plan)) == [
        "per_image_street",
        "per_image_things",
        "per_image_steps_street",
        "per_image_steps_things",
    ]
