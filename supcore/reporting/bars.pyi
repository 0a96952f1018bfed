# An earlier path, see supcore/earlier/_stubs.py.
from supcore.reporting.plots.bars import *
from supcore.earlier.summaries import bar_legend as bar_legend
from supcore.earlier.summaries import bar_panels as bar_panels
from supcore.earlier.summaries import mark_absent as mark_absent
from supcore.earlier.summaries import share_limits as share_limits
