"""Users' rules with a stamp, combined with other features of Snakemake."""

import os
import shutil
import time

import pytest

from tests.workflow.conftest import REPOSITORY
from tests.workflow.project import SUP, TABLE, Project, jobs, optimized

pytestmark = [pytest.mark.workflow, pytest.mark.promise]

OURS = f'include: "{REPOSITORY}/Snakefile"\n'
SCRIPT = """
from pathlib import Path
from supcore.workflow.jobs.job import job

with job(snakemake):
    output = Path(snakemake.output[0])
    if output.name == "folder":
        output.mkdir()
        output /= "file"
    output.write_text(f"{snakemake.params.value} {Path(snakemake.input.text).read_text()}")
"""


def rule(name, text, output, value=1):
    return f"""
rule {name}:
    input: text={text}, stamp=stamp()
    output: {output}
    log: "{name}.log"
    params: value={value}
    script: "write.py"
"""


@pytest.fixture
def project(tmp_path):
    (tmp_path / "write.py").write_text(SCRIPT)
    (tmp_path / "raw").write_text("raw")
    return Project(tmp_path)


def test_a_temporary_output_is_made_once(project):
    for value in (1, 2):
        snakefile = OURS + rule("a", '"raw"', 'temp("a.txt")', value) + rule("b", '"a.txt"', '"b.txt"')
        project.make("b.txt", snakefile=snakefile)
    assert (project.read("b.txt"), project.plan("b.txt", snakefile=snakefile).rules) == (b"1 2 raw", {})


def test_a_stale_result_whose_input_is_gone_is_not_accepted(project):
    top = 'rule top:\n    input: "a.txt"\n'
    project.make("top", snakefile=OURS + rule("a", '"raw"', '"a.txt"') + top)
    (project.folder / "raw").unlink()
    refused = project.run("top", snakefile=OURS + rule("a", '"raw"', '"a.txt"', 2) + top)
    assert (refused.returncode, "raw: is missing, but a.txt" in refused.stdout) == (1, True)


def test_a_stale_folder_is_made_again_whatever_its_time_stamp(project):
    project.make("folder", snakefile=OURS + rule("a", '"raw"', 'directory("folder")'))
    os.utime(project.folder / "folder", (0, time.time() - 100))
    shutil.rmtree(project.folder / ".snakemake")
    project.make("folder", snakefile=OURS + rule("a", '"raw"', 'directory("folder")', 2))
    assert project.read("folder/file") == b"2 raw"


def test_inputs_that_a_checkpoint_chooses(project):
    choice = 'checkpoint choose:\n    output: touch("chosen")\n'
    chosen = 'lambda wc: checkpoints.choose.get() and "raw"'
    for value in (1, 2):
        snakefile = OURS + choice + rule("a", chosen, '"a.txt"', value)
        project.make("a.txt", snakefile=snakefile)
        assert project.read("a.txt") == f"{value} raw".encode()
    said = project.make("a.txt", snakefile=snakefile)
    assert jobs(said) == [], said


def test_a_cluster_job_runs_no_other_job_of_its_rule(project):
    project.change(epsilons=(0.02, 0.05))
    project.more = {"sups": project.config()["sups"] | {"further_steps": 1}}
    project.make(TABLE)
    project.delete("sups/own/mine/tile16_eps0.05", "sups/own/mine/tile16_eps0.02/seed0/history.csv")
    os.utime(project.folder / SUP, (0, 0))
    target = "train_sup:source=own,weights=mine,size=tile16,epsilon=0.05,seed=0"
    said = project.make("--target-jobs", target, "--allowed-rules", "train_sup", "--force", "--mode", "remote")
    assert optimized(said) == {0.05}
