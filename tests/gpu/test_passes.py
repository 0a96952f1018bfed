"""On a GPU, passes wait for nothing, and their CUDA graphs give what plain passes give."""

import copy
import gc
import logging
import weakref

import pytest
import torch

from supcore import StereoPerturbation, UniversalAttack, guard, load_pretrained
from supcore.data.dataset import StereoPair
from supcore.errors import NotFiniteError
from supcore.networks import NETWORKS
from supcore.networks.passes import Passes
from supcore.networks.passes.precision import VARIABLE, Forward, reported_precision
from supcore.networks.passes.replay import PLAIN_PASSES, _refusing_to_wait
from supcore.utils.process.torch_settings import restoring_torch_settings
from tests.gpu.test_gpu import deterministic, gpu
from tests.toy_network import gradients_of_mean
from tests.unit.networks.small import sides, untrained

__all__ = ["deterministic", "gpu"]

pytestmark = pytest.mark.gpu

# raft_small has layers of torchvision, which count as third-party code.
CAPTURED = sorted(NETWORKS.keys() - {"raft_small"})


def graphs(passes):
    return sum(graph is not None for graph in passes._replays._graphs.values())


def views(device, size=(64, 128), pairs=2):
    return torch.rand(2, pairs, 3, *size).to(device)


@pytest.fixture
def network(gpu):
    return load_pretrained("psmnet", "demo").to(gpu)


def captured(network):
    passes = Passes.of(network)
    for _ in range(PLAIN_PASSES + 1):
        passes.predict(*views(network.device))
    assert graphs(passes) == 1
    return passes


def results(passes, left, right):
    """A reported prediction, and the gradients of the mean disparity for both views."""
    _, gradients = passes.gradients(lambda *views: passes.output(*views).disparity.mean(), left, right)
    return [passes.predict(left, right), *gradients]


def relative_differences(found, expected):
    differences = []
    for value, wanted in zip(found, expected, strict=True):
        differences.append(float((value - wanted).abs().mean() / wanted.abs().mean().clamp(min=1e-30)))
    return differences


@pytest.mark.parametrize("name", [*CAPTURED, "guarded"])
def test_captured_passes_differ_from_plain_ones_no_more_than_these_from_each_other(gpu, name, caplog):
    """A GPU sums in a varying order. Now and then, this switches a ReLU or a choice, and moves a gradient by 0.2 %.

    The test therefore measures two plain passes on each of several inputs. A faulty graph would differ on all inputs.
    """
    caplog.set_level(logging.INFO)
    network = guard(untrained("anynet")) if name == "guarded" else untrained(name)
    size = sides("anynet" if name == "guarded" else name)
    passes = Passes.of(network.to(gpu).eval())
    for _ in range(PLAIN_PASSES + 1):
        results(passes, *views(gpu, size))
    assert graphs(passes) == 2, caplog.text

    of_graph = []
    of_plain = []
    for _ in range(5):
        new = views(gpu, size)
        expected = results(Passes(network), *new)  # a new instance has no graph
        of_plain.append(relative_differences(results(Passes(network), *new), expected))
        of_graph.append(relative_differences(results(passes, *new), expected))
    assert graphs(passes) == 2
    excess = torch.tensor(of_graph).median(dim=0).values - torch.tensor(of_plain).amax(dim=0)
    assert (excess <= 1e-3).all(), f"graph against plain: {of_graph}; plain against plain: {of_plain}"


def test_plain_passes_are_not_captured(network, gpu, monkeypatch):
    passes = captured(network)
    monkeypatch.setenv(VARIABLE, "plain")
    passes.predict(*views(gpu))
    assert graphs(passes) == 0


@pytest.mark.parametrize("name", ["psmnet", "deeppruner", "aanet"])
@pytest.mark.parametrize("alpha", [None, 1e-4])
def test_a_captured_step_waits_for_nothing(gpu, name, alpha, caplog):
    caplog.set_level(logging.INFO)
    network = load_pretrained(name, "demo").to(gpu)
    sup = StereoPerturbation((64, 64), (64, 128), 0.02).to(gpu)
    attack = UniversalAttack(network, sup, alpha, torch.Generator().manual_seed(0))
    pair = StereoPair(*torch.randint(256, (2, 3, 64, 128), dtype=torch.uint8), torch.zeros(1), torch.zeros(1))
    for _ in range(PLAIN_PASSES + 1):
        attack.step(*pair.views(gpu))
    assert graphs(Passes.of(network)) == 2, caplog.text
    with _refusing_to_wait():
        attack.step(*pair.views(gpu))
    assert sup.left.any()


def test_views_have_the_values_that_they_have_on_the_cpu(gpu):
    levels = torch.arange(256, dtype=torch.uint8).expand(3, 1, -1)
    pair = StereoPair(levels, levels, torch.zeros(1), torch.zeros(1))
    assert pair.views(gpu)[0].cpu().equal(pair.views()[0])


