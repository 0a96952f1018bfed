# Files and targets that have another name today or lie elsewhere in this configuration, and results of earlier releases.

import sys

from supcore.earlier.records import ORIGINALS, convert_records, plan_with_copies
from supcore.earlier.replaced_sups import keep_replaced_benchmark, keep_replaced_sups
from supcore.earlier.results import unfinished_work
from supcore.earlier.rule_names import (
    chosen_jobs,
    refuse_choices,
    set_resources,
    todays_rules,
)
from supcore.earlier.targets import find_targets

# The records of two studies by the names that 2a12016 had for them.
RENAMED_RECORDS = {"corrupted": "corruptions", "snapshots": "sampling_efficiency"}


localrules:
    copy_study_records,
    select_source,


# The errors under one source of SUPs, which releases up to f40571a had in files of their own.
rule select_source:
    input:
        "<results>/evaluations/{dataset}/{network}/{weights}/perturbed.csv",
        "<results>/evaluations/{dataset}/{network}/{weights}/perturbed.txt",
        "<results>/evaluations/{dataset}/{network}/{weights}/perturbed.json",
    output:
        "<results>/evaluations/{dataset}/{network}/{weights}/from-{source}.csv",
        "<results>/evaluations/{dataset}/{network}/{weights}/from-{source}.txt",
        "<results>/evaluations/{dataset}/{network}/{weights}/from-{source}.json",
    log:
        "<logs>/select_source/{dataset}/{network}/{weights}/{source}.log",
    conda:
        "../envs/jobs.yaml"
    script:
        "../workflow_scripts/make_earlier_files.py"


rule copy_study_records:
    input:
        lambda wc: f"<results>/evaluations/{wc.dataset}/{wc.network}/{wc.weights}/{RENAMED_RECORDS[wc.earlier]}.csv",
    output:
        "<results>/evaluations/{dataset}/{network}/{weights}/{earlier}.csv",
    log:
        "<logs>/copy_study_records/{dataset}/{network}/{weights}/{earlier}.log",
    wildcard_constraints:
        earlier=one_of(RENAMED_RECORDS),
    conda:
        "../envs/jobs.yaml"
    script:
        "../workflow_scripts/make_earlier_files.py"


# The clean predictions of training pairs, ahead of the first SUP. No rule needs this one: train_sup makes what it lacks.
rule predict_training:
    input:
        training_manifest=lambda wc: manifest(dict(dataset=wc.dataset, split=wc.split)),
        images=lambda wc: rendered_images(dict(dataset=wc.dataset, split=wc.split)),
        weights=["<shared>/weights/{network}/{weights}.safetensors"],
    output:
        "<shared>/clean/{dataset}/{split}/{network}/{weights}.npy",
    log:
        "<logs>/predict_training/{dataset}/{split}/{network}/{weights}.log",
    wildcard_constraints:
        weights=r"[^/]+",
    conda:
        "../envs/jobs.yaml"
    threads: config["threads"]
    resources:
        gpu=GPUS,
        attempt=attempt_number,
        mem_mb=lambda wc, attempt: 8000 * attempt,
        runtime=lambda wc, attempt: 720 * attempt,
    params:
        settings=settings("device", "deterministic", "threads", "image_size"),
        networks=lambda wc: [PLAN.built(wc.network, wc.weights)],
        versions=versions("images", "networks"),
        clean=lambda wc, output: list(output),
    script:
        "../workflow_scripts/predict_training.py"


# Snakemake does not pass the targets of the command line to a Snakefile.
try:
    TARGETS_ELSEWHERE = find_targets(
        sys.argv[1:],
        folders=(RESULTS, SHARED),
        is_made=lambda path: any(rule.is_producer(path) for rule in workflow.rules),
    )
except SupError as error:
    raise WorkflowError(str(error)) from None

for asked, place in TARGETS_ELSEWHERE.items():

    rule:
        name:
            asked
        input:
            place,
        message:
            f"{asked} is {place} in this configuration"


# Options such as --forcerun and --set-resources may have earlier names of rules.
RULE_NAMES = todays_rules([rule.name for rule in workflow.rules], list(STUDIES.by_name))
if workflow.is_main_process:
    try:
        refuse_choices(chosen_jobs(sys.argv[1:]), RULE_NAMES)
    except SupError as error:
        raise WorkflowError(str(error)) from None
for line in set_resources(workflow, RULE_NAMES):
    if workflow.is_main_process:
        logger.warning(line)


# Say so before results are replaced because a bundled configuration has changed, and keep them.
if workflow.is_main_process:
    try:
        replaced_sups = keep_replaced_sups(
            PLAN,
            files=workflow.configfiles,
            results=RESULTS,
            shared=SHARED,
            dry_run=not MAKES_RESULTS,
        )
        replaced_benchmark = keep_replaced_benchmark(
            PLAN, results=RESULTS, shared=SHARED, dry_run=not MAKES_RESULTS
        )
    except SupError as error:
        raise WorkflowError(str(error)) from None
    for replaced in (replaced_sups, replaced_benchmark):
        if replaced:
            logger.warning(replaced)


# By rule: the params that Snakemake has recorded in another form for results of earlier releases.
RECORDED = {}
for rule_ in workflow.rules:
    RECORDED[rule_.name] = {
        name: rule_.params.get(name) for name in ("versions", "settings")
    }
if MAKES_RESULTS:
    try:
        earlier_records = convert_records(RECORDED)
    except SupError as error:
        raise WorkflowError(str(error)) from None
    if earlier_records:
        logger.info(
            f"{earlier_records} records of an earlier release: converted, with the originals in {ORIGINALS}"
        )
elif workflow.is_main_process:
    earlier_records = plan_with_copies(workflow, RECORDED)
    if earlier_records:
        logger.info(
            f"{earlier_records} records of an earlier release: read as converted copies, a run converts them"
        )

for unfinished in unfinished_work(SHARED) if workflow.is_main_process else ():
    logger.warning(
        f"{unfinished}: belongs to an earlier release; its job begins anew, and you can delete the file"
    )


# The default target of releases up to 45200deb.
rule:
    name:
        "everything"
    input:
        rules.all.input,
