"""Select the SUPs of other sources that an attack with ``candidates: true`` compares, and continues if they win."""

from supcore.evaluation.sup_names import epsilon_text
from supcore.plan.plan import Plan, Row
from supcore.plan.recipes import lineage
from supcore.plan.sup_sources import Source
from supcore.workflow.checks.selection_leakage import reporting_split


def candidate_sups(plan: Plan, name: str, epsilon: float, seed: int) -> list[Row]:
    """Return the path wildcards of the candidates for one SUP of a source, in a fixed order.

    Each other source contributes its SUPs of the same seed, so that the seeds remain independent, or else of its first.
    """
    source = plan.source(name)
    if not source.takes_candidates or not source.converges(epsilon):
        return []
    rows = []
    for other in map(plan.source, sorted(plan.sources)):
        if _is_offered(plan, other, source):
            seeds = other.seeds(epsilon)
            wanted = (epsilon_text(epsilon), seed if seed in seeds else min(seeds, default=0))
            rows += plan.sups(other.name, [sup for sup in sorted(other.grid) if (sup.epsilon, sup.seed) == wanted])
    return rows


def _is_offered(plan: Plan, other: Source, source: Source) -> bool:
    """Return whether ``source`` can take the SUPs of ``other`` without a cycle, and without seeing reported pairs."""
    # Published SUPs may have been chosen on reported pairs.
    if other.takes_candidates or other.released or other.goal != source.goal:
        return False
    if not _awaited_takers(plan, other) <= _awaited_takers(plan, source):
        return False
    splits = [other.training] if other.sees_pairs else []
    if other.made_by in ("gradients", "function"):
        splits.append(other.validation)
    further_splits = [split for split in splits if split not in (source.training, source.validation)]
    return not any(reporting_split(plan, plan.evaluated, **split) for split in further_splits)


def _awaited_takers(plan: Plan, source: Source) -> set[str]:
    """Return the sources with ``candidates`` whose SUPs are needed to fine-tune the weights that a source attacks."""
    awaited: set[str] = set()
    pending = [source]
    while pending:
        for attacked in plan.attacked(pending.pop().name):
            for section, recipe in lineage(plan.config, attacked["network"], attacked["weights"]):
                names = set(plan.config[section][recipe].get("sups", {}).get("sources", ())) - awaited
                awaited |= names
                pending += map(plan.source, names)
    return {name for name in awaited if plan.source(name).takes_candidates}
