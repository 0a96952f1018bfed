"""Write the overview page, which shows the ranking, the transfer table and the main figures of a run."""

from os.path import relpath
from pathlib import Path

from supcore.evaluation.columns import CLEAN
from supcore.evaluation.display_names import print_run
from supcore.reporting.html.rendering import landing_page
from supcore.reporting.leaderboards.ranking import leaderboard
from supcore.reporting.leaderboards.reservations import with_reservations
from supcore.reporting.reproduction.claims import CLAIM_COLUMNS, DETAIL_COLUMNS, FURTHER_COLUMNS
from supcore.reporting.reproduction.comparison import COLUMNS
from supcore.reporting.statistics.summary import read_table
from supcore.reporting.tabular.printed_tables import Matrix
from supcore.reporting.tabular.selection import chosen_scenes
from supcore.reporting.tabular.stored_tables import read_csv, read_records
from supcore.studies import make_study
from supcore.studies.protocol.recorded import settings_of_table
from supcore.studies.ranking import Ranking
from supcore.studies.transfer import Transfer
from supcore.utils.files import write_text
from supcore.utils.runtime.provenance import code_version
from supcore.workflow.jobs.job import job
from supcore.workflow.jobs.tables import published_numbers, read_tables

with job(snakemake):
    files = snakemake.input
    params = snakemake.params
    folder = Path(snakemake.output.page).parent
    print_run(params.attacked)

    # If a network is attacked with a white-box SUP, feature one such SUP on the page, with a preview and scenes.
    featured = None
    scenes = {}
    pictures = {"sup": None, "scene": None, "heatmap": files.heatmap, "paper": files.paper}
    if params.featured:
        featured = dict(params.featured[0])
        scenes = chosen_scenes(read_records(files.clean), read_records(files.attacked), featured)
        pictures["sup"] = files.preview[0]
        pictures["scene"] = files.scene[0]

        # Make the links relative to the page. The SUP may be in another configuration's folder.
        featured["epsilon"] = float(featured["epsilon"])
        featured["sup"] = relpath(Path(files.preview[0]).parent, folder)
        featured["records"] = relpath(files.attacked[0], folder)
        featured["worst"] = relpath(files.worst[0], folder)

    # Collect the study, caption and image of each figure that shows which defenses and designs resist SUPs.
    resists = []
    for (study, caption), picture in zip(params.resists, files.resists, strict=True):
        resists.append((study, caption, picture))

    # Show the optimization curves only if at least one history has more than one row.
    has_curves = any(len(read_csv(history, ["step"])) > 1 for history in files.histories)
    pictures["curves"] = files.curves[0] if has_curves else None

    left_out = {"Left out, since files could not be downloaded": ", ".join(params.left_out)} if params.left_out else {}
    transfer = read_table(files.transfer)
    name, settings = params.transfer
    settings = {**settings, "recorded": settings_of_table(files.transfer).get("recorded", {})}
    study = Transfer(name, settings)
    published = published_numbers(snakemake)

    # If a study includes rig faults, show the tolerances of the networks without a perturbation.
    tolerances: list[Matrix] = []
    for study_name, study_settings in params.tolerance:
        tolerance = make_study(study_name, study_settings)
        errors = tolerance.shown(transfer, read_tables(snakemake), published)
        tolerances += map(study._with_evaluation, tolerance.matrices(errors[errors["source"] == CLEAN]))

    rows = leaderboard(transfer, dict(params.attacked), stripes=settings["searches"])
    page = landing_page(
        with_reservations(rows, transfer, settings),
        read_csv(files.comparison, COLUMNS),
        read_csv(files.claims, [*CLAIM_COLUMNS, *FURTHER_COLUMNS, *DETAIL_COLUMNS]),
        featured=featured,
        scenes=scenes,
        pictures=pictures,
        resists=resists,
        failed_attacks=study.failed_attacks(transfer),
        rankings=Ranking("ranking", settings)._overview(transfer),
        protocol=study._protocol(transfer),
        matrices=list(study._overview(study.shown(transfer, {}, published))),
        tolerances=tolerances,
        rig_figures=files.rig,
        caveat=params.caveat,
        is_optimized=bool(files.histories),
        tables=params.tables,
        figures=params.figures,
        folder=str(folder),
        experiment=params.experiment,
        about={"Mode": params.mode, **left_out, **code_version()},
    )
    write_text(snakemake.output.page, page)
