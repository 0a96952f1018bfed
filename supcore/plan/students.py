"""Identify the distilled networks of a configuration, which are called *students* in the code.

A distilled network is trained on the disparities of a teacher network. It is *finished* if no other distilled network
continues its training; otherwise it is an intermediate stage.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

from supcore.plan.recipes import start_of

if TYPE_CHECKING:
    from supcore.plan.plan import Plan

# The recipe keys that must match for two distilled networks to differ only in their architectures.
_SCHEDULE = ("teacher", "features", "datasets", "image_size", "crop_size", "batch", "steps", "epochs", "optimizer")

_Weights = tuple[str, str]  # a network, and the name of its weights


def distilled_networks(plan: Plan) -> dict[str, str]:
    """Map each evaluated or attacked network that is distilled to the name of its distilled weights."""
    return dict(place for place in sorted(plan.used_weights) if _stages(plan, place) or is_shipped(plan, place))


def is_shipped(plan: Plan, place: _Weights) -> bool:
    """Return whether the weights are distilled weights from the registry."""
    network, weights = place
    return "registry" in plan.config["networks"][network]["weights"][weights] and bool(
        plan.released_weights(*place).student
    )


def finished_students(plan: Plan) -> dict[str, dict[str, Any]]:
    """Return the field ``students`` of a ``Run``: the distilled networks that are not an intermediate stage."""
    distilled = distilled_networks(plan)
    network_with = {_identity(plan, place): place[0] for place in distilled.items()}
    students = {}
    unfinished = set()
    for network, weights in distilled.items():
        stages = _stages(plan, (network, weights))
        recipes = [plan.recipe(*stage) for stage in stages]
        steps = [recipe.get("steps") or 0 for recipe in recipes]

        halfway = None
        for count, stage in enumerate(stages[:-1], start=1):
            earlier = network_with.get(_identity(plan, stage))
            if earlier is None or plan.architecture(earlier) != plan.architecture(network):
                continue
            unfinished.add(earlier)
            # Convergence is judged against a stage from the first half of training. A later stage would be too similar
            # to the final weights.
            if 0 < sum(steps[:count]) <= sum(steps) / 2:
                halfway = earlier

        schedule = [plan.network_options(network, weights).get("max_disparity")]
        for recipe in recipes:
            schedule.append({key: recipe.get(key) for key in _SCHEDULE})
        students[network] = {
            "seed": recipes[-1].get("shared_seed", 0) if recipes else 0,
            "halfway": halfway,
            "schedule": json.dumps(schedule, sort_keys=True),
        }
    return {network: student for network, student in students.items() if network not in unfinished}


def _stages(plan: Plan, place: _Weights | None) -> list[_Weights]:
    """Return the consecutive distillation stages that lead to these weights, oldest first."""
    if place is None or not plan.is_trained(*place) or "teacher" not in plan.recipe(*place):
        return []
    return [*_stages(plan, start_of(plan.config, *place)), place]


def _identity(plan: Plan, place: _Weights) -> str:
    """Return a string that identifies the weights. With an explicit seed, it does not depend on their names."""
    network, _ = place
    recipes = [plan.recipe(*stage) for stage in _stages(plan, place)]
    if any("shared_seed" not in recipe for recipe in recipes):
        return json.dumps(place)
    return json.dumps([plan.architecture(network), plan.network_options(*place), recipes], sort_keys=True)
