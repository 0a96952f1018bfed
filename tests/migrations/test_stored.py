"""What released versions stored opens whole, and their runs go on: see stored/README.md."""

import re
import sys
import tarfile
from collections import Counter
from pathlib import Path

import cv2
import pandas as pd
import pytest
import torch

from supcore.data.image_cache import CachedStereoDataset, open_pairs
from supcore.networks import load_pretrained
from supcore.perturbation import StereoPerturbation
from supcore.reporting.leaderboards.merging import merged_leaderboard
from supcore.reporting.sharing import card
from supcore.reporting.tabular.stored_tables import read_records
from supcore.utils.files.yaml_files import read_yaml
from supcore.utils.imports import code_of
from supcore.utils.runtime.resume import read_checkpoint, save_checkpoint
from tests.unit.cli.command import run
from tests.workflow.conftest import Workspace

STORED = Path(__file__).with_name("stored")
SUPS = "results/sups/{}/trained/tile16_eps0.02/seed0"
SUP, WEIGHTS = f"{SUPS.format('own')}/sup", "results/weights/own/{}.safetensors"
EVALUATION, TRANSFER = "results/evaluations/things/own/trained", "results/tables/transfer.csv"
WITH_A_FILE_PER_SOURCE = ["2a12016", "f9c89cd", "f40571a"]
BEFORE_FINGERPRINTS = ["45200deb", "124fd536", "6019e7b7", "088b2c62", "b26a94f2", "9171a4e5"]
RECENT = ["0.10.0", "0.11.0", "0.12.0", "0.13.0", "0.14.0", "0.15.0"]
PLAIN = ["--network", "plain.py:Plain", "--weights", "plain.pth", "--left", "left", "--right", "right"]
RANGE = ["--option", "values=per_image", "--option", "bgr=false"]
TRAINING_LOG = Path("logs/train_stereo/own/unfinished.log")
REMOVED = "sups.step_rule: sign was removed; use multistart"  # the optimizer in stored.yaml up to 0.14.0


def unfinished_configs():
    Path("faster.yaml").write_text("keep_in_memory: true")
    return ["stored.yaml", "unfinished.yaml", "faster.yaml"]


def in_ci(*releases):
    return [pytest.param(release, marks=pytest.mark.promise) for release in releases]


def finished_jobs(said):
    """The number of jobs that have computed something, by rule. Snakemake runs a target's job if its rule is new."""
    finished = Counter(re.findall(r"^Finished jobid: \d+ \(Rule: (\w+)\)", said, re.MULTILINE))
    return finished - Counter(re.findall(r"^\S+ (\w+) .*: reused, because", said, re.MULTILINE))


@pytest.fixture(params=[*WITH_A_FILE_PER_SOURCE, *BEFORE_FINGERPRINTS, "151dff67", "c262f344", "0.9.0", *RECENT])
def release(request, tmp_path, monkeypatch):
    """The name of a release; the working directory is one that it has left."""
    with tarfile.open(STORED / f"{request.param}.tar.xz") as archive:
        archive.extractall(tmp_path, filter="data")
    # The upgrade step for a user's network that imports from modules which have moved since.
    network = tmp_path / "own_network.py"
    if "supcore.networks.blocks" in network.read_text():
        network.write_text(re.sub(r"(supcore\.networks)\.(blocks|losses|regression)", r"\1", network.read_text()))
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    # Each release has another module of this name, and runs are forks of this process.
    for module in ("own_network", "plain"):
        monkeypatch.delitem(sys.modules, module, raising=False)
    code_of.cache_clear()
    return request.param


def test_files_open_whole(release):
    if release != "2a12016":
        (checkpoint,) = Path("results/checkpoints/train_sup/unfinished").rglob("*.pt")
        assert StereoPerturbation.load(checkpoint).left.abs().max() > 0
    sup, exported = (StereoPerturbation.load(f"{SUP}.{suffix}") for suffix in ("safetensors", "pth"))
    assert (sup.epsilon, sup.image_size, sup.train_step) == (0.02, (16, 32), 4)
    assert torch.equal(sup.left, exported.left)
    assert sup.left.abs().max() > 0
    network = load_pretrained("own_network:TinyCorrelation", WEIGHTS.format("trained"))
    assert network.options.channels == 2
    pairs = open_pairs("results/manifests/things/test.csv", (16, 32), "results/cache/things/test")
    assert len(pairs) > 0
    assert isinstance(pairs, CachedStereoDataset) == (release != "2a12016")  # a cache of format 0 is ignored
    errors = read_records([f"{EVALUATION}/{'from-own' if release in WITH_A_FILE_PER_SOURCE else 'perturbed'}.csv"])
    assert sum(errors["source"] == "own") == 2
    assert merged_leaderboard([TRANSFER])[0]["target"] == "own"
    described = card(f"{SUP}.safetensors", TRANSFER)
    optimizer = read_yaml("stored.yaml")["sups"]["step_rule"]
    for fact in ("dataset streets, split train", f"| Optimizer | {optimizer} |", "alpha 0.002", "under the SUP"):
        assert fact in described


