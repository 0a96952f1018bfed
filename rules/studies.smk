# Rules for the tables and figures of the studies, and for the comparison with the paper. PLAN, STUDIES and the helper
# functions are defined in common.smk.
#
# The params `versions` and `own_code` exist only to enter the fingerprint, so that code changes rerun a job. `versions`
# lists stage versions, which a maintainer raises when a code change alters results. `own_code` lists hashes of the
# user's code.

# USED_PAIRS maps each role, such as "optimizing SUPs", to the split that is used for it. REPORTED_PAIRS lists the
# splits on which results are reported, and TRANSFER_PAIRS lists those in the transfer table.
USED_PAIRS = used_pairs(PLAN)
REPORTED_PAIRS = reported_pairs(PLAN)
TRANSFER_PAIRS = reported_pairs(PLAN, PLAN.transfer_datasets)

# Finished SUPs that are read from local files. Their headers may record the pairs on which they were optimized.
LOCAL_SUPS = []
for source_name in PLAN.sources_made_by("release"):
    if PLAN.registry.collection(PLAN.source(source_name).released).path:
        LOCAL_SUPS += PLAN.sups(source_name)
LOCAL_SUP_FILES = files(
    "<shared>/downloads/sups/{source}/{size}_eps{epsilon}.pth", LOCAL_SUPS
)

# If some datasets are used only by studies, the transfer table gets a separate overlap check. It then does not have to
# wait for those datasets, which may need downloads such as class maps.
TRANSFER_OVERLAP = "<results>/tables/overlap.csv"
if TRANSFER_PAIRS != REPORTED_PAIRS:
    TRANSFER_OVERLAP = "<results>/tables/transfer_overlap.csv"


# Check for data leakage: find reported frames that were also used to optimize or select SUPs, or to train networks.
rule find_overlap:
    input:
        stamped(
            roles=[manifest(split) for split in splits(USED_PAIRS.values())],
            reported=[manifest(split) for split in splits(REPORTED_PAIRS)],
            images=images_of(splits([*USED_PAIRS.values(), *REPORTED_PAIRS])),
            sups=LOCAL_SUP_FILES,
        ),
    output:
        table=report(
            "<results>/tables/overlap.csv",
            caption="../report/overlap.rst",
            category="Run",
            labels={"shown": "frames seen before"},
        ),
    log:
        "<logs>/tables/overlap.log",
    benchmark:
        "<benchmarks>/tables/overlap.tsv"
    conda:
        "../envs/jobs.yaml"
    resources:
        mem_mb=lambda wc, attempt: 2000 * attempt,
        runtime=lambda wc, attempt: 60 * attempt,
    params:
        result=kind("view of pairs"),
        versions=versions("overlap"),
        roles=list(USED_PAIRS),
        reported=REPORTED_PAIRS,
        stated=stated_overlaps(PLAN) + fallback_overlaps(PLAN),
        sources=[sup["source"] for sup in LOCAL_SUPS],
    script:
        "../workflow_scripts/find_overlap.py"


use rule find_overlap as find_transfer_overlap with:
    input:
        stamped(
            roles=[manifest(split) for split in splits(USED_PAIRS.values())],
            reported=[manifest(split) for split in splits(TRANSFER_PAIRS)],
            images=images_of(splits([*USED_PAIRS.values(), *TRANSFER_PAIRS])),
            sups=LOCAL_SUP_FILES,
        ),
    output:
        table="<results>/tables/transfer_overlap.csv",
    log:
        "<logs>/tables/transfer_overlap.log",
    benchmark:
        "<benchmarks>/tables/transfer_overlap.tsv"
    params:
        result=kind("view of pairs"),
        versions=versions("overlap"),
        roles=list(USED_PAIRS),
        reported=TRANSFER_PAIRS,
        stated=stated_overlaps(PLAN, PLAN.transfer_datasets)
        + fallback_overlaps(PLAN, PLAN.transfer_datasets),
        sources=[sup["source"] for sup in LOCAL_SUPS],


