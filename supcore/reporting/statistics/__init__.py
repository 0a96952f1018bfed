"""Compute means and 95 % confidence intervals from per-image errors.

``summary`` builds the table, with the intervals of :mod:`supcore.evaluation.intervals`. ``resampling`` computes the
intervals of paired comparisons.
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
