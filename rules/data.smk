# Rules that render, download or index stereo pairs. Each split of a dataset is described by a manifest, a CSV file that
# lists its pairs.


# Render one split of a synthetic dataset, such as the street scenes.
rule render_scenes:
    input:
        stamped(),
    output:
        manifest="<shared>/manifests/{dataset}/{split}.csv",
        provenance="<shared>/manifests/{dataset}/{split}.json",
        images=directory("<shared>/data/{dataset}/{split}"),
    log:
        "<logs>/render_scenes/{dataset}/{split}.log",
    benchmark:
        "<benchmarks>/render_scenes/{dataset}/{split}.tsv"
    wildcard_constraints:
        dataset=one_of(PLAN.datasets("synthetic")),
    conda:
        "../envs/jobs.yaml"
    resources:
        mem_mb=lambda wc, attempt: 2000 * attempt,
        runtime=lambda wc, attempt: 60 * attempt,
    params:
        result=kind("rendered pairs"),
        versions=versions("images"),
        kind=lambda wc: config["datasets"][wc.dataset].get("scene"),
        split=lambda wc: in_order(rendered_split(wc)),
        seed=config["seed"],
        # This job saves no checkpoint. The path only locates a lock, which keeps concurrent runs from writing the same
        # images.
        checkpoint=lambda wc: f"{SHARED}/checkpoints/render_scenes/{wc.dataset}/{wc.split}.pt",
        unhashed=["checkpoint"],
    script:
        "../workflow_scripts/render_scenes.py"


# Export the Motorcycle pair that ships with scikit-image.
rule export_motorcycle:
    input:
        stamped(),
    output:
        manifest="<shared>/manifests/{dataset}/{split}.csv",
        provenance="<shared>/manifests/{dataset}/{split}.json",
        images=directory("<shared>/data/{dataset}/{split}"),
    log:
        "<logs>/export_motorcycle/{dataset}/{split}.log",
    benchmark:
        "<benchmarks>/export_motorcycle/{dataset}/{split}.tsv"
    wildcard_constraints:
        dataset=one_of(PLAN.datasets("motorcycle")),
    conda:
        "../envs/jobs.yaml"
    resources:
        **SMALL_JOB,
    params:
        result=kind("rendered pairs"),
        versions=versions("images"),
        # This job saves no checkpoint. The path only locates a lock, which keeps concurrent runs from writing the same
        # images.
        checkpoint=lambda wc: f"{SHARED}/checkpoints/export_motorcycle/{wc.dataset}/{wc.split}.pt",
        unhashed=["checkpoint"],
    script:
        "../workflow_scripts/export_motorcycle.py"


localrules:
    export_oak_d,
    download_dataset,
    download_class_maps,


# Download the package stereodemo, and export its real images from an OAK-D camera.
rule export_oak_d:
    input:
        stamped(),
    output:
        manifest="<shared>/manifests/{dataset}/{split}.csv",
        provenance="<shared>/manifests/{dataset}/{split}.json",
        images=directory("<shared>/data/{dataset}/{split}"),
    log:
        "<logs>/export_oak_d/{dataset}/{split}.log",
    benchmark:
        "<benchmarks>/export_oak_d/{dataset}/{split}.tsv"
    wildcard_constraints:
        dataset=one_of(PLAN.datasets("oak_d")),
    priority: DOWNLOAD_PRIORITY
    conda:
        "../envs/jobs.yaml"
    resources:
        **SMALL_JOB,
    params:
        result=kind("downloaded pairs"),
        versions=versions("images"),
        frames=lambda wc: config["datasets"][wc.dataset]["splits"][wc.split],
        places={"registry": config["weights_registry"]},
        # This job saves no checkpoint. The path only locates a lock, which keeps concurrent runs from writing the same
        # images.
        checkpoint=lambda wc: f"{SHARED}/checkpoints/export_oak_d/{wc.dataset}/{wc.split}.pt",
        unhashed=["places", "checkpoint"],
    script:
        "../workflow_scripts/export_oak_d.py"


# Obtain a dataset that requires no registration, from its publisher or from the user's archives. The dataset is
# unpacked into the downloads folder. That folder is not declared as an output, because other runs share it and the user
# may have put a copy there.
rule download_dataset:
    input:
        stamped(),
    output:
        record="<shared>/downloads/datasets/{dataset}.json",
    log:
        "<logs>/download/datasets/{dataset}.log",
    benchmark:
        "<benchmarks>/download/datasets/{dataset}.tsv"
    wildcard_constraints:
        dataset=one_of(PLAN.fetched_datasets),
    priority: DOWNLOAD_PRIORITY
    conda:
        "../envs/jobs.yaml"
    resources:
        **SMALL_JOB,
    params:
        result=kind("downloaded data set"),
        layout=lambda wc: config["datasets"][wc.dataset]["layout"],
        places=lambda wc: {
            "root": PLAN.named_root(wc.dataset),
            "folder": PLAN.dataset_entry(wc.dataset)["root"],
            "registry": config["weights_registry"],
            "downloads": config["downloads"],
        },
        unhashed=["places"],
    script:
        "../workflow_scripts/download_dataset.py"


# Write the manifest of a dataset on disk. The images are not copied.
rule index_dataset:
    input:
        stamped(
            unpacked=unpacked_dataset,
            class_maps=class_maps,
        ),
    output:
        manifest="<shared>/manifests/{dataset}/{split}.csv",
        provenance="<shared>/manifests/{dataset}/{split}.json",
    log:
        "<logs>/index_dataset/{dataset}/{split}.log",
    benchmark:
        "<benchmarks>/index_dataset/{dataset}/{split}.tsv"
    wildcard_constraints:
        dataset=one_of(PLAN.datasets_on_disk),
    conda:
        "../envs/jobs.yaml"
    resources:
        mem_mb=lambda wc, attempt: 2000 * attempt,
        runtime=lambda wc, attempt: 60 * attempt,
    params:
        result=kind("listed pairs"),
        versions=versions("images"),
        # The fingerprint contains the contents of the pairs that these two params select, instead of the params
        # themselves. Moving a dataset therefore invalidates no results.
        entry=lambda wc: PLAN.dataset_entry(wc.dataset),
        layout_options=lambda wc: PLAN.layout_options(wc.dataset),
        realigned_at=lambda wc: PLAN.realigned_at(wc.dataset),
        is_fetched=lambda wc: wc.dataset in PLAN.fetched_datasets,
        unhashed=["is_fetched"],
    script:
        "../workflow_scripts/index_dataset.py"


# Download the SUP authors' semantic class maps for KITTI 2015.
rule download_class_maps:
    input:
        stamped(),
    output:
        directory(PLAN.class_maps),
    log:
        "<logs>/download/class_maps.log",
    benchmark:
        "<benchmarks>/download/class_maps.tsv"
    priority: DOWNLOAD_PRIORITY
    conda:
        "../envs/jobs.yaml"
    resources:
        **SMALL_JOB,
    params:
        result=kind("downloaded class maps"),
        places={"registry": config["weights_registry"], "datasets": WITH_CLASS_MAPS},
        unhashed=["places"],
    script:
        "../workflow_scripts/download_class_maps.py"
