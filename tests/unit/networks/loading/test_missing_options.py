"""No entry point silently drops the options that a file of weights needs."""

from pathlib import Path

import pytest
import torch
from click.testing import CliRunner
from torch import nn

from supcore.cli.main import main
from supcore.networks import build_network, load_pretrained, load_weights, save_weights
from supcore.networks.architectures.psmnet import PSMNet
from supcore.networks.options import PSMNetOptions
from supcore.networks.spec.architecture import Architecture
from supcore.networks.spec.known_files import recognize, recognize_onnx
from supcore.networks.spec.weights import LazyRegistry
from supcore.utils.files import sha256, write_json
from supcore.utils.files.package_files import shipped_file
from supcore.utils.validation.plausibility import DoubtError
from tests.configurations import merged, planned
from tests.conftest import SMALL

CONVENTIONS = {"values": "0..1", "output": 0, "factor": 1, "padding_unit": 1}


class Subclass(PSMNet):
    pass


class Matcher(nn.Conv2d):
    def __init__(self, gain=1):
        super().__init__(3, 1, 1)

    def forward(self, left, right):
        return super().forward(left - right)


def wrapper():
    return build_network("psmnet", **SMALL)


def refusals_of(load, *values, **options):
    try:
        load(*values, **options)
    except DoubtError as error:
        return str(error).split(". ")[:-1]  # without the advice on how to override
    return []


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """Contains weights that need ``align_corners=True``, by their header or by their name."""
    folder = tmp_path_factory.mktemp("options")
    network = build_network("psmnet", **SMALL, align_corners=True)
    save_weights(network, folder / "saved.safetensors")
    for name in ("pretrained_model_KITTI2012.tar", "mine.tar"):
        torch.save({"state_dict": network.state_dict()}, folder / name)
    return folder


FILES = pytest.mark.parametrize("file", ["saved.safetensors", "pretrained_model_KITTI2012.tar"])
BUILDERS = {
    "by name": wrapper,
    "by class": lambda: PSMNet(PSMNetOptions(**SMALL)),
    "in a wrapper": lambda: nn.DataParallel(wrapper()),
}


@FILES
@pytest.mark.parametrize("build", BUILDERS.values(), ids=BUILDERS)
def test_load_weights_names_the_options_that_a_network_lacks(folder, build, file):
    network = build()
    before = [parameter.clone() for parameter in network.parameters()]
    (doubt,) = refusals_of(load_weights, network, folder / file)
    assert all(map(torch.equal, before, network.parameters(), strict=True))
    assert doubt.endswith(" align_corners=True; pass them when you build the network")


@FILES
@pytest.mark.parametrize("value", [False, True])
def test_an_option_that_the_user_has_set_is_accepted(folder, file, value):
    assert not refusals_of(load_weights, build_network("psmnet", **SMALL, align_corners=value), folder / file)


def test_an_unknown_file_is_accepted(folder):
    assert not refusals_of(load_weights, wrapper(), folder / "mine.tar")


def test_the_options_of_earlier_weights_are_not_the_user_s_choice(folder, tmp_path):
    save_weights(wrapper(), tmp_path / "unaligned.safetensors")
    network = load_pretrained("psmnet", folder / "saved.safetensors")
    (doubt,) = refusals_of(load_weights, network, tmp_path / "unaligned.safetensors")
    assert "was saved with the options align_corners=False;" in doubt


@FILES
@pytest.mark.parametrize(("builder", "options"), [("wrapper", {}), ("Subclass", SMALL)])
def test_a_user_s_code_around_a_built_in_network_is_refused(folder, builder, options, file):
    (doubt,) = refusals_of(load_pretrained, f"{__name__}:{builder}", folder / file, **options)
    assert "align_corners=True;" in doubt


