"""What the methods ``universal`` and ``stripes`` of version 0.13.0 have left is neither lost nor misrepresented."""

import json
from dataclasses import dataclass

import pytest
import torch

from supcore import defend, load_pretrained
from supcore.attack.sup.optimization_state import refuse_removed_method
from supcore.cli.common.reproduction_commands import training_command
from supcore.data import StereoDataset, find_pairs
from supcore.data.augmentation import AugmentationOptions
from supcore.errors import SupError
from supcore.networks import load_weights, save_weights
from supcore.networks.loading.finetuning_deltas import origin_header
from supcore.training import AlternatingFinetuning, TrainingOptions, train_stereo
from supcore.training.finetuning import Finetuning
from supcore.training.removed_methods import protect_checkpoint
from supcore.utils.files import sha256
from supcore.utils.files.tensors import read_tensors
from supcore.utils.runtime.resume import save_checkpoint
from tests.toy_network import build_toy
from tests.unit.cli.command import DEMO, PAIRS, STREETS, TOY, refused, supcore

OPTIONS = TrainingOptions(steps=1, batch=1, learning_rate=0.01, augmentation=AugmentationOptions((32, 64)))


@dataclass
class Named(Finetuning):
    """Describes itself in a checkpoint as a removed method did."""

    method: str
    selection = "last"

    def perturb(self, network, step, left, right, truth):
        return left, right

    def assess(self, network):
        return {}

    def identity(self):
        return {self.method: {"seed": 0}}


@pytest.fixture(scope="module")
def pairs():
    return StereoDataset(find_pairs(STREETS / "left", STREETS / "right", STREETS / "disparity"), (32, 64))


@pytest.mark.parametrize("method", ["universal", "stripes"])
def test_an_unfinished_checkpoint_is_kept_and_its_weights_load(method, pairs, tmp_path):
    checkpoint = tmp_path / ".robust.safetensors.unfinished"
    trained = build_toy()
    train_stereo(trained, pairs, OPTIONS, checkpoint=checkpoint, extension=Named(method))
    content = checkpoint.read_bytes()

    message = f"unfinished run of the removed method {method}; finish it with supcore 0.13.0"
    command = ("defend", *TOY, *PAIRS, "-o", tmp_path / "robust.safetensors")
    assert message in refused(*command)
    assert message in refused(*command, "--method", method)
    with pytest.raises(SupError, match=message):
        defend(build_toy(), pairs, checkpoint=checkpoint)
    for extension in (AlternatingFinetuning(), None):  # as the workflow calls it after a change of the recipe
        with pytest.raises(SupError, match=message):
            train_stereo(build_toy(), pairs, OPTIONS, checkpoint=checkpoint, extension=extension)
    assert list(tmp_path.iterdir()) == [checkpoint]
    assert checkpoint.read_bytes() == content

    loaded = build_toy()
    load_weights(loaded, checkpoint)
    torch.testing.assert_close(loaded.state_dict(), trained.state_dict(), rtol=0, atol=0)
    # A user's own extension resumes, whatever it calls itself.
    assert train_stereo(build_toy(), pairs, OPTIONS, checkpoint=checkpoint, extension=Named(method))


def test_weights_of_a_removed_method_blend(tmp_path):
    network = load_pretrained("psmnet", "demo")
    header = origin_header(network, 0.25) | {"defense": "stripes"}
    name, weight = next(network.named_parameters())
    original = weight.detach().clone()
    weight.data += 0.75
    tuned, mixed = tmp_path / "tuned.safetensors", tmp_path / "mixed.safetensors"
    save_weights(network, tuned, header)
    supcore("defend", *DEMO, "--finished", tuned, "--original-share", 0.5, "-o", mixed)
    torch.testing.assert_close(read_tensors(mixed)[0][name], original + 0.5)
    assert "--finished" in training_command(load_pretrained("psmnet", mixed), str(mixed))


@pytest.mark.parametrize("method", ["alternating", "universal", "stripes", None])  # None: before 0.13.0
def test_a_retraining_command_is_given_only_if_it_runs_the_same_method(method, tmp_path):
    file = tmp_path / "robust.safetensors"
    network = build_toy()
    save_weights(network, file, {"defense": method, "command": "supcore defend --steps 3"})
    load_weights(network, file)
    expected = f"supcore defend --steps 3 --method alternating -o {file}" if method == "alternating" else None
    assert training_command(network, str(file)) == expected


@pytest.mark.parametrize(("method", "is_given"), [("sups", True), ("universal", False), ("stripes", False)])
def test_the_same_holds_for_weights_of_the_workflow(method, is_given, tmp_path):
    file = tmp_path / "robust.safetensors"
    save_weights(build_toy(), file)
    params = {"training": {method: {}}, "command": "snakemake robust.safetensors"}
    provenance = {"artifacts": {"weights": {"sha256": sha256(file)}}, "settings": {"params": params}}
    file.with_suffix(".json").write_text(json.dumps(provenance))
    assert (training_command(build_toy(), str(file)) is not None) == is_given


@pytest.mark.parametrize("check", [protect_checkpoint, refuse_removed_method])
@pytest.mark.parametrize(
    ("job", "message"),
    [
        ({"networks": [], "stripes": 0, "race": 400}, None),
        ({"network": {}, "alternating": {}}, None),
        ({"networks": [], "step_rule": "two_stage"}, "optimization with two_stage; finish it with supcore 0.14.0"),
        ({"network": {}, "stripes": {}}, "removed method.*; finish it with supcore 0.13.0"),
    ],
)
def test_only_the_checkpoint_of_a_removed_method_is_refused(check, job, message, tmp_path):
    save_checkpoint(tmp_path / "work", {"job": job})
    if message is None:
        assert check(tmp_path / "work") is None
        return
    with pytest.raises(SupError, match=message):
        check(tmp_path / "work")
