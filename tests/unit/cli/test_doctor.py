"""``supcore doctor`` finds what is wrong with an installation or with released weights."""

import json
import os
import re
import shutil
import sys

import pytest
import torch

from supcore.cli import installation as checks
from supcore.data.synthetic import surfaces
from supcore.networks import NETWORKS, build_network, load_pretrained, save_weights
from supcore.networks.registry import NetworkEntry
from supcore.utils.files import package_files as shipped
from tests.configurations import REPOSITORY
from tests.conftest import SMALL
from tests.unit.cli.command import refused, run


@pytest.fixture
def installation(tmp_path, monkeypatch):
    """A copy of the configurations and of two of the bundled networks, to damage."""
    shutil.copytree(shipped.SHIPPED / "config", tmp_path / "config")
    others = shutil.ignore_patterns("aanet*", "deeppruner*", "psmnet_*")
    shutil.copytree(shipped.SHIPPED / "resources/demo_weights", tmp_path / "resources/demo_weights", ignore=others)
    monkeypatch.setattr(shipped, "SHIPPED", tmp_path)
    return tmp_path


def problems(done):
    return [line for line in done.output.splitlines() if line.startswith("WRONG")]


def test_the_weights_are_right_without_the_extras(installation, monkeypatch):
    shutil.copytree(REPOSITORY / "resources/streets", installation / "resources/streets")
    monkeypatch.setitem(sys.modules, "skimage", None)
    surfaces.texture_bank.cache_clear()
    done = run("doctor")
    assert done.exit_code == 0, done.output
    assert "ok     demo weights, psmnet: intact" in done.output


def test_doctor_refuses_an_unknown_network_and_lists_the_known_ones():
    done = run("doctor", "psm")
    assert done.exit_code == 2
    assert "unknown network psm; known: psmnet" in done.stderr


def test_a_missing_gpu_is_an_error_of_one_line(monkeypatch):
    """PyTorch's own error depends on how it was built; without CUDA it is an AssertionError."""
    monkeypatch.setattr(torch.cuda, "device_count", lambda: 0)
    assert refused("doctor", "psmnet", "--device", "cuda") == "Error: --device cuda: PyTorch finds no GPU; use cpu"


@pytest.mark.parametrize("backend", ["auto", "torch"])
def test_this_installation_has_no_problems(backend, monkeypatch):
    """With a compiler (auto, on some machines) and without."""
    monkeypatch.setenv("SUPCORE_DEFORM_BACKEND", backend)
    done = run("doctor")
    assert done.exit_code == 0, done.output
    assert problems(done) == []
    assert re.search("demo weights, psmnet: intact; .* wrong pixels on a rendered street", done.output)
    assert done.output.splitlines()[-1] == "everything works"


def test_a_quick_check_compiles_no_kernels(monkeypatch):
    monkeypatch.delenv("SUPCORE_DEFORM_BACKEND", raising=False)
    monkeypatch.setattr(checks, "must_compile", lambda kind: True)
    done = run("doctor")
    assert "deformable convolution, cpu: torch" in done.output
    assert "SUPCORE_DEFORM_BACKEND" not in os.environ


@pytest.mark.parametrize(
    ("damage", "problem"),
    [
        # One wrong byte of a number leaves a file that loads.
        (lambda file: file.write_bytes(file.read_bytes()[:-1] + b"x"), "{file}: does not match {provenance}; download"),
        (lambda file: file.unlink(), "{file} is missing; reinstall supcore from a clone or a wheel"),
    ],
    ids=["damaged", "missing"],
)
def test_damaged_weights_a_missing_package_and_a_wrong_operator_are_named_and_counted(
    damage, problem, installation, monkeypatch
):
    """Of weights, a package and an operator."""
    file = installation / "resources/demo_weights/psmnet.safetensors"
    damage(file)
    monkeypatch.setattr(checks, "PACKAGES", (*checks.PACKAGES, "no-such-package"))
    monkeypatch.setattr(checks, "deform_conv2d", lambda image, offset, weight: image)
    done = run("doctor")
    package, operator, *weights = problems(done)
    assert package.startswith("WRONG  no-such-package: not installed")
    assert "computes wrong values" in operator
    expected = problem.format(file=file, provenance=file.with_suffix(".json"))
    assert weights[-1].startswith(f"WRONG  demo weights, psmnet: {expected}")
    assert done.output.splitlines()[-1] == f"{2 + len(weights)} problems"
    assert done.exit_code == 1


