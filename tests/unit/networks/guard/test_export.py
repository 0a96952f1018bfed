"""An exported guard computes what PyTorch does, in every engine and precision, or is refused."""

import sys

import onnx
import onnx.parser
import pytest
import torch
import torch.nn.functional as F

from supcore import export_guarded, from_module, guard, load_pretrained
from supcore.errors import SupError
from supcore.metrics import d1_error
from supcore.networks import build_network, expected_disparity
from supcore.networks.guard.export import _insert, _refusal, _wrong_fraction
from tests.engines import engines, onnx_runtime, openvino
from tests.toy_network import build_toy
from tests.unit.networks.guard.test_guard import Module, Told, drifted, street, textured

pytestmark = pytest.mark.thorough
CONVENTIONS = {"values": "0..1", "bgr": False, "factor": 1}
SIZE = (70, 150)


class Matcher(torch.nn.Module):
    """Block matching for disparities below 16 px."""

    def forward(self, left, right):
        shifted = F.pad(right.mean(dim=1, keepdim=True), (15, 0))[:, 0].unfold(2, 16, 1).permute(0, 3, 1, 2)
        costs = F.avg_pool2d((left.mean(dim=1, keepdim=True) - shifted).abs(), 9, 1, 4)
        return 15 - expected_disparity(-400 * costs)


@pytest.fixture(scope="module")
def guarded_file(tmp_path_factory):
    """A guarded ONNX file, in which a node names its source code."""
    file = tmp_path_factory.mktemp("main") / "matcher.onnx"
    views = tuple(view.contiguous() for view in street(*SIZE)[:2])
    model = torch.onnx.export(Matcher().eval(), views, verbose=False).model_proto
    model.graph.node[0].doc_string = __file__
    onnx.save(model, file)
    return guard(load_pretrained(str(file), **CONVENTIONS))


@pytest.fixture(scope="module")
def exported(guarded_file, tmp_path_factory):
    file = tmp_path_factory.mktemp("exported") / "guarded.onnx"
    export_guarded(guarded_file, street(*SIZE)[:2], file)
    return file


@pytest.mark.parametrize("engine", [onnx_runtime, pytest.param(openvino, marks=pytest.mark.equipment)])
def test_every_engine_and_precision_gives_the_results_of_pytorch(guarded_file, exported, engine):
    if engine is openvino:
        pytest.importorskip("openvino", reason="pip install --no-deps -r envs/openvino.lock")
    left, right, truth = street(*SIZE)
    pairs = [(left, drifted(right, 2), truth), textured(*SIZE, disparity=24)]  # the second exceeds the matcher's range
    for _, run in engines(exported, [engine]):
        states = []
        for left, right, truth in pairs:
            found, expected = run(left, right), guarded_file(left, right)
            assert (d1_error(found.pop("disparity"), truth) - d1_error(expected.disparity, truth)).abs() < 0.5
            assert (found.pop("confidence") - expected.confidence).abs().mean() < 0.01
            torch.testing.assert_close(found, expected.state._asdict(), rtol=0, atol=0.03)
            states.append(found)
        assert states[0]["offset"] > 1.5
        assert states[1]["replaced"] > 0.5


def test_the_export_is_one_file_with_the_terms_and_without_paths(exported):
    assert list(exported.parent.iterdir()) == [exported]
    assert b".py" not in exported.read_bytes()
    assert "non-commercial" in {entry.key: entry.value for entry in onnx.load(exported).metadata_props}["terms"]


def test_the_export_is_a_network(guarded_file, exported):
    pair = textured(*SIZE, disparity=6, seed=1)[:2]
    network = load_pretrained(str(exported), values="0..1")
    assert (network.predict(*pair) - guarded_file.predict(*pair)).abs().quantile(0.99) < 0.01


