"""Assign the GPUs of a machine to independent jobs.

A GPU is divided into eight *slots*, each with an eighth of its memory. A small job uses a few slots of one GPU, and
other jobs use whole GPUs. Snakemake does not assign devices to jobs. Each job therefore waits for its turn, and locks
one file per slot, in a per-user folder, until it exits. The kernel releases the locks even if the process is killed.
Next to each lock, a file names the run that has last held the slot.
"""

import hashlib
import logging
import os
import stat
import subprocess
import sys
import tempfile
import time
from collections.abc import Mapping
from contextlib import suppress
from math import ceil
from pathlib import Path
from typing import NoReturn
from urllib.parse import quote
from uuid import uuid4

from filelock import FileLock, Timeout

from supcore.errors import SupError

logger = logging.getLogger(__name__)

VISIBLE = "CUDA_VISIBLE_DEVICES"
AUTO_DEVICE = "SUPCORE_AUTO_DEVICE"  # the environment variable that decides what the device `auto` means
_RUN = "SUPCORE_GPU_RUN"  # tells the jobs of a run how many GPUs they may use together, and the name of the run
_SHAREABLE_MB = "SUPCORE_SHAREABLE_MB"  # tells them the memory of a GPU, if they may share one
SLOTS = 8  # per GPU
CONTEXT_MB = 1000  # the GPU memory of a process outside PyTorch's allocator
POLL_SECONDS = 0.5
# All jobs must use the same folder. Their TMPDIR may differ, so it is not used.
PLACE = Path("/tmp")

_claimed: list[FileLock] = []  # locked until this process ends


def claim_gpus(count: int, slots: int = SLOTS) -> list[str]:
    """Wait until ``count`` GPUs have ``slots`` free slots each, and restrict this process and its children to them.

    Call this function before CUDA is initialized. If ``CUDA_VISIBLE_DEVICES`` is set, only the listed GPUs are used. If
    it lists exactly ``count``, they are taken without waiting, because a scheduler chose them, except in a local run.

    Returns:
        The identifiers of the claimed GPUs, as now listed in ``CUDA_VISIBLE_DEVICES``.

    Raises:
        SupError: fewer than ``count`` GPUs are visible.
    """
    visible = os.environ.get(VISIBLE)
    if visible is None:
        import torch  # the import takes seconds, and is needed only to count the GPUs

        cards = [str(number) for number in range(torch.cuda.device_count())]
    else:
        cards = [card.strip() for card in visible.split(",") if card.strip()]
    if len(cards) < count:
        source = "PyTorch sees" if visible is None else f"{VISIBLE}={visible} lists"
        raise SupError(f"GPUs needed: {count}, but {source} {len(cards)}; lower processes or make more GPUs visible")
    if visible is None or len(cards) > count or _RUN in os.environ:
        cards = _lock(cards, count, slots)
        os.environ[VISIBLE] = ",".join(cards)
        os.environ.pop(_RUN, None)  # later calls and child processes use the same GPUs
    return cards


def limit_gpus(count: int) -> None:
    """Let the jobs that this process starts occupy at most ``count`` GPUs at the same time."""
    os.environ[_RUN] = f"{count} {uuid4().hex}"
    os.environ[_SHAREABLE_MB] = str(shareable_mb() or "")


def slots_of_job(job_mb: int | None) -> int:
    """Return the number of slots for a job that allocates ``job_mb``. None, and any job on a cluster, needs all."""
    gpu_mb = os.environ.get(_SHAREABLE_MB)
    return slots_for(job_mb, int(gpu_mb)) if job_mb and gpu_mb else SLOTS


def restart_with_whole_gpu(environment: Mapping[str, str]) -> NoReturn:
    """Replace this process with a new one that shares no GPU, given the environment from before its claim."""
    os.execve(sys.executable, sys.orig_argv, {**environment, _SHAREABLE_MB: ""})


def count_gpus() -> int:
    """Return the number of GPUs that local jobs may use, or 0 if unknown, without importing PyTorch."""
    visible = os.environ.get(VISIBLE)
    if visible is not None:
        return len([card for card in visible.split(",") if card.strip()])
    return _installed_gpus()


def has_gpu() -> bool:
    """Return whether the driver lists a GPU that ``CUDA_VISIBLE_DEVICES`` does not hide. Does not import PyTorch."""
    first = os.environ.get(VISIBLE, "0").partition(",")[0].strip()
    # CUDA ignores the list from the first entry that is not a GPU, such as -1 or SLURM's NoDevFiles.
    names_card = first.isdigit() or first.startswith(("GPU-", "MIG-"))
    return names_card and _installed_gpus() > 0


def shareable_mb() -> int | None:
    """Return the free memory of the fullest visible GPU. Return None if it is unknown, or if a GPU cannot be shared."""
    selection = [f"--id={os.environ[VISIBLE]}"] if VISIBLE in os.environ else []
    query = "--query-gpu=memory.free,compute_mode,mig.mode.current"
    sizes = []
    for line in _nvidia_smi(*selection, query, "--format=csv,noheader,nounits"):
        free, *modes = line.split(", ")
        # An exclusive GPU admits only one process, and a partition (MIG instance) has less memory than its GPU.
        if not free.isdecimal() or "Default" not in modes or "Enabled" in modes:
            return None
        sizes.append(int(free))
    return min(sizes, default=None)


