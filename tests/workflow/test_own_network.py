"""Networks, a study, a corruption and a layout that are not part of the library go through the workflow."""

import csv
import os
import shutil
import sys
from pathlib import Path

import pytest
import torch
import yaml
from PIL import Image

from examples.foreign_network import BlockMatcher
from supcore.cli.common.reproduction_commands import training_command
from supcore.utils.files.tensors import read_tensors
from tests.workflow.conftest import FINETUNING, REPOSITORY, SMOKE, TRAINING, Workspace

pytestmark = pytest.mark.workflow

CORRUPTIONS, TILE_SHIFT = (f"results/tables/{study}.csv" for study in ("corruptions", "tile_shift"))
MANIFEST = "results/manifests/two_cameras/all.csv"
STRIPES = "results/sups/stripes/fixed/tile32_eps0.02/seed0/sup.safetensors"
TRAINED, TUNED = (f"results/weights/tiny/{name}.safetensors" for name in ("trained", "tuned"))
TARGETS = {"psmnet", "tiny", "matching", "wrapped", "program"}


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    """A small run with the SUPs of two own networks, one without gradients; the code lies in the working directory."""
    workspace = Workspace(tmp_path_factory.mktemp("own"))
    shutil.copytree(REPOSITORY / "examples", workspace.folder / "mine", ignore=shutil.ignore_patterns("__pycache__"))
    for view in ("left", "second"):
        (workspace.folder / "cameras" / view).mkdir(parents=True)
        for name in ("a", "b"):
            Image.new("RGB", (128, 64)).save(workspace.folder / f"cameras/{view}/{name}.png")
    torch.save({"weights": BlockMatcher(16).state_dict()}, workspace.folder / "foreign.pth")
    reach, fixed = {"max_disparity": 16}, {"target_only": True, "weights": {"fixed": {"untrained": True}}}
    external = {"command": [sys.executable, "mine/block_matching.py", "32"]}
    layout = {"layout": "mine.two_cameras:TWO_CAMERAS", "layout_options": {"right": "second", "disparity": None}}
    seen = {"sources": ["tiny"], "sizes": ["tile32"], "epsilons": [0.02]}
    workspace.config = workspace.changed_config(
        datasets__synthetic_driving__splits={"train": 2, "validation": 1, "test": 1},
        datasets__two_cameras=layout | {"root": "cameras", "splits": {"all": ":"}},
        networks={
            "psmnet": yaml.safe_load(SMOKE.read_text())["networks"]["psmnet"],
            "tiny": {
                "architecture": "mine.own_network:TinyCorrelation",
                "options": {"max_disparity": 32},
                "weights": {"trained": {"train": "short"}, "tuned": {"finetune": "short"}},
            },
            "matching": {"architecture": "mine.semi_global_matching:SemiGlobalMatching", "options": reach, **fixed},
            "program": {"architecture": "supcore.networks.external:ExternalNetwork", "options": external, **fixed},
            "wrapped": {
                "architecture": "mine.foreign_network:Wrapped",
                "options": reach,
                "weights": {"released": {"bundled": "foreign.pth", "key": "weights", "prefix": "net."}},
            },
        },
        training={"short": TRAINING},
        finetuning={"short": FINETUNING | {"start": {"network": "tiny", "weights": "trained"}, "sups": seen}},
        sups__sources={
            "tiny": {"step_rule": "multistart"},
            "stripes": {"network": "matching", "stripes": 12},
            "lines": {"pattern": {"period": 8}},
        },
        sups__weights=["trained", "fixed"],
        sups__steps=1,
        studies={
            "corruptions": {"corruptions": ["jpeg", "mine.haze:HAZE"], "sources": ["tiny"]},
            "tile_shift": {"study": "mine.tile_shift:TileShift", "sources": ["tiny"], "shifts": [0, 8]},
        },
        evaluation__datasets={
            "synthetic_driving": {"split": "test", "weights": ["demo", "trained", "fixed", "released"]}
        },
    )
    workspace.make(CORRUPTIONS, TILE_SHIFT, MANIFEST, TUNED, STRIPES, config=workspace.config)
    return workspace


def rows(run, path):
    return list(csv.DictReader(run.read(path).decode().splitlines()))


@pytest.mark.slow
def test_every_network_stands_in_the_tables_of_studies(run):
    for study in (CORRUPTIONS, TILE_SHIFT):
        assert {row["target"] for row in rows(run, study)} == TARGETS
        assert {row["source"] for row in rows(run, study)} >= {"tiny"}
    assert {row["corruption"] for row in rows(run, CORRUPTIONS)} == {"none", "jpeg", "mine.haze:HAZE"}
    assert "| haze" in run.read("results/tables/corruptions.md").decode()


