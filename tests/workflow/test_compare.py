"""The template compare, edited as its comments say, on a miniature KITTI and on files in the authors' formats."""

import re

import pandas as pd
import pytest
import torch
import yaml

from supcore.utils.files.yaml_files import read_yaml
from supcore.workflow.config.configuration import read_plan
from tests.configurations import REPOSITORY
from tests.rehearsal.overlay import OPTIONS
from tests.rehearsal.releases import write_registry, write_releases
from tests.rehearsal.trees import write_kitti
from tests.unit.data.download.conftest import server  # noqa: F401
from tests.workflow.conftest import Plan, forked_snakemake, supcore
from tests.workflow.test_loading import MODULE

pytestmark = [pytest.mark.workflow, pytest.mark.promise]

AUTHORS_FILES = {
    "psmnet": "psmnet_upstream_KITTI2015.tar",
    "deeppruner": "deeppruner_upstream_best_kitti.tar",
    "aanet": "aanet_upstream_kitti15.pth",
}
MINIATURE = {
    "image_size": [64, 128],
    "weights_registry": "weights.yaml",
    "networks": {network: {"options": OPTIONS[network]} for network in AUTHORS_FILES},
    "sups": {"steps": 2, "checkpoint_every": 1, "crop_size": [64, 64], "sizes": ["tile16"]},
    "scenes": "featured",
}

DETACHED = """

def detached():
    module, options = build()
    module.forward = torch.no_grad()(module.forward)
    return module, options
"""


def write_template(folder, *edits):
    """Run ``supcore init compare`` next to a user's network, and replace some text in the template."""
    assert forked_snakemake(folder, ["init", "compare"], main=supcore).returncode == 0
    text = (folder / "compare.yaml").read_text()
    for old, new in edits:
        assert text.count(old) == 1
        text = text.replace(old, new)
    (folder / "compare.yaml").write_text(text)
    (folder / "mine.py").write_text(MODULE)
    torch.save({"sharpness": torch.tensor(500.0)}, folder / "mine.pth")


def test_it_makes_the_table_from_the_authors_files_and_completes_it_after_a_failed_download(tmp_path, server):  # noqa: F811
    write_template(tmp_path, ("root: data/kitti2015", "root: kitti"), ("# ours:", "ours:"))
    (tmp_path / "small.yaml").write_text(yaml.safe_dump(MINIATURE))
    write_kitti(tmp_path / "kitti", (0, 1, 152, 160, 161), ("image_2", "image_3"), ("disp_occ_0", "disp_noc_0"), seed=0)
    releases = tmp_path / "releases"
    write_releases(releases)
    write_registry(tmp_path / "weights.yaml", releases, server.address, dead_drive=True)
    for network in ("psmnet", "aanet"):
        server.serve(f"/{AUTHORS_FILES[network]}", (releases / AUTHORS_FILES[network]).read_bytes())
    arguments = ["--cores", "1", "--configfile", "compare.yaml", "small.yaml"]
    table = tmp_path / "results/tables/transfer.csv"

    # DeepPruner's file cannot be downloaded.
    done = forked_snakemake(tmp_path, ["run", "results/tables/transfer.csv", *arguments], main=supcore)
    assert done.returncode != 0
    assert "github.com/uber-research/DeepPruner" in done.stdout
    assert f"downloads/{AUTHORS_FILES['deeppruner']}" in done.stdout
    assert set(pd.read_csv(table)["target"]) == {"psmnet", "aanet", "ours"}, done.stdout[-3000:]
    assert {path for path, _ in server.requests if "/gone/" in path} == {"/gone/pretrained_deeppruner.zip"}

    # The user saves it where the message says, and plain Snakemake makes the rest.
    (releases / AUTHORS_FILES["deeppruner"]).rename(tmp_path / "downloads" / AUTHORS_FILES["deeppruner"])
    done = forked_snakemake(tmp_path, ["--snakefile", str(REPOSITORY / "Snakefile"), *arguments])
    assert done.returncode == 0, done.stdout[-3000:]
    assert Plan(done.stdout).rules["train_sup"] == 2
    rows = pd.read_csv(table).query("reference == 'ground_truth'")
    networks = [*AUTHORS_FILES, "ours"]
    sources = ["none", "noise", "horizontal_stripes", *networks]
    assert sorted(zip(rows["source"], rows["target"], strict=True)) == sorted(
        [(source, target) for source in sources for target in networks]
        + [(f"{network}_{kind}", network) for network in networks for kind in ("stripes", "tall", "scene_stripes")]
    )
    assert set(rows["n_images"]) == {2}
    history = pd.read_csv(tmp_path / "results/sups/ours/own/tile16_eps0.02/seed0/history.csv")
    assert history[["step", "round", "start"]].to_numpy().tolist() == [[2, 1, 1]]
    for name in ("tables/transfer.tex", "tables/transfer.md", "index.html", "leaderboard.html"):
        text = re.sub(r'src="data:[^"]*"', "", (tmp_path / "results" / name).read_text())
        assert "ours" in text
        assert not re.search(r"\bbuild\b", text)
    assert (tmp_path / "results/figures/transfer_heatmap_ground_truth.pdf").is_file()