@pytest.mark.promise
def test_the_exporter_of_pytorch_writes_the_disparity_of_a_module_that_has_never_predicted(tmp_path):
    left, right, _ = (part.contiguous() for part in textured(32, 64))
    guarded = guard(from_module(Module(), values="0..1", output=0, factor=1))
    torch.onnx.export(guarded, (left, right), tmp_path / "guarded.onnx", external_data=False, verbose=False)
    (found,) = onnx_runtime((tmp_path / "guarded.onnx").read_bytes())({"left": left.numpy(), "right": right.numpy()})
    assert (torch.tensor(found) - guarded.predict(left, right)).abs().quantile(0.99) < 0.01


class Cheating(Told):
    def estimate(self, left, right, **options):
        return [self.disparity + 0.75 * torch.compiler.is_exporting()]


@pytest.mark.promise
def test_a_file_that_differs_from_pytorch_is_not_written(tmp_path):
    left, right, truth = textured(16, 32, disparity=4)
    with pytest.raises(SupError, match="of its output disparity differ from PyTorch's"):
        export_guarded(guard(Cheating(truth)), (left, right), tmp_path / "guarded.onnx")
    assert not list(tmp_path.iterdir())


def test_what_cannot_be_exported_is_refused_in_one_line(guarded_file, tmp_path, capfd):
    pair = textured(16, 64)[:2]
    command = [sys.executable, "examples/block_matching.py", "32"]
    program = guard(build_network("supcore.networks.external:ExternalNetwork", command=command))
    refusals = {"cannot be exported": program, "is not guarded": build_toy(), "only images of 70x150": guarded_file}
    for words, network in refusals.items():
        with pytest.raises(SupError, match=words) as refusal:
            export_guarded(network, pair, tmp_path / "guarded.onnx")
        assert "\n" not in str(refusal.value)
    assert not list(tmp_path.iterdir())
    assert "Traceback" not in capfd.readouterr().err
    assert program.predict(*pair).isfinite().all()


def test_the_remedy_fits_the_kind_of_network(guarded_file):
    error = RuntimeError("no such operator\nin this graph")
    assert _refusal(guard(build_toy()), error).endswith("to ONNX by its own code, and guard that file")
    assert "(no such operator); export that file again with opset" in _refusal(guarded_file, error)
    error.__cause__ = SupError("a problem; its remedy")
    assert _refusal(guarded_file, error).endswith("cannot be exported: a problem; its remedy")


def test_an_unknown_value_equals_only_an_unknown_one():
    values = torch.tensor([torch.nan, 0.0, 0.05, 0.2])
    assert _wrong_fraction(values, torch.tensor([torch.nan, 0.0, 0.0, 0.2]), 0.1) == 0
    assert _wrong_fraction(values, torch.tensor([0.0, torch.nan, 0.0, 0.0]), 0.1) == 0.75


@pytest.mark.parametrize("opset", [16, 18])
def test_subgraphs_keep_the_inputs_weights_and_results_of_their_outer_graphs(opset):
    inner = onnx.parser.parse_model(f"""
        <ir_version: 8, opset_import: ["": {opset}]>
        inner (float[2] left) => (float[2] disparity) <float weight = {{3}}, int64 steps = {{2}}, bool yes = {{1}}> {{
            doubled = Add(left, left)
            looped = Loop(steps, "", left) <body = step (int64 i, bool go, float[2] old) => (bool on, float[2] new) {{
                on = Identity(go)
                new = If(yes) <
                    then_branch = first () => (float[2] sum) {{ scaled = Mul(old, weight) sum = Add(scaled, doubled) }},
                    else_branch = second () => (float[2] same) {{ same = Identity(left) }}
                >
            }}>
            disparity = Scan(looped) <num_scan_inputs = 1, body = each (float value) => (float more) {{
                more = Add(value, weight)
            }}>
        }}""")
    model = onnx.parser.parse_model("""
        <ir_version: 8, opset_import: ["": 18, "supcore": 1]>
        outer (float[2] left) => (float[2] disparity) { doubled = Neg(left) disparity = supcore.Main(doubled) }""")
    _insert(model, inner)
    (found,) = onnx_runtime(model.SerializeToString())({"left": torch.tensor([1.0, 2.0]).numpy()})
    assert found.tolist() == [-14, -31]
