"""With an NVIDIA driver that is older than PyTorch's CUDA, PyTorch counts a GPU that it cannot start."""

import pytest
import torch

from supcore.benchmark.checks import MOST_CHANGE_AGAIN, change_again
from supcore.errors import SupError
from supcore.workflow.jobs.device import claim_device
from supcore.workflow.jobs.gpu_slots import VISIBLE
from tests.unit.cli.command import DEMO, PAIR, TOY, refused, run, supcore

REMEDY = "the NVIDIA driver cannot start CUDA"


@pytest.fixture(autouse=True)
def _old_driver(monkeypatch):
    def start(*_):
        raise RuntimeError("The NVIDIA driver on your system is too old")

    monkeypatch.setattr(torch.cuda, "device_count", lambda: 1)
    monkeypatch.setattr(torch.cuda, "is_available", lambda: False)
    for function in ("get_rng_state", "get_device_name"):
        monkeypatch.setattr(torch.cuda, function, start)
    monkeypatch.setenv(VISIBLE, "0")


def test_the_benchmark_starts_no_gpu_for_a_network_on_the_cpu(small_network, images):
    assert change_again(small_network, *images) < MOST_CHANGE_AGAIN


@pytest.mark.thorough
def test_the_doctor_names_the_driver_and_finds_no_problem_on_the_cpu():
    assert REMEDY in supcore("doctor")


def test_auto_uses_the_cpu_and_names_the_driver(monkeypatch):
    monkeypatch.delenv("SUPCORE_AUTO_DEVICE")
    assert f"computes on the CPU, because {REMEDY}" in run("evaluate", *TOY, *PAIR, "--corruption", "jpeg").stderr


def test_commands_and_jobs_that_ask_for_the_gpu_name_the_driver(tmp_path):
    assert REMEDY in refused("attack", *DEMO, *PAIR, "--device", "cuda", "-o", tmp_path / "sup.safetensors")
    with pytest.raises(SupError, match=REMEDY):
        claim_device("cuda")
