"""Write the overview page of a run without SUPs, which shows the tables and figures of its studies."""

from pathlib import Path

import pandas as pd

from supcore.evaluation.display_names import print_run
from supcore.reporting.html.rendering import picture, render
from supcore.studies import make_study
from supcore.utils.files import write_text
from supcore.utils.runtime.provenance import code_version
from supcore.workflow.jobs.job import job
from supcore.workflow.jobs.tables import published_numbers, read_tables

with job(snakemake) as running:
    params = snakemake.params
    print_run(params.attacked)

    # The short tables are shown, and come first. The other tables are linked.
    tables = read_tables(snakemake)
    matrices = {}
    for name, settings in params.shown:
        study = make_study(name, settings)
        errors = study.shown(tables.get(name, pd.DataFrame()), tables, published_numbers(snakemake))
        matrices[name] = list(study.matrices(errors))
    names = list(dict.fromkeys([*matrices, *(Path(table).stem for table in snakemake.input.tables)]))

    figures = {Path(file).stem: file for file in snakemake.input.figures}
    studies = []
    for name in names:
        captions = params.captions.get(name, {}).items()
        pictures = [(picture(figures[figure]), caption) for figure, caption in captions if figure in figures]
        studies.append((name, matrices.get(name, []), pictures))

    about = {"Mode": params.mode, **code_version()}
    write_text(snakemake.output.page, render("studies.html.j2", studies=studies, about=about, stands_alone=True))
    running.settings["first_table"] = f"tables/{names[0]}.md"  # `supcore run` prints this table at its end
