"""Compute the table of a study, and write it as CSV, Markdown and LaTeX."""

from pathlib import Path

from supcore.evaluation.columns import CLEAN
from supcore.evaluation.display_names import print_run
from supcore.reporting.statistics.summary import write_csv
from supcore.reporting.tabular.latex_tables import to_latex
from supcore.reporting.tabular.printed_protocol import with_protocol
from supcore.reporting.tabular.printed_tables import document, to_markdown
from supcore.studies import make_study
from supcore.studies.protocol.recorded import recorded_facts, settings_of_table
from supcore.studies.ranking import Ranking
from supcore.studies.transfer import Transfer
from supcore.utils.files import write_text
from supcore.workflow.jobs.job import job
from supcore.workflow.jobs.tables import (
    mark_other_weights,
    note_backends,
    note_overlap,
    note_stored_errors,
    published_numbers,
    read_tables,
    remove_intervals,
    warn_of_precisions,
    with_detected_sequences,
)

with job(snakemake) as running:
    files = snakemake.input
    outputs = snakemake.output
    params = snakemake.params
    print_run(params.names)
    if snakemake.config.get("names"):
        running.settings["display_names"] = snakemake.config["names"]  # for the commands that print this table

    # Compute the table from the per-image errors.
    study = make_study(snakemake.wildcards.study, params.study)
    if isinstance(study, Ranking):  # its ranks depend on whether the attacks have converged
        of_transfer = settings_of_table(files.reads[0])
        study.settings = {**study.settings, "recorded": of_transfer.get("recorded", {})}
    published = published_numbers(snakemake)
    other_tables = read_tables(snakemake)
    table = study.table(files.records, other_tables, published, params.seed)
    if not isinstance(study, Ranking):  # the ranking contains no published numbers
        mark_other_weights(running, table, params.other_weights)
    remove_intervals(table, with_detected_sequences(snakemake, params.sequences))
    write_csv(table, outputs.table)

    # Collect the warnings of the evaluation jobs, to print them below the table.
    running.repeat_warnings([Path(file).with_suffix(".json") for file in files.records])
    warn_of_precisions(running, files.records)
    if isinstance(study, Transfer):
        running.settings["failed_attacks"] = study.failed_attacks(table)
        for warning in running.settings["failed_attacks"]:
            running.warn(warning)
        if (table["source"] == CLEAN).all() and not table["n_images"].any():
            running.warn("no error can be measured on clean images alone; add `sups`, a study or disparity maps")

    # Collect the jobs' metadata for the protocol description. The ranking reuses the transfer table's, with its
    # warnings.
    if isinstance(study, Transfer):
        folders = params.places["shared"]
        running.settings["recorded"] = recorded_facts(table, study.settings.get("methods", {}), files.records, folders)
    elif isinstance(study, Ranking):
        running.settings |= {key: of_transfer[key] for key in ("recorded", "warnings") if key in of_transfer}
    if "recorded" in running.settings:
        study.settings = {**study.settings, "recorded": running.settings["recorded"]}

    # Format the warnings for Markdown and for LaTeX.
    warnings = ""
    comments = ""
    for warning in running.settings.get("warnings", []):
        line = f"Warning: {' '.join(warning.split())}.\n"
        warnings += f"\n    {line}"  # indent as a code block, so that names are not parsed as Markdown
        comments += f"% {line}"

    # Build the printed tables, one for each attack or dataset.
    matrices = []
    protocol = None
    if len(table):
        shown = study.shown(table, other_tables, published)
        matrices = list(study.all_matrices(shown))
        protocol = study._protocol(shown)
    if not isinstance(study, Transfer | Ranking):
        matrices = list(map(Transfer("transfer", params.evaluation)._with_evaluation, matrices))

    # Build the text appended to every table's note. `supcore table` reads this text from the metadata file.
    stored_note = note_stored_errors(running, outputs.table, params.places["stored"])
    note = f"{params.caveat} {stored_note}".strip()
    if isinstance(study, Ranking):
        note = of_transfer.get("caption_note", note)
    if note:
        running.settings["caption_note"] = note
    matrices = [matrix.with_note(note) for matrix in matrices]
    write_text(outputs.markdown, with_protocol(document(matrices, to_markdown), protocol) + warnings)
    write_text(outputs.latex, comments + with_protocol(document(matrices, to_latex), protocol))

    note_backends(running, files.records)
    note_overlap(running, files.overlap)
    running.log.info("%d rows from %d record files", len(table), len(files.records))
