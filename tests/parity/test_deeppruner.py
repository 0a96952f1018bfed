"""DeepPruner, its fast version and the deformable one give the outputs, losses and gradients of the release.

They truncate the disparities that PatchMatch finds to whole columns. Rounding differs between CPUs and may thus change
a sample, which moves the map by up to a tenth of a pixel. So each search is compared sample by sample, and the rest of
the network is compared given the release's samples, with a small tolerance.
"""

import numpy as np
import pytest
import torch

from supcore.networks.architectures.deeppruner import DeepPruner, integer_samples, interval_starts, uniform_samples
from tests.parity.golden import outcome, pair, published, relative_error, stored_part, tensors

pytestmark = pytest.mark.parity

NOISE_SEED = {"deeppruner": 4200, "deeppruner_fast": 4100, "psmnet_deform25_patchmatch": 4200}
TOLERANCE = {"atol": 1e-3, "rtol": 0}  # of outputs given the samples; two correct implementations differ by 1e-4


def noise(name, height, width):
    """The initial positions of the stored forward passes."""
    scale = published(name).options.matching_scale
    size = [(side // (8 * scale) + 1) * 8 for side in (height, width)]
    randoms = [np.random.RandomState(NOISE_SEED[name] + i) for i in range(2)]
    draws = [r.random_sample((1, count, *size)) for r, count in zip(randoms, (12, 7), strict=True)]
    return [torch.from_numpy(draw.astype(np.float32)) for draw in draws]


@pytest.fixture
def give_samples(golden, monkeypatch):
    """Makes both searches return the release's samples; lists the share of samples that they would have changed."""
    search = DeepPruner._search

    def give(name, height, width):
        stored = tensors(golden / "samples.npz", f"{name}_{height}x{width}_")
        given = iter((stored["first"].long(), stored["second"].long()))
        shares = []

        def compare(self, *arguments):
            samples = next(given)
            shares.append(float((search(self, *arguments) != samples).float().mean()))
            return samples

        monkeypatch.setattr(DeepPruner, "_search", compare)
        return shares

    return give


def test_samples_of_the_uniform_search(golden):
    modules = tensors(golden / "modules.npz")
    samples = uniform_samples(modules["pm_post_min"], modules["pm_post_max"], 7)
    torch.testing.assert_close(samples, modules["uniform_sampler_7"], atol=1e-5, rtol=0)
    whole = integer_samples(modules["pm_post_min"], samples, modules["pm_post_max"])
    assert torch.equal(whole, modules["gds_uniform_7"].long())


@pytest.mark.parametrize(("key", "low", "high", "count"), [("12", 0, 48, 12), ("7", 3, 17, 7), ("12_fast", 0, 24, 12)])
def test_interval_starts(golden, key, low, high, count):
    expected = tensors(golden / "modules.npz")[f"interval_min_{key}"]
    low, span = torch.full((1, 1, 1, 1), float(low)), torch.full((1, 1, 1, 1), float(high - low))
    assert torch.equal(interval_starts(low, span, count).flatten(), expected)


# The third has the gradients of DeepPruner and of the deformable PSMNet, and its prediction is compared below.
@pytest.mark.parametrize(
    "name",
    [
        pytest.param("deeppruner", marks=pytest.mark.promise),
        "deeppruner_fast",
        pytest.param("psmnet_deform25_patchmatch", marks=pytest.mark.slow),
    ],
)
def test_published_network_given_the_samples(golden, give_samples, name):
    """Each search chooses the release's samples, and from those follow its outputs, loss and image gradients."""
    shares = give_samples(name, 256, 272)
    (*others, finest), loss, gradients = outcome(published(name), (256, 272), (1, 7), noise=noise(name, 256, 272))
    assert max(shares) < 1e-3
    stored = tensors(golden / "networks.npz", f"{name}/")
    for k, disparity in enumerate((finest, *others)):
        torch.testing.assert_close(stored_part(disparity, stored[f"out_{k}"]), stored[f"out_{k}"], **TOLERANCE)
    torch.testing.assert_close(loss, stored["loss"], rtol=1e-5, atol=0)
    for i, gradient in enumerate(gradients):
        assert relative_error(stored_part(gradient, stored[f"grad{i}"]), stored[f"grad{i}"]) < 1e-2


@pytest.mark.parametrize("name", NOISE_SEED)
@pytest.mark.promise
def test_prediction_at_an_odd_size_given_the_samples(golden, give_samples, name):
    shares = give_samples(name, 248, 264)
    disparity = published(name).predict(*pair(248, 264, 2), noise=noise(name, 248, 264))
    assert max(shares) < 1e-3
    expected = tensors(golden / "networks_other.npz")[f"{name}_248x264"]
    torch.testing.assert_close(stored_part(disparity, expected), expected, **TOLERANCE)
