"""Estimate the GPU hours that a configuration requires."""

from supcore.plan.plan import Plan
from supcore.utils.files.package_files import shipped_file
from supcore.workflow.jobs.job import job
from supcore.workflow.planning.cost import CostEstimate, write_costs

with job(snakemake) as running:
    estimate = CostEstimate(Plan(snakemake.config), shipped_file("resources/step_times.csv"))
    costs = estimate.rows()
    write_costs(snakemake.output.table, costs)
    hours = sum(cost.hours or 0 for cost in costs)  # `hours` is None if no step time was measured
    running.log.info("%.0f hours", hours)
