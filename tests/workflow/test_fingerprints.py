"""What a user of Snakemake does to a finished run, and what the fingerprints make of it."""

import hashlib
import json
import os
import re
import shutil
import time

import pytest
import torch
from safetensors.torch import load, save_file

from supcore import load_pretrained
from supcore.attack.sup.seen_pairs import tuning_hashes
from supcore.utils.cache.hashing import HashCache
from supcore.utils.files import read_json, write_json
from tests.unit.networks.loading.test_finetuning_deltas import by_name, write_difference
from tests.workflow.conftest import REPOSITORY
from tests.workflow.project import MODULE, SUP, TABLE, Project, jobs, optimized, replace_quietly

pytestmark = pytest.mark.workflow

RECORD = SUP.replace(".safetensors", ".json")
JOB = "train_sup/own/mine/tile16_eps0.02_seed0"
WORK = (SUP, RECORD, f"logs/{JOB}.log", f"benchmarks/{JOB}.tsv")


@pytest.fixture(scope="module")
def finished(tmp_path_factory):
    project = Project(tmp_path_factory.mktemp("finished"))
    assert optimized(project.make(TABLE)) == {0.02}
    return project.folder


@pytest.fixture
def project(finished, tmp_path):
    return Project(shutil.copytree(finished, tmp_path / "project"))


def files(folder):
    return {file: (file.read_bytes(), file.stat().st_mtime_ns) for file in folder.rglob("*") if file.is_file()}


def test_a_dry_run_names_each_change_and_writes_no_result(project):
    shutil.rmtree(project.folder / ".snakemake")
    project.change(steps=2, weights=1, sharpness=5, truth=3, code=2)
    before = files(project.path("results"))
    said = project.plan(TABLE).text
    for change in ("steps 1 → 2", "weights/mine.safetensors", "code/sharpness.txt", "pairs in pairs", "the code of"):
        assert re.search(f"Changed for .*{change}", said)
    assert files(project.path("results")) == before


def test_a_job_that_is_planned_in_vain_keeps_its_result_log_and_time(project):
    def work():
        record = json.loads(project.read(RECORD))
        del record["fingerprint"]["origins"]  # which follow the user's file
        return [record, *(project.read(path) for path in WORK if path != RECORD)]

    before = work()
    weights = project.path("weights") / "mine.safetensors"
    save_file(load(weights.read_bytes()), weights, {"the same tensors": "in other bytes"})
    project.move("code")  # whose path is in the header of the new copy
    assert f"{SUP}: reused" in project.make(SUP, "--forcerun", "index_dataset", snakefile=MODULE)
    assert work() == before
    assert not [*project.folder.rglob(".kept*"), *project.folder.rglob("replaced*")]


def test_a_sup_outlasts_a_killed_job_that_was_to_replace_it(project):
    before = project.read(RECORD)
    project.change(steps=2)
    killed = project.run(SUP, power_fails="attack")
    assert re.search("replacing the previous SUP .* attack.steps 1 → 2", killed.stdout)
    assert not (project.folder / SUP).exists()
    project.change(steps=1)
    assert not optimized(project.make(SUP))
    assert project.read(RECORD) == before


def test_records_without_a_fingerprint_are_read_from_their_provenance(project):
    for record in (RECORD, "results/weights/own/mine.json"):
        provenance = json.loads(project.read(record))
        del provenance["fingerprint"]
        (project.folder / record).write_text(json.dumps(provenance))
    planned = project.plan(SUP)
    assert (planned.rules, "no provenance record" in planned.text) == ({}, False)


def test_what_a_killed_job_has_written_without_its_record_is_not_kept(project):
    project.change(steps=2)
    project.run(SUP, power_fails="attack")
    (project.folder / SUP).write_bytes(b"the job had come so far")
    project.delete("../.snakemake", "replaced_sups", "evaluations")
    assert "Changed for train_sup: its job was interrupted" in project.plan(SUP).text


