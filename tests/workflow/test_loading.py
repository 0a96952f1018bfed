"""The library, the commands and the workflow load every kind of network and weights alike."""

import json
import shutil
from dataclasses import dataclass, field

import pytest
import torch
import yaml

from supcore.cli.common.options import chosen_network
from supcore.networks import load_pretrained, save_weights
from supcore.networks.acceleration import accelerate
from supcore.utils.files import read_json, sha256, write_json
from supcore.utils.files.tensors import read_tensors, write_tensors
from supcore.utils.validation.plausibility import noting_doubts
from supcore.workflow.jobs.networks import load_network
from tests.configurations import merged
from tests.released import FILES, weights_folder
from tests.toy_network import build_toy
from tests.workflow.conftest import REPOSITORY, SMOKE, Workspace

pytestmark = [pytest.mark.workflow, pytest.mark.promise]

MODULE = """
import torch
from torch import nn

class Matcher(nn.Module):
    def __init__(self):
        super().__init__()
        self.sharpness = nn.Parameter(torch.rand(()))

    def forward(self, left, right):
        costs = torch.stack([(left - right.roll(shift, 3)).abs().mean(1) for shift in range(24)], 1)
        weights = (-self.sharpness * nn.functional.avg_pool2d(costs, 7, 1, 3)).softmax(1)
        return (weights * torch.arange(24.0).view(1, -1, 1, 1)).sum(1, keepdim=True)

def build():
    return Matcher(), {"values": "0..1", "output": 0, "factor": 1, "padding_unit": 1}

def build_trained():
    matcher, options = build()
    matcher.load_state_dict(torch.load("module.pth"))
    return matcher, options
"""
SMALL = merged([SMOKE])["networks"]["psmnet"]["options"]
HUB = {"hub": "me/stereo", "file": "model.safetensors"}


@dataclass(frozen=True)
class Case:
    """A network as the library takes it, and its weights as a configuration gives them.

    Attributes:
        converted: the first digits of the hash of the converted weights in version 0.13.0, if the input is fixed.
        unapplied: options that only the library and the commands apply. The workflow must ask for them.
    """

    network: str
    weights: str | None
    entry: dict
    converted: str = ""
    options: dict = field(default_factory=dict)
    key: str | None = None
    unapplied: dict = field(default_factory=dict)
    is_real: bool = False


def file(network, path, converted="", **more):
    reading = {"key": more["key"]} if "key" in more else {}
    return Case(network, path, {"bundled": path, **reading}, converted, **more)


ALIGNED = {"align_corners": True}
CASES = {
    "demo": Case("psmnet", "demo", {"bundled": "resources/demo_weights/psmnet.safetensors"}, "91391752"),
    "options_in_header": file("psmnet", "aligned.safetensors", "2bd0ab79"),
    "overridden_header": file("psmnet", "aligned.safetensors", "91391752", options={"align_corners": False}),
    "options_in_provenance": file("psmnet", "old.safetensors", "2bd0ab79", options=SMALL, unapplied=ALIGNED),
    "checkpoint": file("psmnet", "training.pth", "91391752", options=SMALL, key="average"),
    "hub": Case("psmnet", "hf://me/stereo/model.safetensors", HUB, "2bd0ab79", options=SMALL | ALIGNED),
    "release": Case("psmnet", "kitti15", {"registry": "kitti15"}, options=SMALL),
    "student": Case("aanet", "distilled", {"registry": "distilled"}, "53ebfdf4"),
    "unpacked_release": file("psmnet", "psmnet_kitti15.checkpoint", "2bd0ab79", options=SMALL),
    "subclass": file("tests.toy_network:Toy", "toy.safetensors"),
    "module": file("mine.py:build", "module.pth", "2b98df05"),
    "module_with_its_weights": Case("mine.py:build_trained", None, {"untrained": True}, "6cec3fd4"),
    "onnx": Case("matcher.onnx", None, {"untrained": True}),
    "real_release": Case("nvresnet2d", "kitti_raw", {"registry": "kitti_raw"}, "377c11e1", is_real=True),
    "real_file": file("nvresnet2d", f"downloads/{FILES['nvresnet2d']}", "377c11e1", is_real=True),
}


