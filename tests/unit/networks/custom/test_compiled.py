"""A user's code under ``torch.compile`` runs eagerly, and the user's own program still compiles."""

import subprocess
import sys
from pathlib import Path

import pytest
import torch

from supcore import StereoPerturbation, UniversalAttack
from supcore.networks import build_network
from supcore.networks.passes import Passes
from tests.configurations import REPOSITORY
from tests.toy_network import gradients_of_mean

NAME = f"{Path(__file__).with_name('compiled.py')}:build"


def check_eager_run(reentrant):
    """Build, predict and attack without one compilation, and then compile a function of the caller."""
    network = build_network(NAME, reentrant=reentrant, offset=10)
    source = sys.modules[type(network.net.smoothing).__module__]
    left, right = torch.rand(2, 1, 3, 16, 32, generator=torch.Generator().manual_seed(0))
    assert network.predict(left, right).min() >= 10
    UniversalAttack(network, StereoPerturbation((8, 8), (16, 32), 0.02)).step(left, right)
    if not reentrant:  # which supports only leaves
        assert gradients_of_mean(network, 0.5 * left.requires_grad_(), right)[0].any()
    assert source.COMPILED == []

    torch.compile(lambda values: values + 1, backend=source.recording)(right)
    assert len(source.COMPILED) == 1
    source.COMPILED.clear()


@pytest.mark.parametrize("reentrant", [False, True])
def test_nothing_is_compiled_if_the_compiler_is_already_loaded(reentrant):
    torch.compiler.reset()
    check_eager_run(reentrant)


def test_the_loss_of_a_subclass_is_not_compiled():
    network = build_network(NAME.replace(":build", ":CompiledLoss"))
    UniversalAttack(network, StereoPerturbation((8, 8), (32, 64), 0.02)).step(*torch.rand(2, 1, 3, 32, 64))
    assert sys.modules[type(network).__module__].COMPILED == []


@pytest.mark.promise
def test_nothing_is_compiled_if_the_users_code_is_the_first_to_need_the_compiler():
    script = f"""
import sys, torch
from {__name__} import build_network, check_eager_run

build_network("anynet").predict(*torch.rand(2, 1, 3, 64, 64))
assert "torch._dynamo" not in sys.modules
check_eager_run(reentrant=False)
"""
    done = subprocess.run([sys.executable, "-c", script], cwd=REPOSITORY, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr


@pytest.mark.slow
def test_control_flow_that_pytorch_must_trace_keeps_its_gradient():
    sup = StereoPerturbation((8, 8), (32, 64), 0.02)
    UniversalAttack(build_network("tests.unit.networks.custom.branching:build"), sup).step(*torch.rand(2, 1, 3, 32, 64))
    assert sup.right.any()


@pytest.mark.slow
def test_flex_attention_keeps_its_gradient():
    pytest.importorskip("torch.nn.attention.flex_attention")
    network = build_network("tests.unit.networks.custom.attending:build")
    left, right = torch.rand(2, 1, 3, 32, 64, generator=torch.Generator().manual_seed(0))
    right.requires_grad_()
    (expected,) = torch.autograd.grad(network.net(left, right).sum(), right)
    passes = Passes.of(network)
    _, (gradient,) = passes.gradients(lambda view: passes.output(left, view).disparity.sum(), right)
    assert expected.any()
    torch.testing.assert_close(gradient, expected)
