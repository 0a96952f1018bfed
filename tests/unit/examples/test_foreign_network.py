"""The example of a network from another package, wrapped: its own range of intensities, names and checkpoint."""

import pytest
import torch

from supcore.errors import SupError
from supcore.networks import build_network, load_weights


@pytest.fixture
def foreign():
    from examples.foreign_network import BlockMatcher

    torch.manual_seed(3)
    return BlockMatcher(16)


@pytest.fixture
def network():
    return build_network("examples.foreign_network:Wrapped", max_disparity=16)


@pytest.mark.parametrize("reading", [{}, {"key": "weights", "prefix": "net."}], ids=["found", "told"])
def test_it_computes_what_the_foreign_module_computes(foreign, network, reading, images, tmp_path):
    """From a file as its authors might have written it."""
    torch.save({"epoch": 7, "weights": foreign.state_dict()}, tmp_path / "foreign.pth")
    load_weights(network, tmp_path / "foreign.pth", **reading)
    expected = foreign(*(255 * view for view in images))
    torch.testing.assert_close(network.predict(*images)[:, 0], expected.detach(), atol=1e-4, rtol=1e-5)


@pytest.mark.parametrize(
    ("reading", "message"),
    [
        ({}, "contains several state dicts, weights, average, other; choose one with key"),
        ({"key": "model"}, "contains no state dict under 'model'; it has epoch, weights, average, other"),
        ({"key": "average", "prefix": "network."}, "missing entries, e.g. net.filters.weight"),
    ],
)
def test_what_is_not_said_is_asked_for(foreign, network, reading, message, tmp_path):
    state = foreign.state_dict()
    content = {"epoch": 7, "weights": state, "average": state, "other": {**state, "head.weight": torch.zeros(1)}}
    torch.save(content, tmp_path / "foreign.pth")
    with pytest.raises(SupError, match=message):
        load_weights(network, tmp_path / "foreign.pth", **reading)
