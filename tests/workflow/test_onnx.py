"""An ONNX file as a network of a configuration."""

import json

import pytest

from supcore.utils.files import sha256
from tests.unit.networks.onnx.test_network import COLOR, export, match

pytestmark = pytest.mark.workflow

SUP = "results/sups/deployed/exported/tile32_eps0.02/seed0/sup"


@pytest.mark.promise
def test_it_needs_no_weights_and_a_changed_file_makes_its_results_again(workspace):
    file = workspace.folder / "model.onnx"
    export(match, [COLOR, COLOR], file)
    config = workspace.changed_config(networks__deployed={"architecture": "model.onnx"})
    workspace.make(f"{SUP}.safetensors", config=config)
    (network,) = json.loads(workspace.read(f"{SUP}.json"))["settings"]["params"]["networks"]
    assert network["code"] == f"SHA-256 {sha256(file)}"
    assert workspace.plan(f"{SUP}.safetensors", config=config).rules == {}

    export(lambda *views: match(*views) + 0.01, [COLOR, COLOR], file)
    assert workspace.plan(f"{SUP}.safetensors", config=config).rules["train_sup"] == 1


@pytest.mark.promise
def test_a_released_file_is_fetched_again_once_a_job_reads_it(workspace):
    export(match, [COLOR, COLOR], workspace.folder / "copy")
    (workspace.folder / "weights.yaml").write_text("weights: {released.onnx: {first: {path: copy}}}")
    network = {"architecture": "released.onnx", "weights": {"theirs": {"registry": "first"}}}
    config = workspace.changed_config(
        networks__deployed=network,
        weights_registry="weights.yaml",
        sups__weights=["demo", "theirs"],
        evaluation__datasets={"synthetic_things": {"split": "test", "weights": ["demo", "theirs"]}},
    )
    weights, errors = "weights/deployed/theirs.safetensors", "evaluations/synthetic_things/deployed/theirs/clean.csv"
    workspace.make(f"results/{weights}", config=config)
    (workspace.folder / "results/downloads/deployed/theirs.checkpoint").unlink()
    assert workspace.plan(f"results/{weights}", "--rerun-triggers", "mtime", config=config).rules == {}
    assert "download_weights" in workspace.make(f"results/{errors}", config=config)
