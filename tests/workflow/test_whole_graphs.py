"""Graphs that take minutes: every study, a fixed collection of SUPs, and the demo."""

import csv
from statistics import fmean

import pytest
import yaml

from supcore.reporting.leaderboards.merging import merged_leaderboard
from supcore.studies import STUDIES
from tests.unit.cli.command import supcore
from tests.workflow.conftest import REPOSITORY, SMOKE, SMOKE_STUDIES, TRAINING

pytestmark = [pytest.mark.workflow, pytest.mark.slow]

CONFIGS = REPOSITORY / "config"
DEMO = CONFIGS / "config.yaml"
STORED = REPOSITORY / "reference_results/demo"


def test_every_study_is_computed_printed_and_drawn(workspace):
    tables = [f"results/tables/{study}.csv" for study in STUDIES]
    drawn = [name for name in STUDIES if name not in ("transfer", "ranking", "corruption_scores", "across_datasets")]
    figures = [f"results/figures/{study}_synthetic_driving.pdf" for study in drawn]
    figures.append("results/figures/across_datasets.pdf")
    workspace.make(*tables, *figures, config=[SMOKE, SMOKE_STUDIES])
    for study in STUDIES:
        rows = workspace.read(f"results/tables/{study}.md").decode().count("\n|")
        assert rows > 3, study
        header = workspace.read(f"results/tables/{study}.csv").decode().splitlines()[0].split(",")
        without_further_metrics = ("ranking", "corruption_scores", "rig_tolerance", "offsets", "geometry", "features")
        assert ("bad1_ci_high" in header) == (study not in without_further_metrics), study


def test_the_studies_for_a_gpu_run_at_their_smallest(workspace):
    """Its own studies, attacks and corruptions, on one image, after four steps, without a GPU."""
    studies = CONFIGS / "overlays/demo/gpu_studies.yaml"
    sources = yaml.safe_load(studies.read_text())["sups"]["sources"]
    small = {
        "device": "cpu",
        "datasets": {"synthetic_driving": {"splits": {"train": 4, "validation": 2, "test": 1}}},
        "sups": {
            **{"steps": 4, "checkpoint_every": 2, "epsilons": [0.02], "seeds": [0]},
            "sources": {name: {"snapshots": [1, 2, 3, 4]} for name, own in sources.items() if own},
        },
        "studies": {"corruptions": {"severities": [1]}, "per_image": {"steps": 2}},
    }
    (workspace.folder / "small.yaml").write_text(yaml.safe_dump(small))
    names = ("corruptions", "sampling_efficiency", "per_image")
    wanted = [f"results/gpu_studies/tables/{study}.csv" for study in names]
    wanted += [f"results/gpu_studies/figures/{study}_synthetic_driving.png" for study in names]
    workspace.make(*wanted, config=[DEMO, studies, "small.yaml"])
    table = workspace.read(wanted[0]).decode()
    assert all(name in table for name in ("imagenet_c_fog", "raft_stereo"))


def test_the_workflow_and_the_command_give_the_same_row_of_the_benchmark(workspace):
    network = yaml.safe_load(DEMO.read_text())["networks"]["psmnet"]
    mine = {
        "networks": {"mine": {**network, "architecture": "psmnet"}},
        "evaluation": {"datasets": {"synthetic_driving": {"networks": ["mine"]}, "synthetic_things": None}},
    }
    (workspace.folder / "mine.yaml").write_text(yaml.safe_dump(mine))
    board = "results/benchmark/leaderboard.json"
    workspace.make(board, config=[DEMO, CONFIGS / "benchmark.yaml", "mine.yaml"])
    supcore("benchmark", "--network", "psmnet", "--weights", "demo", "-o", workspace.folder / "command.json")

    (of_workflow,) = merged_leaderboard([workspace.folder / board])
    (of_command,) = merged_leaderboard([workspace.folder / "command.json"])
    for row, folder in ((of_workflow, "results/benchmark/leaderboard/synthetic_driving/mine/*/"), (of_command, "")):
        for point in (row, *row["curve"]):
            (proof,) = point["proofs"]
            file = proof.pop("file")  # which is named after its network
            assert list(workspace.folder.glob(f"{folder}proofs/{file}"))
            proof.pop("command", None)
    del of_command["command"]
    # The stored winner has the command's name, so only the workflow counts it as a further SUP.
    assert of_workflow == of_command | {"target": "mine", "n_sups": of_workflow["n_sups"]}
    ranked = merged_leaderboard([REPOSITORY / "reference_results/benchmark/leaderboard.json", workspace.folder / board])
    worst = {row["target"]: row["worst"] for row in ranked}
    assert worst["mine"] == pytest.approx(worst["psmnet"], abs=3)  # other processors round differently


