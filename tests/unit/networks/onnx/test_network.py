"""An ONNX file is a network: its conventions are found, its gradients are right or absent, a bad one is refused."""

import json
import re
import warnings

import numpy as np
import onnx
import pandas as pd
import pytest
import torch
import torch.nn.functional as F
from onnx import TensorProto, helper, numpy_helper

from supcore import StereoPerturbation, load_pretrained
from supcore.benchmark.checks import change_again
from supcore.errors import SupError
from supcore.networks import build_network
from supcore.networks.base import IMAGENET_STD
from supcore.networks.onnx.normalization import stated_conventions
from supcore.utils.files import sha256
from supcore.utils.files.package_files import SHIPPED
from supcore.utils.files.tensors import read_tensors
from supcore.utils.validation.inputs import IMAGENET_MEAN
from supcore.utils.validation.plausibility import noting_doubts
from tests.benchmarks.quantize import quantize
from tests.refusal import check_refusal
from tests.unit.attack.streets import streets
from tests.unit.cli.command import HELD_OUT, PAIR, refused, supcore
from tests.unit.networks.small import random_pair, sides, untrained

pytestmark = pytest.mark.thorough

SIZE = (64, 128)
PSMNET = load_pretrained("psmnet", "demo")


def export(function, shapes, path, dtype=torch.float32, **options):
    """Trace a function of some inputs, by PyTorch's earlier exporter, which takes a fifth of the time."""

    class Graph(torch.nn.Module):
        def __init__(self):
            super().__init__()
            self.network = options.pop("network", None)

        def forward(self, *inputs):
            return function(*inputs)

    inputs = tuple(torch.zeros(shape, dtype=dtype) for shape in shapes)
    with warnings.catch_warnings(action="ignore"):
        torch.onnx.export(Graph().eval(), inputs, path, dynamo=False, opset_version=17, **options)
    return str(path)


def match(left, right):
    """Block matching with a soft minimum, for images in any range."""
    left, right = ((view - view.mean()) / view.std() for view in (left.float(), right.float()))
    wide = F.pad(right, (16, 0))
    costs = torch.cat([(left - wide[..., 16 - d : -d or None]).abs().mean(1, keepdim=True) for d in range(16)], 1)
    weights = F.softmax(-60 * F.avg_pool2d(costs, 7, 1, 3), 1)
    return (weights * torch.arange(16.0).view(1, -1, 1, 1)).sum(1, keepdim=True)


def nchw(view):
    return view.permute(0, 3, 1, 2)


COLOR, GRAY, LAST = (1, 3, *SIZE), (1, 1, *SIZE), (1, *SIZE, 3)
# The function of each file, the shapes of its inputs, and what must be found.
VARIANTS = {
    "gray in one input": (lambda x: match(x[:, :1], x[:, 1:])[0], [(1, 2, *SIZE)], {"packing": "channels"}),
    "NHWC, right first, transposed": (
        lambda first, second: match(nchw(second), nchw(first))[:, 0].transpose(1, 2),
        [LAST, LAST],
        {"right_first": True, "transposed": True},
    ),
    "flow in a second output": (
        lambda left, right: (left.mean(1), torch.cat((0 * left[:, :1], -match(left, right)), 1)),
        [COLOR, COLOR],
        {"output": 1, "channel": 1, "factor": -1},
    ),
    "share of the width": (lambda x: match(x[:1], x[1:]) / 128, [(2, 3, *SIZE)], {"packing": "batch", "factor": 128}),
    "half the size": (lambda *views: F.avg_pool2d(match(*views), 2) / 2, [GRAY, GRAY], {"factor": 2}),
    "depth": (lambda *views: 5000 / match(*views).clamp(min=0.5), [COLOR, COLOR], {"is_depth": True}),
    "biased": (lambda *views: 0.87 * match(*views), [COLOR, COLOR], {"factor": 1}),
    "the refined map first": (
        lambda *views: (lambda first: (first + 0.03, first))(match(*views)),
        [COLOR, COLOR],
        {"output": 0},
    ),
    "the refined map last": (
        lambda *views: (lambda first: (first, first + 0.03))(match(*views)),
        [COLOR, COLOR],
        {"output": 1},
    ),
    "fixed point": (lambda *views: (256 * match(*views)).int(), [COLOR, COLOR], {"factor": 1 / 256}),
    "stacked": (lambda x: match(x[None, :, :64], x[None, :, 64:]), [(3, 128, 128)], {"packing": "above"}),
    "four inputs": (
        lambda a, b, *views: match(*views) + 0 * (a + b).mean(),
        [(1, 3, 32, 64)] * 2 + [COLOR] * 2,
        {"packing": "inputs"},
    ),
    "bytes": (lambda *views: match(*map(nchw, views)), [LAST, LAST], {"values": "0..255"}),
}


