"""Rank the networks by their robustness, as JSON and as a page."""

from supcore.evaluation.display_names import print_run
from supcore.reporting.html.rendering import to_html
from supcore.reporting.leaderboards.merging import merged_leaderboard
from supcore.reporting.leaderboards.network_facts import network_facts
from supcore.reporting.leaderboards.ranking import leaderboard
from supcore.reporting.leaderboards.reservations import with_reservations
from supcore.reporting.statistics.summary import read_table
from supcore.studies.protocol.recorded import settings_of_table
from supcore.utils.files import write_json, write_text
from supcore.utils.files.private_paths import without_private_paths
from supcore.utils.runtime.provenance import code_version
from supcore.workflow.jobs.job import job


def rows_of_transfer_table(path, params):
    """Build a leaderboard row for each network from the transfer table and the attributes of the network's class."""
    facts = {name: network_facts(architecture) for name, architecture in params.architectures.items()}
    table = read_table(path)
    rows = leaderboard(table, params.attacked, facts, params.conditions, stripes=params.stripes)
    return with_reservations(rows, table, params.transfer | {"recorded": settings_of_table(path).get("recorded", {})})


with job(snakemake) as running:
    files = snakemake.input
    params = snakemake.params
    print_run(params.attacked)

    rows = merged_leaderboard(files.rows) if files.rows else rows_of_transfer_table(files.transfer, params)
    rows = without_private_paths(rows)
    write_json(snakemake.output.json, rows)
    write_text(snakemake.output.page, to_html(rows, {"Mode": params.mode, **code_version()}, caveat=params.caveat))
    running.log.info("%d rows", len(rows))