def test_a_network_without_gradients_keeps_its_column_and_its_stripes_but_fails_the_run(tmp_path):
    write_template(tmp_path)
    (tmp_path / "mine.py").write_text(MODULE + DETACHED)
    config = read_yaml(tmp_path / "compare.yaml")
    splits = {"train": ":2", "validation": "2:3", "test": "3:"}
    config["datasets"] = {"kitti2015": {"layout": "pairs", "root": "resources/streets", "splits": splits}}
    config["image_size"] = [64, 128]
    config["networks"] = {
        "frozen": {"architecture": "mine.py:detached", "weights": "mine.pth"},
        "ours": {"architecture": "mine.py:build", "weights": "mine.pth"},
    }
    config["sups"] |= {"steps": 2, "sizes": ["tile16"]}
    config["sups"]["sources"]["again"] = {"network": "frozen"}
    (tmp_path / "compare.yaml").write_text(yaml.safe_dump(config))

    arguments = ["run", "results/tables/transfer.csv", "--cores", "1", "--configfile", "compare.yaml"]
    done = forked_snakemake(tmp_path, arguments, main=supcore)
    assert done.returncode != 0
    assert re.search(r"config key networks\.frozen: .* set target_only: true", done.stdout.strip().splitlines()[-1])
    rows = pd.read_csv(tmp_path / "results/tables/transfer.csv")
    sources = rows.groupby("target")["source"].apply(set)
    common = {"none", "noise", "horizontal_stripes", "ours"}
    assert sources["frozen"] == {*common, "frozen_stripes", "frozen_scene_stripes"}
    assert sources["ours"] == {*common, "ours_stripes", "ours_scene_stripes", "ours_tall"}


@pytest.mark.parametrize(
    ("old", "new", "sups"),
    [
        ("# raft_stereo:", "raft_stereo:", 4),
        ("  aanet: {weights: kitti15}\n", "", 2),
        ("epsilons: [0.02]", "epsilons: [0.02, 0.01, 0.005, 0.002]", 12),
        ("  seeds: [0]", "  seeds: [0, 1, 2]", 9),
        ("mode: corrected", "mode: as_published", 3),
        ("device: auto", "device: cuda", 3),
        ("# precision: auto", "precision: auto", 3),
        ("threads: 1", "threads: 4", 3),
    ],
)
def test_each_variant_in_its_comments_takes_one_line(tmp_path, old, new, sups):
    write_template(tmp_path, (old, new))
    plan = read_plan(read_yaml(tmp_path / "compare.yaml"))
    assert len([sup for sup in plan.all_sups if sup["source"] in plan.networks]) == sups
    assert {plan.source(network).selection for network in plan.networks} == {"best"}
    arguments = ["run", "-n", "--cores", "4", "--configfile", "compare.yaml", "--quiet", "host"]
    if "cuda" in new:
        assert Plan(forked_snakemake(tmp_path, arguments, main=supcore).stdout).rules["train_sup"] == 2 * sups
