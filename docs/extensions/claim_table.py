"""The verdicts on the paper's claims and the other contrasts, computed from the stored errors of every image.

``result_tables.py`` writes their files, and what follows the marks ``<!-- claims: short -->`` and ``counted``.
"""

from functools import cache
from pathlib import Path

import pandas as pd

from docs.extensions.stored_runs import REPOSITORY, RUNS, STORED, plan_of
from supcore.evaluation.columns import CLEAN
from supcore.reporting.reproduction.claimed_errors import Run, errors_of_run
from supcore.reporting.reproduction.claims import DETAIL_COLUMNS, claims_table, paper_errors, printed_claims
from supcore.reporting.reproduction.contrasts import COLUMNS as CONTRAST_COLUMNS
from supcore.reporting.reproduction.contrasts import design_contrasts, tile_contrasts
from supcore.reporting.reproduction.published import load_published
from supcore.reporting.tabular.stored_tables import read_csv
from supcore.workflow.planning.paper import claimed_run, contrasted_names

FILE = STORED / "claims.csv"
DESIGNS = ("claims/design_nvresnet2d", "claims/design_psmnet", "claims/design_rtstereonet")
# The number of each claim, and the folders of the runs that test it.
EVIDENCE = {
    "1": ("claims/transfer",),
    "2": ("claims/transfer",),
    "3": ("claims/transfer",),
    "4": ("claims/tiles_eps0.02",),
    "5": ("distilled",),
    "6": ("distilled",),
    "7a": ("claims/finetuning",),
    "7b": ("claims/finetuning",),
    "8": DESIGNS,
    "7c": ("claims/finetuning",),
}


# The printed wording of claims whose text in the stored files must not change.
TITLES = {
    "1": "One SUP fools a network on images that it was not optimized on",
    "3": "SUPs transfer to other datasets",
    "4": "Smaller tiles transfer better to other datasets",
    "5": "A design with deformable convolutions and explicit matching resists SUPs better than PSMNet",
    "6": "The same design is also more robust to common image corruptions",
    "7a": "Adversarial fine-tuning protects against the SUPs used in training",
    "7b": "Adversarial fine-tuning also protects against newly optimized SUPs",
}
# What a reader of the short table must know beside a verdict.
CAVEATS = {
    "2": ", but the effect is less than half of the paper's",
    "3": ", on ETH3D",
    "4": ": the result differs among our five networks",
    "5": " well enough for a verdict: one short training run per network, evaluated at ε = 0.02",
    "6": " well enough for a verdict: one short training run per network",
    "7a": " on two small networks, with a smaller effect than in the paper",
    "7b": " on two small networks",
    "8": ": they helped one of two small networks, and a single run on PSMNet gave mixed results",
}


@cache
def claims() -> pd.DataFrame:
    """One row per claim: its ``number``, the columns of a run's ``claims.csv``, and the ``folder`` of its errors."""
    rows = []
    for number, folders in EVIDENCE.items():
        row = claims_of(*folders).set_index("number").loc[number]
        rows.append({"number": number, **row, "folder": " ".join(folders)})
    table = pd.DataFrame(rows)
    last_columns = ["epsilons", *DETAIL_COLUMNS]
    return table[[*table.columns.drop(last_columns), *last_columns]]


@cache
def claims_of(*folders: str) -> pd.DataFrame:
    """The table of claims for the runs behind some folders of ``reference_results/``, taken together."""
    paper = paper_errors(load_published(REPOSITORY / "resources/published"))
    return claims_table(paper, pd.concat(map(_stored_errors, folders), ignore_index=True))


def _stored_errors(folder: str) -> pd.DataFrame:
    """The errors in a folder, as claims compare them."""
    plan = plan_of(*RUNS[folder])
    errors = image_errors(folder)
    if folder in DESIGNS:
        # These files have conditions in place of sources. Each network has one SUP.
        (size,), (epsilon,), (seed,) = (plan.config["sups"][key] for key in ("sizes", "epsilons", "seeds"))
        clean = errors[errors["condition"] == CLEAN].assign(source=CLEAN, size="", epsilon=0.0)
        own = errors[errors["condition"] == f"own SUP, epsilon {epsilon}"]
        errors = pd.concat([clean, own.assign(source=own["target"], size=size, epsilon=epsilon, seed=seed)])
    if "reference" not in errors:
        errors = errors.assign(reference="ground_truth")
    return errors_of_run(errors, Run(**claimed_run(plan)))


