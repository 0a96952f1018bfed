"""Test this installation on a GPU, without a download, and write a report that can be attached to a bug report.

The parts run in parallel, each in a process of its own with a time limit, so that no failure ends the others. parts.py
defines what they test. The timing is measured last, on an idle GPU.
"""

import argparse
import os
import signal
import subprocess
import sys
import tempfile
import time
import warnings
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

import psutil

from supcore.utils.files import write_json
from supcore.workflow.jobs.gpu_slots import AUTO_DEVICE
from tests.gpu.report import machine_facts, report

REPOSITORY = Path(__file__).resolve().parents[2]
# Files in the scratch folder of a part.
SUMMARY = "summary.txt"  # the part's line for the report
IDLE = "idle"  # tells the last part that all others have ended

COMMANDS = ("benchmark", "defend", "module", "attack", "guard")  # the longest first
NAMES = ("operator", *COMMANDS, "demo", "tests", "timing")

# GPU memory, in bytes, for a CUDA context with a miniature network, and for the full-size networks of the timing.
MEMORY_PER_PROCESS = 2**30
MEMORY_OF_TIMING = 6 * 2**30
SLOWDOWN_ON_CPU = 5  # of the time limits in a rehearsal
POLL_SECONDS = 0.1


@dataclass
class Part:
    """A command of the check, and its outcome.

    Attributes:
        limit: in seconds.
        processes: how many of the machine's slots the part occupies.
        after: a part that must end first, if it was selected. It need not pass.
        is_last: the part starts at once to prepare itself, and waits for the file ``IDLE``. Its limit counts from then.
    """

    name: str
    command: list
    folder: Path
    log: Path
    limit: float
    processes: int = 1
    after: str = ""
    is_last: bool = False

    status: str = "not started"
    seconds: float = 0
    summary: str = ""

    def start(self):
        self.folder.mkdir(parents=True, exist_ok=True)
        self.log.parent.mkdir(parents=True, exist_ok=True)
        # Parts change their working directory, and must still import this checkout.
        python_path = os.pathsep.join(filter(None, [str(REPOSITORY), os.environ.get("PYTHONPATH")]))
        environment = os.environ | {"PYTHONPATH": python_path, "PYTHONUNBUFFERED": "1", "NO_COLOR": "1"}
        environment.pop(AUTO_DEVICE, None)  # the parts test that the GPU is the default
        with self.log.open("wb") as log:
            self._process = subprocess.Popen(
                self.command,
                cwd=REPOSITORY,
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=subprocess.STDOUT,
                start_new_session=True,
            )
        self._start = time.monotonic()
        self._deadline = float("inf") if self.is_last else self._start + self.limit
        self.status = "running"

    def release(self):
        """Let the last part begin its measurements."""
        (self.folder / IDLE).touch()
        self._deadline = min(self._deadline, time.monotonic() + self.limit)

    def poll(self):
        """Update the status of a running part, and stop the part if it has exceeded its limit."""
        self.seconds = time.monotonic() - self._start
        exit_status = self._process.poll()
        if exit_status is None:
            if time.monotonic() > self._deadline:
                self.summary = f"exceeded its limit of {self.limit:g} s"
                self.stop("timed out")
            return

        self.summary = f"exit status {exit_status}" if exit_status else ""
        with suppress(FileNotFoundError):
            self.summary = self.summary or (self.folder / SUMMARY).read_text(encoding="utf-8")
        self.stop("failed" if exit_status else "passed")

    def stop(self, status):
        """End the part's processes, which would otherwise disturb the timing."""
        if self._process.poll() is None:
            # Compilers run in process groups of their own.
            for child in psutil.Process(self._process.pid).children(recursive=True):
                with suppress(psutil.NoSuchProcess):
                    child.kill()
        with suppress(ProcessLookupError):
            os.killpg(self._process.pid, signal.SIGKILL)
        self._process.wait()
        self.status = status

    @property
    def has_ended(self):
        return self.status not in ("not started", "running")


