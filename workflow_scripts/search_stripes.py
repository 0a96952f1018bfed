"""Search for the stripe pattern that increases the error of one or more networks most, without gradients."""

from pathlib import Path

import pandas as pd

from supcore.attack.options import SCENE_BUDGETS
from supcore.attack.stripe.resumable_search import search_plain_stripes, search_scene_stripes, search_stripes
from supcore.evaluation.sup_names import tile_size
from supcore.perturbation import StereoPerturbation
from supcore.utils.files import atomic_path
from supcore.utils.runtime.progress import StepProgress
from supcore.utils.runtime.seeding import derived_seed
from supcore.workflow.jobs.device import prepare_device
from supcore.workflow.jobs.job import job, job_identity
from supcore.workflow.jobs.networks import load_network
from supcore.workflow.jobs.pairs import load_pairs

with job(snakemake) as running:
    params = snakemake.params
    source = snakemake.wildcards.source
    size = snakemake.wildcards.size
    epsilon = snakemake.wildcards.epsilon
    seed = snakemake.wildcards.seed
    predictions = params.attack["stripes"]
    name = f"stripes on {source}, {size}, epsilon {epsilon}"

    # Load the networks to attack and the pairs to search on.
    device = prepare_device(snakemake, running)
    networks = []
    for description, weights in zip(params.networks, snakemake.input.weights, strict=True):
        networks.append(load_network(description, weights, device))
    pairs = load_pairs(snakemake)

    # Run the search, which uses only a few of the pairs.
    image_size = tuple(params.settings["image_size"])
    sup = StereoPerturbation(tile_size(size, image_size), image_size, float(epsilon))
    search_seed = derived_seed(params.settings["seed"], "stripes", source, size, epsilon, seed)
    crop_size = params.attack.get("crop_size")
    resuming = {"checkpoint": params.checkpoint, "identity": job_identity(snakemake)}
    if predictions != "quick":
        total = SCENE_BUDGETS.get(predictions, predictions)
        is_fresh = not Path(params.checkpoint).exists()
        resuming["progress"] = StepProgress(total, name, running.log.info, unit="prediction", is_fresh=is_fresh)
    if predictions in SCENE_BUDGETS:
        sup, found = search_scene_stripes(
            networks, pairs, sup.epsilon, search_seed, wide=predictions == "wide", **resuming
        )
        row = {"search_error": found["scene_stripes"]["search_error"]}
        kind = "follow the scene" if found["scene_stripes"]["follows_scene"] else "have a constant disparity"
        result = f"the strongest stripes {kind}"
    elif predictions == "quick":
        found = search_plain_stripes(networks, sup, pairs, search_seed, crop_size=crop_size, **resuming)
        row = {"d1_clean": found["d1_clean"]}
        result = f"D1 {found['d1_clean']:.1f} % against the clean prediction of the searched pairs"
    else:
        found = search_stripes(networks, sup, pairs, predictions, search_seed, crop_size=crop_size, **resuming)
        row = {"search_error": found["search_error"]}
        result = f"an error of {found['search_error']:.1f} % on the searched pairs"

    # Save the SUP and the result of the search.
    running.log.info("result: %s", result)
    sup.to("cpu").save(snakemake.output.sup, {"source": source, "weights": snakemake.wildcards.weights})
    with atomic_path(snakemake.output.history) as temporary:
        pd.DataFrame([{"step": found["predictions"], **row}]).to_csv(temporary, index=False, float_format="%.8g")
