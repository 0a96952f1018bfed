# An earlier path, see supcore/compat/_stubs.py.
from supcore.reporting.plots.style import *
from supcore.evaluation.display_names import display_name as _earlier_label; label = _earlier_label
from supcore.reporting.plots.style import series_colors as _earlier_source_colors; source_colors = _earlier_source_colors
