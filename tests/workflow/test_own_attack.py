"""A user's attack is a source like ours, and is tracked like a user's network."""

import pandas as pd
import pytest

from tests.workflow.project import TABLE, Project

pytestmark = pytest.mark.workflow

ATTACK = """
from pathlib import Path
import torch

def optimize(network, training, validation, epsilon, size, seed, share=1.0):
    assert [Path(sample.left).name for sample in training.samples + validation.samples] == ["0.png", "1.png"] * 2
    scale = float(Path(__file__).with_name("scale.txt").read_text())
    network.predict(*training[0].views(network.device))
    return share * scale * epsilon * torch.randn(2, 3, *size, generator=torch.Generator().manual_seed(seed)).sign()
"""


def configure(project, **keys):
    source = {"attack": f"{project.places['code']}/attack.py:optimize", "seeds": [0, 1]} | keys
    project.more = {"sups": project.config()["sups"] | {"sources": {"ours": source}}}


@pytest.fixture
def project(tmp_path):
    project = Project(tmp_path)
    (project.path("code") / "attack.py").write_text(ATTACK)
    (project.path("code") / "scale.txt").write_text("1")
    configure(project)
    return project


def test_each_seed_is_a_row_and_only_what_the_attack_depends_on_repeats_it(project):
    project.make(TABLE, "results/tables/ranking.csv")
    table = pd.read_csv(project.folder / TABLE).query("source == 'own_ours' and reference == 'clean'")
    assert list(table["seed"]) == [0, 1]
    assert table["epe_mean"].nunique() == 2
    assert pd.read_csv(project.folder / "results/tables/ranking.csv")["white_box"].notna().all()
    assert "attack.py:optimize" in project.read("results/tables/transfer.md").decode()

    project.move("code")
    project.move("pairs")
    configure(project)
    assert "own_attack" not in project.plan(TABLE).rules
    for name, text in (("scale.txt", "0.5"), ("attack.py", ATTACK + "\n# edited")):
        file = project.path("code") / name
        before = file.read_text()
        file.write_text(text)
        assert project.plan(TABLE).rules["own_attack"] == 2
        file.write_text(before)
    configure(project, options={"share": 0.5})
    assert project.plan(TABLE).rules["own_attack"] == 2


def test_an_attack_never_receives_a_reported_pair(project):
    configure(project, validation={"dataset": "mine", "split": "test"})
    project.more["mode"] = "as_published"
    done = project.run("--dry-run", TABLE)
    assert done.returncode == 1
    assert "own_ours.validation: your attack would see pairs of the reported split mine/test" in done.stdout
