"""Compile our kernels on first use, and cache the libraries.

The cache is ``SUPCORE_BUILD_DIR``, by default PyTorch's extensions folder. Several machines may share it, so each
library's path includes a hash of everything that the library depends on. A failed compilation is logged, and is retried
only after the host, the compiler or a relevant environment variable has changed.
"""

import hashlib
import logging
import os
import platform
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
from pathlib import Path

import torch
from filelock import FileLock, Timeout

from supcore.ops.toolchain import (
    CONVOLUTION_OPTIONS,
    INSTRUCTION_SETS,
    compiler_command,
    compiler_versions,
    cuda_home,
    gpu_architectures,
    missing_tool,
    search_path,
)

logger = logging.getLogger(__name__)

FOLDER = Path(__file__).parent
SOURCES = {"cpp": FOLDER / "csrc/deform_conv_cpu.cpp", "cuda": FOLDER / "csrc/deform_conv.cu"}
BUILD_SECONDS = 600  # timeout for one compilation
LIBRARY = "deform_conv.so"
CONVOLUTION_SOURCE = FOLDER / "csrc/convolution/convolution.cpp"
# Environment variables that may make a compilation fail.
VARIABLES = (
    "CXX",
    "CC",
    "CPPFLAGS",
    "CFLAGS",
    "CXXFLAGS",
    "LDFLAGS",
    "CPATH",
    "CPLUS_INCLUDE_PATH",
    "LIBRARY_PATH",
    "LD_LIBRARY_PATH",
    "MAX_JOBS",
    "CUDA_HOME",
    "CUDA_PATH",
    "NVCC_PREPEND_FLAGS",
    "NVCC_APPEND_FLAGS",
)


def compiled_library(kind: str) -> Path:
    """Return the path of a library, compiling it first unless it exists or has already failed to compile here.

    Args:
        kind: ``cpp`` (CPU) or ``cuda`` (NVIDIA GPUs) for the deformable convolution; ``avx2``, ``avx512`` or ``neon``
            for frozen convolutions.

    Raises:
        RuntimeError: the library cannot be compiled; the message is one line.
    """
    library = library_path(kind)
    if _is_whole(library):
        return library
    missing = missing_tool(kind)
    if missing:
        raise RuntimeError(missing)

    failure = library.with_name(f"failure-{_hash(_possible_causes())}.log")
    try:
        library.parent.mkdir(parents=True, exist_ok=True)
        with FileLock(library.with_name(".lock"), timeout=BUILD_SECONDS):
            if failure.is_file():
                raise RuntimeError(f"compiling failed here before; fix the compiler or delete {failure} to try again")
            if not _is_whole(library):
                _build(kind, library, failure)
    except (Timeout, NotImplementedError) as error:
        raise RuntimeError(f"{library.parent}: cannot be locked ({error})") from error
    except OSError as error:
        raise RuntimeError(f"{build_folder()}: {error.strerror}; set SUPCORE_BUILD_DIR to another folder") from error
    return library


def _is_whole(library: Path) -> bool:
    """Return whether a library exists and is not truncated (e.g. by a full disk), which could crash the loader."""
    if not library.is_file():
        return False
    with library.open("rb") as file:
        header = file.read(64)
    if len(header) < 64 or not any(header):
        return False
    if not header.startswith(b"\x7fELF"):
        return True  # not an ELF file, so its length cannot be checked
    sections, size, count = struct.unpack_from("=Q10xHH", header, 40)  # the ELF section table ends the file
    return bool(library.stat().st_size >= sections + size * count)


def library_path(kind: str) -> Path:
    """Return the cache path of the library for this machine and its compiler.

    A machine without a compiler accepts a library built by any compiler, for example on a cluster's login node.
    """
    name = f"supcore-{kind}-{_hash_of_contents(kind)}-"
    file = "convolution.so" if kind in INSTRUCTION_SETS else LIBRARY
    if missing_tool(kind):
        libraries = sorted(build_folder().glob(f"{name}*/{file}"))
        return libraries[0] if libraries else build_folder() / name / file
    return build_folder() / (name + _hash(compiler_versions(kind))) / file


