"""Find the compilers and build tools for our kernels, in the same way as PyTorch's extension builder."""

import os
import shutil
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

import torch

# The kernels of frozen convolutions are compiled for one instruction set, with these options, and without PyTorch.
CONVOLUTION_OPTIONS = ("-std=c++17", "-O2", "-ffp-contract=fast", "-fno-strict-aliasing", "-fopenmp")
INSTRUCTION_SETS = {
    "avx2": ("-mavx2", "-mfma"),
    "avx512": ("-mavx512f", "-mavx512dq", "-mavx512vl", "-mavx512bw", "-mfma"),  # GCC 8 miscompiles without -mavx512bw
    "neon": ("-fno-schedule-insns",),  # otherwise GCC spills the accumulators from their registers
}


def missing_tool(kind: str) -> str | None:
    """Return a one-line message that names a missing build tool, or None if all required tools are available.

    Args:
        kind: ``cpp`` for the CPU, ``cuda`` for NVIDIA GPUs, or one of ``INSTRUCTION_SETS``.
    """
    program, *_ = compiler_command()
    if _find_program(program) is None:
        return f"no C++ compiler {' '.join(compiler_command())!r}"
    if kind in INSTRUCTION_SETS:
        return None
    if _find_program("ninja") is None:
        return "no 'ninja' (pip install ninja)"
    # PyTorch's extension builder requires setuptools.
    if find_spec("setuptools") is None:
        return "no 'setuptools' (pip install setuptools)"
    if kind == "cuda" and cuda_home() is None:
        return "no 'nvcc' (set CUDA_HOME)"
    return None


def compiler_command() -> list[str]:
    """The C++ compiler and its arguments as PyTorch's builder calls it, such as ``ccache c++``."""
    command = os.environ.get("CXX", "").split()
    return command or ["c++"]


def compiler_versions(kind: str) -> str:
    """Return the paths and ``--version`` outputs of all compilers that are needed for ``kind``."""
    program, *arguments = compiler_command()
    commands = [[str(_find_program(program)), *arguments]]
    if kind == "cuda":
        commands.append([f"{cuda_home()}/bin/nvcc"])
    descriptions = [" ".join(command) + "\n" + _version(command) for command in commands]
    return "\n".join(descriptions)


def _version(command: list[str]) -> str:
    """Return a compiler's ``--version`` output, or an empty string if it cannot be run."""
    try:
        done = subprocess.run([*command, "--version"], capture_output=True, text=True, errors="replace", timeout=60)
    except OSError, subprocess.SubprocessError:
        return ""
    return done.stdout


def cuda_home() -> str | None:
    """Return the CUDA installation folder, searching in the same order as PyTorch, or None if there is none."""
    candidates = [os.environ.get("CUDA_HOME"), os.environ.get("CUDA_PATH"), _cuda_home_on_path(), "/usr/local/cuda"]
    for home in candidates:
        if home and Path(home, "bin", "nvcc").is_file():
            return home
    return None


def _cuda_home_on_path() -> str | None:
    """Return the CUDA installation folder of the ``nvcc`` on PATH.

    An ``nvcc`` without CUDA headers in its installation is only a wrapper for another installation, and is ignored.
    """
    nvcc = shutil.which("nvcc")
    if nvcc is None:
        return None
    home = Path(nvcc).resolve().parent.parent
    for pattern in ("include/cuda_runtime.h", "targets/*/include/cuda_runtime.h"):
        if any(home.glob(pattern)):
            return str(home)
    return None


def gpu_architectures() -> str:
    """GPU architectures to compile for, as in ``TORCH_CUDA_ARCH_LIST``; by default those of this machine."""
    chosen = os.environ.get("TORCH_CUDA_ARCH_LIST")
    if chosen:
        return chosen
    present = {torch.cuda.get_device_capability(number) for number in range(torch.cuda.device_count())}
    return ";".join(f"{major}.{minor}+PTX" for major, minor in sorted(present))


def search_path() -> str:
    """Return PATH, extended by this Python's script folder, where pip installs ninja."""
    return os.pathsep.join([os.environ.get("PATH", ""), str(Path(sys.executable).parent)])


def _find_program(name: str) -> str | None:
    return shutil.which(name, path=search_path())
