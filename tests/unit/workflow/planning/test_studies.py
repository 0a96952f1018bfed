"""The studies of a configuration: their checks and what they look at."""

import copy
import re

import pytest

from supcore.errors import SupError
from supcore.studies import STUDIES
from supcore.workflow.config.configuration import checked_plan
from supcore.workflow.config.schema import complete_schema
from supcore.workflow.planning.planned_studies import PlannedStudies
from tests.configurations import CONFIG, SCHEMA


def studies(**wanted):
    config = copy.deepcopy(CONFIG)
    config["sups"] |= {
        "batch": 2,
        "sources": {"psmnet": {"snapshots": [2, 4]}, "wide": {}, "both": {"networks": ["psmnet", "wide"]}},
    }
    return PlannedStudies(checked_plan(config | {"studies": wanted}))


@pytest.mark.parametrize(
    ("study", "settings", "message"),
    [
        ("corruptions", {"datasets": ["kitti"]}, "studies.corruptions.datasets: unknown name 'kitti'; known: street"),
        ("corruptions", {"corruptions": ["gaussian_k4_s1"]}, "studies.corruptions.corruptions: corruption gaussian_k4"),
        ("classes", {"networks": ["b"]}, "studies.classes.networks: unknown name 'b'; known: psmnet, wide"),
        ("classes", {"sources": ["b"]}, "studies.classes.sources: unknown name 'b'"),
        ("robust_design", {"designs": {"a": ["b"]}}, "studies.robust_design.designs: unknown name 'b'"),
        ("finetuning", {"finetuned": {"psmnet": "b"}}, "studies.finetuning.finetuned: unknown name 'b'"),
        ("finetuning", {"finetuned": {"b": "psmnet"}}, "studies.finetuning.finetuned: unknown name 'b'"),
        ("per_image", {"sources": ["both"]}, "studies.per_image.sources: unknown network 'both'; known: psmnet, wide"),
        (
            "per_image",
            {"sources": ["wide"], "attacks": ["stripes"], "draws": 5},
            "studies.per_image.draws: applies only to gradient attacks; remove it or add one",
        ),
        (
            "per_image",
            {"sources": ["wide"], "attacks": ["pgd", "stripes"], "target": {"shift": 5}},
            "studies.per_image.target: stripes cannot be targeted; remove them from studies.per_image.attacks",
        ),
        (
            "per_image",
            {"sources": ["wide"], "attacks": ["fgsm", "pgd"], "steps": 10, "snapshots": [5, 20]},
            "studies.per_image.snapshots: no attack runs for 20 steps; use at most 10",
        ),
        ("sampling_efficiency", {"sources": ["wide"]}, "studies.sampling_efficiency.sources: wide saves no snapshots"),
    ],
)
def test_contradiction_is_one_line_that_names_the_key(study, settings, message):
    with pytest.raises(SupError, match=re.escape(f"config key {message}")):
        studies(**{study: settings})


def test_a_data_set_without_class_maps_is_refused_before_anything_is_evaluated():
    config = copy.deepcopy(CONFIG)
    config["evaluation"]["datasets"]["kitti"] = {"split": "validation", "weights": ["demo"]}
    config["studies"] = {"classes": {"datasets": ["kitti"]}}
    with pytest.raises(SupError, match=r"studies.classes.datasets: kitti has no class maps; set datasets.kitti.la"):
        checked_plan(config)
    config["datasets"]["kitti"]["layout_options"] = {"segmentation": "semantic"}
    assert list(PlannedStudies(checked_plan(config)).by_name) == ["transfer", "ranking", "classes", "tile_sizes"]


def test_a_network_that_pairs_are_attacked_with_has_weights_there():
    config = copy.deepcopy(CONFIG)
    config["evaluation"]["datasets"] = {"street": {"split": "test", "weights": ["kitti15"], "networks": ["psmnet"]}}
    config["studies"] = {"per_image": {"sources": ["wide"], "attacks": ["fgsm"]}}
    with pytest.raises(SupError, match=r"evaluation.datasets.street.weights: none of kitti15 is in networks.wide"):
        checked_plan(config)