@pytest.mark.slow
def test_all_networks_compute_the_stored_values():
    done = run("doctor", "--all", "--size", "256x256")
    assert problems(done) == []
    assert done.exit_code == 0, done.output
    for name in NETWORKS:
        assert f"{name}, 256x256: forward and backward match the stored values" in done.output


@pytest.mark.thorough
def test_a_network_that_computes_other_values_than_the_stored_ones_is_reported(tmp_path, monkeypatch):
    """Far beyond the tolerance, so that it need not be narrow; the same network agrees with itself."""

    def check(**options):
        wide = {**SMALL, "base_channels": 16, "max_disparity": 32}  # gradients get through; the target of 20 px counts
        monkeypatch.setitem(
            NETWORKS, "small", NetworkEntry("supcore.networks.architectures.psmnet", "PSMNet", {**wide, **options})
        )
        return checks._check_network("small", (64, 128), "cpu")

    monkeypatch.setattr(checks, "STORED", tmp_path / "stored.json")
    monkeypatch.setattr(checks, "SIZES", ((64, 128),))
    checks.STORED.write_text("{}")
    assert check() == ("no stored values; create them with python -m supcore.cli.installation", True)
    checks.store(["small"])
    assert check() == ("forward and backward match the stored values", False)
    for other in ({"align_corners": True}, {"deformable_layers": (3,)}):
        text, wrong = check(**other)
        assert "instead of" in text
        assert wrong


@pytest.fixture
def released(installation):
    """Bundled weights in place of released ones, and random ones, which load as well but predict nonsense."""
    trained = load_pretrained("raft_stereo", "demo")
    options, parameters = vars(trained.options), sum(parameter.numel() for parameter in trained.parameters())
    torch.manual_seed(0)
    save_weights(build_network("raft_stereo", **options), installation / "random.safetensors")
    files = {"good": "resources/demo_weights/raft_stereo.safetensors", "random": "random.safetensors"}
    files["other"] = "resources/demo_weights/psmnet.safetensors"
    entries = {
        name: {"path": str(installation / file), "options": options, "parameters": parameters}
        for name, file in files.items()
    }
    entries["absent"] = {"file": "absent.zip"}
    source = {"url": "http://127.0.0.1/absent.zip", "license": "MIT"}
    registry = {"files": {"absent.zip": source}, "weights": {"raft_stereo": entries}}
    (installation / "config/weights.yaml").write_text(json.dumps(registry))
    return parameters


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("weights", "said"),
    [
        ("good", "{} parameters; "),
        ("random", "{} parameters; "),
        ("other", "entries"),
        ("absent", "/cache; run `supcore evaluate` to download them"),
    ],
)
@pytest.mark.slow
def test_released_weights_must_predict_a_street(weights, said, released, tmp_path):
    done = run("doctor", "--weights", weights, "--cache", tmp_path / "cache", "--size", "256x256")
    *_, line, last = done.output.splitlines()
    assert line.startswith(f"{'ok' if weights == 'good' else 'WRONG':6} raft_stereo, {weights}: ")
    assert said.format(released) in line
    assert (done.exit_code, last) == ((0, "everything works") if weights == "good" else (1, "1 problem"))


def test_unknown_weights_are_an_error(installation):
    assert refused("doctor", "--weights", "kitti16").endswith("`supcore networks` lists all weights")
