"""Compute means and 95 % confidence intervals from per-image errors.

``summary`` builds the table, ``intervals`` computes the intervals of its means, and ``resampling`` computes the
intervals of paired comparisons.
"""
