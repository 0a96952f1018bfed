"""Implement ``make released``, which computes the transfer table of the pretrained networks.

A small preliminary table is computed first, followed by the full run. If the user has provided datasets and only open
downloads were unavailable, the run is repeated without those downloads, so that it ends successfully.
"""

import signal
import subprocess
import sys
from argparse import REMAINDER, ArgumentParser
from collections.abc import Sequence
from pathlib import Path

from supcore.errors import SupError
from supcore.workflow.jobs.detours import left_out
from supcore.workflow.launch.own_files import prepare

TABLE = Path("results/released/tables/transfer.csv")
HEAT_MAP = Path("results/released/figures/transfer_heatmap_ground_truth.png")
LEFT_OUT = Path("results/released/left_out.yaml")
FIRST = "config/overlays/released/first.yaml"
OPEN_FILES = ("eth3d", "middeval3", "hitnet")  # substrings of the entry names that open_data.yaml downloads
RUN = (sys.executable, "-m", "supcore", "run")


def run_released(frames: str, weights: str, overlays: Sequence[str], command: Sequence[str] = RUN) -> int:
    """Compute the transfer table of the pretrained networks, and return the exit status.

    If a file is unavailable, the status is nonzero, unless the user provided datasets and only open downloads failed.

    Args:
        frames: the value of ``REAL_FRAMES``, see :func:`~supcore.workflow.launch.own_files.prepare`.
        weights: the value of ``WEIGHTS``.
        overlays: additional configuration files. Without any, a preliminary table of five small networks comes first.
        command: the command that runs the workflow.
    """
    configuration = ["--configfile", "config/released.yaml", *prepare("released", frames, weights)]
    if not overlays and not TABLE.exists():
        plan = subprocess.run([*command, "-n", *configuration], capture_output=True, text=True, check=False)
        for line in (plan.stdout + plan.stderr).splitlines():
            if line.startswith("Expect"):
                estimate = line.removeprefix("Expect")
                print(f"A preliminary table is computed first. For the whole run, expect{estimate}", flush=True)
        status = _wait_for([*command, str(TABLE), str(HEAT_MAP), *configuration, FIRST])
        if status != 0 and not TABLE.exists():
            return status

    LEFT_OUT.unlink(missing_ok=True)
    status = _wait_for([*command, *configuration, *overlays])
    if status != 1 or not frames or not LEFT_OUT.exists():
        return status
    for name in left_out([LEFT_OUT]):
        if not any(part in name for part in OPEN_FILES):
            return status
    return _wait_for([*command, *configuration, *overlays, str(LEFT_OUT)])


def _wait_for(command: Sequence[str]) -> int:
    """Run a command and return its exit status. On Ctrl-C, wait for it to save its work, then raise the interrupt."""
    interruptions = []
    earlier_handler = signal.signal(signal.SIGINT, lambda number, frame: interruptions.append(number))
    try:
        status = subprocess.run(command, check=False).returncode
    finally:
        signal.signal(signal.SIGINT, earlier_handler)
    if interruptions:
        raise KeyboardInterrupt
    return status


if __name__ == "__main__":
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("frames")
    parser.add_argument("weights")
    parser.add_argument("overlays", nargs=REMAINDER)
    try:
        sys.exit(run_released(**vars(parser.parse_args())))
    except SupError as error:
        sys.exit(str(error))
    except KeyboardInterrupt:
        sys.exit(128 + signal.SIGINT)
