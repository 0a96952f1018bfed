# An earlier path, see supcore/compat/_stubs.py.
from supcore.reporting.plots.style import *
from supcore.reporting.plots.style import series_colors as _earlier_source_colors; source_colors = _earlier_source_colors
