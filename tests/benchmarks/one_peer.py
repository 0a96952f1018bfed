"""One network in the library or in an engine; what ``peers.py`` starts. It answers every line of its input in JSON.

The library is the one that Python finds first, which may be an older one.
"""

import argparse
import json
import os
import sys
import tempfile
import warnings
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import torch
from timing import CLOCKS, peak_memory

from examples.defense import Rounded
from supcore import StereoPerturbation, UniversalAttack
from supcore.networks import build_network, load_pretrained, load_weights
from supcore.networks.acceleration import accelerate
from supcore.workflow.jobs.malloc_settings import keep_freed_memory

# Both engines would report to their makers. OpenVINO does not if it cannot import its package for that.
os.environ["ORT_DISABLE_TELEMETRY"] = "1"
sys.modules["openvino_telemetry"] = None

WEIGHTS = {"hitnet.onnx": "eth3d", "anynet": "kitti15", "rtstereonet": "kitti15"}
WEIGHTS |= {"nvresnet2d": "kitti_raw", "nvtiny": "kitti_raw"}

Tasks = dict[str, Callable[[], object]]


class Prediction(torch.nn.Module):
    """The finest disparity map of a network."""

    def __init__(self, network) -> None:
        super().__init__()
        self.network = network

    def forward(self, left, right):
        return self.network(left, right).disparity  # engines drop what the other maps need


def main() -> None:
    """Prepare, say so, and then run the tasks that are asked for."""
    options = argparse.Namespace(**json.loads(sys.argv[1]))
    # Only the answers may go to the standard output.
    answers = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)
    warnings.simplefilter("ignore")

    torch.set_num_threads(options.threads)
    torch.manual_seed(0)
    left, right = torch.rand(2, options.batch, 3, options.height, options.width)
    folder = tempfile.TemporaryDirectory()
    try:
        network = named_network(options.network, left, right, folder.name).eval().requires_grad_(False)
        if options.weights and ":" in options.network:
            load_weights(network, options.weights)
        tasks = PREPARATIONS[options.engine](network, left, right, options.threads)
    except Exception as error:
        sys.exit(f"{type(error).__name__}: {' '.join(str(error).split())[:200]}")
    print(json.dumps({"is_ready": True}), file=answers, flush=True)

    clock = CLOCKS[options.clock]
    for line in sys.stdin:
        started = clock()
        tasks[line.strip()]()
        print(json.dumps({"seconds": clock() - started, "peak": peak_memory()}), file=answers, flush=True)


def named_network(name: str, left, right, folder: str):
    """See ``peers.py``. Random weights cannot be probed, so their conventions are given."""
    conventions = {"values": "0..1", "bgr": False, "right_first": False, "output": 0, "factor": 1, "is_depth": False}
    kind, _, inner = name.partition("-")
    if kind == "defended":
        defense = Rounded()
        defense.network = build_network(inner)
        return defense
    if kind == "exported":
        return build_network(exported(load_pretrained(inner, WEIGHTS[inner]), left, right, folder), **conventions)
    if name in WEIGHTS and name.endswith(".onnx"):
        return load_pretrained(name, WEIGHTS[name])
    if ":" in name:
        return build_network(name, **conventions, channel=0, padding_unit=64)
    return build_network(name)


def library(network, left, right, threads: int) -> Tasks:
    """As the commands run it."""
    return pytorch(accelerate(network), left, right, threads)


def alone(defense, left, right, threads: int) -> Tasks:
    """The network of a defense by itself."""
    return library(defense.network, left, right, threads)


def pytorch(network, left, right, _threads: int) -> Tasks:
    """A prediction, and a step of a SUP's optimization."""
    keep_freed_memory(of_any_size=False)
    attack = UniversalAttack(network, StereoPerturbation((64, 64), left.shape[-2:], 0.02), 1e-4, torch.Generator())
    clean = [torch.full_like(left[:, :1], 20)]  # attacks predict each clean pair once, not in every step
    return {"prediction": lambda: network.predict(left, right), "step": lambda: attack.step(left, right, clean=clean)}


def onnxruntime(network, left, right, threads: int) -> Tasks:
    """ONNX Runtime's provider for CPUs, with all optimizations."""
    import onnxruntime

    settings = onnxruntime.SessionOptions()
    settings.intra_op_num_threads = threads
    settings.add_session_config_entry("session.intra_op.allow_spinning", "0")  # while others take their turns
    with tempfile.TemporaryDirectory() as folder:
        session = onnxruntime.InferenceSession(exported(network, left, right, folder), settings)
    return {"prediction": lambda: session.run(None, {"left": left.numpy(), "right": right.numpy()})}


def openvino(network, left, right, threads: int) -> Tasks:
    """OpenVINO in float32; by itself, it would take bfloat16 on some processors."""
    import openvino

    settings = {"INFERENCE_NUM_THREADS": threads, "INFERENCE_PRECISION_HINT": "f32", "ENABLE_CPU_PINNING": False}
    with tempfile.TemporaryDirectory() as folder:
        model = openvino.Core().compile_model(exported(network, left, right, folder), "CPU", settings)
    return {"prediction": lambda: model({"left": left.numpy(), "right": right.numpy()})}


def exported(network, left, right, folder: str) -> str:
    """The path of an ONNX file. The newer exporter takes longer, and is for what the older one cannot do."""
    arguments = (Prediction(network).eval(), (left, right), f"{folder}/network.onnx")
    try:
        with silenced():  # a failure prints the whole graph
            torch.onnx.export(*arguments, input_names=["left", "right"], dynamo=False, opset_version=17)
    except RuntimeError:
        torch.onnx.export(*arguments, input_names=["left", "right"], dynamo=True, verbose=False)
    return arguments[-1]


@contextmanager
def silenced() -> Iterator[None]:
    """Context in which the standard output goes nowhere, also that of compiled code."""
    before = os.dup(1)
    with Path(os.devnull).open("w") as nowhere:
        os.dup2(nowhere.fileno(), 1)
    try:
        yield
    finally:
        os.dup2(before, 1)


def compiled(network, left, right, _threads: int) -> Tasks:
    """``torch.compile`` with frozen weights, on the graph that is exported; that leaves the input checks out."""
    program = torch.export.export(Prediction(network).eval(), (left, right)).module()
    predict = torch.no_grad()(torch.compile(program, options={"freezing": True}))
    with torch._inductor.config.patch(freezing=True):
        predict(left, right)
    return {"prediction": lambda: predict(left, right)}


PREPARATIONS = {
    "library": library,
    "alone": alone,
    "pytorch": pytorch,
    "onnxruntime": onnxruntime,
    "openvino": openvino,
    "compile": compiled,
}

if __name__ == "__main__":
    main()
