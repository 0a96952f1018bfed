"""Select and configure the device on which a job computes."""

import os
import platform
from typing import Any

import torch

from supcore.errors import SupError
from supcore.networks.spec.architecture import Architecture
from supcore.ops.convolution_kernels import convolution_backend, faster_precision
from supcore.utils.runtime.device import driver_problem, fix_arithmetic, seed_everything, use_full_float32
from supcore.workflow.jobs.gpu_slots import CONTEXT_MB, SLOTS, VISIBLE, claim_gpus
from supcore.workflow.jobs.job import Job
from supcore.workflow.jobs.malloc_settings import keep_freed_memory

# The rules that need no gradients. If the workflow is imported as a Snakemake module, these names have a prefix.
_PREDICTING = ("evaluate_clean", "evaluate_perturbed")


def prepare_device(snakemake: Any, running: Job) -> torch.device:
    """Configure reproducible arithmetic, select the configured device, and store both in the job's provenance."""
    params = snakemake.params
    settings = params.settings
    # The thread count affects the last digits of results, so it is read from the configuration. `snakemake.threads`
    # would depend on the machine's number of cores.
    fix_arithmetic(snakemake.config["threads"], deterministic=settings["deterministic"])
    # Seed the global random generators for user-defined networks. Built-in networks use their own generators.
    seed_everything(settings.get("seed", 0))
    keep_freed_memory(of_any_size=snakemake.rule.endswith(_PREDICTING))
    # Each training process needs a GPU. `resources.gpu` is not used, because Snakemake may have lowered it.
    process_count = params.get("training", {}).get("processes", 1)
    device = claim_device(settings["device"], process_count, running.gpu_slots)

    networks = params.get("networks") or [params.network]
    precision = networks[0]["precision"]
    if precision == "auto":
        precision = faster_precision(device, is_accelerated=not snakemake.rule.endswith("_stereo"))
    # Querying the convolution backend compiles its kernels, so only jobs that may use the kernels query it.
    may_use_kernels = precision == "float32" and not params.get("training")
    running.device = {
        "type": str(device),
        "gpu": torch.cuda.get_device_name() if device.type == "cuda" else None,
        "processor": processor(),
        "threads": torch.get_num_threads(),
        "precision": precision,
        "deform_conv_backend": None,  # set once the job calls the operator; see `Job._used_device`
        "convolution_backend": convolution_backend(device) if may_use_kernels else "torch",
    }
    return device


def probing_device(snakemake: Any) -> torch.device:
    """Return the device for converting weights: the configured device for user-defined networks, otherwise the CPU."""
    if not Architecture(snakemake.params.network["architecture"]).runs_user_code:
        return torch.device("cpu")
    use_full_float32()
    return claim_device(snakemake.config["device"])


def processor() -> str:
    """Return the CPU type, such as ``x86_64 AVX2``, which determines how sums are rounded."""
    return f"{platform.machine()} {torch.backends.cpu.get_cpu_capability()}"


def claim_device(name: str, gpus: int = 1, slots: int = SLOTS) -> torch.device:
    """Return the device ``cpu`` or ``cuda``. For ``cuda``, reserve ``slots`` slots on each of ``gpus`` GPUs.

    Raises:
        SupError: fewer than ``gpus`` GPUs are usable.
    """
    # If CUDA_VISIBLE_DEVICES is set, PyTorch must not count the GPUs. Counting can initialize CUDA, after which
    # changing the variable has no effect.
    if name == "cuda" and (VISIBLE in os.environ or torch.cuda.device_count()):
        claim_gpus(gpus, slots)
    for index in range(gpus if name == "cuda" else 0):
        problem = driver_problem(index)
        if problem:
            raise SupError(f"config key device: is 'cuda', but {problem}")
    if name == "cuda" and not torch.cuda.is_available():
        raise SupError("config key device: is 'cuda', but PyTorch finds no GPU; use 'cpu'")
    if name == "cuda" and slots < SLOTS:
        # With this limit, a job that needs more than its estimate runs out of memory itself, instead of its neighbors.
        total_mb = torch.cuda.get_device_properties(0).total_memory / 2**20
        torch.cuda.set_per_process_memory_fraction(slots / SLOTS - CONTEXT_MB / total_mb)
    return torch.device(name)
