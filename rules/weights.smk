# Rules that provide network weights. Weights are read from a local file, downloaded, trained, fine-tuned or left
# untrained. Each case has its own rule, and all of them write the same safetensors format.


# Convert a local weights file (the key `bundled`), which either ships with the library or belongs to the user.
rule bundled_weights:
    input:
        stamped(),
    output:
        weights="<shared>/weights/{network}/{weights}.safetensors",
        provenance="<shared>/weights/{network}/{weights}.json",
    log:
        "<logs>/weights/{network}/{weights}.log",
    benchmark:
        "<benchmarks>/weights/{network}/{weights}.tsv"
    wildcard_constraints:
        weights=weights_of_kind("bundled"),
    conda:
        "../envs/jobs.yaml"
    resources:
        **SMALL_JOB,
    params:
        result=kind("user's weights"),
        versions=versions("networks"),
        network=lambda wc: PLAN.built(wc.network, wc.weights),
        places=lambda wc: {
            "file": weights_entry(wc)["bundled"],
            "image_unit": IMAGE_UNIT,
        },
        content=lambda wc: file_content(weights_entry(wc)["bundled"]),
        reading=reading_options,
        unhashed=["places"],
    script:
        "../workflow_scripts/convert_weights.py"


localrules:
    download_weights,
    download_pretrained,
    retrain_demo_weights,


# Download a pretrained checkpoint in its original format.
rule download_weights:
    input:
        stamped(),
    output:
        "<shared>/downloads/{network}/{weights}.checkpoint",
    log:
        "<logs>/download/{network}/{weights}.log",
    benchmark:
        "<benchmarks>/download/{network}/{weights}.tsv"
    wildcard_constraints:
        weights=weights_of_kind("registry", "hub"),
    priority: DOWNLOAD_PRIORITY
    conda:
        "../envs/jobs.yaml"
    resources:
        **SMALL_JOB,
    params:
        result=kind("downloaded weights"),
        # The download is repeated if the registry entry changes, or if a local file that the entry refers to changes.
        content=lambda wc: released_weights_entry(wc).plain(),
        own_content=own_checkpoint,
        places=lambda wc: {
            "sha256": released_weights_entry(wc).sha256,
            "registry": config["weights_registry"],
            "network": PLAN.built(wc.network, wc.weights),
            "entry": PLAN.released_name(wc.network, wc.weights),
            "downloads": config["downloads"],
        },
        unhashed=["places"],
    script:
        "../workflow_scripts/download_weights.py"


# Download the pretrained checkpoint for fine-tuned weights that are distributed as a difference from it. The file is
# called pretrained.checkpoint, so that users do not mistake it for the fine-tuned weights.
use rule download_weights as download_pretrained with:
    input:
        stamped(),
    output:
        "<shared>/downloads/{network}/{weights}/pretrained.checkpoint",


# Convert a downloaded checkpoint to this workflow's format.
rule released_weights:
    input:
        stamped(checkpoint=downloaded_checkpoint),
    output:
        weights="<shared>/weights/{network}/{weights}.safetensors",
        provenance="<shared>/weights/{network}/{weights}.json",
    log:
        "<logs>/weights/{network}/{weights}.log",
    benchmark:
        "<benchmarks>/weights/{network}/{weights}.tsv"
    wildcard_constraints:
        weights=weights_of_kind("registry", "hub"),
    conda:
        "../envs/jobs.yaml"
    resources:
        **SMALL_JOB,
    params:
        result=kind("converted weights"),
        versions=versions("networks"),
        network=lambda wc: PLAN.built(wc.network, wc.weights),
        parameters=lambda wc: released_weights_entry(wc).parameters,
        difference=weights_difference,
        places={"image_unit": IMAGE_UNIT},
        unhashed=["places"],
    script:
        "../workflow_scripts/convert_weights.py"


# Train a network with a recipe from the configuration section `training`.
rule train_stereo:
    input:
        stamped(
            training=training_manifests,
            validation=validation_manifests,
            images=training_images,
            start=starting_weights,
            teacher=lambda wc: weights_in_recipe(wc, "teacher"),
            features=lambda wc: weights_in_recipe(wc, "features"),
        ),
    output:
        weights="<shared>/weights/{network}/{weights}.safetensors",
        history="<shared>/weights/{network}/{weights}.csv",
        provenance="<shared>/weights/{network}/{weights}.json",
    log:
        "<logs>/train_stereo/{network}/{weights}.log",
    benchmark:
        "<benchmarks>/train_stereo/{network}/{weights}.tsv"
    wildcard_constraints:
        weights=weights_of_kind("train"),
    conda:
        "../envs/jobs.yaml"
    threads: lambda wc: recipe(wc)["processes"] * (config["threads"] + config["workers"])
    resources:
        gpu=lambda wc: GPUS * recipe(wc)["processes"],
        attempt=attempt_number,
        nodes=1,
        mem_mb=lambda wc, attempt: 8000 * recipe(wc)["processes"] * attempt,
        runtime=4320,
    params:
        result=kind("training"),
        settings=settings("device", "deterministic", "threads", "seed"),
        network=lambda wc: PLAN.built(wc.network, wc.weights, trains=True),
        training=training_recipe,
        versions=versions("images", "networks", "training"),
        checkpoint_every=lambda wc: recipe(wc)["checkpoint_every"],
        checkpoint=lambda wc: f"{SHARED}/checkpoints/train_stereo/{wc.network}/{wc.weights}.pt",
        unhashed=["checkpoint_every", "checkpoint"],
    script:
        "../workflow_scripts/train_stereo.py"


