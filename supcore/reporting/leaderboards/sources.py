"""Decide in which column of a ranking each source of a transfer table is counted."""

from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import Any

import pandas as pd

from supcore.errors import SupError
from supcore.evaluation.columns import CLEAN, NOISE
from supcore.evaluation.display_names import attacked_by
from supcore.networks.registry import NETWORKS
from supcore.reporting.tabular.selection import stripe_searches, tall_sources


def source_roles(
    table: pd.DataFrame, attacked: Mapping[str, Sequence[str]] | None, stripes: Collection[str] | None
) -> tuple[dict[str, Sequence[str]], list[str]]:
    """Return the networks that each source attacks, and the sources that are stripe searches.

    Whatever the caller does not specify is taken from the registered run, or else inferred from the source names that
    the template ``compare`` uses, such as ``psmnet_stripes``.

    Args:
        table: transfer table.
        attacked: the attacked networks of some or all sources; an empty list for a fixed pattern.
        stripes: all sources that are stripe searches, or None if they are unknown.
    """
    searches = stripe_searches(table)
    named_after_network = searches | tall_sources(table)

    networks_of_source: dict[str, Sequence[str]] = {}
    for source in dict.fromkeys(table["source"]):
        networks = attacked_by(source)
        is_unregistered = list(networks) == [source]
        if is_unregistered and source in named_after_network:
            networks = [named_after_network[source]]
        networks_of_source[source] = networks
    networks_of_source.update(attacked or {})
    return networks_of_source, list(searches if stripes is None else stripes)


def unknown_sources(table: pd.DataFrame, params: Mapping[str, Any]) -> list[str]:
    """Return the sources that are neither described in ``params``, nor named after the one network that they attack.

    Args:
        table: transfer table.
        params: the params in its metadata file; empty if there is none. Those of earlier releases lack some entries.
    """
    searches = stripe_searches(table)
    study = params.get("study", {})
    if "names" in params:
        known = set(dict(params["names"]))
    else:
        known = {"horizontal_stripes", *NETWORKS, *table["target"], *searches, *tall_sources(table)}
        # The source `anynet` may have attacked the network `anynet_guarded`.
        known -= {name for name in NETWORKS.keys() - set(table["target"]) if table["target"].str.contains(name).any()}
    if "searches" not in study:  # these sources are either stripe searches or targeted SUPs
        known -= set(study.get("other_attacks", ())) - searches.keys()
    return sorted(set(table["source"]) - known - {CLEAN, NOISE})


def check_roles(table: pd.DataFrame, params: Mapping[str, Any], file: Path) -> None:
    """Refuse to rank the transfer table in ``file`` if it has any :func:`unknown_sources`."""
    unknown = unknown_sources(table, params)
    if unknown:
        raise SupError(
            f"{file}: cannot be ranked, because no metadata describes the source {unknown[0]}; keep the run's "
            f"{file.with_suffix('.json').name} next to the table, or run the workflow again to write it"
        )
