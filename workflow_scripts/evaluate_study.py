"""Evaluate a network for a study. Some studies attack this network, and evaluate all networks on the attacked pairs."""

from pathlib import Path

from supcore.evaluation.per_image_errors import write_records
from supcore.studies import make_study
from supcore.utils.runtime.provenance import sup_precisions
from supcore.workflow.jobs.device import prepare_device
from supcore.workflow.jobs.evaluation import study_job
from supcore.workflow.jobs.job import job

with job(snakemake) as running:
    # The study applies its own image conditions, and evaluates the networks under them.
    device = prepare_device(snakemake, running)
    study = make_study(snakemake.wildcards.study, snakemake.params.study)
    records = study.records(study_job(snakemake, device))

    # Record the precisions and warnings of the SUPs, which the study's tables report.
    sups = snakemake.input.sups
    running.settings["sup_precisions"] = sup_precisions(sups)
    running.repeat_warnings([Path(file).with_name("sup.json") for file in sups])

    write_records(records, snakemake.output.records)
    running.log.info("%d records", len(records))