@pytest.mark.parametrize(
    "release", [pytest.param("b26a94f2", marks=pytest.mark.slow), *in_ci("9171a4e5")], indirect=True
)
def test_an_interrupted_benchmark_of_an_earlier_protocol_is_kept(release):
    (checkpoint,) = Path().glob(".row.json*")
    content = checkpoint.read_bytes()
    benchmark = run("benchmark", *PLAIN, *RANGE, "--effort", 0.002, "-o", "row.json")
    assert benchmark.exit_code == 0, benchmark.output
    assert "unfinished run of protocol 3; finish it with supcore 0.13.0" in benchmark.output
    assert checkpoint.read_bytes() == content
    assert read_checkpoint(checkpoint)["finished"]


@pytest.mark.parametrize("release", ["b26a94f2", "9171a4e5"], indirect=True)
def test_the_checkpoint_of_a_removed_defense_is_kept_and_loads(release):
    checkpoint = Path(".defended.safetensors.unfinished")
    content = checkpoint.read_bytes()
    defense = run("defend", *PLAIN, "--steps", 45, "--batch", 1, "-o", "defended.safetensors")
    assert defense.exit_code != 0
    assert "removed method universal; finish it with supcore 0.13.0" in defense.output
    assert checkpoint.read_bytes() == content
    original, unfinished = (load_pretrained("plain.py:Plain", file) for file in ("plain.pth", checkpoint))
    assert not all(map(torch.equal, original.parameters(), unfinished.parameters(), strict=True))


@pytest.mark.workflow
@pytest.mark.parametrize("release", ["2a12016", *in_ci("f9c89cd", "f40571a")], indirect=True)
def test_runs_go_on(release, tmp_path):
    finished = [f"{SUP}.safetensors", f"{EVALUATION}/perturbed.csv"]
    measured = read_records([f"{EVALUATION}/from-own.csv"])
    resumes = release != "2a12016"
    if not resumes:
        Path("shorter.yaml").write_text("training: {long: {steps: 2}}")
    Path("without.yaml").write_text("sups: {sources: {unfinished: null}}")  # its optimizer was removed
    configs = [*unfinished_configs(), "without.yaml", *Path().glob("shorter.yaml")]
    said = Workspace(tmp_path).make(*finished, WEIGHTS.format("unfinished"), config=configs)
    # The errors are measured once more, because all sources now share one file.
    assert finished_jobs(said) == {"train_stereo": 1, "evaluate_perturbed": 1}
    errors = read_records([f"{EVALUATION}/perturbed.csv"]).query("source == 'own'")
    assert list(errors["d1"]) == pytest.approx(list(measured["d1"]))
    assert len(re.findall(r"results/checkpoints/.*restarts from scratch.*can delete", said)) == (0 if resumes else 2)
    assert bool(re.search(r"resuming from step \d", TRAINING_LOG.read_text())) == resumes


@pytest.mark.workflow
@pytest.mark.parametrize(
    "release", [*in_ci(*BEFORE_FINGERPRINTS, "151dff67", "c262f344", *RECENT), "0.9.0"], indirect=True
)
def test_a_run_with_one_file_for_all_sources_only_finishes_what_it_has_begun(release, tmp_path):
    finished = [f"{SUP}.safetensors", f"{EVALUATION}/clean.csv"]
    workspace = Workspace(tmp_path)
    planned = set(workspace.plan(TRANSFER, config="stored.yaml").rules)
    assert planned <= {"find_overlap", "study_table"}  # tables are made again when the version of their stage rises

    said = workspace.make(*finished, WEIGHTS.format("unfinished"), config=unfinished_configs())
    assert finished_jobs(said) == {"train_stereo": 1}
    assert re.search(r"resuming from step \d", TRAINING_LOG.read_text())


