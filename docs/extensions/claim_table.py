"""The paper's seven claims with our verdicts, from the stored results: ``reference_results/claims.csv`` and its table.

``result_tables.py`` writes the file, and the table for the mark ``<!-- claims: stored -->``.
"""

from functools import cache
from typing import Any

import pandas as pd

from docs.extensions.stored_runs import REPOSITORY, RUNS, STORED, plan_of
from supcore.evaluation.labels import label, ordered
from supcore.reporting.claims import _IN_WORDS, CLAIMS, claims_table, compared_errors, errors_by_design, paper_errors
from supcore.reporting.published import load_published
from supcore.reporting.stored_tables import read_csv
from supcore.studies import make_study
from supcore.workflow.paper import claimed_names, miniatures

FILE = STORED / "claims.csv"
# For each entry of CLAIMS: its number among the seven, and the folder of the run that tests it.
EVIDENCE = [
    ("1", "claims/transfer"),
    ("2", "claims/transfer"),
    ("3", "claims/transfer"),
    ("4", "claims/tiles"),
    ("5", "full_depth"),
    ("6", "full_depth"),
    ("7a", "claims/finetuning"),
    ("7b", "claims/finetuning"),
]
STUDIES = ("transfer", "corruptions", "finetuning")


@cache
def claims() -> pd.DataFrame:
    """One row per claim, with the columns of a run's ``claims.csv``, its ``number``, ``evidence`` and ``folder``."""
    paper = paper_errors(load_published(REPOSITORY / "resources/published"))
    errors = {folder: _stored_errors(folder) for folder in dict.fromkeys(folder for _, folder in EVIDENCE)}
    tables = {}
    for folder, ours in errors.items():
        of_run = STORED / folder / "claims.csv"  # from the errors of every image, which only some folders have
        if of_run.is_file():
            tables[folder] = pd.read_csv(of_run).fillna({"reason": ""})
        else:
            tables[folder] = claims_table(paper, ours, in_common=False)

    rows = []
    for place, (claim, (number, folder)) in enumerate(zip(CLAIMS, EVIDENCE, strict=True)):
        row = {"number": number, **tables[folder].loc[place]}
        row["evidence"] = _evidence(compared_errors(claim, errors[folder]))
        row["folder"] = folder
        if not row["comparisons"]:
            row["verdict"] = "not tested"
            row["reason"] = f"no stored run of config/{RUNS[folder][-1]}"
            row["folder"] = ""
        rows.append(row)
    return pd.DataFrame(rows)


def _stored_errors(folder: str) -> pd.DataFrame:
    """The errors in a folder of ``reference_results/``, as claims compare them; no rows if it does not exist."""
    if not (STORED / folder).is_dir():
        return errors_by_design([], networks={}, sources={}, seen=[])
    measured = []
    for name in STUDIES:
        path = STORED / folder / f"{name}.csv"
        if path.is_file():
            study = make_study(name, {})
            measured.append(study.numbers(read_csv(path, study.columns())))
    plan = plan_of(*RUNS[folder])
    return errors_by_design(measured, **claimed_names(plan), miniatures=miniatures(plan))


def _evidence(pairs: pd.DataFrame) -> str:
    """The networks and images behind a claim, in words."""
    if pairs.empty:
        return ""
    targets = ordered([*pairs["target"], *pairs.get("target_less", [])])
    networks = " and ".join(map(label, targets)) if len(targets) <= 2 else f"{len(targets)} matchers"
    images = pairs.groupby("dataset")["n_images"].min()
    datasets = [f"{label(name)} ({images[name]})" for name in ordered(images.index)]
    return f"{networks} on {', '.join(datasets)}"


def as_csv() -> str:
    """The content of :data:`FILE`."""
    return str(claims().to_csv(index=False, float_format="%.2f", lineterminator="\n"))


def table(description: str) -> str:
    """The table for the mark."""
    printed = []
    for row in claims().to_dict("records"):
        cells = {"": row["number"], "claim": row["claim"], "the paper": f"{row['published']:.1f} {row['unit']}"}
        cells["ours"] = _ours(row)
        cells["verdict"] = _IN_WORDS.get(row["verdict"], row["verdict"])
        cells["evidence (images)"] = "; ".join(filter(None, [row["evidence"], row["reason"]]))
        printed.append(cells)
    return str(pd.DataFrame(printed).to_markdown(index=False, disable_numparse=True))


def _ours(row: dict[Any, Any]) -> str:
    """Our number with its interval. One that tests nothing is not printed."""
    if row["verdict"] == "not tested":
        return ""
    return f"{row['ours']:.1f} ({row['ours_ci_low']:.0f} to {row['ours_ci_high']:.0f})"