def build_folder() -> Path:
    """Return the folder in which compiled libraries are cached."""
    for variable in ("SUPCORE_BUILD_DIR", "TORCH_EXTENSIONS_DIR"):
        chosen = os.environ.get(variable)
        if chosen:
            return Path(chosen).absolute()
    caches = os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache"
    return Path(caches) / "torch_extensions"


def _hash_of_contents(kind: str) -> str:
    """Hash the kernel sources together with the platform and the PyTorch version that they are compiled for."""
    system = (torch.__version__, platform.system(), platform.machine(), *platform.libc_ver())
    digest = hashlib.sha256(" ".join(system).encode())
    if kind == "cuda":
        digest.update(f"{torch.version.cuda} {gpu_architectures()}".encode())
    if kind in INSTRUCTION_SETS:
        digest.update(" ".join(CONVOLUTION_OPTIONS + INSTRUCTION_SETS[kind]).encode())
        files = [*sorted(CONVOLUTION_SOURCE.parent.glob("*.h")), CONVOLUTION_SOURCE]
    else:
        files = [FOLDER / "build.py", *sorted((FOLDER / "csrc").glob("*.h")), SOURCES[kind]]
    for file in files:
        digest.update(file.read_bytes())
    return digest.hexdigest()[:16]


def _possible_causes() -> str:
    """Return the host name and the environment variables that could cause a compilation to fail, as one string."""
    causes = [platform.node()]
    for name in VARIABLES:
        causes.append(f"{name}={os.environ.get(name, '')}")
    return "\n".join(causes)


def _hash(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:8]


def _build(kind: str, library: Path, failure: Path) -> None:
    """Compile a library and install it atomically. On failure, write the compiler output to the file ``failure``."""
    environment = {**os.environ, "PATH": search_path()}
    _remove_unfinished(library.parent)  # delete partial files that a killed build left behind
    if kind in INSTRUCTION_SETS:
        logger.info(
            "convolutions: compiling their kernels into %s; this is needed once and takes seconds", library.parent
        )
        options = (*CONVOLUTION_OPTIONS, *INSTRUCTION_SETS[kind], "-shared", "-fPIC")
        with tempfile.TemporaryDirectory(prefix=".build-", dir=library.parent) as folder:
            unfinished = Path(folder, library.name)
            _run(
                [*compiler_command(), *options, CONVOLUTION_SOURCE, "-o", unfinished], environment, unfinished, failure
            )
            unfinished.replace(library)
        return

    logger.warning(
        "deform_conv2d: compiling its %s kernels into %s; this is needed once and takes about %s (set "
        "SUPCORE_DEFORM_BACKEND=torch to skip it)",
        "CUDA" if kind == "cuda" else "CPU",
        library.parent,
        "two minutes" if kind == "cuda" else "half a minute",
    )
    if kind == "cuda":
        environment["CUDA_HOME"] = str(cuda_home())
        environment["TORCH_CUDA_ARCH_LIST"] = gpu_architectures()
    script = FOLDER / "build.py"
    _run([sys.executable, "-P", script, f"deform_conv_{kind}", library, SOURCES[kind]], environment, library, failure)


def _remove_unfinished(folder: Path) -> None:
    for unfinished in folder.glob(".build-*"):
        shutil.rmtree(unfinished, ignore_errors=True)


def _run(command: list[str | Path], environment: dict[str, str], library: Path, failure: Path) -> None:
    """Run a build command in its own process group, so that it can be killed on a timeout or interrupt."""
    process = subprocess.Popen(
        command,
        env=environment,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors="replace",
        start_new_session=True,
    )
    try:
        output, _ = process.communicate(timeout=BUILD_SECONDS)
    except BaseException as error:
        # On an interrupt or timeout, kill the whole process group, so that no compiler keeps running.
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()
        if not isinstance(error, subprocess.TimeoutExpired):
            raise
        output = f"stopped after {BUILD_SECONDS} seconds"
    finally:
        _remove_unfinished(library.parent)
    if process.returncode != 0 or not library.is_file():
        failure.write_text(output, encoding="utf-8")
        raise RuntimeError(f"compiling failed; the compiler's output is in {failure}")
