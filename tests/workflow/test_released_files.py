"""Files of others: weights, class maps and SUPs are checked, converted, and taken anew when they change."""

import csv
import json
import os
import pickle
import re
import shutil
import zipfile

import numpy as np
import pytest
import torch
import yaml

from supcore.cli.main import main as supcore
from supcore.data.manifest import read_manifest
from supcore.evaluation.pair_hashes import pair_hash
from supcore.perturbation import StereoPerturbation
from supcore.utils.files import sha256
from supcore.utils.files.tensors import read_tensors, write_tensors
from tests.workflow.conftest import REPOSITORY, Workspace, forked_snakemake

pytestmark = pytest.mark.workflow

WEIGHTS = "results/weights/psmnet/mine.safetensors"


@pytest.fixture
def own(workspace):
    """The user's own checkpoint; ``own.list`` writes its entry, ``own.run`` converts it."""
    own = workspace.folder / "my weights.bin"  # safetensors, though the name does not say so
    own.write_bytes((REPOSITORY / "resources/demo_weights/psmnet.safetensors").read_bytes())
    config = workspace.changed_config(
        networks__psmnet__weights={
            "mine": {"registry": "mine"},
            "demo": {"bundled": "resources/demo_weights/psmnet.safetensors"},
        },
        weights_registry="registry.yaml",
    )

    def write_entry(path=own.name, **known):
        content = {"weights": {"psmnet": {"mine": {"path": path, **known}}}}
        (workspace.folder / "registry.yaml").write_text(yaml.safe_dump(content))

    workspace.own, workspace.write_entry = own, write_entry
    workspace.rules = lambda: workspace.plan(WEIGHTS, config=config).rules
    workspace.convert = lambda: workspace.snakemake(WEIGHTS, config=config)
    return workspace


def test_weights_follow_the_content_of_the_user_s_file_and_its_entry(own):
    """Not its date, nor what the entry notes beside it; an older file with other content counts."""
    own.write_entry()
    assert own.convert().returncode == 0
    stored, given = (read_tensors(path) for path in (own.folder / WEIGHTS, own.own))
    assert all(torch.equal(stored[0][name], value) for name, value in given[0].items())
    content, before = own.own.read_bytes(), own.own.stat().st_mtime
    own.own.write_bytes(content)  # Snakemake looks into files below a megabyte, and at the date of others
    for known in ({}, {"size": len(content)}, {"sha256": sha256(own.own)}):
        own.write_entry(**known)
        assert own.rules() == {}
    (own.folder / "other.bin").write_bytes(content)
    own.write_entry(path="other.bin")
    assert own.rules()["download_weights"] == 1
    own.write_entry()
    write_tensors(own.own, {name: value + 1 for name, value in given[0].items()}, given[1])
    os.utime(own.own, (before - 1000, before - 1000))
    assert own.rules()["download_weights"] == 1


