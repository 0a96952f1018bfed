"""Recipes of trainings and fine-tunings: their checks, the weights behind others, and which pairs those have seen."""

import pytest

from supcore.errors import SupError
from supcore.plan.recipes import lineage
from supcore.workflow.config.configuration import checked_plan
from supcore.workflow.planning.overlap import stated_overlaps, used_pairs, used_recipes
from tests.configurations import CONFIG, changed, planned

TRAINING, TRAINED = CONFIG["training"]["recipe"], "networks.psmnet.weights.trained"
STREET = {"dataset": "street", "split": "train"}
RECIPE = {"datasets": [STREET], "validation": {"dataset": "street", "split": "test"}, "probability": 0.5}
RECIPE |= {"start": {"network": "psmnet", "weights": "demo"}}
SUPS = {"sources": ["psmnet"], "sizes": ["full"], "epsilons": [0.02], "seeds": [0]}
RECIPE |= {"sups": SUPS}
COMPLETE = {"steps": 10, "batch": 2, "learning_rate": 0.001}


def finetuned(mode, **own):
    """Of a configuration with a fine-tuned PSMNet, which is evaluated."""
    config = changed("networks.tuned", {"architecture": "psmnet", "weights": {"finetuned": {"finetune": "robust"}}})
    config |= {"mode": mode, "finetuning": {"robust": RECIPE | own}}
    config["sups"]["weights"].append("finetuned")
    config["evaluation"]["datasets"] = {"street": {"split": "test", "weights": ["demo", "finetuned"]}}
    return checked_plan(config)


@pytest.mark.parametrize(
    ("mode", "own", "kept"),
    [
        ("as_published", {}, "best"),
        ("corrected", {}, "last"),
        ("as_published", {"selection": "last"}, "last"),
        ("corrected", {"selection": "best"}, "best"),
    ],
)
def test_fine_tuned_weights_are_selected_by_the_mode_unless_their_recipe_says_so(mode, own, kept):
    """And the table of overlaps knows which pairs have selected them."""
    settings = finetuned(mode, **own)
    assert settings.recipe("tuned", "finetuned")["selection"] == kept
    assert ("selecting fine-tuned weights (street/test)" in used_pairs(settings)) == (kept == "best")


def complete_plan(**recipe):
    """Of a configuration with a fine-tuned PSMNet, which went through the schema."""
    config = changed("networks.tuned", {"architecture": "psmnet", "weights": {"finetuned": {"finetune": "robust"}}})
    config["sups"]["weights"].append("finetuned")
    config["evaluation"]["datasets"] = {"street": {"split": "test", "weights": ["demo", "finetuned"]}}
    common = {key: RECIPE[key] for key in ("datasets", "validation", "start")}
    return planned(config | {"finetuning": {"robust": common | COMPLETE | recipe}})


def test_a_recipe_perturbs_by_sups_or_by_its_own_attacks():
    """The text of a recipe with SUPs stays as it is. Snakemake compares it, and would train again."""
    plan = complete_plan(alternating={}, crop_size=[32, 64])
    recipe = plan.recipe("tuned", "finetuned")
    assert recipe["alternating"] == {}
    assert "probability" not in recipe
    assert plan.recipe_sups(recipe) == []

    plan = complete_plan(sups=SUPS)
    recipe = plan.recipe("tuned", "finetuned")
    assert list(recipe.items())[-2:] == [("checkpoint_every", 250), ("probability", 0.5)]
    assert [row["size"] for row in plan.recipe_sups(recipe)] == ["full"]


@pytest.mark.parametrize(
    ("recipe", "line"),
    [
        ({}, r"finetuning\.robust: give exactly one of sups, alternating"),
        ({"sups": SUPS, "alternating": {}}, r"finetuning\.robust: give exactly one of sups, alternating"),
        ({"alternating": None}, r"finetuning\.robust: give exactly one of sups, alternating"),
        ({"alternating": {"epsilon": 0.02}}, r"robust\.alternating: unknown key epsilon; did you mean epsilons\?"),
        ({"alternating": {"epsilons": [8]}}, r"robust\.alternating\.epsilons\[0\]: 8 is greater than the maximum"),
        ({"stripes": {}}, r"finetuning\.robust\.stripes: this method was removed; .* supcore 0\.13\.0"),
        ({"universal": {"gray_share": 1}}, r"finetuning\.robust\.universal: this method was removed; .* 0\.13\.0"),
    ],
)
def test_a_wrong_perturbation_of_a_recipe_names_its_key(recipe, line):
    with pytest.raises(SupError, match=line):
        complete_plan(crop_size=[32, 64], **recipe)


def test_recipes_count_if_their_weights_are_evaluated_or_attacked():
    config = changed("evaluation.datasets.street", {"split": "test", "weights": ["kitti15"], "networks": ["psmnet"]})
    assert used_recipes(checked_plan(config), "training") == []
    assert used_recipes(checked_plan(CONFIG), "training") == ["recipe"]


def test_what_released_files_have_seen_of_the_reported_frames_is_known():
    """PSMNet's were trained on all frames, too, though its loader keeps 160: out."""
    deep = {"architecture": "psmnet_deform25", "weights": {"kitti15": {"registry": "kitti15"}}}
    config = changed("networks.deep", deep)
    config["evaluation"]["datasets"] = {"kitti": {"split": "validation", "weights": ["kitti15", "demo"]}}
    config["sups"]["sources"] = {"theirs": {"network": "psmnet", "released": "authors"}, "wide": {}}
    assert stated_overlaps(checked_plan(config)) == [
        ("training released weights (psmnet/kitti15)", "kitti/validation", ":"),
        ("training released weights (deep/kitti15)", "kitti/validation", ":"),
        ("choosing released SUPs (theirs)", "kitti/validation", "160:"),
    ]
    assert stated_overlaps(checked_plan(CONFIG)) == []


def test_lineage_names_every_recipe_behind_weights():
    """The weights may start from others of the same network, or of another network."""
    config = changed("networks.robust", {"architecture": "psmnet", "weights": {"tuned": {"finetune": "robust"}}})
    config["networks"]["psmnet"]["weights"]["first"] = {"train": "long"}
    config["training"] = {"long": TRAINING, "recipe": TRAINING | {"start": {"weights": "first"}}}
    config["finetuning"] = {"robust": {"start": {"network": "psmnet", "weights": "trained"}}}
    recipes = [("finetuning", "robust"), ("training", "recipe"), ("training", "long")]
    assert list(lineage(config, "robust", "tuned")) == recipes
    assert list(lineage(config, "psmnet", "kitti15")) == []


@pytest.mark.parametrize(
    ("recipe", "line"),
    [
        ({"start": {"weights": "m"}}, rf"{TRAINED}\.train: training\.recipe starts from weights 'm' of 'psmnet'"),
        ({"start": {"weights": "trained"}}, rf"{TRAINED}: depends on itself"),
        (
            {"start": {"network": "psmnet", "weights": "demo"}},
            "starts from a psmnet, but wide is a psmnet_deform6; use",
        ),
        (
            {"learning_rates": [2, 1], "change_at": []},
            r"training\.recipe\.change_at: 2 learning_rates need 1 values here",
        ),
        ({"learning_rates": [3, 2, 1], "change_at": [9, 3]}, r"training\.recipe\.change_at: must increase"),
    ],
)
def test_a_wrong_recipe_names_its_key(recipe, line):
    with pytest.raises(SupError, match=line):
        checked_plan(changed("training.recipe", TRAINING | recipe))
