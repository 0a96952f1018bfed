"""Quantize the convolutions of an ONNX file to 8 bits, as ONNX Runtime's own tools do for deployment.

python tests/benchmarks/quantize.py hitnet.onnx hitnet_int8.onnx 'image_2/00015?_10.png' 'image_3/00015?_10.png'
"""

import sys

import onnx
import torch.nn.functional as F

from supcore.data.dataset import StereoDataset, find_pairs
from supcore.networks import build_network

CALIBRATION_PAIRS = 4


def quantize(source, target, pairs):
    """Static quantization, per channel and with a reduced range, calibrated on pairs of 1×3×H×W views."""
    network = build_network(str(source))  # before ONNX Runtime is imported, to switch its telemetry off
    from onnxruntime import quantization

    feeds = []
    for pair in pairs:
        left, right = (F.interpolate(view, network.fixed_image_size, mode="bilinear", antialias=True) for view in pair)
        tensors = network.feeding.tensors(network.file.inputs, left, right)
        feeds.append({given.name: tensor.numpy() for given, tensor in zip(network.file.inputs, tensors, strict=True)})

    class Reader(quantization.CalibrationDataReader):
        def get_next(self):
            return feeds.pop() if feeds else None

    options = {"op_types_to_quantize": ["Conv"], "per_channel": True, "reduce_range": True}
    model = onnx.load(source)
    if model.opset_import[0].version < 13:  # the first with a scale for each channel
        model = onnx.version_converter.convert_version(model, 13)
    quantization.quantize_static(model, target, Reader(), **options)


if __name__ == "__main__":
    source, target, left, right = sys.argv[1:]
    pairs = StereoDataset(find_pairs(left, right))
    quantize(source, target, [pairs[index].views() for index in range(CALIBRATION_PAIRS)])