@pytest.mark.parametrize("name", VARIANTS)
def test_conventions_are_found_and_gradients_pass(name, tmp_path):
    function, shapes, expected = VARIANTS[name]
    dtype = torch.uint8 if name == "bytes" else torch.float32
    network = build_network(export(function, shapes, tmp_path / "model.onnx", dtype))
    assert {option: getattr(network.options, option) for option in expected} == expected
    left, right = (view[..., -64:, :128] for view in streets(1))
    expected_map = function(left, right) if name == "biased" else match(left, right)
    assert (network.predict(left, right) - expected_map).abs().median() < 0.5
    assert not network.target_only


def test_a_gradient_that_no_finite_difference_confirms_is_doubted(matcher, tmp_path):
    def in_fine_steps(*views):
        disparity = match(*views)
        return 0.1 * disparity + 0.9 * (4096 * disparity).floor() / 4096

    for path, is_doubted in ((matcher, False), (export(in_fine_steps, [COLOR, COLOR], tmp_path / "steps.onnx"), True)):
        with noting_doubts() as doubts:
            assert not build_network(path).target_only
        assert any("as much as its gradient predicts" in doubt for doubt in doubts) == is_doubted


def test_ranges_of_values_that_fit_alike_and_give_other_errors_are_asked_for(tmp_path):
    def by_brightness(left, right):
        top_rows = (torch.arange(64) < 2).view(64, 1)  # are wrong in the photograph in any case
        return match(left, right) + top_rows * (20 + 100 * left.mean().clamp(0, 0.4))

    path = export(by_brightness, [COLOR, COLOR], tmp_path / "model.onnx")
    command = ("evaluate", "--network", path, *PAIR, "--corruption", "jpeg", "--image-size", "64x128")
    assert refused(*command).endswith("preprocessing code, and add --option values=imagenet")
    supcore(*command, "--option", "values=0..1")


def edited(path, operator, **attributes):
    model = onnx.load(path)
    for node in model.graph.node:
        if node.op_type == operator:
            kept = [attribute for attribute in node.attribute if attribute.name not in attributes]
            node.CopyFrom(helper.make_node(operator, node.input, node.output, **attributes))
            node.attribute.extend(kept)
    onnx.save(model, path)
    return path


@pytest.mark.parametrize(
    ("operator", "attributes"),
    [
        ("Gather", {"axis": -1}),
        ("Resize", {"coordinate_transformation_mode": "asymmetric"}),
        ("Resize", {"mode": "cubic", "cubic_coeff_a": -0.5}),
        ("Resize", {"mode": "nearest", "nearest_mode": "ceil"}),
    ],
)
def test_every_form_of_an_operator_keeps_its_gradient(operator, attributes, tmp_path):
    def in_two_scales(*views):
        coarse = F.avg_pool2d(match(*views), 2).index_select(3, (torch.arange(64) + 1).clamp(max=63))
        return F.interpolate(coarse, scale_factor=2, mode="bilinear")

    path = edited(export(in_two_scales, [COLOR, COLOR], tmp_path / "model.onnx"), operator, **attributes)
    network = build_network(path, values="0..1", bgr=False, factor=1.0)
    left, right = (view[..., -64:, :128] for view in streets(1))
    torch.testing.assert_close(
        network(left.requires_grad_(), right).disparity, network.predict(left, right), atol=1e-3, rtol=0
    )
    assert not network.target_only


