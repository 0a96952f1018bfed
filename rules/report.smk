# Rules for the benchmark, the HTML pages, the collected provenance, the shareable archive and the cost estimate.

from supcore.workflow.jobs.detours import left_out


# Benchmark one network as `supcore benchmark` does. row.json is its leaderboard entry. The rule runs only if the
# configuration key `benchmark` specifies a protocol, as in config/benchmark.yaml.
rule benchmark_network:
    input:
        stamped(
            training_manifest=manifest(config["sups"]["training"]),
            training_images=rendered_images(config["sups"]["training"]),
            manifest=lambda wc: manifest(reported(wc.dataset)),
            images=lambda wc: rendered_images(reported(wc.dataset)),
            weights="<shared>/weights/{network}/{weights}.safetensors",
        ),
    output:
        row="<results>/leaderboard/{dataset}/{network}/{weights}/row.json",
        provenance="<results>/leaderboard/{dataset}/{network}/{weights}/provenance.json",
    log:
        "<logs>/benchmark_network/{dataset}/{network}/{weights}.log",
    benchmark:
        "<benchmarks>/benchmark_network/{dataset}/{network}/{weights}.tsv"
    priority: after_transfer
    conda:
        "../envs/jobs.yaml"
    threads: NETWORK_CPUS
    resources:
        **NETWORK_JOB,
        runtime=lambda wc, attempt: 120 * attempt,
    params:
        result=kind("errors"),
        settings=lambda wc: settings(
            "device", "deterministic", "threads", "image_size", dataset=wc.dataset
        ),
        network=lambda wc: PLAN.built(wc.network, wc.weights),
        attacks=lambda wc: benchmark_attacks(PLAN, wc.network),
        versions=versions(
            "images", "networks", "attack", "evaluation", "benchmark", "rows"
        ),
        is_sequence=lambda wc: wc.dataset in sequence_datasets(PLAN),
        # The checkpoint saves the finished attacks, so that an interrupted job can resume.
        checkpoint=lambda wc: (
            f"{RESULTS}/checkpoints/benchmark_network/{wc.dataset}/{wc.network}/{wc.weights}.pt"
        ),
        unhashed=["checkpoint"],
    script:
        "../workflow_scripts/benchmark_network.py"


BENCHMARK_ROWS = files(
    "<results>/leaderboard/{dataset}/{network}/{weights}/row.json", benchmark_rows(PLAN)
)


# Rank the networks by robustness. The outputs are an HTML page and a JSON file, which `supcore leaderboard` can merge
# with others. The ranking uses the benchmark entries if the run computes them, and the transfer table otherwise.
rule leaderboard:
    input:
        stamped(
            rows=BENCHMARK_ROWS,
            transfer=[] if BENCHMARK_ROWS else "<results>/tables/transfer.csv",
        ),
    output:
        json="<results>/leaderboard.json",
        page=report(
            "<results>/leaderboard.html",
            caption="../report/leaderboard.rst",
            category="Overview",
            labels={"page": "leaderboard"},
        ),
    log:
        "<logs>/pages/leaderboard.log",
    benchmark:
        "<benchmarks>/pages/leaderboard.tsv"
    conda:
        "../envs/jobs.yaml"
    resources:
        **SMALL_JOB,
    params:
        versions=versions("figures"),
        mode=config["mode"],
        attacked=PLAN.names,
        miniatures=MINIATURES,
        caveat=Transfer._caveat(PLAN),
        stripes=PLAN.sources_made_by("stripes"),
        architectures={name: PLAN.architecture(name) for name in PLAN.networks},
        conditions=benchmark_conditions(PLAN),
        transfer=dict(STUDIES.by_name["transfer"].settings),
    script:
        "../workflow_scripts/leaderboard.py"


# Generate the overview page, which shows the ranking, the transfer table and a few figures. These include a SUP and the
# scene in FEATURED under that SUP. Both are omitted if FEATURED is empty, because no source attacks an evaluated network.
rule landing_page:
    input:
        stamped(
            # The per-image metrics, which determine the pairs to show.
            clean=files(
                "<results>/evaluations/{dataset}/{network}/{weights}/clean.csv",
                FEATURED,
            ),
            attacked=files(
                "<results>/evaluations/{dataset}/{network}/{weights}/perturbed.csv",
                FEATURED,
            ),
            # The figures of the pairs with the median and the largest error, and the preview of the SUP.
            scene=[
                f"<results>/figures/{scene_figures(scene)['median']}.png"
                for scene in FEATURED
            ],
            worst=[
                f"<results>/figures/{scene_figures(scene)['worst']}.png"
                for scene in FEATURED
            ],
            preview=files(
                "<shared>/sups/{source}/{weights}/{size}_eps{epsilon}/seed{seed}/preview.png",
                [PLAN.strongest_sup(scene["source"]) for scene in FEATURED],
            ),
            # The optimization curves. The page shows them only if at least one history has more than one row.
            histories=HISTORIES["sup_curves"].values(),
            curves=(
                ["<results>/figures/sup_curves.png"] if HISTORIES["sup_curves"] else []
            ),
            # The tables and figures that the page shows in every run.
            transfer="<results>/tables/transfer.csv",
            comparison="<results>/tables/paper_comparison.csv",
            claims="<results>/tables/claims.csv",
            heatmap="<results>/figures/transfer_heatmap_ground_truth.png",
            paper="<results>/figures/paper_summary.png",
            resists=expand("<results>/figures/{name}.png", name=RESISTING),
            # The errors under rig faults, and one figure per dataset.
            reads=expand("<results>/tables/{name}.csv", name=TOLERANCE_READS),
            rig=expand(
                "<results>/figures/{name}.png",
                name=STUDIES.figures.get("rig_tolerance", []),
            ),
        ),
    output:
        page=report(
            "<results>/index.html",
            caption="../report/landing_page.rst",
            category="Overview",
            labels={"page": "main results"},
        ),
        provenance="<results>/index.json",
    log:
        "<logs>/pages/landing_page.log",
    benchmark:
        "<benchmarks>/pages/landing_page.tsv"
    conda:
        "../envs/jobs.yaml"
    resources:
        **SMALL_JOB,
    params:
        result=kind("summary"),
        versions=versions("figures"),
        featured=[scene | PLAN.strongest_sup(scene["source"]) for scene in FEATURED],
        attacked=list(PLAN.names.items()),
        miniatures=MINIATURES,
        caveat=Transfer._caveat(PLAN),
        published=PUBLISHED,
        resists=list(RESISTING.values()),
        transfer=settings_of("transfer")[0],
        tolerance=settings_of(*TOLERANCE),
        study_reads=settings_of(*TOLERANCE_READS),
        tables=[f"tables/{name}.csv" for name in [*TABLES, "overlap"]]
        + [f"tables/{name}.tex" for name in STUDIES.by_name],
        figures=[f"figures/{name}.png" for name in LINKED_FIGURES],
        experiment=config.get("experiment"),
        mode=config["mode"],
        left_out=left_out(CALL.config_files),
    script:
        "../workflow_scripts/landing_page.py"


