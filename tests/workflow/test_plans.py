"""What configurations make a run do, as its plan says: jobs, and what they need."""

import re

import pytest

from tests.workflow.conftest import FINETUNING, REPOSITORY, SMOKE, SMOKE_STUDIES, TRAINING

pytestmark = pytest.mark.workflow

CONFIGS = REPOSITORY / "config"
PAPER = CONFIGS / "paper.yaml"
SUP = "results/sups/{}/{}/tile32_eps0.02/seed0/sup.safetensors"
WEIGHTS = "results/weights/{}/{}.safetensors"
ALL_STUDIES = {"corruptions", "classes", "sampling_efficiency", "per_image", "finetuning", "tile_sizes"}


def names(plan, folder, suffix):
    """Files that are made in a folder of the results."""
    found = (re.fullmatch(rf"results/{folder}/(\w+)\.{suffix}", path) for path in plan.inputs)
    return {match[1] for match in found if match}


def test_the_paper_has_its_sups_and_plots_and_names_the_data_that_is_not_here(workspace):
    planned = workspace.plan(config=PAPER)
    assert planned.rules["train_sup"] == 40
    assert names(planned, "figures/paper", "pdf") == {f"P{number:02d}" for number in range(1, 25)}
    assert {"robust_design_kitti2015", "classes_kitti2015_classes"} <= names(planned, "figures", "pdf")
    assert "robust_design" in names(planned, "tables", "tex")
    assert "overlap" in names(planned, "tables", "csv")
    for dataset in ("kitti_raw", "kitti2015", "kitti2012", "flyingthings3d"):
        assert f"datasets.{dataset}.root" in planned.text


def test_the_demo_has_its_sups_and_draws_studies_where_it_is_asked_to(workspace):
    planned = workspace.plan(config=[CONFIGS / "config.yaml", CONFIGS / "overlays/demo/studies.yaml"])
    assert planned.rules["train_sup"] > 26
    for suffix in ("md", "tex"):
        assert names(planned, "tables", suffix) == ALL_STUDIES | {"transfer", "ranking", "corruption_scores"}
    drawn = {f"{study}_synthetic_driving" for study in ALL_STUDIES}
    drawn |= {f"{study}_synthetic_things" for study in ("finetuning", "tile_sizes")}
    for suffix in ("pdf", "png"):
        assert {name for name in names(planned, "figures", suffix) if name.startswith(tuple(ALL_STUDIES))} == drawn
    assert names(planned, "figures/paper", "png") == set()


def test_clean_evaluations_come_before_sups_unless_a_run_asks_only_for_a_sup(workspace):
    sup = "results/sups/psmnet/demo/tile32_eps0.02/seed0/sup.safetensors"
    plan = workspace.plan()
    awaited = {path for path in plan.inputs[sup] if "evaluations" in path}
    assert awaited == {"results/evaluations/synthetic_driving/psmnet/demo/clean.csv"}

    priorities = {}
    for rule, network, priority in re.findall(
        r"rule (\w+):\n(?:    .*\n)*?    wildcards: .*?(?:network|source)=(\w+).*\n    priority: (\S+)", plan.text
    ):
        priorities[rule, network] = float(priority)
    jobs = [("evaluate_clean", "psmnet"), ("evaluate_clean", "aanet"), ("train_sup", "aanet")]
    order = [0, *(priorities[job] for job in jobs), priorities["evaluate_perturbed", "psmnet"]]
    assert order == sorted(set(order), reverse=True)

    for arguments in ([sup], ["--until", "train_sup"]):
        rules = workspace.plan(*arguments).rules
        assert (rules["evaluate_clean"], rules["render_scenes"]) == (0, 2)