def test_weights_in_the_library_s_cache_are_found_and_tried(own, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    files = {"theirs.bin": {"url": "http://127.0.0.1:0/theirs.bin", "license": "MIT", "reported_dead": True}}
    content = {"files": files, "weights": {"psmnet": {"mine": {"file": "theirs.bin"}}}}
    (own.folder / "registry.yaml").write_text(yaml.safe_dump(content))
    trained, header = read_tensors(own.own)

    write_tensors(tmp_path / "cache/supcore/theirs.bin", {name: 0 * value for name, value in trained.items()}, header)
    assert "theirs.bin: not the weights of psmnet/mine" in own.convert().stdout
    write_tensors(tmp_path / "cache/supcore/theirs.bin", trained, header)
    assert own.convert().returncode == 0


def test_a_run_goes_on_without_a_file_that_cannot_be_had(own):
    own.write_entry(path="gone.bin")
    weights = ["mine", "demo"]
    evaluated = {"datasets": {"synthetic_driving": {"weights": weights}, "synthetic_things": None}}
    (own.folder / "more.yaml").write_text(yaml.safe_dump({"evaluation": evaluated, "sups": {"weights": weights}}))
    target = "results/tables/transfer.csv"
    stopped = own.snakemake(target, config=["changed.yaml", "more.yaml"])
    assert stopped.returncode == 1
    assert re.match(r"Error: gone.bin.* add `networks: {psmnet: null}` to the", stopped.stdout.splitlines()[-1])

    ended = forked_snakemake(own.folder, ["run", target, "--configfile", "changed.yaml", "more.yaml"], main=supcore)
    assert (ended.returncode, "Error: some results are missing:\ngone.bin" in ended.stdout) == (1, True), ended.stdout
    assert {row["target"] for row in csv.DictReader(own.read(target).decode().splitlines())} == {"aanet"}


def test_class_maps_are_unpacked_from_the_archive_placed_by_hand(workspace):
    """Other files in it stay there, and so do the folders around the maps."""
    downloads = workspace.folder / "downloads"
    downloads.mkdir()
    with zipfile.ZipFile(downloads / "kitti_segmentation.zip", "w") as archive:
        for name in ("pred_000000_10.npy", "pred_000001_10.npy", "pred_000001_11.npy", "notes.txt"):
            with archive.open(f"kitti_segmentation/data/kitti_scene_flow/training/image_2/{name}", "w") as stream:
                np.save(stream, np.zeros((4, 6), np.uint8))
    (downloads / ".kitti_segmentation.abcd1234/content").mkdir(parents=True)  # of a killed process
    workspace.make("downloads/kitti_segmentation")
    assert not list(downloads.glob(".kitti_segmentation.[a-z]*[0-9]"))
    unpacked = sorted(path.name for path in (downloads / "kitti_segmentation").glob("[!.]*"))
    assert unpacked == ["pred_000000_10.npy", "pred_000001_10.npy"]


def test_weights_that_cannot_be_used_get_one_line_and_leave_no_output(workspace, trap):
    """Those with code, which is not executed, and others than their provenance tells of."""
    folder, demo = workspace.folder, REPOSITORY / "resources/demo_weights"
    (folder / "code.pth").write_bytes(pickle.dumps({"state_dict": trap}))
    shutil.copy(demo / "psmnet.json", folder / "other.json")
    shutil.copy(demo / "aanet.safetensors", folder / "other.safetensors")
    files = {"demo": demo / "psmnet.safetensors", "code": "code.pth", "other": "other.safetensors"}
    weights = {name: {"bundled": str(file)} for name, file in files.items()}
    lines = {
        "results/weights/psmnet/code.safetensors": "error: code.pth: refused",
        "results/weights/psmnet/other.safetensors": "other.safetensors: does not match other.json",
    }
    config = workspace.changed_config(networks__psmnet__weights=weights)
    refused = workspace.snakemake("--keep-going", *lines, config=config)
    assert refused.returncode != 0
    for path, line in lines.items():
        assert any(line in said for said in refused.stdout.splitlines()), refused.stdout
        assert not (folder / path).exists()
    assert "Traceback" not in refused.stdout
    assert not trap.sprung.exists()


# ---- perturbations that somebody else optimized ----------------------------------------------------------------------

FOLDER = "results/sups/theirs/demo/tile32_eps0.02/seed0"
CELL, NOISE = (f"synthetic_driving/psmnet/demo/from-{name}/tile32_eps0.02_seed0" for name in ("theirs", "noise"))
CLEAN = "synthetic_driving/psmnet/demo/clean"


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    """A finished run whose only SUP is a file of the authors' kind, made here from random signs."""
    workspace = Workspace(tmp_path_factory.mktemp("released"))
    generator = torch.Generator().manual_seed(0)
    sup = StereoPerturbation.random_signs((32, 32), (64, 128), 0.02, generator)
    sup.train_step = 14000
    sup.save(workspace.folder / "psmnet_tile32_norm002.pth")
    registry = yaml.safe_load((REPOSITORY / "config/weights.yaml").read_text())
    registry["perturbations"]["own"] = registry["perturbations"]["authors"] | {"path": "{network}_{size}_{norm}.pth"}
    (workspace.folder / "weights.yaml").write_text(yaml.safe_dump(registry))
    workspace.config = workspace.changed_config(
        networks__aanet__target_only=True,
        sups__sources={"theirs": {"network": "psmnet", "released": "own"}},
        evaluation__datasets={"synthetic_driving": {"split": "test", "weights": ["demo"], "networks": ["psmnet"]}},
        weights_registry="weights.yaml",
    )
    outputs = [f"results/outputs/{cell}" for cell in (CELL, NOISE, CLEAN)]
    workspace.make("results/tables/transfer.csv", f"{FOLDER}/sup.pth", *outputs, config=workspace.config)
    return workspace


@pytest.mark.promise
def test_they_stand_in_the_table_without_any_optimization(run):
    rows = list(csv.DictReader(run.read("results/tables/transfer.csv").decode().splitlines()))
    assert {row["source"] for row in rows} == {"none", "noise", "theirs"}
    # Released perturbations and bundled weights leave no pairs to compare with.
    assert run.read("results/tables/overlap.csv") == b"role,reported,shared,share,examples,method\n"
    assert json.loads(run.read("results/tables/transfer.json"))["settings"]["overlap"] == []
    text = run.read("results/evaluations/synthetic_driving/psmnet/demo/perturbed.txt").decode()
    assert "Validation results @ step=14000:" in text


@pytest.mark.promise
def test_the_tested_pairs_that_a_finished_sup_has_seen_are_counted(run, tmp_path, monkeypatch):
    workspace = run.copy(tmp_path / "copy")
    monkeypatch.chdir(workspace.folder)
    seen = read_manifest("results/manifests/synthetic_driving/test.csv")[1:2]
    StereoPerturbation.load("psmnet_tile32_norm002.pth").save(
        "seen.safetensors", {"seen_pairs": list(map(pair_hash, seen))}
    )
    shutil.move("seen.safetensors", "psmnet_tile32_norm002.pth")
    refused = workspace.snakemake("results/tables/overlap.csv", config=run.config)
    assert refused.returncode != 0
    assert "remove them from one of the splits" in refused.stdout
    workspace.make("results/tables/overlap.csv", "--config", "despite_doubts=true", config=run.config)
    (row,) = csv.DictReader(workspace.read("results/tables/overlap.csv").decode().splitlines())
    assert (row["role"], row["shared"]) == ("optimizing released SUPs (theirs)", "1")
    assert seen[0].left.endswith(row["examples"])


def test_written_back_it_holds_the_same_bits(run):
    given, back = (
        torch.load(run.folder / path, weights_only=True) for path in ("psmnet_tile32_norm002.pth", f"{FOLDER}/sup.pth")
    )
    assert back["train_step"] == given["train_step"] == 14000
    for view in ("perturb0_state_dict", "perturb1_state_dict"):
        assert torch.equal(back[view]["weights"], given[view]["weights"])


def test_one_that_is_not_there_is_named(run):
    refused = run.snakemake(f"{FOLDER}/sup.safetensors".replace("0.02", "0.01"), config=run.config)
    assert refused.returncode != 0
    assert "psmnet_tile32_norm001.pth" in refused.stdout
    assert "Traceback" not in refused.stdout
