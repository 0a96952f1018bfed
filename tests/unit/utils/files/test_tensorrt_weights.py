"""NVIDIA's files of weights for TensorRT, which have names and numbers but no shapes."""

import struct

import pytest
import torch

from supcore.networks import load_weights
from tests.refusal import check_refusal
from tests.unit.networks.small import untrained


def records_of(network):
    """The weights as NVIDIA's file has them: with a layer that changes nothing, and those of the left view twice."""
    records = {"left_scale_shift": torch.zeros(1), "right_scale_scale": torch.ones(1)}
    for name, values in network.state_dict().items():
        record = name.replace(".weight", "_k").replace(".bias", "_b")
        records[record] = values.transpose(1, 2) if values.dim() == 5 else values
        if record.startswith("left_"):
            records[record.replace("left_", "right_")] = values
    return records


def encoded(records, kind="<f4"):
    content = b""
    for name, values in records.items():
        content += name.encode() + b"\0" + struct.pack("<I", values.numel()) + values.numpy().astype(kind).tobytes()
    return content


def test_records_become_the_layers_whatever_the_file_is_called(tmp_path):
    released = untrained("nvtiny")
    (tmp_path / "download").write_bytes(encoded(records_of(released)))
    network = untrained("nvtiny")
    for parameter in network.parameters():
        parameter.data.zero_()
    assert load_weights(network, tmp_path / "download") == []
    torch.testing.assert_close(network.state_dict(), released.state_dict(), rtol=0, atol=0)


DAMAGED = "weights for TensorRT that are damaged at byte … or not in float32; download trt_weights.bin again"
OTHER = "weights of another network or other options: "
# How the file is made from the right records, and how the message goes on.
WRONG = {
    "cut off": (lambda records: encoded(records)[:-1], DAMAGED),
    "more at the end": (lambda records: encoded(records) + b"\0", DAMAGED),
    "twice": (lambda records: encoded(records) * 2, DAMAGED),
    "half precision": (lambda records: encoded(records, "<f2"), DAMAGED),
    "16 GB": (lambda _: b"left_conv1_k\0\xff\xff\xff\xff", DAMAGED),
    "another network": (lambda _: encoded(records_of(untrained("nvresnet2d"))), OTHER),
    "too few numbers": (lambda records: encoded(records | {"conv3D_1_k": torch.ones(7)}), OTHER),
    "another right view": (lambda records: encoded(records | {"right_conv1_b": torch.ones(32)}), f"{OTHER}1 unexp"),
    "scaled images": (lambda records: encoded(records | {"left_scale_shift": torch.ones(1)}), f"{OTHER}1 unexp"),
}


@pytest.mark.parametrize("case", WRONG)
def test_other_files_are_refused(case, tmp_path):
    make, message = WRONG[case]
    network = untrained("nvtiny")
    path = tmp_path / "trt_weights.bin"
    path.write_bytes(make(records_of(network)))
    check_refusal(lambda: load_weights(network, path), tmp_path, f"{path}: {message}")