CHANGES = {
    "values": lambda network: network.classif3[2].weight.data.mul_(2),
    "parameter": lambda network: setattr(layer := network.classif3[2], "weight", torch.nn.Parameter(2 * layer.weight)),
    "hook": lambda network: network.classif3.register_forward_hook(lambda _, inputs, output: 2 * output),
    "attribute": lambda network: setattr(network.feature_extraction, "align_corners", False),
    "precision": lambda network: setattr(network, "precision", "bfloat16"),
}


@pytest.mark.parametrize("change", CHANGES)
def test_a_graph_follows_a_change_of_the_network(network, gpu, change):
    network.feature_extraction.align_corners = True
    passes = captured(network)
    pair = views(gpu)
    before = passes.predict(*pair)
    CHANGES[change](network)
    expected = Passes(network).predict(*pair)  # a new instance has no graph
    assert (passes.predict(*pair) - expected).abs().mean() < 0.1 * (before - expected).abs().mean()


@pytest.mark.parametrize("fault", ["waits", "remembers"])
def test_a_pass_that_cannot_be_replayed_stays_plain(network, gpu, fault, caplog):
    class Faulty(Forward):
        precision = "float32"

        def tuned(self, compiles=False):
            def run(left, right):
                is_capturing = torch.cuda.is_current_stream_capturing()
                offset = 0 * float(left.sum()) if fault == "waits" else float(is_capturing)
                return self(left, right).with_maps(lambda disparity: disparity + offset)

            return run

    caplog.set_level(logging.INFO)
    pair = views(gpu)
    with Passes.of(network) as passes, torch.no_grad():
        for _ in range(PLAIN_PASSES + 2):
            found = passes._replays.run(Faulty(network, "prediction", True), *pair, {}, torch.no_grad())
        torch.testing.assert_close(found.disparity, network.predict(*pair))
    assert graphs(passes) == 0
    assert caplog.text.count("continuing without a CUDA graph") == 1


def test_two_passes_may_precede_one_backward_pass(network, gpu):
    passes = Passes.of(network)
    pair = views(gpu)

    def loss_of(left, right):
        return passes.output(left, right).disparity.mean() - passes.output(right, left).disparity.mean()

    results = [passes.gradients(loss_of, *pair)[1][0] for _ in range(PLAIN_PASSES + 2)]
    assert graphs(passes) == 1
    assert (results[-1] - results[0]).abs().mean() < 1e-3 * results[0].abs().mean()


def test_reported_predictions_ignore_the_global_precision(network, gpu, monkeypatch):
    pair = views(gpu)
    expected = copy.deepcopy(network).double().eval().predict(*pair.double())

    def error(**options):
        with restoring_torch_settings(), torch.autocast("cuda", torch.float16):
            torch.backends.cudnn.allow_tf32 = torch.backends.cuda.matmul.allow_tf32 = True
            disparity = Passes(network).predict(*pair, **options)
            assert torch.backends.cudnn.allow_tf32
        return (disparity - expected).abs().mean()

    if torch.cuda.is_bf16_supported(including_emulation=False):
        assert reported_precision(network) == "mixed-tf32"
        assert 1e-3 < error(exact=False) < 3
        assert error() < error(exact=False)  # TensorFloat-32 has three bits more than bfloat16
    monkeypatch.setenv(VARIABLE, "plain")
    assert error() < 1e-3  # as in test_float32_stays_close_to_float64


def test_a_resumed_attack_gives_the_same_bytes_with_deterministic_algorithms(network, gpu, deterministic):
    pair = views(gpu)
    tiles = []
    for forgets in (False, True):
        sup = StereoPerturbation((64, 64), (64, 128), 0.02).to(gpu)
        attack = UniversalAttack(copy.deepcopy(network), sup)
        for _ in range(PLAIN_PASSES + 3):
            attack.step(*pair)
            if forgets:
                attack._passes[0]._replays._discard()
        assert graphs(attack._passes[0]) == (0 if forgets else 2)
        tiles.append(attack.velocity)
    assert torch.equal(*tiles)


def test_a_gradient_that_is_not_finite_is_refused_when_the_round_ends(network, gpu):
    passes = Passes.of(network)
    pair = views(gpu)
    gradients_of_mean(network, *pair)
    _, (gradient,) = passes.gradients(lambda view: (0 * view).sqrt().sum(), pair[0])
    assert not gradient.any()
    with pytest.raises(NotFiniteError, match="its gradient is infinite or NaN"):
        passes.check()


def test_the_graphs_end_with_their_last_user(network):
    gc.collect()
    passes = captured(network)
    replays = weakref.ref(passes._replays)
    del passes
    assert replays() is None
