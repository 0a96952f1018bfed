"""Decide whether ``device: auto`` means the CPU or a GPU, without importing PyTorch into the planning process.

The device is part of every fingerprint. A results folder therefore keeps the device on which it was begun, so that its
results stay current and its checkpoints resume on any machine. Only a new folder depends on the hardware.
"""

import os
import re
import zipfile
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from supcore.networks.spec.architecture import Architecture
from supcore.plan.plan import Plan
from supcore.utils.files import read_json
from supcore.workflow.checks.gpu import cluster_has_gpus, usable_gpus
from supcore.workflow.jobs.gpu_slots import AUTO_DEVICE, has_gpu
from supcore.workflow.snakemake_internals import Invocation


def choose_device(call: Invocation, plan: Plan) -> tuple[str, str]:
    """Return ``cpu`` or ``cuda`` for a run with ``device: auto``, and a note for the user, which may be empty."""
    if os.environ.get(AUTO_DEVICE) in ("cpu", "cuda"):
        return os.environ[AUTO_DEVICE], ""

    earlier = _earlier_device(Path(call.place("<shared>")), Path(call.place("<results>")))
    if earlier == "cuda":
        return "cuda", "device: auto selects cuda, because the existing results were computed on a GPU"
    if earlier == "cpu":
        return "cpu", ""

    is_all_onnx = all(Architecture(plan.architecture(network)).is_onnx for network in plan.networks)
    # The PyTorch of another environment cannot be examined, and that of envs/jobs.yaml is a CPU build.
    if is_all_onnx or call.deploys_software:
        return "cpu", ""
    # A login node usually has no GPU, so SLURM is asked instead.
    if call.limits_jobs and cluster_has_gpus():
        return "cuda", "device: auto selects cuda, because the cluster has GPUs"
    if call.limits_jobs or not has_gpu():
        return "cpu", ""

    count, problem = usable_gpus(1) or (0, None)
    if count and not problem:
        return "cuda", "device: auto selects cuda"
    return "cpu", f"This run computes on the CPU, because {problem or 'the installed PyTorch does not find the GPU'}"


def _earlier_device(shared: Path, results: Path) -> str | None:
    """Return the device of the latest optimization or training run, or else of the latest evaluation, or else None."""
    expensive = [*shared.glob("sups/*/*/*/*/sup.json"), *shared.glob("weights/*/*.json")]
    for folder in {shared, results}:
        expensive += folder.glob("checkpoints/*/**/*.pt")
    evaluations = [*results.glob("evaluations/*/*/*/*.json"), *results.glob("leaderboard/*/*/*/provenance.json")]
    return _latest_device(expensive) or _latest_device(evaluations)


def _latest_device(files: Iterable[Path]) -> str | None:
    """Return the device of the newest file that records one. Another run may delete files at any time."""
    devices = []
    for file in files:
        with suppress(OSError, ValueError, LookupError, TypeError, zipfile.BadZipFile):
            devices.append((file.stat().st_mtime, _recorded_device(file)))
    return max(devices)[1] if devices else None


def _recorded_device(file: Path) -> str:
    """Return the device in a metadata file or a checkpoint. Raises ``LookupError`` if the file has none."""
    if file.suffix == ".json":
        metadata = read_json(file)
        settings = metadata["fingerprint"]["settings"] if "fingerprint" in metadata else metadata["settings"]["params"]
        return str(settings["device"])
    # `read_checkpoint` would import PyTorch and load all tensors.
    with zipfile.ZipFile(file) as archive:
        values = archive.read("values.json").decode()
    return str(re.findall(r'\["device", "(cpu|cuda)"\]', values)[0])
