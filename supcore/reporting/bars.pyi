# An earlier path, see supcore/compat/_stubs.py.
from supcore.reporting.plots.bars import *
from supcore.compat.summaries import bar_legend as bar_legend
from supcore.compat.summaries import bar_panels as bar_panels
from supcore.evaluation.display_names import display_name as _earlier_label; label = _earlier_label
from supcore.compat.summaries import mark_absent as mark_absent
from supcore.compat.summaries import share_limits as share_limits