@pytest.mark.workflow
@pytest.mark.parametrize("release", ["f40571a", *in_ci("0.14.0")], indirect=True)
def test_the_checkpoint_of_a_removed_optimizer_is_kept(release, tmp_path):
    checkpoint = Path("results/checkpoints/train_sup/unfinished/trained/tile16_eps0.02_seed0.pt")
    content = checkpoint.read_bytes()
    sup = f"{SUPS.format('unfinished')}/sup.safetensors"
    assert REMOVED in Workspace(tmp_path).snakemake(sup, config=unfinished_configs()).stdout
    Path("clip.yaml").write_text("sups: {step_rule: clip}")
    done = Workspace(tmp_path).snakemake(sup, config=[*unfinished_configs(), "clip.yaml"])
    assert "unfinished optimization with sign; finish it with supcore 0.14.0" in done.stdout
    assert checkpoint.read_bytes() == content


@pytest.mark.workflow
@pytest.mark.parametrize("release", in_ci("0.11.0"), indirect=True)
def test_an_interrupted_multistart_optimization_resumes(release, tmp_path):
    """The optimization was killed in its third round, and continues from its strongest tiles."""
    (checkpoint,) = Path("results/checkpoints/train_sup/starts").rglob("*.pt")
    best = read_checkpoint(checkpoint)["best"]
    folder = Path(SUPS.format("starts"))
    said = Workspace(tmp_path).make(f"{folder}/sup.safetensors", config=["stored.yaml", "multistart.yaml"])
    assert finished_jobs(said) == {"train_sup": 1}
    first = pd.read_csv(folder / "history.csv").iloc[0]
    assert (first["step"], first["d1_ground_truth"]) == (0, pytest.approx(best["score"]))


@pytest.mark.workflow
@pytest.mark.parametrize("release", in_ci("0.11.0"), indirect=True)
def test_verified_weights_are_not_converted_again(release, tmp_path):
    said = Workspace(tmp_path).make(WEIGHTS.format("converted"), config=["stored.yaml", "converted.yaml"])
    assert not finished_jobs(said)


@pytest.mark.workflow
@pytest.mark.parametrize("release", in_ci("0.12.0"), indirect=True)
def test_a_search_for_scene_stripes_stays_finished_or_resumes(release, tmp_path):
    """The search with seed 0 was finished, and the one with seed 1 was killed."""
    sups = [f"results/sups/scene/trained/full_eps0.02/seed{seed}/sup.safetensors" for seed in (0, 1)]
    said = Workspace(tmp_path).make(*sups, config=["stored.yaml", "scene.yaml"])
    assert finished_jobs(said) == {"search_stripes": 1}
    assert "starting over" not in said
    assert [StereoPerturbation.load(sup).size for sup in sups] == [(16, 32), (16, 32)]


@pytest.mark.workflow
@pytest.mark.parametrize("release", in_ci("0.12.0"), indirect=True)
def test_converted_weights_keep_an_entry_outside_the_state_dict(release, tmp_path):
    converted = "results/weights/gained/trained.safetensors"
    assert not finished_jobs(Workspace(tmp_path).make(converted, config=["stored.yaml", "converted.yaml"]))
    network = load_pretrained("loader.py:Gained", converted)
    assert [buffer.item() for name, buffer in network.named_buffers() if name.endswith("gain")] == [4]


@pytest.mark.workflow
@pytest.mark.parametrize("release", in_ci("0.13.0"), indirect=True)
def test_an_alternating_training_and_a_wide_search_resume(release, tmp_path):
    """The training was killed after its first attack, so the remaining steps need the stored pool."""
    files = [WEIGHTS.format("robust"), "results/sups/wide/trained/full_eps0.02/seed0/sup.safetensors"]
    said = Workspace(tmp_path).make(*files, config=["stored.yaml", "alternating.yaml", "wide.yaml"])
    assert finished_jobs(said) == {"finetune_stereo": 1, "search_stripes": 1}
    assert "starting over" not in said
    assert "resuming from step 6" in Path("logs/finetune_stereo/own/robust.log").read_text()


@pytest.mark.workflow
@pytest.mark.parametrize("release", in_ci("0.14.0"), indirect=True)
def test_a_continued_attack_on_an_earlier_guard_is_archived_and_starts_over(release, tmp_path):
    checkpoint = Path("results/checkpoints/train_sup/continued/trained/tile16_eps0.02_seed0.pt")
    content = checkpoint.read_bytes()
    strongest = read_checkpoint(checkpoint)["continuation"]["progress"]["best"]["tiles"]
    assert StereoPerturbation.load(checkpoint).left.equal(strongest[0])
    folder = Path(SUPS.format("continued"))
    said = Workspace(tmp_path).make(f"{folder}/sup.safetensors", config=["stored.yaml", "guarded.yaml"])
    assert finished_jobs(said)["train_sup"] == 1
    log = Path("logs/train_sup/continued/trained/tile16_eps0.02_seed0.log").read_text()
    assert "networks.guard.version 1 → " in log
    assert [file.read_bytes() for file in checkpoint.parent.glob(".*.replaced_*")] == [content]