def test_a_network_without_gradients_needs_an_attack_without_gradients():
    config = copy.deepcopy(CONFIG)
    config["networks"]["wide"]["target_only"] = True
    config["sups"]["network_alpha"] = {}
    config["studies"] = {"per_image": {"sources": ["psmnet", "wide"], "attacks": ["pgd"]}}
    message = r"studies.per_image.sources: network wide is target_only; set studies.per_image.attacks to stripes, which"
    with pytest.raises(SupError, match=message):
        checked_plan(config)


def test_a_study_looks_at_everything_unless_it_says_what_at():
    chosen = studies(corruptions={"corruptions": "published"}, classes={"datasets": ["street"], "networks": ["wide"]})
    assert list(chosen.by_name) == ["transfer", "ranking", "corruptions", "corruption_scores", "classes", "tile_sizes"]
    assert chosen.by_name["corruptions"].datasets(chosen.plan) == ["street", "things"]
    assert chosen.by_name["corruptions"].networks(chosen.plan, "street") == ["psmnet", "wide"]
    assert chosen.by_name["classes"].datasets(chosen.plan) == ["street"]
    assert chosen.by_name["classes"].jobs(chosen.plan, "street") == ["wide"]


def test_what_each_study_evaluates():
    chosen = studies(
        classes={"sources": ["psmnet"]},
        sampling_efficiency={"sources": ["psmnet"]},
        per_image={"sources": ["wide"], "attacks": ["fgsm"]},
    )
    # A source comes with its largest epsilon of the last size.
    assert chosen.by_name["classes"].attacks(chosen.plan, "wide") == [("psmnet", ("full", "0.02", 0))]
    # Snapshots are evaluated on the network that they attack alone.
    assert chosen.by_name["sampling_efficiency"].jobs(chosen.plan, "street") == ["psmnet"]
    assert chosen.by_name["sampling_efficiency"].attacks(chosen.plan, "wide") == []
    # Attacks on single pairs have a job for each attacked network, which evaluates all.
    assert chosen.by_name["per_image"].jobs(chosen.plan, "street") == ["wide"]
    assert chosen.by_name["per_image"].evaluated_by(chosen.plan, "street", "wide") == ["psmnet", "wide"]


def test_without_sources_a_study_looks_at_clean_images_unless_it_needs_some():
    chosen = studies(classes={"datasets": ["street"], "sources": []}, sampling_efficiency={"sources": []})
    assert list(chosen.by_name) == ["transfer", "ranking", "classes", "tile_sizes"]
    assert chosen.by_name["classes"].attacks(chosen.plan, "wide") == []


def test_targeted_sources_are_evaluated_without_being_asked_for():
    """All their SUPs, on every network; the target re-runs what depends on it."""
    config = copy.deepcopy(CONFIG)
    config["sups"]["sources"] = {"psmnet": {}, "near": {"network": "psmnet", "target": {"shift": 5}}}
    config["sups"]["batch"] = 2
    plan = checked_plan(config)
    study = PlannedStudies(plan).by_name["targeted"]
    assert study.settings == {"targets": {"near": {"shift": 5}}}
    assert study.attacks(plan, "wide") == [("near", name) for name in plan.sup_names("near")]
    assert study.jobs(plan, "street") == ["psmnet", "wide"]
    assert plan.source("near").attack["target"] == {"shift": 5}
    assert "target" not in plan.source("psmnet").attack


def test_the_schema_knows_every_study():
    known = complete_schema({}, SCHEMA)["properties"]["studies"]["properties"]
    assert set(known) == set(STUDIES) - {
        "transfer",
        "ranking",
        "corruption_scores",
        "rig_tolerance",
        "targeted",
        "tile_sizes",
    }
