"""Make the job in a checkpoint of an earlier release comparable with the current job, and recover its result."""

import math
from typing import Any

Job = dict[str, Any]

# The keys under which recipes, and the jobs in checkpoints, contain the settings of removed fine-tuning methods.
REMOVED_METHODS = ("universal", "stripes")
_MULTISTART_STEPS = 144  # the default that the command and the workflow recorded up to 0.13.0


def comparable_jobs(stored: Job, current: Job) -> tuple[Job, Job]:
    """Return both descriptions of a job in the same form, without the entries that the earlier release did not record.

    Args:
        stored: the description in the checkpoint.
        current: the description of the job that is about to start.
    """
    if isinstance(stored.get("benchmark"), list) and stored["benchmark"][1:] == ["0.6.0.dev0"]:
        stored = stored | {"benchmark": stored["benchmark"][0]}
    if "step_rule" in stored:
        stored, current = _without_limit(stored), _without_limit(current)
    if "versions" in current:
        stored = {"versions": []} | stored  # the first version of each stage
    if (
        current.get("step_rule") == "multistart"
        and current["steps"] is None
        and stored.get("steps") == _MULTISTART_STEPS
    ):
        stored = _without_steps(stored)

    later_keys = ("source_files", "opened_files", "frozen_weights", "extension_code")
    unknown = [key for key in later_keys if key not in str(stored)]
    params = stored.get("rest", {}).get("params")
    if params is not None and "versions" not in params:  # up to 0.2.0, with hashes of the library's code
        stored = stored | {"rest": stored["rest"] | {"params": params | {"versions": []}}}
        unknown += ["code", "changes", "images"]
    return _comparable(stored, tuple(unknown)), _comparable(current, tuple(unknown))


def trains_on_all_pairs(stored: Job, pair_count: int, seed: int) -> bool:
    """Return whether ``supcore attack`` began this ``multistart`` without held-out pairs, as it did up to 0.13.0.

    Args:
        stored: the description in the checkpoint; empty if there is none.
        pair_count: the number of pairs of the command that is about to start.
        seed: its seed.
    """
    return stored.get("step_rule") == "multistart" and (stored["training"]["pairs"], stored["seed"]) == (
        pair_count,
        seed,
    )


def strongest_tiles(state: dict[str, Any]) -> Any:
    """Return the strongest validated 2×3×h×w tiles in the checkpoint of a ``multistart`` up to 0.14.0."""
    continued = state.get("continuation", {}).get("progress", {})
    epsilon = state["job"]["epsilon"]  # the screening may exceed it
    return continued.get("best", state["best"]).get("tiles", state["tiles"]).clamp(-epsilon, epsilon)


def current_ascent(stored: dict[str, Any], batch: int) -> dict[str, Any]:
    """Convert the state of a ``multistart`` of 0.15.0, whose device chose the breadth. ``batch`` is its option."""
    starts = []
    for start in stored["starts"]:
        starts.append(start | {"score": None} if start["score"] == -1 else start)
    stored = stored | {"starts": starts}
    if "long" in stored:
        stored["long"] = {"breadth": math.isqrt(stored["long"]["batch"] // batch)} | stored["long"]
    return stored


def is_attack(job: Job) -> bool:
    """Return whether a job is an attack. Its keys can equal those of a training, but only it has several networks."""
    return "networks" in job


def is_mutating_search(stored: Job) -> bool:
    """Return whether a job is the search that ``stripes: N`` selected up to 0.14.0."""
    return "stripes" in stored and not stored.keys() & {"race", "plain", "scene"}


def strongest_waves(state: dict[str, Any]) -> Any:
    """Return the rows, columns, shift and phase of each wave of the strongest pattern in such a search's checkpoint."""
    attempts = state["attempts"]
    complete = [attempt for attempt in attempts if len(attempt["errors"]) == len(attempts[0]["errors"])]
    return max(complete, key=lambda attempt: sum(attempt["errors"]))["waves"]


def _without_limit(stored: Job) -> Job:
    """Return a SUP's job without the limit on its steps, which was a part of it up to 0.14.0."""
    stored = {key: value for key, value in stored.items() if key != "continued_steps"}
    rest = stored.get("rest", {})
    if "attack" not in rest.get("params", {}):
        return stored
    attack = {key: value for key, value in rest["params"]["attack"].items() if key != "continued_steps"}
    return stored | {"rest": rest | {"params": rest["params"] | {"attack": attack}}}


def _without_steps(stored: Job) -> Job:
    """Return a SUP's job as if it had no number of steps. Such a job begins with the same steps, and then continues."""
    rest = stored.get("rest", {})
    if "attack" in rest.get("params", {}):
        attack = rest["params"]["attack"] | {"steps": None}
        stored = stored | {"rest": rest | {"params": rest["params"] | {"attack": attack}}}
    return stored | {"steps": None}


def _comparable(value: Any, unknown: tuple[str, ...]) -> Any:
    """Return a job, or a value in it, without the keys that start with a prefix in ``unknown``.

    The library's classes are reduced to their names, because their modules move between releases.
    """
    if isinstance(value, list | tuple):
        return [_comparable(item, unknown) for item in value]
    if not isinstance(value, dict):
        return value
    entries = {key: _comparable(item, unknown) for key, item in value.items() if not str(key).startswith(unknown)}
    path = entries.get("class")
    if isinstance(path, str) and path.startswith("supcore."):
        entries["class"] = f"supcore.{path.rpartition('.')[2]}"
    return entries
