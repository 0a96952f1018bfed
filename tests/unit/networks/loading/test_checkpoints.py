"""Reading and writing weights: ours and the authors'."""

import argparse
import re
from pathlib import Path

import numpy as np
import pytest
import torch
from safetensors.torch import save_file

from supcore.errors import SupError
from supcore.networks import build_network, load_pretrained, load_weights, save_weights
from supcore.networks.loading.state_dicts import read_state_dict
from supcore.utils.validation.plausibility import noting_doubts
from tests.unit.networks.small import untrained

LEGACY = {"_use_new_zipfile_serialization": False}


def prefixed(network):
    return {f"module.{name}": value for name, value in network.state_dict().items()}


@pytest.fixture
def loaded(small_network, make_small_network, tmp_path):
    """Loads a file into a network of the same shape with other weights, which are the small one's then."""

    def load(name):
        other = make_small_network(seed=1)
        assert load_weights(other, tmp_path / name) == []
        expected = small_network.state_dict()
        assert all(torch.equal(value, expected[key]) for key, value in other.state_dict().items())

    return load


def test_own_files_load_by_any_name(small_network, loaded, tmp_path):
    save_weights(small_network, tmp_path / "w.safetensors", {"architecture": "psmnet"})
    loaded("w.safetensors")
    (tmp_path / "w.safetensors").rename(tmp_path / "w.checkpoint")
    loaded("w.checkpoint")


def test_equal_weights_give_equal_bytes(small_network, tmp_path):
    """With several entries in the header, which safetensors itself writes in random order."""
    for number in range(8):
        save_weights(
            small_network, tmp_path / f"{number}.safetensors", {"architecture": "psmnet", "seed": "1", "a": ""}
        )
    assert len({path.read_bytes() for path in tmp_path.iterdir()}) == 1


def test_settings_under_a_usual_name_do_not_hide_the_weights(small_network, loaded, tmp_path):
    torch.save({"model": {"max_disparity": 192}, "net": prefixed(small_network)}, tmp_path / "w.tar")
    loaded("w.tar")


@pytest.mark.parametrize("wrapper", ["state_dict", "model"])  # the second by the authors of GwcNet and of MC-CNN
@pytest.mark.parametrize("options", [{}, LEGACY], ids=["zip", "legacy"])
def test_authors_files_load(small_network, loaded, tmp_path, wrapper, options):
    """The prefix of DataParallel, the wrapper beside other tensors, a NumPy loss, in new and old formats."""
    others = {"epoch": 300, "optimizer": {"momentum": torch.zeros(1)}, "loss": np.float64(0.5)}
    content = {wrapper: prefixed(small_network), **others}
    torch.save(content, tmp_path / "w.tar", **options)
    loaded("w.tar")


def test_a_configuration_of_omegaconf_beside_the_weights_is_ignored():
    """As FoundationStereo's released files have one; this file was saved by OmegaConf 2.3.0."""
    state = read_state_dict(Path(__file__).with_name("omegaconf.pth"))
    assert state.keys() == {"a"}
    assert state["a"].equal(torch.ones(2))


def test_renamed_weights_load_but_no_two_for_one_entry(small_network, make_small_network, tmp_path):
    today, *others = small_network.state_dict()
    earlier = f"earlier.{today}"
    state = small_network.state_dict()
    network = make_small_network(seed=1)
    network.renamed_weights = {"earlier.": ""}

    torch.save({earlier: state[today], **{name: state[name] for name in others}}, tmp_path / "renamed.pth")
    load_weights(network, tmp_path / "renamed.pth")
    assert all(value.equal(state[name]) for name, value in network.state_dict().items())

    torch.save({**state, earlier: torch.zeros_like(state[today])}, tmp_path / "both.pth")
    line = f"contains {today} and {earlier}, which are one entry of the network; keep one of them$"
    with pytest.raises(SupError, match=re.escape(f"{tmp_path / 'both.pth'}: ") + line):
        load_weights(network, tmp_path / "both.pth")


@pytest.mark.parametrize("before", ["_orig_mod.", "module._orig_mod.", "model.", "net.model."])
def test_names_of_a_wrapped_network_load(small_network, loaded, tmp_path, before):
    """Of torch.compile and Lightning, with their settings, and with what else was trained."""
    state = {before + name: value for name, value in small_network.state_dict().items()}
    others = {"args": argparse.Namespace(lr=0.1, out=Path("runs")), "epoch": 1}
    torch.save({"state_dict": state | {"loss.weight": torch.ones(1)}, **others}, tmp_path / "w.ckpt")
    loaded("w.ckpt")


def test_of_two_networks_in_one_file_none_is_chosen(small_network, tmp_path):
    state = {f"{part}.{name}": value for part in ("one", "two") for name, value in small_network.state_dict().items()}
    torch.save(state, tmp_path / "w.pth")
    with pytest.raises(SupError, match=r"contains several networks, one\., two\.; save the weights of one"):
        load_weights(small_network, tmp_path / "w.pth")


def test_numpy_scalars_under_their_old_name_load(small_network, loaded, tmp_path):
    """NumPy before 2 called its module numpy.core; every released file was saved by such a version."""
    path = tmp_path / "w.tar"
    torch.save({"train_loss": np.float32(1.5), "state_dict": prefixed(small_network)}, path, **LEGACY)
    content = path.read_bytes()
    assert b"numpy._core.multiarray" in content
    path.write_bytes(content.replace(b"numpy._core.multiarray", b"numpy.core.multiarray"))
    loaded("w.tar")