def test_an_instance_norm_behind_a_convolution_has_its_gradient_with_our_kernels(tmp_path, caplog):
    filters = torch.eye(3).repeat(4, 1)[..., None, None] * torch.ones(3, 3) / 9

    def with_norm(*views):
        features = [F.conv2d(view, filters, padding=1) for view in views]
        return match(*(torch.cat([each, 0.1 * F.instance_norm(each)], 1) for each in features))

    network = build_network(
        export(with_norm, [COLOR, COLOR], tmp_path / "model.onnx"), values="0..1", bgr=False, factor=1.0
    )
    left, right = (view[..., -64:, :128].contiguous().requires_grad_() for view in streets(1))
    (found,) = torch.autograd.grad(network(left, right).disparity.mean(), left)
    (expected,) = torch.autograd.grad(with_norm(left, right).mean(), left)
    assert (found - expected).norm() < 0.05 * expected.norm()
    assert "without our faster kernels" not in caplog.text


def test_the_operator_that_costs_a_file_its_gradients_is_named(tmp_path, caplog):
    def dilated(*views):
        return F.max_pool2d(match(*views), 3, 1, 1)[..., :64, :128]

    path = export(dilated, [COLOR, COLOR], tmp_path / "model.onnx")
    assert build_network(edited(path, "MaxPool", pads=[2, 2, 2, 2], ceil_mode=1), values="0..1").target_only
    assert re.search("at the operator MaxPool .*ceil_mode=1", caplog.text)


def test_an_iterative_graph_is_doubted_and_keeps_its_gradient_in_float16_with_a_branch(tmp_path):
    from onnxruntime.transformers.float16 import convert_float_to_float16

    blur = torch.nn.Conv2d(1, 1, 3, padding=1, bias=False).requires_grad_(False)
    blur.weight.fill_(1 / 9)

    def iterative(left, right):
        disparity = match(left, right)
        for _ in range(5):
            disparity = 0.9 * disparity + 0.1 * blur(disparity).relu()
        return disparity.squeeze(0)  # of an open batch, this is a branch

    axes = {"input_names": ["l", "r"], "dynamic_axes": {"l": {0: "n"}, "r": {0: "n"}}}
    model = onnx.load(export(iterative, [COLOR, COLOR], tmp_path / "model.onnx", network=blur, **axes))
    assert "If" in {node.op_type for node in model.graph.node}
    onnx.save(convert_float_to_float16(model, keep_io_types=True), tmp_path / "float16.onnx")
    with noting_doubts() as doubts:
        assert not build_network(str(tmp_path / "float16.onnx"), values="0..1").target_only
    assert sum("seems to iterate" in doubt for doubt in doubts) == 1


def test_a_matcher_for_both_directions_gets_the_left_view_first_unless_that_is_clearly_worse(tmp_path):
    def flow(first, second):
        backward = match(second, first)  # is right with the right view first
        top_rows = (torch.arange(64) < 3).view(64, 1)
        bottom_rows = (torch.arange(64) >= 44).view(64, 1)  # keep every way from fitting clearly
        return torch.cat([match(first, second) + 9 * top_rows, backward], 1) + 9 * bottom_rows

    with noting_doubts() as doubts:
        network = build_network(export(flow, [COLOR, COLOR], tmp_path / "model.onnx"), values="0..1")
    assert not network.options.right_first
    assert sum("set the option right_first" in doubt for doubt in doubts) == 1


def test_a_guess_of_bgr_that_moves_disparities_is_refused(tmp_path):
    def by_color(left, right):  # the motorcycle is red
        top_rows = (torch.arange(64) < 12).view(64, 1)
        return match(left, right) + top_rows * 50 * (left[:, 0] - left[:, 2]).mean().clamp(0, 0.1)

    path = export(by_color, [COLOR, COLOR], tmp_path / "model.onnx")
    with pytest.raises(SupError, match="pass bgr=True or false"):
        build_network(path, values="0..1")
    assert build_network(path, values="0..1", bgr=True).options.bgr


