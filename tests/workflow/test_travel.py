"""Finished work outlasts absent files, other machines, mistakes and other runs."""

import json
import re
import shutil

import pandas as pd
import pytest
import yaml

from tests.workflow.conftest import REPOSITORY, forked_snakemake, supcore
from tests.workflow.project import MODULE, SUP, TABLE, Project, jobs, optimized

pytestmark = [pytest.mark.workflow, pytest.mark.promise]

WEIGHTS = "results/weights/own/mine.safetensors"
EVALUATION = "results/evaluations/mine/own/mine"
ERRORS = f"{EVALUATION}/perturbed.csv"


@pytest.fixture(scope="module")
def finished(tmp_path_factory):
    project = Project(tmp_path_factory.mktemp("finished"))
    project.train_in_two_stages()
    project.make(TABLE)
    return project.folder


@pytest.fixture
def project(finished, tmp_path):
    project = Project(shutil.copytree(finished, tmp_path / "project", ignore=shutil.ignore_patterns(".snakemake")))
    project.train_in_two_stages()
    return project


@pytest.mark.parametrize("absent", [["weights/*/*.safetensors", "**/*.npy"], ["weights", "sups", "manifests"]])
def test_absent_files_are_not_made_again_unless_what_made_them_has_changed(project, absent):
    table = project.read(TABLE)
    project.delete(*absent, "tables/transfer.csv")
    project.train_in_two_stages(first_rate=0.01)
    assert project.plan(TABLE).rules["train_stereo"] == 2
    project.train_in_two_stages()
    project.change(training_image=1)
    assert project.plan(TABLE).rules["train_stereo"] == 2
    project.change(training_image=0)
    shutil.rmtree(project.path("pairs"))
    assert jobs(project.make(TABLE)) == ["study_table"]
    assert project.read(TABLE) == table


def test_the_plan_warns_of_absent_work_that_a_new_job_needs(project):
    project.delete("weights/own/mine.*")
    project.change(epsilons=(0.02, 0.05))
    said = project.plan(TABLE).text
    assert "1 finished training run will be recomputed." in said
    assert "1 finished SUP will be recomputed if upstream jobs change the inputs" in said


def test_another_processor_measures_only_new_cells(project):
    rows = project.read(TABLE).splitlines()
    record = project.folder / EVALUATION / "perturbed.json"
    record.write_text(re.sub('"processor": "[^"]+"', '"processor": "the first"', record.read_text()))
    project.delete("**/*.npy", "cells", "weights/own/halfway.*", "manifests")
    project.rounding = 1e-4
    project.change(epsilons=(0.02, 0.05))
    said = project.make(TABLE)
    assert jobs(said) == ["evaluate_perturbed", "index_dataset", "index_dataset", "study_table", "train_sup"]
    assert set(rows) < set(project.read(TABLE).splitlines())
    devices = json.loads(record.read_text())["settings"]["measured_on"]
    of_the_first = {name for name, device in devices.items() if device["processor"] == "the first"}
    assert (len(devices), of_the_first) == (4, {"own/tile16_eps0.02/seed0", "noise/tile16_eps0.02/seed0"})
    assert project.plan(TABLE).rules == {}


def test_a_training_comes_back_after_a_file_was_tried_in_its_place(project):
    before = project.read(WEIGHTS)
    project.delete("weights/own/halfway.*")
    project.more = {}
    assert "1 finished training run will be recomputed" in project.make(WEIGHTS)
    project.train_in_two_stages()
    assert project.plan(TABLE).rules == {}
    assert project.read(WEIGHTS) != before
    assert jobs(project.make(TABLE)) == []
    assert project.read(WEIGHTS) == before
    assert (project.folder / WEIGHTS).with_suffix(".csv").exists()


def test_a_failed_job_leaves_the_finished_result(project):
    results = [SUP, f"{EVALUATION}/clean.csv"]
    before = list(map(project.read, results))
    shutil.rmtree(project.path("pairs"))
    assert project.run(*results, "--force", "--keep-going", snakefile=MODULE).returncode != 0
    assert list(map(project.read, results)) == before
    assert project.plan(TABLE).rules == {}


def test_a_file_that_comes_out_differently_stops_the_run(tmp_path):
    project = Project(tmp_path)
    project.make(SUP)
    record = tmp_path / SUP.replace("safetensors", "json")
    content = json.loads(record.read_text())
    content["fingerprint"]["inputs"]["weights"] = ["as converted by another version"]
    record.write_text(json.dumps(content))
    project.delete("weights")
    stopped = project.run(SUP, WEIGHTS)
    assert (stopped.returncode, f"differs from the file that {SUP}" in stopped.stdout) == (1, True)
    assert optimized(project.make(SUP))


