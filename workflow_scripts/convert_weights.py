"""Check that a local or downloaded checkpoint fits its network, and convert it to safetensors."""

from dataclasses import replace
from pathlib import Path

from supcore.attack.sup.seen_pairs import tuning_header
from supcore.errors import SupError
from supcore.networks import save_weights
from supcore.networks.loading.pretrained import verify_hash
from supcore.networks.spec.loader import load
from supcore.networks.spec.origin_and_options import WeightsOrigin, origin_of, record_origin
from supcore.networks.spec.resolution import configured_spec, recognized_options
from supcore.networks.spec.weights import VERIFICATION, VERIFIED, WeightsKind
from supcore.plan.configured_files import file_content
from supcore.utils.files.package_files import resolve_path
from supcore.utils.runtime.device import seed_everything
from supcore.workflow.jobs.device import probing_device
from supcore.workflow.jobs.job import job

with job(snakemake) as running:
    params = snakemake.params
    wildcards = snakemake.wildcards
    device = probing_device(snakemake)

    # Locate the checkpoint: a download for pretrained weights, and otherwise the path in the configuration.
    checkpoint = Path(snakemake.input.get("checkpoint") or resolve_path(params.places["file"]))
    if params.get("content") and file_content(checkpoint) != params.content:
        raise SupError(f"{checkpoint}: has changed since this run was planned; restart the run")
    verify_hash(checkpoint)

    # Build the network and load the weights.
    seed_everything(0)  # the file may leave some parameters at their random initial values
    spec = configured_spec(params.network, snakemake.config, wildcards.network, wildcards.weights)
    network = load(replace(spec, weights=replace(spec.weights, path=checkpoint)), device)
    architecture = spec.architecture.name
    running.settings[VERIFIED] = VERIFICATION

    # Store the options in the metadata file, so that planning still works if the checkpoint is deleted.
    origin = origin_of(network)
    running.settings["saved_with"] = {"architecture": origin.architecture, "options": origin.options}
    if spec.weights.source is WeightsKind.FILE:
        recognized = recognized_options(spec.architecture, checkpoint, spec.releases, spec.as_published)
        if recognized:
            running.settings["saved_with"] = {"architecture": architecture, "options": recognized}

    # For pretrained weights, verify the parameter count that the registry lists.
    count = sum(parameter.numel() for parameter in network.parameters())
    stated_count = params.get("parameters")
    if stated_count is not None and stated_count != count:
        raise SupError(
            f"{architecture}: has {count} parameters with these weights, but the registry lists {stated_count}; "
            "correct its entry or the options"
        )

    # Shipped defenses keep the hashes of their training pairs.
    header: dict[str, object] = {}
    if params.get("difference"):
        header |= tuning_header(network, [])
        header["shipped"] = origin.shipped
        # A zero `original_share` is omitted, so that existing file hashes and dependent results remain valid.
        if origin.original_share:
            header["original_share"] = origin.original_share
    # A guard's fallback passes its terms and its training pairs on to the weights that are derived from it.
    if origin.terms:
        header |= tuning_header(network, []) | {"terms": origin.terms}
    record_origin(network, WeightsOrigin())  # additional header entries would also change the file hash
    save_weights(network, snakemake.output.weights, header)
    running.log.info("%s: %d parameters", architecture, count)
