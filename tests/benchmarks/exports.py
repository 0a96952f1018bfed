"""Do networks keep their errors and their gradients when they are exported to ONNX as people do it?

Run ``python tests/benchmarks/exports.py > exports.csv``. Each network is exported by both of PyTorch's exporters at two
sizes, and converted to float16 and to int8 by ONNX Runtime's tools. The library gets each file without any option. A
row says how far its disparities are from those of ONNX Runtime called by hand. If they differ, the library is told the
file's conventions, and the row has that difference, too. Then it has D1 on ten scenes of ETH3D under two SUPs from
MiddEval3: one made on the file, and one made on the PyTorch network.
"""

import argparse
import csv
import logging
import os
import sys
import tempfile
import warnings
from pathlib import Path

os.environ["ORT_DISABLE_TELEMETRY"] = "1"

from dataclasses import replace

import onnx
import onnxruntime
import torch
import torch.nn.functional as F
from onnxruntime import quantization
from onnxruntime.transformers.float16 import convert_float_to_float16

from supcore import StereoPerturbation, UniversalAttack, load_pretrained
from supcore.benchmark.open_data import IMAGE_SIZE, open_folds
from supcore.data.dataset import load_pair
from supcore.data.download.datasets import obtain_dataset
from supcore.data.indexing import index_pairs
from supcore.data.manifest import StereoSample
from supcore.errors import SupError, sanitized
from supcore.metrics import d1_error
from supcore.networks import build_network
from supcore.networks.loading.pretrained import default_cache
from supcore.utils.validation.plausibility import noting_doubts

WEIGHTS = {
    "anynet": "kitti15",
    "rtstereonet": "kitti15",
    "nvresnet2d": "kitti_raw",
    "psmnet": "demo",
    "nvtiny": "kitti_raw",
    "raft_small": "things",
}
SIZES = ((128, 192), (160, 256))
EXPORTERS = ("torchscript", "dynamo")
KINDS = ("float32", "float16", "static int8", "dynamic int8")
PLACE = ("network", "size", "exporter", "kind")
COLUMNS = (*PLACE, "difference_px", "difference_if_told_px", "d1_own_sup", "d1_torch_sup", "remark")
CONVENTIONS = {"values": "0..1", "bgr": False, "factor": 1.0, "is_depth": False, "right_first": False}
STEPS = 4
TESTED = 10
ATTACKED_SCENES = [
    "Adirondack", "ArtL", "Jadeplant", "Motorcycle", "Piano", "Pipes", "Playroom", "Playtable", "Recycle", "Shelves",
    "Teddy", "Vintage",
]  # fmt: skip
COMPARED = 2  # scenes of MiddEval3; those of ETH3D are gray, and would hide a wrong order of colors


class Deployed(torch.nn.Module):
    """A network as it is exported: two views in [0, 1] in, one map out."""

    def __init__(self, network):
        super().__init__()
        self.network = network

    def forward(self, left, right):
        return self.network(left, right).disparity


class Calibration(quantization.CalibrationDataReader):
    """Pairs for static quantization."""

    def __init__(self, pairs):
        self.feeds = [{"left": left.numpy(), "right": right.numpy()} for left, right, _ in pairs]

    def get_next(self):
        return self.feeds.pop() if self.feeds else None


def resized(pairs, size):
    """Both views and the ground truth of each pair, at another size."""
    triples = []
    for pair in pairs:
        left, right = (F.interpolate(view, size, mode="bilinear", antialias=True) for view in pair.views())
        truth = F.interpolate(pair.disparity[None], size) * size[1] / pair.disparity.shape[-1]
        triples.append((left, right, truth))
    return triples


def converted(source, kind, pairs):
    """The path of a float32 file in another precision."""
    if kind == "float32":
        return source
    target = source.with_name(f"{kind}.onnx")
    if kind == "float16":
        onnx.save(convert_float_to_float16(onnx.load(source), keep_io_types=True), target)
    elif kind == "static int8":
        options = {"op_types_to_quantize": ["Conv"], "per_channel": True, "reduce_range": True}
        quantization.quantize_static(source, target, Calibration(pairs[:4]), **options)
    else:
        quantization.quantize_dynamic(source, target, weight_type=quantization.QuantType.QUInt8)
    return target


def by_hand(file, pairs):
    """The disparities that ONNX Runtime predicts."""
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = torch.get_num_threads()
    options.log_severity_level = 4
    session = onnxruntime.InferenceSession(file, options)
    maps = [session.run(None, {"left": left.numpy(), "right": right.numpy()})[0] for left, right, _ in pairs]
    return torch.cat([torch.from_numpy(disparity) for disparity in maps])


