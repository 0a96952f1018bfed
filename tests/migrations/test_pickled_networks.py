"""The weights of a network that was pickled whole can be recovered, although its classes have moved since."""

import tarfile
from pathlib import Path

import pytest
import torch
from safetensors.torch import load_file

from supcore.networks import build_network, load_weights

ARCHIVE = Path(__file__).with_name("stored") / "0.13.0-pickled.tar.xz"
SMALL = {"base_channels": 2, "block_counts": (1, 1, 1, 1), "pooling_sizes": (8, 4, 2, 1), "max_disparity": 16}


@pytest.mark.parametrize("name", ["psmnet", "psmnet_deform6"])
def test_load_weights_recovers_a_network_that_0_13_0_pickled(name, tmp_path):
    with tarfile.open(ARCHIVE) as archive:
        archive.extractall(tmp_path, filter="data")
    stored = load_file(tmp_path / "predictions.safetensors")
    network = build_network(name, **SMALL)
    assert not torch.allclose(network.predict(stored["left"], stored["right"]), stored[name], atol=1e-3, rtol=0)

    load_weights(network, tmp_path / f"{name}.pt")
    torch.testing.assert_close(network.predict(stored["left"], stored["right"]), stored[name], atol=1e-3, rtol=0)