# Fine-tune a network with a recipe from the section `finetuning`, on clean pairs and on pairs with SUPs or stripes.
rule finetune_stereo:
    input:
        stamped(
            training=training_manifests,
            validation=validation_manifests,
            images=training_images,
            start=starting_weights,
            teacher=lambda wc: weights_in_recipe(wc, "teacher"),
            sups=finetuning_sups,
        ),
    output:
        weights="<shared>/weights/{network}/{weights}.safetensors",
        history="<shared>/weights/{network}/{weights}.csv",
        provenance="<shared>/weights/{network}/{weights}.json",
    log:
        "<logs>/finetune_stereo/{network}/{weights}.log",
    benchmark:
        "<benchmarks>/finetune_stereo/{network}/{weights}.tsv"
    wildcard_constraints:
        weights=weights_of_kind("finetune"),
    conda:
        "../envs/jobs.yaml"
    threads: lambda wc: recipe(wc)["processes"] * (config["threads"] + config["workers"])
    resources:
        gpu=lambda wc: GPUS * recipe(wc)["processes"],
        attempt=attempt_number,
        nodes=1,
        mem_mb=lambda wc, attempt: 8000 * recipe(wc)["processes"] * attempt,
        runtime=1440,
    params:
        result=kind("training"),
        settings=lambda wc: settings(
            "device",
            "deterministic",
            "threads",
            "seed",
            "image_size",
            dataset=recipe(wc)["validation"]["dataset"],
        ),
        network=lambda wc: PLAN.built(wc.network, wc.weights, trains=True),
        training=training_recipe,
        versions=versions("images", "networks", "training"),
        checkpoint_every=lambda wc: recipe(wc)["checkpoint_every"],
        checkpoint=lambda wc: f"{SHARED}/checkpoints/finetune_stereo/{wc.network}/{wc.weights}.pt",
        command=lambda wc, output: command_for(CALL, output.weights),
        unhashed=["checkpoint_every", "checkpoint", "command"],
    script:
        "../workflow_scripts/finetune_stereo.py"


# On demand, for developers: train the demo's weights, and copy them to resources/demo_weights.
rule retrain_demo_weights:
    input:
        expand(
            "<shared>/weights/{network}/trained.safetensors",
            network=PLAN.networks,
        ),
    log:
        "<logs>/retrain_demo_weights.log",
    conda:
        "../envs/jobs.yaml"
    resources:
        **SMALL_JOB,
    params:
        folder="resources/demo_weights",
    script:
        "../workflow_scripts/bundle_weights.py"


# Save the initial weights of a network. For a method without parameters, the file contains no tensors.
rule untrained_weights:
    input:
        stamped(),
    output:
        weights="<shared>/weights/{network}/{weights}.safetensors",
        provenance="<shared>/weights/{network}/{weights}.json",
    log:
        "<logs>/weights/{network}/{weights}.log",
    benchmark:
        "<benchmarks>/weights/{network}/{weights}.tsv"
    wildcard_constraints:
        weights=weights_of_kind("untrained"),
    conda:
        "../envs/jobs.yaml"
    resources:
        **SMALL_JOB,
    params:
        result=kind("converted weights"),
        versions=versions("networks"),
        seed=config["seed"],
        network=lambda wc: PLAN.built(wc.network, wc.weights),
        places={"image_unit": IMAGE_UNIT},
        unhashed=["places"],
    script:
        "../workflow_scripts/untrained_weights.py"


# GPU variants of three rules above, for user-defined networks, whose construction and auto-detection run on a GPU.
# Separate rule names let a cluster profile set GPU options for these jobs only. Such options would keep the CPU jobs
# from starting.
use rule bundled_weights as gpu_bundled_weights with:
    wildcard_constraints:
        network=one_of(GPU_MODULES),
        weights=weights_of_kind("bundled"),
    resources:
        gpu=1,
        mem_mb=lambda wc, attempt: 8000 * attempt,


use rule released_weights as gpu_released_weights with:
    wildcard_constraints:
        network=one_of(GPU_MODULES),
        weights=weights_of_kind("registry", "hub"),
    resources:
        gpu=1,
        mem_mb=lambda wc, attempt: 8000 * attempt,


use rule untrained_weights as gpu_untrained_weights with:
    wildcard_constraints:
        network=one_of(GPU_MODULES),
        weights=weights_of_kind("untrained"),
    resources:
        gpu=1,
        mem_mb=lambda wc, attempt: 8000 * attempt,


ruleorder: gpu_bundled_weights > bundled_weights
ruleorder: gpu_released_weights > released_weights
ruleorder: gpu_untrained_weights > untrained_weights
