"""A user's code does not override the PyTorch settings of a job or of the calling program."""

from contextlib import suppress

import pytest
import torch

from supcore.data.augmentation import AugmentationOptions
from supcore.data.dataset import StereoDataset
from supcore.data.manifest import StereoSample
from supcore.networks import build_network
from supcore.training import TrainingOptions, train_stereo
from supcore.utils.imports import import_from
from supcore.utils.process.torch_settings import restoring_torch_settings
from supcore.utils.runtime.device import use_full_float32
from tests.toy_network import Toy
from tests.unit.cli.command import STREETS

MODULE = """
import torch

{at_import}

class Matcher(torch.nn.Module):
    def forward(self, left, right):
        {in_forward}
        return 1 + (left - right).abs().mean(1, keepdim=True)

def build():
    {in_builder}
    return Matcher(), dict(values="0..1", output=0, factor=1, padding_unit=1)
"""
BENCHMARK = "torch.backends.cudnn.benchmark = True"


def settings():
    values = [
        torch.backends.cuda.matmul.allow_tf32,
        torch.backends.cudnn.allow_tf32,
        torch.backends.cudnn.benchmark,
        torch.get_float32_matmul_precision(),
        torch.get_deterministic_debug_mode(),
        torch.get_num_threads(),
        torch.is_grad_enabled(),
    ]
    with suppress(AttributeError):
        values += [torch.backends.cudnn.conv.fp32_precision, torch.backends.mkldnn.conv.fp32_precision]
    return values


@pytest.fixture
def as_in_a_job():
    with restoring_torch_settings():
        use_full_float32()
        yield settings()


def write_module(folder, **lines):
    file = folder / "changes_settings.py"
    file.write_text(MODULE.format_map({"at_import": "", "in_builder": "", "in_forward": ""} | lines))
    return file


@pytest.mark.parametrize("place", ["at_import", "in_builder"])
@pytest.mark.parametrize(
    "line",
    [
        BENCHMARK,
        "torch.backends.cuda.matmul.allow_tf32 = torch.backends.cudnn.allow_tf32 = True",
        "torch.set_float32_matmul_precision('medium')",
        "torch.use_deterministic_algorithms(True)",
        "torch.set_num_threads(torch.get_num_threads() + 1)",
        "torch.set_grad_enabled(False)",
        "torch.backends.fp32_precision = 'tf32'",
        "torch.backends.cudnn.conv.fp32_precision = 'tf32'",
        "torch.backends.mkldnn.conv.fp32_precision = 'bf16'",
    ],
)
def test_building_a_network_changes_no_setting(as_in_a_job, tmp_path, caplog, place, line):
    build_network(f"{write_module(tmp_path, **{place: line})}:build")
    assert settings() == as_in_a_job
    assert "global PyTorch settings" not in caplog.text


def test_the_callers_own_choice_is_kept(as_in_a_job, tmp_path):
    torch.backends.cudnn.benchmark = True
    build_network(f"{write_module(tmp_path, at_import='torch.backends.cudnn.benchmark = False')}:build")
    assert torch.backends.cudnn.benchmark


def test_a_change_in_the_forward_pass_is_reported_once_and_reaches_no_other_network(as_in_a_job, tmp_path, caplog):
    network = build_network(f"{write_module(tmp_path, in_forward=BENCHMARK)}:build")
    for _ in range(2):
        network.predict(*torch.rand(2, 1, 3, 16, 32))
    assert settings() == as_in_a_job
    assert caplog.text.count("changes global PyTorch settings while it runs (torch.backends.cudnn.benchmark)") == 1


def test_importing_another_extension_changes_no_setting(as_in_a_job, tmp_path, monkeypatch):
    (tmp_path / "benchmarking_extension.py").write_text(f"import torch\n{BENCHMARK}\nNAME = 1")
    monkeypatch.syspath_prepend(tmp_path)
    assert import_from("benchmarking_extension:NAME") == 1
    assert settings() == as_in_a_job


def is_inexact():
    backends = torch.backends
    operators = [backends.cuda.matmul, backends.cudnn.conv, backends.mkldnn.conv, backends.mkldnn.matmul]
    return backends.cudnn.benchmark or any(operator.fp32_precision in ("tf32", "bf16") for operator in operators)


@pytest.mark.parametrize(
    "line",
    [
        BENCHMARK,
        "torch.backends.cuda.matmul.allow_tf32 = torch.backends.cudnn.allow_tf32 = True",
        "torch.set_float32_matmul_precision('medium')",
        "torch.backends.fp32_precision = 'tf32'",
        "torch.backends.cuda.matmul.fp32_precision = torch.backends.cudnn.fp32_precision = 'tf32'",
    ],
)
def test_a_training_has_our_settings_whatever_the_callers_imports_have_set(as_in_a_job, tmp_path, line):
    network = Toy()
    seen = []
    network.register_forward_hook(lambda *_: seen.append(is_inexact()))
    pair = StereoSample(*(str(STREETS / part / "street_0.png") for part in ("left", "right", "disparity")))
    options = TrainingOptions(batch=1, steps=1, learning_rate=1e-3, augmentation=AugmentationOptions((32, 64)))
    exec(line)
    assert is_inexact()
    train_stereo(network, StereoDataset([pair]), options, checkpoint=tmp_path / "run.pt")
    assert seen == [False]
    assert is_inexact(), "the caller keeps its settings"
