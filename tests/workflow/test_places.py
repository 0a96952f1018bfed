"""The workflow runs from any folder, as a module of another one, from a snapshot, and as ``supcore init`` says."""

import csv
import shutil
import subprocess

import pytest
import yaml

from supcore.cli.main import main as supcore
from tests.workflow.conftest import REPOSITORY, SMOKE, Plan, Workspace, copy_repository, forked_snakemake

pytestmark = pytest.mark.workflow

RECORDS = "results/evaluations/synthetic_driving/psmnet/demo/perturbed.csv"
MODULE = """
configfile: "mine.yaml"

module sup:
    snakefile:
        "{snakefile}"
    config:
        config
    {more}

use rule * from sup
"""


@pytest.fixture
def elsewhere(tmp_path):
    """A working directory with a configuration, inside a repository that is not the workflow's."""
    subprocess.run(["git", "init", "--quiet", tmp_path], check=True)
    shutil.copy(SMOKE, tmp_path / "mine.yaml")
    return Workspace(tmp_path)


def git(folder, *arguments):
    command = ["git", "-C", folder, "-c", "user.name=tests", "-c", "user.email=tests@localhost", *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout.strip()


@pytest.mark.promise
def test_a_module_from_a_snapshot_gives_the_same_bytes_on_one_core(elsewhere, smoke, tmp_path_factory):
    """The snapshot is the workflow as it is now, in a repository of its own. All files go below the prefix."""
    snapshot = tmp_path_factory.mktemp("snapshot")
    copy_repository(snapshot)
    git(snapshot, "init", "--quiet", "--initial-branch=main")
    git(snapshot, "add", ".")
    git(snapshot, "commit", "--quiet", "-m", "now")
    module = MODULE.format(snakefile=f"git+file://{snapshot}/Snakefile@main", more='prefix: "sup"')
    (elsewhere.folder / "Snakefile").write_text(module)
    finished = forked_snakemake(elsewhere.folder, ["--cores", "1", f"sup/{RECORDS}"])
    assert finished.returncode == 0, finished.stdout[-4000:]
    assert elsewhere.read(f"sup/{RECORDS}") == smoke.read(RECORDS)
    assert not (elsewhere.folder / "results").exists()
    # The record of a commit is that of the code, not of the repository around the working directory.
    provenance = elsewhere.read(f"sup/{RECORDS}".replace(".csv", ".json")).decode()
    assert git(REPOSITORY, "rev-parse", "HEAD") in provenance


def test_the_demo_is_planned_from_a_folder_without_any_file(elsewhere):
    planned = forked_snakemake(elsewhere.folder, ["--snakefile", str(REPOSITORY / "Snakefile"), "--dry-run"])
    assert Plan(planned.stdout).rules["train_sup"] == 20


def test_the_first_batch_leaves_out_the_last_pages(elsewhere):
    command = ["run", "--dry-run", "--quiet", "host", "--batch", "all=1/3"]
    rules = Plan(forked_snakemake(elsewhere.folder, command, main=supcore).stdout).rules
    assert rules["train_sup"] == 20
    assert "landing_page" not in rules


def test_the_snakefile_of_the_catalogue_plans_the_same(elsewhere):
    """Deployed as snakedeploy does it: a module in the folder ``workflow``, without a target."""
    (elsewhere.folder / "workflow").mkdir()
    deployed = MODULE.format(snakefile=REPOSITORY / "workflow/Snakefile", more="")
    (elsewhere.folder / "workflow/Snakefile").write_text(deployed)
    found = Plan(forked_snakemake(elsewhere.folder, ["--dry-run"]).stdout).rules
    assert found["all"] == 1
    assert found == elsewhere.plan(config="mine.yaml").rules


# In fewer and smaller steps.
FEW = {"train": 2, "validation": 1, "test": 1, "sups": {"count": 2}}
SMALLER = {
    "own-pairs": {"sups": {"steps": 1, "sources": {"each_network_scene_stripes": None}}},
    "own-network": {
        "datasets": {"synthetic_driving": {"splits": FEW}, "synthetic_things": {"splits": FEW}},
        "sups": {"steps": 1, "sources": dict.fromkeys(["psmnet_scene_stripes", "mine_scene_stripes"])},
    },
}


@pytest.mark.slow
@pytest.mark.parametrize("template", SMALLER)
def test_the_command_that_init_names_makes_a_table(workspace, template):
    (workspace.folder / "smaller.yaml").write_text(yaml.safe_dump(SMALLER[template]))
    made = forked_snakemake(workspace.folder, ["init", template], main=supcore)
    command = made.stdout.splitlines()[-1].partition("supcore ")[2].split()
    done = forked_snakemake(workspace.folder, [*command, "smaller.yaml", "--cores", "2"], main=supcore)
    assert done.returncode == 0, done.stdout[-4000:]
    (table,) = workspace.folder.glob("results/**/tables/transfer.csv")
    sources = {row["source"] for row in csv.DictReader(table.read_text().splitlines())}
    assert sources > {"none", "noise"}
