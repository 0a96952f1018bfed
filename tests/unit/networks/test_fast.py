"""Each fast function of ``supcore/networks/fast`` gives the same as its plain formula, up to rounding.

``test_saved_tensors.py`` has the tests of the backward pass that saves memory.
"""

import pytest
import torch
import torch.nn.functional as F
from torch import nn
from torch.autograd.profiler import profile

from supcore.networks.acceleration.batch_norm import fold_batch_norm
from supcore.networks.acceleration.instance_norm import _Normalize
from supcore.networks.fast import soft_argmin as soft_argmin_module
from supcore.networks.fast.concatenation_convolution import convolve_concatenation_volume
from supcore.networks.fast.convolution_3d import Convolution3d, TransposedConvolution3d
from supcore.networks.fast.correlation_volume import correlation_volume, grouped_correlation_volume
from supcore.networks.fast.matching_convolution import convolve_matching_volume, warp_right
from supcore.networks.fast.row_bands import expected_disparity_of_scores, window_means
from supcore.networks.fast.soft_argmin import soft_argmin
from supcore.networks.fast.thin_convolution import ThinConvolution3d
from supcore.networks.layers.blocks import DeformableConvolution
from supcore.networks.layers.cost_volume import concatenation_volume, group_correlation_volume
from supcore.networks.layers.regression import expected_disparity
from supcore.networks.onnx import tracing
from tests.unit.networks.small import with_random_norms


def random(*shape, **options):
    """Reproducible normal numbers."""
    return torch.randn(shape, generator=torch.Generator().manual_seed(0), **options)


def result_and_gradients(function, *inputs, layer=None):
    """The result, and the gradients of the inputs and of the layer's weights for a fixed gradient of the result."""
    inputs = [tensor.clone().requires_grad_() for tensor in inputs]
    weights = [] if layer is None else list(layer.parameters())
    result = function(*inputs)
    gradient = torch.cos(torch.arange(result.numel(), dtype=result.dtype)).view_as(result)
    return result, *torch.autograd.grad(result, [*inputs, *weights], gradient)


# ---- volumes ---------------------------------------------------------------------------------------------------------
@pytest.mark.parametrize("bias", [True, False])
@pytest.mark.parametrize(("batch", "width", "disparities"), [(2, 9, 5), (1, 4, 8), (1, 12, 2), (1, 7, 3), (1, 2, 4)])
def test_convolution_of_a_concatenation_volume(batch, width, disparities, bias):
    layer = nn.Conv3d(6, 4, 3, padding=1, bias=bias).double()
    left, right = random(2, batch, 3, 5, width, dtype=torch.float64)

    def fast(left, right):
        return convolve_concatenation_volume(left, right, disparities, layer)

    def plain(left, right):
        return layer(concatenation_volume(left, right, disparities))

    found = result_and_gradients(fast, left, right, layer=layer)
    expected = result_and_gradients(plain, left, right, layer=layer)
    torch.testing.assert_close(found, expected)


@pytest.mark.parametrize(("width", "disparities"), [(9, 5), (4, 8), (6, 1), (129, 7)])
def test_correlation_volume(width, disparities):
    left, right = random(2, 2, 3, 5, width, dtype=torch.float64)

    def fast(left, right):
        return correlation_volume(left, right, disparities)

    def plain(left, right):
        return group_correlation_volume(left, right, disparities, groups=1).squeeze(1)

    torch.testing.assert_close(result_and_gradients(fast, left, right), result_and_gradients(plain, left, right))


@pytest.mark.filterwarnings("ignore")  # that the older exporter is old, and that it takes sizes as constants
def test_blocks_of_a_correlation_volume_export_to_onnx(tmp_path):
    class Correlation(nn.Module):
        def forward(self, left, right):
            return correlation_volume(left, right, 5)

    onnxruntime = pytest.importorskip("onnxruntime")
    left, right = random(2, 1, 3, 2, 70)
    torch.onnx.export(Correlation(), (left, right), tmp_path / "file.onnx", input_names=["l", "r"], dynamo=False)
    (found,) = onnxruntime.InferenceSession(tmp_path / "file.onnx").run(None, {"l": left.numpy(), "r": right.numpy()})
    torch.testing.assert_close(torch.from_numpy(found), correlation_volume(left, right, 5))


def test_correlation_volume_in_groups():
    left, right = random(2, 2, 6, 5, 9, dtype=torch.float64)
    found = result_and_gradients(lambda *views: grouped_correlation_volume(*views, 4, 3), left, right)
    expected = result_and_gradients(lambda *views: group_correlation_volume(*views, 4, 3), left, right)
    torch.testing.assert_close(found, expected)


