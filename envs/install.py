"""Create an environment with the exact versions of a lock, checked by hash: ``install.py FOLDER NAME``.

The Makefile calls this with any Python, so it needs nothing but the standard library.
"""

from __future__ import annotations

import os
import platform
import re
import shutil
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

SECONDS_OF_SILENCE = 20
DISK_GB = 7  # of the environment on Linux, where PyTorch comes with CUDA
OLDEST_GLIBC = (2, 28)  # of PyTorch's wheels
ANNOUNCEMENT = """\
Installing into {folder} downloads 3 GB from PyPI on Linux, mostly for PyTorch, and uses 7 GB of disk.
This takes about 3 minutes, plus 8 minutes for the download at 50 Mbit/s.
If you already have PyTorch, skip that download: press Ctrl-C, activate your environment, and run
  pip install '.[workflow,onnx]'
  supcore run --configfile config/config.yaml config/overlays/demo/{{first_part,three_networks}}.yaml"""
# This dependency of Snakemake has no wheel for our Python. If its compiler produces nothing, it uses its own
# implementation in Python, which suffices for Snakemake's settings.
WITHOUT_WHEEL = "immutables"
WITHOUT_COMPILER = ["env", "CC=true", "LDSHARED=true"]
# Imported once, so that the first jobs do not all compile them. Compiling all modules would double the installation.
LARGE_LIBRARIES = {
    "PyTorch": "torch._dynamo, torchvision",
    "the other libraries": "sympy, snakemake.cli, seaborn, scipy.stats, skimage, cv2, pydantic.dataclasses",
}


def run_together(work: str, commands: dict[str, list[str]]) -> None:
    """Run some commands at once, and keep naming the unfinished ones. Only a failure shows its output."""
    with ThreadPoolExecutor(len(commands)) as pool:
        names = {}
        for name, command in commands.items():
            names[pool.submit(subprocess.run, command, capture_output=True, text=True)] = name
        while not all(future.done() for future in names):
            unfinished = [name for future, name in names.items() if not future.done()]
            print(time.strftime("%H:%M:%S"), work, ", ".join(unfinished), flush=True)
            wait(names, timeout=SECONDS_OF_SILENCE)
    for future, name in names.items():
        ended = future.result()
        if ended.returncode:
            sys.exit(f"{ended.stdout}{ended.stderr}error: {work} {name} failed; fix the above, and run make again")


def divide(lock: Path, folder: Path) -> dict[str, Path]:
    """Write a lock in parts, since one pip uses one core. Returns their files by what they have."""
    parts: dict[str, str] = {}
    for entry in re.split(r"^(?=[a-z])", lock.read_text(encoding="utf-8"), flags=re.MULTILINE)[1:]:
        name = "PyTorch" if entry.startswith("torch==") else "the other libraries"
        if entry.startswith(("nvidia-", "triton==")):
            name = "the CUDA libraries that PyTorch needs"
        elif entry.startswith(f"{WITHOUT_WHEEL}=="):
            name = WITHOUT_WHEEL
        parts[name] = parts.get(name, "") + entry
    files = {name: folder / f"part{number}.lock" for number, name in enumerate(parts)}
    for name, file in files.items():
        file.write_text(parts[name], encoding="utf-8")
    return files


def unmet_requirement(folder: Path) -> str | None:
    """Describe the first requirement of the main environment that this machine does not meet, with its remedy.

    Args:
        folder: the environment, which may not exist yet or may be partly installed.
    """
    if sys.platform != "linux":
        return None

    library, version = platform.libc_ver()
    if library == "glibc" and tuple(map(int, version.split(".")[:2])) < OLDEST_GLIBC:
        return f"the pinned PyTorch needs glibc 2.28, but this system has {version}; use a container from envs/"

    existing = next(path for path in (folder.resolve(), *folder.resolve().parents) if path.exists())
    installed = sum(file.lstat().st_size for file in folder.rglob("*"))
    available_gb = (shutil.disk_usage(existing).free + installed) / 1e9
    if available_gb < DISK_GB:
        return (
            f"{folder} needs {DISK_GB} GB of disk, but only {available_gb:.1f} GB are available; free some space, or "
            "choose another disk: make VENV=FOLDER demo"
        )
    return None


def install(folder: Path, name: str) -> None:
    """Install ``envs/NAME.lock``. With the name ``requirements``, this package follows."""
    needed = Path(__file__).parents[1].joinpath(".python-version").read_text(encoding="utf-8").strip()
    if not platform.python_version().startswith(f"{needed}."):
        sys.exit(
            f"error: the pinned packages need Python {needed}, not {platform.python_version()}; install it, for "
            f"example with `uv python install {needed}`, or select it: make PYTHON=PATH demo"
        )
    python = os.fspath(folder / "bin/python")
    pip = [python, "-m", "pip", "install", "--quiet", "--no-deps", "--no-build-isolation"]
    pinned = [*pip, "--require-hashes", "--no-compile", "--requirement"]
    if name == "requirements":
        problem = None if os.environ.get("SKIP_CHECKS") else unmet_requirement(folder)
        if problem:
            sys.exit(f"error: {problem} (add SKIP_CHECKS=1 to try anyway)")
        print(ANNOUNCEMENT.format(folder=folder), flush=True)

    run_together("creating", {str(folder): [sys.executable, "-m", "venv", str(folder)]})
    run_together("installing", {"pip and setuptools": [*pinned, "envs/build.lock"]})
    if name != "requirements":
        run_together("installing", {f"envs/{name}.lock": [*pinned, f"envs/{name}.lock"]})
        return
    parts = divide(Path("envs/requirements.lock"), folder)
    commands = {part: [*pinned, str(file)] for part, file in parts.items()}
    commands[WITHOUT_WHEEL] = [*WITHOUT_COMPILER, *commands[WITHOUT_WHEEL], "--no-cache-dir"]
    run_together("installing", commands)
    commands = {"supcore": [*pip, "--editable", "."]}
    for part, names in LARGE_LIBRARIES.items():
        commands[part] = [python, "-c", f"import gc; gc.disable(); import {names}"]
    run_together("preparing", commands)


if __name__ == "__main__":
    install(Path(sys.argv[1]), sys.argv[2])
