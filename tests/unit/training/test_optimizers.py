"""A training with SOAP differs from one with Adam, and resumes as that does."""

import copy

import pytest
import torch

from supcore.data import AugmentationOptions
from supcore.errors import SupError
from supcore.training import AlternatingFinetuning, train_stereo
from supcore.training.soap import Soap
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


def test_a_single_step_of_soap_is_refused(toy_network, pairs, passes, tmp_path):
    with pytest.raises(SupError, match="soap changes no weight in its first step; raise steps"):
        train_stereo(toy_network, pairs, passes(epochs=None, steps=1, optimizer="soap"), checkpoint=tmp_path / "work")


def test_soap_computes_the_weights_of_the_reference_implementation():
    """The expected values are those of pytorch-optimizer 4.1.2, with which the stored weights were trained."""
    generator = torch.Generator().manual_seed(0)
    # Every covariance has full rank. Otherwise, its eigenvectors would depend on the linear algebra library.
    weights = [torch.zeros(shape, dtype=torch.float64) for shape in [(5,), (130, 3), (20, 7, 2, 20)]]
    optimizer = Soap([{"params": weights}], lr=0.01)
    for _ in range(13):
        for weight in weights:
            weight.grad = torch.randn(weight.shape, generator=generator, dtype=torch.float64)
        optimizer.step()
    expected = [-0.0189694, -0.2987404, -0.2323345]
    assert [float(weight.flatten()[:50].sum()) for weight in weights] == pytest.approx(expected, rel=1e-4)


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
