"""Fine-tuned weights that are stored as a difference from a checkpoint."""

import pytest
import torch
import yaml

from supcore import load_pretrained
from supcore.attack.sup.seen_pairs import tuning_hashes
from supcore.errors import SupError
from supcore.networks import build_network, save_weights
from supcore.utils.files import sha256
from supcore.utils.files.package_files import shipped_file
from supcore.utils.files.tensors import write_tensors
from supcore.workflow.planning.paper import claimed_run
from tests.configurations import merged, planned


def write_difference(folder, seed=1, **mix):
    """Writes weights.yaml with the weights `tuned` of AnyNet, and returns that network before rounding."""
    torch.manual_seed(0)
    pretrained = build_network("anynet")
    torch.manual_seed(seed)
    tuned = build_network("anynet")
    checkpoint, difference = folder / "pretrained.safetensors", folder / "difference.safetensors"
    save_weights(pretrained, checkpoint)
    before = pretrained.state_dict()
    changes = {name: (now - before[name]).half() for name, now in tuned.state_dict().items() if now.is_floating_point()}
    write_tensors(difference, changes, {"seen_pairs": ["abc"], "format": 6, "difference_from": sha256(checkpoint)})
    entry = {"path": str(checkpoint), "difference": {"path": str(difference), "sha256": sha256(difference), **mix}}
    (folder / "weights.yaml").write_text(yaml.safe_dump({"weights": {"anynet": {"tuned": entry}}}))
    return tuned


def by_name(folder):
    return load_pretrained("anynet", "tuned", registry=folder / "weights.yaml", cache=folder / "cache")


def test_the_name_gives_the_tuned_weights_up_to_rounding_and_the_pairs_that_they_have_seen(tmp_path):
    tuned = write_difference(tmp_path)
    loaded = by_name(tmp_path)
    torch.testing.assert_close(loaded.state_dict(), tuned.state_dict(), atol=2e-3, rtol=0)
    assert tuning_hashes(loaded) == ["abc"]
    save_weights(loaded, tmp_path / "again.safetensors")
    assert tuning_hashes(load_pretrained("anynet", tmp_path / "again.safetensors")) == ["abc"]


def test_an_entry_may_mix_them_with_the_pretrained_weights(tmp_path):
    tuned = write_difference(tmp_path, original_share=0.25)
    pretrained = load_pretrained("anynet", tmp_path / "pretrained.safetensors")
    for mixed, after, before in zip(
        *(each.parameters() for each in (by_name(tmp_path), tuned, pretrained)), strict=True
    ):
        torch.testing.assert_close(mixed, 0.75 * after + 0.25 * before, atol=2e-3, rtol=0)


def test_a_difference_is_refused_alone_on_another_checkpoint_and_with_a_changed_bit(tmp_path):
    tuned = write_difference(tmp_path)
    file = tmp_path / "difference.safetensors"
    with pytest.raises(SupError, match="contains only a difference"):
        load_pretrained("anynet", file)
    save_weights(tuned, tmp_path / "pretrained.safetensors")
    with pytest.raises(SupError, match="is not a difference from"):
        by_name(tmp_path)
    *kept, last = file.read_bytes()
    file.write_bytes(bytes([*kept, last ^ 1]))
    with pytest.raises(SupError, match="does not match its sha256"):
        by_name(tmp_path)


def test_fine_tuned_weights_of_a_registry_decide_no_claim_of_the_paper(tmp_path):
    registry = yaml.safe_load(shipped_file("config/weights.yaml").read_text())
    entries = registry["weights"]["anynet"]
    entries["tuned"] = entries["kitti15"] | {"difference": {"path": "tuned.safetensors", "sha256": "a" * 16}}
    (tmp_path / "weights.yaml").write_text(yaml.safe_dump(registry))
    networks = {"anynet": {"weights": {"released": {"registry": "tuned"}}}}
    config = merged(["config/claims.yaml"], networks=networks, weights_registry=str(tmp_path / "weights.yaml"))
    assert set(claimed_run(planned(config))["networks"]) == {"rtstereonet", "raft_small", "nvresnet2d", "nvtiny"}