# Compute the table of one study. The main one is transfer.csv, which lists every network under every SUP.
# ranking.csv condenses it to one row per network.
rule study_table:
    input:
        stamped(
            records=study_records,
            reads=lambda wc: expand(
                "<results>/tables/{name}.csv", name=STUDIES.by_name[wc.study].reads
            ),
            overlap=lambda wc: [TRANSFER_OVERLAP] if wc.study == "transfer" else [],
        ),
    output:
        table="<results>/tables/{study}.csv",
        markdown=report(
            "<results>/tables/{study}.md",
            caption="../report/table.rst",
            category=lambda wc: STUDIES.by_name[wc.study].category,
            labels=lambda wc: (
                dict(STUDIES.by_name[wc.study].table_labels)
                or {"study": wc.study, "shown": "table"}
            ),
        ),
        latex="<results>/tables/{study}.tex",
        provenance="<results>/tables/{study}.json",
    log:
        "<logs>/tables/{study}.log",
    benchmark:
        "<benchmarks>/tables/{study}.tsv"
    wildcard_constraints:
        study=one_of(STUDIES.by_name),
    priority: 1  # run before the figures, which take longer
    conda:
        "../envs/jobs.yaml"
    resources:
        mem_mb=lambda wc, attempt: 4000 * attempt,
        runtime=lambda wc, attempt: 60 * attempt,
    params:
        result=kind("table"),
        versions=versions("tables"),
        own_code=lambda wc: STUDIES.own_code(wc.study),
        names=list(PLAN.names.items()),  # a list, so that the network order is fingerprinted
        evaluation=Transfer._evaluation(PLAN),
        caveat=Transfer._caveat(PLAN),
        other_weights=lambda wc: other_weights(PLAN),
        miniatures=MINIATURES,
        sequences=sequence_datasets(PLAN),
        # `shared` lists the folders in which the job looks for SUP headers. The SUPs are not declared as inputs.
        places=lambda wc: {
            "stored": stored_table(wc.study),
            "shared": [SHARED, *map(str, PLAN._stored_runs)],
        },
        seed=config["seed"],
        study=lambda wc: dict(STUDIES.by_name[wc.study].settings),
        study_reads=lambda wc: settings_of(*STUDIES.by_name[wc.study].reads),
        published=PUBLISHED,
        unhashed=["places"],
    script:
        "../workflow_scripts/study_table.py"


# Draw all figures of a study in one job. Each study needs its own rule, because the number of outputs differs.
#
# If the figures have two labels in report(), every combination of label values must have a figure. Snakemake's report
# turns two values that occur equally often into a toggle, which breaks if a combination is missing.
for study, figures in STUDIES.figures.items():
    if not figures:
        continue

    rule:
        name:
            f"draw_{study}"
        input:
            table=f"<results>/tables/{study}.csv",
            reads=expand(
                "<results>/tables/{name}.csv", name=STUDIES.by_name[study].reads
            ),
            stamp=stamp(),
        output:
            pdf=expand("<results>/figures/{name}.pdf", name=figures),
            png=[
                report(
                    f"<results>/figures/{name}.png",
                    caption="../report/figure.rst",
                    category=STUDIES.by_name[study].category,
                    labels=dict(figure.labels),
                )
                for name, figure in figures.items()
            ],
            provenance=f"<results>/figures/{study}.json",
        log:
            f"<logs>/figures/{study}.log",
        benchmark:
            f"<benchmarks>/figures/{study}.tsv"
        conda:
            "../envs/jobs.yaml"
        resources:
            **SMALL_JOB,
        params:
            result=kind("summary"),
            versions=versions("figures"),
            names=list(PLAN.names.items()),
            miniatures=MINIATURES,
            own_code=STUDIES.own_code(study),
            study=settings_of(study)[0],
            study_reads=settings_of(*STUDIES.by_name[study].reads),
            options=[dict(figure.options) for figure in figures.values()],
            captions=[figure.caption for figure in figures.values()],
            published=PUBLISHED,
        script:
            "../workflow_scripts/draw_study.py"


CLAIMED_RUN = claimed_run(PLAN)


# Compare every number and claim of the paper with the measurements of this run.
rule paper_comparison:
    input:
        stamped(
            tables=expand("<results>/tables/{study}.csv", study=STUDIES.by_name),
            pairs=[manifest(split) for split in splits(REPORTED_PAIRS)],
            transfer=records_of("transfer"),
            corruptions=records_of("corruptions"),
            # The benchmark entries are needed only for the claims about fine-tuning.
            rows=lambda wc: BENCHMARK_ROWS if CLAIMED_RUN["tuned"] else [],
        ),
    output:
        table=report(
            "<results>/tables/paper_comparison.csv",
            caption="../report/paper_comparison.rst",
            category="Paper",
            labels={"figure": "every published number (CSV)"},
        ),
        claims=report(
            "<results>/tables/claims.csv",
            caption="../report/claims.rst",
            category="Paper",
            labels={"figure": "its claims (CSV)"},
        ),
        provenance="<results>/tables/paper_comparison.json",
    log:
        "<logs>/tables/paper_comparison.log",
    benchmark:
        "<benchmarks>/tables/paper_comparison.tsv"
    conda:
        "../envs/jobs.yaml"
    resources:
        **SMALL_JOB,
    params:
        result=kind("summary"),
        versions=versions("tables"),
        own_code=STUDIES.own_code(*STUDIES.by_name),
        studies=settings_of(*STUDIES.by_name),
        asked=paper_cells(STUDIES),
        claims=CLAIMED_RUN,
        miniatures=MINIATURES,
        non_occluded=non_occluded(PLAN),
        finetuned_otherwise=finetuned_otherwise(STUDIES),
        other_weights=lambda wc: other_weights(PLAN),
        evaluated=PLAN.evaluated,
        released=PLAN.sources_made_by("release"),
        mode=config["mode"],
        image_size=reported_size(PLAN),
        published=PUBLISHED,
    script:
        "../workflow_scripts/paper_comparison.py"


