"""Fine-tune a stereo network on clean and perturbed pairs."""

from supcore.attack.sup.seen_pairs import tuning_header
from supcore.data.dataset import StereoDataset
from supcore.data.manifest import read_manifest
from supcore.networks.loading.differences import origin_header
from supcore.perturbation import StereoPerturbation
from supcore.training import AdversarialFinetuning, StripeFinetuning, UniversalFinetuning
from supcore.workflow.jobs.device import prepare_device
from supcore.workflow.jobs.job import job
from supcore.workflow.jobs.training import job_seed, starting_network, store, train


def main():
    with job(snakemake) as running:
        recipe = snakemake.params.training
        device = prepare_device(snakemake, running)
        network = starting_network(snakemake, device)

        # Read the validation pairs, which are used to select the best weights.
        samples = read_manifest(snakemake.input.validation[0])
        common = {
            "validation": StereoDataset(samples, tuple(snakemake.params.settings["image_size"]), keep_in_memory=True),
            "probability": recipe["probability"],
            "seed": job_seed(snakemake),
            "selection": recipe["selection"],
        }

        # Select the fine-tuning method, which adds stripes or SUPs to some of the training pairs.
        if "stripes" in recipe:
            extension = StripeFinetuning(**recipe["stripes"], **common)
        elif "universal" in recipe:
            # Universal fine-tuning cannot select the best weights, as it has no fixed perturbation to validate on.
            del common["selection"]
            extension = UniversalFinetuning(**recipe["universal"], **common, log=running.log.info)
        else:
            sups = [StereoPerturbation.load(path) for path in snakemake.input.sups]
            extension = AdversarialFinetuning(sups, **common)

        origin = origin_header(network, extension.original_share)
        history = train(snakemake, running, network, extension)

        # Record the training pairs in the weights header, so that a benchmark can warn if it tests on them.
        trained_on = []
        for manifest in snakemake.input.training:
            trained_on += read_manifest(manifest)
        store(snakemake, network, history, tuning_header(network, trained_on) | origin)


if __name__ == "__main__":  # multi-process training imports this file in each process
    main()
