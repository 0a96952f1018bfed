"""Continue the unfinished training of a fallback without an arbiter, from a checkpoint of format 13 or 14.

That checkpoint provides the first weights, and counts its steps as taken. It stays unchanged until the end, and the
new training keeps its own checkpoint next to it.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from supcore.data.dataset import StereoDataset
from supcore.networks.guard.building import guard
from supcore.networks.guard.network import GuardedNetwork
from supcore.training.removed_methods import is_without_arbiter, protect_checkpoint, unfinished_job
from supcore.utils.runtime.fingerprint import fingerprint_of
from supcore.utils.runtime.resume import read_checkpoint


@dataclass(frozen=True)
class EarlierRun:
    """An unfinished training.

    Attributes:
        file: its checkpoint.
        steps: the number of steps that it has taken.
    """

    file: Path
    steps: int

    @property
    def continuation(self) -> Path:
        """The checkpoint of the training that continues it."""
        return self.file.with_name(f"{self.file.name}.continued")

    def check(self, pairs: StereoDataset, seed: int) -> None:
        """Raise a SupError unless the run had these training pairs and this seed."""
        job = unfinished_job(self.file)
        if fingerprint_of(job["training"]) != fingerprint_of(pairs.identity()) or job["seed"] != seed:
            protect_checkpoint(self.file)


@contextmanager
def earlier_run(network: GuardedNetwork, checkpoint: Path, from_scratch: bool) -> Iterator[EarlierRun | None]:
    """Give a guarded network the fallback of an earlier run's checkpoint, if there is one. An error undoes that."""
    if not is_without_arbiter(unfinished_job(checkpoint)):
        yield None
        return
    if from_scratch:
        protect_checkpoint(checkpoint)
    before = network.fallback
    network.fallback = guard(network, checkpoint).fallback
    try:
        yield EarlierRun(checkpoint, int(read_checkpoint(checkpoint)["step"]))
    except BaseException:
        network.fallback = before
        raise
    checkpoint.unlink(missing_ok=True)
