"""Load our compiled kernels from the installed package, or compile them on first use.

Everything still works without the kernels. :func:`problem` returns the reason why they are unavailable.
"""

import logging
import re
import threading
from functools import cache
from pathlib import Path

import torch

from supcore.ops.compilation import compiled_library, library_path
from supcore.ops.derivatives import register_derivatives
from supcore.ops.toolchain import missing_tool

logger = logging.getLogger(__name__)

FOLDER = Path(__file__).parent
MADE_FOR = re.compile(rb"supcore is made for PyTorch (\d+\.\d+\.\d+)")  # marker string from csrc/made_for.h

_one_thread = threading.Lock()


def problem(kind: str) -> str | None:
    """Load the kernels, after compiling them if necessary; once per process.

    Args:
        kind: ``cpp`` for the CPU, ``cuda`` for NVIDIA GPUs.

    Returns:
        None if the kernels can be used, otherwise a one-line description of the problem.
    """
    with _one_thread:
        return _problem(kind)


@cache
def _problem(kind: str) -> str | None:
    """Cached implementation of :func:`problem`. The caller must hold the lock."""
    if kind == "cuda":
        # The CUDA library needs the CPU library, which defines the operators.
        problem_of_cpu = _problem("cpp")
        if problem_of_cpu:
            return problem_of_cpu
    try:
        if not _load_prebuilt(kind):
            torch.ops.load_library(compiled_library(kind))
        if kind == "cpp":
            register_derivatives("supcore")
    except (OSError, RuntimeError) as error:
        return " ".join(str(error).split())[:300]
    return None


def must_compile(kind: str) -> bool:
    """Return whether loading the kernels with :func:`problem` would start a compiler."""
    if any(made_for(library) == _release() for library in _prebuilt(kind)):
        return False
    if missing_tool(kind):
        return False
    return not library_path(kind).is_file()


def _prebuilt(kind: str) -> list[Path]:
    """List the prebuilt libraries in the installed package, regardless of their PyTorch version."""
    return sorted(FOLDER.glob(f"_deform_conv_{kind}.*so"))


def _load_prebuilt(kind: str) -> bool:
    """Load the library that was compiled into the package, if it was compiled for this version of PyTorch.

    A library built for another PyTorch version may load without an error, because the symbol names are the same, but
    then crash or return wrong results.
    """
    for library in _prebuilt(kind):
        version = made_for(library)
        if version != _release():
            logger.warning(
                "%s: built for %s, not for PyTorch %s; ignored. Install the package again, or delete this file",
                library,
                f"PyTorch {version}" if version else "an unknown version",
                _release(),
            )
            continue
        try:
            torch.ops.load_library(library)
            return True
        except OSError as error:
            logger.warning("%s: cannot be loaded (%s); ignored", library, error)
    return False


def made_for(library: Path) -> str | None:
    """Return the PyTorch version that a library was compiled for, such as ``2.14.1``, or None if it is unknown."""
    match = MADE_FOR.search(library.read_bytes())
    return match[1].decode() if match else None


def _release() -> str:
    """Return the installed PyTorch version, without a suffix such as ``+cu130`` or ``.dev20261201``."""
    return ".".join(re.findall(r"\d+", torch.__version__)[:3])
