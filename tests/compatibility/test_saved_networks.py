"""Networks that ``torch.save(network)`` of an earlier release has saved whole."""

import pickle
import sys
from supcore.utils.validation.plausibility import FailedCheck
import pytest
import torch
from torch import nn
from torch.nn.utils import prune

from supcore.utils.files.tensors import read_tensors
from supcore.networks import base, load_pretrained, save_weights
from tests.toy_network import build_toy
from tests.unit.networks.small import random_pair


@pytest.mark.parametrize("name", ["psmnet", "aanet", "deeppruner", "raft_stereo"])
def test_a_network_with_earlier_layers_gets_todays_and_predicts_the_same(name, tmp_path, monkeypatch):
    network = load_pretrained(name, "demo")
    pair = random_pair(64, 128)
    expected = network.predict(*pair)
    monkeypatch.setattr(base, "LAYERS", 0)
    torch.save(network, tmp_path / "network.pt")
    monkeypatch.undo()

    # As if the layers lacked an attribute of today's.
    opened = torch.load(tmp_path / "network.pt", weights_only=False)
    assert type(opened) is type(network)
    assert opened.architecture == name
    assert not opened.training
    assert torch.equal(opened.predict(*pair), expected)


def test_what_a_user_has_changed_stays_and_the_optimizer_goes_on(tmp_path, monkeypatch):
    network = load_pretrained("psmnet", "demo")
    prune.l1_unstructured(network.dres0[0][0], "weight", 0.3)
    network.dres0[1] = nn.LeakyReLU(0.2)
    network.feature_extraction.requires_grad_(False)
    network.note = "run 7"
    pair = random_pair(64, 128)
    expected = network.predict(*pair)
    monkeypatch.setattr(base, "LAYERS", 0)
    torch.save((network, torch.optim.Adam(network.parameters())), tmp_path / "training.pt")
    monkeypatch.undo()

    opened, optimizer = torch.load(tmp_path / "training.pt", weights_only=False)
    assert torch.equal(opened.predict(*pair), expected)
    assert opened.note == "run 7"
    assert not any(weight.requires_grad for weight in opened.feature_extraction.parameters())
    assert list(map(id, opened.parameters())) == list(map(id, optimizer.param_groups[0]["params"]))


@pytest.mark.skipif(torch.__version__ < "2.6", reason="this PyTorch cannot allow a class by another path")
def test_a_class_that_the_user_allows_is_allowed_by_its_earlier_path_and_no_other(tmp_path, monkeypatch):
    earlier_class = type("Doubt", (FailedCheck,), {"__module__": "supcore.doubts"})
    with monkeypatch.context() as earlier:
        earlier.setitem(vars(sys.modules[FailedCheck.__module__]), "Doubt", earlier_class)
        torch.save(earlier_class("saved"), tmp_path / "earlier.pt")
    with torch.serialization.safe_globals([FailedCheck]):
        assert torch.load(tmp_path / "earlier.pt", weights_only=True) == FailedCheck("saved")
    with pytest.raises(pickle.UnpicklingError, match=r"supcore\.doubts\.Doubt"):
        torch.load(tmp_path / "earlier.pt", weights_only=True)


def test_a_network_keeps_the_history_that_version_0_9_0_recorded_on_it(tmp_path):
    network = build_toy()
    history = {"seen_pairs": ["0123456789ab"], "original_hash": "fedcba9876543210"}
    vars(network)["_weights_header"] = history | {"format": 6}
    torch.save(network, tmp_path / "network.pt")
    save_weights(torch.load(tmp_path / "network.pt", weights_only=False), tmp_path / "weights.safetensors")
    assert read_tensors(tmp_path / "weights.safetensors")[1] == history
