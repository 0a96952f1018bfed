"""Measure a network under every SUP, and under random noise as a control.

The errors under each perturbation are kept in a file of their own, so that a larger grid measures only what is new.
"""

from collections import defaultdict
from functools import cache
from itertools import zip_longest

from supcore.evaluation.columns import NOISE
from supcore.evaluation.conditions import Condition, noise, universal
from supcore.evaluation.records import evaluate
from supcore.files import write_text
from supcore.perturbation import StereoPerturbation
from supcore.reporting.tabular.stored_tables import read_records
from supcore.reproduction.published import validation_text
from supcore.running.provenance import sup_precisions
from supcore.workflow.jobs.device import prepare_device
from supcore.workflow.jobs.evaluation import load_target
from supcore.workflow.jobs.job import job
from supcore.workflow.jobs.kept_records import KeptRecords


def load_perturbation(name):
    """A SUP from its file, or random noise, which has none."""
    source, size, epsilon, seed = name
    if source == NOISE:
        settings = snakemake.params.settings
        return noise(settings["seed"], tuple(settings["image_size"]), size, epsilon, seed)
    return StereoPerturbation.load(files[name])


@cache
def target():
    """The network and its pairs, which are loaded only if there is something to measure."""
    return load_target(snakemake, device)


def measure(names):
    """Errors of every image under some perturbations of one source, in one pass over the images."""
    conditions = []
    for name in names:
        source, size, epsilon, seed = name
        conditions.append(Condition(source, size, epsilon, str(seed), universal(load_perturbation(name).to(device))))
    records = evaluate(target(), conditions).groupby(["size", "epsilon", "seed"])

    tables = {}
    for name in names:
        _, size, epsilon, seed = name
        tables[name] = records.get_group((size, epsilon, str(seed)))
    return tables


with job(snakemake) as running:
    device = prepare_device(snakemake, running)
    running.settings["sup_precisions"] = sup_precisions(snakemake.input.sups)

    # A perturbation is named by its source, size, epsilon and seed. The files of the SUPs have the same order as their
    # names; noise comes last and has no file.
    names = [tuple(name) for name in snakemake.params.perturbations]
    files = dict(zip_longest(names, snakemake.input.sups))
    files_by_source: dict[str, dict] = defaultdict(dict)
    train_steps = {}
    for name, file in files.items():
        source, size, epsilon, seed = name
        files_by_source[source][name] = file
        train_steps[source, size, float(epsilon), seed] = load_perturbation(name).train_step

    # The errors, of which only new ones are measured.
    kept = KeptRecords(snakemake, running)
    for files_of_source in files_by_source.values():
        kept.complete(files_of_source, measure)
    write_text(snakemake.output.records, kept.table(names))

    # The same in the text format of the paper's code.
    records = read_records([snakemake.output.records])
    write_text(snakemake.output.text, validation_text(records, train_steps))