def test_fine_tuning_needs_weights_sups_and_pairs_and_is_attacked_itself(workspace):
    config = workspace.changed_config(
        networks__robust={"architecture": "psmnet", "weights": {"finetuned": {"finetune": "robust"}}},
        finetuning={"robust": FINETUNING},
        sups__weights=["demo", "finetuned"],
        evaluation__datasets={"synthetic_driving": {"split": "test", "weights": ["demo", "finetuned"]}},
    )
    needed = workspace.plan(config=config).inputs
    robust = WEIGHTS.format("robust", "finetuned")
    assert needed[robust] == {
        WEIGHTS.format("psmnet", "demo"),
        SUP.format("psmnet", "demo"),
        SUP.format("aanet", "demo"),
        *(f"results/manifests/synthetic_driving/{split}.csv" for split in ("train", "validation")),
        *(f"results/data/synthetic_driving/{split}" for split in ("train", "validation")),
    }
    attacking = {SUP.format(source, weights) for source, weights in (("psmnet", "demo"), ("robust", "finetuned"))}
    assert {robust, *attacking} <= needed["results/evaluations/synthetic_driving/robust/finetuned/perturbed.csv"]
    assert robust in needed[SUP.format("robust", "finetuned")]


def test_a_training_starts_from_the_weights_of_another_one(workspace):
    config = workspace.changed_config(
        networks__psmnet__weights={"first": {"train": "long"}, "second": {"train": "short"}},
        sups__weights=["second", "demo"],
        evaluation__datasets={"synthetic_driving": {"split": "test", "weights": ["second", "demo"]}},
        training={"long": TRAINING, "short": TRAINING | {"start": {"weights": "first"}}},
    )
    first, second = (WEIGHTS.format("psmnet", name) for name in ("first", "second"))
    needed = workspace.plan(second, config=config).inputs
    assert needed[second] - needed[first] == {first}


def test_class_maps_are_fetched_where_the_pattern_leads_to_them(workspace):
    kitti = {"layout": "kitti2015", "root": "data/kitti", "splits": {"all": ":"}}
    (workspace.folder / "data/kitti").mkdir(parents=True)
    config = workspace.changed_config(
        datasets__theirs=kitti
        | {"layout_options": {"segmentation": "./downloads/kitti_segmentation/pred_{frame}.npy"}},
        datasets__own=kitti | {"layout_options": {"segmentation": "../own/pred_{frame}.npy"}},
    )
    for dataset, fetched in (("theirs", 1), ("own", 0)):
        planned = workspace.plan(f"results/manifests/{dataset}/all.csv", config=config)
        assert planned.rules["download_class_maps"] == fetched


def test_weights_of_others_fit_no_rule_whoever_asks_for_them(workspace):
    """A rule of one's own, say, whose inputs no argument of the command line shows."""
    own = workspace.folder / "Snakefile"
    for path in (
        "sups/psmnet/finetuned/tile32_eps0.02/seed0/sup.pth",
        "evaluations/synthetic_driving/psmnet/finetuned/clean.csv",
    ):
        own.write_text(f"include: {str(REPOSITORY / 'Snakefile')!r}\nrule own:\n    input: 'results/{path}'\n")
        configs = [SMOKE, SMOKE_STUDIES]  # where another network has weights of that name
        refused = workspace.snakemake("--dry-run", "own", "--snakefile", str(own), config=configs)
        assert refused.returncode == 1
        assert f"Missing input files for rule own:\n    affected files:\n        results/{path}" in refused.stdout


@pytest.mark.parametrize(
    ("key", "value", "line"),
    [
        ("options", {"max_disparity": 33}, "network psmnet: max_disparity must be a multiple of 16, got 33"),
        ("architecture", "mine.absent:Net", "no module mine.absent on Python's path"),
    ],
)
def test_what_is_wrong_gets_one_line(workspace, key, value, line):
    """From end to end; tests/unit/workflow has the other configurations."""
    config = workspace.changed_config(**{f"networks__psmnet__{key}": value})
    refused = workspace.snakemake("--dry-run", config=config)
    lines = refused.stdout.splitlines()
    assert refused.returncode == 1
    assert f"config key networks.psmnet.{key}: {line}" in lines
    # Beside the line: the profile in use, where in the workflow it was noticed, and nothing of the schema.
    assert len(lines) < 8, lines
    assert "Traceback" not in refused.stdout
    assert not (workspace.folder / "results").exists()


def test_a_real_run_without_data_stops_before_any_job(workspace):
    refused = workspace.snakemake(config=PAPER)
    assert refused.returncode != 0
    assert "datasets.kitti2015.root: data/kitti_scene_flow" in refused.stdout
    assert not (workspace.folder / "results/downloads").exists()
