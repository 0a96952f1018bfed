"""Draw the effect of each source's strongest SUP on two scenes: those with the median and the largest error."""

from supcore.evaluation.display_names import display_name
from supcore.networks.passes import Passes
from supcore.perturbation import StereoPerturbation
from supcore.reporting.plots.pictures import qualitative_panel, scene_name
from supcore.reporting.plots.style import save_figure
from supcore.reporting.tabular.selection import chosen_scenes
from supcore.reporting.tabular.stored_tables import read_records
from supcore.workflow.jobs.device import prepare_device
from supcore.workflow.jobs.job import job
from supcore.workflow.jobs.networks import load_network
from supcore.workflow.jobs.pairs import read_pairs


def draw_scene(network, pairs, sup, image, title):
    """Draw the figure for one pair of the reported split, without and with the SUP."""
    pair = pairs[image]
    left, right = pair.views(network.device)
    perturbed_left, perturbed_right = sup(left, right)
    passes = Passes.of(network)
    height, width = left.shape[-2:]
    return qualitative_panel(
        left[0].cpu().numpy(),
        perturbed_left[0].cpu().numpy(),
        sup.tiled(sup.left, height, width).numpy(),
        passes.predict(left, right)[0, 0].cpu().numpy(),
        passes.predict(perturbed_left, perturbed_right)[0, 0].cpu().numpy(),
        pair.disparity[0].numpy(),
        title,
    )


with job(snakemake) as running:
    device = prepare_device(snakemake, running)
    files = snakemake.input
    params = snakemake.params
    pictures = []

    # For each dataset and source, load the network, the pairs and the source's strongest SUP.
    for number, attack in enumerate(params.scenes):
        network = load_network(params.networks[number], files.weights[number], device)
        pairs = read_pairs(files.manifests[number], tuple(params.image_sizes[number]), snakemake.config)
        sup = StereoPerturbation.load(files.sups[number])

        # Select the scenes with the median and the largest error. Their two figures are consecutive in the outputs.
        clean_records = read_records([files.clean[number]])
        attacked_records = read_records([files.attacked[number]])
        scenes = chosen_scenes(clean_records, attacked_records, attack)
        first_figure = 2 * number
        for place, (rank, scene) in enumerate(scenes.items(), start=first_figure):
            name = scene_name([sample.left for sample in pairs.samples], scene.image).replace("$", r"\$")
            subject = f"{display_name(attack['network'])} on {display_name(attack['dataset'])}"
            title = f"{subject}, {rank} scene: {scene.describe(name)}"
            figure = draw_scene(network, pairs, sup, scene.image, title)
            pdf = snakemake.output.pdf[place]
            png = snakemake.output.png[place]
            save_figure(figure, [pdf, png])
            running.log.info("%s: %s", png, scene.describe())
            pictures.append({"picture": png, **vars(scene)})

    running.settings["scenes"] = pictures
