"""Read the inputs of jobs that generate tables and figures, and add notes about these inputs to the provenance."""

import math
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

import pandas as pd

from supcore import __version__
from supcore.migrations.tables import missing_intervals
from supcore.plan.plan import Plan
from supcore.reporting.reproduction.image_errors import image_errors, usable
from supcore.reporting.reproduction.published import PublishedResults, load_published
from supcore.reporting.tabular.stored_tables import read_csv, read_records
from supcore.studies import Study, make_study
from supcore.studies.corruptions import published_conditions
from supcore.utils.files import read_json
from supcore.utils.files.package_files import resolve_path
from supcore.utils.runtime.provenance import mixed_backends, operator_backends
from supcore.workflow.jobs.job import Job
from supcore.workflow.planning.paper import published_folder


# ---- inputs ----------------------------------------------------------------------------------------------------------
def published_numbers(snakemake: Any) -> PublishedResults:
    """Load the results published in the paper."""
    return load_published(published_folder(snakemake.config))


def read_table(study: Study, path: str | Path) -> pd.DataFrame:
    """Read the result table of a study. Confidence intervals that an earlier release did not store are NaN."""
    columns = study.columns()
    missing = missing_intervals(_stored_columns(Path(path)), columns)
    table = read_csv(path, [column for column in columns if column not in missing], further=True)
    for column in missing:
        table[column] = math.nan
    return table


def _stored_columns(table: Path) -> list[str]:
    """Return the header of a CSV file; [] if the file cannot be read, which :func:`read_csv` then reports."""
    with suppress(OSError, ValueError), table.open(encoding="utf-8") as lines:
        return lines.readline().rstrip().split(",")
    return []


def read_tables(snakemake: Any) -> dict[str, pd.DataFrame]:
    """Read the tables of the studies that this study depends on, keyed by study name."""
    tables = {}
    for (name, settings), path in zip(snakemake.params.study_reads, snakemake.input.reads, strict=True):
        tables[name] = read_table(make_study(name, settings), path)
    return tables


def read_image_errors(snakemake: Any) -> pd.DataFrame:
    """Read the per-image D1 values from the rule's inputs ``transfer``, ``corruptions`` and ``rows`` (benchmark)."""
    files = snakemake.input
    transfer = usable(read_records(files.transfer))
    rows = [read_json(file) for file in files.rows]
    if not files.corruptions:
        return image_errors(transfer, None, rows, {})
    corruptions = usable(read_records(files.corruptions, ["corruption", "severity"]))
    return image_errors(transfer, corruptions, rows, published_conditions())


def with_detected_sequences(snakemake: Any, sequences: Sequence[str]) -> list[str]:
    """Add the datasets whose frames ``index_dataset`` has recognized as a video, unless they set ``sequence``."""
    plan = Plan(snakemake.config)
    detected = []
    for dataset in plan.evaluated:
        if dataset in sequences or "sequence" in plan.config["datasets"][dataset]:
            continue
        split = plan.config["evaluation"]["datasets"][dataset]["split"]
        with suppress(OSError, ValueError, KeyError, TypeError):
            if read_json(f"{plan._shared}/manifests/{dataset}/{split}.json")["settings"]["is_sequence"]:
                detected.append(dataset)
    return [*sequences, *detected]


def remove_intervals(table: pd.DataFrame, sequences: Sequence[str]) -> None:
    """Set the confidence intervals over images to NaN for datasets that are a single video sequence, in place."""
    # Tables that compare network designs keep their intervals, which are computed over training runs.
    if "dataset" in table and "n_networks" not in table:
        limits = [column for column in table if "_ci_" in str(column)]
        table.loc[table["dataset"].isin(sequences), limits] = math.nan


# ---- provenance ------------------------------------------------------------------------------------------------------
def note_backends(running: Job, records: Sequence[str]) -> None:
    """Store in the provenance which deformable convolution backends computed ``records``, and warn if they differ."""
    backends = operator_backends(records)
    running.settings["deform_conv_backends"] = {name: len(files) for name, files in backends.items()}
    warning = mixed_backends(backends)
    if warning:
        running.log.warning("warning: %s", warning)


def note_stored_errors(running: Job, table: str | Path, stored: str | None) -> str:
    """Return a caption sentence if rows of a table equal stored results, and so may have been reused; otherwise "".

    Args:
        running: the job. The sentence is added to its provenance as ``caption_note``.
        table: the CSV file of this run.
        stored: the path of the corresponding stored table of the experiment, which need not exist.
    """
    if stored is None or not resolve_path(Path(stored)).is_file():
        return ""
    _, *rows = Path(table).read_text(encoding="utf-8").splitlines()
    equal = set(rows).intersection(resolve_path(Path(stored)).read_text(encoding="utf-8").splitlines())
    if not equal:
        return ""
    which = "All results" if len(equal) == len(set(rows)) else "Some results"
    note = f"{which} of this study are identical to those stored with supcore {__version__}."
    running.settings["caption_note"] = note
    return note


def warn_of_precisions(running: Job, records: Sequence[str]) -> None:
    """Warn if the evaluated SUPs were optimized in different precisions, which can happen with ``precision: auto``."""
    precisions: set[str] = set()
    for path in records:
        # Older metadata files do not contain the precision.
        with suppress(OSError, ValueError, TypeError, KeyError):
            provenance = read_json(Path(path).with_suffix(".json"))
            precisions.update(provenance["settings"]["sup_precisions"])
    if len(precisions) > 1:
        running.warn(f"some SUPs were optimized in {' and some in '.join(sorted(precisions))}")


def mark_other_weights(running: Job, table: pd.DataFrame, other_weights: Sequence[Sequence[str]]) -> None:
    """Warn about rows whose weights differ from the paper's, and set their published values to NaN, in place.

    Args:
        running: the job.
        table: the table of a study.
        other_weights: the result of :func:`supcore.workflow.planning.paper.other_weights`.
    """
    if "dataset" not in table or "target" not in table:
        return
    published = [column for column in table if str(column).startswith("published_")]
    for dataset, network, reason in other_weights:
        rows = (table["dataset"] == dataset) & (table["target"] == network)
        if rows.any():
            table.loc[rows, published] = math.nan
            running.warn(f"{network} on {dataset} has {reason}, so its errors are not compared with the paper's")


def note_overlap(running: Job, tables: Sequence[str]) -> None:
    """Add the tables of the rule ``find_overlap``, which list reported frames used in training, to the provenance."""
    for table in tables:
        running.settings["overlap"] = pd.read_csv(table, keep_default_na=False).to_dict("records")
