"""Users' subclasses may have options, buffers and weights of any type."""

import json
import sys
from dataclasses import dataclass, field, make_dataclass
from enum import Enum
from pathlib import Path

import numpy as np
import pytest
import torch
from safetensors.torch import load_file

from supcore.errors import SupError
from supcore.networks import ExternalNetwork, save_weights
from supcore.utils.runtime.resume import network_identity
from tests.toy_network import build_toy

PROGRAM = """
import sys, numpy
for line in sys.stdin:
    left, _, result = line.rstrip().split("\\t")
    numpy.save(result, numpy.full(numpy.load(left).shape[:2], 3.0))
    print("done", flush=True)
"""


def test_a_program_may_have_options_of_its_own(images):
    @dataclass(frozen=True)
    class Options:
        command: tuple[str, ...] = (sys.executable, "-c", PROGRAM)
        timeout: float = 600.0
        sign: str = "its own meaning"

    assert (ExternalNetwork(Options()).predict(*images) == 3).all()


def test_a_buffer_may_be_infinite_but_no_weight(toy_network, tmp_path):
    toy_network.register_buffer("mask", torch.tensor([0, -torch.inf]))
    save_weights(toy_network, tmp_path / "weights")
    assert load_file(tmp_path / "weights")["mask"][1] == -torch.inf
    next(toy_network.parameters()).data[0] = torch.inf
    with pytest.raises(SupError, match="is not finite"):
        save_weights(toy_network, tmp_path / "weights")


def quantized(network):
    with torch.random.fork_rng(devices=[]):
        torch.manual_seed(int(1000 * next(network.parameters()).detach().abs().sum()))
        layers = torch.nn.Sequential(torch.nn.Linear(4, 4), torch.nn.LSTM(4, 4))
    return torch.nn.Sequential(torch.ao.quantization.quantize_dynamic(layers))


@pytest.mark.filterwarnings("ignore::DeprecationWarning", "ignore::UserWarning")
@pytest.mark.parametrize("convert", [torch.nn.Module.bfloat16, quantized])
def test_weights_of_any_type_identify_a_network(convert):
    first, again, other = (network_identity(convert(build_toy(seed)))["weights"] for seed in (0, 0, 1))
    assert first == again != other


@pytest.mark.parametrize(
    "make",
    [np.arange, torch.arange, lambda n: Path(str(n)), lambda n: Enum("Kind", "A B C")(n), lambda n: {n, "a"}, np.int64],
)
def test_options_of_any_type_identify_a_network(make):
    def identity(number):
        network = build_toy()
        fields = [("value", object), ("function", object, field(default_factory=lambda: lambda: 0))]
        network.options = make_dataclass("Options", fields)(make(number))
        return json.dumps(network_identity(network))

    assert identity(2) == identity(2) != identity(3)