def test_a_user_s_module_lacks_saved_arguments_but_not_open_conventions(tmp_path):
    name, file = f"{__name__}:Matcher", tmp_path / "w.safetensors"
    save_weights(build_network(name, gain=2, **CONVENTIONS), file)
    (doubt,) = refusals_of(load_weights, build_network(name), file)
    assert "was saved with the options gain=2;" in doubt
    assert not refusals_of(load_weights, load_pretrained(name, file), file)


def test_a_file_that_is_known_by_its_hash_gets_its_options_by_any_name(folder, tmp_path):
    file = Path(folder, "mine.tar")
    entry = {"path": "theirs.tar", "sha256": sha256(file), "options": {"align_corners": True}}
    registry = str(tmp_path / "weights.yaml")
    write_json(registry, {"weights": {"psmnet": {"theirs": entry}}})
    assert load_pretrained("psmnet", file, registry=registry, **SMALL).options.align_corners
    assert not load_pretrained("psmnet", file, registry=registry, **SMALL, align_corners=False).options.align_corners

    for options, expected in (({}, True), ({"align_corners": False}, False)):
        network = {"architecture": "psmnet", "options": options, "weights": {"demo": {"bundled": str(file)}}}
        plan = planned(merged(["config/config.yaml"], networks={"mine": network}))
        plan.config["weights_registry"] = registry
        assert plan.network_options("mine", "demo")["align_corners"] == expected


def test_advice_uses_the_notation_of_the_entry_point(folder, caplog):
    file = folder / "pretrained_model_KITTI2012.tar"
    finding = "probably contains the pretrained weights kitti12, which need"
    (doubt,) = refusals_of(load_pretrained, "psmnet", file, **SMALL)
    assert doubt == f"{file}: {finding} align_corners=True; pass them to load_pretrained"

    views = [f"--{view}={shipped_file(f'resources/streets/{view}')}" for view in ("left", "right", "disparity")]
    result = CliRunner().invoke(main, ["evaluate", "--network=psmnet", f"--weights={file}", *views])
    assert f"{finding} align_corners=true; add --option" in result.output + caplog.text


@pytest.mark.parametrize(
    ("network", "path", "label"),
    [
        ("psmnet", "pretrained_model_KITTI2015.tar", "psmnet/kitti15"),
        ("psmnet", "pretrained_KITTI2015.tar", "psmnet/kitti15"),  # a member of an archive
        ("psmnet", "psmnet_upstream_sceneflow.tar", "psmnet/sceneflow_upstream"),
        ("psmnet", "me--stereo--main--pretrained_sceneflow.tar", "psmnet/sceneflow_upstream"),
        ("psmnet", "my_pretrained_sceneflow.tar", None),
        ("psmnet", "pretrained_sceneflow_new.tar", None),  # whose hash is known
        ("deeppruner", "DeepPruner-best-kitti.tar", "deeppruner/kitti15"),
        ("raft_stereo", "Zero-RAFT-Stereo/model.safetensors", "raft_stereo/zerostereo"),
        ("raft_stereo", "model.safetensors", None),
    ],
)
def test_a_published_name_counts_only_if_the_hash_is_unknown(registry, network, path, label, tmp_path):
    (tmp_path / path).parent.mkdir(exist_ok=True)
    (tmp_path / path).write_bytes(b"weights")
    known = recognize(tmp_path / path, Architecture(network), registry)
    assert (known and known.entry.label) == label


@pytest.fixture(scope="module")
def registry():
    return LazyRegistry().registry


def test_a_released_onnx_file_is_recognized_under_any_name(tmp_path):
    for name in ("copy", "other"):
        (tmp_path / f"{name}.onnx").write_text(name)
    entry = {"path": "released.onnx", "sha256": sha256(tmp_path / "copy.onnx")}
    write_json(tmp_path / "weights.yaml", {"weights": {"net.onnx": {"theirs": entry}}})
    registry = LazyRegistry(tmp_path / "weights.yaml").registry
    assert recognize_onnx(tmp_path / "copy.onnx", registry).entry.label == "net.onnx/theirs"
    assert recognize_onnx(tmp_path / "other.onnx", registry) is None
