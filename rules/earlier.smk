# Backward compatibility: file names, targets and rule names of earlier releases, and targets that the current
# configuration writes to another folder.

from supcore.compat.rule_names import (
    refuse_choices,
    set_resources,
    todays_rules,
)
from supcore.compat.targets import find_targets

# The per-image metrics files of two studies were renamed after 0.1.0. This maps the old names to the current ones.
RENAMED_RECORDS = {"corrupted": "corruptions", "snapshots": "sampling_efficiency"}


localrules:
    copy_study_records,
    select_source,


# Extract the metrics under one source of SUPs. Releases up to 0.2.0 wrote a separate file for each source.
rule select_source:
    input:
        perturbed=[
            "<results>/evaluations/{dataset}/{network}/{weights}/perturbed.csv",
            "<results>/evaluations/{dataset}/{network}/{weights}/perturbed.txt",
            "<results>/evaluations/{dataset}/{network}/{weights}/perturbed.json",
        ],
        stamp=stamp(),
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
        records=lambda wc: f"<results>/evaluations/{wc.dataset}/{wc.network}/{wc.weights}/{RENAMED_RECORDS[wc.earlier]}.csv",
        stamp=stamp(),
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


# Precompute the clean predictions for the training pairs. No rule depends on this one, because train_sup computes
# missing predictions itself.
rule predict_training:
    input:
        training_manifest=lambda wc: manifest(dict(dataset=wc.dataset, split=wc.split)),
        images=lambda wc: rendered_images(dict(dataset=wc.dataset, split=wc.split)),
        weights=["<shared>/weights/{network}/{weights}.safetensors"],
        stamp=stamp(),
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
        result=kind("predictions"),
        settings=settings("device", "deterministic", "threads", "image_size"),
        networks=lambda wc: [PLAN.built(wc.network, wc.weights)],
        versions=versions("images", "networks"),
        clean=lambda wc, output: list(output),
    script:
        "../workflow_scripts/predict_training.py"


# If a target under results/ is located in another folder in this configuration, define an alias rule for it.
try:
    TARGETS_ELSEWHERE = find_targets(
        CALL.arguments, folders=(RESULTS, SHARED), is_made=CALL.has_rule_for
    )
except SupError as error:
    raise workflow_error(error) from None

for asked, place in TARGETS_ELSEWHERE.items():

    rule:
        name:
            asked
        input:
            place,
        message:
            f"{asked} is located at {place} in this configuration"


# Handle old rule names in command-line options. Options that select jobs, such as --forcerun, reject them with an
# error. Resources that are set for a renamed rule are applied to its current name, with a warning.
RULE_NAMES = todays_rules(CALL.rule_names(), list(STUDIES.by_name))
if CALL.is_main:
    try:
        refuse_choices(CALL.options.chosen_jobs, RULE_NAMES)
    except SupError as error:
        raise workflow_error(error) from None
for line in set_resources(CALL, RULE_NAMES):
    if CALL.is_main:
        logger.warning(line)


# The default target of releases up to 0.3.0.
rule:
    name:
        "everything"
    input:
        rules.all.input,
