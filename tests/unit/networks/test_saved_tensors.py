"""The backward pass of a frozen network needs fewer saved bytes, and gives the same gradients to the bit."""

import dataclasses
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, nullcontext

import pytest
import torch
from torch import nn
from torch.autograd.graph import saved_tensors_hooks

from supcore.attack import PER_IMAGE_ATTACKS, PerImageAttack, UniversalAttack
from supcore.networks.acceleration import accelerate
from supcore.networks.fast.saved_tensors import MemorySavingBackward
from supcore.networks.passes import Passes
from supcore.perturbation import StereoPerturbation
from tests.unit.networks.small import RICHEST, random_pair, untrained

MANY = 65_536  # pixels, from which on memory counts


def image(dtype=torch.float32):
    values = torch.randn(2, 4, 9, 9, generator=torch.Generator().manual_seed(0), dtype=dtype)
    values[0, 0] = torch.nan  # must stay visible
    values[0, 1] = 0
    return values.requires_grad_()


@contextmanager
def counting():
    """A list that has one number after the block: the bytes saved in it for the backward pass."""
    storages = {}
    saved = []

    def note(tensor):
        # Kept, so that its place is not reused.
        storages[tensor.untyped_storage().data_ptr()] = tensor.untyped_storage()
        return tensor

    with saved_tensors_hooks(note, lambda tensor: tensor):
        yield saved
    saved.append(sum(storage.nbytes() for storage in storages.values()))


def saved_and_found(function, *inputs, context=nullcontext):
    """Bytes saved for the backward pass; the result, and the gradients of a random sum."""
    with context():
        with counting() as saved:
            result = function(*inputs)
            weights = torch.randn(result.shape, generator=torch.Generator().manual_seed(1)).to(result.dtype)
            loss = (result * weights).sum()
        gradients = torch.autograd.grad(loss, inputs)
    return saved[0], (result.detach(), *gradients)


def assert_same_bits(found, expected):
    for one, other in zip(found, expected, strict=True):
        torch.testing.assert_close(one, other, rtol=0, atol=0, equal_nan=True)
        assert one.stride() == other.stride()


def assert_unchanged(function, image):
    """With few saved tensors, the result and the gradient are the same; returns both."""
    _, expected = saved_and_found(function, image)
    _, found = saved_and_found(function, image, context=MemorySavingBackward)
    assert_same_bits(found, expected)
    return found


@pytest.mark.parametrize("dtype", [torch.bfloat16, torch.float32, torch.float64])
@pytest.mark.parametrize("layer", [nn.ReLU(), nn.LeakyReLU(0.2)], ids=str)
def test_results_and_gradients_of_activations_stay(layer, dtype):
    assert_unchanged(layer, image(dtype))


def test_autocast_casts_as_before():
    layer = nn.Conv2d(4, 6, 3, padding=1).requires_grad_(False)

    def half(values):
        with torch.autocast("cpu", torch.bfloat16):
            return layer(values)

    assert assert_unchanged(half, image())[0].dtype == torch.bfloat16


@pytest.mark.thorough
@pytest.mark.parametrize("name", [name for name in RICHEST if name != "nvresnet2d"])  # whose ELUs save every result
@pytest.mark.slow
def test_a_frozen_network_has_the_same_gradients_with_fewer_bytes(name, monkeypatch):
    monkeypatch.setenv("SUPCORE_CONV_BACKEND", "torch")  # our kernels save little in any case
    network = accelerate(untrained(name)).eval().requires_grad_(False)
    pair = [view.requires_grad_() for view in random_pair()]

    def disparity(left, right):
        torch.manual_seed(0)
        return network(left, right).disparity

    before, expected = saved_and_found(disparity, *pair)
    after, found = saved_and_found(disparity, *pair, context=MemorySavingBackward)
    assert_same_bits(found, expected)
    assert after < 0.8 * before, f"{after} of {before} bytes"


@pytest.mark.parametrize(("architecture", "missing"), [("their_module:TheirNetwork", 0), ("psmnet", 1)])
def test_other_networks_and_small_images_save_as_before(architecture, missing, monkeypatch):
    monkeypatch.setenv("SUPCORE_CONV_BACKEND", "torch")  # the trial runs of the kernels would save tensors, too
    network = untrained("psmnet").requires_grad_(False)
    network.architecture = architecture
    pair = [view.requires_grad_() for view in random_pair()]

    def disparity(left, right):
        return network(left, right).disparity

    before, _ = saved_and_found(disparity, *pair)
    monkeypatch.setattr("supcore.networks.passes._MANY_PIXELS", pair[0][:, 0].numel() + missing)
    after, _ = saved_and_found(lambda *views: Passes.of(network).output(*views).disparity, *pair)
    assert after == before


def universal(network, left, right):
    sup = StereoPerturbation((16, 16), tuple(left.shape[-2:]), 0.02)
    UniversalAttack(network, sup, 1e-3).step(left, right)


def per_image(network, left, right):
    PerImageAttack(network, 0.02, PER_IMAGE_ATTACKS["fgsm"])(left, right, [0])


@pytest.mark.thorough
@pytest.mark.parametrize("attack", [universal, per_image])
def test_attacks_on_many_pixels_save_less(attack, monkeypatch):
    monkeypatch.setattr("supcore.networks.passes._MANY_PIXELS", 64 * 96)
    network = untrained("psmnet")
    saved_per_pixel = []
    for width in (80, 96):
        with counting() as saved:
            attack(network, *random_pair(64, width))
        saved_per_pixel.append(saved[0] / (64 * width))
    assert saved_per_pixel[1] < 0.8 * saved_per_pixel[0]


@pytest.mark.thorough
def test_iterations_recomputed_in_another_thread_save_the_same():
    """On a GPU, the backward pass has a thread of its own."""
    network = accelerate(untrained("raft_stereo")).eval().requires_grad_(False)
    network.options = dataclasses.replace(network.options, recompute=True)
    pair = [view.requires_grad_() for view in random_pair()]
    with MemorySavingBackward(), ThreadPoolExecutor(1) as threads:
        loss = network(*pair).disparity.mean()
        found = threads.submit(torch.autograd.grad, loss, pair, retain_graph=True).result()
        assert_same_bits(found, torch.autograd.grad(loss, pair))


@pytest.mark.parametrize("padding", ["same", "valid"])
def test_padding_by_name_gives_the_same_bits(padding):
    layer = nn.Conv2d(4, 3, 3, padding=padding).requires_grad_(False)
    _, found = saved_and_found(layer, image(), context=MemorySavingBackward)
    assert_same_bits(found, saved_and_found(layer, image())[1])
