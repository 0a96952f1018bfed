"""Fine-tune a stereo network on clean and perturbed pairs."""

from pathlib import Path

from supcore.attack.sup.seen_pairs import tuning_header
from supcore.data.dataset import StereoDataset
from supcore.data.manifest import read_manifest
from supcore.networks.loading.finetuning_deltas import origin_header
from supcore.perturbation import StereoPerturbation
from supcore.training import AdversarialFinetuning, AlternatingFinetuning
from supcore.training.before_after import DefenseCheck
from supcore.training.check_budget import SHORT_TRAINING, check_efforts
from supcore.workflow.jobs.device import prepare_device
from supcore.workflow.jobs.job import job
from supcore.workflow.jobs.training import job_seed, starting_network, store, train


def main():
    with job(snakemake) as running:
        recipe = snakemake.params.training
        device = prepare_device(snakemake, running)
        network = starting_network(snakemake, device)

        # Read the validation pairs, which are used to select the best weights, or to check the last ones.
        samples = read_manifest(snakemake.input.validation[0])
        validation = StereoDataset(samples, tuple(snakemake.params.settings["image_size"]), keep_in_memory=True)
        common = {"validation": validation, "seed": job_seed(snakemake)}
        if "probability" in recipe:
            common["probability"] = recipe["probability"]

        # Select the fine-tuning method. Only the paper's method, with fixed SUPs, can select its best weights.
        if "alternating" in recipe:
            extension = AlternatingFinetuning(**recipe["alternating"], **common, log=running.log.info)
        else:
            sups = [StereoPerturbation.load(path) for path in snakemake.input.sups]
            extension = AdversarialFinetuning(sups, **common, selection=recipe["selection"])

        # The paper's method is recorded only in the metadata file. Changing the bytes of its weights files would make
        # existing SUPs stale whenever deleted weights are trained again.
        origin = origin_header(network, extension.original_share)
        if "alternating" in recipe:
            origin["defense"] = "alternating"

        # As in `supcore defend`, the clean error must pass a check. A fallback is exempt, since it is never used alone.
        check = None
        if "alternating" in recipe and network.architecture != "fallback":
            size = validation.image_size
            efforts = check_efforts(network, size, len(validation), recipe.get("steps", SHORT_TRAINING))
            check = DefenseCheck(network.eval(), validation, validation, size, efforts, job_seed(snakemake))
        history = train(snakemake, running, network, extension)

        # Record the training pairs in the weights header, so that a benchmark can warn if it tests on them.
        trained_on = []
        for manifest in snakemake.input.training:
            trained_on += read_manifest(manifest)
        header = tuning_header(network, trained_on) | origin

        # Blend the weights with the original weights if they fail that check.
        if check:
            least = extension.original_share
            rejected = Path(snakemake.output.weights).with_suffix(".rejected.safetensors")
            share = check.choose_blend(least, header, rejected, present_share=least)
            if check.failed:
                running.warn(
                    f"{snakemake.wildcards.network}: uses an original_share of {share:g}, because {least:g} raises "
                    f"{check.reasons[least]}"
                )
        store(snakemake, network, history, header)


if __name__ == "__main__":  # multi-process training imports this file in each process
    main()
