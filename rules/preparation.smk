# What a call of Snakemake does beside its jobs: checks, downloads, and the care of files that are no outputs.
#
# Reading the workflow writes and deletes nothing. The first three functions are called later.

import shutil
from pathlib import Path

from snakemake.logging import logger

from supcore.earlier.replaced_sups import keep_replaced_benchmark, keep_replaced_sups
from supcore.earlier.results import unfinished_work
from supcore.errors import SupError
from supcore.sharing.stored_run import StoredRun
from supcore.workflow.planning.configured_files import listed_pairs
from supcore.workflow.config.checks import missing_files
from supcore.workflow.planning.duration import Duration
from supcore.workflow.launch.going_on import ask_to_go_on
from supcore.workflow.jobs.gpu_slots import count_gpus, has_gpu
from supcore.workflow.launch.needed_files import (
    DOWNLOADING_RULES,
    MissingFilesError,
    Need,
    fetch_all,
    needed_checkpoint,
    needed_dataset,
)

MISSING_FILES = missing_files(PLAN)


def before_planning():
    """What every call does before its first result is judged."""
    if EXPERIMENT and not CALL.options.deletes_outputs:
        stored = StoredRun(config, RESULTS, SHARED)
        if stored.start():
            logger.info(f"{RESULTS} starts from a copy of {stored.folder}")
    if MISSING_FILES:
        logger.warning(f"Warning: {missing_files_message(MISSING_FILES)}")
    for unfinished in unfinished_work(SHARED):
        logger.warning(
            f"{unfinished}: belongs to an earlier release; its job begins anew, and you can delete the file"
        )
    if GPUS:
        CALL.limit_locally("gpu", 1)
    CALL.apply_site_partitions()

    # Snakemake deletes outputs only, and the evaluation cache is none.
    if CALL.options.deletes_outputs:
        for dataset in PLAN.transfer_datasets:
            forget_kept_errors(PLAN.evaluations(dataset))


def after_planning():
    """Say what has changed, and which finished work is made again."""
    jobs = CALL.jobs()
    tell_of_changes(PLANNER.reasons(jobs))
    try:
        keep_earlier_results()
        PLANNER.protect(jobs)
    except SupError as error:
        raise refusal(error) from None
    if CALL.only_touches:
        return
    tell_of_unused_gpu(jobs)
    if EXPERIMENT and only_shows_errors(jobs):
        logger.warning(
            "This run measures nothing: its tables and figures come from stored errors. "
            "To measure these again, add --forcerun evaluate_clean"
        )
    if CALL.makes_results:
        forget_kept_errors(forced_evaluations(jobs))
    else:
        tell_of_duration(jobs)


def before_jobs():
    """Stop a run that cannot finish before its first job, and fetch what its jobs need."""
    jobs = CALL.jobs()
    refuse_missing_files(jobs)
    tell_of_idle_gpus()
    if not CALL.only_touches:
        fetch_released_files(jobs)
        refuse_missing_frames(jobs)
        tell_of_duration(jobs)


def only_shows_errors(jobs):
    """Whether some jobs make tables, and none measures the errors in them."""
    names = " ".join(job.rule_name for job in jobs)
    return "study_table" in names and not re.search("evaluate_|benchmark_", names)


def tell_of_changes(reasons):
    """Name each changed setting and file, by rule. `supcore run -n` prints a table of all reasons instead."""
    changes_of_rules = {}
    for job, (_, changes) in reasons.items():
        if changes:
            changes_of_rules.setdefault(job.rule_name, []).extend(changes)
    lines = []
    for name, changes in changes_of_rules.items():
        lines.append(f"Changed for {name}: {', '.join(dict.fromkeys(changes))}")
    if lines or not CALL.makes_results:
        text = "\n".join(lines) or "No finished result is stale."
        logger.info(text, extra={"reasons_of_jobs": reasons})


# ---- results of earlier releases ----


