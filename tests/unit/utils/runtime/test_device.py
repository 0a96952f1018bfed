"""What makes results reproducible: fixed arithmetic, which costs nothing, and random streams."""

import sys

import pytest
import torch

from supcore.utils.runtime.device import fast_precision, fix_arithmetic
from supcore.utils.runtime.seeding import derived_seed


@pytest.fixture
def arithmetic_as_before():
    threads = torch.get_num_threads()
    yield
    fix_arithmetic(threads)


def test_an_ordinary_job_does_not_import_the_compiler(arithmetic_as_before, monkeypatch):
    """The import, which fails here, takes longer than many a job computes."""
    monkeypatch.setitem(sys.modules, "torch._inductor", None)
    monkeypatch.delitem(sys.modules, "torch._inductor.config", raising=False)
    fix_arithmetic(1)
    assert "torch._inductor.config" not in sys.modules


@pytest.mark.parametrize("deterministic", [True, False])
def test_sums_in_a_fixed_order_are_switched_on_and_off(arithmetic_as_before, monkeypatch, deterministic):
    monkeypatch.delenv("CUBLAS_WORKSPACE_CONFIG", raising=False)
    fix_arithmetic(1, deterministic=not deterministic)
    fix_arithmetic(1, deterministic=deterministic)
    assert torch.are_deterministic_algorithms_enabled() is deterministic
    assert torch.is_deterministic_algorithms_warn_only_enabled() is deterministic
    assert not torch.backends.cudnn.allow_tf32
    assert not torch.utils.deterministic.fill_uninitialized_memory


@pytest.mark.parametrize(
    ("capabilities", "precision"),
    [
        ({"avx2": True, "amx_bf16": False, "avx512_bf16": False}, "float32"),
        ({"avx512_f": True, "amx_bf16": False, "avx512_bf16": True}, "bfloat16"),  # Zen 4
        ({"avx512_f": True, "amx_bf16": True, "avx512_bf16": True}, "bfloat16"),  # Sapphire Rapids
    ],
)
def test_a_processor_computes_in_bfloat16_only_if_it_multiplies_it(monkeypatch, capabilities, precision):
    monkeypatch.setattr(torch.cpu, "get_capabilities", lambda: capabilities, raising=False)
    assert fast_precision(torch.device("cpu")) == precision


def test_an_older_pytorch_that_cannot_tell_computes_in_float32(monkeypatch):
    monkeypatch.delattr(torch.cpu, "get_capabilities", raising=False)
    assert fast_precision(torch.device("cpu")) == "float32"


def test_streams_differ_by_seed_name_and_position():
    streams = [(0, "a"), (1, "a"), (0, "b"), (0, "a", 0), (0, "a", 1), (0, 0, "a"), *((n,) for n in range(100))]
    seeds = {derived_seed(*stream) for stream in streams}
    assert len(seeds) == len(streams)
    assert max(seeds) < 2**63, "a seed of 64 bits fails now and then"
