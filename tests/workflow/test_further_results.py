"""The snippets of ``docs/how-to/compare.md`` add their results to a finished run of the template, on a miniature."""

import re

import numpy as np
import pandas as pd
import pytest
import yaml

from supcore.data.image_io import write_image
from supcore.data.synthetic import render_scene
from tests.docs.blocks import blocks
from tests.rehearsal.trees import write_kitti, write_pfm
from tests.workflow.conftest import forked_snakemake, supcore
from tests.workflow.test_compare import write_template

pytestmark = [pytest.mark.workflow, pytest.mark.promise]

MINIATURE = yaml.safe_load("""
image_size: [64, 128]
datasets: {kitti_full: {image_size: [72, 160]}, eth3d: {image_size: [64, 96]}}
networks:
  psmnet: null
  deeppruner: null
  aanet: null
  blind: {architecture: "mine.py:build", weights: mine.pth, target_only: true}
sups: {steps: 2, crop_size: [64, 64], sizes: [tile16]}
studies: {per_image: {steps: 2}}
""")


def write_eth3d(folder):
    """Write one scene in the layout of ETH3D."""
    scene = render_scene("things", image_size=(72, 112), seed=0, index=0)
    write_pfm(folder / "disp0GT.pfm", scene.disparity)
    write_image(folder / "im0.png", scene.left)
    write_image(folder / "im1.png", scene.right)
    write_image(folder / "mask0nocc.png", np.full(scene.disparity.shape, 255, np.uint8))


def test_the_snippets_add_two_datasets_corruptions_and_per_image_attacks(tmp_path):
    write_template(tmp_path, ("# ours:", "ours:"))
    write_kitti(
        tmp_path / "data/kitti2015", (0, 152, 160), ("image_2", "image_3"), ("disp_occ_0", "disp_noc_0"), seed=0
    )
    write_eth3d(tmp_path / "data/eth3d/forest_1s")
    files = ["compare.yaml"]
    for block in blocks("yaml"):
        if block.page == "docs/how-to/compare.md" and block.base == ["examples/compare.yaml"]:
            files.append(f"line{block.line}.yaml")
            (tmp_path / files[-1]).write_text(block.code)
    (tmp_path / "small.yaml").write_text(yaml.safe_dump(MINIATURE))

    targets = [f"results/tables/{name}.tex" for name in ("ranking", "corruptions", "per_image")]
    done = forked_snakemake(
        tmp_path, ["run", *targets, "--cores", "1", "--configfile", *files, "small.yaml"], main=supcore
    )
    assert done.returncode == 0, done.stdout[-3000:]

    tables = tmp_path / "results/tables"
    ranking = pd.read_csv(tables / "ranking.csv").query("metric == 'd1'")
    assert sorted(ranking["dataset"]) == sorted(2 * ["kitti2015", "kitti_full", "eth3d"])
    assert pd.read_csv(tables / "corruptions.csv")["corruption"].nunique() > 3
    per_image = pd.read_csv(tables / "per_image.csv")
    assert (set(per_image["source"]), set(per_image["target"])) == ({"ours"}, {"ours", "blind"})
    for file in tables.glob("*.tex"):
        captions = re.findall(r"\\caption\{(.*)\}", file.read_text())
        assert 0 < max(len(caption.split()) for caption in captions) <= 60, file.name
    assert "KITTI 2015 at full resolution, cropped to 72 × 160 pixels" in (tables / "ranking.md").read_text()
