"""A training with SOAP differs from one with Adam, and resumes as that does."""

import copy
import os
import subprocess
import sys

import pytest
import torch

from supcore.data import AugmentationOptions
from supcore.errors import SupError
from supcore.training import AlternatingFinetuning, train_stereo
from supcore.utils.validation.plausibility import noting_doubts
from tests.toy_network import build_toy


def test_soap_resumes_with_equal_bytes_after_new_eigenvectors(toy_network, pairs, passes, kill_after, tmp_path):
    def train(name, optimizer="soap", progress=None):
        network = copy.deepcopy(toy_network)
        options = passes(epochs=None, steps=13, checkpoint_every=11, optimizer=optimizer)
        train_stereo(network, pairs, options, checkpoint=tmp_path / name, progress=progress)
        return torch.cat([weight.flatten() for weight in network.parameters()])

    whole = train("whole")
    kill_after(11, train, "killed")
    assert torch.equal(train("killed"), whole)
    assert not torch.equal(train("whole", "adam"), whole)  # neither its steps nor its checkpoint


@pytest.mark.slow
def test_soap_does_not_need_an_installed_transformers_to_work(tmp_path):
    (tmp_path / "transformers.py").write_text("raise ImportError('needs another huggingface-hub')")
    program = "from supcore.training.optimizers import _soap_class; print(_soap_class().__name__); import transformers"
    path = os.pathsep.join([str(tmp_path), *sys.path])
    command = [sys.executable, "-c", program]
    done = subprocess.run(command, env=os.environ | {"PYTHONPATH": path}, capture_output=True, text=True, check=False)
    assert done.stdout == "SOAP\n", done.stderr
    assert "needs another huggingface-hub" in done.stderr


def test_a_checkpoint_is_not_resumed_with_other_frozen_weights_or_another_extension(pairs, passes, tmp_path):
    class OtherLoss(AlternatingFinetuning):
        def _loss_of(self, network, output, target):
            return network.loss(output, target)

    def takes_steps(network, kind):
        steps = []
        options = passes(epochs=None, steps=1, augmentation=AugmentationOptions((16, 32)))
        with noting_doubts(despite_doubts=True):
            arguments = {"checkpoint": tmp_path / "work", "progress": lambda step, row: steps.append(step)}
            train_stereo(network, pairs, options, extension=kind(attacks=0), **arguments)
        return bool(steps)

    assert takes_steps(build_toy(), AlternatingFinetuning)
    assert not takes_steps(build_toy(), AlternatingFinetuning)
    assert takes_steps(build_toy(), OtherLoss)
    partly_frozen = build_toy()
    partly_frozen.features.requires_grad_(False)
    assert takes_steps(partly_frozen, OtherLoss)


def test_adam_is_not_named_in_a_checkpoint_and_other_optimizers_are_refused(passes):
    assert "optimizer" not in passes().identity()
    with pytest.raises(SupError, match="optimizer must be adam or soap, got 'sgd'"):
        passes(optimizer="sgd")
