"""The paper's configurations: they do what the release did, and ask for the numbers that were published."""

import copy
import shutil

import pytest

from supcore.errors import SupError
from supcore.plan.plan import Plan
from supcore.reporting.reproduction.comparison import compare
from supcore.reporting.reproduction.published import load_published
from supcore.workflow.planning.paper import TABLES, claimed_names, finetuned_otherwise, paper_cells, paper_plots
from supcore.workflow.planning.planned_studies import PlannedStudies
from tests.configurations import CONFIG, REPOSITORY, merged, planned

PAPER, OVERLAYS = REPOSITORY / "config/paper.yaml", REPOSITORY / "config/overlays/paper"
# Step of the optimization by network, in intensity units.
ALPHA = {
    "psmnet": 1e-4,
    "deeppruner": 1e-4,
    "aanet": 1e-4,
    "psmnet_deform6": 5e-5,
    "psmnet_deform25": 5e-5,
    "psmnet_deform25_patchmatch": 5e-5,
}
OTHER_DOMAINS = ["psmnet", "deeppruner", "aanet"]


@pytest.fixture(scope="module")
def settings():
    return planned(merged([PAPER]))


@pytest.mark.parametrize(("network", "alpha"), ALPHA.items())
def test_every_network_is_attacked_as_published(settings, network, alpha):
    """Snapshots are at the numbers of pairs of the published plot, two in a step; the last is one pass over them."""
    source = settings.source(network)
    assert (source.networks, source.weights, source.selection) == ((network,), ("kitti15",), "best")
    assert [source.alpha(epsilon) for epsilon in (0.02, 0.002)] == [alpha, alpha]
    assert source.attack == {"batch": 2, "steps": None, "step_rule": "clip", "momentum": 0, "checkpoint_every": 500}
    assert source.training == {"dataset": "kitti_raw", "split": "train"}
    sizes = ["tile16", "tile32", "tile128", "full", "tile64"] if network == "aanet" else ["tile64"]
    assert source.grid == [(size, epsilon, 0) for size in sizes for epsilon in ("0.02", "0.01", "0.005", "0.002")]
    pairs = [10000, 17000, 23000, 33000, 43000, 47890] if network in OTHER_DOMAINS else []
    assert [2 * step for step in source.snapshots] == pairs


# Pairs of a GPU, over which batch-norm takes its statistics; epochs; whether ground truth of 0 counts.
TRAINING = {
    "psmnet_sceneflow": (3, 10, True),
    "psmnet_kitti15": (1, 300, False),
    "deeppruner_sceneflow": (4, 65, True),
    "deeppruner_kitti": (4, 1040, False),
}


def test_trainings_are_those_of_the_release():
    overlay = merged([OVERLAYS / "training.yaml"])
    for name, expected in TRAINING.items():
        recipe = overlay["training"][name]
        pairs = recipe["batch"] // recipe["batch_norm_groups"]
        assert (pairs, recipe["epochs"], recipe.get("zero_is_truth", False)) == expected
    assert overlay["datasets"]["flyingthings3d_train"]["layout_options"]["saturated"] is False
    # PatchMatch draws anew as in the released network: under a perturbation, errors would look smaller otherwise.
    own = overlay["networks"]["psmnet_deform25_patchmatch"]["weights"]
    released = merged(["config/weights.yaml"])["weights"]["psmnet_deform25_patchmatch"]["kitti15"]["options"]
    assert {entry["options"]["redraw"] for entry in own.values()} == {released["redraw"]}


def test_fine_tunings_are_those_of_the_release():
    """Whole images have one place for a crop, so AANet has nothing to skip."""
    recipes = merged([OVERLAYS / "finetuning.yaml"])["finetuning"]
    for recipe in (recipes[name] for name in OTHER_DOMAINS):
        assert recipe["batch"] // recipe["batch_norm_groups"] == 4
        assert recipe["augmentation"].get("skip_last_offset", False) == ("crop_size" in recipe)


# ---- published numbers -----------------------------------------------------------------------------------------------

FOLDER = REPOSITORY / "resources/published"
PUBLISHED = load_published(FOLDER)
FINETUNED = {"P14": 30, "P15": 10, "P22": 30, "P23": 30, "P24": 30}
# AANet without deformable convolutions, and the clean images of the predecessor's attack.
NEVER = {"P07": 1, "P08": 1, "P09": 1, "P21": 5}


def comparison(overlay, **more):
    """What a run of the paper with an overlay would compare, before anything is measured."""
    files = [PAPER, *([OVERLAYS / f"{overlay}.yaml"] if overlay else ())]
    return compare(PUBLISHED, [], asked=paper_cells(PlannedStudies(planned(merged(files, **more)))))


