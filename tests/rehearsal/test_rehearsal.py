"""Every configuration of the paper runs from start to end: part of its grid on miniatures of its data and releases."""

import json
import re

import pandas as pd
import pytest

from supcore.data.manifest import read_manifest
from tests.configurations import merged
from tests.rehearsal.overlay import FAMILIES, miniature, part
from tests.rehearsal.rehearse import CONFIGURATIONS, OVERLAYS, PAPER, WITHOUT_DRIVE, prepared, rehearse
from tests.rehearsal.trees import DRIVES, FRAMES_2012, FRAMES_2015
from tests.workflow.conftest import REPOSITORY, Workspace

pytestmark = pytest.mark.workflow

PAIRS = sum(DRIVES.values())
_LIST = (REPOSITORY / "resources/exclusions/kitti_raw_benchmark_drives.txt").read_text()
LEFT_OUT = sum(count for drive, count in DRIVES.items() if f"{drive}_sync" in _LIST)


@pytest.fixture(scope="module")
def workspace(tmp_path_factory):
    """Runs a configuration when ``workspace.check`` asks for it; most take the SUPs of the first, the paper."""
    workspace = Workspace(tmp_path_factory.mktemp("rehearsal"))
    with prepared(workspace.folder, in_part=True) as runs:

        def check(name):
            problems, _ = rehearse(workspace, name, runs[name], 2)
            assert not problems, "\n".join([*problems, log(name)[-4000:]])

        def log(name):
            return (workspace.folder / f"{name}.log").read_text()

        workspace.check, workspace.log = check, log
        yield workspace


def frames(workspace, manifest):
    """Numbers of the frames in a manifest."""
    return [int(pair.left[-13:-7]) for pair in read_manifest(workspace.folder / manifest)]


@pytest.mark.slow
def test_the_paper_runs_to_its_end_and_explains_every_published_number(workspace):
    workspace.check("paper")
    assert frames(workspace, "results/manifests/kitti2015/validation.csv") == [f for f in FRAMES_2015 if f >= 160]
    drives = read_manifest(workspace.folder / "results/manifests/kitti_raw/train.csv")
    assert len(drives) == PAIRS
    assert all("_sync/image_02/" in pair.left for pair in drives)


@pytest.mark.slow
@pytest.mark.parametrize("name", CONFIGURATIONS[1:])
def test_what_goes_on_top_of_it_does_so_too(workspace, name):
    if not (workspace.folder / "paper.log").exists():
        workspace.check("paper")
    workspace.check(name)
    optimized = set(re.findall(r"rule train_sup:\n.+\n    output: \S*/sups/(\w+)/", workspace.log(name)))
    if name == "training":  # which trains AANet not anew, and takes its SUPs from the paper's run
        assert optimized == set(FAMILIES) - {"aanet"}
        assert frames(workspace, "results/manifests/kitti2015/train.csv") == [f for f in FRAMES_2015 if f < 160]
        assert frames(workspace, "results/manifests/kitti2012/all.csv") == list(FRAMES_2012)
    if name == "fast":
        made = json.loads(
            (workspace.folder / "results/fast/sups/psmnet/kitti15/tile64_eps0.02/seed0/sup.json").read_text()
        )
        assert made["settings"]["params"]["attack"]["step_rule"] == "spectral"
    if name == "upstream":
        table = pd.read_csv(workspace.folder / "results/without_drive/tables/transfer.csv")
        assert set(table["target"]) == {"psmnet", "aanet"}
    if name == "leakage_free":
        folder = "results/leakage_free/manifests"
        selection = [f for f in FRAMES_2015 if 120 <= f < 160]
        assert frames(workspace, f"{folder}/kitti2015/selection.csv") == selection
        assert 0 < LEFT_OUT < PAIRS
        assert len(read_manifest(workspace.folder / folder / "kitti_raw/train.csv")) == PAIRS - LEFT_OUT
    if name == "released_sups":
        rows = pd.read_csv(workspace.folder / "results/released_sups/tables/paper_comparison.csv")
        assert (rows["ours"].notna() & (rows["source"] == "aanet") & (rows["epsilon"] == 0.02)).any()
        assert not optimized


@pytest.mark.promise
def test_without_the_drive_a_run_names_the_overlay_that_avoids_it_before_any_attack(workspace):
    whole_paper = workspace.folder / "whole_paper.yaml"
    class_maps = {"segmentation": f"./{WITHOUT_DRIVE['downloads']}/kitti_segmentation/pred_{{frame}}.npy"}
    datasets = {"datasets": {"kitti2015_classes": {"layout_options": class_maps}}}
    unused = {"pathvars": {"results": "results/refused"}}  # other tests may have filled the usual folder
    whole_paper.write_text(json.dumps(miniature(merged([PAPER])) | WITHOUT_DRIVE | datasets | unused))
    refused = workspace.snakemake("results/tables/transfer.csv", config=[PAPER, whole_paper])
    assert refused.returncode != 0
    remedy = "to go on without it, add config/overlays/paper/upstream.yaml to --configfile"
    assert re.match(rf"Error: psmnet.*404.*{remedy}", refused.stdout.splitlines()[-1]), refused.stdout[-3000:]
    assert not list(workspace.folder.glob("results/refused/sups/*"))


@pytest.mark.promise
def test_the_quick_route_without_the_drive_gives_the_transfer_table_and_marks_other_weights(workspace):
    files = [PAPER, OVERLAYS / "upstream.yaml", OVERLAYS / "fast.yaml"]
    small = workspace.folder / "quick_route.yaml"
    small.write_text(json.dumps(miniature(merged(files)) | WITHOUT_DRIVE))
    config = part(merged([*files, small]))
    config["sups"]["sources"] = {"psmnet": {}}
    config["evaluation"]["datasets"]["kitti2015"]["networks"] = ["psmnet"]
    config["studies"] = {}
    small.write_text(json.dumps(config))
    tables = workspace.folder / "results/without_drive/tables"
    workspace.make("results/without_drive/tables/paper_comparison.csv", config=small)

    has_published = pd.read_csv(tables / "transfer.csv").groupby("dataset")["published_d1"].count() > 0
    assert has_published.to_dict() == {"flyingthings3d": False, "kitti2015": True}
    assert "psmnet on flyingthings3d has other weights than the paper's" in (tables / "transfer.md").read_text()
    compared = pd.read_csv(tables / "paper_comparison.csv").dropna(subset="ours")
    is_marked = compared["reason"].str.contains("retrained")
    assert is_marked.equals(compared["dataset"] == "flyingthings3d")
    assert is_marked.any()
