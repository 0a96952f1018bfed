"""Use an external program as a network, such as a compiled method or one from another framework or environment."""

import os
import shlex
import signal
import subprocess
import tempfile
import weakref
from contextlib import suppress
from pathlib import Path
from queue import Empty, SimpleQueue
from threading import Thread
from typing import Any, NoReturn

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor

from supcore.errors import SupError
from supcore.networks.base import StereoNetwork, StereoOutput
from supcore.networks.options import ExternalNetworkOptions
from supcore.networks.semi_global import fill_from_background
from supcore.utils.files.package_files import resolve_path
from supcore.utils.runtime.device import is_exporting

ANSWER = "done"
_SECONDS_TO_EXIT = 5  # time that the program has to exit after its stdin is closed


class ExternalNetwork(StereoNetwork):
    """A network that runs an external program to compute disparities. It has no gradients, so it can only be a target.

    The program is started for the first pair and keeps running for all later pairs. For each pair, it reads one line
    with three tab-separated paths from stdin: the left and the right image (H×W×3 float32 in [0, 1], npy), and the
    disparity map that it must write (H×W in pixels, npy). It then prints ``done``. It should exit when stdin is closed.
    """

    target_only = True
    image_mean = (0.0, 0.0, 0.0)
    image_std = (1.0, 1.0, 1.0)

    def __init__(self, options: ExternalNetworkOptions) -> None:
        super().__init__()
        self.options = options
        self._finalizer: weakref.finalize | None = None  # terminates the running program

    def estimate(self, left: Tensor, right: Tensor, *, finest_only: bool, **options: Any) -> list[Tensor]:
        """Run the program on each pair, and return a list with one batch of disparity maps."""
        if is_exporting():
            raise SupError(f"{type(self).__name__}: a graph cannot contain an external program; run it from Python")
        if self._finalizer is None or not self._finalizer.alive:
            self._start()
        left_images = left.detach().permute(0, 2, 3, 1).float().cpu().numpy()
        right_images = right.detach().permute(0, 2, 3, 1).float().cpu().numpy()
        maps = []
        for left_image, right_image in zip(left_images, right_images, strict=True):
            maps.append(self._disparity(left_image, right_image))
        return [self._in_pixels(torch.from_numpy(np.stack(maps)).unsqueeze(1)).to(left.device)]

    def _in_pixels(self, written: Tensor) -> Tensor:
        """Convert the program's N×1×H×W output to disparity in pixels, according to the network's options."""
        options = self.options
        if not all(hasattr(options, name) for name in ("sign", "disparity_scale", "no_match")):
            return written  # a subclass may use a different options class
        disparity = written * options.sign / options.disparity_scale
        if options.no_match is None:
            return disparity
        is_unknown = (written == options.no_match) | ~written.isfinite()
        return fill_from_background(torch.where(is_unknown, torch.nan, disparity))

    def loss(self, output: StereoOutput, target: Tensor) -> Tensor:
        """Raise an error: a program has no gradients, and therefore no loss."""
        raise SupError("an external network has no gradients: set target_only: true for its entry in networks")

    def _start(self) -> None:
        """Start the program. Its stdin is closed when this object is deleted or this process exits."""
        self._name = shlex.join(self.options.command)
        folder = tempfile.TemporaryDirectory(prefix="supcore-")
        self._folder = Path(folder.name)
        try:
            with (self._folder / "stderr").open("wb") as errors:
                self._process = subprocess.Popen(
                    [resolve_path(word) for word in self.options.command],  # locates files that ship with supcore
                    stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE,
                    stderr=errors,
                    text=True,
                    errors="replace",
                    # A separate process group allows killing the program together with its children.
                    process_group=0,
                )
        except OSError as error:
            folder.cleanup()
            raise SupError(f"{self._name}: cannot be started ({error.strerror}); check options.command") from error
        self._answers: SimpleQueue[str] = SimpleQueue()
        Thread(target=_queue_lines, args=(self._process, self._answers), daemon=True).start()
        self._finalizer = weakref.finalize(self, _end_program, self._process, folder)

    def _disparity(self, left: NDArray[np.float32], right: NDArray[np.float32]) -> NDArray[np.float32]:
        """Run the program on one pair of H×W×3 images, and return the H×W disparity map that it writes."""
        # Write the images, and remove the disparity map of the previous pair.
        left_file = self._folder / "left.npy"
        right_file = self._folder / "right.npy"
        disparity_file = self._folder / "disparity.npy"
        np.save(left_file, left)
        np.save(right_file, right)
        disparity_file.unlink(missing_ok=True)

        # Send the request to the program, and read the disparity map.
        try:
            problem = self._request(f"{left_file}\t{right_file}\t{disparity_file}")
            if problem is None:
                disparity = np.load(disparity_file, allow_pickle=False)
                problem = _problem_of(disparity, left.shape[:2])
        except (OSError, ValueError, EOFError) as error:
            problem = f"answered {ANSWER!r}, but the disparity map cannot be read ({error})"
        if problem is not None:
            self._stop(problem)
        return disparity.astype(np.float32)

    def _stop(self, problem: str) -> NoReturn:
        """Stop the program and raise an error, with the last lines that it has printed to stderr."""
        _kill(self._process)
        stderr = (self._folder / "stderr").read_text(errors="replace")
        lines = [line.strip() for line in stderr.split("\n") if line.strip()]
        if lines:
            problem += f"; the end of its stderr: {' | '.join(lines[-3:])}"
        assert self._finalizer is not None
        self._finalizer()
        raise SupError(f"{self._name}: {problem}")

    def _request(self, files: str) -> str | None:
        """Send the paths of one pair and wait for the reply. Return a description of any problem, or None."""
        assert self._process.stdin is not None
        seconds = self.options.timeout
        try:
            print(files, file=self._process.stdin, flush=True)
            answer = self._answers.get(timeout=seconds)
        except BrokenPipeError:
            answer = ""
        except Empty:
            return f"no answer within {seconds:g} s; is it slower (options.timeout), or does it not flush stdout?"
        if not answer:
            return f"ended with exit code {self._process.wait()} before it answered"
        if answer.strip() != ANSWER:
            return f"printed {answer.strip()[:80]!r} instead of {ANSWER!r}; print other text to stderr"
        return None


