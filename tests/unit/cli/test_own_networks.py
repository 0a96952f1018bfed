"""The commands take networks from outside the library: programs, classical matchers, and files of several weights."""

import json
import sys

import pytest
import torch

from supcore.networks import build_network
from supcore.perturbation import StereoPerturbation
from supcore.utils.files.package_files import SHIPPED
from supcore.utils.files.tensors import read_tensors
from tests.unit.cli.command import PAIR, run, supcore

COMMAND = json.dumps([sys.executable, str(SHIPPED / "examples" / "block_matching.py"), "32"])
PROGRAM = ("--network", "supcore.networks.external:ExternalNetwork", "--option", f"command={COMMAND}")
MATCHER = ("--network", "examples.semi_global_matching:SemiGlobalMatching", "--option", "max_disparity=32")


@pytest.fixture
def sup(tmp_path):
    """Random signs, strong enough to change block matching."""
    path = tmp_path / "sup.safetensors"
    StereoPerturbation.random_signs((64, 64), (128, 256), 0.1, torch.Generator().manual_seed(0)).save(path)
    return path


@pytest.mark.parametrize("network", [PROGRAM, MATCHER], ids=["program", "matcher"])
def test_a_method_without_gradients_is_evaluated_and_attacked_by_stripes(network, sup, tmp_path):
    lines = supcore("evaluate", *network, "--sup", sup, *PAIR).splitlines()
    assert lines[0] == f"{network[1]}, 1 pair, {sup}, epsilon 0.1"
    assert float(lines[-1].split()[1]) > 0
    output = tmp_path / "stripes.safetensors"
    supcore("attack", *network, *PAIR, "--stripes", "3", "-o", output)
    _, header = read_tensors(output)
    assert header["predictions"] < 20  # the smallest race
    assert header["stripes"][0].keys() == {"down", "across", "shift", "phase", "color"}
    assert set(tmp_path.iterdir()) == {sup, output}


def test_an_option_that_stripes_would_ignore_is_refused(tmp_path):
    done = run("attack", *MATCHER, *PAIR, "--steps", "5", "-o", tmp_path / "sup.safetensors")
    assert done.exit_code == 2
    assert "--steps: applies only to gradient-based attacks, not to a stripe search; remove it" in done.output
    assert not list(tmp_path.iterdir())


def test_a_state_dict_among_several_is_chosen_by_its_key(sup, tmp_path):
    network = ("--network", "examples.foreign_network:Wrapped", "--weights", tmp_path / "two.pth")
    state = build_network(network[1]).state_dict()
    torch.save({"ema": state, "last": state}, tmp_path / "two.pth")
    assert "SUP" in supcore("evaluate", *network, "--key", "ema", "--sup", sup, *PAIR)
