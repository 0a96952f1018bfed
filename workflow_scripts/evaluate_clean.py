"""Run a network once on every clean pair of a dataset, and measure the errors."""

from pathlib import Path
from typing import Any, cast

from supcore.data.dataset import StereoDataset
from supcore.evaluation.columns import CLEAN
from supcore.evaluation.conditions import Condition
from supcore.evaluation.disparity_range import check_range
from supcore.evaluation.per_image_errors import evaluate, write_records
from supcore.evaluation.predictions import predict_clean
from supcore.networks.autodetect.conventions import is_gray
from supcore.networks.spec.architecture import Architecture
from supcore.reporting.reproduction.published import validation_block
from supcore.utils.files import write_text
from supcore.utils.validation.plausibility import noting_doubts
from supcore.workflow.jobs.device import prepare_device
from supcore.workflow.jobs.evaluation import load_target
from supcore.workflow.jobs.job import job

with job(snakemake) as running:
    device = prepare_device(snakemake, running)
    inputs = (snakemake.input.manifest, snakemake.input.weights)
    running.repeat_warnings(Path(file).with_suffix(".json") for file in inputs)

    # Prefix failed plausibility checks with the network and dataset, because tables list those of all networks.
    def warn(doubt):
        running.warn(f"{snakemake.wildcards.network} on {snakemake.wildcards.dataset}: {doubt}")

    # Save the clean predictions, which all other evaluations of this network use as their reference.
    with noting_doubts(warn=warn):
        target = load_target(snakemake, device)
        check_range(target.network, target.pairs)
        # Delete the metadata file of the previous predictions, which are about to be replaced.
        Path(snakemake.output.predictions).with_suffix(".json").unlink(missing_ok=True)
        predict_clean(target)

    # Record the network's input size and color mode, for the protocol description below the tables.
    fixed_size = target.network.fixed_image_size
    is_onnx = Architecture(snakemake.params.network["architecture"]).is_onnx
    running.settings["network_input"] = {
        "size": None if fixed_size is None else [int(side) for side in fixed_size],
        "is_gray": is_onnx and is_gray(cast(Any, target.network).file.inputs),
    }

    # Write the per-image errors as a table and in the text format of the paper's code.
    records = evaluate(target, [Condition(CLEAN)])
    write_records(records, snakemake.output.records)
    write_text(snakemake.output.text, validation_block(records, None))

    # Print the mean errors on the console, next to the published values.
    samples = cast(StereoDataset, target.pairs).samples
    running._report_clean_errors(snakemake, records, [sample.left for sample in samples])