@pytest.mark.parametrize("release", in_ci("0.14.0"), indirect=True)
def test_the_training_of_a_fallback_resumes(release):
    defense = run("defend", *PLAIN, *RANGE, "--guard", "--steps", 45, "--batch", 1, "-o", "fallback.safetensors")
    assert defense.exit_code == 0, defense.output
    assert re.search(r"resuming from step [1-9]", defense.output)
    assert load_pretrained("fallback", "fallback.safetensors").options.max_disparity > 0


@pytest.mark.parametrize("release", in_ci("0.14.0"), indirect=True)
def test_an_interrupted_benchmark_of_protocol_4_is_kept(release):
    (checkpoint,) = Path().glob(".row.json*unfinished")
    content = checkpoint.read_bytes()
    benchmark = run("benchmark", *PLAIN, *RANGE, "--guard", "--effort", 0.002, "-o", "row.json")
    assert benchmark.exit_code == 0, benchmark.output
    assert "unfinished run of protocol 4; finish it with supcore 0.14.0" in benchmark.output
    assert checkpoint.read_bytes() == content


@pytest.mark.workflow
@pytest.mark.parametrize("release", in_ci("0.15.0"), indirect=True)
def test_the_papers_optimizer_and_the_long_rounds_on_a_guard_resume(release, tmp_path):
    """The attack on the guard was killed after the last round that its limit allowed."""
    Path("longer.yaml").write_text("sups: {sources: {continued: {continued_steps: 500}}}")
    for source, *overlays in (("unfinished", "unfinished.yaml"), ("continued", "guarded.yaml", "longer.yaml")):
        said = Workspace(tmp_path).make(f"{SUPS.format(source)}/sup.safetensors", config=["stored.yaml", *overlays])
        assert finished_jobs(said) == {"train_sup": 1}
        log = Path(f"logs/train_sup/{source}/trained/tile16_eps0.02_seed0.log").read_text()
        assert re.search(r"resuming from step [1-9]", log)


@pytest.mark.parametrize("release", in_ci("0.15.0"), indirect=True)
def test_an_interrupted_benchmark_of_protocol_5_resumes(release):
    benchmark = run("benchmark", *PLAIN, *RANGE, "--effort", 0.002, "-o", "row.json")
    assert benchmark.exit_code == 0, benchmark.output
    assert "resuming at" in benchmark.output


@pytest.mark.slow
@pytest.mark.parametrize("release", ["0.15.0"], indirect=True)
def test_an_interrupted_search_for_stripes_resumes(release):
    search = run("attack", *PLAIN, *RANGE, "--tile", 16, "--stripes", 4000, "-o", "stripes.safetensors")
    assert search.exit_code == 0, search.output
    assert "resuming" in search.output


@pytest.mark.workflow
@pytest.mark.parametrize("release", in_ci("0.13.0"), indirect=True)
def test_a_changed_recipe_does_not_replace_the_checkpoint_of_a_removed_method(release, tmp_path):
    checkpoint = Path("results/checkpoints/finetune_stereo/own/robust.pt")
    state = read_checkpoint(checkpoint)
    state["job"]["universal"] = state["job"].pop("alternating")
    save_checkpoint(checkpoint, state)
    content = checkpoint.read_bytes()
    done = Workspace(tmp_path).snakemake(WEIGHTS.format("robust"), config=["stored.yaml", "alternating.yaml"])
    assert done.returncode != 0
    assert "removed method universal; finish it with supcore 0.13.0" in done.stdout
    assert checkpoint.read_bytes() == content


@pytest.mark.workflow
@pytest.mark.parametrize("release", ["f40571a"], indirect=True)
def test_errors_of_a_release_are_not_taken_over_when_the_ground_truth_has_changed(release, tmp_path):
    """Weights, SUP and clean predictions keep their bytes."""
    truth = "results/data/things/test/disp_occ_0/000000_10.png"
    cv2.imwrite(truth, cv2.imread(truth, cv2.IMREAD_UNCHANGED) + 20 * 256)  # 20 px more
    Workspace(tmp_path).make(f"{EVALUATION}/perturbed.csv", config="stored.yaml")
    errors = read_records([f"{EVALUATION}/clean.csv", f"{EVALUATION}/perturbed.csv"])
    against_truth = errors[errors["reference"] == "ground_truth"]
    assert list(against_truth["d1"]) == [100, 100, 100]


