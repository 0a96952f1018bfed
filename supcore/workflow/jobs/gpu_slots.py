"""Assign the GPUs of a machine to independent jobs.

Snakemake limits the number of GPUs in use, but does not assign devices to jobs. Each job therefore locks one file per
GPU, in a per-user folder, until it exits. The kernel releases the locks even if the process is killed.
"""

import logging
import os
import stat
import subprocess
import tempfile
import time
from contextlib import suppress
from pathlib import Path
from urllib.parse import quote

from filelock import FileLock, Timeout

from supcore.errors import SupError

logger = logging.getLogger(__name__)

VISIBLE = "CUDA_VISIBLE_DEVICES"
POLL_SECONDS = 0.5
# All jobs must use the same folder. Their TMPDIR may differ, so it is not used.
PLACE = Path("/tmp")

_claimed: list[FileLock] = []  # locked until this process ends


def claim_gpus(count: int) -> list[str]:
    """Wait until ``count`` GPUs are free, and restrict this process and its children to these GPUs.

    Call this function before CUDA is initialized. If ``CUDA_VISIBLE_DEVICES`` is set, only the listed GPUs are used. If
    it lists exactly ``count``, they are taken without waiting, because a scheduler or the user chose them.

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
    if visible is None or len(cards) > count:
        cards = _lock(cards, count)
        os.environ[VISIBLE] = ",".join(cards)
    return cards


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


def _installed_gpus() -> int:
    try:
        listed = subprocess.run(["nvidia-smi", "--list-gpus"], capture_output=True, text=True, check=True, timeout=60)
    except OSError, subprocess.SubprocessError:
        return 0
    return sum(line.startswith("GPU ") for line in listed.stdout.splitlines())


def _lock(cards: list[str], count: int) -> list[str]:
    """Lock the first ``count`` GPUs that are free at the same time, waiting if necessary."""
    folder = _folder()
    # The names of GPU partitions (MIG instances) may contain slashes, so they are quoted.
    locks = {}
    for card, name in _identities(cards).items():
        locks[card] = FileLock(folder / f"card {quote(name, safe='')}")

    waits = False
    while True:
        with FileLock(folder / "all"):  # otherwise two processes could each hold half of the GPUs that they need
            locked = [card for card, lock in locks.items() if _try_to_lock(lock)]
            is_enough = len(locked) >= count
            kept = locked[:count] if is_enough else []
            for card in locked:
                if card not in kept:
                    locks[card].release()
        if is_enough:
            _claimed.extend(locks[card] for card in kept)
            return kept
        if not waits:
            logger.info("waiting for %d free GPU(s) among %s", count, ",".join(cards))
            waits = True
        time.sleep(POLL_SECONDS)


def _try_to_lock(lock: FileLock) -> bool:
    """Try to acquire a lock without blocking, and return whether this process now holds it."""
    with suppress(Timeout):
        lock.acquire(blocking=False)
    return lock.is_locked


def _identities(cards: list[str]) -> dict[str, str]:
    """Map each GPU to an identifier that is the same in all jobs: its UUID, if ``nvidia-smi`` lists the GPU."""
    command = ["nvidia-smi", "--query-gpu=index,uuid", "--format=csv,noheader"]
    try:
        listed = subprocess.run(command, capture_output=True, text=True, check=True, timeout=60).stdout
    except OSError, subprocess.SubprocessError:
        return {card: card for card in cards}
    uuid_of_number = dict(line.split(", ", 1) for line in listed.splitlines() if ", " in line)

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
