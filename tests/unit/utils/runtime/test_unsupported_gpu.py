"""PyTorch lists a GPU for which it has no kernels, such as a V100."""

import pytest
import torch

from supcore.errors import SupError
from supcore.utils.runtime.device import driver_problem
from supcore.workflow.jobs.device import claim_device
from supcore.workflow.jobs.gpu_slots import VISIBLE
from tests.unit.cli.command import DEMO, PAIR, refused

PROBLEM = "has no kernels for the Tesla V100 (compute capability 7.0); install a PyTorch build"


@pytest.fixture
def gpus(monkeypatch):
    """The compute capabilities of the simulated GPUs. Every kernel fails to launch."""
    capabilities = [(7, 0)]

    def launch(*_, **__):
        raise RuntimeError("CUDA error: no kernel image is available for execution on the device")

    monkeypatch.setattr(torch.cuda, "device_count", lambda: len(capabilities))
    monkeypatch.setattr(torch.cuda, "is_available", lambda: True)
    monkeypatch.setattr(torch.cuda, "get_device_capability", capabilities.__getitem__)
    monkeypatch.setattr(torch.cuda, "get_device_name", lambda _: "Tesla V100")
    monkeypatch.setattr(torch, "ones", launch)
    monkeypatch.setenv(VISIBLE, "0")
    return capabilities


def test_commands_and_jobs_name_the_gpu(gpus, tmp_path):
    assert PROBLEM in refused("attack", *DEMO, *PAIR, "--device", "cuda", "-o", tmp_path / "sup.safetensors")
    with pytest.raises(SupError) as caught:
        claim_device("cuda")
    assert PROBLEM in str(caught.value)


def test_only_a_kernel_that_cannot_run_refuses_a_gpu(gpus, monkeypatch):
    gpus.append((8, 7))
    assert "compute capability 8.7" in driver_problem(1)

    def full(*_, **__):
        raise torch.OutOfMemoryError("CUDA out of memory")

    for launch in (full, lambda *_, **__: torch.tensor(1.0)):
        monkeypatch.setattr(torch, "ones", launch)
        assert driver_problem() is None