def made_on(network, pairs):
    """A SUP after a few steps."""
    sup = StereoPerturbation((64, 64), tuple(pairs[0][0].shape[2:]), 0.02)
    attack = UniversalAttack(network, sup, generator=torch.Generator().manual_seed(0))
    for left, right, _ in pairs[:STEPS]:
        attack.step(left, right)
    return sup


def error(network, sup, pairs):
    """Mean D1 in percent under a SUP."""
    errors = [d1_error(network.predict(*sup(left, right)), truth) for left, right, truth in pairs]
    return f"{float(torch.cat(errors).mean()):.1f}"


def difference(network, expected, pairs):
    """The largest difference of disparities in pixels."""
    maps = torch.cat([network.predict(left, right) for left, right, _ in pairs])
    return float((maps - expected).abs().max())


def measured(file, expected, torch_sup, attacked, tested):
    """The cells of a row after its place."""
    cells = {}
    remarks = []
    with noting_doubts(despite_doubts=True, warn=lambda text: None) as doubts:
        network = build_network(str(file))
        cells["difference_px"] = difference(network, expected, attacked[:COMPARED])
        if cells["difference_px"]:
            found = {name: getattr(network.options, name) for name in CONVENTIONS}
            remarks += [f"guesses {name}={value}" for name, value in found.items() if value != CONVENTIONS[name]]
            network = build_network(str(file), **CONVENTIONS)
            cells["difference_if_told_px"] = difference(network, expected, attacked[:COMPARED])
        cells = {column: f"{pixels:.2g}" for column, pixels in cells.items()}
        if network.target_only:
            remarks.append("says that it has no gradients")
        else:
            cells["d1_own_sup"] = error(network, made_on(network, attacked), tested)
    remarks += [f"doubt: {doubt.removeprefix(f'{file}: ').partition(';')[0]}" for doubt in doubts]
    return cells | {"d1_torch_sup": error(network, torch_sup, tested), "remark": "; ".join(remarks)}


def open_pairs():
    """The test pairs of the open leaderboard, with scenes of MiddEval3 to optimize on."""
    root = obtain_dataset("middeval3", downloads=default_cache())
    listed = index_pairs("middeval3", root, ATTACKED_SCENES, occlusions="noc").rows
    return replace(open_folds(None), attacked=[load_pair(StereoSample(**row), IMAGE_SIZE) for row in listed])


def rows(name, size, pairs, folder):
    """The rows of one network at one size."""
    attacked = resized(pairs.attacked, size)
    tested = resized(pairs.tested[:TESTED], size)
    network = load_pretrained(name, WEIGHTS[name])
    torch_sup = made_on(network, attacked)
    for exporter in EXPORTERS:
        source = folder / f"{name}_{size[0]}_{exporter}.onnx"
        for kind in KINDS:
            place = dict(zip(PLACE, (name, f"{size[0]}x{size[1]}", exporter, kind), strict=True))
            if kind != "float32" and not source.exists():
                yield place | {"remark": "does not export or run: there is no float32 file"}
                continue
            try:
                if kind == "float32":
                    options = {"input_names": ["left", "right"], "dynamo": exporter == "dynamo"}
                    torch.onnx.export(Deployed(network).eval(), tested[0][:2], source, **options)
                file = converted(source, kind, attacked)
                expected = by_hand(file, attacked[:COMPARED])
            except Exception as failure:  # of other libraries, before ours has seen the file
                reason = sanitized(str(failure).replace(f"{folder}/", ""), 100)
                yield place | {"remark": f"does not export or run: {type(failure).__name__} {reason}"}
                continue
            try:
                yield place | measured(file, expected, torch_sup, attacked, tested)
            except SupError as refusal:
                yield place | {"remark": f"refused: {str(refusal).removeprefix(f'{file}: ')[:150]}"}


def main():
    """Measure, and print the rows of a CSV file as they come."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--networks", nargs="+", choices=WEIGHTS, default=list(WEIGHTS))
    networks = parser.parse_args().networks
    logging.disable(logging.WARNING)
    warnings.simplefilter("ignore")

    pairs = open_pairs()
    # The exporters print, also from C++, so the table alone keeps the standard output.
    output = os.fdopen(os.dup(sys.stdout.fileno()), "w", buffering=1)
    os.dup2(sys.stderr.fileno(), sys.stdout.fileno())
    table = csv.DictWriter(output, COLUMNS, lineterminator="\n")
    table.writeheader()
    with tempfile.TemporaryDirectory() as folder:
        for name in networks:
            for size in SIZES:
                table.writerows(rows(name, size, pairs, Path(folder)))


if __name__ == "__main__":
    main()
