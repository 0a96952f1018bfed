# An earlier path, see supcore/compat/_stubs.py.
from supcore.reporting.statistics.summary import *
from typing import Any as _Any; ERRORS: _Any
from typing import Any as _Any; LEVEL: _Any
from typing import Any as _Any; STATISTICS: _Any
from supcore.reporting.tabular.selection import at_attack as at_attack
from supcore.reporting.tabular.selection import attack_rows as attack_rows
from supcore.reporting.tabular.selection import average_seeds as average_seeds
from supcore.compat.functions import bootstrap_interval as bootstrap_interval
from supcore.reporting.tabular.selection import by_best_reference as by_best_reference
from supcore.reporting.tabular.selection import choose_size as choose_size
from supcore.compat.functions import further_statistics as further_statistics
from supcore.reporting import groups as groups
from supcore.reporting.tabular.selection import is_attack as is_attack
from supcore.reporting import read_csv as read_csv
from supcore.reporting.tabular.stored_tables import read_records as read_records
from supcore.reporting.tabular.selection import reference_note as reference_note
from supcore.reporting.statistics.summary import summarize as _earlier_summarise; summarise = _earlier_summarise
from supcore.reporting.tabular.selection import usable_rows as usable_rows
