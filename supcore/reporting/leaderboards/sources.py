"""Decide in which column of a ranking each source of a transfer table is counted."""

from collections.abc import Collection, Mapping, Sequence

import pandas as pd

from supcore.evaluation.display_names import attacked_by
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
