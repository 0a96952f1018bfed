"""The route of ``make released`` in a small version: from archives and weights on a local server to the table."""

import csv
import io
import zipfile

import py7zr
import pytest
import yaml

from supcore.cli.main import main as supcore
from supcore.workflow.launch.own_files import prepare
from tests.released import FILES, released_folders
from tests.unit.data.download.conftest import digest, server  # noqa: F401, a fixture
from tests.workflow.conftest import REPOSITORY, forked_snakemake

pytestmark = [pytest.mark.workflow, pytest.mark.real]

SCENES = ["delivery_area_1s", "terrace_2s"]
SMALL = {
    "weights_registry": "weights.yaml",
    "datasets": {
        "eth3d": {"splits": {"test": SCENES}, "image_size": [256, 448]},
        "middeval3": {"splits": {"scenes": ["Adirondack", "Teddy"]}},
    },
    "networks": {"raft_small": None, "nvresnet2d": None},
    "sups": {"sources": {"anynet_middeval3": None}},
}


def packed(folder, scenes, parent, *, truth, kind):
    """An archive in the layout on record: the ground truth of some scenes, or their other files."""
    stream = io.BytesIO()
    fast = {"filters": [{"id": py7zr.FILTER_LZMA2, "preset": 0}]} if kind is py7zr.SevenZipFile else {}
    with kind(stream, "w", **fast) as archive:
        for scene in scenes:
            for file in (folder / scene).iterdir():
                if (file.name in ("disp0GT.pfm", "mask0nocc.png")) == truth:
                    archive.write(file, f"{parent}{scene}/{file.name}")
    return stream.getvalue()


def publish(server, folder):  # noqa: F811
    """Write the shipped registry with addresses of the server. The dead ones and NVTiny's answer 404."""
    weights, frames = released_folders()
    registry = yaml.safe_load((REPOSITORY / "config/weights.yaml").read_text())
    for name, entry in registry["files"].items():
        known = {key: entry[key] for key in ("license", "sha256", "size") if key in entry}
        registry["files"][name] = known | {"url": f"{server.address}/{name}"}
    server.serve("/anynet_kitti2015_third_party_copy.tar", (weights / FILES["anynet"]).read_bytes())
    server.serve("/rtstereonet_third_party_copy.tar", (weights / FILES["rtstereonet"]).read_bytes())

    eth3d = (frames / "eth3d", [*SCENES, "forest_1s"])
    middeval3 = (frames / "MiddEval3/trainingQ", ["Adirondack", "Teddy"], "MiddEval3/trainingQ/")
    archives = {
        "two_view_training.7z": packed(*eth3d, "", truth=False, kind=py7zr.SevenZipFile),
        "two_view_training_gt.7z": packed(*eth3d, "parent/", truth=True, kind=py7zr.SevenZipFile),
        "MiddEval3-data-Q.zip": packed(*middeval3, truth=False, kind=zipfile.ZipFile),
        "MiddEval3-GT0-Q.zip": packed(*middeval3, truth=True, kind=zipfile.ZipFile),
    }
    for name, content in archives.items():
        server.serve(f"/{name}", content)
        registry["files"][name] |= {"sha256": digest(content), "size": len(content)}
    (folder / "weights.yaml").write_text(yaml.safe_dump(registry))


def test_a_new_user_gets_a_table_on_photographs_without_the_file_that_is_gone(server, tmp_path, monkeypatch):  # noqa: F811
    publish(server, tmp_path)
    (tmp_path / "small.yaml").write_text(yaml.safe_dump(SMALL))
    monkeypatch.chdir(tmp_path)
    files = ["released.yaml", *prepare("released", "", ""), "overlays/released/first.yaml", "small.yaml"]
    table = "results/released/tables/transfer.csv"
    command = ["run", table, "--cores", "2", "--configfile", *files]
    run = forked_snakemake(tmp_path, command, tmp_path / "output.txt", main=supcore)

    *_, heading, missing = run.stdout.splitlines()
    assert (run.returncode, heading) == (1, "Error: some results are missing:"), run.stdout[-3000:]
    assert missing.startswith("nvtiny/kitti_raw: ")
    assert ("(404" in missing, "save it as" in missing) == (True, True)
    assert "CC BY-NC-SA" in (tmp_path / "results/released/downloads/datasets/eth3d.json").read_text()

    with (tmp_path / table).open() as stream:
        rows = [row for row in csv.DictReader(stream) if row["reference"] == "ground_truth"]
    assert {(row["dataset"], row["n_images"]) for row in rows} == {("eth3d", "2")}
    assert all(float(row["bad1_mean"]) > float(row["d1_mean"]) for row in rows)
    d1 = {(row["target"], row["source"]): float(row["d1_mean"]) for row in rows}
    assert len(d1) == 2 * 4
    for target in ("anynet", "rtstereonet"):
        clean = d1[target, "none"]
        for source in ("rtstereonet_middeval3", "rtstereonet_kitti2015"):
            assert d1[target, source] - clean > 3 * max(d1[target, "noise"] - clean, 1)