def slots_for(job_mb: int, gpu_mb: int) -> int:
    """Return the number of slots for a job that allocates ``job_mb`` on a GPU with ``gpu_mb`` of free memory.

    Examples:
        >>> slots_for(1500, 24_000), slots_for(8500, 24_000), slots_for(8500, 8000)
        (1, 4, 8)
    """
    return min(SLOTS, ceil(SLOTS * (job_mb + CONTEXT_MB) / gpu_mb))


def _installed_gpus() -> int:
    return sum(line.startswith("GPU ") for line in _nvidia_smi("--list-gpus"))


def _nvidia_smi(*options: str) -> list[str]:
    """Return the lines that ``nvidia-smi`` prints, or [] if it is missing or fails."""
    try:
        done = subprocess.run(["nvidia-smi", *options], capture_output=True, text=True, check=True, timeout=60)
    except OSError, subprocess.SubprocessError:
        return []
    return done.stdout.splitlines()


def _lock(cards: list[str], count: int, slots: int) -> list[str]:
    """Lock ``slots`` slots on each of the ``count`` least occupied GPUs at the same time, waiting if necessary."""
    folder = _folder()
    # The names of GPU partitions (MIG instances) may contain slashes, so they are quoted.
    locks = {}
    for card, name in _identities(cards).items():
        locks[card] = [FileLock(folder / f"card {quote(name, safe='')} slot {slot}") for slot in range(SLOTS)]

    # Later jobs wait behind this one. Otherwise, small jobs would keep taking the slots that a large job waits for.
    queue = hashlib.sha256(str(sorted(lock.lock_file for lock, *_ in locks.values())).encode()).hexdigest()[:16]
    waits = False
    with FileLock(folder / f"queue {queue}"):
        while True:
            with FileLock(folder / "all"):  # otherwise two processes could each hold half of the slots that they need
                chosen = _take(locks, count, slots)
            if chosen:
                return chosen
            if not waits:
                logger.info("waiting for %d free GPU(s) among %s", count, ",".join(cards))
                waits = True
            time.sleep(POLL_SECONDS)


def _take(locks: dict[str, list[FileLock]], count: int, slots: int) -> list[str]:
    """Lock slots on the least occupied GPUs that the run's limit allows, and return these GPUs; [] if too few."""
    limit, _, run = os.environ.get(_RUN, str(len(locks))).partition(" ")
    free = {card: list(filter(_try_to_lock, locks[card])) for card in locks}
    of_run = set()
    for card, of_card in locks.items():
        owners = [_owner(lock) for lock in of_card if not lock.is_locked]
        if any(owner.is_file() and owner.read_text(encoding="utf-8") == run for owner in owners):
            of_run.add(card)

    chosen: list[str] = []
    for card in sorted(free, key=lambda card: -len(free[card])):
        is_allowed = len(of_run.union(chosen, [card])) <= max(count, int(limit))
        if len(chosen) < count and len(free[card]) >= slots and is_allowed:
            chosen.append(card)
    if len(chosen) < count:
        chosen = []
    for card, held in free.items():
        kept = slots if card in chosen else 0
        for lock in held[:kept]:
            _owner(lock).write_text(run, encoding="utf-8")
            _claimed.append(lock)
        for lock in held[kept:]:
            lock.release()
    return chosen


def _owner(lock: FileLock) -> Path:
    return Path(f"{lock.lock_file} owner")


def _try_to_lock(lock: FileLock) -> bool:
    """Try to acquire a lock without blocking, and return whether this process now holds it."""
    with suppress(Timeout):
        lock.acquire(blocking=False)
    return lock.is_locked


def _identities(cards: list[str]) -> dict[str, str]:
    """Map each GPU to an identifier that is the same in all jobs: its UUID, if ``nvidia-smi`` lists the GPU."""
    listed = _nvidia_smi("--query-gpu=index,uuid", "--format=csv,noheader")
    uuid_of_number = dict(line.split(", ", 1) for line in listed if ", " in line)

    identities = {}
    for card in cards:
        uuid = uuid_of_number.get(card)
        if not uuid and card.startswith("GPU-"):
            # A GPU may be specified by a prefix of its UUID.
            matching = [full for full in uuid_of_number.values() if full.startswith(card)]
            if len(matching) == 1:
                uuid = matching[0]
        identities[card] = uuid or card
    return identities


def _folder() -> Path:
    """Return the folder for this user's GPU lock files on the local machine.

    SLURM numbers the GPUs of each job from 0, so each SLURM job uses a separate folder.
    """
    place = PLACE if os.access(PLACE, os.W_OK | os.X_OK) else Path(tempfile.gettempdir())
    own = place / f"supcore-gpus-{os.getuid()}"
    job = os.environ.get("SLURM_JOB_ID")
    folder = own / (f"slurm-{job}" if job else "machine")
    try:
        own.mkdir(mode=0o700, exist_ok=True)
        status = own.lstat()
        # Another user with write access to the folder could rename a lock file.
        if status.st_uid != os.getuid() or status.st_mode & 0o022 or not stat.S_ISDIR(status.st_mode):
            raise SupError(f"{own}: must be a folder that only you can write to; remove it or fix its permissions")
        folder.mkdir(exist_ok=True)
    except OSError as error:
        raise SupError(
            f"{folder}: cannot be created ({error.strerror}); remove the file that blocks this path"
        ) from error
    return folder
