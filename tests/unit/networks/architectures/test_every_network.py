"""What all networks have in common; tests/parity compares what each computes with its authors' code."""

import pytest
import torch
import torch.nn.functional as F

from supcore.errors import SupError
from supcore.networks import StereoOutput
from tests.unit.networks.small import RICHEST, SMALL, random_pair, sides, untrained


@pytest.mark.parametrize("name", SMALL)
def test_maps_have_the_size_of_the_images_whatever_the_batch(name):
    """Except for the coarser ones of AANet, which have a third and half of it."""
    height, width = sides(name, 49, 70)
    pair = random_pair(height, width, batch=2)
    network = untrained(name)
    output = network(*pair)
    maps = (output.disparity, *output.auxiliary)
    parts = (1, 3, 2) if name.startswith("aanet") else [1] * len(maps)
    assert [tuple(d.shape) for d in maps] == [(2, 1, round(height / part), round(width / part)) for part in parts]
    assert all(disparity.isfinite().all() for disparity in maps)
    assert torch.equal(network.predict(*pair), output.disparity)
    alone = network.predict(*(view[1:] for view in pair))
    assert (alone - output.disparity[1:]).abs().median() < 1e-3


@pytest.mark.parametrize(
    ("name", "size", "message"),
    [
        ("psmnet", (48, 64), r"pooling_sizes \(16, 8, 4, 2\) need images of at least 64 px a side, got \(48, 64\)"),
        ("psmnet", (64, 48), "at least 64 px a side"),
        ("deeppruner", (20, 64), r"pooling_sizes \(16, 8, 4, 2\) need images of at least 64 px a side, got \(32, 96\)"),
        ("raft_stereo_realtime", (64, 32), "correlation_levels 4 need images of at least 64 px width, got 32 after"),
        ("raft_small", (127, 256), "^network raft_small: images of 127x256 are too small; it needs at least 128x128"),
        ("raft_small", (256, 127), "images of 256x127 are too small"),
    ],
)
def test_too_small_images_are_refused(name, size, message):
    options = {} if name.startswith("raft") else {"pooling_sizes": (16, 8, 4, 2)}
    with pytest.raises((SupError, ValueError), match=message):
        untrained(name, **options).predict(*random_pair(*size))


@pytest.mark.parametrize(
    ("name", "maps", "bound"),
    [
        ("psmnet", 3, None),
        ("deeppruner", 4, None),
        ("deeppruner_fast", 5, None),
        ("aanet", 1, 48),
        ("gwcnet_g", 4, 32),
        ("raft_stereo", 1, 700),
        ("igev_stereo", 2, 64),
        ("mccnn", 1, 32),
        ("anynet", 4, None),
        ("rtstereonet", 3, None),
        ("nvtiny", 1, None),
        ("raft_small", 2, None),
    ],
)
def test_the_loss_counts_ground_truth_within_its_range(name, maps, bound):
    """Without any it is zero, where the release's is NaN."""
    network = untrained(name)
    target = torch.tensor([5.0, (bound or 1000) - 1, 0.0, -3.0, torch.nan, bound or 0]).view(1, 1, 1, 6)
    within_range = [True, True, False, False, False, False]

    def loss_and_gradients(target):
        """The loss of maps that are 7.5 everywhere, and its gradients."""
        finest, *others = (torch.full(target.shape, 7.5, requires_grad=True) for _ in range(maps))
        loss = network.loss(StereoOutput(finest, tuple(others)), target)
        return loss, torch.autograd.grad(loss, (finest, *others))

    loss, gradients = loss_and_gradients(target)
    assert loss.isfinite()
    assert loss > 0
    for gradient in gradients:
        assert (gradient != 0).flatten().tolist() == within_range

    loss, gradients = loss_and_gradients(target[..., 2:])
    assert loss == 0
    assert not any(gradient.any() for gradient in gradients)


@pytest.mark.parametrize(
    ("name", "weights"),
    [("anynet", (0.25, 0.5, 1, 1)), ("rtstereonet", (0.5, 0.7, 1)), ("raft_small", (0.64, 0.8, 1))],
)
def test_the_loss_weights_the_stages_as_published(name, weights):
    """The coarsest or earliest map comes first, the prediction last."""
    maps = [torch.full((1, 1, 2, 2), 20.0, requires_grad=True) for _ in weights]
    loss = untrained(name).loss(StereoOutput(maps[-1], tuple(maps[:-1])), torch.full((1, 1, 2, 2), 10.0))
    assert [float(gradient.sum()) for gradient in torch.autograd.grad(loss, maps)] == pytest.approx(weights)


@pytest.mark.parametrize("name", ["anynet", "rtstereonet", "nvtiny", "nvresnet2d", "raft_small"])
@pytest.mark.parametrize("weights", [torch.float32, torch.bfloat16, torch.float16], ids=str)
@pytest.mark.slow
def test_disparities_keep_their_precision_in_sixteen_bits(name, weights):
    network = untrained(name).to(weights)
    network.precision = "bfloat16"
    left, right = random_pair(*sides(name, 17, 33))
    has_gradient = weights == torch.float32
    with torch.set_grad_enabled(has_gradient):
        disparity = network(left.requires_grad_(), right).disparity
    assert disparity.isfinite().all()
    assert (disparity != disparity.half()).float().mean() > 0.9
    if has_gradient:
        assert torch.autograd.grad(disparity.sum(), left)[0].isfinite().all()


# Layers in the authors' files that their networks do not use.
UNUSED = {
    "raft_stereo_realtime": ("cnet.layer5.", "cnet.outputs32.", "update_block.gru32."),
    "igev_stereo": ("cost_agg.conv1_up.bn.",),
}


@pytest.mark.thorough
@pytest.mark.parametrize("name", [*RICHEST[:-1], "mccnn"])  # semi-global matching jumps
@pytest.mark.slow
def test_training_reaches_every_weight_and_lowers_the_loss(name):
    network = untrained(name).train()
    wide = F.interpolate(random_pair(8, 10, batch=2)[0], scale_factor=8, mode="bilinear")
    left, right = (wide[..., start : start + 64].requires_grad_() for start in (0, 12))
    target = torch.full((2, 1, 64, 64), 12.0)
    optimizer = torch.optim.Adam(network.parameters(), 3e-3)
    losses = []
    for _ in range(4):
        optimizer.zero_grad()
        loss = network.loss(network(left, right), target)
        loss.backward()
        optimizer.step()
        losses.append(loss.item())
    assert losses[-1] < 0.9 * losses[0]
    without = [key for key, weight in network.named_parameters() if weight.grad is None]
    assert all(key.startswith(UNUSED.get(name, ())) for key in without)
    assert left.grad.any()
    assert right.grad.any()