@pytest.mark.slow
def test_the_shipped_examples_run_as_they_are(smoke, tmp_path):
    workspace = smoke.copy(tmp_path)
    one_target = {"synthetic_driving": {"split": "test", "weights": ["demo"], "networks": ["psmnet"]}}
    base = workspace.changed_config(evaluation__datasets=one_target)
    configs = [base, REPOSITORY / "examples/own_corruption.yaml", REPOSITORY / "examples/own_study.yaml"]
    workspace.make(CORRUPTIONS, TILE_SHIFT, config=configs)
    assert {row["corruption"] for row in rows(workspace, CORRUPTIONS)} == {"none", "jpeg", "examples.haze:HAZE"}
    assert {row["shift"] for row in rows(workspace, TILE_SHIFT)} == {"0", "16", "32"}


@pytest.mark.slow
def test_an_own_network_is_trained_and_fine_tuned_against_its_sup(run):
    (trained, _), (tuned, _) = (read_tensors(run.folder / path) for path in (TRAINED, TUNED))
    assert trained.keys() == tuned.keys()
    assert any(not trained[name].equal(tuned[name]) for name in trained)
    assert read_tensors(run.folder / TUNED)[1]["seen_pairs"]
    command = training_command(torch.nn.Identity(), str(run.folder / TUNED))
    assert command.startswith(f"snakemake --cores all {TUNED} --configfile ")


def test_a_matcher_without_gradients_is_attacked_by_stripes(run):
    _, header = read_tensors(run.folder / STRIPES)
    assert (header["source"], len(header["stripes"])) == ("stripes", 1)
    assert header["predictions"] >= 12
    (row,) = rows(run, STRIPES.replace("sup.safetensors", "history.csv"))
    assert int(row["step"]) == header["predictions"]


def test_a_sup_names_its_start_and_a_fixed_pattern_needs_no_network(run):
    sup, lines = (STRIPES.replace("stripes/fixed", folder) for folder in ("tiny/trained", "lines/fixed"))
    run.make(sup, lines, config=run.config)
    _, header = read_tensors(run.folder / sup)
    assert header["candidates"][header["start"]] == max(header["candidates"].values())
    tiles, _ = read_tensors(run.folder / lines)
    assert tiles["left"][0, :8, 0].sign().tolist() == [1] * 4 + [-1] * 4


def test_a_layout_lists_its_pairs(run):
    assert [Path(row["right"]).parts[-2:] for row in rows(run, MANIFEST)] == [("second", "a.png"), ("second", "b.png")]


@pytest.mark.parametrize(
    ("module", "jobs"),
    [
        ("haze", {"evaluate_study": 5}),
        ("two_cameras", {}),  # it still lists the same pairs
        ("semi_global_matching", {"untrained_weights": 1, "evaluate_clean": 1, "evaluate_study": 2}),
        ("block_matching", {"untrained_weights": 1, "evaluate_clean": 1, "evaluate_study": 2}),  # it is not imported
    ],
)
@pytest.mark.slow
def test_editing_one_re_runs_its_jobs_and_no_others(run, module, jobs):
    file = run.folder / f"mine/{module}.py"
    text = file.read_text()
    file.write_text(f"{text}EDITED = True\n")
    try:
        planned = run.plan(CORRUPTIONS, TILE_SHIFT, MANIFEST, config=run.config).rules
    finally:
        file.write_text(text)
    assert {rule: count for rule, count in planned.items() if rule != "study_table"} == jobs


# ---- the package stereo-matching -------------------------------------------------------------------------------------

# One network, or all.
FAMILIES = ["s2m2"]
if os.environ.get("ZOO") == "all":
    FAMILIES += ["crestereo", "foundation-stereo", "igev-plusplus", "unimatch"]


@pytest.mark.slow
def test_each_family_is_attacked_corrupted_and_ranked(workspace):
    pytest.importorskip("stereo_matching", reason="pip install --no-deps -r envs/zoo.lock")
    random = {"weights": {"random": {"untrained": True}}}
    config = workspace.changed_config(
        image_size=[96, 192],
        datasets__synthetic_driving__splits={"train": 1, "validation": 1, "test": 1},
        networks={name: {"architecture": f"stereo_matching/{name}", **random} for name in FAMILIES},
        sups__sources={"all": {"networks": FAMILIES}},  # attacked at once
        sups__weights=["random"],
        sups__steps=1,
        sups__batch=1,
        evaluation__datasets={"synthetic_driving": {"split": "test", "weights": ["random"]}},
        studies={"corruptions": {"corruptions": ["jpeg"], "sources": ["all"]}},
    )
    tables = ["results/tables/transfer.csv", CORRUPTIONS]
    workspace.make(*tables, "results/leaderboard.html", config=config)
    for table in tables:
        assert {row["target"] for row in rows(workspace, table) if row["source"] == "all"} == {*FAMILIES}
    assert "CC BY-NC 4.0" in workspace.read("results/leaderboard.html").decode()