@pytest.mark.parametrize(("rows", "window"), [(4, 9), (5, 3), (13, 5), (4, 1)])
def test_window_means_in_bands(rows, window):
    volume = random(2, 3, 13, 7, dtype=torch.float64)
    found = result_and_gradients(lambda values: torch.cat([*window_means(values.split(rows, 2), window)], 2), volume)
    expected = result_and_gradients(lambda v: F.avg_pool2d(v, window, 1, window // 2, count_include_pad=False), volume)
    torch.testing.assert_close(found, expected)


@pytest.mark.parametrize("scale", [-1, 100])
def test_expected_disparity_in_bands(scale):
    scores = random(2, 40, 30, 120, dtype=torch.float64)
    found = result_and_gradients(lambda values: expected_disparity_of_scores(values, scale, in_bands=True), scores)
    torch.testing.assert_close(found, result_and_gradients(lambda values: expected_disparity(scale * values), scores))


@pytest.mark.parametrize("bias", [True, False])
@pytest.mark.parametrize(("inputs", "outputs", "disparities"), [(1, 4, 5), (4, 1, 12), (3, 2, 1), (8, 8, 12)])
def test_thin_convolution(inputs, outputs, disparities, bias):
    layer = ThinConvolution3d(inputs, outputs).double()
    if bias:  # as after a batch norm was folded into it
        layer.bias = nn.Parameter(random(outputs, dtype=torch.float64))
    volume = random(2, inputs, disparities, 4, 6, dtype=torch.float64)

    def plain(volume):
        return F.conv3d(volume, layer.weight, layer.bias, padding=1)

    found = result_and_gradients(layer, volume, layer=layer)
    torch.testing.assert_close(found, result_and_gradients(plain, volume, layer=layer))


@pytest.mark.parametrize("count", [2, 5])
def test_convolution_of_a_matching_volume(count):
    layer = Convolution3d(3 + 3 + 1 + 2, 4, 3, padding=1).double()
    left, right = random(2, 2, 3, 5, 9, dtype=torch.float64)
    context = random(2, 2, 5, 9, dtype=torch.float64)
    samples = torch.randint(0, 12, (2, count, 5, 9), generator=torch.Generator().manual_seed(0))

    def fast(left, right, context):
        return convolve_matching_volume(layer, left, right, samples, context)

    def repeat(maps):
        return maps.unsqueeze(2).expand(-1, -1, count, -1, -1)

    def plain(left, right, context):
        volume = [repeat(left), warp_right(right, samples), samples.unsqueeze(1).double(), repeat(context)]
        return layer(torch.cat(volume, dim=1))

    found = result_and_gradients(fast, left, right, context, layer=layer)
    expected = result_and_gradients(plain, left, right, context, layer=layer)
    torch.testing.assert_close(found, expected)


# ---- 3-D convolutions ------------------------------------------------------------------------------------------------
KINDS = {
    "plain": (Convolution3d, nn.Conv3d, {"padding": 1, "bias": False}),
    "strides": (Convolution3d, nn.Conv3d, {"stride": (1, 2, 3), "padding": (1, 0, 2)}),
    "transposed": (
        TransposedConvolution3d,
        nn.ConvTranspose3d,
        {"stride": (1, 2, 2), "padding": 1, "output_padding": (0, 1, 1)},
    ),
}
EXCHANGED = (1, 32, 3, 16, 80)  # slow as it is, fast with depth and width exchanged
COPIED = (1, 32, 3, 16, 24)  # slow in both forms, fast as two volumes


@pytest.mark.parametrize("shape", [EXCHANGED, COPIED])
@pytest.mark.parametrize("kind", KINDS)
def test_3d_convolutions_avoid_pytorchs_slow_kernels(kind, shape):
    """If PyTorch's own are no longer slow, the module may no longer be needed."""
    fast_class, plain_class, options = KINDS[kind]
    fast = fast_class(32, 5, 3, **options)
    plain = plain_class(32, 5, 3, **options)
    plain.load_state_dict(fast.state_dict())

    def run(layer):
        """The result with its gradients, and whether PyTorch used a slow kernel."""
        with profile() as recorded:
            tensors = result_and_gradients(layer, random(*shape), layer=layer)
        return tensors, any("slow_conv" in event.name for event in recorded.function_events)

    found, fast_is_slow = run(fast)
    expected, plain_is_slow = run(plain)
    assert not fast_is_slow
    assert plain_is_slow
    for one, other in zip(found, expected, strict=True):
        torch.testing.assert_close(one, other, rtol=1e-4, atol=1e-4 * float(other.detach().abs().max()))


@pytest.mark.parametrize("shape", [EXCHANGED, COPIED])
@pytest.mark.parametrize("kind", KINDS)
def test_a_recorded_graph_avoids_them_too(kind, shape):
    _, plain_class, options = KINDS[kind]
    plain = plain_class(32, 5, 3, **options)
    graph = tracing.recorded(lambda volume: [plain(volume).view(-1)], [torch.zeros(shape)])
    volume = random(*shape)
    with profile() as recorded:
        (found,) = graph(volume)
    assert not any("slow_conv" in event.name for event in recorded.function_events)
    torch.testing.assert_close(found, plain(volume).view(-1), rtol=1e-4, atol=1e-4)


# ---- soft-argmin -----------------------------------------------------------------------------------------------------
def plain_soft_argmin(logits, size, align_corners):
    """The formula in the docstring of ``soft_argmin``."""
    enlarged = F.interpolate(logits, size, mode="trilinear", align_corners=align_corners)
    return expected_disparity(enlarged.squeeze(1))


@pytest.mark.parametrize("align_corners", [False, True])
@pytest.mark.parametrize(
    ("coarse", "size"),
    [((5, 3, 4), (20, 12, 16)), ((4, 5, 3), (16, 17, 11)), ((3, 6, 5), (7, 4, 3)), ((6, 1, 1), (24, 4, 4))],
)
@pytest.mark.parametrize("block", [1, 300, 1 << 18])
def test_soft_argmin(coarse, size, align_corners, block, monkeypatch):
    """However many values a block has."""
    monkeypatch.setitem(soft_argmin_module._BLOCK, "cpu", block)
    logits = 4 * random(2, 1, *coarse, dtype=torch.float64)
    found = result_and_gradients(lambda volume: soft_argmin(volume, size, align_corners=align_corners), logits)
    expected = result_and_gradients(lambda volume: plain_soft_argmin(volume, size, align_corners), logits)
    torch.testing.assert_close(found, expected, rtol=1e-10, atol=1e-12)


@pytest.mark.parametrize("logit", [1000.0, -1000.0])
def test_soft_argmin_of_large_logits_neither_overflows_nor_vanishes(logit):
    logits = torch.zeros(1, 1, 4, 2, 2)
    logits[:, :, 2] = logit
    size = (16, 8, 8)
    disparity, gradient = result_and_gradients(lambda volume: soft_argmin(volume, size, align_corners=True), logits)
    assert gradient.isfinite().all()
    torch.testing.assert_close(disparity, plain_soft_argmin(logits, size, align_corners=True))


# ---- batch norm ------------------------------------------------------------------------------------------------------
@pytest.mark.parametrize(
    ("convolution", "norm"),
    [
        (nn.Conv2d(3, 5, 3), nn.BatchNorm2d(5)),
        (nn.ConvTranspose2d(3, 5, 3, bias=False), nn.BatchNorm2d(5)),
        (DeformableConvolution(4, 5), nn.BatchNorm2d(5)),
        (nn.Conv3d(3, 5, 3, bias=False), nn.BatchNorm3d(5)),
        (nn.ConvTranspose3d(3, 5, 3), nn.BatchNorm3d(5)),
    ],
    ids=lambda layer: type(layer).__name__,
)
def test_folded_batch_norm(convolution, norm):
    pair = with_random_norms(nn.Sequential(convolution, norm)).double().eval()
    channels = 4 if isinstance(convolution, DeformableConvolution) else 3
    sides = [7] * (3 if isinstance(norm, nn.BatchNorm3d) else 2)
    features = random(2, channels, *sides, dtype=torch.float64)
    expected = pair(features)
    assert fold_batch_norm(pair) is pair
    assert isinstance(pair[1], nn.Identity)
    torch.testing.assert_close(pair(features), expected)


def test_batch_norm_in_training_is_not_folded():
    pair = nn.Sequential(nn.Conv2d(3, 5, 3), nn.BatchNorm2d(5)).train()
    fold_batch_norm(pair)
    assert isinstance(pair[1], nn.BatchNorm2d)


def test_the_instance_norm_has_the_right_first_and_second_derivative():
    features = torch.randn(2, 2, 3, 4, dtype=torch.float64, generator=torch.Generator().manual_seed(0))
    assert torch.autograd.gradcheck(_Normalize.apply, (features.requires_grad_(), 0.1))
    assert torch.autograd.gradgradcheck(_Normalize.apply, (features, 0.1))