def test_files_from_before_batch_counters_load(small_network, loaded, tmp_path):
    """And a bare state dict without a prefix does."""
    state = {k: v for k, v in small_network.state_dict().items() if not k.endswith("num_batches_tracked")}
    torch.save(state, tmp_path / "w.pth")
    loaded("w.pth")


def test_heads_that_only_training_needs_are_ignored_in_aanets_files(tmp_path):
    network = untrained("aanet")
    heads = [f"aggregation.fusions.5.fuse_layers.{scale}.0.0.weight" for scale in (1, 2)]
    heads += [f"aggregation.final_conv.{scale}.bias" for scale in (1, 2)]
    torch.save(network.state_dict() | dict.fromkeys(heads, torch.zeros(1)), tmp_path / "released.pth")
    assert load_weights(network, tmp_path / "released.pth") == heads
    for other in ("aggregation.final_conv.3.bias", "aggregation.fusions.4.fuse_layers.3.0.weight", "refinement.2.bias"):
        torch.save(network.state_dict() | {other: torch.zeros(1)}, tmp_path / "other.pth")
        with pytest.raises(SupError, match=f"1 unexpected entries, e.g. {other}"):
            load_weights(network, tmp_path / "other.pth")


@pytest.mark.parametrize("precision", [torch.float16, torch.bfloat16, torch.float64])
def test_weights_of_another_precision_load(small_network, make_small_network, tmp_path, precision):
    stored = {k: v.to(precision) if v.is_floating_point() else v for k, v in small_network.state_dict().items()}
    torch.save(stored, tmp_path / "w.pth")
    other = make_small_network(seed=1)
    load_weights(other, tmp_path / "w.pth")
    assert all(torch.equal(stored[k].to(v.dtype), v) for k, v in other.state_dict().items())


@pytest.mark.parametrize("name", ["weights.npz", "weights.bin"])
def test_intact_weights_of_another_format_are_not_called_damaged(small_network, tmp_path, name):
    values = torch.randn(100, generator=torch.Generator().manual_seed(0)).numpy()
    np.savez(tmp_path / "weights.npz", first=values)
    values.tofile(tmp_path / "weights.bin")
    with pytest.raises(SupError, match="or convert it"):
        load_weights(small_network, tmp_path / name)


def test_a_mask_of_attention_is_saved_and_loaded_but_no_other_infinite_buffer(tmp_path):
    def masked(*mask):
        network = torch.nn.Linear(1, 1)
        network.register_buffer("mask", torch.tensor(mask))
        return network

    save_weights(masked(2.0, -torch.inf), tmp_path / "weights.safetensors")
    network = masked(0.0, -torch.inf)
    load_weights(network, tmp_path / "weights.safetensors")
    assert network.mask.tolist() == [2, -torch.inf]
    with pytest.raises(SupError, match=r"not finite, e\.g\. mask"):
        load_weights(masked(0.0, 0.0), tmp_path / "weights.safetensors")


def test_a_wrapper_takes_weights_with_another_prefix_and_names_a_further_entry(tmp_path):
    saved, inner = (torch.nn.Sequential(torch.nn.Linear(1, 1), torch.nn.Linear(1, 1)) for _ in range(2))
    wrapper = torch.nn.ModuleDict({"net": inner})
    torch.save(saved.state_dict(prefix="model._orig_mod."), tmp_path / "lightning.pth")
    load_weights(wrapper, tmp_path / "lightning.pth")
    assert inner[1].weight.equal(saved[1].weight)
    torch.save(saved.state_dict() | {"n_averaged": torch.tensor(3)}, tmp_path / "averaged.pth")
    with pytest.raises(SupError, match=r"1 unexpected entries, e.g. net.n_averaged"):
        load_weights(wrapper, tmp_path / "averaged.pth")


@pytest.mark.parametrize("wrapper", ["", "model.", "_orig_mod."])
@pytest.mark.parametrize("left_out", [".norm3.", ".downsample.1."])
def test_a_shared_tensor_needs_only_one_of_its_names(tmp_path, wrapper, left_out):
    file = tmp_path / "model.safetensors"
    trained = load_pretrained("raft_stereo", "demo")
    state = trained.state_dict()
    kept = {wrapper + name: value.clone() for name, value in state.items() if left_out not in name}
    assert len(kept) < len(state)
    save_file(kept, file)

    network = build_network("raft_stereo", **vars(trained.options))
    load_weights(network, file)
    assert all(value.equal(state[name]) for name, value in network.state_dict().items())

    save_file({name: value for name, value in kept.items() if not re.search(r"norm3|downsample\.1", name)}, file)
    with pytest.raises(SupError, match="missing entries"):
        load_weights(network, file)


TIED = """
import torch

class Tied(torch.nn.Module):
    def __init__(self):
        super().__init__()
        self.left = self.right = torch.nn.Conv2d(3, 1, 1)

    def forward(self, left, right):
        return self.left(left) - self.right(right)
"""


@pytest.mark.parametrize("layer", ["left", "model.right"])
def test_a_shared_tensor_of_a_user_s_module_is_not_missed(tmp_path, layer):
    (tmp_path / "tied.py").write_text(TIED)
    save_file({f"{layer}.weight": torch.ones(1, 3, 1, 1), f"{layer}.bias": torch.ones(1)}, tmp_path / "w.safetensors")
    with noting_doubts() as doubts:
        network = load_pretrained(f"{tmp_path}/tied.py:Tied", tmp_path / "w.safetensors")
    assert all((weight == 1).all() for weight in network.parameters())
    assert not doubts
