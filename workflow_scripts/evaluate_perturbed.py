"""Measure a network under every SUP, and under random noise as a control.

The errors under each perturbation are cached in a separate file, so that only new perturbations are evaluated.
"""

from collections import defaultdict
from functools import cache
from itertools import zip_longest

from supcore.evaluation.columns import NOISE
from supcore.evaluation.conditions import Condition, noise, universal
from supcore.evaluation.per_image_errors import evaluate
from supcore.perturbation import StereoPerturbation
from supcore.reporting.reproduction.published import validation_text
from supcore.reporting.tabular.stored_tables import read_records
from supcore.utils.files import write_text
from supcore.utils.runtime.provenance import sup_precisions
from supcore.workflow.jobs.device import prepare_device
from supcore.workflow.jobs.evaluation import load_target
from supcore.workflow.jobs.job import job
from supcore.workflow.jobs.metric_cache import KeptRecords


def load_perturbation(name):
    """Load a SUP from its file, or generate the random noise control, which has no file."""
    source, size, epsilon, seed = name
    if source == NOISE:
        settings = snakemake.params.settings
        return noise(settings["seed"], tuple(settings["image_size"]), size, epsilon, seed)
    return StereoPerturbation.load(files[name])


@cache
def target():
    """Load the network and its pairs on first use, so that nothing is loaded if all errors are cached."""
    return load_target(snakemake, device)


def measure(names):
    """Compute the per-image errors under the given perturbations of one source, in one pass over the images."""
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

    # A perturbation is identified by its source, size, epsilon and seed. The SUP files are in the same order as these
    # names. Noise comes last and has no file.
    names = [tuple(name) for name in snakemake.params.perturbations]
    files = dict(zip_longest(names, snakemake.input.sups))
    files_by_source: dict[str, dict] = defaultdict(dict)
    train_steps = {}
    for name, file in files.items():
        source, size, epsilon, seed = name
        files_by_source[source][name] = file
        train_steps[source, size, float(epsilon), seed] = load_perturbation(name).train_step

    # Measure the errors that are not cached yet, and write the combined table.
    kept = KeptRecords(snakemake, running)
    for files_of_source in files_by_source.values():
        kept.complete(files_of_source, measure)
    write_text(snakemake.output.records, kept.table(names))

    # Write the same errors in the text format of the paper's code.
    records = read_records([snakemake.output.records])
    write_text(snakemake.output.text, validation_text(records, train_steps))
