"""List the leaderboard entries that a run computes, and describe the conditions under which they are measured.

Results of two runs can share a leaderboard only if their conditions are identical.
"""

import json
from typing import Any

from supcore.benchmark.version import PROTOCOLS
from supcore.evaluation.columns import OWN
from supcore.plan.configured_files import file_content
from supcore.plan.plan import Plan, Row

# Maps the name of each measurement condition, such as `seed`, to its value as text.
Conditions = dict[str, str]


def benchmark_rows(plan: Plan) -> list[Row]:
    """Return the datasets, networks and weights to test as ``supcore benchmark`` does; [] unless requested."""
    if plan.config.get("benchmark") not in PROTOCOLS.values():
        return []
    rows = []
    for dataset in plan.transfer_datasets:
        rows += plan.evaluations(dataset)
    return rows


def benchmark_attacks(plan: Plan, network: str) -> dict[str, Any]:
    """Return the settings of the benchmark's attacks on a network."""
    attacks = {"protocol": plan.config.get("benchmark"), "target_only": plan.target_only(network)}
    if plan.config.get("benchmark_effort", 1) != 1:  # omit the default, so that earlier results stay up to date
        attacks["effort"] = plan.config["benchmark_effort"]
    return attacks | plan.breadth_setting()


def benchmark_conditions(plan: Plan) -> dict[str, dict[str, Conditions]]:
    """Return the measurement conditions of a custom benchmark, whose leaderboard is built from the transfer table.

    The result is keyed by dataset and network. It is empty unless the configuration sets ``benchmark``.

    :mod:`supcore.reporting.leaderboards.merging` compares the conditions of several runs.
    """
    if "benchmark" not in plan.config:
        return {}
    by_dataset = {}
    for dataset in plan.transfer_datasets:
        by_dataset[dataset] = {network: _conditions(plan, dataset, network) for network in plan.targets(dataset)}
    return by_dataset


def _conditions(plan: Plan, dataset: str, network: str) -> Conditions:
    """Return the measurement conditions of one network: common settings, frames, and the settings of every SUP."""
    conditions = {key: plan.config[key] for key in ("benchmark", "mode", "image_size", "seed")}
    split = plan.config["evaluation"]["datasets"][dataset]["split"]
    conditions["frames"] = _frames(plan, dataset, split)

    own_recipes = []  # the settings of this network's white-box SUPs
    for source_name in plan.attacking(dataset, network):
        source = plan.source(source_name)
        for sup in source.grid:
            condition = f"SUP {source.name} {sup.size} {sup.epsilon} seed {sup.seed}"
            options = source.options(float(sup.epsilon))
            recipe = [*sup, _frames(plan, **source.training) if source.networks else None, options]
            if network in source.networks:
                # Other networks need not be evaluated under this SUP, but their white-box SUPs must use the same
                # settings. Identical settings of two sources are listed once.
                conditions[condition] = OWN
                if recipe not in own_recipes:
                    own_recipes.append(recipe)
            elif source.released:
                released = plan.released_sup(source, sup.size, float(sup.epsilon))
                conditions[condition] = file_content(released.path) or released.label
            elif source.pattern:
                conditions[condition] = options
            else:
                conditions[condition] = recipe
    conditions["own SUPs"] = own_recipes
    return {condition: _text(value) for condition, value in conditions.items()}


def _frames(plan: Plan, dataset: str, split: str) -> dict[str, Any]:
    """Return the settings that determine the frames of a split, without the location of the files."""
    entry = dict(plan.config["datasets"][dataset])
    for key in ("root", "cache"):
        entry.pop(key, None)
    entry["splits"] = entry["splits"][split]
    return entry


def _text(value: Any) -> str:
    return value if isinstance(value, str) else json.dumps(value, sort_keys=True)
