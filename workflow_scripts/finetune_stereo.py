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

        # The pairs that choose the best weights.
        samples = read_manifest(snakemake.input.validation[0])
        common = {
            "validation": StereoDataset(samples, tuple(snakemake.params.settings["image_size"]), keep_in_memory=True),
            "probability": recipe["probability"],
            "seed": job_seed(snakemake),
            "selection": recipe["selection"],
        }

        # What fine-tuning adds to a training: stripes or SUPs on some of the pairs.
        if "stripes" in recipe:
            extension = StripeFinetuning(**recipe["stripes"], **common)
        elif "universal" in recipe:
            del common["selection"]  # it has no fixed perturbation to select by
            extension = UniversalFinetuning(**recipe["universal"], **common, log=running.log.info)
        else:
            sups = [StereoPerturbation.load(path) for path in snakemake.input.sups]
            extension = AdversarialFinetuning(sups, **common)

        origin = origin_header(network, extension.original_share)
        history = train(snakemake, running, network, extension)

        # The weights record their pairs, so that a benchmark warns if it tests on them.
        trained_on = []
        for manifest in snakemake.input.training:
            trained_on += read_manifest(manifest)
        store(snakemake, network, history, tuning_header(network, trained_on) | origin)


if __name__ == "__main__":  # several processes import this file
    main()