def test_a_sup_that_another_run_has_replaced_is_not_measured(project):
    other_run = f'onstart:\n    shell("echo >> {SUP}")\n'
    stopped = project.run(ERRORS, "--force", snakefile=MODULE + other_run)
    assert (stopped.returncode, f"{SUP}: has changed since this run was planned" in stopped.stdout) == (1, True)


def test_a_rule_without_a_stamp_gets_its_absent_input_and_runs_once(project):
    snakefile = (
        f'{MODULE}rule copy:\n    input: "{ERRORS}"\n    output: "copy.csv"\n    shell: "cp {{input}} {{output}}"\n'
    )
    project.delete("evaluations/**/perturbed.csv", "weights/own/halfway.*")
    assert project.plan(TABLE, "copy.csv", "--until", "evaluate_perturbed", snakefile=snakefile).rules == {
        "evaluate_perturbed": 1
    }
    assert jobs(project.make("copy.csv", snakefile=snakefile)) == ["copy", "evaluate_perturbed"]
    assert project.plan("copy.csv", snakefile=snakefile).rules == {}


def test_jobs_that_a_checkpoint_adds_are_judged_too(project):
    snakefile = f"""{MODULE}
checkpoint choose:
    output: touch("chosen")
rule later:
    input: lambda wc: checkpoints.choose.get() and "{TABLE}"
"""
    project.delete("weights/own/halfway.*")
    project.change(steps=2)
    finished = jobs(project.make("later", snakefile=snakefile))
    assert finished == ["choose", "evaluate_perturbed", "later", "study_table", "train_sup"]


def test_the_first_plan_hashes_no_data_set(tmp_path):
    assert Project(tmp_path).plan(TABLE).rules["index_dataset"] == 2
    assert not list(tmp_path.glob(".snakemake/supcore/hashes/*"))


def test_a_report_has_the_results_that_are_there(project):
    project.make("--report", "report.html")
    assert b"transfer.md" in project.read("report.html")


def test_a_stored_experiment_is_a_second_place_for_results(tmp_path, monkeypatch):
    def run(folder, *arguments, rounding=0):
        monkeypatch.setenv("ROUNDING", str(rounding))
        options = ["--snakefile", str(REPOSITORY / "Snakefile"), "--cores", "1", "--config", "experiment=tiny"]
        finished = forked_snakemake(folder, [*arguments, *options])
        assert finished.returncode == 0, finished.stdout[-3000:]
        return finished.stdout

    first = Project(
        tmp_path / "first", test_frames="1:", epsilons=(0.02, 0.05)
    )  # one frame overlaps, so a table has its path
    index = {"tiny": {"files": ["tiny.yaml"], "makes": ["tables/transfer.csv"]}}
    (first.folder / "config").mkdir()
    (first.folder / "config/experiments.yaml").write_text(yaml.safe_dump(index))
    (first.folder / "config/tiny.yaml").write_text(yaml.safe_dump(first.config()))
    elsewhere = {"datasets": {"mine": {"root": str(first.path("pairs"))}}, "pathvars": {"results": f"{tmp_path}/out"}}
    (first.folder / "here.yaml").write_text(yaml.safe_dump(elsewhere))
    assert "evaluates no network" not in run(first.folder, "store_results", "--configfile", "here.yaml")
    for file in first.folder.glob("reference_results/**/*.*"):
        assert file.is_dir() or tmp_path.name.encode() not in file.read_bytes(), file

    assert (first.folder / "reference_results/tiny/transfer.json").is_file()

    clone = tmp_path / "clone"
    for name in ("config", "code", "reference_results"):
        shutil.copytree(first.folder / name, clone / name)
    stored = {file: file.read_bytes() for file in clone.glob("reference_results/**/*") if file.is_file()}
    table = clone / "results/experiments/tiny/tables/transfer.csv"
    whole = first.read("reference_results/tiny/transfer.csv")

    # Without pairs and weights: a part of the table, and then all of it.
    part = {"evaluation": {"datasets": {"mine": {"epsilons": [0.02]}}}}
    (clone / "part.yaml").write_text(yaml.safe_dump(part))
    assert jobs(run(clone, TABLE, "--configfile", "part.yaml")) == ["study_table"]
    assert set(table.read_bytes().splitlines()) < set(whole.splitlines())
    said = run(clone)
    assert (jobs(said), "This run evaluates no network" in said) == (["all", "draw_transfer", "study_table"], True)
    assert table.read_bytes() == whole

    # The stored run does not stand for a file that the experiment does not name.
    mistyped = {"networks": {"own": {"weights": {"mine": {"bundled": "mistyped.safetensors"}}}}}
    (clone / "mistyped.yaml").write_text(yaml.safe_dump(mistyped | {"pathvars": {"results": "other"}}))
    with pytest.raises(AssertionError, match=r"bundled: mistyped\.safetensors"):
        run(clone, "--configfile", "mistyped.yaml")

    # The pairs and the weights arrive. A larger grid measures its new cells.
    Project(clone)
    (clone / "more.yaml").write_text(yaml.safe_dump({"networks": {"theirs": first.config()["networks"]["own"]}}))
    said = run(clone, TABLE, "--configfile", "more.yaml")
    assert (jobs(said).count("train_sup"), "own: 2 perturbations, 2 of them measured before" in said) == (2, True)

    # A forced run replaces the cells that it measures, and no others.
    shutil.rmtree(clone / "results/experiments/tiny/cells")
    said = run(clone, TABLE, "--forcerun", "evaluate_clean", "--configfile", "part.yaml", rounding=1e-3)
    assert ("train_sup" in jobs(said), "own: 1 perturbations, 0 of them measured before" in said) == (False, True)
    measured = set(table.read_bytes().splitlines())
    shutil.rmtree(clone / "pairs")
    run(clone, TABLE)
    rows = set(table.read_bytes().splitlines())
    assert measured - set(whole.splitlines())
    assert measured < rows <= measured | set(whole.splitlines())
    assert stored == {file: file.read_bytes() for file in clone.glob("reference_results/**/*") if file.is_file()}


