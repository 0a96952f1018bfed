"""Compare every published number and every claim with our results."""

from supcore.data.manifest import read_manifest
from supcore.evaluation.published.paper_frames import are_paper_frames
from supcore.reporting.reproduction.claimed_errors import Run, errors_of_run
from supcore.reporting.reproduction.claims import claims_table, paper_errors
from supcore.reporting.reproduction.comparison import IMAGE_SIZE, compare
from supcore.reporting.statistics.summary import write_csv
from supcore.studies import make_study
from supcore.utils.files import atomic_path
from supcore.workflow.jobs.job import job
from supcore.workflow.jobs.tables import published_numbers, read_image_errors, read_table, with_detected_sequences

with job(snakemake) as running:
    params = snakemake.params
    published = published_numbers(snakemake)

    # Collect the measured counterparts of the published numbers from each study's table.
    measured = []
    for (name, settings), file in zip(params.studies, snakemake.input.tables, strict=True):
        study = make_study(name, settings)
        measured.append(study.numbers(read_table(study, file)))

    # Find the datasets that were evaluated on the same frames as in the paper.
    same_frames = []
    for dataset, file in zip(params.evaluated, snakemake.input.pairs, strict=True):
        if are_paper_frames(dataset, [pair.left for pair in read_manifest(file)]):
            same_frames.append(dataset)

    # Compare each published number with its measurement. They are comparable only in the mode `as_published` at the
    # paper's image size. `asked` (the configured measurements) and `released` (the sources with published SUPs) are
    # used to explain missing values.
    as_published = params.mode == "as_published" and tuple(params.image_size) == IMAGE_SIZE
    table = compare(
        published,
        measured,
        as_published=as_published,
        asked=params.asked,
        non_occluded=params.non_occluded,
        same_frames=same_frames,
        released=params.released,
        finetuned_otherwise=params.finetuned_otherwise,
        other_weights=params.other_weights,
        distilled=[*params.claims["students"], *dict(params.studies)["transfer"].get("stand_ins", {}).values()],
    )
    with atomic_path(snakemake.output.table) as temporary:
        table.to_csv(temporary, index=False, float_format="%.4f", lineterminator="\n")

    # Evaluate the claims in the paper's text, both on the published numbers and on this run's per-image errors.
    sequences = with_detected_sequences(snakemake, params.claims["sequences"])
    ours = errors_of_run(read_image_errors(snakemake), Run(**params.claims | {"sequences": sequences}))
    write_csv(claims_table(paper_errors(published), ours), snakemake.output.claims)

    counts = []
    for verdict, count in table["verdict"].value_counts().items():
        counts.append(f"{count} {verdict or 'not run'}")
    running.log.info("%d published numbers: %s", len(table), ", ".join(counts))
