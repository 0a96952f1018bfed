"""Join the results of one network under several seeds of the benchmark into one row."""

from supcore.reporting._row import merge_seeds

__all__ = ["merge_seeds"]