@pytest.mark.workflow
@pytest.mark.promise
def test_changed_options_count(release, tmp_path):
    """At the first start, too."""
    Path("changed.yaml").write_text("sups: {alpha_of_epsilon: 0.2}\n")
    done = Workspace(tmp_path).snakemake(f"{SUP}.safetensors", "-n", config=["stored.yaml", "changed.yaml"])
    is_removed = read_yaml("stored.yaml")["sups"]["step_rule"] == "sign"
    assert (REMOVED if is_removed else "would be archived") in done.stdout  # the SUP would have to be optimized again


@pytest.mark.workflow
@pytest.mark.parametrize("release", ["6019e7b7"], indirect=True)
def test_no_finished_sup_is_replaced_without_a_copy(release, tmp_path):
    sup = Path(f"{SUP}.safetensors")
    finished = {file.name: file.read_bytes() for file in sup.parent.iterdir()}
    Path("changed.yaml").write_text("sups: {step_rule: clip}")
    configs = ["stored.yaml", "changed.yaml"]
    workspace = Workspace(tmp_path)
    assert "would be archived in results/replaced_sups" in workspace.plan(str(sup), config=configs).text
    assert not Path("results/replaced_sups").exists()

    assert "1 finished SUP will be recomputed" in workspace.make(str(sup), "--no-hooks", config=configs)
    (copy,) = Path("results/replaced_sups/own/trained/tile16_eps0.02").iterdir()
    assert {file.name: file.read_bytes() for file in copy.iterdir()} | {"sup.pth": finished["sup.pth"]} == finished
    assert sup.read_bytes() != finished[sup.name]


@pytest.mark.workflow
@pytest.mark.parametrize("release", ["151dff67", *in_ci("9171a4e5")], indirect=True)
def test_errors_of_a_release_outlast_their_predictions_and_weights(release, tmp_path):
    for file in (f"{EVALUATION}/clean_predictions.npy", TRANSFER):
        Path(file).unlink()
    weights = Path(WEIGHTS.format("trained")).rename("elsewhere")
    workspace = Workspace(tmp_path)
    assert set(finished_jobs(workspace.make(TRANSFER, config="stored.yaml"))) <= {"find_overlap", "study_table"}
    weights.rename(WEIGHTS.format("trained"))
    Path("more.yaml").write_text("sups: {sources: {more: {network: own, step_rule: clip}}}")
    said = workspace.make(f"{EVALUATION}/perturbed.csv", config=["stored.yaml", "more.yaml"])
    assert finished_jobs(said) == {"train_sup": 1, "evaluate_perturbed": 1}
    assert "own: 1 perturbations, 1 of them measured before" in said


@pytest.mark.workflow
@pytest.mark.parametrize("release", in_ci("c262f344", "0.9.0", *RECENT), indirect=True)
def test_cells_keep_their_names(release, tmp_path):
    for file in Path(EVALUATION).glob("perturbed.*"):
        file.unlink()
    said = Workspace(tmp_path).make(f"{EVALUATION}/perturbed.csv", config="stored.yaml")
    assert said.count("1 perturbations, 1 of them measured before") == 2


@pytest.mark.workflow
@pytest.mark.parametrize("release", ["0.13.0", *in_ci("45200deb")], indirect=True)
def test_the_tables_of_another_release_are_copied_before_a_run_replaces_them(release, tmp_path):
    def contents(folder):
        return {file.name: file.read_bytes() for file in (folder / "tables").iterdir()}

    results = Path("results")
    before = contents(results)
    workspace = Workspace(tmp_path)
    assert "Copies would be kept in results/replaced_0." in workspace.plan(TRANSFER, "-f", config="stored.yaml").text
    assert not list(results.glob("replaced_*"))

    workspace.make(TRANSFER, "-f", config="stored.yaml")
    (copy,) = results.glob("replaced_*")
    assert contents(results) != before
    assert contents(copy)["transfer.csv"] == before["transfer.csv"]
    assert contents(copy).keys() >= before.keys()
    assert "Copies" not in workspace.plan(TRANSFER, "-f", config="stored.yaml").text
