"""The table for the mark ``<!-- weights: all -->``: all weights that load by name, with their origin and terms."""

from fnmatch import fnmatch
from pathlib import Path

import pandas as pd

from supcore.networks.loading.pretrained import weights_by_network

# Each row has patterns of networks and names of weights, both separated by spaces, and what is known of their origin.
DESCRIBED = Path(__file__).with_name("weights.csv")


def table(_: str) -> str:
    """A row for each group of weights.

    Raises:
        ValueError: the descriptions and the registry disagree on which weights there are.
    """
    undescribed = set()
    for network, names in weights_by_network().items():
        undescribed.update((network.removeprefix("stereo_matching/"), name) for name in names)
    lines = [
        "| network | weights | trained by | trained on | license terms |",
        "|---|---|---|---|---|",
    ]
    for networks, names, trainer, data, terms in pd.read_csv(DESCRIBED).to_numpy():
        group = {pair for pair in undescribed if _matches(pair[0], networks) and _matches(pair[1], names)}
        if not group:
            raise ValueError(f"{DESCRIBED}: there are no weights {names} of {networks}")
        undescribed -= group
        lines.append(f"| {_as_code(networks)} | {_as_code(names)} | {trainer} | {data} | {terms} |")
    if undescribed:
        raise ValueError(f"{DESCRIBED}: lacks {sorted(undescribed)}")
    return "\n".join(lines)


def _matches(name: str, patterns: str) -> bool:
    return any(fnmatch(name, pattern) for pattern in patterns.split())


def _as_code(names: str) -> str:
    return ", ".join(f"`{name}`" for name in names.split())