def image_errors(folder: str) -> pd.DataFrame:
    """The stored errors of every image."""
    path = STORED / folder / "image_errors.csv"
    return read_csv(path, list(pd.read_csv(path, nrows=0)))


def contrasts(folder: str) -> pd.DataFrame:
    """The table that the rule ``contrasts`` makes of the errors in a folder."""
    names = contrasted_names(plan_of(*RUNS[folder]))
    errors = image_errors(folder)
    if folder in DESIGNS:
        rows = design_contrasts(errors, names["designs"], names["architectures"])
    else:
        rows = tile_contrasts(errors, names["sources"])
    return pd.DataFrame(rows, columns=CONTRAST_COLUMNS)


def as_csv() -> str:
    """The content of :data:`FILE`."""
    return str(claims().to_csv(index=False, float_format="%.2f", lineterminator="\n"))


def files() -> dict[Path, str]:
    """Every stored file that follows from the errors of images, with its content."""
    contents = {FILE: as_csv()}
    for folder in ("claims/transfer", "claims/tiles_eps0.02", "claims/finetuning"):
        text = claims_of(folder).to_csv(index=False, float_format="%.6f", lineterminator="\n")
        contents[STORED / folder / "claims.csv"] = text
    for folder in ("claims/tiles", "claims/tiles_eps0.02", *DESIGNS):
        text = contrasts(folder).to_csv(index=False, float_format="%.6f", lineterminator="\n")
        contents[STORED / folder / "contrasts.csv"] = text
    return contents


def table(description: str) -> str:
    """The table for the mark ``short``, without padding, or the sentence for ``counted``."""
    printed = printed_claims(claims())
    if description == "counted":
        of_the_paper = claims().dropna(subset="published")["number"]
        counts = printed.loc[printed[""].isin(of_the_paper), "verdict"].value_counts()
        counts = counts.rename({"not tested": "not tested well enough for a verdict"})
        *others, last = (f"{count} {'is' if count == 1 else 'are'} {verdict}" for verdict, count in counts.items())
        verdicts = ", ".join([*others, f"and {last}"])
        return f"Of [the paper's {counts.sum()} claims](docs/explanation/results.md#the-claims), {verdicts}."
    printed = _in_four_columns(printed)
    lines = [printed.columns, ["---"] * printed.shape[1], *printed.to_numpy()]
    return "\n".join(f"| {' | '.join(cells)} |" for cells in lines)


def _in_four_columns(printed: pd.DataFrame) -> pd.DataFrame:
    """Each claim of the paper, both numbers with their units, and the verdict with its caveat."""
    rows = []
    numbers = claims().set_index("number")
    for number, claim, verdict in printed[["", "claim", "verdict"]].to_numpy():
        row = numbers.loc[number]
        if pd.isna(row["published"]):
            continue
        effect = "error {:+.0f} points" if row["unit"] == "points" else "{:.0f} % less error"
        if number == "6":
            effect = "{:.0f} % smaller error increase"
        ours = "–"
        if pd.notna(row["ours"]):
            ours = effect.format(row["ours"])
        if verdict == "not tested" and row["unit"] == "%" and row["ours"] < 0:
            ours = effect.replace("less", "more").replace("smaller", "larger").format(-row["ours"])
        if number == "6" and pd.isna(row["ours_ci_low"]):  # a share of a rise that may be zero
            ours = f"error increase {abs(row['points']):.1f} points {'larger' if row['points'] < 0 else 'smaller'}"
        # Without a verdict, an interval would promise more than the evidence holds.
        if verdict != "not tested" and pd.notna(row["ours_ci_low"]):
            ours += f" ({row['ours_ci_low']:.0f} to {row['ours_ci_high']:.0f})"
        title = f"{number}. {TITLES.get(number, claim)}"
        rows.append([title, effect.format(row["published"]), ours, verdict + CAVEATS.get(number, "")])
    return pd.DataFrame(rows, columns=["claim", "the paper", "our result (95 % interval)", "verdict"])