def rows(path):
    with path.open(newline="") as file:
        return list(csv.DictReader(file))


def test_paired_designs_are_trained_and_compared_by_their_own_errors(workspace):
    recipe = TRAINING | {"start": {"network": "psmnet", "weights": "demo"}}
    arms = {"plain": recipe, "fixed": recipe | {"deformable": {"layers": ["*firstconv*"], "offsets": "fixed"}}}
    paired = {
        "training": arms,
        "networks": {arm: {"architecture": "psmnet", "weights": {"tuned": {"train": arm, "seed": 0}}} for arm in arms},
        "sups": {"weights": ["tuned", "demo"], "sources": {arm: {"transfer": False} for arm in arms}},
        "evaluation": {
            "datasets": {"synthetic_things": None, "synthetic_driving": {"weights": ["tuned"], "networks": [*arms]}}
        },
        "studies": {
            "robust_design": {"paired": True, "designs": {arm: [arm] for arm in arms}},
            "corruptions": {"corruptions": ["shot_noise"], "draws": 2},
        },
    }
    (workspace.folder / "paired.yaml").write_text(yaml.safe_dump(paired, sort_keys=False))
    tables = [f"results/tables/{name}.csv" for name in ("contrasts", "transfer")]
    workspace.make(*tables, config=[SMOKE, "paired.yaml"])

    contrasts, transfer = (rows(workspace.folder / table) for table in tables)
    by_condition = {row["condition"].split(", ")[1]: row for row in contrasts}
    assert list(by_condition) == ["clean", "own SUP", "corruptions"]
    against_truth = [row for row in transfer if row["reference"] == "ground_truth"]
    own = {row["target"]: float(row["d1_mean"]) for row in against_truth if row["source"] == row["target"]}
    assert float(by_condition["own SUP"]["effect"]) == pytest.approx(100 * (1 - own["fixed"] / own["plain"]), abs=0.01)
    assert by_condition["own SUP"]["verdict"] == "not tested"  # three images


# Points of D1. Without AVX, the stored run differs by 0.14 at most; with another seed by 7 or more at epsilon 0.02.
OTHER_PROCESSOR = 1.0


@pytest.mark.promise
def test_the_demo_agrees_with_its_stored_results(workspace):
    """PSMNet under its own SUPs: both epsilons, against both references."""
    path = "results/evaluations/synthetic_driving/psmnet/demo/perturbed.csv"
    only = {
        "precision": "float32",  # as in the stored runs, whose processors are not fast in bfloat16
        "sups": {"seeds": [0], "sources": {"each_network": None, "without_iterations": None, "psmnet": {}}},
        "evaluation": {"datasets": {"synthetic_things": None, "synthetic_driving": {"networks": ["psmnet"]}}},
    }
    (workspace.folder / "only.yaml").write_text(yaml.safe_dump(only))
    workspace.make(path, config=[DEMO, "only.yaml"])
    records = rows(workspace.folder / path)
    stored = [row for row in rows(STORED / "spread.csv") if row["run"] == "AVX2, seed 0"]
    assert len(stored) == 4
    for row in stored:
        cell = ("psmnet", row["epsilon"], row["reference"])
        errors = [float(r["d1"]) for r in records if (r["source"], r["epsilon"], r["reference"]) == cell]
        assert len(errors) == 16
        assert fmean(errors) == pytest.approx(float(row["d1_mean"]), abs=OTHER_PROCESSOR)
