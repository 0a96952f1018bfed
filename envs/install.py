"""Create an environment with the exact versions of a lock, checked by hash: ``install.py FOLDER NAME``.

The Makefile calls this with any Python, so it needs nothing but the standard library.
"""

from __future__ import annotations

import os
import re
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

SECONDS_OF_SILENCE = 20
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
            sys.exit(f"{ended.stdout}{ended.stderr}error: {work} {name} failed; mend the above, and run make again")


def divide(lock: Path, folder: Path) -> dict[str, Path]:
    """Write a lock in three parts, since one pip uses one core. Returns their files by what they have."""
    parts: dict[str, str] = {}
    for entry in re.split(r"^(?=[a-z])", lock.read_text(encoding="utf-8"), flags=re.MULTILINE)[1:]:
        name = "PyTorch" if entry.startswith("torch==") else "the other libraries"
        if entry.startswith(("nvidia-", "triton==")):
            name = "the CUDA libraries that PyTorch needs"
        parts[name] = parts.get(name, "") + entry
    files = {name: folder / f"part{number}.lock" for number, name in enumerate(parts)}
    for name, file in files.items():
        file.write_text(parts[name], encoding="utf-8")
    return files


def install(folder: Path, name: str) -> None:
    """Install ``envs/NAME.lock``. With the name ``requirements``, this package follows."""
    if not (3, 11) <= sys.version_info < (3, 15):
        sys.exit("The pinned versions need Python 3.11 to 3.14: make PYTHON=python3.13 demo")
    python = os.fspath(folder / "bin/python")
    pip = [python, "-m", "pip", "install", "--quiet", "--no-deps", "--no-build-isolation"]
    pinned = [*pip, "--require-hashes", "--no-compile", "--requirement"]
    if name == "requirements":
        print(
            f"Installing into {folder} downloads 3 GB from PyPI on Linux, mostly for PyTorch, and fills 7 GB of disk."
        )
        print("That takes about 2 minutes, and 8 more for the download at 50 Mbit/s.")

    run_together("creating", {str(folder): [sys.executable, "-m", "venv", str(folder)]})
    run_together("installing", {"pip and setuptools": [*pinned, "envs/build.lock"]})
    if name != "requirements":
        run_together("installing", {f"envs/{name}.lock": [*pinned, f"envs/{name}.lock"]})
        return
    parts = divide(Path("envs/requirements.lock"), folder)
    run_together("installing", {part: [*pinned, str(file)] for part, file in parts.items()})
    commands = {"supcore": [*pip, "--editable", "."]}
    for part, names in LARGE_LIBRARIES.items():
        commands[part] = [python, "-c", f"import gc; gc.disable(); import {names}"]
    run_together("preparing", commands)


if __name__ == "__main__":
    install(Path(sys.argv[1]), sys.argv[2])