def keep_earlier_results():
    """Keep copies of the tables of an earlier release if a bundled configuration has changed since."""
    folders = dict(results=RESULTS, shared=SHARED, dry_run=not CALL.makes_results)
    replaced_sups = keep_replaced_sups(PLAN, files=CALL.config_files, **folders)
    replaced_benchmark = keep_replaced_benchmark(PLAN, **folders)
    for replaced in (replaced_sups, replaced_benchmark):
        if replaced:
            logger.warning(replaced)


# ---- data sets, weights and downloads ----


def refuse_missing_files(jobs):
    """Stop before the first job if one of the jobs reads a data set or weights that are not there."""
    # The key of the configuration that names what a job of these rules reads.
    key_of_rule = {
        "index_dataset": "datasets.{dataset}.root",
        "bundled_weights": "networks.{network}.weights.{weights}.bundled",
    }
    needed_keys = set()
    for job in jobs:
        key = key_of_rule.get(job.rule_name.removeprefix("gpu_"))
        if key:
            needed_keys.add(key.format(**job.wildcards))

    needed = {key: path for key, path in MISSING_FILES.items() if key in needed_keys}
    if needed:
        raise refusal(missing_files_message(needed))


def refuse_missing_frames(jobs):
    """Stop before the first job if a data set lacks pairs of a split. Its own job might start hours later."""
    if CALL.keeps_going:
        return
    for job in jobs:
        if job.rule_name != "index_dataset":
            continue
        dataset = job.wildcards["dataset"]
        entry = PLAN.dataset_entry(dataset)
        if class_maps_lie_in(CLASS_MAPS, entry):  # which a job has yet to unpack
            continue
        try:
            listed_pairs(entry, job.wildcards["split"], PLAN.layout_options(dataset))
        except SupError as error:
            raise refusal(error) from None


def fetch_released_files(jobs):
    """Download what the jobs need before the first one starts, and name everything that cannot be had.

    `supcore run` then goes on without it. Snakemake alone stops, unless it is told to keep going.
    """
    needs = []
    for job in jobs:
        if job.rule_name in DOWNLOADING_RULES:
            released = needed_checkpoint(PLAN, job.rule_name, job.wildcards)
            needs.append(Need(released, dependent_results(job), needing_entries(job)))
    # Any job that reads the pairs counts, since the folder may have been deleted after they were listed.
    for dataset in PLAN.fetched_datasets:
        readers = [job for job in jobs if reads_dataset(job, dataset)]
        if readers:
            needs.append(needed_dataset(PLAN, dataset, dependent_results(readers[0])))
    if any(job.rule_name in (*DOWNLOADING_RULES, "download_dataset") for job in jobs):
        logger.info(f"Fetching released files into {config['downloads']}")

    try:
        fetch_all(needs, Path(config["downloads"]))
    except MissingFilesError as error:
        overlay = Path(RESULTS, "left_out.yaml")
        if has_remaining_work(error.needs):
            ask_to_go_on(error, results_about(jobs, error.needs), overlay)
        if not CALL.keeps_going:
            raise refusal(error) from None
        heading = "Jobs will fail, because they need released files that cannot be had:"
        logger.warning("\n".join([heading, *error.lines]))
    except SupError as error:
        raise refusal(error) from None


def has_remaining_work(needs):
    """Whether a network to attack, and pairs to measure it on, remain without the files that cannot be had."""
    lost = set()
    for need in needs:
        lost.update(need.entries)
    has_pairs = any(("datasets", name) not in lost for name in PLAN.evaluated)
    for name in PLAN.sources:
        entries = [("networks", network) for network in PLAN.source(name).networks]
        if lost.isdisjoint([*entries, ("sups", "sources", name)]):
            return has_pairs
    return False


def reads_dataset(job, dataset):
    """Whether a job unpacks a data set, or takes one of its lists of pairs."""
    if job.rule_name in ("download_dataset", "index_dataset"):
        return job.wildcards["dataset"] == dataset
    if job.rule_name == "paper_comparison":  # which reads only the names in the lists
        return False
    return any(f"/manifests/{dataset}/" in path for path in job.inputs)