def _problem_of(disparity: NDArray[Any], shape: tuple[int, ...]) -> str | None:
    """Describe what is wrong with the shape or dtype of a disparity map; return None if the map is valid."""
    if disparity.shape != shape:
        return f"wrote a disparity map of shape {disparity.shape} for images of {shape[0]}×{shape[1]}; it must be H×W"
    if disparity.dtype.kind not in "fiu":
        return f"wrote a disparity map of type {disparity.dtype}; write floating point numbers"
    return None


def _queue_lines(process: subprocess.Popen[str], answers: SimpleQueue[str]) -> None:
    """Queue every line that a process prints, and an empty string when it ends."""
    assert process.stdout is not None
    with process.stdout:
        for line in process.stdout:
            answers.put(line)
    answers.put("")


def _end_program(process: subprocess.Popen[str], folder: tempfile.TemporaryDirectory[str]) -> None:
    """Close the program's stdin, kill the program if it does not exit in time, and delete its temporary files."""
    assert process.stdin is not None
    try:
        process.stdin.close()
        process.wait(_SECONDS_TO_EXIT)
    except BrokenPipeError, subprocess.TimeoutExpired:
        _kill(process)
        process.wait()
    folder.cleanup()


def _kill(process: subprocess.Popen[str]) -> None:
    """Kill a program and its child processes, such as a stereo method that a shell script has started."""
    # The program may have exited already. macOS then raises PermissionError.
    with suppress(ProcessLookupError, PermissionError):
        os.killpg(process.pid, signal.SIGKILL)
