"""Decide which starts of ``multistart`` take the next long round, and when their errors have stopped growing."""

from collections.abc import Collection, Mapping, Sequence

from supcore.attack.options import FIRST_ROUND

_SHARED_ROUNDS = 2  # the rounds that all starts take; the first round alone ranks them almost at random
# The second-best start takes further rounds while it has this fraction of the leader's error, since it may end higher.
_CLOSE = 0.97
_MOST_ROUNDS_OF_SECOND = 5
# The error has converged if the latest steps have raised it by less than the sum of the two gains. More pairs take
# longer to learn from, so the number of these steps grows with the pairs, within `PATIENCE` and `MOST_PATIENCE`.
PATIENCE = 384
MOST_PATIENCE = 2048
PATIENCE_PER_PAIR = 6
LEAST_GAIN = 0.05  # percentage points
LEAST_RELATIVE_GAIN = 0.01

Errors = Mapping[int, Sequence[float]]  # D1 in percent after each long round, by the number of the start


def next_round(errors: Errors, pairs: int, batch: int, slow: Collection[int] = ()) -> tuple[list[int], int]:
    """Return the starts that have yet to take the current round, and its length. No start remains after convergence.

    Args:
        errors: the results so far.
        pairs: the number of training pairs.
        batch: the number of crops per step.
        slow: the starts whose errors grow late. The strongest of them takes five rounds, even if it is far behind.

    Examples:
        >>> next_round({1: [5, 9], 2: [7, 8], 3: [6]}, pairs=16, batch=1)
        ([3], 128)
        >>> next_round({1: [5, 9], 2: [7, 8], 3: [6, 7]}, pairs=16, batch=1)
        ([1, 2], 256)
        >>> next_round({1: [5, 9], 2: [7, 8], 3: [6, 7]}, pairs=16, batch=1, slow={3})
        ([1, 2, 3], 256)
    """
    patience = min(max(PATIENCE, PATIENCE_PER_PAIR * pairs // batch), MOST_PATIENCE)
    competing = list(errors)
    finished = 0
    while competing:
        waiting = [number for number in competing if len(errors[number]) == finished]
        if waiting:
            return waiting, FIRST_ROUND * 2**finished
        finished += 1
        if finished >= _SHARED_ROUNDS:
            competing = _remaining({number: errors[number][:finished] for number in competing}, patience, slow)
    return [], 0


def _remaining(errors: Errors, patience: int, slow: Collection[int]) -> list[int]:
    """Return the starts that take another round, given their errors after the same rounds."""
    leader, *others = sorted(errors, key=lambda number: -errors[number][-1])
    finished = len(errors[leader])
    remaining = [leader]
    for second in others[:1]:
        is_close = errors[second][-1] >= _CLOSE * errors[leader][-1]
        if finished == _SHARED_ROUNDS or (is_close and finished < _MOST_ROUNDS_OF_SECOND):
            remaining.append(second)
    if finished < _MOST_ROUNDS_OF_SECOND and not any(number in slow for number in remaining):
        remaining += [number for number in others if number in slow][:1]
    return [number for number in remaining if not _has_stopped_growing(errors[number], patience)]


def _has_stopped_growing(errors: Sequence[float], patience: int) -> bool:
    """Return whether a start's latest ``patience`` steps or more gained almost nothing, given D1 (%) after each round.

    Examples:
        >>> _has_stopped_growing([10, 12, 13, 14], 384), _has_stopped_growing([10, 12, 13, 13.1], 384)
        (False, True)
        >>> _has_stopped_growing([10, 12, 13, 13.1], 600)
        False
    """
    steps = 0
    for number in range(len(errors) - 1, 0, -1):
        steps += FIRST_ROUND * 2**number
        if steps >= patience:
            before = max(errors[:number])
            return max(errors[number:]) < (1 + LEAST_RELATIVE_GAIN) * before + LEAST_GAIN
    return False
