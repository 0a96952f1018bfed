"""Methods and attributes that classes had in earlier releases, for the decorator ``earlier_members``."""

import time
from collections.abc import Iterator, Sequence
from functools import cached_property
from pathlib import Path
from typing import Any

from supcore.utils._cache.archive import link_or_copy
from supcore.utils.files.package_files import resolve_path

_LONGEST_WAIT = 30  # seconds


class EarlierRetry:
    """Members of :class:`supcore.data.download.obtain.Retry`."""

    def tries(self: Any) -> Iterator[int]:
        """Yield the number of each attempt, after waiting."""
        for attempt in range(self.attempts):
            if attempt:
                time.sleep(min(self.backoff * 2 ** (attempt - 1), _LONGEST_WAIT))
            yield attempt


class EarlierValidator:
    """Members of :class:`supcore.attack.sup.validation.SupValidator`."""

    @cached_property
    def device(self: Any) -> Any:
        """That of the first network; now ``targets[0].network.device``."""
        return self.targets[0].network.device

    @cached_property
    def clean(self: Any) -> list[list[Any]]:
        """For each network, the 1×1×H×W disparity of every clean pair; now ``clean_predictions`` of ``targets``."""
        import torch

        return [list(torch.tensor(target.clean_predictions, device=self.device).split(1)) for target in self.targets]


class EarlierPlanner:
    """Members of :class:`supcore.workflow.fingerprints.planner.Planner`."""

    def working(self, jobs: Sequence[Any]) -> list[Any]:
        """Return the planned jobs that may compute something, which are all of them."""
        return list(jobs)


class EarlierStoredRun:
    """Up to 0.8.1, a run began with a copy of the stored one."""

    folder: Path
    _places: dict[str, Path]

    def start(self) -> bool:
        """Copy the stored files among the results; False if none are stored, or if a run has begun there."""
        stored = resolve_path(self.folder)
        has_begun = any((self._places[name] / name).exists() for name in ("evaluations", "sups"))
        if has_begun or not stored.is_dir():
            return False
        for name, place in self._places.items():
            if not (place / name).exists():
                link_or_copy(stored / name, place / name, may_link=False)
        return True
