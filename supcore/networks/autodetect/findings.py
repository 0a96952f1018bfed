"""Format the results of auto-detection for the user, in the syntax of network options."""

from collections.abc import Collection, Mapping

from supcore.networks.autodetect.probing import Conventions
from supcore.networks.spec.advice import overriding_advice


def findings(
    settings: Mapping[str, object], given: Collection[str], guessed: Collection[str], found: Conventions
) -> list[str]:
    """Return indented report lines that group the settings into user-specified, detected and guessed ones."""
    options: dict[str, list[str]] = {"given": [], "found": [], "guessed": []}
    for name, value in settings.items():
        if value is None:
            continue
        kind = "guessed" if name in guessed else "found"
        options["given" if name in given else kind].append(_as_option(name, value))

    lines = [f"  {kind}: {' '.join(words)}" for kind, words in options.items() if words]
    if options["guessed"]:
        lines[-1] += f"; {overriding_advice()}"
    return [*lines, f"  error on pairs of known disparity: {found.error:.2f} px"]


def _as_option(name: str, value: object) -> str:
    """Format a setting in the syntax of ``--option``."""
    return f"{name}={f'{value:g}' if isinstance(value, float) else str(value).lower()}"