@pytest.fixture(scope="module")
def workspace(tmp_path_factory):
    """A user's folder with all these files."""
    folder = tmp_path_factory.mktemp("loading")
    (folder / "downloads").mkdir()
    psmnet = load_pretrained("psmnet", "demo", **ALIGNED)
    state = psmnet.state_dict()
    save_weights(psmnet, folder / "aligned.safetensors")
    shutil.copy(folder / "aligned.safetensors", folder / "downloads/me--stereo--main--model.safetensors")
    write_tensors(folder / "old.safetensors", state, {})
    settings = {"params": {"network": {"options": SMALL | ALIGNED}}}
    artifacts = {"weights": {"sha256": sha256(folder / "old.safetensors")}}
    write_json(folder / "old.json", {"format": 1, "settings": settings, "artifacts": artifacts})
    torch.save({"average": state, "epoch": 3}, folder / "training.pth")
    torch.save({"state_dict": state}, folder / "psmnet_kitti15.checkpoint")
    torch.save({"state_dict": state}, folder / "downloads/psmnet_upstream_KITTI2015.tar")
    save_weights(build_toy(seed=1), folder / "toy.safetensors")
    (folder / "mine.py").write_text(MODULE)
    torch.save({"sharpness": torch.tensor(500.0)}, folder / "module.pth")

    namespace = {}
    exec(MODULE, namespace)
    matcher = namespace["Matcher"]()
    matcher.sharpness.data.fill_(500)
    torch.onnx.export(matcher, tuple(torch.rand(2, 1, 3, 64, 128)), folder / "matcher.onnx", dynamo=False)
    return Workspace(folder)


def through_workflow(workspace, name, case):
    """The network that the jobs of a run get, and the converted file."""
    config = yaml.safe_load(SMOKE.read_text())
    weights = f"results/weights/{name}/demo.safetensors"
    if name == "release":  # random weights would be rejected, so the miniature stands in for the published PSMNet
        registry = yaml.safe_load((REPOSITORY / "config/weights.yaml").read_text())
        del registry["weights"]["psmnet"]["kitti15"]["parameters"]
        (workspace.folder / "registry.yaml").write_text(yaml.safe_dump(registry))
        config["weights_registry"] = "registry.yaml"

    def configure(options):
        entry = case.entry | {"options": options}
        config["networks"] = {name: {"architecture": case.network, "weights": {"demo": entry}}}
        (workspace.folder / "mine.yaml").write_text(yaml.safe_dump(config))

    if case.unapplied:
        configure(case.options)
        refused = workspace.snakemake("--dry-run", weights, config="mine.yaml")
        assert refused.returncode != 0
        assert all(option in refused.stdout for option in case.unapplied)
    configure(case.options | case.unapplied)
    workspace.make(weights, config="mine.yaml", cores=1)
    settings = read_json((workspace.folder / weights).with_suffix(".json"))["settings"]
    assert "warnings" not in settings
    return load_network(settings["params"]["network"], weights, "cpu"), weights


@pytest.mark.filterwarnings("ignore::DeprecationWarning", "ignore::torch.jit.TracerWarning")
@pytest.mark.parametrize("name", CASES)
def test_all_routes_give_the_same_network(workspace, name, monkeypatch):
    case = CASES[name]
    monkeypatch.chdir(workspace.folder)
    monkeypatch.syspath_prepend(REPOSITORY)
    cache = workspace.folder / "downloads"
    if case.is_real:
        shutil.copyfile(weights_folder() / FILES[case.network], cache / FILES[case.network])

    with noting_doubts() as library_warnings:
        library = accelerate(load_pretrained(case.network, case.weights, cache=cache, key=case.key, **case.options))
    with noting_doubts() as command_warnings:
        options = tuple(f"{option}={json.dumps(value)}" for option, value in case.options.items())
        command = chosen_network(case.network, case.weights, options, case.key, cache, "cpu")
    workflow, converted = through_workflow(workspace, name, case)

    assert sha256(converted).startswith(case.converted)
    assert command_warnings == library_warnings == []

    left = torch.rand(1, 3, 64, 128, generator=torch.Generator().manual_seed(0))
    prediction = library.predict(left, left.roll(-5, 3))
    assert torch.equal(command.predict(left, left.roll(-5, 3)), prediction)
    assert torch.equal(workflow.predict(left, left.roll(-5, 3)), prediction)
    assert vars(command.options) == vars(library.options)
    assert vars(workflow.options) == vars(library.options)