MEAN, DEVIATION = (torch.tensor(numbers).view(3, 1, 1) for numbers in (IMAGENET_MEAN, IMAGENET_STD))
# How a graph begins, and what that says.
BEGINNINGS = {
    "as RAFT-Stereo": (lambda x: 2 * (x / 255) - 1, {"values": "0..255"}),
    "as RAFT": (lambda x: 2 * F.pad(x, (1, 1)) - 1, {"values": "0..1"}),
    "ImageNet": (lambda x: (x - MEAN) / DEVIATION, {"values": "0..1", "bgr": False}),
    "OpenCV": (lambda x: (x / 255 - MEAN.flip(0)) / DEVIATION.flip(0), {"values": "0..255", "bgr": True}),
    "colors reversed first": (lambda x: ((x / 255).flip(1) - MEAN) / DEVIATION, {"values": "0..255"}),
    "no known range": (lambda x: 3 * x - 1, {}),
    "subtracted from a constant": (lambda x: 1 - 2 * x, {}),
    "also read as it is": (lambda x: x / 255 + x.sin(), {}),
    "nothing": (lambda x: x, {}),
}


@pytest.mark.parametrize("name", BEGINNINGS)
def test_a_graph_that_normalizes_says_which_values_it_takes(name, tmp_path):
    beginning, expected = BEGINNINGS[name]
    path = export(lambda x: beginning(x).tanh(), [COLOR], tmp_path / "model.onnx", input_names=["x"])
    assert stated_conventions(onnx.load(path).graph, "x") == expected


@pytest.fixture(scope="module")
def matcher(tmp_path_factory):
    return export(match, [COLOR, COLOR], tmp_path_factory.mktemp("onnx") / "matcher.onnx")


@pytest.fixture(scope="module")
def psmnet(tmp_path_factory):
    """The demo's PSMNet for images in 0..255."""
    path = tmp_path_factory.mktemp("onnx") / "psmnet.onnx"
    return export(lambda *views: PSMNET.predict(*(v / 255 for v in views)), [COLOR, COLOR], path, network=PSMNET)


def gradient(network, left, right):
    left = left.clone().requires_grad_()
    return torch.autograd.grad(network(left, right).disparity.mean(), left)[0].flatten()


def test_an_export_has_the_disparities_and_the_gradient_of_its_network(psmnet, caplog):
    network = build_network(psmnet)
    assert "found: packing=inputs values=0..255 right_first=false bgr=false" in caplog.text
    views = [view[..., -64:, :128] for view in streets(1)]
    torch.testing.assert_close(network.predict(*views), PSMNET.predict(*views), atol=0.01, rtol=0)
    assert F.cosine_similarity(gradient(network, *views), gradient(PSMNET, *views), dim=0) > 0.999


@pytest.mark.slow
def test_a_quantized_file_predicts_as_it_is_deployed_and_has_the_gradient_of_a_substitute(psmnet, tmp_path):
    views = [view[..., -64:, :128] for view in streets(1)]
    quantize(psmnet, tmp_path / "int8.onnx", [views])
    network = build_network(str(tmp_path / "int8.onnx"))
    exact = network.predict(*views)
    assert 0.01 < (exact - PSMNET.predict(*views)).abs().mean() < 1
    torch.testing.assert_close(network(views[0].clone().requires_grad_(), views[1]).disparity, exact)
    assert F.cosine_similarity(gradient(network, *views), gradient(PSMNET, *views), dim=0) > 0.5
    assert change_again(network, *views) == 0  # its rounding is no randomness


def test_pairs_side_by_side_have_the_maps_and_gradients_of_single_ones(matcher):
    network = build_network(matcher, values="0..1")
    views = [view[..., -64:, :128].clone().requires_grad_() for view in streets(3)]
    weights = torch.tensor([1.0, -2.0, 3.0]).view(3, 1, 1, 1)
    threads = torch.get_num_threads()
    torch.set_num_threads(2)
    try:
        disparity = network(*views).disparity
        loss = (weights * disparity).sum()
        torch.autograd.grad(loss, views, retain_graph=True)
        gradients = torch.autograd.grad(loss, views)
        predicted = network.predict(*views)
    finally:
        torch.set_num_threads(threads)

    expected = torch.cat([match(*pair) for pair in zip(views[0].split(1), views[1].split(1), strict=True)])
    for maps in (disparity, predicted):
        torch.testing.assert_close(maps, expected, atol=0.01, rtol=0)
    for found, true in zip(gradients, torch.autograd.grad((weights * expected).sum(), views), strict=True):
        assert (found - true).norm() < 0.01 * true.norm()


