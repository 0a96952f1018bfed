"""A run that needs no attack: rig faults of a network without gradients, on pairs with and without ground truth."""

import numpy as np
import pandas as pd
import pytest

from supcore.data.image_io import read_image, write_disparity, write_image
from supcore.data.synthetic.surfaces import photograph_file
from tests.workflow.project import Project, jobs

pytestmark = [pytest.mark.workflow, pytest.mark.promise]


class WithoutSups(Project):
    has_truth = False

    def config(self):
        config = super().config()
        del config["sups"]
        config["networks"]["own"]["target_only"] = True
        if not self.has_truth:
            del config["datasets"]["mine"]["layout_options"]
        return config


def test_rig_faults_need_neither_a_sup_nor_ground_truth(tmp_path):
    project = WithoutSups(tmp_path)
    project.more = {"studies": {"corruptions": {"datasets": ["mine"], "corruptions": ["rig_blur"]}}}
    said = project.make()
    assert "train_sup" not in jobs(said)
    assert b"tables/rig_tolerance.md" in project.read("results/index.json")  # `supcore run` prints this table

    (row,) = pd.read_csv(tmp_path / "results/tables/rig_tolerance.csv").itertuples()
    assert row.reference == "clean"
    assert pd.isna(row.d1)
    page = project.read("results/index.html").decode()
    assert "Tolerance of simulated faults" in page
    for text in (page, *(file.read_text() for file in (tmp_path / "results/tables").glob("*.md"))):
        assert "ground truth" not in text


def test_a_run_without_sups_and_studies_reports_the_clean_error(tmp_path):
    project = WithoutSups(tmp_path)
    project.has_truth = True
    project.make()
    table = pd.read_csv(tmp_path / "results/tables/transfer.csv").query("reference == 'ground_truth'")
    assert table["source"].tolist() == ["none"]
    for file in ("tables/transfer.md", "index.html"):
        assert f"{table['epe_mean'].item():.2f}" in project.read(f"results/{file}").decode()


def test_frames_of_a_video_get_no_confidence_interval(tmp_path):
    project = WithoutSups(tmp_path)
    project.has_truth = True
    project.state["test_frames"] = ":"
    scene = read_image(photograph_file("motorcycle_left.png"))[100:250]
    for number in range(10):  # a camera that pans
        left, right = (scene[:, 10 * number + shift :][:, :200].copy() for shift in (0, 20))
        write_image(tmp_path / f"pairs/left/{number}.png", left)
        write_image(tmp_path / f"pairs/right/{number}.png", right)
        write_disparity(tmp_path / f"pairs/disparity/{number}.png", np.full((150, 200), 20, np.float32))
    project.make("results/tables/transfer.csv")
    (row,) = pd.read_csv(tmp_path / "results/tables/transfer.csv").query("reference == 'ground_truth'").itertuples()
    assert row.n_images == 10
    assert pd.isna(row.epe_ci_low)
