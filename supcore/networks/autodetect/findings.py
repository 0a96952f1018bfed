"""Format the results of auto-detection for the user, in the syntax of network options."""

from collections.abc import Collection, Mapping, Sequence

from supcore.networks.autodetect.conventions import InputConvention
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
        lines[-1] += f"{_rivals(found.feeding, found.rivals)}; {overriding_advice()}"
    return [*lines, f"  error on pairs of known disparity: {found.error:.2f} px"]


def _as_option(name: str, value: object) -> str:
    """Format a setting in the syntax of ``--option``."""
    return f"{name}={f'{value:g}' if isinstance(value, float) else str(value).lower()}"


def _rivals(best: InputConvention, rivals: Sequence[InputConvention]) -> str:
    """Return a remark that lists the input conventions that fit nearly as well as ``best``; empty if there are none."""
    others = [f"values={rival.values}" for rival in rivals if rival.values != best.values]
    others += [_as_option("bgr", rival.bgr) for rival in rivals if rival.values == best.values]
    return f" (nearly as good: {', '.join(others)})" if others else ""