def test_options_overrule_what_is_guessed_and_a_hash_pins_the_file(matcher, caplog):
    network = build_network(matcher, values="-1..1", bgr=True)
    assert (network.options.values, network.options.bgr, network.options.sha256) == ("-1..1", True, sha256(matcher))
    assert "given: values=-1..1 bgr=true" in caplog.text
    with pytest.raises(SupError, match="has changed"):
        build_network(matcher, sha256="0" * 64)


def test_pairs_are_brought_to_a_fixed_size_and_open_sides_take_any(matcher, tmp_path):
    left, right = streets(1)
    small = [F.interpolate(view, SIZE, mode="bilinear", antialias=True) for view in (left, right)]
    expected = 2 * F.interpolate(match(*small), scale_factor=2, mode="bilinear")
    assert (build_network(matcher).predict(left, right) - expected).abs().median() < 0.2

    def halved(*views):  # so that the range reaches the disparities of larger images
        return 2 * F.interpolate(match(*(F.avg_pool2d(view, 2) for view in views)), scale_factor=2.0)

    axes = {"input_names": ["l", "r"], "dynamic_axes": {name: {2: "h", 3: "w"} for name in "lr"}}
    network = build_network(export(halved, [COLOR, COLOR], tmp_path / "open.onnx", **axes), values="0..1")
    assert (network.predict(left, right) - halved(left, right)).abs().median() < 0.2
    assert gradient(network, left[..., :100, :150], right[..., :100, :150]).any()


def test_a_share_of_any_width_with_gaps_and_both_views_along_an_open_batch(tmp_path):
    def shares(views):
        disparity = match(views[0::2], views[1::2])
        return torch.where(disparity < 1, -1, disparity / views.shape[3])

    axes = {"input_names": ["views"], "dynamic_axes": {"views": {0: "n", 2: "h", 3: "w"}}}
    file = export(shares, [(2, 3, *SIZE)], tmp_path / "open.onnx", **axes)
    network = build_network(file, packing="batch", values="0..1", right_first=False, output=0, factor=384, no_match=-1)
    left, right = (view[..., -64:, :128] for view in streets(1))
    disparity = network.predict(left, right)
    assert (disparity - match(left, right)).abs().median() < 0.01
    assert disparity.min() > 0.99
    with pytest.raises(SupError, match="cannot have the packing channels"):
        build_network(file, packing="channels")


@pytest.mark.parametrize("kind", ["float16", "dynamic"])
def test_a_file_with_a_batch_norm_has_the_gradient_of_its_network_or_none(kind, tmp_path):
    from onnxruntime.quantization import QuantType, quantize_dynamic

    torch.manual_seed(0)
    layers = torch.nn.Sequential(torch.nn.BatchNorm2d(3), torch.nn.Conv2d(3, 8, 1)).eval()
    views = [view[..., -64:, :128] for view in streets(1)]
    if kind == "dynamic":
        file = export(lambda *pair: match(*map(layers, pair)), [COLOR] * 2, tmp_path / "float.onnx", network=layers)
        quantize_dynamic(file, tmp_path / "int8.onnx", weight_type=QuantType.QUInt8)
        assert build_network(str(tmp_path / "int8.onnx"), values="0..1").target_only
        return
    left = views[0].clone().requires_grad_()
    (expected,) = torch.autograd.grad(match(layers(left), layers(views[1])).mean(), left)
    layers.half()
    file = export(lambda *pair: match(*map(layers, pair)), [COLOR] * 2, tmp_path / "a.onnx", torch.half, network=layers)
    network = build_network(file, values="0..1", bgr=False)
    assert F.cosine_similarity(gradient(network, *views), expected.flatten(), dim=0) > 0.99