def test_the_table_of_the_shipped_students_needs_no_data_and_no_teacher(tmp_path):
    done = forked_snakemake(tmp_path, ["run", "--config", "experiment=distilled"], main=supcore)
    assert (done.returncode, "This run evaluates no network" in done.stdout) == (0, True), done.stdout[-3000:]
    made = tmp_path / "results/experiments/distilled"
    stored = REPOSITORY / "reference_results/distilled/transfer.csv"
    assert (made / "tables/transfer.csv").read_bytes() == stored.read_bytes()
    links = re.findall(r'href="([^"#:]+)"', (made / "index.html").read_text())
    assert {"tables/transfer.tex", "figures/paper_summary.png"} <= set(links)
    assert [link for link in links if not (made / link).exists()] == []

    comparison = pd.read_csv(made / "tables/paper_comparison.csv").query("origin in ('P04', 'P05', 'P06')")
    assert comparison["ours"].notna().all()
    assert set(comparison.query("source == 'aanet' or target == 'aanet'")["verdict"]) == {"not comparable"}
    printed = (made / "tables/transfer.md").read_text()
    assert "are identical to those stored with supcore" in printed.split("\n\n")[2]
    assert "PSMNet corrected" not in printed
    for name in ("tables/transfer.tex", "tables/corruptions.md", "index.html", "leaderboard.html"):
        assert "Do not use the distilled networks as baselines" in (made / name).read_text()
    assert "so there are no curves" in (made / "index.html").read_text()


def test_the_overlap_of_absent_pairs_is_the_earlier_one_or_unknown(tmp_path):
    overlap = "results/tables/overlap.csv"
    project = Project(tmp_path, test_frames="1:")
    project.make(overlap)
    (shared,) = pd.read_csv(tmp_path / overlap)["shared"]

    config = project.config()
    config["datasets"]["new"] = {"layout": "synthetic", "scene": "things", "splits": {"test": 1}}
    config["evaluation"]["datasets"]["new"] = {"split": "test", "weights": ["mine"]}
    project.more = config
    shutil.rmtree(project.path("pairs"))
    assert "cannot check whether frames of new/test are also used for optimizing SUPs" in project.make(overlap)
    assert pd.read_csv(tmp_path / overlap)["shared"].fillna(-1).tolist() == [shared, -1] == [1, -1]


@pytest.mark.parametrize("snakefile", [None, MODULE], ids=["main", "module"])
def test_a_stale_job_runs_although_a_kept_result_separates_it_from_a_forced_one(project, snakefile):
    """Snakemake examines no job downstream of one that runs, and would first train the deleted weights again."""
    project.delete("weights/own/halfway.*")
    project.change(steps=2)
    arguments = (SUP, WEIGHTS, TABLE)
    said = project.make(*arguments, "--forcerun", "index_dataset", snakefile=snakefile)
    assert (optimized(said), jobs(said).count("index_dataset"), "held-out" in said) == ({0.02}, 2, False)
    assert "study_table" in jobs(said)
    assert project.plan(*arguments, snakefile=snakefile).rules == {}
