"""Save an experiment as a stored run: its tables, its small result files and their metadata files."""

from supcore.errors import SupError
from supcore.workflow.jobs.job import job
from supcore.workflow.stored_run import StoredRun

with job(snakemake) as running:
    if not snakemake.config.get("experiment"):
        raise SupError("store_results: only an experiment can be stored; add --config experiment=NAME")
    stored = StoredRun(snakemake.config, **snakemake.params.places)
    tables = [path for path in snakemake.input.results if not path.endswith((".png", ".html"))]
    running.log.info("stored %d files in %s", stored.write(tables), stored.folder)
