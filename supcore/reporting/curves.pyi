# An earlier path, see supcore/earlier/_stubs.py.
from supcore.reporting.plots.curves import *
from supcore.reporting.plots.curves import LineStyle as _earlier_Look; Look = _earlier_Look
from supcore.earlier.summaries import size_curves as size_curves
