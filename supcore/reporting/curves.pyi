# An earlier path, see supcore/compat/_stubs.py.
from supcore.reporting.plots.curves import *
from supcore.reporting.plots.curves import LineStyle as _earlier_Look; Look = _earlier_Look
from supcore.evaluation.display_names import display_name as _earlier_label; label = _earlier_label
from supcore.compat.summaries import size_curves as size_curves