def test_a_large_file_is_read_again_if_only_its_content_has_changed(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(time, "time_ns", lambda: 2**62)  # the hash of a young file is not remembered
    for byte in (b"a", b"b"):
        replace_quietly(tmp_path / "large", byte * 2**18)
        assert HashCache().of("large") == hashlib.sha256(byte * 2**18).hexdigest()
        assert list(tmp_path.glob(".snakemake/supcore/hashes/*"))
        time.sleep(0.02)  # a tick of the file system's clock


def test_time_stamps_plan_no_job_and_snakemake_hashes_nothing(project):
    os.utime(project.folder / "results/weights/own/mine.safetensors")
    assert project.plan(TABLE).rules == {}
    records = [json.loads(file.read_text()) for file in project.folder.glob(".snakemake/metadata/*")]
    assert {len(record["input_checksums"]) for record in records} == {0}
    project.change(truth=3)
    summary = project.make(TABLE, "--summary")
    assert re.search(f"{TABLE}.*update pending", summary)
    assert re.search(f"{SUP}.*no update", summary)


@pytest.mark.promise
def test_a_networks_code_may_start_worker_processes(project):
    file = project.path("code") / "matcher.py"
    loader = "assert list(torch.utils.data.DataLoader([3], batch_size=None, num_workers=1)) == [3]"
    file.write_text(file.read_text().replace("super().__init__()", f"super().__init__(); {loader}"))
    assert "evaluate_clean" in jobs(project.make("results/evaluations/mine/own/mine/clean.csv"))


def test_moved_files_need_no_job(project):
    for place in project.places:
        project.move(place)
    assert "Nothing to be done" in project.make(TABLE)
    assert b"pairs_/left" in project.read("results/manifests/mine/train.csv")
    for place in ("pairs", "weights"):
        shutil.rmtree(project.path(place))
    assert "Nothing to be done" in project.make(TABLE), "the hashes are recorded for the new paths"


@pytest.mark.parametrize(
    ("place", "key", "history"),
    [
        ("weights", "networks.own.weights.mine.bundled", "complete"),
        ("weights", "networks.own.weights.mine.bundled", "without copies"),
        ("pairs", "datasets.mine.root", "of 0.14.0"),
    ],
)
def test_a_mistyped_path_does_not_get_the_hash_of_the_previous_one(project, place, key, history):
    if history == "without copies":
        project.delete("weights")
    if history == "of 0.14.0":
        for file in project.path("results").rglob("*.json"):
            content = read_json(file)
            fingerprint = content.get("fingerprint", {})
            fingerprint.pop("sources", None)
            for hashes in fingerprint.get("origins", {}).values():
                hashes.pop("<sources>", None)
            write_json(file, content)
    table = project.read(TABLE)
    project.places[place] = "mistyped"
    refused = project.run(TABLE)
    assert refused.returncode != 0
    assert f"{key}: mistyped" in refused.stdout
    assert project.read(TABLE) == table


@pytest.mark.promise
def test_what_the_user_forces_or_deletes_is_computed_and_three_copies_stay(project):
    for options in (["--forcerun", "train_sup"], ["--force"], ["--forceall"], ["--forcerun", f"./{SUP}"]):
        assert optimized(project.make(SUP, *options))
    project.make(SUP, "--delete-all-output")
    assert optimized(project.make(SUP))
    for steps in (2, 3, 4, 5):
        project.change(steps=steps)
        project.make(SUP)
    copies = [json.loads(file.read_text()) for file in project.path("results").glob("replaced_sups/**/sup.json")]
    assert sorted(copy["settings"]["params"]["attack"]["steps"] for copy in copies) == [2, 3, 4]


@pytest.mark.promise
def test_settings_can_be_ignored_for_one_run_or_touched_for_good(project):
    before = project.read(SUP)
    project.change(steps=2)
    assert "Nothing to be done" in project.make(TABLE, "--rerun-triggers", "mtime", "input")
    project.make(TABLE, "--touch")
    assert json.loads(project.read(RECORD))["fingerprint"]["touched"]
    assert b"touched" not in project.read("results/evaluations/mine/own/mine/perturbed.json")
    assert (project.plan(TABLE).rules, project.read(SUP)) == ({}, before)
    project.change(steps=3)
    assert project.plan(SUP).rules == {"train_sup": 1}


@pytest.mark.promise
def test_a_result_without_a_record_is_kept_with_a_warning_until_something_changes(project):
    (project.folder / RECORD).unlink()
    for options in (["--forcerun", "bundled_weights"], []):
        said = project.make(TABLE, *options)
        assert f"has no provenance record. To recompute it, add --forcerun {SUP}" in said
        assert not optimized(said)
    project.change(steps=2)
    assert optimized(project.make(SUP))
    assert "no provenance record" not in project.plan(SUP).text


@pytest.mark.promise
def test_an_absent_data_set_keeps_its_hash_unless_other_frames_are_chosen(project):
    shutil.rmtree(project.path("pairs"))
    shutil.rmtree(project.path("results") / "weights")
    said = project.make(TABLE)
    assert "Dataset mine is missing from pairs" in said
    assert not optimized(said)
    project.state["test_frames"] = "2:"
    refused = project.run(TABLE)
    assert refused.returncode != 0
    assert "datasets.mine.root" in refused.stdout


@pytest.mark.promise
def test_a_run_that_would_optimize_with_second_start_is_refused_and_keeps_the_finished_sup(project):
    finished = project.read(SUP)
    config = project.config()
    config["datasets"]["mine"]["splits"]["choosing"] = "3:"
    config["sups"] |= {"second_start": True, "validation": {"dataset": "mine", "split": "choosing"}}
    project.more = config
    refused = project.run(SUP)
    assert refused.returncode != 0
    assert "config key sups.second_start: only supcore 0.13.0 can" in refused.stdout

    project.more = {}
    assert not optimized(project.make(SUP))
    assert project.read(SUP) == finished


@pytest.mark.promise
def test_a_stale_result_from_the_future_is_made_again(project):
    for path in [*(project.folder / SUP).parent.iterdir(), project.folder / WORK[-1]]:
        os.utime(path, (0, time.time() + 10**5))
    project.change(steps=2)
    assert optimized(project.make(SUP))


@pytest.mark.promise
def test_rendered_scenes_move_with_the_results(project):
    scenes = {"layout": "synthetic", "scene": "things", "splits": {"train": 2, "test": 1}}
    project.more = {"datasets": {"mine": scenes}}
    project.make(SUP)
    project.move("results")
    project.change(epsilons=(0.02, 0.05))
    assert optimized(project.make(SUP, SUP.replace("0.02", "0.05"))) == {0.05}
    next(project.path("results").glob("data/mine/train/image_2/*.png")).unlink()
    said = project.make(SUP)
    assert "Changed for render_scenes" in said
    assert not optimized(said)


@pytest.mark.promise
def test_the_manuals_rule_of_ones_own(project):
    page = (REPOSITORY / "docs/how-to/own-rule.md").read_text(encoding="utf-8")
    snakefile, script = re.findall("```python\n(.*?)```", page, re.DOTALL)
    (project.folder / "worst_rows.py").write_text(script)
    rows = "results/worst_rows.csv"
    project.make(rows, snakefile=snakefile)
    assert project.read(rows).count(b"\n") < project.read(TABLE).count(b"\n")
    shutil.rmtree(project.folder / ".snakemake")
    assert project.plan(rows, snakefile=snakefile).rules == {}
    assert "least_d1 50 → 0" in project.make(rows, snakefile=snakefile.replace("=50", "=0"))
    assert project.read(rows).count(b"\n") == project.read(TABLE).count(b"\n")
    (project.folder / "worst_rows.py").write_text(script.replace("worst.to_csv", "worst[:1].to_csv"))
    project.make(rows, snakefile=snakefile.replace("=50", "=0"))
    assert project.read(rows).count(b"\n") == 2


@pytest.mark.promise
def test_every_input_of_a_users_rule_counts_whatever_its_name(tmp_path):
    rule = """
rule from_{name}:
    input: {name}="{path}", stamp=stamp()
    output: "{name}.txt"
    log: "{name}.log"
    script: "write.py"
"""
    (tmp_path / "write.py").write_text(
        "from supcore.workflow.jobs.job import job\nwith job(snakemake): open(snakemake.output[0], 'w').close()"
    )
    inputs = {"images": "results/data/mine/test", "clean_errors": "results/manifests/mine/test.csv"}
    snakefile = f'include: "{REPOSITORY}/Snakefile"\n'
    for name, path in inputs.items():
        snakefile += rule.format(name=name, path=path)
    targets = [f"{name}.txt" for name in inputs]
    project = Project(tmp_path)
    project.more = {"datasets": {"mine": {"layout": "synthetic", "scene": "things", "splits": {"train": 1, "test": 1}}}}
    project.make(*targets, snakefile=snakefile)
    assert project.plan(*targets, snakefile=snakefile).rules == {}
    project.change(seed=1)  # the manifest keeps its bytes
    said = project.make(*targets, snakefile=snakefile)
    assert (jobs(said), ": reused" in said) == (["from_clean_errors", "from_images", "render_scenes"], False)


@pytest.mark.promise
def test_a_renamed_data_set_keeps_its_sups_trainings_and_errors(project):
    def run(dataset):
        project.change(dataset=dataset)
        networks = project.config()["networks"]
        networks["own"]["weights"]["trained"] = {"train": "short"}
        splits = [{"dataset": dataset, "split": "train"}]
        recipe = {"datasets": splits, "validation": splits, "crop_size": [16, 32], "steps": 2, "batch": 1}
        project.more = {"networks": networks, "training": {"short": recipe | {"learning_rate": 0.001}}}
        return project.make(TABLE, "results/weights/own/trained.safetensors")

    run("mine")
    said = run("yours")
    assert not optimized(said)
    assert "trained.safetensors: reused" in said
    assert "own: 1 perturbations, 1 of them measured before" in said
    assert b"\nyours," in project.read(TABLE)


def test_weights_that_are_a_difference_follow_their_file(tmp_path):
    project = Project(tmp_path)
    network = {"architecture": "anynet", "weights": {"mine": {"registry": "tuned"}}}
    project.more = {"weights_registry": "weights.yaml", "networks": {"own": network}}
    for seed, share in ((1, 0), (2, 0.5)):
        write_difference(tmp_path, seed, original_share=share)
        project.make("results/weights/own/mine.safetensors")
        made = load_pretrained("anynet", tmp_path / "results/weights/own/mine.safetensors")
        torch.testing.assert_close(made.state_dict(), by_name(tmp_path).state_dict(), atol=0, rtol=0)
        assert tuning_hashes(made) == ["abc"]
    assert [file.name for file in tmp_path.glob("results/**/*.checkpoint")] == ["pretrained.checkpoint"]

    # Version 0.7.0 gave that download the name of the weights.
    folder = tmp_path / "results/downloads/own/mine"
    (folder / "pretrained.checkpoint").rename(f"{folder}.checkpoint")
    shutil.rmtree(folder)
    project.delete("weights")
    assert project.plan("results/weights/own/mine.safetensors").rules == {"released_weights": 1}


def test_a_sup_is_not_tested_on_its_training_pairs(tmp_path):
    project = Project(tmp_path, test_frames="1:")
    project.more = {"despite_doubts": False}
    refused = project.run("--dry-run")
    assert refused.returncode != 0
    assert "config key sups.training: SUPs are optimized on these pairs" in refused.stdout


def test_reported_pairs_select_no_sup_but_can_be_evaluated_clean(tmp_path):
    project = Project(tmp_path)
    sups = project.config()["sups"] | {"validation": {"dataset": "mine", "split": "test"}}
    project.more = {"sups": sups | {"step_rule": "multistart", "steps": 144}}
    assert "evaluate_clean" in project.plan("results/evaluations/mine/own/mine/clean.csv").rules
    refused = project.run("--dry-run")
    assert refused.returncode != 0
    assert "sups.validation: with multistart, these pairs are used to select the SUP" in refused.stdout