# On demand: compare tiled with full-image SUPs, and pairs of network designs with each other. The second output lists
# the underlying per-image metrics. Request the table by its path.
rule contrasts:
    input:
        stamped(
            transfer=records_of("transfer"),
            corruptions=records_of("corruptions"),
            rows=lambda wc: BENCHMARK_ROWS,
        ),
    output:
        table="<results>/tables/contrasts.csv",
        errors="<results>/tables/image_errors.csv",
    log:
        "<logs>/tables/contrasts.log",
    benchmark:
        "<benchmarks>/tables/contrasts.tsv"
    conda:
        "../envs/jobs.yaml"
    resources:
        **SMALL_JOB,
    params:
        versions=versions("tables"),
        contrasts=lambda wc: contrasted_names(PLAN),
    script:
        "../workflow_scripts/contrasts.py"


# Redraw the paper's line plots with this run's numbers, and draw the paper's main result next to that of this run.
rule paper_figures:
    input:
        stamped(
            transfer="<results>/tables/transfer.csv",
            comparison="<results>/tables/paper_comparison.csv",
        ),
    output:
        pdf="<results>/figures/paper_summary.pdf",
        png=report(
            "<results>/figures/paper_summary.png",
            caption="../report/paper_summary.rst",
            category="Paper",
            labels={"figure": "in short"},
        ),
        plot_pdfs=expand("<results>/figures/paper/{plot}.pdf", plot=PLOTS),
        plot_pngs=[
            report(
                f"<results>/figures/paper/{plot}.png",
                caption="../report/paper_plot.rst",
                category="Paper",
                labels={"figure": f"plot {plot}"},
            )
            for plot in PLOTS
        ],
        provenance="<results>/figures/paper_summary.json",
    log:
        "<logs>/figures/paper.log",
    benchmark:
        "<benchmarks>/figures/paper.tsv"
    conda:
        "../envs/jobs.yaml"
    resources:
        **SMALL_JOB,
    params:
        result=kind("summary"),
        versions=versions("figures"),
        plots=PLOTS,
        names=list(PLAN.names.items()),
        claims=CLAIMED_RUN,
        miniatures=MINIATURES,
        published=PUBLISHED,
    script:
        "../workflow_scripts/paper_figures.py"


# On demand: redraw the paper's plots from its published numbers alone, without running a network.
rule published_figures:
    input:
        stamped(),
    output:
        directory("<results>/figures/published"),
    log:
        "<logs>/figures/published.log",
    benchmark:
        "<benchmarks>/figures/published.tsv"
    conda:
        "../envs/jobs.yaml"
    resources:
        **SMALL_JOB,
    params:
        versions=versions("figures"),
        published=PUBLISHED,
    script:
        "../workflow_scripts/published_figures.py"


# Plot the optimization curves of the SUPs with the largest epsilon, or the training curves of the networks.
rule training_curves:
    input:
        stamped(
            histories=lambda wc: HISTORIES[wc.curves].values(),
            sups=sups_of_curves,
        ),
    output:
        pdf="<results>/figures/{curves}.pdf",
        png=report(
            "<results>/figures/{curves}.png",
            caption="../report/training_curves.rst",
            category="Training",
            labels={"figure": "{curves}"},
        ),
        provenance="<results>/figures/{curves}.json",
    log:
        "<logs>/figures/{curves}.log",
    benchmark:
        "<benchmarks>/figures/{curves}.tsv"
    wildcard_constraints:
        curves=one_of(CURVES),
    conda:
        "../envs/jobs.yaml"
    resources:
        **SMALL_JOB,
    params:
        result=kind("summary"),
        versions=versions("figures"),
        names=PLAN.names,
        miniatures=MINIATURES,
        histories=lambda wc: list(HISTORIES[wc.curves]),
    script:
        "../workflow_scripts/training_curves.py"