def filled(table):
    return table["reason"].str.startswith("asked for")


@pytest.mark.parametrize(
    ("overlay", "count", "missing"),
    [
        ("", 500, NEVER | FINETUNED),
        ("finetuning", 630, NEVER),  # nothing that can be run
        ("training", 500, NEVER | FINETUNED),
        ("released_sups", 281, None),
        ("leakage_free", 500, None),
    ],
)
def test_numbers_that_a_configuration_fills(overlay, count, missing):
    table = comparison(overlay)
    assert (len(table), filled(table).sum()) == (638, count)
    assert (table["reason"] != "").all()
    if missing:
        assert table[~filled(table)].groupby("origin").size().to_dict() == missing


def test_an_overlay_takes_data_sets_sources_and_studies_out():
    """The fine-tuned networks alone, on KITTI 2015 alone: what is not asked for any more says so."""
    studies = ("corruptions", "classes", "sampling_efficiency", "per_image", "robust_design")
    table = comparison(
        "finetuning",
        evaluation={"datasets": dict.fromkeys(["kitti2012", "flyingthings3d", "kitti2015_classes"])},
        sups={"sources": {"psmnet_deform6": None}},
        studies=dict.fromkeys(studies),
    )
    reasons = set(table.loc[~filled(table), "reason"])
    assert "not asked for here: needs the data set kitti2012" in reasons
    assert "not asked for here: SUPs of PSMNet +6 DC" in reasons
    assert {f"not asked for here: set studies.{name}" for name in studies[:4]} <= reasons
    missing = table[~filled(table)].groupby("origin").size()
    assert not set(missing.index) & (FINETUNED.keys() - {"P15"})


def test_only_a_recipe_with_sups_counts_as_the_paper_s_fine_tuning():
    config = merged([PAPER, OVERLAYS / "finetuning.yaml"])
    assert finetuned_otherwise(PlannedStudies(planned(config))) == []
    config = merged([PAPER, OVERLAYS / "finetuning.yaml"])
    for name, recipe in config["finetuning"].items():
        if recipe["start"]["network"] == "psmnet":
            config["finetuning"][name] = recipe | {"sups": None, "alternating": {}, "crop_size": [256, 320]}
    assert finetuned_otherwise(PlannedStudies(planned(config))) == ["psmnet"]


def test_plots_are_those_of_the_evaluated_data_sets():
    everything = paper_plots(FOLDER, ["kitti2012", "kitti2015", "flyingthings3d"])
    assert (len(everything), everything[0], everything[-1]) == (24, "P01", "P24")
    assert 0 < len(paper_plots(FOLDER, ["kitti2012"])) < 24
    assert paper_plots(FOLDER, ["street"]) == []


def test_a_folder_without_a_table_is_named(tmp_path):
    """All that the reports read, and nothing else."""
    assert {path.stem for path in FOLDER.glob("*.csv")} == set(TABLES)
    folder = shutil.copytree(FOLDER, tmp_path / "published")
    for table in TABLES:
        hidden = (folder / f"{table}.csv").rename(tmp_path / "hidden")
        with pytest.raises(SupError, match=rf"^config key published: \S+ lacks {table}\.csv; specify the folder"):
            paper_plots(folder, [])
        with pytest.raises((SupError, OSError)):
            load_published(folder)
        hidden.rename(folder / f"{table}.csv")
    load_published(folder)
    (folder / "line_plots.csv").write_text("a,b\n1,2\n")
    with pytest.raises(
        SupError, match=r"line_plots\.csv: no column plot_id, title, file, … in the first line, which has: a, b"
    ):
        paper_plots(folder, [])


def test_claims_are_read_from_networks_as_trained_and_from_one_source_of_each():
    config = copy.deepcopy(CONFIG)
    config["networks"]["tuned"] = {"architecture": "psmnet", "weights": {"tuned": {"finetune": "recipe"}}}
    config["datasets"]["one_frame"] = config["datasets"]["street"] | {"root": "street"}
    config["datasets"]["street"] = config["datasets"]["one_frame"]
    config["sups"]["sources"] = {
        "clip": {"network": "psmnet"},
        "psmnet": {"training": {"dataset": "things", "split": "train"}},
        "near": {"network": "wide", "target": {"shift": 5}},
        "only": {"network": "wide"},
        "both": {"networks": ["psmnet", "wide"]},
    }
    assert claimed_names(Plan(config)) == {
        "networks": {"psmnet": "psmnet", "wide": "psmnet_deform6"},
        "sources": {"psmnet": "psmnet", "only": "wide"},
        "seen": ["one_frame", "street", "things"],
    }