def test_a_file_without_gradients_says_why_and_is_attacked_by_stripes(tmp_path, caplog):
    file = export(lambda *views: (4 * match(*views)).long().float() / 4, [COLOR, COLOR], tmp_path / "hard.onnx")
    supcore("attack", "--network", file, *PAIR, "--stripes", 2, "-o", tmp_path / "sup.safetensors")
    assert "gradients" not in caplog.text.replace(str(tmp_path), ""), "nothing has needed them"
    assert build_network(file).target_only
    assert "gradients: none, so only stripes and transferred SUPs can attack it: " in caplog.text


def test_commands_take_the_file_and_results_have_its_hash_and_conventions(matcher, tmp_path):
    network = ("--network", matcher)
    sup, errors = tmp_path / "sup.safetensors", tmp_path / "errors.csv"
    supcore("attack", *network, *PAIR, "--steps", 2, "-o", sup)
    assert StereoPerturbation.load(sup).left.any()
    assert read_tensors(sup)[1]["options"].items() >= {"sha256": sha256(matcher), "right_first": False}.items()
    supcore("evaluate", *network, *HELD_OUT, "--sup", sup, "-o", errors)
    assert set(pd.read_csv(errors)["sha256"]) == {sha256(matcher)}
    supcore("show", *network, *PAIR, "--sup", sup, "-o", tmp_path / "picture.png")
    assert "an ONNX file contains its own weights" in refused(
        "evaluate", *network, "--weights", "demo", *HELD_OUT, "--sup", sup
    )
    assert "only ONNX files are read; convert it with tf2onnx" in refused("benchmark", "--network", "model.tflite")


@pytest.mark.slow
def test_the_benchmark_of_an_export_agrees_with_that_of_its_network(tmp_path, monkeypatch):
    """The section of the manual: PyTorch's own exporter on the network as it is, and no options of the file.

    The errors without the pool are compared, since the pool would supply the stored worst error by itself.
    """
    # Less of the work whose errors are not compared.
    monkeypatch.setattr("supcore.benchmark.pool.FOLDERS", ())
    monkeypatch.setattr("supcore.benchmark.measurements.SINGLE_PAIRS", 2)
    file, result = tmp_path / "psmnet.onnx", tmp_path / "result.json"
    torch.onnx.export(PSMNET, random_pair(96, 192), file, verbose=False)

    def row_of(*network):
        supcore("benchmark", "--network", *network, "--effort", 0.2, "-o", result)
        return json.loads(result.read_text())

    original, exported = row_of("psmnet", "--weights", "demo"), row_of(file)
    assert exported["options"]["values"] == "0..1"
    assert exported["warnings"] == []
    for error in ("clean", "found", "waves"):
        assert exported[error] == pytest.approx(original[error], abs=2)


# Without repetitions of their parts.
SHORT = {
    "psmnet_deform6": {},
    "aanet": {"aggregation_modules": 2, "deformable_modules": 1},
    "raft_stereo": {"iterations": 2},
    "nvtiny": {},
}


@pytest.mark.parametrize("name", SHORT)
@pytest.mark.slow
def test_our_networks_export_as_they_are(name, tmp_path):
    import onnxruntime

    network = untrained(name, **SHORT[name])
    views = random_pair(*sides(name))
    file = export(network.predict, [view.shape for view in views], tmp_path / "model.onnx", network=network)
    session = onnxruntime.InferenceSession(file)
    (found,) = session.run(None, {i.name: view.numpy() for i, view in zip(session.get_inputs(), views, strict=True)})
    assert np.abs(found - network.predict(*views).numpy()).mean() < 1e-3


@pytest.mark.slow
def test_a_program_of_torch_export_has_the_gradient_of_its_network(small_network, images):
    """In float64: in float32, rounding differs between processors."""
    network = small_network.double()
    views = tuple(view.double() for view in images)
    program = torch.export.export(network, views).module()
    torch.testing.assert_close(gradient(program, *views), gradient(network, *views))


# ---- files that are refused ------------------------------------------------------------------------------------------
def write_graph(path, nodes, shape=COLOR, initializers=()):
    inputs = [helper.make_tensor_value_info(name, TensorProto.FLOAT, shape) for name in "lr"]
    output = helper.make_tensor_value_info("d", TensorProto.FLOAT, None)
    graph = helper.make_graph(nodes, "graph", inputs, [output], initializers)
    model = helper.make_model(graph, opset_imports=[helper.make_opsetid("", 17)], ir_version=8)
    path.write_bytes(model.SerializeToString())