def planned_parts(device, slots, scratch, output):
    """Return all parts, in the order in which they receive free slots."""
    slowdown = SLOWDOWN_ON_CPU if device == "cpu" else 1

    def part(name, limit, processes=1, after=""):
        folder = scratch / name
        command = [sys.executable, "-m", "tests.gpu.parts", name, "--device", device]
        command += ["--processes", str(processes), "--folder", folder]
        return Part(name, command, folder, output / f"logs/{name}.log", slowdown * limit, processes, after)

    parts = [part("operator", 360)]
    parts += [part(name, 240) for name in COMMANDS]
    # Only some jobs of the demo need the operator, and these wait for the lock on its compilation.
    parts.append(part("demo", 420, processes=max(1, 2 * slots // 3)))
    parts.append(part("tests", 300, processes=max(1, slots // 3), after="operator"))

    folder = scratch / "timing"
    command = [sys.executable, "-m", "tests.benchmarks.gpu", "--device", device, "--check"]
    command += ["--wait-for", folder / IDLE, "--output", output / "times.csv"]
    parts.append(Part("timing", command, folder, output / "logs/timing.log", slowdown * 480, processes=0, is_last=True))
    return parts


def run_parts(parts, slots, on_end):
    """Run the parts in at most ``slots`` processes at a time, and call ``on_end`` with each part that has ended."""
    try:
        while not all(part.has_ended for part in parts):
            _start_parts(parts, slots)
            time.sleep(POLL_SECONDS)
            is_idle = all(part.has_ended or part.is_last for part in parts)
            for part in parts:
                if part.status != "running":
                    continue
                if part.is_last and is_idle:
                    part.release()
                part.poll()
                if part.has_ended:
                    on_end(part)
    finally:
        for part in parts:
            if part.status == "running":
                part.stop("interrupted")


def _start_parts(parts, slots):
    unfinished = {part.name for part in parts if not part.has_ended}
    free = slots - sum(part.processes for part in parts if part.status == "running")
    for part in parts:
        if part.status == "not started" and part.after not in unfinished and part.processes <= free:
            part.start()
            free -= part.processes


def gpu_problem():
    """Return why no GPU can be used, or None. Also restrict this process and the parts to the first GPU."""
    # Jobs of the workflow share a GPU only if it is the only visible one; otherwise each waits for a GPU of its own.
    os.environ["CUDA_VISIBLE_DEVICES"] = os.environ.get("CUDA_VISIBLE_DEVICES", "0").partition(",")[0]
    import torch

    from supcore.utils.runtime.device import driver_problem

    with warnings.catch_warnings(action="ignore"):
        problem = driver_problem()
        if problem or torch.cuda.is_available():
            return problem
    return "PyTorch finds no GPU; check the driver with nvidia-smi, and the installation with supcore doctor"


def count_slots(device):
    """Return how many processes the cores and the free GPU memory allow at a time."""
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count()
    if device == "cpu":
        return cores
    import torch

    free, _ = torch.cuda.mem_get_info()
    # With fewer than four slots, the demo's jobs would run one at a time. Some slots only compile or wait.
    by_memory = max(4, (free - MEMORY_OF_TIMING) // MEMORY_PER_PROCESS)
    return min(cores, by_memory)


def check(parts, slots, machine, output, start):
    """Run the parts, write and print the report, and return the exit status."""

    def write_report():
        text = report(machine, parts, time.monotonic() - start, output / "times.csv")
        (output / "report.md").write_text(text, encoding="utf-8")
        return text

    def on_end(part):
        print(f"{part.name}: {part.status} after {part.seconds:.0f} s", file=sys.stderr, flush=True)
        write_report()  # a report remains even if this process is killed

    output.mkdir(parents=True, exist_ok=True)
    (output / "times.csv").unlink(missing_ok=True)  # of an earlier check
    write_json(output / "machine.json", machine)
    write_report()
    with suppress(KeyboardInterrupt):
        run_parts(parts, slots, on_end)
    print(write_report())
    return 0 if all(part.status == "passed" for part in parts) else 1


def main():
    start = time.monotonic()
    parser = argparse.ArgumentParser(prog="python -m tests.gpu.check", description=__doc__.partition("\n")[0])
    parser.add_argument("--device", choices=["cuda", "cpu"], default="cuda", help="cpu rehearses the check")
    parser.add_argument("--output", type=Path, default=Path("results/gpu-check"), help="default: %(default)s")
    parser.add_argument("--part", choices=NAMES, nargs="+", action="extend", help="run only these parts")
    arguments = parser.parse_args()
    device = arguments.device

    problem = gpu_problem() if device == "cuda" else None
    if problem:
        raise SystemExit(f"gpu-check: {problem}")

    # The parts have sessions of their own, so no signal reaches them unless this process stops them.
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    slots = count_slots(device)
    output = arguments.output.absolute()
    with tempfile.TemporaryDirectory(prefix="supcore-gpu-check-", ignore_cleanup_errors=True) as scratch:
        parts = planned_parts(device, slots, Path(scratch), output)
        parts = [part for part in parts if part.name in (arguments.part or NAMES)]
        print(f"Running {', '.join(part.name for part in parts)}; logs are in {output / 'logs'}", file=sys.stderr)
        status = check(parts, slots, machine_facts(device), output, start)
    print(f"Wrote {output / 'report.md'}. Unlike the logs, it contains no private paths.", file=sys.stderr)
    raise SystemExit(status)


if __name__ == "__main__":
    main()