def needing_entries(job):
    """The entries of the configuration that a job downloads a file for, each by its keys."""
    if job.rule_name in ("download_weights", "download_pretrained"):
        return [("networks", job.wildcards["network"])]
    if job.rule_name == "download_sup":
        return [("sups", "sources", job.wildcards["source"])]
    entries = []
    for later_job in job.dependents():
        if later_job.rule_name in ("export_oak_d", "index_dataset"):
            entries.append(("datasets", later_job.wildcards["dataset"]))
    return entries


def results_about(jobs, needs):
    """The outputs of the jobs that are about a network, source or data set that needs one of these files."""
    wildcard_of_section = {
        "networks": "network",
        "sups": "source",
        "datasets": "dataset",
    }
    lost = set()
    for need in needs:
        for section, *_, name in need.entries:
            for job in jobs:
                if job.wildcards.get(wildcard_of_section[section]) == name:
                    lost.update(job.outputs)
    return lost


def dependent_results(job):
    """The tables that cannot be made without a job, the transfer table first; if there are none, its own output."""
    tables = []
    for later_job in job.dependents():
        if later_job.rule_name == "study_table":
            tables.append(f"{later_job.wildcards['study']}.csv")
    tables.sort(key=lambda name: (name != "transfer.csv", name))
    return tables or job.outputs[:1]


def missing_files_message(missing):
    """A message with a line for each missing file or folder, by the keys that name them."""
    lines = [f"  {key}: {path or '(not set)'}" for key, path in missing.items()]
    return (
        "not found or not readable; correct the configuration, put links there, "
        "or leave out a data set or network by `NAME: null`:\n" + "\n".join(lines)
    )


# ---- the evaluation cache ----


def forget_kept_errors(evaluations):
    """Delete the cached errors of evaluations, so that they measure everything again."""
    for row in evaluations:
        folder = Path(kept_errors(**row))
        shutil.rmtree(folder, ignore_errors=True)
        # This file tells the job to take no errors from files of earlier releases, either.
        folder.mkdir(parents=True, exist_ok=True)
        Path(folder, "forgotten").touch()


def forced_evaluations(jobs):
    """The evaluations that --forcerun, --force or --forceall asks for, each with its wildcards."""
    forced = []
    for job, (words, _) in PLANNER.reasons(jobs).items():
        if job.rule_name.endswith("evaluate_perturbed") and words == "asked for":
            forced.append(job.wildcards)
    return forced


# ---- time and GPUs ----


def tell_of_duration(jobs):
    """Say how long the jobs will take on this machine, if that is known."""
    cores = CALL.local_limit("_cores")
    if cores is None:
        return
    planned = [(job.rule_name, job.wildcards) for job in jobs]
    sentence = Duration(STUDIES, kept_errors).sentence(planned, cores)
    if sentence:
        logger.info(sentence)


def tell_of_unused_gpu(jobs):
    """Say so if jobs will run a network on the CPU, although this machine or its cluster has a GPU."""
    params = (job.named_lists()[0] for job in jobs)
    if GPUS or not any("device" in each.get("settings", ()) for each in params):
        return
    if not CALL.has_gpu(has_gpu):
        return
    # A second --config would replace the first.
    option = "device=cuda to --config" if CALL.config_option else "--config device=cuda"
    logger.warning(
        f"This run computes on the CPU, although there is a GPU. To use it, add {option}, or set that key in the "
        "configuration; SUPs and trainings that the CPU has finished are then made again"
    )


def tell_of_idle_gpus():
    """Say so if this machine has more GPUs than Snakemake hands out."""
    limit = CALL.local_limit("gpu")
    if not GPUS or limit is None:
        return
    gpus = count_gpus()
    if gpus > limit:
        logger.warning(
            f"Jobs use {limit} of {gpus} GPUs at the same time; --resources gpu={gpus} lets them use all"
        )
