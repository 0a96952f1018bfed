"""What tables and pictures say of the network in a result of ``supcore benchmark``."""

from supcore.reporting._row import has_seen_the_data, matcher_name

__all__ = ["has_seen_the_data", "matcher_name"]