def external(location):
    def write(path):
        tensor = TensorProto(name="w", data_type=TensorProto.FLOAT, dims=[1], data_location=TensorProto.EXTERNAL)
        tensor.external_data.add(key="location", value=location)
        (path.parent / "link").symlink_to(SHIPPED / "README.md")
        write_graph(path, [helper.make_node("Constant", [], ["w"], value=tensor), helper.make_node("Add", "lw", "d")])

    return write


def bomb(path):
    shape = numpy_helper.from_array(np.array([1_000_000, 3, *SIZE]), "s")
    write_graph(path, [helper.make_node("Expand", "ls", "d")], initializers=[shape])


def one_view(path):
    rows = torch.linspace(2, 9, 64).view(1, 1, -1, 1)  # nearer at the bottom, as in most photographs
    export(lambda left, right: rows + 0 * (left + right)[:, :1], [COLOR, COLOR], path)


BAD_FILES = {
    "missing": (lambda path: None, "cannot be read"),
    "text": (lambda path: path.write_text("<html>"), "is damaged or not an ONNX file"),
    "above its folder": (external("../secret"), "refused, its external data … is outside of its folder"),
    "absolute": (external(str(SHIPPED / "README.md")), "refused, its external data … is outside of its folder"),
    "link": (external("link"), "refused, its external data … is outside of its folder"),
    "data missing": (external("model.data"), "its external data model.data is missing"),
    "huge input": (
        lambda path: write_graph(path, [helper.make_node("Add", "lr", "d")], (1, 3, 90_000, 90_000)),
        "its input … has more than 16777216 pixels",
    ),
    "bomb": (bomb, "needs more than 4 GB of memory"),
    "unknown operator": (
        lambda path: write_graph(path, [helper.make_node("Odd", "lr", "d")]),
        "ONNX Runtime cannot run",
    ),
    "no images": (
        lambda path: write_graph(path, [helper.make_node("Add", "lr", "d")], (1, 10)),
        "its input … is not an image",
    ),
    "a sum": (lambda path: write_graph(path, [helper.make_node("Add", "lr", "d")]), "does not perform stereo matching"),
    "one view": (one_view, "does not perform stereo matching"),
}


@pytest.mark.parametrize("name", BAD_FILES)
def test_a_bad_file_gets_one_line(name, tmp_path):
    write, line = BAD_FILES[name]
    path = tmp_path / "model.onnx"
    write(path)
    check_refusal(lambda: build_network(str(path)), tmp_path, f"{path}: {line}")


def test_external_data_behind_links_has_gradients_if_it_stays_in_the_store_of_the_graph(matcher, tmp_path):
    blobs, snapshot = tmp_path / "blobs", tmp_path / "snapshot"
    blobs.mkdir()
    snapshot.mkdir()
    options = {"location": "model.data", "size_threshold": 64, "convert_attribute": True}
    onnx.save(onnx.load(matcher), blobs / "model.onnx", save_as_external_data=True, **options)
    for number, name in enumerate(["model.onnx", "model.data"]):
        (snapshot / name).symlink_to((blobs / name).rename(blobs / str(number)))
    (tmp_path / "backup").hardlink_to(blobs / "1")
    assert not build_network(str(snapshot / "model.onnx")).target_only

    (snapshot / "model.data").unlink()
    (snapshot / "model.data").symlink_to(tmp_path / "backup")
    with pytest.raises(SupError, match="outside of its folder"):
        build_network(str(snapshot / "model.onnx"))


def test_external_data_in_the_folder_counts_for_the_hash(matcher, tmp_path):
    path = tmp_path / "model.onnx"
    options = {"location": "model.data", "size_threshold": 64, "convert_attribute": True}
    onnx.save(onnx.load(matcher), path, save_as_external_data=True, **options)
    before = build_network(str(path)).options.sha256
    with (tmp_path / "model.data").open("ab") as data:
        data.write(b"0")
    assert build_network(str(path)).options.sha256 != before
