"""Prioritize evaluation jobs: those for the transfer table start first, beginning with the slowest network.

If the slowest evaluation started last, the other cores would be idle at the end of the run. Snakemake's
``--prioritize`` cannot express this order, because it gives all of these jobs the same priority.
"""

from supcore.networks.registry import NETWORKS
from supcore.networks.spec.architecture import Architecture
from supcore.utils.files.package_files import shipped_file
from supcore.utils.files.tables import read_rows

_MEASURED = read_rows(shipped_file("resources/cpu_times.csv"), ("network", "prediction", "step")).values()
_SECONDS = {row["network"]: float(row["prediction"]) for row in _MEASURED}
_ESTIMATES = {name: Architecture(name).relative_time for name in NETWORKS}
_GUESSED = {name: time for name, time in _ESTIMATES.items() if time is not None}
# Each network's prediction time relative to PSMNet's, used only for scheduling. Unlisted networks are assumed slow.
TIMES = _GUESSED | {network: seconds / _SECONDS["psmnet"] for network, seconds in _SECONDS.items()}
SLOW = 5


def evaluation_priority(architecture: str, *, is_further: bool = False) -> float:
    """Return Snakemake's priority for a network's evaluations. ``is_further`` schedules additional studies last.

    The priority is lower than that of all other jobs, because the longest evaluation may depend on one of them. It is
    close to 0, because the ``ilp`` scheduler leaves cores idle to avoid a large loss of priority. The rule
    ``evaluate_clean`` scales it closer to 0, so that clean evaluations precede SUPs.
    """
    delay = 1 / TIMES.get(architecture, SLOW)
    if is_further:
        delay += 1 / min(TIMES.values())
    return -1e-8 * delay
