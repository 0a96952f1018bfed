"""The version of the benchmark. This module does not import PyTorch, so that workflow planning can use it."""

from supcore.errors import SupError

# The names of the protocol's versions, by their numbers. Results and checkpoints contain these names.
PROTOCOLS = {number: f"supcore benchmark {number}" for number in (2, 3, 4, 5)}
# The only version that is run. Add a version whenever a change affects the measured errors, and enter the previous one
# in `LAST_RELEASES`. Unless it is in `SAME_TEST`, keep its stored results under the name from `stored_table`.
PROTOCOL = 5
VERSION = PROTOCOLS[PROTOCOL]
# For each version that is no longer run, the last release of supcore that runs it.
LAST_RELEASES = {2: "0.13.0", 3: "0.13.0", 4: "0.14.0"}
# The versions that differ only in the strength of their attacks, so that their results can be shown in one table.
SAME_TEST = frozenset({PROTOCOLS[3], PROTOCOLS[4], VERSION})


def check_protocol(protocol: int) -> None:
    """Raise a SupError unless this release runs the version with this number."""
    if protocol in LAST_RELEASES:
        raise SupError(
            f"protocol {protocol}: no longer run; use supcore {LAST_RELEASES[protocol]} to run or finish it, or choose "
            f"protocol {PROTOCOL}"
        )
    if protocol != PROTOCOL:
        raise SupError(f"protocol {protocol!r}: not supported; choose {PROTOCOL}")


def retired_protocol(version: object) -> int | None:
    """Return the number of the version with this name if it is no longer run, and None for any other name.

    Examples:
        >>> retired_protocol("supcore benchmark 2"), retired_protocol(VERSION)
        (2, None)
    """
    for number in LAST_RELEASES:
        if PROTOCOLS[number] == version:
            return number
    return None
