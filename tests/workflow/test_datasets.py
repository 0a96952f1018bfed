"""Data sets on disk, whatever their names: indexed with exclusions, resized or cut once, evaluated from the cache."""

import json
import os
import shutil

import numpy as np
import pandas as pd
import pytest

from supcore.data.image_io import read_image
from supcore.data.manifest import read_manifest
from tests.rehearsal.trees import write_kitti
from tests.workflow.conftest import REPOSITORY, Workspace

pytestmark = pytest.mark.workflow

DATA, RESULTS = "Daten für KITTI 右", "Ergebnisse ü 1"
MANIFEST = f"{RESULTS}/manifests/kitti/test.csv"
PERTURBED, CUT = (
    f"{RESULTS}/evaluations/{name}.csv" for name in ("kitti/psmnet/demo/perturbed", "cut/psmnet/demo/clean")
)

EVALUATED = {"split": "test", "weights": ["demo"]}


def write_pairs(root, frames):
    """KITTI 2015 with ground truth, in which the right view does not show everything."""
    write_kitti(root, frames, ("image_2", "image_3"), ("disp_occ_0", "disp_noc_0"), seed=0)


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    """A finished run in which working directory, data, exclusions, weights, registry and results have other letters."""
    workspace = Workspace(tmp_path_factory.mktemp("Läufe é 左"))
    write_pairs(workspace.folder / DATA, range(4))
    (workspace.folder / "keine Ä.txt").write_text("# nicht dieses\ntraining/image_2/000001_10.png\n")
    (workspace.folder / "Gewichte 重").mkdir()
    for name, source in (
        ("ß.safetensors", "resources/demo_weights/psmnet.safetensors"),
        ("ñ.yaml", "config/weights.yaml"),
    ):
        shutil.copy(REPOSITORY / source, workspace.folder / "Gewichte 重" / name)
    kitti = {"layout": "kitti2015", "root": DATA, "exclude": "keine Ä.txt", "splits": {"test": ":"}, "cache": True}
    workspace.config = workspace.changed_config(
        workers=1,
        despite_doubts=True,  # the one split is used for everything
        datasets__kitti=kitti | {"layout_options": {"visible": "disp_noc_0"}},
        datasets__cut=kitti | {"fit": "crop", "image_size": [64, 96]},
        networks__psmnet__weights={"demo": {"bundled": "Gewichte 重/ß.safetensors"}},
        weights_registry="Gewichte 重/ñ.yaml",
        pathvars={"results": RESULTS, "logs": "Protokolle ü", "benchmarks": "Zeiten ü"},
        sups__training={"dataset": "kitti", "split": "test"},
        sups__validation={"dataset": "kitti", "split": "test"},
        sups__steps=1,
        evaluation={"metrics": ["bad2"], "datasets": dict.fromkeys(("kitti", "cut"), EVALUATED)},
    )
    workspace.said = workspace.make(PERTURBED, CUT, config=workspace.config)
    return workspace


def test_pairs_are_indexed_without_those_left_out(run):
    assert f"{DATA}: 4 pairs found, the complete dataset has 200" in run.said
    pairs = json.loads(run.read(MANIFEST.replace(".csv", ".json")))["settings"]["pairs"]
    assert pairs == {"found": 4, "expected": 200, "excluded": 1, "in_split": 3}
    listed = [sample.left for sample in read_manifest(run.folder / MANIFEST)]
    assert [path[-13:-7] for path in listed] == ["000000", "000002", "000003"]
    assert listed[0].endswith(f"{DATA}/training/image_2/000000_10.png")


def test_the_cache_has_them_resized_or_cut(run):
    resized, cut = (np.load(run.folder / RESULTS / f"cache/{name}/test/left.npy") for name in ("kitti", "cut"))
    assert (resized.shape, cut.shape) == ((3, 3, 64, 128), (3, 3, 64, 96))
    whole = read_image(run.folder / DATA / "training/image_2/000000_10.png").transpose(2, 0, 1)
    assert np.array_equal(cut[0], whole[:, :64, :96])
    assert not np.array_equal(resized[0, ..., :96], cut[0])


def test_a_split_that_lacks_a_frame_stops_the_run_before_its_first_job(workspace):
    write_pairs(workspace.folder / "kitti", range(1))
    kitti = {"layout": "kitti2015", "root": "kitti", "splits": {"test": ["000007_10"]}}
    config = workspace.changed_config(datasets__kitti=kitti, evaluation__datasets__kitti=EVALUATED)
    refused = workspace.snakemake(config=config)
    assert refused.returncode != 0
    assert "frame '000007_10' matches 0 pairs" in refused.stdout
    assert not list(workspace.folder.glob("logs/*"))


def test_occluded_pixels_and_further_metrics_stand_in_the_records(run):
    found = pd.read_csv(run.folder / PERTURBED)
    valid = found.groupby("reference")["n_valid"].mean()
    assert valid["clean"] == valid["ground_truth"] == 64 * 128
    assert valid["ground_truth_visible"] + valid["ground_truth_occluded"] == 64 * 128
    assert 0 < valid["ground_truth_occluded"] < 64 * 32
    assert found["bad2"].between(0, 100).all()


def test_a_manifest_follows_the_pairs_on_disk_and_the_list_of_those_left_out(run):
    def rules():
        return run.plan(MANIFEST, config=run.config).rules

    assert rules() == {}
    write_pairs(run.folder / DATA, [4])
    assert rules() == {"index_dataset": 1}
    for path in (run.folder / DATA).rglob("000004_*.png"):
        path.unlink()
    assert rules() == {}
    (run.folder / "keine Ä.txt").write_text("")
    os.utime(run.folder / "keine Ä.txt", (0, 0))  # an older list in the place of this one
    assert rules() == {"index_dataset": 1}
