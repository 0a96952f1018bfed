"""Search for the stripe pattern that increases the error of one or more networks most, without gradients."""

from pathlib import Path

import pandas as pd

from supcore.attack.options import SCENE_BUDGETS, STRIPE_ROUNDS
from supcore.attack.search_utils import evenly_spaced
from supcore.attack.stripe.plain_stripes import draw_pattern
from supcore.attack.stripe.resumable_search import (
    PlainStripeSearch,
    search_scene_stripes,
    search_stripes,
    searched_pairs,
    stripes_history,
)
from supcore.attack.sup.seen_pairs import finish_sup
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
    identity = job_identity(snakemake)
    is_fresh = not Path(params.checkpoint).exists()
    if predictions == "quick":
        indices = evenly_spaced(range(len(pairs)), 1 + len(STRIPE_ROUNDS))
        search = PlainStripeSearch(networks, sup, pairs, indices, search_seed, crop_size)
        pattern, error, trials = search.run_with_checkpoint(params.checkpoint, identity)
        sup.left, sup.right = draw_pattern(pattern, sup.size, sup.epsilon)
        sup.train_step = 0
        finish_sup(sup, {"pattern": pattern, "predictions": trials}, (pairs, indices))
        history = [{"step": trials, "d1_clean": error}]
    elif predictions in SCENE_BUDGETS:
        progress = StepProgress(
            SCENE_BUDGETS[predictions], name, running.log.info, unit="prediction", is_fresh=is_fresh
        )
        sup, found = search_scene_stripes(
            networks,
            pairs,
            sup.epsilon,
            search_seed,
            checkpoint=params.checkpoint,
            identity=identity,
            progress=progress,
            wide=predictions == "wide",
        )
        history = [{"step": found["predictions"], "search_error": found["scene_stripes"]["search_error"]}]
    else:
        indices = searched_pairs(len(pairs))
        progress = StepProgress(predictions, name, running.log.info, interval=len(indices), is_fresh=is_fresh)
        finished_search = search_stripes(
            networks,
            sup,
            pairs,
            predictions,
            search_seed,
            checkpoint=params.checkpoint,
            identity=identity,
            progress=progress,
            crop_size=crop_size,
        )
        history = stripes_history(finished_search)

    # Save the SUP and the search history.
    if predictions in SCENE_BUDGETS:
        kind = "follow the scene" if found["scene_stripes"]["follows_scene"] else "have a constant disparity"
        running.log.info("result: the strongest stripes %s", kind)
    else:
        error = history[-1]["d1_clean"]
        running.log.info("result: D1 %.1f %% against the clean prediction of the searched pairs", error)
    sup.to("cpu").save(snakemake.output.sup, {"source": source, "weights": snakemake.wildcards.weights})
    with atomic_path(snakemake.output.history) as temporary:
        pd.DataFrame(history).to_csv(temporary, index=False, float_format="%.8g")
