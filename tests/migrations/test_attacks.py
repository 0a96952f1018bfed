"""The attacks that 0.14.0 finished or began, some with methods that were removed since: see stored/README.md."""

import json
import shutil
import sys
import tarfile
from pathlib import Path

import pandas as pd
import pytest
import torch

from supcore.perturbation import StereoPerturbation
from supcore.utils.imports import code_of
from supcore.utils.runtime.resume import read_checkpoint
from tests.migrations.test_stored import PLAIN, RANGE, STORED, SUPS, finished_jobs
from tests.unit.cli.command import refused, run, supcore
from tests.workflow.conftest import Workspace

ATTACK = ["attack", *PLAIN, *RANGE, "--tile", 16]
CONFIGS = ["stored.yaml", "attacks.yaml"]


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    """Work in a folder that 0.14.0 has left."""
    for name in ("0.14.0", "0.14.0-attacks"):
        with tarfile.open(STORED / f"{name}.tar.xz") as archive:
            archive.extractall(tmp_path, filter="data")
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    for module in ("own_network", "plain"):
        monkeypatch.delitem(sys.modules, module, raising=False)
    code_of.cache_clear()


def tiles_of(file):
    sup = StereoPerturbation.load(file)
    return torch.stack((sup.left, sup.right))


def sup_of(source):
    return Path(SUPS.format(source), "sup.safetensors")


@pytest.mark.promise
@pytest.mark.parametrize("name", ["short", "continued"])
def test_an_unfinished_multistart_continues_from_its_best_tiles(name):
    checkpoint = Path(f".{name}.safetensors.unfinished")
    stored = read_checkpoint(checkpoint)
    best = stored["best"] if name == "short" else stored["continuation"]["progress"]["best"]
    assert tiles_of(checkpoint).equal(best["tiles"])

    done = run(*ATTACK, "--continued-steps", 64, "-o", f"{name}.safetensors")
    assert done.exit_code == 0, done.output
    assert "starting over" not in done.output
    ascent = read_checkpoint(checkpoint)["ascent"]
    assert ascent["starts"][0]["origin"] == "the unfinished optimization"
    assert ascent["best"]["score"] >= ascent["history"][0]["d1_clean"] > 0
    assert ascent["history"][0]["d1_clean"] == pytest.approx(best.get("score", best.get("error")))
    assert tiles_of(checkpoint).equal(tiles_of(f"{name}.safetensors"))


@pytest.mark.parametrize("name", ["two_stage", "sign", "stripes"])
def test_the_checkpoint_of_a_removed_method_opens_as_tiles_and_is_never_replaced(name):
    checkpoint = Path(f".{name}.safetensors.unfinished")
    content = checkpoint.read_bytes()
    assert tiles_of(checkpoint).equal(tiles_of(f"{name}_tiles.safetensors"))
    assert "16x16" in supcore("show", checkpoint)
    assert "D1" in supcore("evaluate", *PLAIN, *RANGE, "--sup", checkpoint)
    for options in ([], ["--stripes", 4000]):
        assert "finish it with supcore 0.14.0" in refused(*ATTACK, *options, "-o", f"{name}.safetensors")
    assert checkpoint.read_bytes() == content


def test_the_checkpoint_of_a_training_is_no_sup():
    assert "contains no tiles" in refused("show", ".fallback.safetensors.unfinished")


@pytest.mark.workflow
@pytest.mark.promise
def test_the_workflow_keeps_the_checkpoint_of_the_former_stripe_search(tmp_path):
    checkpoint = Path("results/checkpoints/search_stripes/searched/trained/tile16_eps0.02_seed1.pt")
    checkpoint.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(".stripes.safetensors.unfinished", checkpoint)
    done = Workspace(tmp_path).snakemake(str(sup_of("searched")).replace("seed0", "seed1"), config=CONFIGS)
    assert done.returncode != 0
    assert "former stripe search; finish it with supcore 0.14.0" in done.stdout
    assert checkpoint.read_bytes() == Path(".stripes.safetensors.unfinished").read_bytes()


@pytest.mark.workflow
@pytest.mark.promise
def test_finished_sups_stay_current_and_show_their_effort(tmp_path):
    Path("one_seed.yaml").write_text("sups: {sources: {searched: {seeds: [0]}}}")
    said = Workspace(tmp_path).make("results/tables/ranking.csv", config=[*CONFIGS, "one_seed.yaml"])
    assert not finished_jobs(said).keys() & {"train_sup", "search_stripes"}
    efforts = json.loads(Path("results/tables/transfer.json").read_text())["settings"]["recorded"]["efforts"]
    assert {source: effort for source, *_, effort in efforts} == {
        "growing": {"steps": 208, "starts": 10, "batch": 2},
        "targeted": {"steps": 144, "starts": 9, "batch": 2},
    }


@pytest.mark.workflow
@pytest.mark.promise
def test_a_growing_sup_is_extended_from_its_tiles_and_then_from_its_checkpoint(tmp_path):
    def extend(limit):
        Path("limit.yaml").write_text(f"sups: {{sources: {{growing: {{continued_steps: {limit}}}}}}}")
        Workspace(tmp_path).make(str(sup_of("growing")), config=[*CONFIGS, "limit.yaml"])
        return pd.read_csv(sup_of("growing").with_name("history.csv"))

    before = pd.read_csv(sup_of("growing").with_name("history.csv"))["d1_ground_truth"].max()
    first = extend(65)
    checkpoint = Path("results/checkpoints/train_sup/growing/trained/tile16_eps0.02_seed0.pt")
    assert read_checkpoint(checkpoint)["ascent"]["starts"][0]["origin"] == "the earlier result"
    assert (first["step"][0], first["d1_ground_truth"][0]) == (0, before)
    second = extend(128)
    assert second[: len(first)].equals(first)
    assert (first["step"].max(), second["step"].max()) == (208, 272)
    assert "resuming from step 20" in Path("logs/train_sup/growing/trained/tile16_eps0.02_seed0.log").read_text()
