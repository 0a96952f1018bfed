"""A run that needs no attack: rig faults of a network without gradients, on pairs with and without ground truth."""

import pandas as pd
import pytest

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