# ---- weights that version 0.10.0 did not verify ----------------------------------------------------------------------
LENIENT = """
class Lenient(Matcher):
    def load_state_dict(self, state):
        super().load_state_dict(state, strict=False)
"""
CONVERTED = "results/weights/mine/demo.safetensors"
CLEAN = "results/evaluations/synthetic_driving/mine/demo/clean.csv"


def run_as_0_10_0(folder, source, sharpness=500.0):
    """Evaluate a module, and rewrite the metadata as if version 0.10.0 had converted a file with this sharpness."""
    workspace = Workspace(folder)
    (folder / "mine.py").write_text(source)
    torch.save({"sharpness": torch.tensor(500.0)}, folder / "module.pth")
    network = {"architecture": "mine.py:build", "weights": {"demo": {"bundled": "module.pth"}}}
    config = workspace.changed_config(networks={"mine": network})
    workspace.make(CLEAN, config=config, cores=1)

    if sharpness != 500:
        torch.save({"sharpness": torch.tensor(sharpness)}, folder / "module.pth")
    file = (folder / CONVERTED).with_suffix(".json")
    metadata = read_json(file)
    del metadata["settings"]["verified"]
    metadata["versions"]["supcore"] = "0.10.0"
    metadata["fingerprint"]["settings"]["content"] = sha256(folder / "module.pth")
    write_json(file, metadata)
    return workspace, config


def test_unverified_weights_are_kept_without_their_file_and_checked_with_it(tmp_path):
    workspace, config = run_as_0_10_0(tmp_path, MODULE)
    (tmp_path / "module.pth").rename(tmp_path / "away.pth")
    runs = [workspace.make(CLEAN, *flags, config=config, cores=1) for flags in (["--dry-run"], [], [])]
    assert [said.count("to check them, restore module.pth") for said in runs] == [1, 1, 0]

    (tmp_path / "away.pth").rename(tmp_path / "module.pth")
    said = workspace.make(CLEAN, config=config, cores=1)
    assert ("Changed for bundled_weights" in said, f"{CLEAN}: reused" in said) == (True, True)
    assert not workspace.plan(CLEAN, config=config).rules


@pytest.mark.parametrize("sharpness", [500.0, 50.0])
def test_results_of_unverified_weights_are_recomputed_only_if_these_change(tmp_path, sharpness):
    workspace, config = run_as_0_10_0(tmp_path, MODULE + LENIENT, sharpness)
    before = read_json((tmp_path / CLEAN).with_suffix(".json"))
    workspace.make(CLEAN, config=config, cores=1)
    assert read_tensors(tmp_path / CONVERTED)[0]["sharpness"] == sharpness
    assert (read_json((tmp_path / CLEAN).with_suffix(".json")) == before) == (sharpness == 500)


@pytest.mark.parametrize(("image_size", "is_converted_again"), [([60, 120], True), ([64, 128], False)])
def test_a_small_padding_unit_of_0_12_0_is_detected_again_if_images_need_padding(
    tmp_path, image_size, is_converted_again
):
    workspace = Workspace(tmp_path)
    (tmp_path / "mine.py").write_text(MODULE)
    torch.save({"sharpness": torch.tensor(500.0)}, tmp_path / "module.pth")
    network = {"architecture": "mine.py:build", "weights": {"demo": {"bundled": "module.pth"}}}
    config = workspace.changed_config(networks={"mine": network}, image_size=image_size)
    workspace.make(CONVERTED, config=config, cores=1)

    file = (tmp_path / CONVERTED).with_suffix(".json")
    metadata = read_json(file)
    metadata["settings"]["verified"] = 2
    write_json(file, metadata)
    assert bool(workspace.plan(CONVERTED, config=config).rules) == is_converted_again
