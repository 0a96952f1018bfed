"""Which networks can be attacked, and that attacks leave them as they were."""

import copy
from dataclasses import replace

import pytest
import torch

from supcore.attack import PER_IMAGE_ATTACKS, PerImageAttack, UniversalAttack
from supcore.errors import SupError
from supcore.networks import StereoNetwork
from supcore.perturbation import StereoPerturbation


@pytest.fixture
def sup():
    return StereoPerturbation(size=(8, 16), image_size=(32, 64), epsilon=0.02)


@pytest.mark.parametrize(("kind", "training"), [("universal", True), ("universal", False), ("per image", True)])
def test_network_and_images_do_not_change(toy_network, sup, images, kind, training):
    """Weights, batch-norm statistics, gradient flags, gradients and the training flag."""
    toy_network.train(training)
    next(toy_network.parameters()).requires_grad_(False)
    weights = copy.deepcopy(toy_network.state_dict())
    gradient_flags = [parameter.requires_grad for parameter in toy_network.parameters()]
    left, right = (image.clone() for image in images)

    if kind == "universal":
        UniversalAttack(toy_network, sup, 1e-3).step(left, right)
    else:
        PerImageAttack(toy_network, 0.02, PER_IMAGE_ATTACKS["fgsm"])(left, right, [0, 1])

    for name, value in toy_network.state_dict().items():
        assert torch.equal(weights[name], value), name
    assert [parameter.requires_grad for parameter in toy_network.parameters()] == gradient_flags
    assert all(parameter.grad is None for parameter in toy_network.parameters())
    assert {module.training for module in toy_network.modules()} == {training}
    assert torch.equal(left, images[0])
    assert torch.equal(right, images[1])
    assert not left.requires_grad


def test_a_module_from_elsewhere_needs_a_wrapper(sup):
    for module in (torch.nn.Flatten(), [torch.nn.Flatten()]):
        with pytest.raises(SupError, match=r"^Flatten is not a StereoNetwork; wrap a module with supcore.from_module"):
            UniversalAttack(module, sup)


@pytest.mark.parametrize("context", [torch.no_grad, torch.inference_mode])
@pytest.mark.parametrize("kind", ["universal", *PER_IMAGE_ATTACKS])
def test_an_attack_works_where_gradients_are_switched_off(toy_network, images, context, kind):
    """As in a loop that evaluates, which may also have read the images."""

    def attacked(left, right):
        if kind == "universal":
            sup = StereoPerturbation(size=(8, 16), image_size=(32, 64), epsilon=0.02)
            UniversalAttack(toy_network, sup).step(left, right)
            return sup.left
        options = replace(PER_IMAGE_ATTACKS[kind], steps=1)
        return PerImageAttack(toy_network, 0.02, options)(left, right, [0, 1])[0]

    expected = attacked(*images)
    with context():
        assert torch.equal(attacked(*images), expected)
        assert torch.equal(attacked(*(image.clone() for image in images)), expected)


def test_a_network_from_inference_mode_is_an_error_that_says_so(sup):
    with torch.inference_mode():
        network = WithoutGradient()
    with pytest.raises(SupError, match=r"WithoutGradient: was created inside torch\.inference_mode\(\)"):
        UniversalAttack(network, sup)


class WithoutGradient(StereoNetwork):
    """No gradient passes its estimate, and its class does not say so."""

    def estimate(self, left, right, *, finest_only, **options):
        return [(left - right).mean(dim=1, keepdim=True).detach()]

    def loss(self, output, target):
        return (output.disparity - target).abs().mean()


def test_a_network_without_a_gradient_is_an_error(sup, images):
    """And stays in training, as after every error."""
    network = WithoutGradient().train()
    message = r"^network WithoutGradient: its output has no gradient; attack a differentiable substitute"
    with pytest.raises(SupError, match=message):
        UniversalAttack(network, sup, alpha=0.01).step(*images)
    with pytest.raises(SupError, match=message):
        PerImageAttack(network, 0.02, PER_IMAGE_ATTACKS["apgd"])(*images, [0, 1])
    assert network.training


class NotANumber(WithoutGradient):
    """Its disparities are finite, but their gradient is that of the square root at zero."""

    def estimate(self, left, right, *, finest_only, **options):
        return [1 + (left + right + (left - left).abs().sqrt()).mean(dim=1, keepdim=True)]


def test_a_gradient_that_is_not_finite_is_an_error_and_no_attack_without_effect(sup, images):
    message = r"^network NotANumber: its gradient is infinite or NaN; attack a differentiable substitute"
    with pytest.raises(SupError, match=message):
        UniversalAttack(NotANumber(), sup).step(*images)
    with pytest.raises(SupError, match=message):
        PerImageAttack(NotANumber(), 0.02, PER_IMAGE_ATTACKS["fgsm"])(*images, [0, 1])


class OneView(StereoNetwork):
    """Ignores the right view."""

    def estimate(self, left, right, *, finest_only, **options):
        return [1 + left.square().mean(dim=1, keepdim=True)]

    def loss(self, output, target):
        return (output.disparity - target).abs().mean()


def test_a_network_may_ignore_a_view(sup, images):
    """Only the other one is perturbed."""
    UniversalAttack(OneView(), sup).step(*images)
    assert sup.left.any()
    assert not sup.right.any()

    left, right = PerImageAttack(OneView(), 0.02, PER_IMAGE_ATTACKS["fgsm"])(*images, [0, 1])
    assert not torch.equal(left, images[0])
    assert torch.equal(right, images[1])


@pytest.mark.parametrize("dtype", [torch.float64, torch.float16])
def test_images_of_any_precision_are_attacked(toy_network, sup, images, dtype):
    left, right = (image.to(dtype) for image in images)
    UniversalAttack(toy_network, sup).step(left, right)
    assert sup.left.abs().max() == pytest.approx(0.02)
    attacked, _ = PerImageAttack(toy_network, 0.02, PER_IMAGE_ATTACKS["fgsm"])(left, right, [0, 1])
    assert float((attacked - left).abs().max()) == pytest.approx(0.02, abs=0.001)  # half has steps of 0.0005
