"""Optimize one SUP on one network, or on several networks at once."""

import math
from pathlib import Path

import pandas as pd

from supcore.attack.options import Goal, SupOptions
from supcore.attack.sup.optimization import choice_note, optimize_sup
from supcore.attack.sup.snapshots import save_snapshots
from supcore.errors import SupError
from supcore.evaluation.sup_names import tile_size
from supcore.perturbation import StereoPerturbation
from supcore.utils.files import atomic_path, sha256
from supcore.utils.runtime.progress import StepProgress
from supcore.utils.runtime.seeding import derived_seed
from supcore.workflow.jobs.clean_predictions import stored_predictions
from supcore.workflow.jobs.device import prepare_device
from supcore.workflow.jobs.growing_sup import growing_sup
from supcore.workflow.jobs.job import job, job_identity
from supcore.workflow.jobs.networks import load_network
from supcore.workflow.jobs.pairs import read_pairs


def validation_note(row):
    """Format a history row for the log. supcore/workflow/launch/console.py parses the errors in this text."""
    note = f"loss {row['loss']:.4f}, clipped {100 * row['clipped_fraction']:.1f} %, D1 "
    if not math.isnan(row["d1_ground_truth"]):
        note += f"vs ground truth {row['d1_ground_truth']:.2f} %, "
    note += f"vs clean {row['d1_clean']:.2f} %"
    if "target_success" in row:
        note += f", within 3 px of the target {row['target_success']:.2f} %"
    return note


def kept_note(history, step, options):
    """Describe the step that was selected from the history, and its validation result."""
    if options.target is not None:
        column, text = "target_success", "{:.1f} % on target"
    elif math.isnan(history[-1]["d1_ground_truth"]):
        column, text = "d1_clean", "D1 {:.1f} % against the clean prediction"
    else:
        column, text = "d1_ground_truth", "D1 {:.1f} %"
    kept = max((row for row in history if row["step"] == step), key=lambda row: row[column])  # candidates share step 0
    return f"kept step {kept['step']} of {history[-1]['step']} ({options.selection}), {text.format(kept[column])}"


with job(snakemake) as running:
    files = snakemake.input
    params = snakemake.params
    config = snakemake.config
    source = snakemake.wildcards.source
    size = snakemake.wildcards.size
    epsilon = snakemake.wildcards.epsilon
    seed = snakemake.wildcards.seed
    name = f"SUP on {source}, {size}, epsilon {epsilon}"

    # Finished SUPs with this setting are reused without reaching this point.
    if params.attack.get("second_start"):
        raise SupError(
            f"config key sups.second_start: only supcore 0.13.0 can optimize or finish the {name}; use that release, "
            "or replace the key with step_rule: multistart, which optimizes all SUPs again"
        )

    # Load the networks to attack.
    device = prepare_device(snakemake, running)
    networks = []
    for description, weights in zip(params.networks, files.weights, strict=True):
        networks.append(load_network(description, weights, device))

    # Read the training and validation pairs.
    image_size = tuple(params.settings["image_size"])
    training = read_pairs(files.training_manifest, image_size, config, often=True)
    validation = read_pairs(files.validation_manifest, image_size, config, often=True)
    clean_predictions = stored_predictions(snakemake, training, device)

    # Build the attack options. Only targeted SUPs have a target; other SUPs move away from the clean prediction.
    attack = dict(params.attack)
    # The params contain `checkpoint_every` only if that option affects the result.
    attack.pop("checkpoint_every", None)
    target = attack.pop("target", None)
    options = SupOptions(
        **attack,
        checkpoint_every=params.checkpoint_every,
        breadth=params.settings.get("breadth"),
        target=Goal.of(target),
        seed=derived_seed(params.settings["seed"], "sup", source, size, epsilon, seed),
        workers=config["workers"],
    )

    # Initialize the SUP with zeros, or with a finished SUP of another epsilon.
    sup = StereoPerturbation(tile_size(size, image_size), image_size, float(epsilon))
    identity = job_identity(snakemake)
    earlier_steps = 0
    if files.start:
        start = StereoPerturbation.load(files.start)
        sup.left = start.left
        sup.right = start.right
        sup._header = start._header  # the new SUP has also seen the pairs of this one
        earlier_steps = start.train_step or 0
        identity["start"] = sha256(files.start)

    # Load the finished SUPs of other sources, each under the name of its source and its size.
    candidates = {}
    for path in map(Path, files.candidates):
        candidates[f"{path.parts[-5]}, {path.parts[-3].rpartition('_eps')[0]}"] = StereoPerturbation.load(path)

    # Run the optimization, which calls `report` after every step with the latest history row.
    step_count = options.length(len(training))
    progress = StepProgress(step_count, name, running.log.info, seconds=20)

    def report(step, latest_row):
        was_validated = latest_row.get("step") == step
        note = validation_note(latest_row) if was_validated else ""
        progress(step, note, stage=options.stage(step))

    result = optimize_sup(
        networks,
        sup,
        training,
        validation,
        options,
        checkpoint=params.checkpoint,
        clean=clean_predictions or None,
        identity=identity,
        progress=report,
        candidates=candidates,
        earlier=growing_sup(running),
    )

    missing_snapshots = sorted(set(options.snapshot_steps) - set(result.snapshots))
    if missing_snapshots:
        steps = ", ".join(str(step) for step in missing_snapshots)
        running.warn(
            f"{name}: its optimization ended after step {max(result.snapshots)}, so there are no snapshots of steps "
            f"{steps}"
        )

    # Save the SUP, its snapshots and its history.
    note = kept_note(result.history, sup.train_step, options)
    sup.train_step = (sup.train_step or 0) + earlier_steps
    # Tables read these entries even if the SUP is deleted.
    for key in ("convergence", "effort", "breadth"):
        if key in result.header:
            running.settings[key] = result.header[key]
    running.keeps_checkpoint = result.header.get("convergence") == "growing"  # a higher limit extends the attack
    if result.header:
        note = f"{note}; {choice_note(result.header)}"
    running.log.info("result: %s", note)
    header = {"source": source, "weights": snakemake.wildcards.weights}
    if target:
        header["target"] = target
    sup.to("cpu").save(snakemake.output.sup, header)
    save_snapshots(snakemake.output.snapshots, result.snapshots)
    with atomic_path(snakemake.output.history) as temporary:
        pd.DataFrame(result.history).to_csv(temporary, index=False, float_format="%.8g")
