"""Build the tables that ``supcore plan`` prints: the SUPs, evaluations and result tables of a run."""

from collections.abc import Mapping

from supcore.attack.options import SCENE_BUDGETS
from supcore.plan.plan import Plan, Row
from supcore.workflow.planning.planned_studies import PlannedStudies


def rows_of(plan: Plan) -> Mapping[str, list[Row]]:
    """Return the rows of the three tables that ``supcore plan`` prints, by table title."""
    return {"SUPs": _sups(plan), "evaluations": _evaluations(plan), "tables": _tables(plan)}


def _sups(plan: Plan) -> list[Row]:
    rows = []
    for sup in plan.all_sups:
        rows.append(
            {
                "source": sup["source"],
                "networks": ", ".join(plan.source(sup["source"]).networks),
                "size": sup["size"],
                "epsilon": sup["epsilon"],
                "seed": sup["seed"],
                "made by": _maker(plan, sup),
            }
        )
    return rows


def _maker(plan: Plan, sup: Row) -> str:
    """Describe how a SUP is obtained, for example ``40 steps, spectral``."""
    source = plan.source(sup["source"])
    if source.released:
        return f"released by {source.released}"
    if source.function:
        return str(source.function["function"])
    if source.pattern:
        return "a fixed pattern"
    if source.stripes == "quick":
        return "quick stripe search"
    if source.stripes in SCENE_BUDGETS:
        return "search for stripes that follow the scene"
    if source.stripes:
        return f"stripe search, {source.stripes} predictions"
    options = source.options(float(sup["epsilon"]))
    if source.converges(float(sup["epsilon"])):
        return f"until converged, {options['step_rule']}"
    length = f"{options['steps']} steps" if options["steps"] else "one pass"
    return f"{length}, {options['step_rule']}"


def _evaluations(plan: Plan) -> list[Row]:
    rows = []
    for dataset in plan.evaluated:
        split = plan.config["evaluation"]["datasets"][dataset]["split"]
        for row in plan.evaluations(dataset):
            count = len(plan.perturbations(dataset, row["network"]))
            rows.append(row | {"images": split, "under": f"{count} perturbations"})
    return rows


def _tables(plan: Plan) -> list[Row]:
    rows = []
    studies = PlannedStudies(plan)
    for name in studies.by_name:
        jobs = len(studies.evaluations(name))
        figures = len(studies.figures[name])
        rows.append({"table": f"{name}.csv", "further evaluations": jobs, "figures": figures})
    return rows
