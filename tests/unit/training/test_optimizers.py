"""A training with SOAP differs from one with Adam, and resumes as that does."""

import copy

import pytest
import torch

from supcore.errors import SupError
from supcore.training import train_stereo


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


def test_adam_is_not_named_in_a_checkpoint_and_other_optimizers_are_refused(passes):
    assert "optimizer" not in passes().identity()
    with pytest.raises(SupError, match="optimizer must be adam or soap, got 'sgd'"):
        passes(optimizer="sgd")
