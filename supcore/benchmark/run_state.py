"""One run of the benchmark: its seed, and the checkpointed results of its finished attacks."""

import logging
from collections.abc import Callable
from pathlib import Path
from typing import Any, cast

import torch
from torch import Tensor

from supcore.benchmark.progress import PassCost, Progress
from supcore.benchmark.version import LAST_RELEASES, retired_protocol
from supcore.errors import SupError
from supcore.utils.runtime.resume import load_checkpoint, save_checkpoint, unfinished_job
from supcore.utils.runtime.seeding import derived_seed
from supcore.utils.validation.plausibility import FailedCheck, noting_doubts, report_failed_checks

logger = logging.getLogger(__name__)


def refuse_retired_run(checkpoint: str | Path) -> None:
    """Raise a SupError if this checkpoint belongs to a protocol that is no longer run, so that it is not replaced."""
    protocol = retired_protocol(unfinished_job(checkpoint).get("benchmark"))
    if protocol is not None:
        raise SupError(f"{retired_run_note(checkpoint, protocol)}, or move this file away to start over")


def retired_run_note(checkpoint: str | Path, protocol: int) -> str:
    """Return a line that names the release that can finish a checkpoint of a protocol that is no longer run."""
    return f"{checkpoint}: unfinished run of protocol {protocol}; finish it with supcore {LAST_RELEASES[protocol]}"


class RunState:
    """The state that all attacks of a benchmark run share.

    Args:
        seed: the seed of the benchmark.
        progress: counts the work.

    Examples:
        >>> run = RunState()
        >>> run.once("an attack", lambda: 1), run.once("an attack", lambda: 2)
        (1, 1)
    """

    def __init__(self, seed: int = 0, progress: Progress | None = None) -> None:
        self.seed = seed
        self.progress = progress or Progress()
        self._finished: dict[str, dict[str, Any]] = {}
        self._unfinished: dict[str, dict[str, Any]] = {}
        self._checkpoint: Path | None = None
        self._job: dict[str, Any] = {}
        self._device = torch.device("cpu")

    def seed_of(self, number: int) -> int:
        """Return the seed of the attack with this number. For run seed 0, it is ``number``, as in stored results."""
        if self.seed == 0:
            return number
        return derived_seed(self.seed, "benchmark", number)

    def resume(self, checkpoint: str | Path, job: dict[str, Any], device: torch.device) -> None:
        """Load the finished results from a checkpoint file, and save future results to the same file.

        Args:
            checkpoint: the path of the file.
            job: all values that the results depend on. A checkpoint with different values is ignored.
            device: the network's device.
        """
        self._checkpoint = Path(checkpoint)
        self._job = job
        self._device = device
        state = load_checkpoint(checkpoint, job)
        if state is not None:
            self._finished = state["finished"]
            self._unfinished = state["unfinished"]
            self.progress.done = PassCost(*state["work"])
            self.progress.added = {name: PassCost(*work) for name, work in state["added work"].items()}

    def once[Result](self, name: str, attack: Callable[[], Result], content: str = "") -> Result:
        """Run an attack and return its result, or return the cached result if the attack has already finished.

        Args:
            name: a unique name for the attack, which also appears in the log.
            attack: returns tensors or plain values. Tensors restored from a checkpoint are on the CPU.
            content: a digest of the inputs that ``job`` does not cover. If it changes, the attack is rerun.
        """
        if name in self._finished and self._finished[name].get("content", "") == content:
            # Restore the random state from after this attack, because a network may use PyTorch's global generator.
            self._set_random_state(self._finished[name]["random state"])
            report_failed_checks(*map(FailedCheck, self._finished[name].get("doubts", [])))
        else:
            with noting_doubts() as failed_checks:
                result = attack()
            state = self._random_state()
            self._finished[name] = {
                "result": result,
                "random state": state,
                "content": content,
                "doubts": failed_checks,
            }
            self._unfinished.pop(name, None)
            self.save()
            self.progress.advance(finished=name)
        return cast(Result, self._finished[name]["result"])

    def once_with_state[Result](self, name: str, attack: Callable[[dict[str, Any]], Result], content: str) -> Result:
        """Like :meth:`once`, for a long attack that keeps its progress in a dictionary and calls :meth:`save`.

        The attack receives an empty dictionary at first, and the saved content after an interruption.
        """

        def from_state() -> Result:
            if self._unfinished.get(name, {}).get("content") != content:
                self._unfinished[name] = {"content": content, "state": {}}
            return attack(self._unfinished[name]["state"])

        return self.once(name, from_state, content)

    def save(self) -> None:
        """Write the checkpoint. If that fails, log a warning and continue without checkpoints."""
        if self._checkpoint is None:
            return
        state = {
            "job": self._job,
            "finished": self._finished,
            "unfinished": self._unfinished,
            "work": list(self.progress.done),
            "added work": {name: list(work) for name, work in self.progress.added.items()},
        }
        try:
            save_checkpoint(self._checkpoint, state)
        except SupError as error:
            logger.warning(
                "%s. The benchmark continues, but cannot be resumed from this point if it is interrupted", error
            )
            self._checkpoint = None

    def _random_state(self) -> list[Tensor]:
        """Return PyTorch's random state on the CPU and, if the network is on a GPU, on that GPU."""
        states = [torch.get_rng_state()]
        if self._device.type == "cuda":
            states.append(torch.cuda.get_rng_state(self._device))
        return states

    def _set_random_state(self, states: list[Tensor]) -> None:
        torch.set_rng_state(states[0])
        if self._device.type == "cuda":
            torch.cuda.set_rng_state(states[1], self._device)