# The overview page of a run without SUPs, which shows the tables and figures of its studies.
if not PLAN.sources:
    # The short tables, which the page shows in full, and the tables that they are computed from.
    SHOWN, SHOWN_READS = TOLERANCE, TOLERANCE_READS
    if TABLES == ["transfer"]:
        SHOWN = SHOWN_READS = TABLES

    ruleorder: studies_page > landing_page

    rule studies_page:
        input:
            tables=expand("<results>/tables/{name}.md", name=TABLES),
            figures=expand("<results>/figures/{name}.png", name=FIGURES),
            reads=expand("<results>/tables/{name}.csv", name=SHOWN_READS),
            stamp=stamp(),
        output:
            page=report(
                "<results>/index.html",
                caption="../report/landing_page.rst",
                category="Overview",
                labels={"page": "main results"},
            ),
            provenance="<results>/index.json",
        log:
            "<logs>/pages/studies_page.log",
        benchmark:
            "<benchmarks>/pages/studies_page.tsv"
        conda:
            "../envs/jobs.yaml"
        resources:
            **SMALL_JOB,
        params:
            result=kind("summary"),
            versions=versions("figures"),
            attacked=list(PLAN.names.items()),
            miniatures=MINIATURES,
            published=PUBLISHED,
            shown=settings_of(*SHOWN),
            study_reads=settings_of(*SHOWN_READS),
            captions={
                study: {name: each.caption for name, each in figures.items()}
                for study, figures in STUDIES.figures.items()
                if study in TABLES and study != "transfer"
            },
            mode=config["mode"],
        script:
            "../workflow_scripts/studies_page.py"


# Collect the provenance records of all results in one file.
rule collect_provenance:
    input:
        stamped(records=provenance_files()),
    output:
        "<results>/provenance.json",
    log:
        "<logs>/tables/provenance.log",
    benchmark:
        "<benchmarks>/tables/provenance.tsv"
    conda:
        "../envs/jobs.yaml"
    resources:
        **SMALL_JOB,
    script:
        "../workflow_scripts/collect_provenance.py"


# On demand: pack the results into one archive for safekeeping or sharing. Stereo pairs and weights are not included.
rule bundle:
    input:
        stamped(results=[*EVERYTHING, *files(SUP, PLAN.all_sups), *provenance_files()]),
    output:
        "<results>/bundle.zip",
    log:
        "<logs>/pages/bundle.log",
    benchmark:
        "<benchmarks>/pages/bundle.tsv"
    conda:
        "../envs/jobs.yaml"
    resources:
        **SMALL_JOB,
    params:
        configuration=config,
    script:
        "../workflow_scripts/bundle.py"


localrules:
    store_results,


# On demand: save an experiment as a stored run in reference_results/. This copies its tables, and the small result
# files that later runs can reuse.
rule store_results:
    input:
        stamped(results=DEFAULT_RESULTS if EXPERIMENT else []),
    log:
        "<logs>/store_results.log",
    conda:
        "../envs/jobs.yaml"
    resources:
        **SMALL_JOB,
    params:
        places={"results": RESULTS, "shared": SHARED},
        unhashed=["places"],
    script:
        "../workflow_scripts/store_results.py"


# On demand: estimate the GPU hours that the configuration requires. The estimate does not depend on any result.
rule estimate_cost:
    input:
        stamped(),
    output:
        table="<results>/tables/cost.csv",
    log:
        "<logs>/tables/cost.log",
    benchmark:
        "<benchmarks>/tables/cost.tsv"
    conda:
        "../envs/jobs.yaml"
    resources:
        **SMALL_JOB,
    params:
        versions=versions("tables"),
        times=file_content("resources/step_times.csv"),
        config=config,
    script:
        "../workflow_scripts/estimate_cost.py"
