"""Locate the targets that the command line requests under ``results/`` if the results are in another folder."""

from collections.abc import Callable, Iterable, Sequence

# Where results are unless a configuration has other `pathvars`.
DEFAULT_FOLDER = "results"


def find_targets(arguments: Iterable[str], folders: Sequence[str], is_made: Callable[[str], bool]) -> dict[str, str]:
    """The places of results that are asked for elsewhere, by argument; see :func:`find_target`."""
    places = {}
    for argument in arguments:
        place = find_target(argument, folders, is_made)
        if place != argument:
            places[argument] = place
    return places


def find_target(path: str, folders: Sequence[str], is_made: Callable[[str], bool]) -> str:
    """Where this configuration has a result that is asked for below ``results/``, as the documentation names it.

    Args:
        path: an argument of the command line, which may also be something else.
        folders: of this configuration's results.
        is_made: whether a rule makes a file.

    Returns:
        Its path, or the argument as it is if no rule makes that.
    """
    if not path.startswith(tuple(f"{folder}/" for folder in (DEFAULT_FOLDER, *folders))):
        return path
    below = path.removeprefix(f"{DEFAULT_FOLDER}/")
    places = [path]
    places += [f"{folder}/{below}" for folder in folders]
    for place in places:
        if is_made(place):
            return place
    return path
