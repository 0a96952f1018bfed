"""A network with its weights in one call: demo weights, and files that state their options."""

import json
import re
import shutil

import pytest
import torch
import yaml

from supcore.errors import SupError
from supcore.networks import build_network, load_pretrained, load_weights, save_weights
from supcore.networks.loading.pretrained import verify_hash
from supcore.networks.spec.weights import demo_networks
from supcore.utils.files import sha256, write_json
from supcore.utils.files.package_files import SHIPPED, shipped_file
from tests.conftest import SMALL

CONFIG = yaml.safe_load((SHIPPED / "config/config.yaml").read_text())


@pytest.mark.parametrize("name", demo_networks())
def test_demo_weights_need_no_options(name):
    """They are those of the demo's configuration."""
    assert demo_networks() == sorted(CONFIG["networks"])
    entry = CONFIG["networks"][name]
    expected = build_network(name, **entry["options"])
    load_weights(expected, SHIPPED / entry["weights"]["demo"]["bundled"])
    network = load_pretrained(name, "demo")
    assert network.options == expected.options
    assert not network.training
    found = network.state_dict()
    assert all(torch.equal(found[key], value) for key, value in expected.state_dict().items())


def test_a_file_states_its_options_and_arguments_override_them(make_small_network, tmp_path, images):
    network, file = make_small_network("psmnet_deform6", max_disparity=32), tmp_path / "mine.safetensors"
    save_weights(network, file)
    loaded = load_pretrained("psmnet_deform6", file)
    assert loaded.options == network.options
    assert torch.equal(loaded.predict(*images), network.predict(*images))
    assert load_pretrained("psmnet_deform6", file, align_corners=True).options.align_corners


def test_a_file_without_a_header_needs_its_options(make_small_network, tmp_path):
    for name in ("mine.pth", "without suffix"):
        torch.save(make_small_network().state_dict(), tmp_path / name)
        assert load_pretrained("psmnet", tmp_path / name, **SMALL).options.base_channels == 4
    with pytest.raises(SupError, match="weights of another network or other options"):
        load_pretrained("psmnet", tmp_path / "mine.pth")


@pytest.mark.parametrize(
    ("name", "weights", "message"),
    [
        ("psmnet_deform6", "{file}", "contains weights of psmnet, not of psmnet_deform6"),
        ("psmnet", "missing.safetensors", "missing.safetensors: file not found"),
        ("igev_stereo", "demo", "igev_stereo: has no demo weights; demo weights exist for aanet, deeppruner, psmnet, "),
        ("psmnet", "kitti", r"weights.yaml: weights.psmnet.kitti: not listed; choose from kitti15, "),
        ("my.module:Net", "kitti15", "network my.module:Net: has no weights called 'kitti15'; give the path of a file"),
        ("psmnt", "demo", r"unknown network 'psmnt'; did you mean psmnet\? Known: "),
    ],
)
def test_missing_weights_are_named(name, weights, message, make_small_network, tmp_path):
    save_weights(make_small_network(), tmp_path / "mine.safetensors")
    with pytest.raises(SupError, match=message) as refusal:
        load_pretrained(name, weights.format(file=tmp_path / "mine.safetensors"))
    assert "\n" not in str(refusal.value)


def test_only_a_network_with_weights_needs_some():
    network = load_pretrained("supcore.networks.external:ExternalNetwork", command=["match"])
    assert network.options.command == ("match",)
    with pytest.raises(SupError, match=r"^network psmnet: needs weights; .*, or a file \(the argument weights\)$"):
        load_pretrained("psmnet")


def test_a_class_around_a_network_may_load_its_weights_or_get_them(monkeypatch, tmp_path):
    """They are those of the network inside, whose options the file states."""
    (tmp_path / "around.py").write_text(AROUND)
    monkeypatch.syspath_prepend(tmp_path)
    demo = load_pretrained("psmnet", "demo").state_dict()
    file = shipped_file("resources/demo_weights/psmnet.safetensors")
    loaded = [
        load_pretrained("around:Loads"),
        load_pretrained("around:Builds", file),
        load_pretrained("around:Builds", file, prefix="inner."),
        load_pretrained("around:Builds", file, prefix="inner"),
    ]
    for network in loaded:
        weights = network.inner.state_dict()
        assert all(torch.equal(weights[name], value) for name, value in demo.items())
    with pytest.raises(SupError, match=r"^network around:Builds: needs weights"):
        load_pretrained("around:Builds")
    with pytest.raises(SupError, match="weights of another network or other options"):
        load_pretrained("around:Builds", shipped_file("resources/demo_weights/aanet.safetensors"))


AROUND = """
from supcore.networks import StereoNetwork, build_network, load_pretrained

class Loads(StereoNetwork):
    def __init__(self):
        super().__init__()
        self.inner = load_pretrained("psmnet", "demo")

    def estimate(self, left, right, *, finest_only):
        return [self.inner(left, right).disparity]

    def loss(self, output, target):
        return self.inner.loss(output, target)

class Builds(Loads):
    def __init__(self):
        StereoNetwork.__init__(self)
        options = {"base_channels": 8, "block_counts": (1, 2, 1, 1), "pooling_sizes": (16, 8, 4, 2)}
        self.inner = build_network("psmnet", max_disparity=32, **options)
"""


def test_weights_that_differ_from_their_provenance_are_refused(tmp_path):
    """One bit of a number leaves a file that loads."""
    weights, provenance = tmp_path / "psmnet.safetensors", tmp_path / "psmnet.json"
    for file in (weights, provenance):
        shutil.copy(shipped_file(f"resources/demo_weights/{file.name}"), file)
    verify_hash(weights)
    *most, last = weights.read_bytes()
    weights.write_bytes(bytes([*most, last ^ 1]))
    message = f"{weights}: does not match {provenance}; download both files again"
    with pytest.raises(SupError, match=f"^{re.escape(message)}$"):
        verify_hash(weights)
    for other in ("", "[]", json.dumps({"artifacts": {"weights": {"sha256": "of another"}}})):
        provenance.write_text(other)
        verify_hash(weights)
    provenance.unlink()
    verify_hash(weights)


@pytest.mark.parametrize("name", ["missing.PTH", "missing.bin", "missing", "."])
def test_a_path_is_no_name_of_released_weights(name, tmp_path):
    problem = "is a folder; specify a file inside it" if name == "." else "file not found; check the path"
    with pytest.raises(SupError, match=f"^{re.escape(f'{tmp_path / name}: {problem}')}$"):
        load_pretrained("psmnet", tmp_path / name)


def test_a_missing_file_of_the_library_is_named():
    with pytest.raises(SupError, match=r"config/other.yaml: not found in the installation"):
        shipped_file("config/other.yaml")


def test_a_released_file_given_by_its_path_runs_as_under_its_name(tmp_path):
    file, registry = tmp_path / "copy.pth", tmp_path / "weights.yaml"
    torch.save(build_network("rtstereonet").state_dict(), file)
    entry = {"path": str(file), "sha256": sha256(file), "corrected": {"max_disparity": 96}}
    write_json(registry, {"weights": {"rtstereonet": {"theirs": entry}}})
    for options, expected in (({}, 96), ({"max_disparity": 48}, 48), ({"as_published": True}, 192)):
        assert load_pretrained("rtstereonet", file, registry=registry, **options).options.max_disparity == expected


@pytest.mark.parametrize("path", ["./mine.py", "mine.py", "code/mine.py"])
def test_a_missing_file_of_code_is_named(path):
    with pytest.raises(SupError, match="is not a Python file; check the path"):
        load_pretrained(f"{path}:Network")
