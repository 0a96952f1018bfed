"""The table of AnyNet and RTStereoNet before and after the paper's fine-tuning, for a mark of ``result_tables.py``.

``<!-- finetuning: FOLDER -->`` has the errors under old and new SUPs.
"""

import pandas as pd

from docs.extensions.stored_runs import STORED
from supcore.evaluation.columns import CLEAN
from supcore.evaluation.display_names import display_name
from supcore.utils.files import read_json

NAMES = {"anynet_on_sups": "AnyNet, tuned on SUPs", "rtstereonet_on_sups": "RTStereoNet, tuned on SUPs"}


def _errors(file: str) -> pd.DataFrame:
    """The rows of a stored table against ground truth."""
    table = pd.read_csv(STORED / file)
    return table[table["reference"] == "ground_truth"]


def finetuning(folder: str) -> str:
    """The table for the mark ``finetuning``: D1 of each training, as the mean over SUPs and images."""
    errors = _errors(f"{folder}/transfer.csv").groupby(["target", "source"])["d1_mean"].mean()
    worst = {row["target"]: row["worst"] for row in read_json(STORED / folder / "leaderboard.json")}
    printed = []
    for released, other in (("anynet", "rtstereonet"), ("rtstereonet", "anynet")):
        for networks in ([released], [name for name in sorted(worst) if name.startswith(f"{released}_on_sups")]):
            columns = {
                "clean": [errors[network, CLEAN] for network in networks],
                "SUPs optimized on the original weights": [errors[network, released] for network in networks],
                "SUPs optimized on the other network": [errors[network, other] for network in networks],
                "new SUPs": [errors[network, network] for network in networks if network != released],
                "worst error in the benchmark": [worst[network] for network in networks],
            }
            cells = {title: " / ".join(f"{d1:.1f}" for d1 in values) for title, values in columns.items()}
            printed.append({"network": NAMES.get(networks[0], display_name(networks[0])), **cells})
    return str(pd.DataFrame(printed).to_markdown(index=False, disable_numparse=True))
