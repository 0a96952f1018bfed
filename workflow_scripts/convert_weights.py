"""Check weights from elsewhere against their network and store them as safetensors."""

from supcore.attack.sup.seen_pairs import tuning_header
from supcore.checking.doubts import Doubt, report
from supcore.errors import SupError
from supcore.files.package_files import resolve_path
from supcore.networks import load_weights, save_weights
from supcore.networks._spec.origin import WeightsOrigin, origin_of, record_origin
from supcore.networks.loading.differences import add_difference
from supcore.networks.loading.pretrained import verify_hash
from supcore.networks.own.builders import check_conventions
from supcore.networks.registry import is_onnx_file, is_own
from supcore.running.device import seed_everything
from supcore.workflow.jobs.device import probing_device
from supcore.workflow.jobs.job import job
from supcore.workflow.jobs.networks import new_network, overlooked_options
from supcore.workflow.planning.configured_files import file_content

with job(snakemake) as running:
    params = snakemake.params
    device = probing_device(snakemake)
    architecture = params.network["architecture"]

    # The network with these weights. Released ones were downloaded, others lie where the configuration says.
    seed_everything(0)  # a file may leave a part of the network as it was built
    network = new_network(params.network, device, awaits_weights=True)
    checkpoint = snakemake.input.get("checkpoint") or resolve_path(params.places["file"])
    if params.get("content") and file_content(checkpoint) != params.content:
        raise SupError(f"{checkpoint}: has changed since this run was planned; start the run again")
    verify_hash(checkpoint)
    is_loaded = is_onnx_file(architecture) and "checkpoint" in snakemake.input.keys()  # noqa: SIM118, no mapping
    unused_entries = [] if is_loaded else load_weights(network, checkpoint, **params.get("reading", {}))
    if params.get("difference"):
        add_difference(network, checkpoint, *params.difference)
    if is_own(architecture):
        check_conventions(network)

    # The plan has the options of a bundled file for a network of the library. It cannot know those of other files.
    overlooked = overlooked_options(network, params.network)
    if overlooked:
        remedy = f"add them to networks.{snakemake.wildcards.network}.options"
        report(Doubt(f"{checkpoint}: was saved with the options {{{', '.join(overlooked)}}}; {remedy}", is_strong=True))

    origin = origin_of(network)
    running.settings["saved_with"] = {"architecture": origin.architecture, "options": origin.options}

    # For released weights, the registry states the number of parameters.
    count = sum(parameter.numel() for parameter in network.parameters())
    stated_count = params.get("parameters")
    if stated_count is not None and stated_count != count:
        raise SupError(
            f"{architecture}: has {count} parameters with these weights, but the registry says {stated_count}; "
            "correct its entry or the options"
        )

    # Later jobs do not probe again, but must know if the range of values is a guess.
    header: dict[str, object] = {}
    if network._foreign.open_ranges:
        header["open_ranges"] = network._foreign.open_ranges
    if params.get("difference"):
        header |= tuning_header(network, [])
        header["shipped"] = origin.shipped
        if origin.original_share:  # unmixed weights keep their bytes, and so all results that follow from them
            header["original_share"] = origin.original_share
    record_origin(network, WeightsOrigin())  # further entries would change the bytes, too
    save_weights(network, snakemake.output.weights, header)
    running.log.info("%s: %d parameters, %d unused entries", architecture, count, len(unused_entries))
